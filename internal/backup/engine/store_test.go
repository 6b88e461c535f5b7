package engine

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"iter"
	"maps"
	"os"
	"slices"
	"strings"
	"sync"
	"sync/atomic"

	"k8s.io/utils/clock"

	"github.com/quorate/quorate/internal/store"
)

// memoryStore has the methods that a backup calls. Its objects get the time of a simulated clock.
type memoryStore struct {
	store.Store
	clock clock.PassiveClock
	// file, if it is set, takes the objects' content, so that a benchmark does not measure it.
	file      *os.File
	downloads atomic.Int64

	mu      sync.Mutex
	objects map[string]storedObject
	written int64
}

type storedObject struct {
	store.Info
	content io.ReaderAt
}

func newMemoryStore(c clock.PassiveClock) *memoryStore {
	return &memoryStore{clock: c, objects: map[string]storedObject{}}
}

func (s *memoryStore) all() map[string]storedObject {
	s.mu.Lock()
	defer s.mu.Unlock()
	return maps.Clone(s.objects)
}

func (s *memoryStore) find(name string) (storedObject, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if object, exists := s.objects[name]; exists {
		return object, nil
	}
	return storedObject{}, store.ErrNotFound
}

func (s *memoryStore) has(name string) bool {
	_, err := s.find(name)
	return err == nil
}

func (s *memoryStore) putBack(object storedObject) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.objects[object.Name] = object
}

func (s *memoryStore) Put(_ context.Context, name string, r io.Reader) (store.Info, error) {
	data, err := io.ReadAll(r)
	if err != nil {
		return store.Info{}, err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	info := store.Info{Name: name, Size: int64(len(data)), Modified: s.clock.Now(), Version: store.Version(fmt.Sprintf("%032x", s.written))}
	object := storedObject{info, bytes.NewReader(data)}
	if s.file != nil {
		_, err = s.file.WriteAt(data, s.written)
		object.content = io.NewSectionReader(s.file, s.written, info.Size)
	}
	s.objects[name] = object
	s.written += info.Size
	return info, err
}

func (s *memoryStore) Get(_ context.Context, name string) (io.ReadCloser, store.Info, error) {
	s.downloads.Add(1)
	object, err := s.find(name)
	return io.NopCloser(io.NewSectionReader(object.content, 0, object.Size)), object.Info, err
}

func (s *memoryStore) Stat(_ context.Context, name string) (store.Info, error) {
	object, err := s.find(name)
	return object.Info, err
}

func (s *memoryStore) List(_ context.Context, prefix string) iter.Seq2[store.Info, error] {
	s.mu.Lock()
	defer s.mu.Unlock()
	var names []string
	for name := range s.objects {
		if strings.HasPrefix(name, prefix) {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	return func(yield func(store.Info, error) bool) {
		for _, name := range names {
			object, err := s.find(name)
			// The strings of a real listing take memory of their own.
			object.Name, object.Version = strings.Clone(name), store.Version(strings.Clone(string(object.Version)))
			if err == nil && !yield(object.Info, nil) {
				return
			}
		}
	}
}

func (s *memoryStore) Delete(_ context.Context, name string) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.objects, name)
	return nil
}

func (s *memoryStore) Remove(ctx context.Context, name string, v store.Version) error {
	if object, err := s.find(name); err == nil && object.Version != v {
		return store.ErrChanged
	}
	return s.Delete(ctx, name)
}
