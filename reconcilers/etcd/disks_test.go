package etcd

import (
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
