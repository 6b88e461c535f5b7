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
