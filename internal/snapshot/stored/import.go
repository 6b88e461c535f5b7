package stored

import (
	"context"
	"io"
	"os"

	"github.com/quorate/quorate/internal/snapshot"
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
	return t.store(ctx, meta, Source{Name: path, size: info.Size(), Open: func(context.Context) (io.ReadCloser, error) { return os.Open(path) }})
}
