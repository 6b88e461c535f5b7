package snapshot

import (
	"errors"
	"fmt"
	"strings"

	"filippo.io/age"

	"github.com/quorate/quorate/internal/base/plaintext"
)

// ErrIdentity means that an identity or a recipient is no key of age.
var ErrIdentity = errors.New("invalid age identity")

// maxIdentities bounds the keys that are tried on each snapshot.
const maxIdentities = 16

// ParseKey reads a file as age-keygen writes it. Its first identity encrypts and signs, and the
// others open and check older snapshots. An error never quotes the file.
func ParseKey(file []byte) (*Key, error) {
	text := plaintext.Decode(file)
	var first *Key
	next, count := &first, 0
	for n, line := range strings.Split(strings.NewReplacer("\r\n", "\n", "\r", "\n").Replace(text), "\n") {
		if line = strings.TrimSpace(line); line == "" || line[0] == '#' {
			continue
		}
		identity, err := age.ParseX25519Identity(line)
		if err != nil {
			return nil, fmt.Errorf("%w: line %d is neither a comment nor a complete identity that begins with AGE-SECRET-KEY-1", ErrIdentity, n+1)
		}
		if *next, err = keyOfIdentity(identity); err != nil {
			return nil, err
		}
		next, count = &(*next).earlier, count+1
	}
	if count == 0 || count > maxIdentities {
		return nil, fmt.Errorf("%w: found %d identities, expected 1 to %d; create one with age-keygen or quorate backup keygen",
			ErrIdentity, count, maxIdentities)
	}
	return first, nil
}

// Fingerprints returns those of all keys that k opens snapshots with, its own first.
func (k *Key) Fingerprints() (all []string) {
	for ; k != nil; k = k.earlier {
		all = append(all, k.Fingerprint())
	}
	return all
}

// OtherRecipients returns the further recipients that were passed to WithRecipients.
func (k *Key) OtherRecipients() (all []string) {
	for _, r := range k.others {
		all = append(all, fmt.Sprint(r))
	}
	return all
}

// WithRecipients returns a copy of k that has these further recipients instead of its own. setting names them in an error.
func (k *Key) WithRecipients(setting string, recipients ...string) (*Key, error) {
	with := *k
	with.others = nil
	for i, text := range recipients {
		recipient, err := age.ParseX25519Recipient(text)
		if err != nil {
			return nil, fmt.Errorf("%w: %s[%d] is not a valid age recipient", ErrIdentity, setting, i)
		}
		with.others = append(with.others, recipient)
	}
	return &with, nil
}
