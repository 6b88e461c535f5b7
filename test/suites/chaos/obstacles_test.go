//go:build linux

package chaos

import (
	"context"
	"errors"
	"fmt"
	"time"

	"k8s.io/apimachinery/pkg/types"

	"github.com/quorate/quorate/test/harness/cluster"
	"github.com/quorate/quorate/test/harness/realnode"
)

// obstacle returns a fault that adds an obstacle for a while.
func obstacle(name string, add func(realnode.Etcd, context.Context) (realnode.Obstacle, error)) fault {
	return fault{name: name, hold: (*operator).hold, do: func(s *saboteur, ctx context.Context, _ victim) error {
		return s.obstruct(ctx, func() (realnode.Obstacle, error) { return add(s.etcd, ctx) })
	}}
}

func (s *saboteur) cordon(ctx context.Context, v victim) error {
	return s.obstruct(ctx, func() (realnode.Obstacle, error) { return s.etcd.CordonLocalVolume(ctx, v.Name) })
}

// obstruct adds an obstacle, and asks for a rolling update. Once that has met the obstacle, the other
// edits go on. It fails as soon as a pod stops that could not start again.
func (s *saboteur) obstruct(ctx context.Context, add func() (realnode.Obstacle, error)) (err error) {
	e, err := get(ctx)
	if err != nil {
		return err
	}
	var before map[string]types.UID
	if err := cluster.UntilStable(ctx, "all pods to serve", func(ctx context.Context) (err error) {
		if before, err = s.etcd.ServingPods(ctx); err == nil && len(before) != int(*e.Spec.Replicas) {
			err = fmt.Errorf("%w: %v", errNotYet, before)
		}
		return err
	}); err != nil {
		return err
	}
	o, err := add()
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, o.Remove(context.WithoutCancel(ctx))) }()
	if err := patchSpecWithRetries(ctx, templateEdit(e)); err != nil {
		return err
	}
	var until time.Time
	watch, fail := context.WithCancelCause(ctx)
	defer fail(nil)
	return cluster.UntilStable(watch, "the rolling update to meet the obstacle", func(ctx context.Context) error {
		now, err := s.etcd.ServingPods(ctx)
		if err != nil {
			return err
		}
		if err := checkNotStopped(o, before, now); err != nil {
			fail(errors.Join(err, s.etcd.Mentions(ctx, o.Words)))
			return err
		}
		if until.IsZero() {
			if err := s.hasMet(ctx, o, before, now); err != nil {
				return err
			}
			until = time.Now().Add(between(s.random, 10*time.Second, 30*time.Second))
			s.release()
		}
		if time.Now().Before(until) {
			return errNotYet
		}
		return nil
	})
}

// hasMet returns nil once the status names the obstacle, or a pod has been replaced in spite of a delay.
func (s *saboteur) hasMet(ctx context.Context, o realnode.Obstacle, before, now map[string]types.UID) error {
	if o.Words != "" {
		return s.etcd.Mentions(ctx, o.Words)
	}
	for member, uid := range now {
		if uid != before[member] {
			return nil
		}
	}
	return fmt.Errorf("%w: no pod is new", errNotYet)
}

// checkNotStopped ignores the members that a scale-in removes.
func checkNotStopped(o realnode.Obstacle, before, now map[string]types.UID) error {
	for ordinal := range home {
		member := pod(ordinal)
		if isBlocked := o.Words != "" && (o.Pod == "" || o.Pod == member); isBlocked && now[member] != before[member] {
			return fmt.Errorf("pod %s has stopped serving, although its successor cannot start", member)
		}
	}
	return nil
}
