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
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/utils/clock"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/interceptor"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/guard"
	"github.com/quorate/quorate/internal/etcd"
	"github.com/quorate/quorate/internal/restore"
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
		secret := &corev1.Secret{ObjectMeta: metav1.ObjectMeta{Namespace: "default", Name: "identity"}, Data: map[string][]byte{v1alpha1.KeyIdentity: []byte(identity.String())}}
		must(t, errors.Join(w.api.Create(t.Context(), w.etcd), w.api.Create(t.Context(), b), w.api.Create(t.Context(), secret)))
		w.newManager()
		defer func() { w.r.recordings.end(etcdKind, nightly) }()
		w.run()
		synctest.Wait()
		w.write(10 * time.Minute)
		test(w)
	})
}

func (w *safetyWorld) newManager() {
	w.r.recordings.end(etcdKind, nightly)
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
	return found, errors.Join(err, w.broken["rebuild"])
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
	keys, err := KeysOfBackup(w.t.Context(), w.api, b)
	must(w.t, err)
	seen, err := ReadProved(w.t.Context(), w.disk, b, keys)
	must(w.t, err)
	isIt := func(e Entry) bool { return e.Name == others[0].Name }
	if !slices.ContainsFunc(seen.NotTaken, isIt) || slices.ContainsFunc(seen.Whole, isIt) {
		w.t.Errorf("the catalog has %+v and %+v", seen.Whole, seen.NotTaken)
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

func TestSecondPartNeedsNoSnapshotListingOrPause(t *testing.T) {
	beforeRestore(t, nil, func(w *safetyWorld) {
		w.begin(nightly.Name)
		w.lists("100")
		w.stopWrites()
		defer w.r.turns.tryLock(turn{etcdKind, client.ObjectKeyFromObject(w.etcd)})() // Another backup is at work.
		began := time.Now()
		w.calls = nil
		w.saveSecondPart()
		if time.Since(began) > 0 || slices.ContainsFunc(w.calls, func(c string) bool { return strings.HasPrefix(c, "list") || strings.HasPrefix(c, "stream") }) {
			t.Errorf("it took %s, with the calls %v", time.Since(began), w.calls)
		}
		if w.lists("103** 100"); !guard.Answered(w.etcd.Status.SnapshotRequest, w.get().Status.Snapshots, time.Now()) {
			t.Error("the request is not answered")
		}
	})
}

func TestPartsAreKeptUntilTheMerge(t *testing.T) {
	beforeRestore(t, nil, func(w *safetyWorld) {
		w.saveBothParts()
		parts := w.files()[2:]
		w.setRequest(nil)
		w.write(24 * time.Hour) // The operation has not ended, and the schedule takes a snapshot.
		w.run()
		w.run()
		w.lists("104 103**")
		parts = slices.DeleteFunc(parts, func(name string) bool { return slices.Contains(w.files(), name) || strings.Contains(name, "T000000Z") })
		if len(parts) > 0 {
			t.Errorf("deleted %v", parts)
		}
		w.end()
		w.lists("104 103*")
		w.hasOnly(2)
	})
}

func TestFirstPartPushesOutNoSnapshot(t *testing.T) {
	beforeRestore(t, nil, func(w *safetyWorld) {
		w.saveBothParts()
		w.end()
		w.lists("103* 100")
		w.hasOnly(2)
	})
}

func TestPartsOutlastAChangeOfTheRecording(t *testing.T) {
	for name, row := range map[string]struct {
		continuous *v1alpha1.ContinuousBackup
		between    func(*safetyWorld)
		snapshots  int
	}{
		"it stays on":      {everyMinute, func(*safetyWorld) {}, 2},
		"it is turned on":  {nil, func(w *safetyWorld) { w.setContinuous(everyMinute) }, 3}, // Its changes are replayed on the first part.
		"it is turned off": {everyMinute, func(w *safetyWorld) { w.setContinuous(nil) }, 2},
		"a new manager":    {nil, func(w *safetyWorld) { w.newManager(); w.write(time.Minute); w.run() }, 2},
	} {
		t.Run(name, func(t *testing.T) {
			beforeRestore(t, row.continuous, func(w *safetyWorld) {
				w.begin(nightly.Name)
				w.asked = nil
				row.between(w)
				w.stopWrites()
				w.saveSecondPart()
				if w.lists(fmt.Sprint(w.revision, "** 100")); w.watches.Load() != 1 || len(w.asked) > 0 {
					t.Errorf("%d watches, and %d more snapshots", w.watches.Load(), len(w.asked))
				}
				w.end()
				if w.lists(fmt.Sprint(w.revision, "* 100")); w.warned("") || len(w.named("etcd-")) != 2*row.snapshots {
					t.Errorf("a warning, or the objects %v", w.files())
				}
			})
		})
	}
}

func TestPartsOutlastADeathAtEveryCall(t *testing.T) {
	for call, died := 1, true; died; call++ {
		beforeRestore(t, nil, func(w *safetyWorld) {
			w.begin(nightly.Name)
			w.stopWrites()
			w.calls, w.killAt, w.killAfter, died = nil, call, true, false
			survive := func(do func()) {
				if do(); w.dead {
					died = true
					w.newManager()
					w.run()
					do()
				}
			}
			request := reconcile.Request{NamespacedName: nightly}
			survive(func() { _, _ = w.r.saveSecondPart(w.t.Context(), request) })
			w.lists("103** 100")
			w.setRequest(nil)
			must(w.t, w.api.Delete(w.t.Context(), w.op))
			survive(func() { _, _ = w.r.reconcile(w.t.Context(), request, &v1alpha1.EtcdBackup{}) })
			if w.lists("103* 100"); len(w.named("changes-")) > 0 || len(w.named("etcd-")) > 5 { // An object without metadata is deleted after a day.
				t.Errorf("a death at call %d left %v", call, w.files())
			}
		})
	}
}

func TestPartsFail(t *testing.T) {
	for want, cause := range map[string]func(*safetyWorld){
		"Cannot save the changes: the changes since the first part cannot be used: users or roles have changed": func(w *safetyWorld) {
			w.users.Add(1)
			w.begin(nightly.Name)
		},
		"Cannot save the last changes: the changes since the first part cannot be used: users or roles have changed": func(w *safetyWorld) {
			w.begin(nightly.Name)
			w.users.Add(1)
			w.stopWrites()
			w.saveSecondPart()
		},
		"the recording has a gap": func(w *safetyWorld) {
			w.begin(nightly.Name)
			w.r.recordings.secondPart(nightly).Recorder.Break(etcd.ErrCompacted)
			w.stopWrites()
			w.saveSecondPart()
		},
		"no memory for another recording": func(w *safetyWorld) {
			was := budgets[etcdKind]
			defer func() { budgets[etcdKind] = was }()
			budgets[etcdKind] = &recorder.Budget{}
			w.begin(nightly.Name)
		},
	} {
		beforeRestore(t, nil, func(w *safetyWorld) {
			cause(w)
			if got := guard.PartsFailure(w.etcd.Status.SnapshotRequest, w.get(), time.Now()); !strings.Contains(got, want) {
				t.Errorf("got %q, want %q", got, want)
			}
			w.setRequest(&v1alpha1.SnapshotRequest{Since: metav1.Now().Rfc3339Copy(), UndoOf: w.op.Name})
			w.write(2 * time.Second)
			w.run()
			w.end()
			w.lists(fmt.Sprint(w.revision, "* 100"))
			w.hasOnly(2)
		})
	}
}

func TestPartsOfACanceledRestoreExpire(t *testing.T) {
	beforeRestore(t, nil, func(w *safetyWorld) {
		w.begin(nightly.Name)
		w.end()
		w.lists("100")
		w.firstPart()
		w.write(24 * time.Hour)
		w.run()
		w.lists("103")
		w.hasOnly(1)
	})
}

// A paused Etcd keeps the request of a restore that has ended.
func TestRequestOfAnEndedRestoreHoldsUpNothing(t *testing.T) {
	beforeRestore(t, nil, func(w *safetyWorld) {
		w.begin(nightly.Name)
		w.op.Status.Phase = v1alpha1.PhasePaused
		must(w.t, w.api.Update(w.t.Context(), w.op))
		w.write(24 * time.Hour)
		w.run()
		w.lists("103")
		w.hasOnly(1)
	})
}

func TestOtherBackupsIgnoreARequestInParts(t *testing.T) {
	beforeRestore(t, nil, func(w *safetyWorld) {
		w.begin("weekly")
		w.hasOnly(1)
	})
}

// The other backup lists the store before the record is written, and could delete the parts afterwards.
func TestBackupWithTheSamePrefixKeepsThePartsBeforeTheirRecord(t *testing.T) {
	beforeRestore(t, nil, func(w *safetyWorld) {
		w.begin(nightly.Name)
		w.write(2 * time.Second)
		other := &v1alpha1.EtcdBackup{Spec: w.get().Spec, ObjectMeta: metav1.ObjectMeta{
			Namespace: "default", Name: "weekly", UID: "b-3", CreationTimestamp: metav1.Now(), Annotations: map[string]string{v1alpha1.AnnotationBackupRequested: "2"},
		}}
		must(w.t, w.api.Create(w.t.Context(), other))
		_, err := w.r.reconcile(w.t.Context(), reconcile.Request{NamespacedName: client.ObjectKeyFromObject(other)}, &v1alpha1.EtcdBackup{})
		must(w.t, err)
		if base := w.get().Status.Safety.Base; len(w.named(base)) != 1 {
			w.t.Fatalf("%s is not among %v", base, w.files())
		}
		w.stopWrites()
		w.saveSecondPart()
		w.end()
		w.lists("104* 103")
	})
}

func TestOlderCRDEndsTheWaitForParts(t *testing.T) {
	beforeRestore(t, nil, func(w *safetyWorld) {
		w.api = interceptor.NewClient(w.api, interceptor.Funcs{
			SubResourcePatch: func(ctx context.Context, c client.Client, sub string, o client.Object, p client.Patch, opts ...client.SubResourcePatchOption) error {
				o.(*v1alpha1.EtcdBackup).Status.Safety = nil
				return c.SubResource(sub).Patch(ctx, o, p, opts...)
			},
		})
		w.newManager()
		w.begin(nightly.Name)
		w.write(time.Minute)
		w.run()
		if w.lists("101 100"); !strings.Contains(guard.PartsFailure(w.etcd.Status.SnapshotRequest, w.get(), time.Now()), "Upgrade the CRDs") {
			t.Errorf("the Etcd keeps waiting for %+v", w.get().Status)
		}
	})
}

func TestFailedMergeIsReportedAndRetried(t *testing.T) {
	beforeRestore(t, nil, func(w *safetyWorld) {
		failure := func() *metav1.Condition {
			return meta.FindStatusCondition(w.get().Status.Conditions, v1alpha1.ConditionMergeFailed)
		}
		w.saveBothParts()
		w.broken["rebuild"] = snapshot.ErrWorker
		w.end()
		if is := failure(); is == nil || !strings.Contains(is.Message, "The parts are kept") || !w.warned(v1alpha1.ConditionMergeFailed) {
			t.Errorf("%+v", is)
		}
		w.write(time.Second)
		w.saveBothParts() // A second restore.
		w.end()
		w.lists("106** 103** 100")
		delete(w.broken, "rebuild")
		w.write(firstPause)
		if w.run(); failure() != nil {
			t.Errorf("%+v", failure())
		}
		w.lists("106* 103* 100")
		w.hasOnly(3)

		w.saveBothParts()
		must(w.t, w.disk.Delete(w.t.Context(), slices.Max(w.named("changes-"))))
		w.end()
		if is := failure(); is == nil || !strings.Contains(is.Message, "cannot be undone completely") {
			t.Fatalf("%+v", is)
		}
		if first := w.firstPart(); !strings.Contains(failure().Message, "The first part is snapshot "+first) {
			t.Errorf("%+v does not name %s", failure(), first)
		}
		w.write(undoAge)
		w.run()
		w.run()
		if w.lists("110"); failure() != nil || len(w.files()) != 2 {
			t.Errorf("left %+v and %v", failure(), w.files())
		}
	})
}

func TestTalosPartsAreMergedWithoutAStatus(t *testing.T) {
	beforeRestore(t, nil, func(w *safetyWorld) {
		ctx := w.t.Context()
		for _, name := range w.files() { // The TalosEtcdBackup has the store to itself.
			w.unstore(name)
		}
		_, err := w.r.Undo(ctx, w.backup(), "restore")
		c := w.r.newCycle(w.backup())
		must(w.t, errors.Join(err, c.subject.observe(ctx), c.readCatalog(ctx)))
		base := c.seen.Whole[0].Meta

		// This is what the restore's job does.
		w.mark()
		w.write(2 * time.Second)
		running, err := recorder.Start(recorder.Config{Archive: c.archive(), Base: &base, Interval: time.Minute, Sources: func(context.Context) ([]recorder.Source, error) {
			return []recorder.Source{w.r.member("cp-1", etcd.Options{})}, nil
		}})
		must(w.t, err)
		record, err := (&recorder.Saving{Recorder: running, Base: base}).Finish(ctx, recorder.Stop{Revision: w.revision, UndoOf: "restore", Time: time.Now()})
		running.Close()
		must(w.t, err)

		parts := w.files()
		w.reconcile()
		if got := w.backup().Status.Snapshots; len(got) != 1 || got[0].Name != record.Name || !got[0].InParts || !slices.Equal(parts, w.files()) {
			t.Errorf("during the restore: %+v and %v", got, w.files())
		}
		w.unstore(restore.MarkerName)
		restored := w.backup()
		restored.Status = v1alpha1.TalosEtcdBackupStatus{}
		must(w.t, w.api.Status().Update(ctx, restored))
		w.newManager()
		w.reconcile()
		if s := w.backup().Status; len(s.Snapshots) != 1 || s.Snapshots[0].InParts || s.Snapshots[0].Revision != 102 || s.Continuous != nil || w.warned("") ||
			!slices.Equal(w.files(), []string{record.Name, snapshot.MetaName(record.Name)}) {
			t.Errorf("after the restore: %+v and %v", s, w.files())
		}
	})
}
