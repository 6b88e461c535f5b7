package etcd

import (
	"context"
	"errors"
	"strings"
	"testing"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/internal/snapshot"
	"github.com/quorate/quorate/internal/testing/edits"
)

// recreate brings the Etcd back as a backup tool does: with a new UID and no status, and without
// owners on its objects.
func (l *life) recreate(change func(*v1alpha1.EtcdSpec)) {
	old := l.etcd()
	for _, o := range l.apiStore.objects {
		o.SetOwnerReferences(nil)
	}
	e := &v1alpha1.Etcd{ObjectMeta: metav1.ObjectMeta{Namespace: "plant", Name: "main", Generation: 1, Finalizers: old.Finalizers}, Spec: old.Spec}
	change(&e.Spec)
	put(l.apiStore, e)
}

func (l *life) drop(o client.Object) { delete(l.apiStore.objects, keyOf(o, o.GetName())) }

func TestOrphanedObjectsAreAdopted(t *testing.T) {
	for name, lose := range map[string]func(*life, *v1alpha1.EtcdSpec){
		"all objects":        func(*life, *v1alpha1.EtcdSpec) {},
		"no StatefulSet yet": func(l *life, _ *v1alpha1.EtcdSpec) { l.drop(one[*appsv1.StatefulSet](l.apiStore, "main")) },
		"by adoptClusterID": func(l *life, s *v1alpha1.EtcdSpec) {
			l.drop(one[*corev1.ConfigMap](l.apiStore, "main-guard"))
			s.Storage.AdoptClusterID = v1alpha1.HexID(l.cluster.String())
		},
	} {
		t.Run(name, func(t *testing.T) {
			l := settledLife(t, 3)
			l.edit(func(s *v1alpha1.EtcdSpec) { s.Etcd.Version = "3.7.3" })
			l.passFor(5 * time.Minute)
			before, check := l.etcd().Status, l.unchanged(0, 1, 2)
			l.recreate(func(s *v1alpha1.EtcdSpec) { s.Etcd.Version = ""; lose(l, s) })
			l.passFor(5 * time.Minute)
			l.wantReady()
			if after := l.etcd().Status; after.ClusterID != before.ClusterID || after.Version != "3.7.3" || !metav1.IsControlledBy(one[*corev1.Service](l.apiStore, "main"), l.etcd()) {
				t.Errorf("the status is %+v", after)
			}
			if name != "by adoptClusterID" { // Only the ConfigMap has etcd's options.
				check()
			}
		})
	}
}

func TestUnverifiedOrphansAreLeftAlone(t *testing.T) {
	for name, harm := range map[string]func(*life){
		"a disk of another cluster": func(l *life) { l.diskOf(1).cluster = 0xbad },
		"no ConfigMap":              func(l *life) { l.drop(one[*corev1.ConfigMap](l.apiStore, "main-guard")) },
	} {
		t.Run(name, func(t *testing.T) {
			l := settledLife(t, 3)
			harm(l)
			l.recreate(func(*v1alpha1.EtcdSpec) {})
			before := l.apiStore.shape()
			l.reconcileOnly(3)
			if l.wantStatus("ERR_ORPHANED_RESOURCE", "spec.storage.adoptClusterID"); l.apiStore.shape() != before {
				t.Error("an object was changed")
			}
		})
	}
}

func TestForeignStatefulSetIsNamedAndDoesNotBlockDeletion(t *testing.T) {
	l := newLife(t, 1, v1alpha1.EtcdSpec{Replicas: new(int32(3))})
	put(l.apiStore, &appsv1.StatefulSet{ObjectMeta: metav1.ObjectMeta{Namespace: "plant", Name: "main"}})
	l.reconcileOnly(1)
	l.wantStatus("ERR_FOREIGN_RESOURCE: StatefulSet main")
	l.etcd().Finalizers = []string{v1alpha1.FinalizerEtcd}
	l.mustDelete(l.etcd())
	if l.reconcileOnly(1); len(l.etcd().Finalizers) > 0 {
		t.Error("the Etcd keeps its finalizer")
	}
}

