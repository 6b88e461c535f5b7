//go:build linux

package main

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/test/benchmarks/database"
	"github.com/quorate/quorate/test/harness/cluster"
)

// defragmentation measures the longest pause of one client while all members are defragmented, so
// also the member that the client is connected to.
func (b *bench) defragmentation(ctx context.Context, mib int) (err error) {
	mib /= 2
	name := fmt.Sprintf("longest pause while defragmenting %d MiB", mib)
	if !b.steps.MatchString(name) {
		return nil
	}
	defer func() { err = errors.Join(err, b.end(ctx)) }()
	if err := b.begin(ctx, mib, mib*32, "autoCompaction: {mode: Periodic, retention: 1m}", nil); err != nil {
		return err
	}
	c, err := b.etcd.Connect(ctx)
	if err != nil {
		return err
	}
	defer func() { _ = c.Close() }()                                                              // Every call has been answered.
	deleted, err := c.Delete(ctx, database.KeyPrefix, clientv3.WithRange(database.KeyPrefix+"a")) // Ten sixteenths.
	if err == nil {
		_, err = c.Compact(ctx, deleted.Header.Revision, clientv3.WithCompactPhysical())
	}
	if err != nil {
		return err
	}
	w, err := b.etcd.Write(ctx)
	if err != nil {
		return err
	}
	started := false
	err = follow(ctx, b.product, &v1alpha1.Etcd{}, func(e *v1alpha1.Etcd) string {
		ready := meta.FindStatusCondition(e.Status.Conditions, v1alpha1.ConditionReady)
		if started = started || ready.Status != metav1.ConditionTrue; !started {
			w.LongestPause() // The compaction is not measured.
			return "Waiting for the first member to be defragmented."
		}
		if ready.Status != metav1.ConditionTrue || slices.ContainsFunc(e.Status.Members, func(m v1alpha1.EtcdMember) bool { return m.DatabaseSize > int64(mib)<<20*6/10 }) {
			return ready.Message
		}
		return ""
	})
	b.add(measurement{Name: name, Unit: "s", Value: w.LongestPause().Seconds(), Baseline: 0.5, Goal: 1})
	return errors.Join(err, w.Stop(), w.Check(ctx))
}

// recovery measures from the creation of the EtcdOperation until a client that keeps connecting can write.
func (b *bench) recovery(ctx context.Context, _ int) (err error) {
	const name = "quorum recovery, until the first write"
	if !b.steps.MatchString(name) {
		return nil
	}
	defer func() { err = errors.Join(err, b.end(ctx)) }()
	if err := b.begin(ctx, 10, 1000, "", nil); err != nil {
		return err
	}
	if err := b.etcd.DestroyVolumes(ctx, b.etcd.Name+"-0", b.etcd.Name+"-2"); err != nil {
		return err
	}
	err = follow(ctx, b.product, &v1alpha1.Etcd{}, func(e *v1alpha1.Etcd) string {
		if d := e.Status.Disks; len(d) == 3 && d[0].State == v1alpha1.DiskEmpty && d[1].State == v1alpha1.DiskLog && d[2].State == v1alpha1.DiskEmpty {
			return ""
		}
		return "Waiting for the status to show the lost volumes."
	})
	if err != nil {
		return err
	}
	limited, cancel := context.WithTimeout(ctx, stepTimeout)
	defer cancel()
	ended := make(chan error, 1)
	go func() { ended <- b.operate(limited, v1alpha1.OperationRecoverQuorum, nil) }()
	seconds, err := timed(limited, func(ctx context.Context) error { return cluster.UntilStable(ctx, "a write", b.writeOnce) })
	b.add(measurement{Name: name, Unit: "s", Value: seconds, Baseline: 30, Goal: 1})
	return errors.Join(err, <-ended)
}

func (b *bench) writeOnce(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, 500*time.Millisecond)
	defer cancel()
	c, err := b.etcd.Connect(ctx)
	if err != nil {
		return err
	}
	defer func() { _ = c.Close() }() // Every call has been answered.
	_, err = c.Put(ctx, "first", "write")
	return err
}
