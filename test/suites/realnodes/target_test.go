//go:build linux

package realnodes

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"sync"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"k8s.io/apimachinery/pkg/util/wait"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/test/harness/cluster"
	"github.com/quorate/quorate/test/harness/realnode"
)

// timeWrites notes when a writer's keys are acknowledged. stop returns the time of each key.
func timeWrites(t *testing.T, w *realnode.Writer) (stop func() []time.Time) {
	ctx, cancel := context.WithCancel(t.Context())
	var times []time.Time
	var sampling sync.WaitGroup
	sampling.Go(func() {
		wait.UntilWithContext(ctx, func(context.Context) {
			for len(times) < w.Acknowledged() {
				times = append(times, time.Now())
			}
		}, 5*time.Millisecond)
	})
	return func() []time.Time { cancel(); sampling.Wait(); return times }
}

// readAllKeys returns each key with its value and its revisions. Revision 0 is the current one.
func readAllKeys(t *testing.T, e realnode.Etcd, revision int64) map[string]string {
	t.Helper()
	c, err := e.Connect(t.Context())
	must(t, err)
	defer func() { must(t, c.Close()) }()
	r, err := c.Get(within(t, time.Minute), "/", clientv3.WithPrefix(), clientv3.WithRev(revision))
	must(t, err)
	all := map[string]string{}
	for _, kv := range r.Kvs {
		all[string(kv.Key)] = fmt.Sprint(string(kv.Value), kv.CreateRevision, kv.ModRevision, kv.Version)
	}
	return all
}

func TestRestoreAfterAllVolumesAreDestroyed(t *testing.T) {
	const interval, orderKeys = 5 * time.Second, 100
	installed(t)
	t.Cleanup(func() {
		kubectlLater(t, "delete", "--ignore-not-found", "etcdbackup/journal", "etcd/journal")
		kubectlLater(t, "delete", "etcdoperations", "--all")
		kubectlLater(t, "delete", "pvc", "--selector=app.kubernetes.io/instance=journal")
	})
	kubectlInput(t, manifest(t, "journal", 3), "apply", "-f", "-")
	e := realnode.Etcd{Cluster: shared, Namespace: "default", Name: "journal"}
	must(t, e.WaitSettled(within(t, limit), 3))
	startStore(t)
	kubectlInput(t, fmt.Sprintf(`{apiVersion: quorate.dev/v1alpha1, kind: EtcdBackup, metadata: {name: journal},
  spec: {etcdRef: {name: journal}, schedule: "@weekly", continuous: {interval: %s}, %s}}`, interval, store), "apply", "-f", "-")
	// recorded returns a time after all writes so far, once that can be restored.
	recorded := func() time.Time {
		at := time.Now().UTC().Truncate(time.Second).Add(2 * time.Second)
		must(t, cluster.Until(within(t, limit), "the recording", func(ctx context.Context) error {
			var b v1alpha1.EtcdBackup
			err := shared.Client.Get(ctx, client.ObjectKey{Namespace: e.Namespace, Name: "journal"}, &b)
			if c := b.Status.Continuous; err == nil && (c == nil || len(c.Ranges) == 0 || c.Ranges[0].To.Time.Before(at)) {
				err = fmt.Errorf("%w: %+v, %+v", errNotYet, c, b.Status.Conditions)
			}
			return err
		}))
		return at
	}
	restore := func(flags string) {
		typeLine(t, "quorate restore etcd journal --override --follow --yes --confirm journal "+flags)
		must(t, e.WaitSettled(within(t, limit), 3))
	}
	recorded()

	w, err := e.Write(t.Context())
	must(t, err)
	stopTiming := timeWrites(t, w)
	c, err := e.Connect(t.Context())
	must(t, err)
	for i := range orderKeys {
		_, err := c.Put(within(t, time.Minute), fmt.Sprint("/orders/", i), "open")
		must(t, err)
	}
	moment := recorded()
	deletion, err := c.Delete(within(t, time.Minute), "/orders/", clientv3.WithPrefix())
	must(t, err)
	must(t, c.Close())
	beforeDeletion := readAllKeys(t, e, deletion.Header.Revision-1)
	recorded()
	goesOn(t, w, 300) // An upload has just ended, so the disaster would otherwise come at the best time.

	must(t, e.DestroyVolumes(t.Context(), "journal-0", "journal-1", "journal-2"))
	must(t, w.Stop())
	acknowledged := stopTiming()
	must(t, shared.WaitAfterPowerCut(within(t, limit)))
	must(t, cluster.Until(within(t, limit), "three empty volumes", func(ctx context.Context) error {
		got, err := e.Get(ctx)
		if err == nil && (len(got.Status.Disks) != 3 || slices.ContainsFunc(got.Status.Disks, func(d v1alpha1.MemberDisk) bool { return d.State != v1alpha1.DiskEmpty })) {
			err = fmt.Errorf("%w: %+v", errNotYet, got.Status.Disks)
		}
		return err
	}))
	kubectl(t, "wait", "--for=condition=Ready", "--timeout=3m", "pod/store")

	// kept returns how many of the writer's keys there are, which must be its first ones.
	kept := func(keys map[string]string, others int) int {
		t.Helper()
		count := len(keys) - others
		for i := range count {
			if name := fmt.Sprintf("/writer/%08d", i); keys[name] == "" {
				t.Fatalf("%s is missing among %d keys", name, len(keys))
			}
		}
		return min(count, len(acknowledged))
	}
	restore("--latest --without-undo")
	count := kept(readAllKeys(t, e, 0), 0)
	if count == 0 {
		t.Fatal("no key was restored")
	}
	lost := acknowledged[len(acknowledged)-1].Sub(acknowledged[count-1])
	t.Logf("the latest state lacks %d of %d writes, those of the last %.1f s, at an interval of %s", len(acknowledged)-count, len(acknowledged), lost.Seconds(), interval)
	if lost > interval+5*time.Second {
		t.Errorf("%s of writes were lost", lost)
	}

	// The writer only adds keys, so the state of the moment is the one before the deletion without its later keys.
	restore("--time " + moment.Format(time.RFC3339))
	got := readAllKeys(t, e, 0)
	count = kept(got, orderKeys)
	maps.DeleteFunc(beforeDeletion, func(name, _ string) bool { return name >= fmt.Sprintf("/writer/%08d", count) })
	if !maps.Equal(got, beforeDeletion) || count == 0 {
		t.Fatalf("the %d restored keys are not the %d of that moment", len(got), len(beforeDeletion))
	}
	const skew = 500 * time.Millisecond // between an acknowledgment and its arrival at the manager
	if last, next := acknowledged[count-1], acknowledged[count]; last.After(moment.Add(skew)) || next.Before(moment.Add(-skew)) {
		t.Errorf("the last restored write is of %s and the next one of %s, but the target is %s", last, next, moment)
	}
}
