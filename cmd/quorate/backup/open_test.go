package backup

import (
	"bytes"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"iter"
	"os"
	"testing"
	"time"

	"go.etcd.io/etcd/api/v3/mvccpb"
	"go.etcd.io/etcd/server/v3/storage/mvcc"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/internal/backup"
	"github.com/quorate/quorate/internal/snapshot"
	"github.com/quorate/quorate/internal/snapshot/changes"
	"github.com/quorate/quorate/internal/store"
	"github.com/quorate/quorate/internal/testing/recorded"
	"github.com/quorate/quorate/internal/testing/sample"
)

func TestReadFromBackup(t *testing.T) {
	w := newReadWorld(t, map[string]func(mvcc.KV){"a.db": beforeAccident, "b.db": compactedAt(t, 7)})
	older, newer := "Reading "+twoOClock+".\n", "Reading "+threeOClock+".\n"
	w.gives(1, "", "the store has no complete snapshot of the cluster\n", "keys", "hourly")
	w.storesFile(twoOClock, "a.db", 5)
	w.gives(1, "", "hourly has fewer than two snapshots; to compare with an earlier revision, use --revision\n", "diff", "hourly")
	w.storesFile(threeOClock, "b.db", 8)
	w.gives(0, "[]\n", newer, "keys", "hourly", "--prefix", "/orders/", "-o", "json")
	w.gives(0, "order 17", older, "get", "hourly", "--snapshot", twoOClock, "/orders/0017")
	w.gives(0, "order 17", older, "get", "hourly", "/orders/0017", "--snapshot", twoOClock)
	w.gives(0, "a", older, "get", "hourly", "/config", "--revision", "4")
	w.gives(0, "pod", newer, "get", "hourly", "/registry/pods/shop/web", "--revision", "7")
	const same = ": 0 deleted, 0 changed, 0 added.\n"
	w.gives(0, "From "+twoOClock+" to "+threeOClock+same, older+newer, "diff", "hourly", "--prefix", "/c")
	w.gives(0, "From "+threeOClock+" to "+twoOClock+same, newer+older, "diff", "hourly", "--snapshot", threeOClock, "--to-snapshot", twoOClock, "--prefix", "/c")
	w.gives(0, "From "+twoOClock+" at revision 4 to "+twoOClock+same, older, "diff", "hourly", "--snapshot", twoOClock, "--revision", "4", "--prefix", "/o")

	// Another snapshot of the same size, encrypted to the same key, takes the place of one.
	signed, _, err := w.store.Get(t.Context(), snapshot.MetaName(twoOClock))
	check(t, err)
	defer signed.Close()
	plain, err := os.ReadFile("a.db")
	check(t, err)
	forged := bytes.ReplaceAll(plain[:len(plain)-sha256.Size], []byte("order 17"), []byte("order 71"))
	sum := sha256.Sum256(forged)
	check(t, os.WriteFile("forged.db", append(forged, sum[:]...), 0o600))
	w.storesFile(twoOClock, "forged.db", 5)
	_, err = w.store.Put(t.Context(), snapshot.MetaName(twoOClock), signed)
	check(t, err)
	w.gives(1, "", older+twoOClock+": the snapshot is damaged: its checksum does not match its metadata\n", "get", "hourly", "--snapshot", twoOClock, "/config")
	w.gives(0, "- revision: 8\n  change: \"deleted\"\n  key: \"/registry/pods/shop/web\"\n  undoRevision: 7\n", older+newer+
		"Searched up to revision 8 (2030-01-02T15:00:00Z). To include later changes, first run: quorate backup now hourly -n factory\n"+
		"Warning: "+twoOClock+": the snapshot is damaged: its checksum does not match its metadata.\n"+
		"Could not search revisions 2 to 7, before 2030-01-02T15:00:00Z: no snapshot or recording has all of their changes.\n", "history", "hourly", "--deleted", "-o", "yaml")
}

