// Package memorystore is an object store for tests that need a simulated clock, or very many objects.
package memorystore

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
	"time"

	"k8s.io/utils/clock"

	"github.com/quorate/quorate/internal/store"
)

// Store has the methods that a backup calls. Its objects get the time of a simulated clock.
type Store struct {
	store.Store
	Clock clock.PassiveClock
	// File, if it is set, takes the objects' content, so that a benchmark does not measure it.
	File      *os.File
	Downloads atomic.Int64

	mu      sync.Mutex
	objects map[string]Object
	written int64
}

// Object is what the store has under a name.
type Object struct {
	store.Info
	content io.ReaderAt
}

// New returns an empty store.
func New(c clock.PassiveClock) *Store {
	return &Store{Clock: c, objects: map[string]Object{}}
}

// Clone returns another store with the same objects.
func (s *Store) Clone(c clock.PassiveClock) *Store {
	return &Store{Clock: c, objects: s.All(), written: s.written}
}

// All returns the objects by their names.
func (s *Store) All() map[string]Object {
	s.mu.Lock()
	defer s.mu.Unlock()
	return maps.Clone(s.objects)
}

// Find fails with store.ErrNotFound.
func (s *Store) Find(name string) (Object, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if object, exists := s.objects[name]; exists {
		return object, nil
	}
	return Object{}, store.ErrNotFound
}

// Has reports whether an object exists.
func (s *Store) Has(name string) bool {
	_, err := s.Find(name)
	return err == nil
}

// PutBack stores an object with its own time.
func (s *Store) PutBack(object Object) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.objects[object.Name] = object
}

// Put implements store.Store.
func (s *Store) Put(_ context.Context, name string, r io.Reader) (store.Info, error) {
	data, err := io.ReadAll(r)
	if err != nil {
		return store.Info{}, err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	info := store.Info{Name: name, Size: int64(len(data)), Modified: s.Clock.Now(), Version: store.Version(fmt.Sprintf("%032x", s.written))}
	object := Object{info, bytes.NewReader(data)}
	if s.File != nil {
		_, err = s.File.WriteAt(data, s.written)
		object.content = io.NewSectionReader(s.File, s.written, info.Size)
	}
	s.objects[name] = object
	s.written += info.Size
	return info, err
}

// PutIfAbsent ignores the condition, as some servers do.
func (s *Store) PutIfAbsent(ctx context.Context, name string, r io.Reader) (store.Info, error) {
	return s.Put(ctx, name, r)
}

// Sweep implements store.Store.
func (*Store) Sweep(context.Context, time.Time) error { return nil }

// Get implements store.Store.
func (s *Store) Get(_ context.Context, name string) (io.ReadCloser, store.Info, error) {
	s.Downloads.Add(1)
	object, err := s.Find(name)
	return io.NopCloser(io.NewSectionReader(object.content, 0, object.Size)), object.Info, err
}

// Stat implements store.Store.
func (s *Store) Stat(_ context.Context, name string) (store.Info, error) {
	object, err := s.Find(name)
	return object.Info, err
}

// List implements store.Store.
func (s *Store) List(_ context.Context, prefix string) iter.Seq2[store.Info, error] {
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
			object, err := s.Find(name)
			// The strings of a real listing take memory of their own.
			object.Name, object.Version = strings.Clone(name), store.Version(strings.Clone(string(object.Version)))
			if err == nil && !yield(object.Info, nil) {
				return
			}
		}
	}
}

// Delete implements store.Store.
func (s *Store) Delete(_ context.Context, name string) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.objects, name)
	return nil
}

// Remove implements store.Store.
func (s *Store) Remove(ctx context.Context, name string, v store.Version) error {
	if object, err := s.Find(name); err == nil && object.Version != v {
		return store.ErrChanged
	}
	return s.Delete(ctx, name)
}
