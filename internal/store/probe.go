package store

import (
	"cmp"
	"context"
	"crypto/rand"
	"encoding/hex"
	"errors"
	"fmt"
	"strings"
	"time"
)

// probePrefix begins the names of the objects that a probe writes. Each probe has its
// own, so that two do not meet.
const probePrefix = "quorate-probe-"

// probeCleanupTimeout bounds the deletion of the object, which also follows an interrupted probe.
const probeCleanupTimeout = 5 * time.Second

// probe finds out whether a store can keep a restore's marker: conditions must hold, and the object must be replaceable
// and deletable. Stores reject a condition with many different errors, so the same write without a condition decides.
func probe(ctx context.Context, s Store) error {
	err := probeOnce(ctx, s)
	if errors.Is(err, errRejectedCondition) { // A new key or policy can cause single refusals while it propagates.
		return probeOnce(ctx, s)
	}
	return err
}

var errRejectedCondition = fmt.Errorf("%w: it rejected a write whose condition was met", ErrUnconditional)

func probeOnce(ctx context.Context, s Store) (err error) {
	name := probePrefix + nonce()
	defer func() {
		ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), probeCleanupTimeout)
		defer cancel()
		if gone := s.Delete(ctx, name); gone != nil && (err == nil || errors.Is(err, ErrUnconditional)) {
			err = probeFailure("clean up after probing for conditional writes", gone)
		}
	}()
	const action = "probe for conditional writes"
	err = checkConditions(ctx, s, name)
	switch {
	case err == nil, errors.Is(err, ErrUnconditional):
		return err
	case !isRefusal(err) && !errors.Is(err, ErrExists) && !errors.Is(err, ErrChanged):
		return probeFailure(action, err)
	}
	for _, content := range []string{"created", "overwritten"} {
		if _, err := s.Put(ctx, name, strings.NewReader(content)); err != nil {
			return probeFailure(action, err)
		}
	}
	return fmt.Errorf("%w (%s)", errRejectedCondition, cmp.Or(Cause(err), errCondition.Error()))
}

// checkConditions requires that the second of two creations fails, and also a replacement of a version that is gone.
func checkConditions(ctx context.Context, s Store, name string) error {
	stale, err := s.Create(ctx, name, []byte("first"))
	if err != nil {
		return err
	}
	_, err = s.Create(ctx, name, []byte("again"))
	if err := held(err, ErrExists, "overwrote an existing object"); err != nil {
		return err
	}
	if _, err := s.Replace(ctx, name, []byte("second"), stale); err != nil {
		return err
	}
	_, err = s.Replace(ctx, name, []byte("third"), stale)
	return held(err, ErrChanged, "accepted a write for an outdated version")
}

func held(err, want error, otherwise string) error {
	switch {
	case err == nil:
		return fmt.Errorf("%w: it %s", ErrUnconditional, otherwise)
	case errors.Is(err, want):
		return nil
	}
	return err
}

func probeFailure(action string, err error) error {
	if errors.Is(err, ErrImmutable) {
		action = ErrImmutable.Error()
	}
	return fmt.Errorf("%s: %w", action, err)
}

func nonce() string {
	b := make([]byte, 8)
	_, _ = rand.Read(b) // never fails
	return hex.EncodeToString(b)
}
