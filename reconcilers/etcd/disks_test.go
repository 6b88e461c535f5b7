package etcd

import (
	"context"
	"errors"
	"slices"
	"testing"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/guard/rejoin"
)

// The controller recognises a lost disk by the agent's sentences, so this test takes them from
// the agent's own verdicts.
func TestDiskByLastWords(t *testing.T) {
	self := rejoin.Self{Name: "main-1", Ordinal: 1, Replicas: 3, ClusterID: 0xc, PeerURLs: []string{"https://main-1.example.com:2380"}}
	for disk, want := range map[rejoin.Disk]v1alpha1.DiskState{
		{State: rejoin.NoWAL}:                                 v1alpha1.DiskEmpty,
		{State: rejoin.UnreadableWAL, Why: "not a WAL"}:       v1alpha1.DiskDamaged,
		{State: rejoin.HasWAL, MemberID: 0xa, ClusterID: 0xd}: v1alpha1.DiskUnknown,
	} {
		words := rejoin.Judge(rejoin.Facts{Self: self, Disk: disk, Live: rejoin.Live{Why: "connection refused"}}).Reason
		if got := diskByLastWords(words); got != want {
			t.Errorf("%q is taken for %s, want %s", words, got, want)
		}
	}
}

func TestDisksAreReportedWithoutQuorum(t *testing.T) {
	o := newDestroyedObjects()
	o.ended(1, 10, "ErrDiskLost: no log")
	o.ended(2, 10, "ErrDiskLost: no log")
	o.etcd.Status.Members = []v1alpha1.EtcdMember{
		{Name: "main-0", Role: v1alpha1.RoleVoter}, {Name: "main-1", Role: v1alpha1.RoleVoter}, {Name: "main-2", Role: v1alpha1.RoleVoter},
	}
	c := o.cycle(&Reconciler{Recovery: true})
	c.viewErr = errors.New("no leader")
	// With a canceled context no agent is contacted, so the pods' termination messages decide.
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if err := c.disks(ctx); err != nil {
		t.Fatal(err)
	}
	want := []v1alpha1.MemberDisk{
		{Name: "main-0", State: v1alpha1.DiskUnknown}, {Name: "main-1", State: v1alpha1.DiskEmpty}, {Name: "main-2", State: v1alpha1.DiskEmpty},
	}
	if got := c.etcd.Status.Disks; !slices.Equal(got, want) {
		t.Errorf("status.disks is %v, want %v", got, want)
	}
	if len(c.failures) != 1 || c.failures[0].code != v1alpha1.ErrVolumesLost {
		t.Errorf("failures are %v, want only %s", c.failures, v1alpha1.ErrVolumesLost)
	}
}
