package talosrestore

import (
	"context"
	"regexp"
	"strconv"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/internal/base/pause"
	"github.com/quorate/quorate/internal/snapshot"
	"github.com/quorate/quorate/internal/store"
	"github.com/quorate/quorate/test/harness/restoreworld"
)

// keepWriting creates objects until stop is called, which returns the last revision that the current etcd has acknowledged.
func keepWriting(t *testing.T) (stop func() int64) {
	t.Helper()
	ctx, cancel := context.WithCancel(t.Context())
	result := make(chan int64, 1)
	go func() {
		var last int64
		for pause.For(ctx, 20*time.Millisecond) == nil {
			o := &corev1.ConfigMap{ObjectMeta: metav1.ObjectMeta{Namespace: restoreworld.Users, GenerateName: "write-"}}
			if shared.Client.Create(ctx, o) != nil {
				continue
			}
			if revision, _ := strconv.ParseInt(o.ResourceVersion, 10, 64); last == 0 || revision < last+snapshot.RevisionBump/2 {
				last = revision
			}
		}
		result <- last
	}()
	return func() int64 { cancel(); return <-result }
}

// safetySnapshotOf returns the metadata of the snapshot that a completed operation names.
func safetySnapshotOf(t *testing.T, op *v1alpha1.TalosOperation) snapshot.Meta {
	t.Helper()
	name := regexp.MustCompile(`etcd-\w+\.snapshot\.age`).FindString(op.Status.EtcdRestore.Message)
	data, _, err := store.ReadSmall(within(t), bucket(t), snapshot.MetaName(name))
	must(t, err)
	meta, err := snapshot.DecodeMeta(data)
	must(t, err)
	return meta
}

// The safety snapshot contains the alarm that stopped the writes, and its own restore in the step Wiping.
// Neither may take effect when it is restored.
func TestRestoreIsUndone(t *testing.T) {
	done := restoreLive(t, "mistaken", play{})
	undo := restoreworld.Order("undo", restoreworld.Backup, safetySnapshotOf(t, done).Name)
	_, err := shared.TakeBackup(within(t), restoreworld.Backup) // The backup's status then lists the safety snapshot.
	must(t, err)
	must(t, shared.Client.Create(within(t), undo))
	_, err = shared.Completed(within(t), undo.Name)
	must(t, err)
	has(t, "later", "after")
	must(t, shared.Delete(within(t), "later"))
	must(t, shared.Client.Get(within(t), client.ObjectKeyFromObject(done), done))
	if done.Status.Phase != v1alpha1.PhaseHeld {
		t.Errorf("the restore that was undone is %s, want Held", done.Status.Phase)
	}
	must(t, shared.Client.Delete(within(t), done))
	must(t, shared.Ready(within(t)))
}

// A container that restarts continues from its directory. A lost node takes that directory with it.
func TestManagerFailsWhileWritesAreStopped(t *testing.T) {
	for failure, want := range map[kind]outcome{killedBefore: completed, nodeLostBefore: byCommand} {
		r, end := try(t, point{failure, "EtcdSnapshot", 2})
		if !r.door.reached() || end != want {
			t.Errorf("%s: reached: %t; got %q, want %q", r.door.at, r.door.reached(), end, want)
		}
	}
}
