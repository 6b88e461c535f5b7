package operate

import (
	"strings"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"sigs.k8s.io/controller-runtime/pkg/client/fake"

	"github.com/quorate/quorate/api/v1alpha1"
)

func TestPlanNamesTheWayThatLosesLeast(t *testing.T) {
	const command = "quorate restore etcd main -n shop --recover-quorum --without main-1 --without main-2 --override --follow"
	scheme := runtime.NewScheme()
	if err := v1alpha1.AddToScheme(scheme); err != nil {
		t.Fatal(err)
	}
	backup := &v1alpha1.EtcdBackup{ObjectMeta: metav1.ObjectMeta{Namespace: "shop", Name: "daily"}}
	backup.Spec.EtcdRef.Name, backup.Status.Snapshots = "main", []v1alpha1.Snapshot{{Name: "etcd-20300102T150405Z.snapshot.age"}}
	e := &v1alpha1.Etcd{ObjectMeta: metav1.ObjectMeta{Namespace: "shop", Name: "main"}, Spec: v1alpha1.EtcdSpec{Replicas: new(int32(3))}}
	e.Status = v1alpha1.EtcdStatus{ClusterID: "c1", RecoveryCommand: command, Disks: []v1alpha1.MemberDisk{
		{Name: "main-0", State: v1alpha1.DiskLog}, {Name: "main-1", State: v1alpha1.DiskUnknown}, {Name: "main-2", State: v1alpha1.DiskUnknown},
	}}
	both := []string{"main-1", "main-2"}
	for name, c := range map[string]struct {
		request EtcdRequest
		advises bool
	}{
		"a recovery that excludes too few members": {EtcdRequest{RecoverQuorum: true, Without: both[:1]}, true},
		"a restore while a member has its data":    {EtcdRequest{Without: both}, true},
		"the advised recovery":                     {EtcdRequest{RecoverQuorum: true, Without: both}, false},
	} {
		p, err := PlanEtcd(t.Context(), fake.NewClientBuilder().WithScheme(scheme).WithObjects(backup).Build(), e, c.request)
		if err != nil {
			t.Fatal(err)
		}
		var text strings.Builder
		if err := p.WriteText(&text); err != nil || strings.Contains(text.String(), " "+command+"\n") != c.advises {
			t.Errorf("%s: %v\n%s", name, err, &text)
		}
	}
}

// The surviving member may have been down for longer than the recording.
func TestPlanWeighsTheRecordingAgainstTheSurvivor(t *testing.T) {
	status := v1alpha1.EtcdStatus{RecoveryCommand: "quorate restore etcd main --recover-quorum", Disks: []v1alpha1.MemberDisk{
		{Name: "main-0", State: v1alpha1.DiskLog}, {Name: "main-1", State: v1alpha1.DiskEmpty}, {Name: "main-2", State: v1alpha1.DiskEmpty},
	}}
	for want, request := range map[string]EtcdRequest{
		"up to 2030-01-02T08:00:00Z (revision 800). If it is ahead of main-0, the recovery is paused": {RecoverQuorum: true},

		"A surviving member may have later writes": {Target: &v1alpha1.RestoreTarget{Latest: true}},
	} {
		if p := planWithRecording(t, status, request); p.Instead != "" || !strings.Contains(strings.Join(p.Lost, " "), want) {
			t.Errorf("got %+v, want %q and no other command", p, want)
		}
	}
}
