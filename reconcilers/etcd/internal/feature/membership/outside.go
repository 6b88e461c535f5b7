package membership

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/guard"
	"github.com/quorate/quorate/internal/base/conditions"
	"github.com/quorate/quorate/reconcilers/etcd/internal/diagnose"
	"github.com/quorate/quorate/reconcilers/etcd/internal/render"
	"github.com/quorate/quorate/reconcilers/etcd/internal/state"
)

// maxAdditionalURLs is what the API allows for one member.
const maxAdditionalURLs = 4

// SyncPeerURLs makes the members advertise spec.etcd.additionalAdvertisePeerURLs, one member at a time. A member always
// keeps the URL of its pod, which identifies it, and which the Etcd's own members fall back to if a load balancer fails.
func (r *Reconciler) SyncPeerURLs(ctx context.Context) error {
	s := r.State
	if s.View == nil || !s.Names.HasAdditionalPeerURLs() {
		return nil
	}
	r.Out.Status.AdditionalPeerURLs = advertisedURLs(s, -1, nil)
	if r.Act.HasActed() || r.Out.ChangesHeld {
		return nil
	}
	r.reportBrokenLink(ctx)
	for i := 0; i < s.Replicas() && !r.Act.HasActed(); i++ {
		if err := r.syncPeerURLsOf(ctx, i); err != nil {
			return err
		}
	}
	return nil
}

// advertisedURLs returns status.additionalPeerURLs as it will be once the member of an ordinal has these URLs.
func advertisedURLs(s *state.Observed, ordinal int, changed []string) (out []v1alpha1.MemberPeerURLs) {
	for i := range render.MaxOrdinals {
		m, _ := s.Member(i)
		if i == ordinal {
			m.PeerURLs = changed
		}
		entry := v1alpha1.MemberPeerURLs{MemberName: s.Names.Pod(i)}
		for _, u := range s.Names.WithoutPeerURL(entry.MemberName, m.PeerURLs) {
			if strings.HasPrefix(u, "https://") && len(entry.URLs) < maxAdditionalURLs {
				entry.URLs = append(entry.URLs, v1alpha1.URL(u))
			}
		}
		if len(entry.URLs) > 0 && !m.Learner {
			out = append(out, entry)
		}
	}
	return out
}

func containsAll(list, wanted []string) bool {
	return !slices.ContainsFunc(wanted, func(u string) bool { return !slices.Contains(list, u) })
}

func (r *Reconciler) syncPeerURLsOf(ctx context.Context, ordinal int) error {
	s, name := r.State, r.State.Names.Pod(ordinal)
	m, listed := s.Member(ordinal)
	current, wanted, hasOthers := s.Names.WithoutPeerURL(name, m.PeerURLs), s.Names.AdditionalPeerURLs(name), len(s.ForeignMembers()) > 0
	switch {
	case !listed || slices.Equal(current, wanted) || m.Learner && !hasOthers:
		return nil
	case m.Learner: // It joins again, so that its agent checks the new URLs first.
		return r.removeLost(ctx, m, "its peer URLs have changed")
	case hasOthers && !containsAll(wanted, current):
		r.failPeerURLs("Member %s keeps its additional peer URLs while the cluster has members of others. "+
			"Put them back into spec.etcd.additionalAdvertisePeerURLs: %s.", name, conditions.List(current, maxAdditionalURLs))
		return nil
	case containsAll(current, wanted):
	case r.Out.Rolling || !m.Healthy: // Only a restarted member accepts connections through a load balancer.
		return nil
	default:
		report, err := r.Remote.PeersReport(ctx, ordinal)
		if err != nil {
			report.Unverified = "its agent does not respond (" + diagnose.CallFailure(err.Error()) + ")"
		}
		if !containsAll(report.Verified, wanted) {
			r.failPeerURLs("Member %s does not advertise its additional peer URLs yet: %.400s. "+
				"Each URL must lead to the peer port of that pod only.",
				name, cmp.Or(report.Unverified, "its agent has not received them"))
			return nil
		}
	}
	return r.setPeerURLs(ctx, ordinal, m, wanted)
}

func (r *Reconciler) setPeerURLs(ctx context.Context, ordinal int, m guard.Member, additional []string) error {
	s := r.State
	action, err := r.Act.Begin(ctx)
	if action == nil {
		return err
	}
	// The status has the old and the new URLs first, so that none is forgotten if the spec loses the field meanwhile.
	r.Out.Status.AdditionalPeerURLs = advertisedURLs(s, ordinal, slices.Concat(m.PeerURLs, additional))
	if err := r.Out.WriteStatus(ctx); err != nil {
		return err
	}
	urls := append(s.Names.PeerURLs(s.Names.Pod(ordinal)), additional...)
	if err := action.SetPeerURLs(ctx, m, urls); err != nil {
		r.failPeerURLs("Cannot change the peer URLs of member %s: %s. Quorate will retry.", m.Label(), diagnose.CallFailure(err.Error()))
		return nil
	}
	r.Out.Status.AdditionalPeerURLs = advertisedURLs(s, ordinal, urls)
	r.Out.Inform(v1alpha1.EventPeerURLsChanged, fmt.Sprintf("Member %s now advertises %s.", m.Label(), strings.Join(urls, ", ")))
	r.Out.SetRolling("Changing the members' peer URLs.")
	r.Out.AgainWithin(state.RequeueImmediate)
	return nil
}

// reportBrokenLink is for the side that keeps the quorum. Its own members are healthy, so nothing else would show the problem.
func (r *Reconciler) reportBrokenLink(ctx context.Context) {
	reached := r.Remote.ReachedVoters(ctx)
	var unreached []guard.Member
	for _, m := range r.State.ForeignMembers() {
		if isReached, isChecked := reached[m.ID]; isChecked && !isReached {
			unreached = append(unreached, m)
		}
	}
	if len(unreached) > 0 {
		r.failPeerURLs("This Etcd's members cannot reach %s. %s If those members are gone for good, remove them with etcdctl member remove.",
			describeMembers(unreached), diagnose.CheckLink)
	}
}

func (r *Reconciler) failPeerURLs(format string, args ...any) {
	r.Out.FailAndRetry(state.RequeueBlocked, v1alpha1.ErrPeerURLs, fmt.Sprintf(format, args...))
}

// hasNamesake reports whether a source member in another Kubernetes cluster has the DNS name of one of this Etcd's pods.
// Here that name leads to the wrong member. A member of an Etcd that was recreated has its additional URLs instead.
func hasNamesake(s *state.Observed, members []guard.Member) bool {
	return slices.ContainsFunc(members, func(m guard.Member) bool {
		if !s.Names.HasAdditionalPeerURLs() && len(m.PeerURLs) < 2 {
			return false
		}
		isSource := slices.ContainsFunc(s.JoiningSource().Members, func(b v1alpha1.BootstrapMember) bool { return b.Name == m.Name })
		hasOwnURL := slices.ContainsFunc(s.Names.AdditionalPeerURLs(m.Name), func(u string) bool { return slices.Contains(m.PeerURLs, u) })
		return (!hasOwnURL || isSource && len(s.PVCs) == 0) &&
			slices.ContainsFunc(m.PeerURLs, func(u string) bool { return strings.Contains(u, "//"+s.Names.Host(m.Name)+":") })
	})
}

// waitsForLink reports whether a deleted Etcd ignores the progress deadline. A link may be broken for longer than any deadline, and
// the other side cannot see that the Etcd is gone. The last member list does not show whether that side could spare these members.
func waitsForLink(s *state.Observed) bool {
	return s.Names.Settings().AdditionalAdvertisePeerURLs != nil
}
