package restore

import (
	"bytes"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/guard/restoring"
	"github.com/quorate/quorate/internal/restore"
	"github.com/quorate/quorate/internal/restore/preflight"
	"github.com/quorate/quorate/internal/snapshot"
	"github.com/quorate/quorate/internal/store"
	"github.com/quorate/quorate/internal/talos"
)

// What a restore needs is at hand before the marker is: the resealed snapshot in the
// folder and, encrypted, in the store; who has to be wiped, and how; where the controller
// runs.
//
// covers: C-10, C-11, C-19, C-42
func TestPrepare(t *testing.T) {
	b := newBench(t, ready("node-cp-1"))
	b.p.NodeName = "node-cp-1" // no machine has a hostname: it is told by what Talos reports
	m, err := b.prepare()
	if err != nil {
		t.Fatal(err)
	}
	if m.Own != "cp-1" || m.Target != "cp-2" || m.Step != v1alpha1.StepWiping || m.Pinned.Floor != 902+snapshot.RevisionBump || m.Pinned.Undo != "etcd-20300102T145900Z.snapshot.age" || m.Pinned.UndoWarning == "" {
		t.Errorf("own %s, target %s, step %s, pinned %+v", m.Own, m.Target, m.Step, m.Pinned)
	}
	want := "[{cp-1 node-cp-1 192.0.2.1:50000 controlplane 1 [https://cp-1:2380] boot-node-cp-1 [ETCD]"
	if got := fmt.Sprintf("%v", m.Nodes); !strings.HasPrefix(got, want) || len(m.Nodes) != 3 {
		t.Errorf("nodes are %s, want them to begin with %s", got, want)
	}
	if len(m.Etcds) != 1 || m.Etcds[0] != (restore.EtcdSize{Namespace: "apps", Name: "main", Replicas: 5}) {
		t.Errorf("sizes of Etcds: %+v", m.Etcds)
	}
	b.pinnedIs(m, "resealed a database of long ago")
	text, err := m.Encode()
	if err != nil {
		t.Fatal(err)
	}
	for _, secret := range []string{"c2VjcmV0", "AGE-SECRET", "a database of long ago"} {
		if bytes.Contains(text, []byte(secret)) {
			t.Errorf("the marker holds %q", secret)
		}
	}
	if got := b.left(); !slices.Equal(got, []string{"identity", "marker.json", "snapshot.db", m.Pinned.Object(), snapshot.MarkerName}) {
		t.Errorf("what is at hand: %q", got)
	}
}

// pinnedIs reads the copy in the store, and compares it with the marker.
func (b *bench) pinnedIs(m *restore.Marker, database string) {
	b.t.Helper()
	if m.Pinned.Name == "" {
		b.t.Error("the copy has no name of its own")
	}
	r, _, err := b.at.Get(b.t.Context(), m.Pinned.Name)
	if err != nil {
		b.t.Fatal(err)
	}
	defer r.Close()
	raw, err := io.ReadAll(r)
	if err != nil {
		b.t.Fatal(err)
	}
	if bytes.Contains(raw, []byte("long ago")) {
		b.t.Error("the copy in the store is in clear")
	}
	// An older version may have to finish the restore, and would not decompress the copy.
	plain, err := b.key.Decrypt(bytes.NewReader(raw))
	if err != nil {
		b.t.Fatal(err)
	}
	got, err := io.ReadAll(plain)
	if err != nil {
		b.t.Fatal(err)
	}
	sum, sealed := sha256.Sum256(got), sha256.Sum256(raw)
	if !bytes.HasPrefix(got, []byte(database)) || m.Pinned.PlainSum != fmt.Sprintf("%x", sum) || m.Pinned.Sum != fmt.Sprintf("%x", sealed) || m.Pinned.Size != int64(len(raw)) {
		b.t.Errorf("the copy is %q, and the marker says %+v", got[:20], m.Pinned)
	}
}

const recoverLine = "quorate restore talos-offline --bundle BUNDLE.yaml --store s3:// --snapshot " + shot + " --node-endpoint 192.0.2.1 --node-endpoint 192.0.2.2 --node-endpoint 192.0.2.3"

