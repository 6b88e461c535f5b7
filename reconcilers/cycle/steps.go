package cycle

import (
	"context"
	"errors"
	"fmt"
)

var (
	// ErrOver ends the reconcile without a failure.
	ErrOver = errors.New("the cycle is over")
	// ErrSkip ends only the step that returns it. The later steps still run.
	ErrSkip = errors.New("skipped")
)

// Steps are the named parts of a reconcile, in order.
type Steps []struct {
	Name string
	Do   func(context.Context) error
}

// Run runs the steps until one returns an error, which it wraps with the step's name.
func (steps Steps) Run(ctx context.Context) error {
	for _, s := range steps {
		if err := s.Do(ctx); err != nil && !errors.Is(err, ErrSkip) {
			return fmt.Errorf("%s: %w", s.Name, err)
		}
	}
	return nil
}

// Step is a step that is a method of C.
//
// Deprecated: Use Steps.
type Step[C any] struct {
	Name string
	Do   func(C, context.Context) error
}

// Run runs steps on c.
//
// Deprecated: Use Steps.Run.
func Run[C any](ctx context.Context, c C, steps ...Step[C]) error {
	bound := make(Steps, len(steps))
	for i, s := range steps {
		bound[i].Name, bound[i].Do = s.Name, func(ctx context.Context) error { return s.Do(c, ctx) }
	}
	return bound.Run(ctx)
}
