package store

import (
	"context"
	"errors"
	"testing"
)

// interrupted cancels the caller's context after the first write.
type interrupted struct {
	Store
	cancel context.CancelFunc
}

func (s interrupted) Create(ctx context.Context, name string, data []byte) (Version, error) {
	defer s.cancel()
	return s.Store.Create(ctx, name, data)
}

func (s interrupted) Delete(ctx context.Context, name string) error {
	if err := ctx.Err(); err != nil {
		return err
	}
	return s.Store.Delete(ctx, name)
}

func TestInterruptedProbeLeavesNothing(t *testing.T) {
	folder, err := NewFolder(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(t.Context())
	if err := probe(ctx, interrupted{folder, cancel}); !errors.Is(err, context.Canceled) {
		t.Errorf("got %v", err)
	}
	for info, err := range folder.List(t.Context(), "") {
		t.Errorf("the probe left %s (%v)", info.Name, err)
	}
}
