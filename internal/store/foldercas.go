package store

import (
	"bytes"
	"context"
	"errors"
	"fmt"
)

func (f *folder) Create(ctx context.Context, name string, data []byte) (Version, error) {
	v, err := f.swap(ctx, name, data, func() error {
		switch _, err := f.Stat(ctx, name); {
		case err == nil:
			return ErrExists
		case errors.Is(err, ErrNotFound):
			return nil
		default:
			return err
		}
	})
	if err != nil {
		return "", fmt.Errorf("create object %s: %w", name, classifyFile(err))
	}
	return v, nil
}

func (f *folder) Replace(ctx context.Context, name string, data []byte, v Version) (Version, error) {
	after, err := f.swap(ctx, name, data, func() error { return f.unchanged(ctx, name, v) })
	if err != nil {
		return "", fmt.Errorf("replace object %s: %w", name, classifyFile(err))
	}
	return after, nil
}

func (f *folder) Remove(ctx context.Context, name string, v Version) error {
	err := checkName(name)
	if err == nil {
		err = f.locked(ctx, func() error {
			switch err := f.unchanged(ctx, name, v); {
			case errors.Is(err, ErrNotFound):
				return nil
			case err != nil:
				return err
			}
			return f.unlink(name)
		})
	}
	if err != nil {
		return fmt.Errorf("remove object %s: %w", name, classifyFile(err))
	}
	return nil
}

func (f *folder) unchanged(ctx context.Context, name string, v Version) error {
	info, err := f.Stat(ctx, name)
	if err == nil && info.Version != v { // v may be from a listing.
		info, err = f.stat(ctx, name, maxHashedInList)
	}
	if err == nil && info.Version != v {
		return ErrChanged
	}
	return err
}

// swap is put for a small object.
func (f *folder) swap(ctx context.Context, name string, data []byte, condition func() error) (Version, error) {
	if err := checkSmall(name, data); err != nil {
		return "", err
	}
	info, err := f.put(ctx, name, bytes.NewReader(data), condition)
	return info.Version, err
}
