package backup

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"filippo.io/age"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/utils/clock"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/internal/backup"
	"github.com/quorate/quorate/internal/backup/keyring"
	"github.com/quorate/quorate/internal/etcd"
	"github.com/quorate/quorate/internal/snapshot"
	"github.com/quorate/quorate/internal/snapshot/recorder"
	"github.com/quorate/quorate/internal/snapshot/stored"
	"github.com/quorate/quorate/internal/store"
)

// safetyWorld has an Etcd, whose controller the test plays, and an EtcdBackup that keeps one snapshot.
type safetyWorld struct {
	*watchedWorld
	etcd  *v1alpha1.Etcd
	op    *v1alpha1.EtcdOperation
	users atomic.Uint64
}

var everyMinute = &v1alpha1.ContinuousBackup{Interval: metav1.Duration{Duration: time.Minute}, Window: metav1.Duration{Duration: time.Hour}}

// beforeRestore runs a test ten minutes after the backup's snapshot of revision 100.
func beforeRestore(t *testing.T, continuous *v1alpha1.ContinuousBackup, test func(*safetyWorld)) {
	identity, err := age.GenerateX25519Identity()
	must(t, err)
	_, err = bundleYAML()
	must(t, err)
	synctest.Test(t, func(t *testing.T) {
		w := &safetyWorld{watchedWorld: &watchedWorld{replayed: "equal", world: newWorld(t)}}
		w.head.Store(w.revision)
		w.etcd = &v1alpha1.Etcd{ObjectMeta: metav1.ObjectMeta{Namespace: "default", Name: "orders", UID: "e-1"}}
		w.etcd.Status = v1alpha1.EtcdStatus{ClusterID: etcd.FormatID(0xe7), Replicas: 1, Members: []v1alpha1.EtcdMember{{Name: "orders-0"}}}
		b := &v1alpha1.EtcdBackup{ObjectMeta: metav1.ObjectMeta{
			Namespace: "default", Name: nightly.Name, UID: "b-2", CreationTimestamp: metav1.Now(), Annotations: map[string]string{v1alpha1.AnnotationBackupRequested: "1"},
		}}
		b.Spec.EtcdRef.Name, b.Spec.IdentityRef.Name, b.Spec.Schedule, b.Spec.Retention, b.Spec.Continuous = "orders", "identity", "@daily", 1, continuous
		b.Spec.Keep = &v1alpha1.KeepPolicy{}
		secret := &corev1.Secret{ObjectMeta: metav1.ObjectMeta{Namespace: "default", Name: "identity"}, Data: map[string][]byte{v1alpha1.KeyIdentity: []byte(identity.String())}}
		must(t, errors.Join(w.api.Create(t.Context(), w.etcd), w.api.Create(t.Context(), b), w.api.Create(t.Context(), secret)))
		w.newManager()
		defer func() { w.r.backups.end(etcdKind, nightly) }()
		w.run()
		synctest.Wait()
		w.write(10 * time.Minute)
		test(w)
	})
}

func (w *safetyWorld) newManager() {
	w.r.backups.end(etcdKind, nightly)
	w.restart()
	w.r.Clock, w.r.Inspector, w.r.Etcds = clock.RealClock{}, w, w
	w.r.memberAt = func(name string, _ etcd.Options) recorder.Source {
		return recorder.Source{Name: name, Connect: func(context.Context) (recorder.Member, error) { return w, nil }}
	}
}

func (w *safetyWorld) Store(context.Context, *v1alpha1.EtcdBackup) (store.Store, error) {
	return &mortal{w.disk, w.world}, nil
}

func (w *safetyWorld) Members(context.Context, *v1alpha1.Etcd) ([]stored.Source, error) {
	m := &v1alpha1.TalosMachine{}
	return []stored.Source{{
		Name:     "orders-0",
		Open:     func(ctx context.Context) (io.ReadCloser, error) { return w.source(ctx, nil, m) },
		Standing: func(ctx context.Context) (stored.Standing, error) { return w.Standing(ctx, nil, m) },
		Quorum:   func(ctx context.Context) (stored.Quorum, error) { return w.Quorum(ctx, nil, m) },
	}}, nil
}

func (w *safetyWorld) AuthStatus(context.Context) (bool, uint64, error) {
	return false, w.users.Load(), nil
}

func (w *safetyWorld) Rebuild(ctx context.Context, path, _ string, revision int64) (snapshot.Inspection, error) {
	found, err := w.Inspect(ctx, path)
	found.Revision = revision
	return found, errors.Join(err, w.errorOf("rebuild"))
}

