package stored

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"

	"github.com/quorate/quorate/internal/snapshot"
	"github.com/quorate/quorate/internal/store"
)

// Import stores a plain snapshot, such as OpenFile returns, as if Quorate had taken it. It uploads nothing
// unless the file is a whole snapshot.
func (t Taking) Import(ctx context.Context, meta snapshot.Meta, path string) (snapshot.Meta, error) {
	info, err := os.Stat(path)
	if err != nil {
		return meta, err
	}
	if _, err := t.Inspector.Inspect(ctx, path); err != nil {
		return meta, err
	}
	if _, err := t.Store.Stat(ctx, meta.Name); err == nil {
		return meta, fmt.Errorf("the store already has a snapshot named %s; try again", meta.Name)
	} else if !errors.Is(err, store.ErrNotFound) {
		return meta, err
	}
	return t.store(ctx, meta, Source{Name: path, size: info.Size(), Open: func(context.Context) (io.ReadCloser, error) { return os.Open(path) }})
}