// Whatever cannot work is refused before anything is touched, with its own sentence, and
// nothing is left behind.
//
// covers: C-8, C-9
func TestRefused(t *testing.T) {
	for _, c := range []struct {
		label string
		spoil func(b *bench)
		want  string
	}{
		{"confirm wrong", func(b *bench) { b.order.Operation.Spec.EtcdRestore.Confirm = "wharf" },
			`The confirmation "wharf" does not match the name of the cluster to restore, quay. To restore this cluster, confirm with quay.`},
		{"backup of another cluster", func(b *bench) { b.order.Backup.Spec.ClusterRef.Name = "wharf" },
			"Backup nightly belongs to cluster wharf, not to cluster quay. Choose a backup whose spec.clusterRef is quay."},
		{"not listed", func(b *bench) { b.meta.Name = "" },
			"Backup nightly has no complete snapshot named " + shot + ". Choose a snapshot from the output of quorate backup list."},
		{"without the signature that it should have", signedSince,
			"The metadata of snapshot " + shot + " cannot be trusted: the snapshot's origin cannot be verified: it is not signed. "},
		{"marker of another restore", func(b *bench) {
			b.order.Marker = &restore.Marker{Operation: restore.Operation{Name: "other"}, Snapshot: restore.Snapshot{Name: "the-other-one"}, State: restoring.State{Step: v1alpha1.StepRecovering}}
		}, "The object store of backup nightly contains the marker of another restore (operation other, step Recovering). Wait for that restore to complete, or finish it with: " + strings.Replace(recoverLine, shot, "the-other-one", 1)},
		{"changed CA", func(b *bench) { b.meta.Authorities.Etcd = "sha256:older" },
			"The etcd CA has changed since the snapshot (now sha256:e, previously sha256:older), so the restored data would not match the nodes' certificates. Choose a snapshot taken after the CA changed."},
		{"newer Quorate", func(b *bench) { b.meta.Quorate = "v1.3.0" },
			"The snapshot was taken by Quorate v1.3.0 and may contain objects that this version (v1.2.0) does not understand. Upgrade Quorate first."},
		{"node silent", func(b *bench) { b.nodes["cp-2"].err = errors.New("the node is unreachable") },
			"Control plane node cp-2 is not ready for a restore: the node is unreachable. Fix the node, or remove it from the cluster first."},
		{"data unreadable", func(b *bench) { b.nodes["cp-3"].unread = errors.New("permission denied") },
			"Control plane node cp-3 is not ready for a restore: permission denied. Fix the node, or remove it from the cluster first."},
		{"a node of another cluster", func(b *bench) { b.nodes["cp-3"].other = errors.New("it is of another Talos cluster") },
			"Control plane node cp-3 is not ready for a restore: it is of another Talos cluster. Fix the node, or remove it from the cluster first."},
		{"etcd silent", func(b *bench) { b.nodes["cp-1"].etcdErr = errors.New("no quorum") },
			"Control plane node cp-1 is not ready for a restore: query etcd on the node: no quorum. Fix the node, or remove it from the cluster first."},
		{"store in this cluster", func(b *bench) {
			b.p.StoreAt = func(context.Context, string) (string, error) { return "Service storage/objects", nil }
		}, "The object store of backup nightly appears to run in this cluster (Service storage/objects) and would be unavailable during the restore. Copy the snapshots to a store outside the cluster and restore from there: " + recoverLine},
		{"store ignores conditions", func(b *bench) { b.order.Store = unconditional{b.at} },
			"The object store of backup nightly ignores conditional writes (as Google Cloud Storage does), so it cannot prevent concurrent restores. Use a store that supports conditional writes, or set allowUnconditionalStore (--allow-unconditional-store) and make sure that no other restore is running."},
		{"cut", func(b *bench) { b.store(shot, b.sealed([]byte("a database"))[:200]) },
			"The snapshot cannot be restored: read and verify " + shot + ": read the snapshot: decrypt the snapshot: the snapshot is damaged"},
		{"empty", func(b *bench) { b.store(shot, nil) }, "The snapshot cannot be restored: read and verify " + shot + ": "},
		{"damaged inside", func(b *bench) { b.worker.err = fmt.Errorf("%w: the child died", snapshot.ErrDamaged) }, "The snapshot cannot be restored: the snapshot is damaged: the child died"},
		{"without a definition", func(b *bench) { b.worker.inspection.CRDs = b.worker.inspection.CRDs[1:] },
			"The snapshot lacks CRDs that this version of Quorate requires: etcds.quorate.dev. The controller would not start after the restore. Choose a later snapshot, or first install the Quorate version that took this snapshot."},
		{"its backup in another store", func(b *bench) { b.worker.inspection.Backups[0].Spec.Bucket = "old" },
			"In the snapshot, backup nightly points to a different object store: the bucket is unset now and was old in the snapshot. The controllers would search that store for the restore marker and could not complete the restore. "},
		{"without its backup", func(b *bench) { b.worker.inspection.Backups[0].Namespace = "other" },
			"The snapshot does not contain TalosEtcdBackup nightly of cluster quay in namespace default. "},
		{"without its credentials", func(b *bench) { b.worker.inspection.Backups[0].Spec.HasSecret = false },
			"The snapshot does not contain Secret default/keys, which holds the object store credentials of backup nightly in the snapshot. "},
		{"another one under its name", func(b *bench) { b.worker.inspection.Sum = "sha256:other" },
			"The snapshot cannot be restored: " + shot + " does not match its metadata: its checksum is sha256:other, expected sha256:" + strings.Repeat("b", 64)},
		{"no way back", func(b *bench) { b.undo = errors.New("nobody gives one") },
			"take a safety snapshot (withoutUndo skips it, and gives up the current data): nobody gives one"},
		{"lock lost", func(b *bench) { b.broken["lock"] = errors.New("the lock was lost") }, "the lock was lost"},
		{"bundle broken", func(b *bench) { b.broken["bundle"] = talos.ErrBundle }, talos.ErrBundle.Error()},
		{"another order before it", func(b *bench) {
			first := order()
			first.Name, first.CreationTimestamp = "first", metav1.NewTime(taken)
			first.ResourceVersion = ""
			if err := b.api.Create(b.t.Context(), first); err != nil {
				b.t.Fatal(err)
			}
		}, "Operation first of cluster quay has not finished (Pending). Wait until its phase is Completed, or delete it if it should not run."},
	} {
		b := newBench(t)
		c.spoil(b)
		_, err := b.prepare()
		if err == nil || !strings.HasPrefix(err.Error(), c.want) {
			t.Errorf("%s: %v\nwant %s", c.label, err, c.want)
		}
		if got := b.left(); len(got) > 0 {
			t.Errorf("%s: left behind: %q", c.label, got)
		}
	}
}

