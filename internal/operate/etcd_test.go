package operate

import (
	"slices"
	"strings"
	"testing"
	"time"

	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"sigs.k8s.io/controller-runtime/pkg/client/fake"

	"github.com/quorate/quorate/api/v1alpha1"
)

// The controller ends an operation in one reconcile, and clears status.recovery in the next.
func TestPlanIgnoresAnOperationThatHasEnded(t *testing.T) {
	scheme := runtime.NewScheme()
	if err := v1alpha1.AddToScheme(scheme); err != nil {
		t.Fatal(err)
	}
	for name, tc := range map[string]struct {
		change  func(*v1alpha1.EtcdOperation)
		blocked bool
	}{
		"running":       {func(*v1alpha1.EtcdOperation) {}, true},
		"completed":     {func(op *v1alpha1.EtcdOperation) { op.Status.Phase = v1alpha1.PhaseCompleted }, false},
		"paused":        {func(op *v1alpha1.EtcdOperation) { op.Status.Phase = v1alpha1.PhasePaused }, false},
		"deleted":       {func(op *v1alpha1.EtcdOperation) { op.Name = "other" }, false},
		"created again": {func(op *v1alpha1.EtcdOperation) { op.UID = "2" }, false},
	} {
		t.Run(name, func(t *testing.T) {
			op := &v1alpha1.EtcdOperation{ObjectMeta: metav1.ObjectMeta{Namespace: "shop", Name: "first", UID: "1"}}
			op.Status.Phase = v1alpha1.PhaseRunning
			tc.change(op)
			backup := &v1alpha1.EtcdBackup{ObjectMeta: metav1.ObjectMeta{Namespace: "shop", Name: "daily"}}
			backup.Spec.EtcdRef.Name = "main"
			backup.Status.Snapshots = []v1alpha1.Snapshot{{Name: "etcd-20261226T094545Z.snapshot.age"}}
			e := &v1alpha1.Etcd{ObjectMeta: metav1.ObjectMeta{Namespace: "shop", Name: "main"}}
			e.Spec.Replicas = new(int32(1))
			e.Status = v1alpha1.EtcdStatus{
				ClusterID: "c1", Replicas: 1,
				Members:  []v1alpha1.EtcdMember{{Name: "main-0", Role: v1alpha1.RoleVoter, Healthy: true}},
				Recovery: &v1alpha1.Recovery{Operation: "first", Token: "1", Step: v1alpha1.RecoveryRejoining},
			}

			plan, err := PlanEtcd(t.Context(), fake.NewClientBuilder().WithScheme(scheme).WithObjects(op, backup).Build(), e, EtcdRequest{})
			if err != nil {
				t.Fatal(err)
			}
			if tc.blocked != strings.Contains(plan.Blocked, "EtcdOperation first") || !tc.blocked && plan.Blocked != "" {
				t.Errorf("Blocked = %q, want blocked by the operation: %t", plan.Blocked, tc.blocked)
			}
			if e.Status.Recovery == nil {
				t.Error("the caller's Etcd was changed")
			}
		})
	}
}

func TestPlanSaysHowLongWritesStop(t *testing.T) {
	t.Run("uncompressed", func(t *testing.T) { testWriteStop(t, 8<<30, 0) })
	t.Run("compressed", func(t *testing.T) { testWriteStop(t, 1<<20, 8<<30) })
}

func testWriteStop(t *testing.T, size, uncompressedSize int64) {
	backup := &v1alpha1.EtcdBackup{ObjectMeta: metav1.ObjectMeta{Namespace: "shop", Name: "daily"}}
	backup.Spec.EtcdRef.Name = "main"
	backup.Status.Snapshots = []v1alpha1.Snapshot{{Name: "etcd-20300102T150405Z.snapshot.age", Size: size, UncompressedSize: uncompressedSize}}
	kube := fake.NewClientBuilder().WithScheme(Scheme()).WithObjects(backup).Build()
	for name, c := range map[string]struct {
		free    string
		request EtcdRequest
		want    []string
	}{
		"staged":   {"20Gi", EtcdRequest{}, []string{"While the members keep running", "while writes continue", "are stopped", "start together", "about 80 seconds", "not in place 21m0s after"}},
		"a target": {"20Gi", EtcdRequest{Target: &v1alpha1.RestoreTarget{Latest: true}, WithoutUndo: true}, []string{"is built from EtcdBackup", "While the members keep running", "are stopped", "start together", "about 80 seconds", "not in place 21m0s after"}},
		"no room":  {"8Gi", EtcdRequest{WriteStopDeadline: time.Hour}, []string{"because a member's volume has 8192 MiB free", "while writes continue", "are stopped", "on the volume of main-0", "other members join", "about 2 minutes", "not in place 1h0m0s after"}},
	} {
		e := &v1alpha1.Etcd{ObjectMeta: metav1.ObjectMeta{Namespace: "shop", Name: "main"}}
		e.Spec.Replicas = new(int32(1))
		e.Status = v1alpha1.EtcdStatus{
			ClusterID: "c1", Replicas: 1, Space: v1alpha1.EtcdSpace{Free: new(resource.MustParse(c.free))},
			Members:    []v1alpha1.EtcdMember{{Name: "main-0", Role: v1alpha1.RoleVoter, Healthy: true}},
			Conditions: []metav1.Condition{{Type: v1alpha1.ConditionQuorate, Status: metav1.ConditionTrue}},
		}
		p, err := PlanEtcd(t.Context(), kube, e, c.request)
		if err != nil {
			t.Fatal(err)
		}
		if !slices.EqualFunc(p.Steps, c.want, strings.Contains) || (p.StagingSkipped != "") != (name == "no room") {
			t.Errorf("%s: got the steps %q and the skip reason %q; want %q", name, p.Steps, p.StagingSkipped, c.want)
		}
	}
}

func TestImportedAndDerivedSnapshotsAreRestoredOnlyByName(t *testing.T) {
	const taken, imported, derived = "etcd-20300102T130000Z.snapshot.age", "etcd-20300102T140000Z.snapshot.age", "etcd-20300102T150000Z.snapshot.age"
	backupOf := func(name string, snapshots ...v1alpha1.Snapshot) *v1alpha1.EtcdBackup {
		b := &v1alpha1.EtcdBackup{ObjectMeta: metav1.ObjectMeta{Namespace: "shop", Name: name}}
		if b.Spec.EtcdRef.Name = "main"; snapshots[0].IsTaken() {
			b.Status.Snapshots = snapshots
		} else {
			b.Status.OtherSnapshots = snapshots
		}
		return b
	}
	kube := fake.NewClientBuilder().WithScheme(Scheme()).WithObjects(backupOf("daily", v1alpha1.Snapshot{Name: taken}),
		backupOf("files", v1alpha1.Snapshot{Name: derived, DerivedFrom: taken}, v1alpha1.Snapshot{Name: imported, Imported: true})).Build()
	e := &v1alpha1.Etcd{ObjectMeta: metav1.ObjectMeta{Namespace: "shop", Name: "main"}}
	for _, c := range []struct {
		request EtcdRequest
		want    string
	}{{EtcdRequest{}, taken}, {EtcdRequest{Backup: "files"}, ""}, {EtcdRequest{Snapshot: imported}, imported}, {EtcdRequest{Snapshot: derived}, derived}} {
		if _, got, _, err := chooseSnapshot(t.Context(), kube, e, c.request); got.Name != c.want || (err != nil) != (c.want == "") {
			t.Errorf("%+v: got %q, %v; want %q", c.request, got.Name, err, c.want)
		}
	}
}
