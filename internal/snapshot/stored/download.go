package stored

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"math"

	"github.com/quorate/quorate/internal/base/progress"
	"github.com/quorate/quorate/internal/snapshot"
	"github.com/quorate/quorate/internal/store"
)

// Plain decrypts a snapshot of the store into a file, as snapshot.Spill has it. The file's checksum is
// left to the worker, which checks it before it opens anything. Only the name and the size of meta are used.
func Plain(ctx context.Context, s store.Store, key *snapshot.Key, scratch string, meta snapshot.Meta) (string, func() error, error) {
	var path string
	var erase func() error
	err := Download(ctx, s, key, meta.Name, meta.PlainSize, func(plain io.Reader, size int64) (err error) {
		path, erase, err = snapshot.Spill(ctx, scratch, size, func(w io.Writer) error {
			_, err := io.Copy(w, plain)
			return err
		})
		return err
	})
	return path, erase, err
}

// Described is like Plain, but fails unless the file is the one that its metadata describes. Only the
// metadata is signed: whoever knows the public key can encrypt another snapshot.
func Described(ctx context.Context, s store.Store, key *snapshot.Key, scratch string, meta snapshot.Meta) (string, func() error, error) {
	return snapshot.Spill(ctx, scratch, meta.PlainSize, func(w io.Writer) error { return WriteDescribed(ctx, s, key, meta, w) })
}

// WriteDescribed is like Described, but writes the snapshot to w.
func WriteDescribed(ctx context.Context, s store.Store, key *snapshot.Key, meta snapshot.Meta, w io.Writer) error {
	return Download(ctx, s, key, meta.Name, meta.PlainSize, func(plain io.Reader, _ int64) error { return copyDescribed(w, plain, meta) })
}

func copyDescribed(w io.Writer, plain io.Reader, meta snapshot.Meta) error {
	limited := &io.LimitedReader{R: plain, N: min(meta.PlainSize, math.MaxInt64-1) + 1}
	switch _, sum, err := snapshot.Check(io.TeeReader(limited, w)); {
	case limited.N == 0:
		return fmt.Errorf("%w: it is larger than its metadata says", snapshot.ErrDamaged)
	case err == nil && sum != meta.PlainSum:
		return fmt.Errorf("%w: its checksum does not match its metadata", snapshot.ErrDamaged)
	default:
		return err
	}
}

// Download passes a plain snapshot to use, with the room that it needs on a disk. signedSize limits the decompression.
// It is 0 if the snapshot has no trusted metadata. use has to verify the checksum.
func Download(ctx context.Context, s store.Store, key *snapshot.Key, name string, signedSize int64, use func(io.Reader, int64) error) error {
	object, info, err := s.Get(ctx, name)
	if err != nil {
		return err
	}
	defer func() { _ = object.Close() }() // It is only read.
	measured := progress.Reader(ctx, "downloading the snapshot", info.Size, object)
	plain, size, err := key.Unpack(measured, cmp.Or(signedSize, snapshot.MaxUnpacked))
	if err != nil {
		return err
	}
	return use(plain, cmp.Or(size, max(signedSize, info.Size))) // Encryption only adds to a snapshot.
}
