package etcd

import (
	"context"
	"errors"
	"slices"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/fake"

	"github.com/quorate/quorate/api/v1alpha1"
)

func readerOf(t *testing.T, backups ...client.Object) client.Client {
	scheme := runtime.NewScheme()
	noError(t, v1alpha1.AddToScheme(scheme))
	return fake.NewClientBuilder().WithScheme(scheme).WithObjects(backups...).Build()
}

func TestRecordingsAreReadOnceNoDiskHasData(t *testing.T) {
	for of, want := range map[string]bool{"main": true, "other": false} {
		o := newDestroyedObjects()
		for i := range 3 {
			o.ended(i, 10, lostDiskReason)
		}
		o.etcd.Status.Members = []v1alpha1.EtcdMember{
			{Name: "main-0", Role: v1alpha1.RoleVoter}, {Name: "main-1", Role: v1alpha1.RoleVoter}, {Name: "main-2", Role: v1alpha1.RoleVoter},
		}
		b, at := &v1alpha1.EtcdBackup{ObjectMeta: metav1.ObjectMeta{Namespace: o.etcd.Namespace, Name: "hourly"}}, metav1.NewTime(destroyedAt)
		b.Spec.EtcdRef.Name = of
		b.Status.Continuous = &v1alpha1.ContinuousStatus{Ranges: []v1alpha1.RestorableRange{{From: at, To: at, FromRevision: 1, ToRevision: 7}}}
		f := o.features(&Reconciler{Recovery: true, Live: readerOf(t, b)})
		f.state.ViewErr = errors.New("no leader")
		ctx, cancel := context.WithCancel(t.Context())
		cancel() // No agent is contacted.
		if noError(t, f.volumes.RecordDisks(ctx)); (len(f.state.RestoreFlags) > 0) != want {
			t.Errorf("with a backup of %s, the flags are %q", of, f.state.RestoreFlags)
		}
		f.volumes.Live = fake.NewClientBuilder().Build() // Its scheme has no EtcdBackups.
		noError(t, f.volumes.RecordDisks(ctx))
		if !slices.Contains(f.state.RestoreFlags, "--latest") {
			t.Errorf("without a list of the backups, the flags are %q", f.state.RestoreFlags)
		}
	}
}

func TestDisksAreReportedWithoutQuorum(t *testing.T) {
	o := newDestroyedObjects()
	o.ended(1, 10, lostDiskReason)
	o.ended(2, 10, lostDiskReason)
	o.etcd.Status.Members = []v1alpha1.EtcdMember{
		{Name: "main-0", Role: v1alpha1.RoleVoter}, {Name: "main-1", Role: v1alpha1.RoleVoter}, {Name: "main-2", Role: v1alpha1.RoleVoter},
	}
	f := o.features(&Reconciler{Recovery: true, Live: readerOf(t)})
	f.state.ViewErr = errors.New("no leader")
	// With a canceled context no agent is contacted, so the pods' termination messages decide.
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if err := f.volumes.RecordDisks(ctx); err != nil {
		t.Fatal(err)
	}
	want := []v1alpha1.MemberDisk{
		{Name: "main-0", State: v1alpha1.DiskUnknown}, {Name: "main-1", State: v1alpha1.DiskEmpty}, {Name: "main-2", State: v1alpha1.DiskEmpty},
	}
	if got := f.state.Etcd.Status.Disks; !slices.Equal(got, want) {
		t.Errorf("status.disks is %v, want %v", got, want)
	}
	if len(f.out.Failures) != 1 || f.out.Failures[0].Code != v1alpha1.ErrVolumesLost {
		t.Fatalf("failures are %v, want only %s", f.out.Failures, v1alpha1.ErrVolumesLost)
	}
	const message = "The data of main-1, main-2 is lost, so the cluster cannot regain its quorum. " +
		"All writes fail, and a recovery may lose the latest ones. " +
		"(1) A recovery needs the pods of main-0 to run, and their agents to be reachable on port 8081. " +
		"(2) As a last resort, recover from the surviving members. Run this command, " +
		"which shows its plan first: quorate restore etcd main -n plant --recover-quorum --override --follow"
	if got := f.out.Failures[0].Message; got != message {
		t.Errorf("got %q, want %q", got, message)
	}
}