func TestReadRecordedChanges(t *testing.T) {
	w := newReadWorld(t, map[string]func(mvcc.KV){"a.db": beforeAccident})
	w.storesFile(twoOClock, "a.db", 5)
	at := func(minute int) time.Time { return time.Date(2030, 1, 2, 14, minute, 0, 0, time.UTC) }
	var object bytes.Buffer
	recording, err := changes.NewWriter(&object, w.key, w.owner(), changes.Source{EtcdClusterID: "c1"}, changes.Position{Revision: 5, Time: at(0)})
	check(t, err)
	key := []byte("/config")
	check(t, recording.Add([]*mvccpb.Event{{Kv: &mvccpb.KeyValue{Key: key, Value: []byte("c"), CreateRevision: 2, ModRevision: 6, Version: 3}}}, changes.Arrival{Time: at(10)}))
	check(t, recording.Add([]*mvccpb.Event{{Type: mvccpb.Event_DELETE, Kv: &mvccpb.KeyValue{Key: key, ModRevision: 7}}}, changes.Arrival{Time: at(20)}))
	segment, _, err := recording.Close(at(30))
	check(t, errors.Join(err, changes.Upload(t.Context(), w.store, segment, &object)))
	b := &v1alpha1.TalosEtcdBackup{}
	check(t, w.api.Get(t.Context(), client.ObjectKey{Namespace: "factory", Name: "hourly"}, b))
	b.Status.Continuous = &v1alpha1.ContinuousStatus{Ranges: []v1alpha1.RestorableRange{{From: metav1.NewTime(at(0)), To: metav1.NewTime(at(30)), FromRevision: 5, ToRevision: 7}}}
	check(t, w.api.Update(t.Context(), b))

	base := "Reading " + twoOClock + ".\n"
	replayed := func(revision, minute int) string {
		return fmt.Sprintf("Reading revision %d (%s), from snapshot %s and the changes recorded after it.\n", revision, at(minute).Format(time.RFC3339), twoOClock)
	}
	w.gives(0, "order 17", replayed(7, 30), "get", "hourly", "/orders/0017")
	w.gives(1, "", replayed(7, 30)+"key /config was deleted at revision 7; to read its last value, use --revision 6\n", "get", "hourly",
		"/config")
	w.gives(0, "b\x1b[2J\xff\n", base, "get", "hourly", "/config", "--snapshot", twoOClock)
	w.gives(0, "From "+twoOClock+" at revision 4 to "+twoOClock+" with recorded changes at revision 7: 0 deleted, 0 changed, 0 added.\n",
		base+replayed(7, 30), "diff", "hourly", "--revision", "4", "--prefix", "/o")
	w.gives(0, "b\x1b[2J\xff\n", base, "get", "hourly", "/config", "--time", "2030-01-02T14:05:00Z")
	w.gives(0, "c", replayed(6, 15), "get", "hourly", "/config", "--time", "2030-01-02T15:15:00+01:00")
	w.gives(0, "c", replayed(6, 10), "get", "hourly", "--snapshot", twoOClock, "/config", "--revision", "6")
	w.gives(1, "", replayed(7, 30)+"key /config was deleted at revision 7; to read its last value, use --revision 6\n", "get", "hourly", "/config", "--latest")
	w.gives(0, "From "+twoOClock+" at revision 5 to "+twoOClock+" with recorded changes at revision 7: 1 deleted, 0 changed, 0 added.\n\nPREFIX  DELETED  CHANGED  ADDED\n/       1        0        0\n",
		base+replayed(7, 25), "diff", "hourly", "--time", "2030-01-02T14:05:00Z", "--to-time", "2030-01-02T14:25:00Z", "--summary")
	w.gives(1, "", "the target cannot be restored: no recorded changes cover 2030-01-02T14:31:00Z; recorded changes cover 2030-01-02T14:00:00Z to 2030-01-02T14:30:00Z (revisions 5 to 7); snapshots hold revisions 5 to 5\n",
		"keys", "hourly", "--time", "2030-01-02T14:31:00Z")
}

