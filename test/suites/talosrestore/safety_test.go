package talosrestore

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"net/http"
	"os"
	"path"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/sets"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/internal/base/pause"
	"github.com/quorate/quorate/internal/snapshot"
	"github.com/quorate/quorate/internal/snapshot/changes"
	"github.com/quorate/quorate/test/harness/cluster"
	"github.com/quorate/quorate/test/harness/restoreworld"
	"github.com/quorate/quorate/test/harness/s3"
)

// writes are the objects whose creation the current etcd has acknowledged, and the last one's revision.
type writes struct {
	names    []string
	revision int64
}

// keepWriting creates objects until stop is called.
func keepWriting(t *testing.T) (stop func() writes) {
	t.Helper()
	ctx, cancel := context.WithCancel(t.Context())
	result := make(chan writes, 1)
	go func() {
		var w writes
		for pause.For(ctx, 20*time.Millisecond) == nil {
			o := &corev1.ConfigMap{ObjectMeta: metav1.ObjectMeta{Namespace: restoreworld.Users, GenerateName: "write-"}}
			if shared.Client.Create(ctx, o) != nil {
				continue
			}
			if revision, _ := strconv.ParseInt(o.ResourceVersion, 10, 64); w.revision == 0 || revision < w.revision+snapshot.RevisionBump/2 {
				w = writes{append(w.names, o.Name), revision}
			}
		}
		result <- w
	}()
	return func() writes { cancel(); return <-result }
}

func (w writes) wantAll(t *testing.T) {
	t.Helper()
	var list corev1.ConfigMapList
	must(t, shared.Client.List(within(t), &list, client.InNamespace(restoreworld.Users)))
	missing := sets.New(w.names...)
	for _, o := range list.Items {
		missing.Delete(o.Name)
	}
	if len(w.names) == 0 || len(missing) > 0 {
		t.Errorf("%d of %d acknowledged writes are missing", len(missing), len(w.names))
	}
}

func archive(t *testing.T) changes.Archive {
	t.Helper()
	key, err := snapshot.DeriveKey(shared.Talos.Bundle())
	must(t, err)
	return changes.Archive{Store: bucket(t), Key: key}
}

var snapshotName = regexp.MustCompile(`etcd-\w+\.snapshot\.age`)

// safetySnapshotOf returns the snapshot that a completed operation names, which may be in parts.
func safetySnapshotOf(t *testing.T, op *v1alpha1.TalosOperation) changes.Point {
	t.Helper()
	message := op.Status.EtcdRestore.Message
	p, err := archive(t).Named(within(t), snapshotName.FindString(message))
	if err != nil || strings.Contains(message, "may lack") {
		t.Fatalf("the restore ended with %q: %v", message, err)
	}
	return p
}

// deleteHeld deletes the operation that a safety snapshot has brought back.
func deleteHeld(t *testing.T, op *v1alpha1.TalosOperation) {
	t.Helper()
	must(t, shared.Client.Get(within(t), client.ObjectKeyFromObject(op), op))
	if op.Status.Phase != v1alpha1.PhaseHeld {
		t.Errorf("the restore that was undone is %s, want Held", op.Status.Phase)
	}
	must(t, shared.Client.Delete(within(t), op))
	must(t, shared.Ready(within(t)))
}

// The store refuses every merge. The first undo is live, and the second one, which undoes the first, offline.
func TestUndoFromUnmergedParts(t *testing.T) {
	objects.proxy.Set(func(r *http.Request) s3.Fault {
		name := path.Base(r.URL.Path)
		if _, err := os.Stat(inStore(snapshot.PartsName(name))); err == nil && (r.Method == http.MethodPut || r.Method == http.MethodPost) {
			return s3.Fault{Status: http.StatusForbidden, Code: "AccessDenied"}
		}
		return s3.Fault{}
	})
	defer objects.proxy.Set(nil)
	inParts := func(op *v1alpha1.TalosOperation) string {
		p := safetySnapshotOf(t, op)
		if len(p.Segments) == 0 {
			t.Fatalf("%s has no second part", p)
		}
		return p.Meta().Name
	}
	var stopWriting func() writes
	var acknowledged writes
	var streams int
	mistaken := restoreLive(t, "unmerged", play{
		before: func() { stopWriting, streams = keepWriting(t), len(shared.Calls("EtcdSnapshot")) },
		away:   func() { acknowledged, streams = stopWriting(), len(shared.Calls("EtcdSnapshot"))-streams },
	})
	if streams != 1 {
		t.Errorf("the restore took %d snapshots, want only the first part", streams)
	}

	undo := restoreworld.Order("undo-unmerged", restoreworld.Backup, inParts(mistaken))
	stopWriting = keepWriting(t)
	must(t, shared.Client.Create(within(t), undo))
	must(t, shared.AtStep(within(t), undo.Name, v1alpha1.StepWiping))
	must(t, shared.Away(within(t)))
	meanwhile, command := stopWriting(), commandIn(shared.ManagerLog())
	undo, err := shared.Completed(within(t), undo.Name)
	must(t, err)
	acknowledged.wantAll(t)
	deleteHeld(t, mistaken)

	byHand(t, snapshotName.ReplaceAllString(command, inParts(undo)))
	until(t, "the controller to end the restore", func() bool { _, err := markerInStore(); return errors.Is(err, fs.ErrNotExist) })
	meanwhile.wantAll(t)
	has(t, "later", "")
	deleteHeld(t, undo)
}

// The safety snapshot contains its own restore in the step Wiping, which must not take effect when it is restored.
func TestRestoreIsUndone(t *testing.T) {
	done := restoreLive(t, "mistaken", play{})
	name := safetySnapshotOf(t, done).Meta().Name
	must(t, cluster.Until(within(t), "the merge", func(ctx context.Context) error {
		backup := &v1alpha1.TalosEtcdBackup{ObjectMeta: restoreworld.Named(restoreworld.Backup)}
		err := shared.Client.Get(ctx, client.ObjectKeyFromObject(backup), backup)
		undos := slices.DeleteFunc(backup.Status.Snapshots, func(s v1alpha1.Snapshot) bool { return !strings.HasPrefix(s.UndoOf, done.Name) })
		if _, record := os.Stat(inStore(snapshot.PartsName(name))); err == nil && (len(undos) != 1 || undos[0].Name != name || undos[0].InParts || record == nil) {
			err = fmt.Errorf("%w: %+v, %+v", errNotYet, undos, backup.Status.Conditions)
		}
		return err
	}))
	undo := restoreworld.Order("undo", restoreworld.Backup, name)
	must(t, shared.Client.Create(within(t), undo))
	_, err := shared.Completed(within(t), undo.Name)
	must(t, err)
	has(t, "later", "after")
	must(t, shared.Delete(within(t), "later"))
	deleteHeld(t, done)
}

// A container that restarts continues from its directory. A lost node takes that directory with it.
func TestManagerFailsWhileWritesAreStopped(t *testing.T) {
	for failure, want := range map[kind]outcome{killedBefore: completed, nodeLostBefore: byCommand} {
		r, end := try(t, point{failure, "PUT record", 1})
		if !r.door.reached() || end != want {
			t.Errorf("%s: reached: %t; got %q, want %q", r.door.at, r.door.reached(), end, want)
		}
	}
}
