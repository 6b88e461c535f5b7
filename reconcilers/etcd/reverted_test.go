package etcd

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/guard"
	etcdclient "github.com/quorate/quorate/internal/etcd"
	"github.com/quorate/quorate/internal/restore/gate"
	"github.com/quorate/quorate/internal/snapshot"
	"github.com/quorate/quorate/internal/testing/edits"
	"github.com/quorate/quorate/internal/testing/statusscreen"
)

// versionedLists gives each list the revision of the API server.
type versionedLists struct{ *apiStore }

func (s versionedLists) List(ctx context.Context, list client.ObjectList, options ...client.ListOption) error {
	list.SetResourceVersion(strconv.Itoa(s.version))
	return s.apiStore.List(ctx, list, options...)
}

// backUpKubernetes returns a function that reverts all objects, raises the revision, and restarts the manager.
func (l *life) backUpKubernetes() (restore func()) {
	saved := map[string]client.Object{}
	for key, o := range l.apiStore.objects {
		saved[key] = o.DeepCopyObject().(client.Object)
	}
	return func() {
		l.note("Kubernetes is restored")
		for key, o := range saved {
			if pod, isPod := o.(*corev1.Pod); isPod && (l.apiStore.objects[key] == nil || l.apiStore.objects[key].GetUID() != pod.UID) {
				pod.Status.InitContainerStatuses = nil // The kubelet starts the pod afresh.
			}
		}
		l.apiStore.objects, l.r.Live = saved, versionedLists{l.apiStore}
		l.apiStore.version += snapshot.RevisionBump
		l.r.memories.Clear()
	}
}

// wantHeldFor checks that no member changes for longer than any grace period.
func (l *life) wantHeldFor(reasons ...string) {
	l.t.Helper()
	seats, cluster := slices.Clone(l.seats), l.etcd().Status.ClusterID
	l.reconcileRestore(20 * time.Minute)
	if !slices.EqualFunc(seats, l.seats, func(a, b guard.Member) bool { return a.ID == b.ID }) || l.etcd().Status.ClusterID != cluster {
		l.fatal("the members have changed")
	}
	if c := meta.FindStatusCondition(l.etcd().Status.Conditions, v1alpha1.ConditionStalled); c == nil || c.Reason != v1alpha1.ReasonHeldByRestore {
		l.fatal("the Etcd does not report the hold")
	}
	l.wantStatus(reasons...)
}

func (l *life) releaseHold() {
	gate.Release(l.etcd())
	put(l.apiStore, l.etcd())
	l.reconcileRestore(10 * time.Minute)
}

func (l *life) wantReadyWith(members int32) {
	l.t.Helper()
	if l.wantReady(); len(l.seats) != int(members) {
		l.fatal(fmt.Sprintf("the cluster has %d members, want %d", len(l.seats), members))
	}
}

// outdatedCache lists the PVCs from before the restore, as that of a manager that has kept running does for a while.
type outdatedCache struct {
	*apiStore
	claims []*corev1.PersistentVolumeClaim
}

func (c outdatedCache) List(ctx context.Context, list client.ObjectList, options ...client.ListOption) error {
	claims, isOutdated := list.(*corev1.PersistentVolumeClaimList)
	if !isOutdated {
		return c.apiStore.List(ctx, list, options...)
	}
	for _, claim := range c.claims {
		claims.Items = append(claims.Items, *claim.DeepCopy())
	}
	return nil
}

const releaseCommand = "quorate operation release etcd/main -n plant"

