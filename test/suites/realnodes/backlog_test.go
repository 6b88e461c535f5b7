//go:build linux

package realnodes

import (
	"context"
	"crypto/rand"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/test/harness/cluster"
	"github.com/quorate/quorate/test/harness/realnode"
)

// whileManagerIsDown stops the manager, and starts it again after meanwhile.
func whileManagerIsDown(t *testing.T, meanwhile func()) {
	t.Helper()
	kubectl(t, "-n", "quorate-system", "scale", "deployment/quorate-manager", "--replicas=0")
	defer kubectlLater(t, "-n", "quorate-system", "scale", "deployment/quorate-manager", "--replicas=2")
	must(t, cluster.UntilStable(within(t, limit), "the end of the manager's pods", func(context.Context) error {
		for _, pod := range pods(t, "quorate-system", nil) {
			if strings.HasPrefix(pod.Name, "quorate-manager-") {
				return fmt.Errorf("%s: %w", pod.Name, errNotYet)
			}
		}
		return nil
	}))
	meanwhile()
}

// awaitRestorable waits until the backup with the Etcd's name can restore a revision, and returns its ranges.
func awaitRestorable(t *testing.T, e realnode.Etcd, revision int64) []v1alpha1.RestorableRange {
	t.Helper()
	var b v1alpha1.EtcdBackup
	must(t, cluster.UntilStable(within(t, limit), fmt.Sprint("the recording of revision ", revision), func(ctx context.Context) error {
		for _, pod := range members(t, e) {
			for _, container := range pod.Status.ContainerStatuses {
				if container.RestartCount > 0 {
					t.Fatalf("%s was killed: %+v", pod.Name, container.LastTerminationState.Terminated)
				}
			}
		}
		if err := shared.Client.Get(ctx, client.ObjectKey{Namespace: e.Namespace, Name: e.Name}, &b); err != nil {
			return err
		}
		if c := b.Status.Continuous; c == nil || len(c.Ranges) == 0 || c.Ranges[0].ToRevision < revision {
			return fmt.Errorf("%w: %+v, %+v", errNotYet, c, b.Status.Conditions)
		}
		return nil
	}))
	return b.Status.Continuous.Ranges
}

func isRestorable(ranges []v1alpha1.RestorableRange, revision int64) bool {
	return slices.ContainsFunc(ranges, func(r v1alpha1.RestorableRange) bool { return r.FromRevision <= revision && revision <= r.ToRevision })
}

// etcd would need more than its memory limit to send the first backlog. The second one is small, but the database is
// then large, and a compaction makes it shrink.
func TestRecorderCatchesUpOnlyOnASmallBacklog(t *testing.T) {
	installed(t)
	with, err := images()
	must(t, err)
	t.Cleanup(func() {
		kubectlLater(t, "delete", "--ignore-not-found", "etcdbackup/blobs", "etcd/blobs")
		kubectlLater(t, "delete", "pvc", "--selector=app.kubernetes.io/instance=blobs")
	})
	kubectlInput(t, `{apiVersion: quorate.dev/v1alpha1, kind: Etcd, metadata: {name: blobs},
  spec: {replicas: 3, storage: {size: 8Gi}, etcd: {version: `+with.etcd+`}, pod: {resources: {limits: {memory: 2Gi}}}}}`, "apply", "-f", "-")
	e := realnode.Etcd{Cluster: shared, Namespace: "default", Name: "blobs"}
	must(t, e.WaitSettled(within(t, limit), 3))
	startStore(t)
	kubectlInput(t, `{apiVersion: quorate.dev/v1alpha1, kind: EtcdBackup, metadata: {name: blobs},
  spec: {etcdRef: {name: blobs}, schedule: "@weekly", continuous: {interval: 5s}, `+store+`}}`, "apply", "-f", "-")
	c, err := e.Connect(t.Context())
	must(t, err)
	defer func() { must(t, c.Close()) }()
	put := func(key, value string) (revision int64) {
		response, err := c.Put(within(t, time.Minute), key, value)
		must(t, err)
		return response.Header.Revision
	}
	var w *realnode.Writer
	checkPause := func(during string) {
		t.Helper()
		goesOn(t, w, 1)
		pause := w.LongestPause()
		t.Logf("the longest pause %s was %s", during, pause)
		if pause > time.Second {
			t.Errorf("a write waited for more than a second %s", during)
		}
	}
	first := put("/mark", "")
	awaitRestorable(t, e, first)

	whileManagerIsDown(t, func() {
		value := make([]byte, 1_000_000)
		_, err := rand.Read(value)
		must(t, err)
		for i := range 700 {
			put(fmt.Sprint("/blobs/", i%20), string(value))
		}
		w = written(t, e)
		w.LongestPause()
	})
	if ranges := awaitRestorable(t, e, put("/mark", "")); isRestorable(ranges, first+1) {
		t.Errorf("the large backlog made no gap: %+v", ranges)
	}
	checkPause("during the gap and its snapshot")
	t.Log(kubectl(t, "get", "events", "--field-selector=involvedObject.name=blobs,reason="+v1alpha1.EventRecordingGap))

	before := put("/mark", "")
	whileManagerIsDown(t, func() {
		_, err := c.Compact(within(t, time.Minute), first+100)
		must(t, err)
		for range 6 { // This takes at least a minute.
			goesOn(t, w, 1000)
		}
		t.Logf("the longest pause without the manager was %s", w.LongestPause())
	})
	after, returned := put("/mark", ""), time.Now()
	ranges := awaitRestorable(t, e, after)
	t.Logf("%d revisions were restorable %s after the manager was scaled up", after-before, time.Since(returned))
	checkPause("during the catch-up")
	for revision := before; revision <= after; revision++ {
		if !isRestorable(ranges, revision) {
			t.Fatalf("the small backlog made a gap at revision %d: %+v", revision, ranges)
		}
	}
}
