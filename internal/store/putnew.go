package store

import (
	"context"
	"errors"
	"fmt"
	"io"

	"github.com/quorate/quorate/internal/base/stream"
)

// conditionalPutter is not a part of Store, because that interface is released.
type conditionalPutter interface {
	// putIfAbsent is Put with the condition that the name is free, as far as the store supports conditions.
	putIfAbsent(ctx context.Context, name string, r io.Reader) (Info, error)
}

// PutNew is Put for a name that another writer may choose too. It fails with ErrExists instead of replacing an object.
//
// In a wrapped store, or one without conditional writes, only a check before the upload's last request protects the other object.
// Two writers can then both succeed, so a caller must check afterwards that the object is still its own.
func PutNew(ctx context.Context, s Store, name string, r io.Reader) (Info, error) {
	put := s.Put
	if conditional, ok := s.(conditionalPutter); ok {
		put = conditional.putIfAbsent
	}
	info, err := put(ctx, name, stream.CheckAtEnd(r, func() error { return CheckAbsent(ctx, s, name) }))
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
