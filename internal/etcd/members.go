package etcd

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/guard"
)

// StatusOf lists members as a status has them, sorted by name, and so many at the most.
func StatusOf(members []guard.Member, most int) []v1alpha1.EtcdMember {
	var out []v1alpha1.EtcdMember
	for _, m := range members {
		role := v1alpha1.RoleVoter
		if m.Learner {
			role = v1alpha1.RoleLearner
		}
		out = append(out, v1alpha1.EtcdMember{
			Name: m.Name, ID: FormatID(m.ID), Role: role, Started: m.Started, Leader: m.Leader, Healthy: m.Healthy,
			Version: v1alpha1.Release(guard.ReleaseOf(m.Version).String()), DatabaseSize: m.DatabaseSize,
		})
	}
	slices.SortFunc(out, func(a, b v1alpha1.EtcdMember) int {
		return strings.Compare(a.Name+"/"+string(a.ID), b.Name+"/"+string(b.ID))
	})
	return out[:min(len(out), most)]
}

// Continued completes a list of members from the one that a status had before. A member that is
// silent keeps its version and size, and one that stays unhealthy keeps the time. A size that has
// hardly changed stays too, or the status would be written at each look.
func Continued(members, before []v1alpha1.EtcdMember, now metav1.Time) []v1alpha1.EtcdMember {
	for i := range members {
		m, was := &members[i], v1alpha1.EtcdMember{}
		if at := slices.IndexFunc(before, func(b v1alpha1.EtcdMember) bool { return b.ID == m.ID }); at >= 0 {
			was = before[at]
		}
		m.Version = cmp.Or(m.Version, was.Version)
		change := max(m.DatabaseSize-was.DatabaseSize, was.DatabaseSize-m.DatabaseSize)
		if m.DatabaseSize == 0 || was.DatabaseSize > 0 && change <= max(1<<20, was.DatabaseSize/20) {
			m.DatabaseSize = was.DatabaseSize
		}
		if !m.Healthy {
			m.UnhealthySince = cmp.Or(was.UnhealthySince, now.Rfc3339Copy())
		}
	}
	return members
}

// Unheard is a status's list of members once etcd gives none any more.
func Unheard(before []v1alpha1.EtcdMember, now metav1.Time) []v1alpha1.EtcdMember {
	members := slices.Clone(before)
	for i := range members {
		members[i].Healthy, members[i].Leader = false, false
	}
	return Continued(members, before, now)
}

// RoundSize rounds up to MiB, and keeps the previous size if it is within 5%, so that not every reconcile writes the status.
func RoundSize(size int64, previous *resource.Quantity) *resource.Quantity {
	size = (size + 1<<20 - 1) >> 20 << 20
	if previous != nil && max(size-previous.Value(), previous.Value()-size) <= previous.Value()/20 {
		return previous
	}
	return resource.NewQuantity(size, resource.BinarySI)
}

// FormatID returns a member or cluster ID as the API has it.
func FormatID(id uint64) v1alpha1.HexID { return v1alpha1.HexID(strconv.FormatUint(id, 16)) }

// ParseID is the inverse of FormatID. An empty ID is 0.
func ParseID(id v1alpha1.HexID) (uint64, error) {
	if id == "" {
		return 0, nil
	}
	n, err := strconv.ParseUint(string(id), 16, 64)
	if err != nil {
		return 0, fmt.Errorf("parse ID %q: %w", id, err)
	}
	return n, nil
}
