package engine

import (
	"context"

	"github.com/go-logr/logr"

	"github.com/quorate/quorate/internal/store"
)

// deletionsPerCheck take a few seconds in a distant store.
const deletionsPerCheck = 200

// checkedStore repeats a check during a long series of deletions.
type checkedStore struct {
	store.Store
	check     func(context.Context) error
	deletions int
}

func (s *checkedStore) Delete(ctx context.Context, name string) error {
	s.deletions++
	if s.deletions%deletionsPerCheck == 0 {
		if err := s.check(ctx); err != nil {
			return err
		}
	}
	return s.Store.Delete(ctx, name)
}

// loggingStore logs each deletion, so that the log explains every object that is missing.
type loggingStore struct {
	store.Store
	log logr.Logger
}

func (s loggingStore) Delete(ctx context.Context, name string) error {
	return s.logged(name, s.Store.Delete(ctx, name))
}

func (s loggingStore) Remove(ctx context.Context, name string, v store.Version) error {
	return s.logged(name, s.Store.Remove(ctx, name, v))
}

func (s loggingStore) logged(name string, err error) error {
	if err == nil {
		s.log.Info("deleted an object", "name", name)
	}
	return err
}