// signedSince has the backup remember that its snapshots are signed.
func signedSince(b *bench) { b.order.Backup.Status.SignedSince = &metav1.Time{Time: taken} }

// A person can vouch for a snapshot. Then nothing counts that is written beside it.
func TestPersonVouchesForASnapshot(t *testing.T) {
	b := newBench(t)
	signedSince(b)
	b.order.Operation.Spec.EtcdRestore.AllowUnsignedSnapshot = true
	b.meta.PlainSum, b.meta.Authorities.Etcd, b.meta.Revision = "sha256:forged", "sha256:forged", 1<<60
	m, err := b.prepare()
	if err != nil || m.Snapshot.Name != shot || m.Snapshot.Revision != b.worker.inspection.Revision {
		t.Errorf("got %+v, %v", m, err)
	}
}

// A backup that cannot be read in the snapshot, as it is encrypted there, stops nothing; a
// person is warned.
func TestUnreadableBackup(t *testing.T) {
	b := newBench(t)
	b.worker.inspection.Backups[0].Spec = nil
	if m, err := b.prepare(); err != nil || m == nil {
		t.Fatalf("marker %v, %v", m, err)
	}
	const want = "The spec of backup nightly in the snapshot could not be read"
	if got := b.told("TalosOperation", "Warning", v1alpha1.ReasonRestoreDoubtful); !strings.Contains(got, want) {
		t.Errorf("got %q, want %q; all: %q", got, want, b.events)
	}
}

// Several doubts are one event, since the recorder would drop all but the first.
func TestDoubtsAreOneEvent(t *testing.T) {
	b := newBench(t)
	b.p.warn(b.order.Operation, []string{"The first doubt.", "The second doubt."})
	want := []string{"*v1alpha1.TalosOperation Warning " + v1alpha1.ReasonRestoreDoubtful + ": The first doubt. The second doubt."}
	if !slices.Equal(b.events, want) {
		t.Errorf("events\ngot  %q\nwant %q", b.events, want)
	}
}

