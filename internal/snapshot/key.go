package snapshot

import (
	"cmp"
	"crypto/hkdf"
	"crypto/sha256"
	"encoding/binary"
	"fmt"

	"filippo.io/age"
)

// purpose keeps the key apart from whatever else is derived from a bundle. A change
// of how it is derived takes another one.
const purpose = "quorate.dev/snapshot/1"

// Key is what a cluster's snapshots are encrypted with: an X25519 identity of age that
// follows from the cluster's secrets alone, so that whoever has the bundle can read
// the backups and nobody has a second secret to lose.
type Key struct {
	identity  *age.X25519Identity
	recipient *age.X25519Recipient
	// signing is the key of signatures.
	signing []byte
	// others are further recipients that snapshots are encrypted to.
	others []age.Recipient
	// earlier opens older snapshots, and may be nil. It is the next identity of a file, or the key
	// that a bundle gave before it gained a secretbox secret.
	earlier *Key
}

// DeriveKey derives it from a secrets bundle in YAML by HKDF-SHA256 over cluster.id,
// cluster.secret and secrets.secretboxencryptionsecret (the one of AES-CBC in a bundle
// that has no other). It fails with ErrBundle.
func DeriveKey(data []byte) (*Key, error) {
	b, err := readBundle(data)
	if err != nil {
		return nil, err
	}
	key, err := b.key(cmp.Or(b.Secrets.Secretbox, b.Secrets.AESCBC))
	if err == nil && b.Secrets.Secretbox != "" && b.Secrets.AESCBC != "" {
		key.earlier, err = b.key(b.Secrets.AESCBC)
	}
	return key, err
}

// Earliest returns the key that the bundle gave before it gained a secretbox secret, or else k.
// k opens and checks all that this one has encrypted or signed.
func (k *Key) Earliest() *Key { return cmp.Or(k.earlier, k) }

// FingerprintFor returns a snapshot's fingerprint if k opens that snapshot, and else k's own.
func (k *Key) FingerprintFor(snapshots string) string {
	if snapshots == k.Earliest().Fingerprint() {
		return snapshots
	}
	return k.Fingerprint()
}

// missingSecretRemedy is for a bundle that Talos 1.14 has extracted from a cluster with KMS or another provider.
const missingSecretRemedy = ", and the backups' key is derived from it; if backups exist, put the earlier value back; " +
	"otherwise set it to the output of openssl rand -base64 32, and keep a copy of that bundle outside the cluster"

func (b *bundle) key(encryptionSecret string) (*Key, error) {
	var secret []byte
	for _, field := range []struct{ name, value, remedy string }{
		{"cluster.id", b.Cluster.ID, ""}, {"cluster.secret", b.Cluster.Secret, ""},
		{"secrets.secretboxencryptionsecret", encryptionSecret, missingSecretRemedy},
	} {
		if field.value == "" {
			return nil, fmt.Errorf("%w: %s is missing%s", ErrBundle, field.name, field.remedy)
		}
		// With its length before it, no field can be moved into the next one.
		secret = binary.BigEndian.AppendUint32(secret, uint32(len(field.value)))
		secret = append(secret, field.value...)
	}
	return keyOf(secret)
}

func keyOf(secret []byte) (*Key, error) {
	scalar, err := hkdf.Key(sha256.New, secret, nil, purpose, 32)
	if err != nil {
		return nil, fmt.Errorf("derive the snapshot encryption key: %w", err)
	}
	identity, err := age.ParseX25519Identity(bech32("age-secret-key-", scalar))
	if err != nil {
		return nil, fmt.Errorf("%w: no key can be derived from the bundle", ErrBundle)
	}
	return keyOfIdentity(identity)
}

func keyOfIdentity(identity *age.X25519Identity) (*Key, error) {
	mac, err := hkdf.Key(sha256.New, []byte(identity.String()), nil, signing, sha256.Size)
	if err != nil {
		return nil, fmt.Errorf("derive the signing key: %w", err)
	}
	return &Key{identity: identity, recipient: identity.Recipient(), signing: mac}, nil
}

// Fingerprint tells keys apart and gives nothing away: the SHA-256 of the recipient,
// as "sha256:<hex>".
func (k *Key) Fingerprint() string {
	return fingerprint([]byte(k.recipient.String()))
}

// Recipient is the public half, as age's own program takes it after -r.
func (k *Key) Recipient() string { return k.recipient.String() }

// String keeps the secret half out of logs.
func (k *Key) String() string { return k.Fingerprint() }

// GoString is String.
func (k *Key) GoString() string { return k.Fingerprint() }

func fingerprint(data []byte) string { return fmt.Sprintf("sha256:%x", sha256.Sum256(data)) }