// Reading undoes no restore.
func TestLatestStateMayBeASafetySnapshot(t *testing.T) {
	w := newReadWorld(t, map[string]func(mvcc.KV){"a.db": beforeAccident})
	w.storesFile(twoOClock, "a.db", 5)
	data, _, err := store.ReadSmall(t.Context(), w.store, snapshot.MetaName(twoOClock))
	check(t, err)
	m, err := snapshot.DecodeMeta(data)
	check(t, err)
	m.UndoOf, m.Signature = "rewind", ""
	data, err = m.Sign(w.key)
	check(t, err)
	_, err = w.store.Put(t.Context(), snapshot.MetaName(twoOClock), bytes.NewReader(data))
	check(t, err)
	w.gives(0, "order 17", "Reading "+twoOClock+".\n", "get", "hourly", "/orders/0017", "--latest")
}

func TestReadSnapshotInParts(t *testing.T) {
	w := newReadWorld(t, map[string]func(mvcc.KV){"a.db": func(kv mvcc.KV) { putKey(kv, "/config", "a") }})
	w.storesFile(twoOClock, "a.db", 2)
	base, err := changes.Archive{Store: w.store, Key: w.key}.Named(t.Context(), twoOClock)
	check(t, err)
	name := recorded.InParts(t, w.store, w.key, base.Base, "/first", "/last").Name
	reading := "Reading " + name + ".\n"
	w.gives(0, "x", reading, "get", "hourly", "--snapshot", name, "/last")
	w.gives(0, "[]\n", reading, "keys", "hourly", "--snapshot", name, "--prefix", "/last", "--revision", "3", "-o", "json")
	w.gives(0, "From "+twoOClock+" to "+name+": 0 deleted, 0 changed, 2 added.\n\nPREFIX  DELETED  CHANGED  ADDED\n/       0        0        2\n",
		"Reading "+twoOClock+".\n"+reading, "diff", "hourly", "--snapshot", twoOClock, "--to-snapshot", name, "--summary")
	parts, err := changes.Archive{Store: w.store, Key: w.key}.ReadParts(t.Context(), name)
	check(t, err)
	w.gives(0, "- good: true\n  keys: 3\n  revision: 4\n  snapshot: "+name+"\n", fmt.Sprintf("Reading %s, %d bytes.\n", name, parts.Meta().Size), "verify", "hourly", "--snapshot", name, "-o", "yaml")
	if _, err := w.store.Stat(t.Context(), name); !errors.Is(err, store.ErrNotFound) {
		t.Errorf("reading has written to the store: %v", err)
	}
}

func TestRevisionOfTwoEtcdsIsReadFromTheNewest(t *testing.T) {
	objects, err := store.NewFolder(t.TempDir())
	check(t, err)
	b := &v1alpha1.EtcdBackup{ObjectMeta: metav1.ObjectMeta{Namespace: "shop"}}
	b.Spec.EtcdRef.Name, b.Status.Snapshots = "orders", []v1alpha1.Snapshot{{Name: threeOClock}}
	w := &workspace{stderr: &bytes.Buffer{}, backup: b, repository: backup.OpenFor(b, objects, backup.Keys{Key: sample.Key("orders")})}
	for name, id := range map[string]string{twoOClock: "e1", threeOClock: "e2"} {
		at, _ := snapshot.ParseName(name)
		sample.Put(t, objects, w.repository.Key, snapshot.Meta{Name: name, Time: at, Namespace: "shop", Cluster: "orders", EtcdUID: id, EtcdClusterID: id, OldestRevision: 1})
	}
	target := v1alpha1.RestoreTarget{Revision: 3}
	if _, err := w.repository.Select(t.Context(), backup.Request{Purpose: backup.ToRestore, Target: &target}); !errors.Is(err, changes.ErrTarget) {
		t.Fatalf("the revision is not ambiguous: %v", err)
	}
	if p, err := w.choose(t.Context(), backup.Request{Target: &target}); err != nil || p.Base.Name != threeOClock {
		t.Errorf("got %s and %v", p, err)
	}
}

type unreachableStore struct{ store.Store }

func (unreachableStore) List(context.Context, string) iter.Seq2[store.Info, error] {
	return func(yield func(store.Info, error) bool) { yield(store.Info{}, store.ErrUnreachable) }
}

func TestStoreThatOnlyTheClusterReaches(t *testing.T) {
	w := newReadWorld(t, nil)
	w.store = unreachableStore{w.store}
	w.says(1, "history hourly /a -n factory", "run kubectl port-forward for it, and replace the backup's name with --store s3://")
}
