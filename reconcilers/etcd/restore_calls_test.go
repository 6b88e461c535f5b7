package etcd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/utils/ptr"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/guard"
	etcdclient "github.com/quorate/quorate/internal/etcd"
	"github.com/quorate/quorate/internal/snapshot"
	"github.com/quorate/quorate/internal/testing/edits"
	"github.com/quorate/quorate/reconcilers/etcd/internal/render"
)

// failingRestore is a restore, a quorum recovery or restoreFrom whose calls fail. Clients write whenever etcd lets them.
type failingRestore struct {
	safetyCase
	calls      *failingCalls
	oldCluster v1alpha1.HexID
	// savedRevision is that of the last safety snapshot.
	savedRevision int64
	interlock     string
	// isSpared keeps all calls working.
	isSpared bool
}

func newFailingRestore(l *life, b *bucket, calls *failingCalls) *failingRestore {
	r := &failingRestore{calls: calls, oldCluster: l.etcd().Status.ClusterID}
	r.safetyCase = safetyCase{life: l, d: l.withDatabase(), bucket: b, backup: one[*v1alpha1.EtcdBackup](l.apiStore, "hourly")}
	r.d.viewRevision = currentRevision
	server := httptest.NewServer(calls.wrapStore(b))
	l.t.Cleanup(server.Close)
	r.backup.Spec.ObjectStore.Endpoint = server.URL
	api, connect := calls.wrapAPI(l.apiStore, r.checkStop), l.r.Dial
	l.r.Client, l.r.Live, l.r.agents, l.r.Gate = api, api, failingAgents{calls, l}, r
	l.r.Dial = func(ctx context.Context, o etcdclient.Options) (Cluster, error) {
		conn, err := connect(ctx, o)
		return failingEtcd{conn.(databaseConn), calls}, err
	}
	return r
}

func (r *failingRestore) Wait(context.Context, string, string) (string, error) {
	if err := r.calls.fail("ask the interlock"); err != nil {
		return "", err
	}
	return r.interlock, nil
}

func failingStagedRestore(t *testing.T, calls *failingCalls) *failingRestore {
	l := settledLife(t, 3)
	r := newFailingRestore(l, l.withBackup(), calls)
	r.op = l.restore(r.bucket.add(1, nil))
	r.op.Spec.Restore.WithoutUndo = false
	return r
}

func failingSeededRestore(t *testing.T, calls *failingCalls) *failingRestore {
	r := failingStagedRestore(t, calls)
	r.op.Spec.Restore.WithoutUndo = true
	r.claim(0).Spec.AccessModes = []corev1.PersistentVolumeAccessMode{corev1.ReadWriteOncePod}
	return r
}

// failingRecovery has main-1 as the only survivor.
func failingRecovery(t *testing.T, calls *failingCalls) *failingRestore {
	l := settledLife(t, 3)
	r := newFailingRestore(l, l.withBackup(), calls)
	*l.diskOf(0), *l.diskOf(2) = played{}, played{}
	l.kubernetes()
	r.op = l.restore("")
	r.op.Spec.Kind, r.op.Spec.Restore = v1alpha1.OperationRecoverQuorum, nil
	return r
}

func failingRestoreFrom(t *testing.T, calls *failingCalls) *failingRestore {
	l, b := fromSnapshot(t)
	r := newFailingRestore(l, b, calls)
	l.etcd().Spec.Etcd.RestoreFrom.ObjectStore = r.backup.Spec.ObjectStore
	return r
}

func (r *failingRestore) isCommitted() bool { return r.etcd().Status.ClusterID != r.oldCluster }

func (r *failingRestore) isPaused() bool {
	return r.op != nil && r.op.Status.Phase == v1alpha1.PhasePaused
}

func (r *failingRestore) hasStoppedMembers() bool {
	set := one[*appsv1.StatefulSet](r.apiStore, "main")
	isStopping := func(p *corev1.Pod) bool { return p.DeletionTimestamp != nil && r.diskOf(r.ordinal(p.Name)).member != 0 }
	return r.op != nil && (*set.Spec.Replicas == 0 || slices.ContainsFunc(r.memberPods(), isStopping))
}

func (r *failingRestore) says() string {
	return edits.Says(r.etcd().Status) + ptr.Deref(r.op, v1alpha1.EtcdOperation{}).Status.Message
}

// stage tells apart the reconciles in which the same call has another purpose.
func (r *failingRestore) stage() string {
	status := r.etcd().Status
	step := ptr.Deref(status.Recovery, v1alpha1.Recovery{}).Step
	return fmt.Sprintf("step %q, request %t, frozen %t, helper pods %t", step, status.SnapshotRequest != nil, r.d.frozen,
		len(all[*corev1.Pod](r.apiStore)) > len(r.memberPods()))
}

