package etcd

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"

	clientv3 "go.etcd.io/etcd/client/v3"
	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/internal/base/pause"
	etcdclient "github.com/quorate/quorate/internal/etcd"
	"github.com/quorate/quorate/internal/snapshot"
	"github.com/quorate/quorate/internal/snapshot/changes"
)

// writeUntilReplaced puts new keys, and also adds roles if asked. stop returns a check that the Etcd has each key
// that the current cluster has acknowledged.
func (p *plant) writeUntilReplaced(prefix string, roles bool) (stop func() (check func())) {
	old, c := p.oneLineage(int(*p.get().Spec.Replicas)), p.client()
	ctx, cancel := context.WithCancel(p.t.Context())
	var writer sync.WaitGroup
	var acknowledged []string
	writer.Go(func() {
		for i := 0; pause.For(ctx, writeEvery) == nil; i++ {
			call, cancel := context.WithTimeout(ctx, putTimeout)
			key := fmt.Sprint(prefix, i)
			if put, err := c.Put(call, key, "x"); err == nil && etcdclient.FormatID(put.Header.ClusterId) == old {
				if acknowledged = append(acknowledged, key); roles {
					_, _ = c.RoleAdd(call, key) // The test fails if none of them is noticed.
				}
			}
			cancel()
		}
	})
	return func() func() {
		cancel()
		writer.Wait()
		return func() {
			p.t.Helper()
			has := map[string]bool{}
			p.answered(func(ctx context.Context) error {
				r, err := c.Get(ctx, prefix, clientv3.WithPrefix(), clientv3.WithKeysOnly())
				for i := 0; err == nil && i < len(r.Kvs); i++ {
					has[string(r.Kvs[i].Key)] = true
				}
				return err
			})
			if lost := slices.DeleteFunc(slices.Clone(acknowledged), func(key string) bool { return has[key] }); len(lost) > 0 || len(acknowledged) == 0 {
				p.t.Fatalf("of %d acknowledged keys, these are lost: %v", len(acknowledged), lost)
			}
		}
	}
}

// linkFiles gives the files of one directory a name in another, which keeps their attributes.
func linkFiles(t *testing.T, from, to string) {
	t.Helper()
	entries, err := os.ReadDir(from)
	must(t, err)
	for _, e := range entries {
		if err := os.Link(filepath.Join(from, e.Name()), filepath.Join(to, e.Name())); !e.IsDir() && !errors.Is(err, fs.ErrExist) {
			must(t, err)
		}
	}
}

// awaitMerges waits until the bucket has nothing but the listed snapshots.
func (v *vault) awaitMerges() {
	v.p.t.Helper()
	v.p.until("the merge", func(*v1alpha1.Etcd) error {
		files, err := filepath.Glob(v.path("[ce]*"))
		if s := v.get().Status; len(files) != 2*len(s.Snapshots) || s.Continuous != nil || slices.ContainsFunc(s.Snapshots, func(s v1alpha1.Snapshot) bool { return s.InParts }) {
			return fmt.Errorf("the bucket has %v, and the status is %+v", files, s)
		}
		return err
	})
}

func TestSafetySnapshotHasEveryAcknowledgedWrite(t *testing.T) {
	t.Parallel()
	undoLine := restoreLine + " --without-undo --snapshot "
	t.Run("in two parts", func(t *testing.T) {
		t.Parallel()
		p := newPlant(t, 1)
		v := p.backUp()
		first, stop := v.take(), p.writeUntilReplaced("/key/", false)

		// The restore cannot end while the parts are copied, so they are not merged yet.
		member, unmerged := client.ObjectKey{Namespace: p.ns, Name: p.pod(0)}, t.TempDir()
		hold(member, true)
		op, err := p.order(&v1alpha1.SnapshotChoice{BackupRef: v1alpha1.LocalRef{Name: "yearly"}, Snapshot: v1alpha1.SnapshotName(first)})
		must(t, err)
		p.until("the stop of the member", func(e *v1alpha1.Etcd) error {
			if e.Status.Recovery == nil {
				return errNotYet
			}
			return nil
		})
		safety := v.get().Status.Snapshots[0]
		linkFiles(t, v.path(""), unmerged)
		hold(member, false)
		p.quorate("operation watch "+op.Name, 0)
		hasEveryKey := stop()

		var record changes.Parts
		data, err := os.ReadFile(filepath.Join(unmerged, snapshot.PartsName(safety.Name)))
		must(t, errors.Join(err, json.Unmarshal(data, &record)))
		if !safety.InParts || safety.UndoOf != op.Name || record.Revision <= record.Base.Revision {
			t.Fatalf("nothing was written during the first part of %+v: %s", safety, data)
		}

		v.awaitMerges()
		p.quorate(undoLine+safety.Name, 0, "completed")
		hasEveryKey()

		p.answered(func(ctx context.Context) error {
			_, err := p.client().Delete(ctx, "/key/", clientv3.WithPrefix())
			return err
		})
		p.settled(1)
		v.awaitMerges()
		linkFiles(t, unmerged, v.path(""))
		must(t, errors.Join(os.Remove(v.path(snapshot.MetaName(safety.Name))), os.Remove(v.path(safety.Name))))
		p.quorate(undoLine+safety.Name, 0, "completed")
		hasEveryKey()
		p.until("the merge", func(*v1alpha1.Etcd) error { // The first part was put back, so it stays.
			records, err := filepath.Glob(v.path("*.parts.json"))
			if len(records) > 0 {
				return fmt.Errorf("the bucket has %v", records)
			}
			return err
		})
	})
	t.Run("while roles change", func(t *testing.T) {
		t.Parallel()
		p := newPlant(t, 1)
		v := p.backUp()
		v.take()
		stop := p.writeUntilReplaced("/key/", true)
		p.quorate(restoreLine, 0, "completed")
		hasEveryKey := stop()
		var events corev1.EventList
		must(t, admin.List(t.Context(), &events, client.InNamespace(p.ns)))
		if !slices.ContainsFunc(events.Items, func(e corev1.Event) bool {
			return e.Reason == v1alpha1.EventWholeSafetySnapshot && strings.Contains(e.Message, "users or roles have changed")
		}) {
			t.Error("no event says why the writes were stopped for a whole snapshot")
		}
		v.awaitMerges()
		p.quorate(undoLine+v.lastSafetySnapshot(), 0, "completed")
		hasEveryKey()
	})
}

// lastSafetySnapshot waits for the additional snapshot that follows a restore, and names the safety snapshot before it.
func (v *vault) lastSafetySnapshot() (name string) {
	v.p.t.Helper()
	v.p.until("the snapshot after the restore", func(*v1alpha1.Etcd) error {
		all := v.get().Status.Snapshots
		if len(all) < 2 || !all[0].Additional || all[1].UndoOf == "" {
			return fmt.Errorf("the snapshots are %+v", all)
		}
		name = all[1].Name
		return nil
	})
	return name
}