func TestKubernetesRevertsAScaleOut(t *testing.T) {
	if testing.Short() {
		t.Skip("slow")
	}
	g := newGate(t)
	for name, c := range map[string]struct {
		from, to, wanted          int32
		hasVolumes, needsRecovery bool
	}{
		"the members are removed":       {from: 3, to: 5, wanted: 3},
		"the members are replaced":      {from: 3, to: 5, wanted: 5},
		"the members get their volumes": {from: 3, to: 5, wanted: 5, hasVolumes: true},
		"the volumes bring the quorum":  {from: 1, to: 3, wanted: 3, hasVolumes: true},
		"the quorum is recovered":       {from: 1, to: 3, wanted: 3, needsRecovery: true},
	} {
		t.Run(name, func(t *testing.T) {
			l := settledLife(t, c.from)
			l.withBackup()
			restore := l.backUpKubernetes()
			l.mustChange(g, edits.Replicas(c.to))
			l.passFor(5 * time.Minute)
			l.wantReadyWith(c.to)
			claims := all[*corev1.PersistentVolumeClaim](l.apiStore)
			restore()
			l.r.Client = outdatedCache{l.apiStore, claims}
			l.reconcileRestore(time.Minute)
			l.r.Client = l.apiStore
			l.wantHeldFor("before a scale-out", fmt.Sprint("kubectl scale -n plant etcd/main --replicas=", c.to))
			screen := statusScreen(l.etcd())
			changes := slices.DeleteFunc(statusscreen.Commands(screen), func(c string) bool { return strings.HasPrefix(c, "kubectl get ") })
			if !strings.HasPrefix(changes[0], "kubectl scale ") {
				t.Errorf("the first change does not bring the voters back:\n%s", screen)
			}
			if !strings.Contains(screen, "keep the voters without a pod") {
				t.Errorf("the first step reads as a way to undo the release:\n%s", screen)
			}

			if c.hasVolumes {
				for _, claim := range claims {
					put(l.apiStore, claim)
				}
			}
			l.mustChange(g, edits.Replicas(c.wanted))
			l.wantHeldFor(releaseCommand)
			l.releaseHold()
			if c.needsRecovery {
				l.wantStatus("quorate restore etcd main -n plant --recover-quorum --override")
				put(l.apiStore, &v1alpha1.EtcdOperation{
					ObjectMeta: metav1.ObjectMeta{Namespace: "plant", Name: "recover"},
					Spec:       v1alpha1.EtcdOperationSpec{Kind: v1alpha1.OperationRecoverQuorum, EtcdRef: v1alpha1.LocalRef{Name: "main"}},
				})
				l.reconcileRestore(10 * time.Minute)
			}
			l.wantReadyWith(c.wanted)
		})
	}
}

func TestReleasedEtcdWithoutItsVotersCanStillScaleOut(t *testing.T) {
	l, g := settledLife(t, 1), newGate(t)
	l.withBackup()
	restore := l.backUpKubernetes()
	l.mustChange(g, edits.Replicas(3))
	l.passFor(5 * time.Minute)
	claims := all[*corev1.PersistentVolumeClaim](l.apiStore)
	restore()
	l.reconcileRestore(time.Minute)
	l.wantHeldFor("Before any release, keep the voters")
	l.releaseHold()
	l.wantStatus("The cluster has no quorum without them. Keep the voters")

	for _, claim := range claims {
		put(l.apiStore, claim)
	}
	l.mustChange(g, edits.Replicas(3))
	l.reconcileRestore(10 * time.Minute)
	l.wantReadyWith(3)
}

// Three of five voters are a quorum, so a missing member list has another cause.
func TestLostVotersAreNotBlamedForAManagerThatIsCutOff(t *testing.T) {
	l := settledLife(t, 3)
	l.withBackup()
	restore := l.backUpKubernetes()
	l.mustChange(newGate(t), edits.Replicas(5))
	l.passFor(5 * time.Minute)
	restore()
	l.reconcileRestore(time.Minute)
	l.failDials(context.DeadlineExceeded)
	l.wantHeldFor("Before any release, keep the voters", "Cannot confirm the quorum")
	if status := edits.Says(l.etcd().Status); strings.Contains(status, "no quorum without them") {
		t.Errorf("the status reports a lost quorum:\n%s", status)
	}
}