// advance reconciles once, checks the promises, and plays Kubernetes, the backup and the clients.
func (r *failingRestore) advance() {
	wasCommitted := r.isCommitted()
	if !r.isSpared {
		r.calls.begin(r.stage())
	}
	_, err := r.r.Reconcile(r.t.Context(), reconcile.Request{NamespacedName: client.ObjectKeyFromObject(r.etcd())})
	failure := r.calls.lastFailure()
	r.calls.begin("")
	delay := 10 * time.Second
	if failure != "" {
		r.note("%s fails: %v", failure, err)
		delay = 0 // So many failures would otherwise use up every deadline.
	} else if err != nil {
		r.fatal(err.Error())
	}
	if !wasCommitted {
		r.checkPromises()
	}
	set := one[*appsv1.StatefulSet](r.apiStore, "main")
	if len(r.memberPods()) > 0 && *set.Spec.Replicas == 0 && (failure != "" || set.Status.ObservedGeneration != set.Generation) {
		set.Status.ObservedGeneration = set.Generation // The pods take their time, so the calls that wait for them fail while that matters.
		for _, pod := range r.memberPods() {
			pod.DeletionTimestamp = new(metav1.NewTime(r.clock.Now()))
		}
	} else {
		r.kubernetes()
	}
	r.clock.SetTime(r.clock.Now().Add(delay))
	r.answerRequest()
	r.d.frozen = r.d.frozen && !r.isCommitted()
	if r.quorate() && !r.d.frozen {
		r.d.viewRevision++
	}
}

func (r *failingRestore) checkStop() {
	switch {
	case r.isCommitted(), !r.hasStoppedMembers():
	case r.etcd().Status.Recovery == nil:
		r.fatal("members stop without status.recovery")
	case r.op.Spec.Restore != nil && !r.op.Spec.Restore.WithoutUndo && r.savedRevision != r.d.viewRevision:
		r.fatal("members stop while an acknowledged write is unsaved")
	}
}

func (r *failingRestore) checkPromises() {
	r.checkStop()
	seedPod := one[*corev1.Pod](r.apiStore, r.names.SeedPod())
	isRestore := r.op != nil && r.op.Spec.Restore != nil
	isDeleted := func(pvc *corev1.PersistentVolumeClaim) bool { return pvc.DeletionTimestamp != nil }
	switch {
	case slices.ContainsFunc(all[*corev1.PersistentVolumeClaim](r.apiStore), isDeleted):
		r.fatal("a PVC was deleted")
	case r.d.frozen && r.op.Status.WriteStop == nil:
		r.fatal("the write stop has no deadline")
	case len(r.memberPods()) > 0 && !r.isPaused() && (r.op == nil || seedPod != nil || r.isCommitted()):
		r.fatal("a member runs while its data is replaced")
	case seedPod != nil && isRestore && r.op.Status.Staging.Floor > jobOf(r.t, seedPod).Floor:
		r.fatal("the new cluster may repeat revisions")
	case seedPod != nil && r.op != nil && !isRestore && jobOf(r.t, seedPod).Name != "main-1":
		r.fatal("the recovery does not start from the survivor")
	}
}

func (r *failingRestore) answerRequest() {
	request, status, now := r.etcd().Status.SnapshotRequest, &r.backup.Status, r.clock.Now()
	switch {
	case request == nil, guard.Answered(request, status.Snapshots, now):
	case request.InParts && request.LastRevision == 0:
		status.Safety = &v1alpha1.SafetyStatus{Requested: request.Since, Base: "base"}
	case request.InParts && !r.d.frozen:
		r.fatal("the last changes are requested while etcd accepts writes")
	default:
		r.savedRevision = cmp.Or(request.LastRevision, r.d.viewRevision)
		status.Snapshots = []v1alpha1.Snapshot{{
			Name: snapshot.SnapshotName(now), Time: metav1.NewTime(now), UndoOf: request.UndoOf, Revision: r.savedRevision, InParts: request.InParts,
		}}
	}
}

func (r *failingRestore) advanceUntil(what string, isDone func() bool) {
	for end := r.clock.Now().Add(15 * time.Minute); !isDone(); r.advance() {
		if r.clock.Now().After(end) {
			r.fatal("timed out waiting for " + what)
		}
	}
}

// failEachCall plays lives until no call is left to fail, and returns the last life, which had no failure.
func failEachCall(
	t *testing.T, isShort bool, start func(*testing.T, *failingCalls) *failingRestore, play func(*failingRestore),
) *failingRestore {
	calls := &failingCalls{isShort: isShort, failed: map[string]bool{}}
	for lives := 1; ; lives++ {
		before, r := len(calls.failed), start(t, calls)
		play(r)
		if len(calls.failed) == before {
			t.Logf("%d calls failed in %d lives", before, lives)
			return r
		}
	}
}

