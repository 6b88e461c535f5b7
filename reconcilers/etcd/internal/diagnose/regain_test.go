package diagnose

import (
	"fmt"
	"testing"

	"github.com/quorate/quorate/api/v1alpha1"
)

// Advice to recover a cluster that can regain its quorum would cost its last writes.
func TestBareMajorityCanRegainTheQuorum(t *testing.T) {
	for voters := 1; voters <= 5; voters++ {
		for intact := range voters + 1 {
			e := &v1alpha1.Etcd{}
			for i := range voters {
				disk := v1alpha1.MemberDisk{Name: fmt.Sprint("main-", i), State: v1alpha1.DiskEmpty}
				if i < intact {
					disk.State = v1alpha1.DiskLog
				}
				e.Status.Disks = append(e.Status.Disks, disk)
			}
			if got := canRegainQuorum(e, v1alpha1.EtcdOperationSpec{}); got != (2*intact > voters) {
				t.Errorf("%d of %d volumes are intact: got %t", intact, voters, got)
			}
		}
	}
}
