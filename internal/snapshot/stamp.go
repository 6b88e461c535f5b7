package snapshot

import (
	"bufio"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"strings"

	"filippo.io/age"
)

// stampKind is the type of the stanza that holds a stamp. age skips the stanzas of unknown types.
const stampKind = "quorate-stamp"

// stampWithin is how many bytes of the header include the stamp, which is the second stanza.
const stampWithin = 512

// stamp is a tag in the header of an encrypted snapshot. It shows who wrote a snapshot that has no metadata yet,
// which the encryption does not: whoever knows the public key can encrypt.
type stamp []byte

// Wrap implements age.Recipient. It does not use the file key.
func (s stamp) Wrap([]byte) ([]*age.Stanza, error) {
	return []*age.Stanza{{Type: stampKind, Args: []string{hex.EncodeToString(s)}}}, nil
}

// Stamping returns a key for Seal and Pack alone, which states in the header that the snapshot with this checksum was made from origin.
func (k *Key) Stamping(origin, plainSum string) *Key {
	with := *k
	with.others = append([]age.Recipient{stamp(k.Tag(stampKind, origin, plainSum))}, k.others...)
	return &with
}

// CheckStamp reads an encrypted snapshot, and returns what Seal returned for it. It fails with ErrUnproved unless the
// snapshot has this key's stamp for origin, and like Verify.
func (k *Key) CheckStamp(r io.Reader, origin string) (Sealed, error) {
	object := bufio.NewReader(r)
	header, err := object.Peek(stampWithin)
	if err != nil && !errors.Is(err, io.EOF) {
		return Sealed{}, err
	}
	_, rest, _ := strings.Cut(string(header), "\n-> "+stampKind+" ")
	encoded, _, _ := strings.Cut(rest, "\n")
	unstamped := fmt.Errorf("%w: its header has no valid stamp", ErrUnproved)
	tag, err := hex.DecodeString(encoded)
	if err != nil || len(tag) == 0 {
		return Sealed{}, unstamped
	}
	sealed, err := Verify(object, k)
	if err != nil {
		return Sealed{}, err
	}
	if !k.HasTag(tag, stampKind, origin, sealed.PlainSum) {
		return Sealed{}, unstamped
	}
	return sealed, nil
}
