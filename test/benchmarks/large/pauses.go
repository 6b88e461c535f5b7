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
	"github.com/quorate/quorate/test/benchmarks/measure"
	"github.com/quorate/quorate/test/harness/cluster"
)

// defragmentation measures the longest pause of one client while all members are defragmented, so
// also the member that the client is connected to.
func (b *bench) defragmentation(ctx context.Context) (err error) {
	m, mib := b.newManaged("fragmented"), b.mib/2
	defer func() { err = errors.Join(err, m.end(ctx)) }()
	if err := m.begin(ctx, mib, mib*32, "autoCompaction: {mode: Periodic, retention: 1m}"); err != nil {
		return err
	}
	c, err := m.Connect(ctx)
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
	w, err := m.Write(ctx)
	if err != nil {
		return err
	}
	started := false
	err = follow(ctx, b.nodes.Client, &v1alpha1.Etcd{ObjectMeta: m.meta()}, func(e *v1alpha1.Etcd) string {
		ready := meta.FindStatusCondition(e.Status.Conditions, v1alpha1.ConditionReady)
		if started = started || ready.Status != metav1.ConditionTrue; !started {
			w.LongestPause() // The compaction is not measured.
			return "Waiting for the first member to be defragmented."
		}
		if ready.Status != metav1.ConditionTrue || slices.ContainsFunc(e.Status.Members, func(member v1alpha1.EtcdMember) bool { return member.DatabaseSize > int64(mib)<<20*6/10 }) {
			return ready.Message
		}
		return ""
	})
	if err := errors.Join(err, w.Stop(), w.Check(ctx)); err != nil {
		return err
	}
	b.rows.AddOnce(fmt.Sprintf("%s %d MiB", stepDefragment, mib), "s", "", w.LongestPause().Seconds(), 0.5, 1)
	return nil
}

// recovery measures from the creation of the EtcdOperation until a client that keeps connecting can write.
func (b *bench) recovery(ctx context.Context) (err error) {
	m := b.newManaged("lost")
	defer func() { err = errors.Join(err, m.end(ctx)) }()
	if err := m.begin(ctx, 10, 1000, ""); err != nil {
		return err
	}
	if err := m.DestroyVolumes(ctx, m.Name+"-0", m.Name+"-2"); err != nil {
		return err
	}
	err = follow(ctx, b.nodes.Client, &v1alpha1.Etcd{ObjectMeta: m.meta()}, func(e *v1alpha1.Etcd) string {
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
	seconds, err := measure.Seconds(limited, stepRecovery, func(ctx context.Context) error {
		go func() { ended <- m.operate(limited, v1alpha1.OperationRecoverQuorum, nil) }()
		return cluster.UntilStable(ctx, "a write", m.writeOnce)
	})
	if err := errors.Join(err, <-ended); err != nil {
		return err
	}
	b.rows.AddOnce(stepRecovery, "s", "", seconds, 30, 1)
	return nil
}

func (m *managed) writeOnce(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, 500*time.Millisecond)
	defer cancel()
	c, err := m.Connect(ctx)
	if err != nil {
		return err
	}
	defer func() { _ = c.Close() }() // Every call has been answered.
	_, err = c.Put(ctx, "first", "write")
	return err
}