func (w *safetyWorld) run() {
	w.t.Helper()
	_, err := w.r.reconcile(w.t.Context(), reconcile.Request{NamespacedName: nightly}, &v1alpha1.EtcdBackup{})
	must(w.t, err)
}

func (w *safetyWorld) get() *v1alpha1.EtcdBackup {
	b := &v1alpha1.EtcdBackup{}
	must(w.t, w.api.Get(w.t.Context(), nightly, b))
	return b
}

func (w *safetyWorld) setContinuous(to *v1alpha1.ContinuousBackup) {
	b := w.get()
	b.Spec.Continuous = to
	must(w.t, w.api.Update(w.t.Context(), b))
	w.run()
}

func (w *safetyWorld) setRequest(r *v1alpha1.SnapshotRequest) {
	w.etcd.Status.SnapshotRequest = r
	must(w.t, w.api.Update(w.t.Context(), w.etcd))
}

// begin requests the first part from a backup. One revision is written while it is read.
func (w *safetyWorld) begin(backup string) {
	w.op = &v1alpha1.EtcdOperation{ObjectMeta: metav1.ObjectMeta{Namespace: "default", Name: fmt.Sprint("restore-", w.revision)}}
	w.op.Spec.EtcdRef.Name, w.op.Spec.Restore = "orders", &v1alpha1.SnapshotChoice{BackupRef: v1alpha1.LocalRef{Name: backup}}
	must(w.t, w.api.Create(w.t.Context(), w.op))
	w.setRequest(&v1alpha1.SnapshotRequest{Since: metav1.Now().Rfc3339Copy(), UndoOf: w.op.Name, InParts: true})
	w.stream = func(_ string, r io.Reader) io.Reader {
		w.write(2 * time.Second)
		return r
	}
	w.run()
	w.stream = func(_ string, r io.Reader) io.Reader { return r }
}

// stopWrites makes a last revision, and requests the second part.
func (w *safetyWorld) stopWrites() {
	w.write(2 * time.Second)
	r := w.etcd.Status.SnapshotRequest
	r.LastRevision = w.revision
	w.setRequest(r)
}

func (w *safetyWorld) saveSecondPart() {
	w.t.Helper()
	_, err := w.r.saveSecondPart(w.t.Context(), reconcile.Request{NamespacedName: nightly})
	must(w.t, err)
}

func (w *safetyWorld) saveBothParts() {
	w.begin(nightly.Name)
	w.stopWrites()
	w.saveSecondPart()
}

func (w *safetyWorld) end() {
	w.setRequest(nil)
	must(w.t, w.api.Delete(w.t.Context(), w.op))
	w.run()
}

// lists compares the revisions in the status, with * for a safety snapshot and ** for one in parts.
func (w *safetyWorld) lists(want string) {
	w.t.Helper()
	var got []string
	for _, s := range w.get().Status.Snapshots {
		got = append(got, fmt.Sprint(s.Revision, map[bool]string{true: "*"}[s.UndoOf != ""], map[bool]string{true: "*"}[s.InParts]))
	}
	if strings.Join(got, " ") != want {
		w.t.Fatalf("got %q, want %q\n%+v\n%+v", got, want, w.get().Status.Safety, w.get().Status.Conditions)
	}
}

// firstPart returns the name of the only first part. Commands must find it by that name, and never by default.
func (w *safetyWorld) firstPart() string {
	w.t.Helper()
	b := w.get()
	others := b.Status.OtherSnapshots
	if len(others) != 1 || !others[0].FirstPart || others[0].Imported || others[0].IsTaken() {
		w.t.Fatalf("the other snapshots are %+v", others)
	}
	keys, err := keyring.OfBackup(w.t.Context(), w.api, b)
	must(w.t, err)
	seen, err := backup.OpenFor(b, w.disk, keys).List(w.t.Context())
	must(w.t, err)
	isIt := func(e backup.Entry) bool { return e.Name == others[0].Name }
	if !slices.ContainsFunc(seen.Others(), isIt) || slices.ContainsFunc(seen.Listed(), isIt) {
		w.t.Errorf("the catalog has %+v and %+v", seen.Listed(), seen.Others())
	}
	return others[0].Name
}

// hasOnly checks that nothing is left but so many snapshots.
func (w *safetyWorld) hasOnly(snapshots int) {
	w.t.Helper()
	synctest.Wait()
	if s := w.get().Status; len(w.files()) != 2*snapshots || s.Continuous != nil || s.Safety != nil || len(s.OtherSnapshots) > 0 || w.watches.Load() != 0 || w.warned("") {
		w.t.Errorf("left %v, %d watches and %+v", w.files(), w.watches.Load(), s)
	}
}
