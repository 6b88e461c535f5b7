package guard

import (
	"fmt"
	"slices"

	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/utils/ptr"

	"github.com/quorate/quorate/api/v1alpha1"
)

// Sizes in bytes.
const (
	// newLogRoom is for the log of the staged data directory, and the first growth of its database.
	newLogRoom = 160 << 20
	// liveLogRoom is for four more segments of a running member's log.
	liveLogRoom = 256 << 20
)

// StagingPlan says whether a restore builds the new data beside the running members.
type StagingPlan struct {
	// Members get the new data. It is empty if the staging is skipped.
	Members []string `json:"members,omitempty"`
	// Reserve is the free space in bytes that the staging leaves to each running member.
	Reserve int64 `json:"reserve,omitempty"`
	// Skipped completes the sentence "The data cannot be staged, because". It is empty if the data can be staged.
	Skipped string `json:"skipped,omitempty"`
}

// PlanStaging decides by an Etcd's status, so that a person's plan and the controller agree. size is that of the
// snapshot's database in bytes. Free space that the status does not report is no obstacle, because each staging
// pod checks its volume.
func PlanStaging(e *v1alpha1.Etcd, order v1alpha1.EtcdOperationSpec, size int64) StagingPlan {
	p := StagingPlan{Reserve: StagingReserve(e.Status.Space)}
	for i := range ptr.Deref(e.Spec.Replicas, 0) {
		p.Members = append(p.Members, fmt.Sprintf("%s-%d", e.Name, i))
	}
	lacking := slices.IndexFunc(p.Members, func(name string) bool {
		return !slices.ContainsFunc(e.Status.Members, func(m v1alpha1.EtcdMember) bool {
			return m.Name == name && m.Healthy && m.Role == v1alpha1.RoleVoter
		})
	})
	var why string
	switch space, needed := e.Status.Space, size+newLogRoom+p.Reserve; {
	case order.Kind != v1alpha1.OperationRestore:
		why = "the operation is not a restore"
	case !meta.IsStatusConditionTrue(e.Status.Conditions, v1alpha1.ConditionQuorate) || len(p.Members) == 0:
		why = "the Etcd has no quorum"
	case e.Status.ScaleOperation != nil:
		why = "the Etcd is being scaled"
	case lacking >= 0:
		why = fmt.Sprintf("member %s is not a healthy voter", p.Members[lacking])
	case len(e.Status.Members) != len(p.Members):
		why = fmt.Sprintf("the cluster has %d members, and spec.replicas is %d", len(e.Status.Members), len(p.Members))
	case len(order.Without) > 0:
		why = "the operation excludes member " + order.Without[0]
	case space.SinglePod:
		why = "a member's PVC has the access mode ReadWriteOncePod"
	case space.Free != nil && space.Free.Value() < needed:
		why = fmt.Sprintf("a member's volume has %d MiB free, and staging needs %d MiB, of which %d MiB are left to the running member",
			space.Free.Value()>>20, needed>>20, p.Reserve>>20)
	default:
		return p
	}
	return StagingPlan{Skipped: why}
}

// StagingReserve returns the free space in bytes that staging leaves to a running member. That is enough for its
// database to grow to the quota, or to be copied once.
func StagingReserve(space v1alpha1.EtcdSpace) int64 {
	if space.Quota == nil {
		return DefaultQuota + liveLogRoom
	}
	return space.Quota.Value() + liveLogRoom
}