// An Etcd that adopts its volumes during a migration has no status yet, and its logs list the other side's voters.
func TestEtcdWithoutAMemberListIsNotHeld(t *testing.T) {
	l := settledLife(t, 1)
	l.withBackup()
	restore := l.backUpKubernetes()
	l.mustChange(newGate(t), edits.Replicas(3))
	l.passFor(5 * time.Minute)
	restore()
	l.etcd().Status.Members = nil
	l.reconcileRestore(5 * time.Minute)
	if _, isHeld := gate.Held(l.etcd()); isHeld {
		l.fatal("voters that may be another Etcd's cause a hold")
	}
}

// Kubernetes goes back to the time before an operation, and to each reconcile up to its commit.
func TestKubernetesRevertsARestore(t *testing.T) {
	for passes := -1; ; passes++ {
		l := settledLife(t, 3)
		name, before := l.withBackup().add(1, nil), l.etcd().Status.ClusterID
		restore := l.backUpKubernetes()
		op := l.restore(name)
		for range passes {
			l.pass()
		}
		if l.etcd().Status.ClusterID != before || op.Ended() {
			return
		}
		if passes >= 0 {
			restore = l.backUpKubernetes()
		}
		l.reconcileRestore(5 * time.Minute)
		l.wantPhase(op, v1alpha1.PhaseCompleted, "")
		later, disk := l.etcd().Status.ClusterID, *l.diskOf(0)
		restore()
		l.wantHeldFor("kubectl annotate --overwrite -n plant etcd/main quorate.dev/adopt-cluster=" + string(later))

		metav1.SetMetaDataAnnotation(&l.etcd().ObjectMeta, "quorate.dev/adopt-cluster", "c1")
		l.wantHeldFor("before a restore of this Etcd")
		metav1.SetMetaDataAnnotation(&l.etcd().ObjectMeta, "quorate.dev/adopt-cluster", string(later))
		l.releaseHold()
		l.wantReadyWith(3)
		if status := l.etcd().Status; status.ClusterID != later || !slices.Contains(status.Lineage.Replaced, before) || l.diskOf(0).member != disk.member || l.events("delete the PVCs") > 0 {
			l.fatal("the Etcd has not continued with its volumes")
		}
	}
}

func TestKubernetesRevertsACanceledOperation(t *testing.T) {
	l := settledLife(t, 3)
	op := l.restore(l.withBackup().add(1, nil))
	l.backUpKubernetes()()
	unchanged := l.unchanged(0, 1, 2)
	l.wantHeldFor(releaseCommand)
	l.releaseHold()
	l.wantPhase(one[*v1alpha1.EtcdOperation](l.apiStore, op.Name), v1alpha1.PhasePaused, "on hold")
	l.wantReady()
	unchanged()
}

// withoutWebhook refuses changes of an Etcd, except those of its status.
type withoutWebhook struct{ *apiStore }

func (withoutWebhook) Patch(context.Context, client.Object, client.Patch, ...client.PatchOption) error {
	return errors.New("failed calling webhook")
}

func TestKubernetesRevertsToAScaleIn(t *testing.T) {
	l := settledLife(t, 5)
	l.mustChange(newGate(t), edits.Replicas(3))
	l.pass()
	l.backUpKubernetes()()
	l.r.Client = withoutWebhook{l.apiStore}
	l.pass()
	l.r.Client = l.apiStore
	l.wantHeldFor(releaseCommand)
	l.releaseHold()
	l.wantReadyWith(3)
}

func TestKubernetesRevertsAnIdleEtcd(t *testing.T) {
	l := settledLife(t, 5)
	name := l.withBackup().add(1, nil)
	l.backUpKubernetes()()
	op := l.restore(name)
	l.reconcileRestore(5 * time.Minute)
	l.wantPhase(op, v1alpha1.PhaseCompleted, "")
	l.mustChange(newGate(t), edits.Replicas(3))
	l.passFor(5 * time.Minute)
	l.wantReadyWith(3)
}

