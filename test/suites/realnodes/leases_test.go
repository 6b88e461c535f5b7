//go:build linux

package realnodes

import (
	"context"
	"fmt"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"golang.org/x/sync/errgroup"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/test/harness/cluster"
	"github.com/quorate/quorate/test/harness/realnode"
)

// The target is the last write of a burst, when the lifetimes of its leases may not have been read yet.
func TestLeasedKeysOutliveARestore(t *testing.T) {
	const keys, writers, lifetime, observation = 3008, 16, 24 * 60 * 60, 5 * time.Minute
	installed(t)
	t.Cleanup(func() {
		kubectlLater(t, "delete", "--ignore-not-found", "etcdbackup/leases", "etcd/leases")
		kubectlLater(t, "delete", "etcdoperations", "--all")
		kubectlLater(t, "delete", "pvc", "--selector=app.kubernetes.io/instance=leases")
	})
	kubectlInput(t, manifest(t, "leases", 3), "apply", "-f", "-")
	e := realnode.Etcd{Cluster: shared, Namespace: "default", Name: "leases"}
	must(t, e.WaitSettled(within(t, limit), 3))
	startStore(t)
	kubectlInput(t, fmt.Sprintf(`{apiVersion: quorate.dev/v1alpha1, kind: EtcdBackup, metadata: {name: leases},
  spec: {etcdRef: {name: leases}, schedule: "@weekly", continuous: {interval: 5s}, %s}}`, store), "apply", "-f", "-")
	awaitRecording := func(until time.Time) {
		must(t, cluster.Until(within(t, limit), "the recording", func(ctx context.Context) error {
			var b v1alpha1.EtcdBackup
			err := shared.Client.Get(ctx, client.ObjectKey{Namespace: e.Namespace, Name: "leases"}, &b)
			if c := b.Status.Continuous; err == nil && (c == nil || len(c.Ranges) == 0 || c.Ranges[0].To.Time.Before(until)) {
				err = fmt.Errorf("%w: %+v, %+v", errNotYet, c, b.Status.Conditions)
			}
			return err
		}))
	}
	awaitRecording(time.Now())

	c, err := e.Connect(t.Context())
	must(t, err)
	began := time.Now()
	writes, ctx := errgroup.WithContext(within(t, limit))
	writes.SetLimit(writers)
	for i := range keys {
		writes.Go(func() error {
			lease, err := c.Grant(ctx, lifetime)
			if err == nil {
				_, err = c.Put(ctx, fmt.Sprint("/leased/", i), "held", clientv3.WithLease(lease.ID))
			}
			return err
		})
	}
	must(t, writes.Wait())
	t.Logf("wrote %d keys in %.1f s", keys, time.Since(began).Seconds())
	written, err := c.Get(within(t, time.Minute), "/leased/", clientv3.WithPrefix())
	must(t, err)
	must(t, c.Close())
	awaitRecording(time.Now().Add(2 * time.Minute))

	typeLine(t, fmt.Sprint("quorate restore etcd leases --override --follow --yes --confirm leases --revision ", written.Header.Revision))
	completed := time.Now()
	must(t, e.WaitSettled(within(t, limit), 3))
	c, err = e.Connect(t.Context())
	must(t, err)
	defer func() { must(t, c.Close()) }()
	ctx = within(t, observation+limit)
	for _, kv := range written.Kvs {
		lease, err := c.TimeToLive(ctx, clientv3.LeaseID(kv.Lease))
		must(t, err)
		if lease.GrantedTTL != lifetime {
			t.Fatalf("the lease of %s has %d seconds, want %d", kv.Key, lease.GrantedTTL, lifetime)
		}
	}
	must(t, cluster.Until(ctx, "five minutes with all keys", func(ctx context.Context) error {
		age := time.Since(completed)
		left, err := c.Get(ctx, "/leased/", clientv3.WithPrefix(), clientv3.WithCountOnly())
		switch {
		case err != nil:
			return err
		case left.Count != keys:
			t.Fatalf("%d of %d keys are left after %s", left.Count, keys, age)
		case age < observation:
			return errNotYet
		}
		return nil
	}))
}
