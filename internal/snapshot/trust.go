package snapshot

import (
	"errors"
	"fmt"
)

// ErrUnproved: nothing shows that a holder of the cluster's secrets wrote what is beside a
// snapshot. It comes with ErrUnsigned or ErrSignature.
var ErrUnproved = errors.New("nothing shows who wrote it")

// UnsignedWarning is what a plan says of a snapshot that is believed without a signature.
const UnsignedWarning = "What is written beside the snapshot is not signed, as it is of an older Quorate: whoever could write to the object store since may have changed it."

// Known is what is remembered of the snapshots in a store at a place that whoever writes to
// the store does not reach: the status of a TalosEtcdBackup. The zero value is for a reader
// without such a place.
type Known struct {
	// Signed tells that a signed snapshot was seen.
	Signed bool
	// Unsigned are the snapshots without a signature, by their names.
	Unsigned map[string]Remembered
}

// Remembered is what is remembered of a snapshot without a signature.
type Remembered struct {
	Size, Revision int64
	// Sum is the SHA-256 of what is beside it, as "sha256:<hex>"; empty where an older
	// version made the note.
	Sum string
}

// Believes tells whether to go by what is beside a snapshot although it has no signature.
// Older versions did not sign, and whoever writes to the store can take a signature away. So
// it has to be from before the first signature: as it is remembered or, while nothing is
// remembered, without a signed snapshot that is older.
func (k Known) Believes(m Meta, sum string, signedBefore bool) bool {
	if !k.Signed {
		return !signedBefore
	}
	is, ok := k.Unsigned[m.Name]
	return ok && is.Size == m.Size && is.Revision == m.Revision && (is.Sum == "" || is.Sum == sum)
}

// Vouch fails with ErrUnproved unless the cluster's own controller wrote data, which m was
// read from, beside the snapshot of a name.
func (k *Key) Vouch(m Meta, data []byte, name string, known Known, signedBefore bool) error {
	doubt := k.CheckMeta(data, name)
	if doubt == nil || errors.Is(doubt, ErrUnsigned) && m.Name == name && known.Believes(m, SumOf(data), signedBefore) {
		return nil
	}
	return fmt.Errorf("%w: %w", ErrUnproved, doubt)
}

// SumOf is the SHA-256 of an object, as "sha256:<hex>".
func SumOf(object []byte) string { return fingerprint(object) }
