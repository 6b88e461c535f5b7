package cli

import (
	"context"
	"errors"
	"io"
	"testing"
	"testing/synctest"
)

func TestInterruptEndsAQuestion(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, interrupt := context.WithCancel(t.Context())
		keyboard, typed := io.Pipe()
		go func() {
			synctest.Wait()
			interrupt()
			_, _ = io.WriteString(typed, "y\n")
		}()
		if err := NewPerson(Interruptible(ctx, keyboard), io.Discard).Agree("Restore?"); !errors.Is(err, ErrStopped) {
			t.Errorf("got %v, want %v", err, ErrStopped)
		}
	})
}
