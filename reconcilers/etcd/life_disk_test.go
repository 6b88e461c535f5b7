package etcd

import (
	"strings"
	"testing"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	"k8s.io/utils/ptr"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/guard"
	"github.com/quorate/quorate/internal/testing/edits"
)

func settledLife(t *testing.T, replicas int32) *life {
	t.Helper()
	l := newLife(t, 1, v1alpha1.EtcdSpec{Replicas: &replicas, Storage: v1alpha1.StorageSpec{Size: new(resource.MustParse("1Gi"))}})
	if broken := l.settle(); broken != "" {
		t.Fatal(broken)
	}
	return l
}

// A disk that is emptied under its running pod is found by the next pod's agent, and the
// member is replaced. Where nobody can do without it, status says what is lost.
func TestDiskEmptiedUnderItsPod(t *testing.T) {
	l := settledLife(t, 3)
	old := l.seat(1).ID
	*l.diskOf(1) = played{}
	if broken := l.settle(); broken != "" || l.seat(1).ID == old {
		t.Errorf("%s; main-1 is %x and was %x\n%s\n%s", broken, l.seat(1).ID, old, strings.Join(l.story, "\n"), edits.Says(l.etcd().Status))
	}
	l = settledLife(t, 1)
	*l.diskOf(0) = played{}
	for range waits {
		l.pass()
	}
	errors := l.etcd().Status.LastErrors
	if len(errors) != 1 || !strings.Contains(errors[0].Description, "this disk is empty and cluster") || !strings.Contains(errors[0].Description, "restore the cluster from a backup") {
		t.Errorf("%+v", errors)
	}
}

// A member whose disk is an old copy never starts again. lastErrors have etcd's own words
// and a command; who follows it gets a new member.
func TestOldCopyOfADisk(t *testing.T) {
	l := settledLife(t, 3)
	l.diskOf(1).stale = true
	for range waits {
		l.pass()
	}
	errors := l.etcd().Status.LastErrors
	const command = "kubectl delete -n plant pvc/data-main-1 pod/main-1"
	if len(errors) != 1 || !strings.Contains(errors[0].Description, "tocommit(9) is out of range") || !strings.HasSuffix(errors[0].Description, command) {
		t.Fatalf("%+v", errors)
	}
	for _, err := range []error{l.apiStore.Delete(t.Context(), l.claim(1)), l.apiStore.Delete(t.Context(), one[*corev1.Pod](l.apiStore, "main-1"))} {
		if err != nil {
			t.Fatal(err)
		}
	}
	if broken := l.settle(); broken != "" || len(l.lacking()) > 0 {
		t.Errorf("%s %v\n%s\n%s", broken, l.lacking(), strings.Join(l.story, "\n"), edits.Says(l.etcd().Status))
	}
}

// The etcd of a member that somebody removes from a cluster that others have joined ends
// again and again. Its disk has nothing to do with it, and its pod stays.
func TestMemberTakenAwayIsLeftAlone(t *testing.T) {
	l := settledLife(t, 3)
	for i, name := range []string{"moved-0", "moved-1", "moved-2"} {
		l.strangers = append(l.strangers, guard.Member{ID: uint64(i + 1), Name: name, PeerURLs: []string{"http://" + name}, Started: true, Healthy: true})
	}
	l.pass()
	before := one[*corev1.Pod](l.apiStore, "main-1").CreationTimestamp
	if err := (livingEtcd{l: l, reached: true}).Remove(t.Context(), l.seat(1).ID); err != nil {
		t.Fatal(err)
	}
	for range waits {
		l.pass()
	}
	if now := one[*corev1.Pod](l.apiStore, "main-1").CreationTimestamp; !now.Equal(&before) || !strings.Contains(edits.Says(l.etcd().Status), "is not replaced because the cluster is shared") {
		t.Errorf("the pod of %s was replaced at %s\n%s\n%s", before, now, strings.Join(l.story, "\n"), edits.Says(l.etcd().Status))
	}
}

// A scale-in takes the destructive action of every reconcile. That must not delay the new PVC
// template beyond the point where the Etcd reports that everything is done.
func TestPVCTemplateChangesDuringAScaleIn(t *testing.T) {
	l := settledLife(t, 3)
	l.mustChange(newGate(t), edits.Class(edits.OtherClass), edits.Replicas(1))
	l.pass()
	for i := 0; i < longest && l.etcd().Status.ScaleOperation != nil; i++ {
		l.pass()
	}
	set := one[*appsv1.StatefulSet](l.apiStore, "main")
	if *set.Spec.Replicas != 1 || ptr.Deref(set.Spec.VolumeClaimTemplates[0].Spec.StorageClassName, "") != edits.OtherClass {
		l.fatal("the StatefulSet is out of date after the scale-in")
	}
}
