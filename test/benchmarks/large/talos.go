//go:build linux

package main

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"os"
	"syscall"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"golang.org/x/sync/errgroup"
	"k8s.io/utils/ptr"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/internal/base/pause"
	"github.com/quorate/quorate/internal/store"
	"github.com/quorate/quorate/test/benchmarks/measure"
	"github.com/quorate/quorate/test/harness/cluster"
	sim "github.com/quorate/quorate/test/harness/faketalos"
	"github.com/quorate/quorate/test/harness/restoreworld"
	"github.com/quorate/quorate/test/harness/s3"
)

// talos compares the read-only time of restores of two simulated Talos clusters, a large and a small one.
func (b *bench) talos(ctx context.Context) (err error) {
	if !b.steps.MatchString(stepTalos) || ctx.Err() != nil {
		return nil
	}
	small, large := &talosCluster{mib: referenceMiB}, &talosCluster{mib: b.mib / 2}
	defer func() { err = errors.Join(err, small.end(), large.end()) }()
	for _, c := range []*talosCluster{small, large} {
		if err := c.begin(ctx); err != nil {
			return err
		}
	}
	var values, baselines []float64
	for round := range b.rounds {
		baseline, err := small.restore(ctx, round, false)
		if err != nil {
			return err
		}
		value, err := large.restore(ctx, round, round == b.rounds-1)
		if err != nil {
			return err
		}
		values, baselines = append(values, value), append(baselines, baseline)
	}
	b.rows.Add(fmt.Sprintf("%s, %d MiB", stepTalos, large.mib), "s", fmt.Sprintf("%d MiB", small.mib), values, baselines, 2)
	return nil
}

type talosCluster struct {
	*restoreworld.World
	mib      int
	dir      string
	server   *s3.Server
	store    store.Store
	snapshot string
}

func (c *talosCluster) begin(ctx context.Context) (err error) {
	ctx, cancel := context.WithTimeout(ctx, stepTimeout)
	defer cancel()
	measure.Logf("creating a Talos cluster of %d MiB …", c.mib)
	if c.dir, err = os.MkdirTemp("", "large-"); err != nil {
		return err
	}
	if c.World, err = restoreworld.Start(ctx, restoreworld.Options{Timing: sim.Timing{Reboot: time.Nanosecond}}); err != nil {
		return err
	}
	if c.server, err = c.StartStore(ctx, c.dir); err != nil {
		return err
	}
	if c.store, err = store.New(c.server.Options(restoreworld.Cluster)); err != nil {
		return err
	}
	if err := c.fill(ctx); err != nil {
		return err
	}
	c.snapshot, err = c.TakeBackup(ctx, restoreworld.Backup)
	return err
}

// fill writes values that take 32 KiB each in the database.
func (c *talosCluster) fill(ctx context.Context) error {
	etcd, err := c.Talos.Node("cp-1").Etcd(ctx)
	if err != nil {
		return err
	}
	defer func() { _ = etcd.Close() }() // Every call has been answered.
	value := make([]byte, 30<<10)
	for mib := range c.mib {
		puts := make([]clientv3.Op, 32)
		for i := range puts {
			_, _ = rand.Read(value) // It never fails.
			puts[i] = clientv3.OpPut(fmt.Sprintf("/large/%d/%d", mib, i), string(value))
		}
		if _, err := etcd.Txn(ctx).Then(puts...).Commit(); err != nil {
			return fmt.Errorf("fill etcd: %w", err)
		}
	}
	return nil
}

func (c *talosCluster) end() (err error) {
	if c.World != nil {
		err = c.Stop()
	}
	if c.server != nil {
		err = errors.Join(err, c.server.Stop())
	}
	return errors.Join(err, os.RemoveAll(c.dir))
}

// restore returns the read-only time in seconds. Unless it is the last, it finishes the restore and prepares the next one.
func (c *talosCluster) restore(ctx context.Context, round int, isLast bool) (seconds float64, _ error) {
	ctx, cancel := context.WithTimeout(ctx, stepTimeout)
	defer cancel()
	if err := c.Ready(ctx); err != nil {
		return 0, err
	}
	syscall.Sync()
	name := fmt.Sprintf("Talos restore of %d MiB, round %d", c.mib, round+1)
	measure.Logf("%s …", name)
	order, earlier := restoreworld.Order(fmt.Sprint("round-", round), restoreworld.Backup, c.snapshot), len(c.Calls("Reset"))
	if err := c.Client.Create(ctx, order); err != nil {
		return 0, err
	}
	both, running := errgroup.WithContext(ctx)
	both.Go(func() error { return c.followRestore(running, order) })
	both.Go(func() (err error) {
		if seconds, err = c.writeUntilReset(running, earlier); err != nil {
			return err
		}
		if measure.Logf("%s: read-only for %.2f s before the first reset", name, seconds); isLast {
			return errMeasured
		}
		return nil
	})
	if err := both.Wait(); errors.Is(err, errMeasured) {
		return seconds, nil
	} else if err != nil {
		return 0, fmt.Errorf("%s: %w%s", name, err, c.Logs())
	}
	return seconds, c.resetBackup(ctx)
}

// errMeasured ends the wait for a restore whose remainder does not matter.
var errMeasured = errors.New("measured")

func (c *talosCluster) followRestore(ctx context.Context, op *v1alpha1.TalosOperation) error {
	err := follow(ctx, c.Client, op, func(op *v1alpha1.TalosOperation) string {
		if op.Status.Phase == v1alpha1.PhaseCompleted || op.Status.Phase == v1alpha1.PhasePaused {
			return ""
		}
		status := ptr.Deref(op.Status.EtcdRestore, v1alpha1.EtcdRestoreStatus{})
		return fmt.Sprintf("%s %s %s", op.Status.Phase, status.Step, status.Message)
	})
	if err != nil {
		return err
	}
	if op.Status.Phase == v1alpha1.PhasePaused {
		return errors.New(op.Status.FailureReason)
	}
	measure.Logf("        %s", op.Status.EtcdRestore.Message)
	return nil
}

// writeUntilReset returns the seconds from the last write that the API acknowledged to the first reset after the earlier ones.
func (c *talosCluster) writeUntilReset(ctx context.Context, earlier int) (float64, error) {
	var last time.Time
	for pause.For(ctx, 2*writeEvery) == nil {
		call, cancel := context.WithTimeout(ctx, 5*time.Second)
		err := c.Write(call, "writer", time.Now().String())
		cancel()
		if resets := c.Calls("Reset"); len(resets) > earlier {
			if last.IsZero() {
				return 0, errors.Join(errors.New("the API acknowledged no write"), err)
			}
			return resets[earlier].Began.Sub(last).Seconds(), nil
		}
		if err == nil {
			last = time.Now()
		}
	}
	return 0, context.Cause(ctx)
}

func (c *talosCluster) resetBackup(ctx context.Context) error {
	old := &v1alpha1.TalosEtcdBackup{ObjectMeta: restoreworld.Named(restoreworld.Backup)}
	if err := c.Client.Get(ctx, client.ObjectKeyFromObject(old), old); err != nil {
		return err
	}
	backup := &v1alpha1.TalosEtcdBackup{ObjectMeta: restoreworld.Named(old.Name), Spec: old.Spec}
	if err := discardSafetySnapshot(ctx, c.Client, old, c.store, c.snapshot); err != nil {
		return err
	}
	if err := cluster.UntilStable(ctx, "a new backup", func(ctx context.Context) error { return c.Client.Create(ctx, backup) }); err != nil {
		return err
	}
	return awaitListed(ctx, c.Client, backup, c.snapshot)
}