func TestKubernetesRevertsToAnUnwantedScaleIn(t *testing.T) {
	l, g := settledLife(t, 5), newGate(t)
	l.mustChange(g, edits.Replicas(3))
	l.pass()
	l.backUpKubernetes()()
	unchanged := l.unchanged(0, 1, 2, 3, 4)
	l.pass()
	l.mustChange(g, edits.Replicas(5))
	l.releaseHold()
	l.wantReadyWith(5)
	unchanged()
}

func TestKubernetesRevertsToTheSeedingOfANewEtcd(t *testing.T) {
	l, _ := fromSnapshot(t)
	l.isSeedSlow = true
	l.reconcileRestore(time.Minute)
	restore := l.backUpKubernetes()
	l.isSeedSlow = false
	l.reconcileRestore(5 * time.Minute)
	l.wantReady()
	restore()
	l.wantHeldFor("remove spec.etcd.restoreFrom")
	l.edit(func(s *v1alpha1.EtcdSpec) { s.Etcd.RestoreFrom = nil })
	one[*v1alpha1.EtcdBackup](l.apiStore, "hourly").Status.Conditions = notReady(v1alpha1.ReasonEtcdNotRunning)
	l.releaseHold()
	l.wantStatus("spec.storage.adoptClusterID: " + restoredCluster.String())
}

func TestKubernetesRevertsToTheEndOfAnEarlierRestore(t *testing.T) {
	l := settledLife(t, 3)
	l.restore(l.withBackup().add(1, nil))
	for i := 0; i < longest && l.cluster != stagedCluster; i++ {
		l.pass()
	}
	l.etcd().Status.ClusterID = "c1" // The volumes stand for those after a second restore.
	l.backUpKubernetes()()
	l.wantHeldFor("adopt-cluster=" + stagedCluster.String())
	metav1.SetMetaDataAnnotation(&l.etcd().ObjectMeta, "quorate.dev/adopt-cluster", stagedCluster.String())
	l.reconcileRestore(5 * time.Minute)
	l.wantReadyWith(3)
}

// A kubelet that still has the later ConfigMap starts the earlier pod with the later cluster.
func TestKubernetesRevertsARestoreWhoseMembersRun(t *testing.T) {
	l := settledLife(t, 3)
	l.etcd().Status.ClusterID = "c1"
	l.r.Dial = func(ctx context.Context, o etcdclient.Options) (Cluster, error) {
		if o.ClusterID != uint64(l.cluster) {
			return nil, etcdclient.ErrOtherCluster
		}
		return l.dial(ctx, o)
	}
	l.wantHeldFor("adopt-cluster=" + l.cluster.String())
	metav1.SetMetaDataAnnotation(&l.etcd().ObjectMeta, "quorate.dev/adopt-cluster", l.cluster.String())
	l.passFor(5 * time.Minute)
	l.wantReadyWith(3)
}

// clockVersions is an API server whose resource versions are the time, and that takes ten minutes for each list.
type clockVersions struct {
	versionedLists
	unit time.Duration
}

func (s clockVersions) List(ctx context.Context, list client.ObjectList, options ...client.ListOption) error {
	s.version += int(10 * time.Minute / s.unit)
	return s.versionedLists.List(ctx, list, options...)
}

func TestResourceVersionsFromAClockHoldNothing(t *testing.T) {
	for _, unit := range []time.Duration{time.Nanosecond, time.Microsecond} {
		t.Run(unit.String(), func(t *testing.T) {
			l := settledLife(t, 5)
			l.apiStore.version = int(l.apiStore.clock.Now().UnixNano() / int64(unit))
			l.r.Live = clockVersions{versionedLists{l.apiStore}, unit}
			l.mustChange(newGate(t), edits.Replicas(3))
			l.passFor(5 * time.Minute)
			l.wantReadyWith(3)
			op := l.restore(l.withBackup().add(1, nil))
			l.reconcileRestore(5 * time.Minute)
			l.wantPhase(op, v1alpha1.PhaseCompleted, "")
			if _, isHeld := gate.Held(l.etcd()); isHeld {
				l.fatal("the Etcd is held")
			}
		})
	}
}
