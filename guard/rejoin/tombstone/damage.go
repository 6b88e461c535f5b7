package tombstone

import (
	"bytes"
	"context"
	"errors"
	"path/filepath"

	"go.etcd.io/bbolt"
	bolterrors "go.etcd.io/bbolt/errors"

	"github.com/quorate/quorate/guard/rejoin/witness"
)

// Damaged reads every key of the bolt file, and answers Yes if its structure is broken. It answers
// Unreadable for what says nothing about the content, such as a lock or a missing permission.
func Damaged(ctx context.Context, dataDir string) witness.Witness {
	path := filepath.Join(dataDir, "member", "snap", "db")
	file, info, err := witness.OpenRegular(path)
	if err != nil {
		return witness.Witness{Answer: witness.Unreadable, Why: err.Error()}
	}
	defer func() { _ = file.Close() }() // It is only read.
	if info.Size() == 0 {
		return witness.Witness{Answer: witness.No, Why: "the bolt file is new"}
	}
	err = witness.Guarded(func() error {
		_, err := view(ctx, path, file, func(tx *bbolt.Tx) (witness.Witness, error) {
			return witness.Witness{}, tx.ForEach(func(_ []byte, bucket *bbolt.Bucket) error { return readBucket(ctx, bucket) })
		})
		return err
	})
	switch {
	case err == nil:
		return witness.Witness{Answer: witness.No}
	case ctx.Err() != nil, errors.Is(err, bolterrors.ErrTimeout), witness.IsInaccessible(err):
		return witness.Witness{Answer: witness.Unreadable, Why: err.Error()}
	}
	return witness.Witness{Answer: witness.Yes, Why: err.Error()}
}

// readBucket checks the order of the keys, because bbolt's pages have no checksums.
func readBucket(ctx context.Context, bucket *bbolt.Bucket) error {
	var previous []byte
	return bucket.ForEach(func(key, _ []byte) error {
		if previous != nil && bytes.Compare(previous, key) >= 0 {
			return errors.New("the keys are out of order")
		}
		previous = key
		return ctx.Err()
	})
}
