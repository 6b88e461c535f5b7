package export

import (
	"bytes"
	"crypto/aes"
	"encoding/base64"
	"fmt"
	"strings"
	"testing"

	"golang.org/x/text/encoding/unicode"
	"k8s.io/apiserver/pkg/storage/value"
	aestransformer "k8s.io/apiserver/pkg/storage/value/encrypt/aes"
	"k8s.io/apiserver/pkg/storage/value/encrypt/secretbox"
)

const secretKey = "/registry/secrets/shop/password"

var plain = []byte("k8s\x00an object")

// secret returns a key of 32 equal bytes, in base64.
func secret(b byte) string { return base64.StdEncoding.EncodeToString(bytes.Repeat([]byte{b}, 32)) }

func encrypt(t *testing.T, provider, name string, b byte) []byte {
	t.Helper()
	key := bytes.Repeat([]byte{b}, 32)
	block, err := aes.NewCipher(key)
	check(t, err)
	gcm, err := aestransformer.NewGCMTransformer(block)
	check(t, err)
	transformer := map[string]value.Transformer{
		"aesgcm": gcm, "aescbc": aestransformer.NewCBCTransformer(block), "secretbox": secretbox.NewSecretboxTransformer([32]byte(key)),
	}[provider]
	data, err := transformer.TransformToStorage(t.Context(), plain, value.DefaultContext(secretKey))
	check(t, err)
	return append([]byte("k8s:enc:"+provider+":v1:"+name+":"), data...)
}

func opens(t *testing.T, keys Keyring, stored []byte) {
	t.Helper()
	if got, err := keys.decrypt(secretKey, stored); err != nil || !bytes.Equal(got, plain) {
		t.Errorf("%.30q: got %q, %v", stored, got, err)
	}
}

var configuration = fmt.Sprintf(`apiVersion: apiserver.config.k8s.io/v1
kind: EncryptionConfiguration
resources:
  - resources: [secrets]
    providers:
      - kms: {apiVersion: v2, name: vault, endpoint: "unix:///run/kms.sock"}
      - aescbc:
          keys:
            - {name: new, secret: %s}
            - {name: "aescbckey-2030-01-02T15:04:05Z", secret: %s}
      - identity: {}
  - resources: ["*.*"]
    providers:
      - aesgcm: {keys: [{name: 1, secret: %s}]}
      - secretbox: {keys: [{name: box, secret: %s}]}
      - identity:
`, secret(1), secret(2), secret(3), secret(4))

func TestConfiguration(t *testing.T) {
	utf16, err := unicode.UTF16(unicode.LittleEndian, unicode.UseBOM).NewEncoder().String(configuration)
	check(t, err)
	for _, file := range []string{
		configuration, utf16, "\ufeff" + strings.ReplaceAll(configuration, "\n", "\r\n"), "---\n# Keys\n---\n" + configuration + "---\n",
		strings.Replace(configuration, "EncryptionConfiguration", "EncryptionConfig", 1),
	} {
		keys, err := KeysOfConfiguration([]byte(file))
		check(t, err)
		for _, stored := range [][]byte{
			plain, encrypt(t, "aescbc", "new", 1), encrypt(t, "aescbc", "aescbckey-2030-01-02T15:04:05Z", 2),
			encrypt(t, "aesgcm", "1", 3), encrypt(t, "secretbox", "box", 4), encrypt(t, "secretbox", "renamed", 4),
		} {
			opens(t, keys, stored)
		}
	}
}

func TestInvalidConfiguration(t *testing.T) {
	none := "found no EncryptionConfiguration with providers; use the file that the API server's --encryption-provider-config names"
	for file, want := range map[string]string{
		"": none, "kind: Secret": none,
		secret(1):    "line 1: not a valid EncryptionConfiguration in YAML or JSON",
		"a:\n\tb: c": "line 2: not a valid EncryptionConfiguration in YAML or JSON",
		strings.Replace(configuration, secret(1), "'<KEY>'", 1):  `the secret of aescbc key "new" is not base64`,
		strings.Replace(configuration, secret(4), "c2hvcnQ=", 1): `the secret of secretbox key "box" has 5 bytes; expected 32, or for AES also 16 or 24`,
		strings.Replace(configuration, "aesgcm", "aes-gcm", 1):   `unknown provider "aes-gcm"; expected aescbc, aesgcm, secretbox, identity or kms`,
	} {
		if _, err := KeysOfConfiguration([]byte(file)); err == nil || err.Error() != want {
			t.Errorf("got %v, want %s", err, want)
		}
	}
}

func TestBundle(t *testing.T) {
	keys, err := KeysOfBundle(fmt.Appendf(nil, "secrets: {secretboxencryptionsecret: %s, aescbcencryptionsecret: %s}", secret(1), secret(2)))
	check(t, err)
	opens(t, keys, encrypt(t, "secretbox", "key2", 1))
	opens(t, keys, encrypt(t, "aescbc", "key1", 2))
	if _, err := KeysOfBundle([]byte("context: factory")); err == nil || !strings.Contains(err.Error(), "secretboxencryptionsecret is missing") {
		t.Errorf("a talosconfig: got %v", err)
	}
}

func TestValuesThatCannotBeDecrypted(t *testing.T) {
	keys, err := KeysOfConfiguration([]byte(configuration))
	check(t, err)
	fails := func(keys Keyring, etcdKey string, stored []byte, want string) {
		t.Helper()
		if _, err := keys.decrypt(etcdKey, stored); err == nil || !strings.Contains(err.Error(), want) {
			t.Fatalf("%q: got %v, want %s", stored, err, want)
		}
	}
	fails(nil, secretKey, encrypt(t, "secretbox", "key2", 1), `secretbox key "key2"; use --encryption-config`)
	fails(keys, secretKey, []byte("k8s:enc:kms:v2:vault:data"), `the KMS plugin "vault"`)
	fails(keys, secretKey+"2", encrypt(t, "aesgcm", "1", 3), "none of the given keys")
	fails(keys, secretKey, []byte("k8s:enc:aescbc:v1:new:0123456789abcdef"), "none of the given keys")
	fails(keys, secretKey, []byte("k8s:enc:aescbc"), "damaged")
	// With a wrong key, the padding of about one value in 256 is valid.
	for range 2000 {
		fails(keys, secretKey, encrypt(t, "aescbc", "new", 9), "none of the given keys")
	}
}