func TestRestoresOutlastEachFailedCall(t *testing.T) {
	for name, c := range map[string]struct {
		start func(*testing.T, *failingCalls) *failingRestore
		// pauses has the only causes for which failed calls may end the operation.
		pauses []string
	}{
		"staged, with a safety snapshot": {failingStagedRestore, []string{"started over 3 times", "no member was stopped, because a new pod"}},
		"seeded":                         {failingSeededRestore, []string{"no member was stopped, because a new pod"}},
		"quorum recovery": {failingRecovery, []string{
			"may have their data", "may have newer writes", "no member was stopped, because a new pod",
		}},
		"restoreFrom": {failingRestoreFrom, nil},
	} {
		t.Run(name, func(t *testing.T) {
			last := failEachCall(t, testing.Short(), c.start, func(r *failingRestore) {
				r.advanceUntil("the end", func() bool {
					return r.etcd().Status.Recovery == nil && !r.d.frozen && (r.isPaused() || r.isCommitted() && r.isReady())
				})
				isExcused := slices.ContainsFunc(c.pauses, func(cause string) bool { return strings.Contains(r.says(), cause) })
				if r.op != nil && (r.isCommitted() || !isExcused) {
					r.wantPhase(r.op, v1alpha1.PhaseCompleted, "")
				}
			})
			if !last.isCommitted() {
				last.fatal("the cluster was not replaced")
			}
		})
	}
}

func TestOldClusterReturnsDespiteEachFailedCall(t *testing.T) {
	failEachCall(t, testing.Short(), failingSeededRestore, func(r *failingRestore) {
		r.op.Spec.Restore.WithoutUndo, r.isSpared = false, true
		r.advanceUntil("the stop of the members", r.hasStoppedMembers)
		r.helperFailure = "wrong checksum"
		r.advanceUntil("the seed pod", func() bool { return one[*corev1.Pod](r.apiStore, r.names.SeedPod()) != nil })
		r.isSpared = false
		r.advanceUntil("the old cluster", func() bool { return !r.isCommitted() && r.isReady() && !r.d.frozen })
		r.wantPhase(r.op, v1alpha1.PhasePaused, "wrong checksum")
		r.wantNoHelperPods()
	})
}

// If a check that could not be made counted as passed, one of the failures would hide the obstacle.
func TestFailedCallHidesNoObstacle(t *testing.T) {
	for want, c := range map[string]struct {
		start    func(*testing.T, *failingCalls) *failingRestore
		obstruct func(*failingRestore)
	}{
		"Kubernetes is being restored": {failingSeededRestore, func(r *failingRestore) { r.interlock = "Kubernetes is being restored." }},
		"belongs to Etcd plant/other": {failingSeededRestore, func(r *failingRestore) {
			r.bucket.add(1, func(m *snapshot.Meta) { m.Cluster = "other" })
		}},
		"cannot terminate":       {failingSeededRestore, func(r *failingRestore) { r.pod(2).Spec.NodeName = "gone" }},
		"the restore needs":      {failingSeededRestore, func(r *failingRestore) { r.diskOf(2).free = 1 << 20 }},
		"the store has no route": {failingSeededRestore, func(r *failingRestore) { r.helperFailure = "the store has no route" }},
		"a policy forbids the pod": {failingSeededRestore, func(r *failingRestore) {
			r.apiStore.podErr = apierrors.NewForbidden(corev1.Resource("pods"), "", errors.New("a policy forbids the pod"))
		}},
		"a policy forbids other data": {failingSeededRestore, (*failingRestore).freezeConfigMap},
		"is not controlled by this Etcd": {failingRecovery, func(r *failingRestore) {
			config := one[*corev1.ConfigMap](r.apiStore, r.names.ConfigMap())
			config.OwnerReferences[0].UID = "another"
			put(r.apiStore, config)
		}},
		"can regain its quorum": {failingRecovery, func(r *failingRestore) {
			*r.diskOf(2) = played{member: 2, cluster: r.cluster, frozenPod: r.pod(2).UID}
		}},
		"belongs to an earlier Etcd": {failingRestoreFrom, func(r *failingRestore) { r.provision(render.PVC(r.names, 0)) }},
		"has taken the newer snapshot": {failingRestoreFrom, func(r *failingRestore) {
			r.bucket.add(1, func(m *snapshot.Meta) { m.EtcdUID = "second" })
		}},
	} {
		t.Run(want, func(t *testing.T) {
			last := failEachCall(t, testing.Short(), c.start, func(r *failingRestore) {
				if r.op != nil && r.op.Spec.Restore != nil { // The next reconcile would stop the members, so no check gets a second chance.
					r.passUntil("the last check", func() bool { return one[*corev1.Pod](r.apiStore, r.names.StoreCheckPod()) != nil })
				}
				c.obstruct(r)
				r.kubernetes()
				r.advanceUntil(want, func() bool {
					if r.hasStoppedMembers() || one[*corev1.Pod](r.apiStore, r.names.SeedPod()) != nil {
						r.fatal("the work has begun")
					}
					return r.isPaused() || strings.Contains(r.says(), want)
				})
			})
			if !strings.Contains(last.says(), want) {
				last.fatal("the status does not name the obstacle")
			}
		})
	}
}
