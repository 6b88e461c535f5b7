package backup

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"sync"

	"github.com/quorate/quorate/internal/snapshot"
	"github.com/quorate/quorate/internal/store"
)

// maxRemembered is enough for the metadata of over 20,000 snapshots, in bytes.
const maxRemembered = 64 << 20

// ReadMetadataOnce returns a store that downloads each snapshot's metadata only once. It is for a command
// that asks several questions and adds no snapshot. Listings stay current.
func ReadMetadataOnce(s store.Store) store.Store {
	return &rememberingStore{Store: s, objects: map[string]rememberedObject{}}
}

type rememberingStore struct {
	store.Store

	mu      sync.Mutex
	objects map[string]rememberedObject
	size    int
}

type rememberedObject struct {
	data []byte
	info store.Info
}

func (s *rememberingStore) Get(ctx context.Context, name string) (io.ReadCloser, store.Info, error) {
	s.mu.Lock()
	known, isKnown := s.objects[name]
	isFull := s.size >= maxRemembered
	s.mu.Unlock()
	if isKnown {
		return io.NopCloser(bytes.NewReader(known.data)), known.info, nil
	}
	object, info, err := s.Store.Get(ctx, name)
	if _, isMeta := snapshot.OfMeta(name); err != nil || !isMeta || isFull {
		return object, info, err
	}
	defer object.Close()
	data, err := io.ReadAll(io.LimitReader(object, store.MaxSmall+1)) // Every reader of metadata refuses that size.
	if err != nil {
		return nil, info, fmt.Errorf("read object %s: %w", name, err)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.objects[name] = rememberedObject{data, info}
	s.size += cap(data)
	return io.NopCloser(bytes.NewReader(data)), info, nil
}
