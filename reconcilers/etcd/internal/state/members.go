package state

import (
	"slices"
	"time"

	"go.etcd.io/etcd/api/v3/etcdserverpb"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/guard"
	"github.com/quorate/quorate/internal/base/conditions"
	etcdclient "github.com/quorate/quorate/internal/etcd"
	"github.com/quorate/quorate/reconcilers/etcd/internal/render"
)

// MaxMembers is the most that status.members can hold.
const MaxMembers = 20

// Member returns the member of an ordinal from the member list.
func (s *Observed) Member(ordinal int) (_ guard.Member, listed bool) {
	if s.View != nil {
		if found := guard.OwnMembers(s.View.Members, []guard.Own{render.Slot(s.Names, ordinal)}); len(found) > 0 {
			return found[0], true
		}
	}
	return guard.Member{}, false
}

// OwnMembers returns the listed members of this Etcd, from an ordinal upwards.
func (s *Observed) OwnMembers(from int) []guard.Member {
	if s.View == nil {
		return nil
	}
	return guard.OwnMembers(s.View.Members, s.Names.Slots(render.MaxOrdinals)[min(from, render.MaxOrdinals):])
}

// ForeignMembers returns the listed members that do not belong to this Etcd.
func (s *Observed) ForeignMembers() []guard.Member {
	if s.View == nil {
		return nil
	}
	own := s.OwnMembers(0)
	return slices.DeleteFunc(slices.Clone(s.View.Members), func(m guard.Member) bool { return includes(own, m) })
}

func includes(members []guard.Member, m guard.Member) bool {
	return slices.ContainsFunc(members, func(other guard.Member) bool { return other.ID == m.ID })
}

// Leader returns the leader, or any healthy voter while no member reports being the leader. It needs a View.
func (s *Observed) Leader() (out guard.Member) {
	for _, m := range s.View.Members {
		if m.Leader || m.Healthy && !m.Learner && !out.Leader {
			out = m
		}
	}
	return out
}

// VoterURLs returns the client URLs of the healthy voters, except the given ones. It needs a View.
func (s *Observed) VoterURLs(except ...guard.Member) (urls []string) {
	for _, m := range s.View.Members {
		if !includes(except, m) && !m.Learner && m.Healthy {
			urls = append(urls, s.View.ClientURLs[m.ID]...)
		}
	}
	return urls
}

// IsVoter uses the member list, or status.members while there is none.
func (s *Observed) IsVoter(ordinal int) bool {
	if s.View != nil {
		m, listed := s.Member(ordinal)
		return listed && !m.Learner
	}
	return slices.ContainsFunc(guard.MembersWithoutForeign(s.Etcd), func(m v1alpha1.EtcdMember) bool {
		return m.Name == s.Names.Pod(ordinal) && m.Role == v1alpha1.RoleVoter
	})
}

// IsCorrupt reports whether a member's data differs from that of a majority, or from the chosen data.
func (s *Observed) IsCorrupt(m guard.Member) bool {
	return slices.Contains(s.Etcd.Status.Repair.CorruptMembers, etcdclient.FormatID(m.ID))
}

// UnhealthySince returns when an unhealthy member was first seen unhealthy, which may be now.
func (s *Observed) UnhealthySince(m guard.Member) time.Time {
	for _, known := range s.Etcd.Status.Members {
		if known.ID == etcdclient.FormatID(m.ID) && !known.UnhealthySince.IsZero() {
			return known.UnhealthySince.Time
		}
	}
	return s.Clock.Now()
}

// Alarmed returns the IDs of the members that have raised an alarm, including removed ones. It needs a View.
func (s *Observed) Alarmed(alarm etcdserverpb.AlarmType) (ids []uint64) {
	for id, alarms := range s.View.Alarms {
		if slices.Contains(alarms, alarm.String()) {
			ids = append(ids, id)
		}
	}
	return ids
}

// CanSpare reports whether the other members keep the quorum without the member of an ordinal.
func (s *Observed) CanSpare(ordinal int) bool {
	m, listed := s.Member(ordinal)
	return listed && guard.MayRemove(s.View.Members, m.ID).Safe
}

// StoppingPod names a terminating pod whose member is still healthy, or is empty. The quorum cannot
// count on that member.
func (s *Observed) StoppingPod() string {
	for i := range render.MaxOrdinals {
		if pod := s.Pod(i); pod != nil && pod.DeletionTimestamp != nil && pod.DeletionTimestamp.After(s.Clock.Now()) {
			if m, _ := s.Member(i); m.Healthy {
				return pod.Name
			}
		}
	}
	return ""
}

// Running returns the releases of the cluster and its members, from the member list or else from the status.
func (s *Observed) Running() guard.Running {
	r := guard.Running{Cluster: guard.ReleaseOf(string(s.Etcd.Status.ClusterVersion))}
	members := s.Etcd.Status.Members
	if s.View != nil {
		if live := guard.ReleaseOf(s.View.ClusterVersion); live.Known() {
			r.Cluster = live
		}
		members = etcdclient.Continued(etcdclient.StatusOf(s.View.Members, MaxMembers), members, metav1.Time{})
	}
	for _, m := range members {
		if release := guard.ReleaseOf(string(m.Version)); release.Known() {
			r.Members = append(r.Members, release)
		}
	}
	return r
}

// IsDownButReady reports whether the member list has a pod's member as unhealthy although the pod counts as available,
// as it does for a while after its node has failed.
func (s *Observed) IsDownButReady(pod *corev1.Pod) bool {
	m, isListed := s.memberOf(pod)
	return isListed && !m.Healthy && conditions.IsPodAvailable(pod)
}

// IsHealthyButUnready reports whether a pod is not ready although its voter is healthy, as when its kubelet is silent.
func (s *Observed) IsHealthyButUnready(pod *corev1.Pod) bool {
	m, isListed := s.memberOf(pod)
	return isListed && m.Healthy && !m.Learner && pod.DeletionTimestamp.IsZero() && !conditions.IsPodReady(pod)
}

func (s *Observed) memberOf(pod *corev1.Pod) (_ guard.Member, isListed bool) {
	ordinal, isOwn := s.Names.Ordinal(pod.Name)
	if !isOwn {
		return guard.Member{}, false
	}
	return s.Member(ordinal)
}