// failingLists refuses every list.
type failingLists struct{ client.Client }

func (failingLists) List(context.Context, client.ObjectList, ...client.ListOption) error {
	return errors.New("forbidden")
}

func TestFailedReconcileWritesAStatus(t *testing.T) {
	l := settledLife(t, 3)
	l.r.Client = failingLists{l.apiStore}
	l.pass()
	l.wantStatus("ERR_RECONCILE", "list the pods: forbidden")
	if status := l.etcd().Status; l.isReady() || !meta.IsStatusConditionTrue(status.Conditions, v1alpha1.ConditionQuorate) || !status.Members[0].Healthy {
		l.fatal("want Ready to be False, and what was last seen of the members")
	}
	l.r.Client = l.apiStore
	l.pass()
	l.wantReady()
}

func TestPausedEtcd(t *testing.T) {
	l := settledLife(t, 3)
	name := l.withBackup().add(1, nil)
	l.edit(func(s *v1alpha1.EtcdSpec) { s.Paused, s.Replicas, s.Etcd.Version = true, new(int32(5)), "3.6.17" })
	l.diskOf(1).damaged = true
	check, set := l.unchanged(0, 1, 2), one[*appsv1.StatefulSet](l.apiStore, "main").ResourceVersion
	op := l.restore(name)
	l.passFor(3 * deadline)
	check()
	l.wantStatus("Paused: ")
	l.wantPhase(op, v1alpha1.PhasePaused, "spec.paused")
	if e := l.etcd(); e.Status.ObservedGeneration != e.Generation || e.Status.Members[1].Healthy || one[*appsv1.StatefulSet](l.apiStore, "main").ResourceVersion != set {
		l.fatal("want a current status and an unchanged StatefulSet")
	}
	l.edit(func(s *v1alpha1.EtcdSpec) { s.Paused = false })
	if l.passFor(3 * deadline); len(l.lacking()) > 0 || strings.Contains(edits.Says(l.etcd().Status), "Paused") {
		l.fatal("the Etcd has not caught up")
	}
}

func TestPausingLetsARestoreAndADeletionFinish(t *testing.T) {
	l := settledLife(t, 3)
	op := l.restore(l.withBackup().add(1, nil))
	for i := 0; i < waits && op.Status.Phase != v1alpha1.PhaseRunning; i++ {
		l.pass()
	}
	l.edit(func(s *v1alpha1.EtcdSpec) { s.Paused = true })
	l.reconcileRestore(restoreTakes)
	l.wantPhase(op, v1alpha1.PhaseCompleted, "")
	l.mustDelete(l.etcd())
	if l.reconcileOnly(1); len(l.etcd().Finalizers) > 0 {
		t.Error("the Etcd keeps its finalizer")
	}
}

// An operation that was refused still names the current cluster, and its copy has no status.
func TestRecreatedOperationDoesNotRun(t *testing.T) {
	l := settledLife(t, 3)
	b := l.withBackup()
	op := l.restore(v1alpha1.SnapshotName(snapshot.SnapshotName(destroyedAt.Add(-time.Hour))))
	l.pass()
	l.wantPhase(op, v1alpha1.PhasePaused, "is missing")
	b.add(1, nil)
	op.UID, op.Status = "", v1alpha1.EtcdOperationStatus{}
	put(l.apiStore, op)
	l.reconcileRestore(time.Minute)
	l.wantPhase(op, v1alpha1.PhasePaused, "is a copy")
}

// Argo CD can track objects by app.kubernetes.io/instance, and would then prune the PVCs.
func TestPVCsAreProtectedFromArgoCD(t *testing.T) {
	for _, pvc := range all[*corev1.PersistentVolumeClaim](settledLife(t, 3).apiStore) {
		if pvc.Annotations["argocd.argoproj.io/sync-options"] != "Prune=false,Delete=false" || pvc.Annotations["argocd.argoproj.io/compare-options"] != "IgnoreExtraneous" {
			t.Errorf("%s has the annotations %v", pvc.Name, pvc.Annotations)
		}
	}
}
