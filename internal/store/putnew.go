package store

import (
	"context"
	"errors"
	"fmt"
	"io"

	"github.com/quorate/quorate/internal/base/stream"
)

// PutNew is Put for a name that another writer may choose too. It fails with ErrExists instead of replacing an object.
//
// If the server has no conditional writes, only a check before the upload's last request protects the other object.
// Two writers can then both succeed, so a caller must check afterwards that the object is still its own.
func PutNew(ctx context.Context, s Store, name string, r io.Reader) (Info, error) {
	info, err := s.PutIfAbsent(ctx, name, stream.CheckAtEnd(r, func() error { return CheckAbsent(ctx, s, name) }))
	if errors.Is(err, errCondition) || errors.Is(err, ErrChanged) || errors.Is(err, ErrImmutable) {
		return Info{}, fmt.Errorf("object %s %w", name, ErrExists)
	}
	return info, err
}

// CheckAbsent fails with ErrExists if the store has an object with one of these names.
func CheckAbsent(ctx context.Context, s Store, names ...string) error {
	for _, name := range names {
		switch _, err := s.Stat(ctx, name); {
		case err == nil:
			return fmt.Errorf("object %s %w", name, ErrExists)
		case !errors.Is(err, ErrNotFound):
			return err
		}
	}
	return nil
}