// Another restore's folder and copy are its own: who is refused leaves them alone, also
// if that one began a moment ago.
func TestOtherRestoreIsLeftAlone(t *testing.T) {
	b := newBench(t)
	theirs := b.marker(order())
	folder, err := b.p.Folder(types.NamespacedName{})
	if err != nil {
		t.Fatal(err)
	}
	if err := folder.SaveMarker(theirs); err != nil {
		t.Fatal(err)
	}
	b.order.Marker = theirs
	if _, err := b.prepare(); !errors.As(err, new(preflight.BlockedError)) {
		t.Errorf("beside a known marker: %v", err)
	}
	if _, err := folder.Marker(); err != nil {
		t.Errorf("its folder: %v", err)
	}
	b.order.Marker = nil // it was not there yet when this one looked
	if _, err := b.prepare(); !errors.As(err, new(preflight.BlockedError)) {
		t.Errorf("beside a marker that has just come: %v", err)
	}
	data, _, err := store.ReadSmall(t.Context(), b.at, snapshot.PinnedName)
	if err != nil || string(data) != "ciphertext" {
		t.Errorf("its copy is %q, %v", data, err)
	}
}

// unconditional ignores conditions.
type unconditional struct{ store.Store }

func (unconditional) Probe(context.Context) error { return store.ErrUnconditional }

// A refusal that names the command ends with it: nothing comes after its last word.
//
// covers: C-35
func TestRefusalEndsWithTheCommand(t *testing.T) {
	w := newWorld(t)
	w.prep = func(Order) (*restore.Marker, error) {
		return nil, preflight.BlockedError([]restoring.Block{{Message: "Restore from another machine: " + recoverLine}})
	}
	w.look()
	if got, want := w.op().Status.FailureReason, unchanged+"Restore from another machine: "+recoverLine; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

// covers: C-35
func TestOnlyControlPlane(t *testing.T) {
	b := newBench(t, ready("node-cp-1"))
	b.p.NodeName = "node-cp-1"
	b.remove(plane(2))
	b.remove(plane(3))
	_, err := b.prepare()
	want := "The controller runs on cp-1, the only control plane node. Wiping that node would stop the controller before etcd is recovered. Restore from another machine: " +
		strings.TrimSuffix(recoverLine, " --node-endpoint 192.0.2.2 --node-endpoint 192.0.2.3")
	if err == nil || err.Error() != want {
		t.Errorf("got %v\nwant %s", err, want)
	}
}

// A marker whose write was not answered is one that was written, if the store has it.
func TestMarkerAnswerIsLost(t *testing.T) {
	b := newBench(t)
	b.order.Store = &lossy{Store: b.at}
	m, err := b.prepare()
	if err != nil || m.Target != "cp-1" {
		t.Fatalf("marker %v, %v", m, err)
	}
	if got := restoring.Target(m.Nodes, ""); got != "cp-1" {
		t.Errorf("target %s", got)
	}
	if got := m.Owner.Expires.Sub(m.StartedAt); got != restore.DefaultHold {
		t.Errorf("it is held for %s, want %s", got, restore.DefaultHold)
	}
}

// The first hold of a restore is as long as those that follow.
func TestHoldOfMarker(t *testing.T) {
	b := newBench(t)
	b.p.Hold = time.Minute
	m, err := b.prepare()
	if err != nil {
		t.Fatal(err)
	}
	if got := m.Owner.Expires.Sub(m.StartedAt); got != time.Minute {
		t.Errorf("it is held for %s, want 1m", got)
	}
}

// lossy acts, and does not say so.
type lossy struct{ store.Store }

func (l *lossy) Create(ctx context.Context, name string, data []byte) (store.Version, error) {
	if _, err := l.Store.Create(ctx, name, data); err != nil {
		return "", err
	}
	return "", store.ErrUnreachable
}

// immutable overwrites and deletes nothing.
type immutable struct{ store.Store }

func (immutable) Probe(context.Context) error { return store.ErrImmutable }
