package etcd

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"testing"
	"time"

	"go.etcd.io/etcd/api/v3/etcdserverpb"
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/quorate/quorate/api/v1alpha1"
)

var errNoPods = apierrors.NewForbidden(corev1.Resource("pods"), "main-0", errors.New("failed quota: late: must specify limits.memory"))

func (l *life) changeTemplate() {
	l.edit(func(s *v1alpha1.EtcdSpec) {
		s.Pod = &v1alpha1.PodSettings{Labels: map[string]v1alpha1.LabelValue{"team": "shop"}}
	})
}

func TestRollingUpdateWaitsForItsSuccessor(t *testing.T) {
	for name, podErr := range map[string]error{"must specify limits.memory": errNoPods, "the dry run of pod": context.DeadlineExceeded} {
		for _, size := range []int{1, 3} {
			t.Run(fmt.Sprint(name, " ", size), func(t *testing.T) {
				l := settledLife(t, int32(size))
				first, check := l.pod(0).UID, l.unchanged([]int{0, 1, 2}[:size]...)
				l.apiStore.podErr = podErr
				l.changeTemplate()
				l.passFor(20 * time.Minute)
				check()
				l.wantStatus(name, "kubectl annotate -n plant etcd/main quorate.dev/skip-restart-check=true")
				if meta.FindStatusCondition(l.etcd().Status.Conditions, v1alpha1.ConditionReady).Reason != v1alpha1.ReasonRestartBlocked {
					l.fatal("Ready has another reason")
				}
				if l.events("Leadership moved") > 0 {
					l.fatal("the leadership was moved for a restart that has to wait")
				}
				l.apiStore.podErr = nil
				l.passFor(5 * time.Minute)
				if l.wantReady(); l.pod(0).UID == first {
					l.fatal("the pod was not restarted")
				}
			})
		}
	}
}

func TestRestartCheckIsWaived(t *testing.T) {
	l := settledLife(t, 1)
	l.addNode("cordoned", corev1.ConditionTrue).Spec.Unschedulable = true
	first := l.pod(0).UID
	l.changeTemplate()
	l.passFor(time.Minute)
	l.wantStatus("node cordoned is cordoned")
	metav1.SetMetaDataAnnotation(&l.etcd().ObjectMeta, v1alpha1.AnnotationSkipRestartCheck, "true")
	l.passFor(2 * time.Minute)
	if l.wantReady(); l.pod(0).UID == first {
		l.fatal("the pod was not restarted")
	}
}

func TestCorrectedSpecIsCheckedAsCorrected(t *testing.T) {
	l := settledLife(t, 3)
	check := l.unchanged(0, 1, 2)
	l.edit(func(s *v1alpha1.EtcdSpec) {
		s.Pod = &v1alpha1.PodSettings{NodeSelector: map[string]v1alpha1.LabelValue{"disk": "typo"}}
	})
	l.passFor(time.Minute)
	check()
	l.wantStatus("does not match the node selector")
	l.changeTemplate()
	l.passFor(5 * time.Minute)
	l.wantReady()
}

func TestPodThatIsDownIsNotChecked(t *testing.T) {
	l := settledLife(t, 3)
	l.addNode("cordoned", corev1.ConditionTrue).Spec.Unschedulable = true
	l.diskOf(1).frozenPod = l.pod(1).UID
	l.passFor(15 * time.Minute)
	l.wantReady()
}

func TestScaleInAndHibernationNeedNoSuccessor(t *testing.T) {
	l := settledLife(t, 3)
	l.apiStore.podErr = errNoPods
	for _, size := range []int32{1, 0} {
		l.edit(func(s *v1alpha1.EtcdSpec) { s.Replicas = &size })
		if l.passFor(5 * time.Minute); len(l.memberPods()) != int(size) {
			l.fatal(fmt.Sprintf("%d pods are left, want %d", len(l.memberPods()), size))
		}
	}
}

func TestHealthyMemberIsNotReplacedWithoutASuccessor(t *testing.T) {
	l := settledLife(t, 3)
	l.apiStore.podErr = errNoPods
	id := l.seat(1).ID
	l.mustDelete(l.claim(1))
	l.passFor(5 * time.Minute)
	if l.wantStatus("Waiting to replace member main-1"); l.seat(1) == nil || l.seat(1).ID != id {
		l.fatal("the member was removed")
	}
	l.apiStore.podErr = nil
	l.passFor(5 * time.Minute)
	l.wantReady()
}

func TestDefragmentationWaitsUnlessTheDatabaseIsFull(t *testing.T) {
	l, d := sparseLife(t, v1alpha1.Defragmentation{})
	l.apiStore.podErr = errNoPods
	check := l.unchanged(0, 1, 2)
	l.passFor(80 * time.Minute)
	l.wantDefragmented(0)
	l.wantStatus("A defragmentation is due", "must specify limits.memory")
	l.wantReady()

	d.alarms[l.seat(0).ID] = etcdserverpb.AlarmType_NOSPACE
	l.passFor(3 * time.Minute)
	if l.wantDefragmented(3); len(d.alarms) > 0 {
		l.fatal("the alarm is still raised")
	}
	check()
}

// Raising the quota is the other cure for a full database, and needs a rolling update.
func TestFullDatabaseDoesNotWaitForABlockedRollingUpdate(t *testing.T) {
	l, d := sparseLife(t, v1alpha1.Defragmentation{})
	d.resize(256<<20, 200<<20)
	d.alarms[l.seat(0).ID], l.apiStore.podErr = etcdserverpb.AlarmType_NOSPACE, errNoPods
	check := l.unchanged(0, 1, 2)
	l.edit(func(s *v1alpha1.EtcdSpec) { s.Etcd.Quota = new(resource.MustParse("400Mi")) })
	l.passFor(3 * time.Minute)
	if l.wantDefragmented(3); len(d.alarms) > 0 {
		l.fatal("the alarm is still raised")
	}
	check()
}

func TestRestoreWaitsForItsPods(t *testing.T) {
	l := settledLife(t, 3)
	d, name, check := l.withDatabase(), l.withBackup().add(1, nil), l.unchanged(0, 1, 2)
	l.apiStore.podErr = errNoPods
	op := l.restore(name)
	op.Spec.Restore.WithoutUndo = false
	l.reconcileRestore(5 * time.Minute)
	l.wantPhase(op, v1alpha1.PhasePending, "must specify limits.memory")
	if check(); d.frozen {
		l.fatal("the writes are stopped")
	}
	l.apiStore.podErr, op.Spec.Restore.WithoutUndo = nil, true
	l.reconcileRestore(restoreTakes)
	l.wantPhase(op, v1alpha1.PhaseCompleted, "")
}

// freezeConfigMap adds a policy that admits only those updates of the ConfigMap that leave its data as it is.
func (l *life) freezeConfigMap() {
	l.apiStore.updatePolicy = func(old, next client.Object) error {
		if config, ok := old.(*corev1.ConfigMap); ok && !maps.Equal(config.Data, next.(*corev1.ConfigMap).Data) {
			return errors.New("a policy forbids other data")
		}
		return nil
	}
}

func TestRestoreWaitsForItsConfigMapDespiteAWaiver(t *testing.T) {
	l := settledLife(t, 3)
	check := l.unchanged(0, 1, 2)
	l.freezeConfigMap()
	metav1.SetMetaDataAnnotation(&l.etcd().ObjectMeta, v1alpha1.AnnotationSkipRestartCheck, "true")
	op := l.restore(l.withBackup().add(1, nil))
	l.reconcileRestore(2 * time.Minute)
	l.wantPhase(op, v1alpha1.PhasePending, "cannot update ConfigMap main-guard")
	check()
	l.apiStore.updatePolicy = nil
	l.reconcileRestore(restoreTakes)
	l.wantPhase(op, v1alpha1.PhaseCompleted, "")
}

// One tenant's obstacle must not hold up the upgrade of all other Etcds.
func TestBlockedEtcdIsNoCanary(t *testing.T) {
	f := newFleet(t, "east", "west")
	f.rounds(4)
	e := &v1alpha1.Etcd{}
	f.must(f.api.api.Get(t.Context(), client.ObjectKey{Namespace: "plant", Name: "east"}, e))
	e.Spec.Pod = &v1alpha1.PodSettings{NodeSelector: map[string]v1alpha1.LabelValue{"disk": "typo"}}
	f.must(f.api.api.Update(t.Context(), e))
	f.manager("agent:2")
	f.rounds(20)
	if got := f.running(); got["agent:1"] != 3 || got["agent:2"] != 3 {
		t.Errorf("the ready pods have %v, want three of each agent", got)
	}
}

func TestBlockedRestoreDoesNotStartMuchLater(t *testing.T) {
	l := settledLife(t, 3)
	l.withDatabase()
	name, check := l.withBackup().add(1, nil), l.unchanged(0, 1, 2)
	l.apiStore.podErr = errNoPods
	op := l.restore(name)
	l.reconcileRestore(11 * time.Minute)
	l.apiStore.podErr = nil
	l.reconcileRestore(restoreTakes)
	l.wantPhase(op, v1alpha1.PhasePaused, "must specify limits.memory")
	check()
}

// ownerPolicy is an admission policy that refuses a pod whose StatefulSet does not exist.
type ownerPolicy struct {
	client.Client
	set types.UID
}

func (p ownerPolicy) Create(ctx context.Context, o client.Object, options ...client.CreateOption) error {
	if owner := metav1.GetControllerOf(o); owner != nil && owner.Kind == "StatefulSet" && owner.UID != p.set {
		return apierrors.NewForbidden(corev1.Resource("pods"), o.GetName(), errors.New("its owner does not exist"))
	}
	return p.Client.Create(ctx, o, options...)
}

func TestRestoreChecksItsPodsWithTheirRealOwner(t *testing.T) {
	l := settledLife(t, 3)
	l.r.Client = ownerPolicy{l.r.Client, one[*appsv1.StatefulSet](l.apiStore, "main").UID}
	op := l.restore(l.withBackup().add(1, nil))
	l.reconcileRestore(restoreTakes)
	l.wantPhase(op, v1alpha1.PhaseCompleted, "")
}
