package membership

import (
	"context"
	"fmt"
	"slices"

	corev1 "k8s.io/api/core/v1"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/internal/base/conditions"
	"github.com/quorate/quorate/reconcilers/etcd/internal/diagnose"
	"github.com/quorate/quorate/reconcilers/etcd/internal/render"
	"github.com/quorate/quorate/reconcilers/etcd/internal/state"
)

// AddPeerTLS takes the steps that add TLS between running members, and that need the member list.
//
//	Preparing  Each member restarts with its certificate, and gets an HTTPS URL beside its HTTP URL.
//	Switching  Each member restarts, and listens with TLS. The others reach it at its second URL.
//	Enabled    Each member loses its HTTP URL.
//
// Every member reaches every other one in each state, so a restart, a repair or a restore can happen at any time.
func (r *Reconciler) AddPeerTLS(ctx context.Context) error {
	s, current := r.State, r.State.Names.PeerTLS()
	if s.View == nil || s.Replicas() == 0 {
		return nil
	}
	if current == v1alpha1.PeerTLSDisabled && render.WantsPeerTLS(s.Names) {
		r.failPeerURLs("TLS between members is not added while the cluster has members of others. Finish the migration first.")
	}
	if current == v1alpha1.PeerTLSPreparing || current == v1alpha1.PeerTLSSwitching {
		if r.Out.Rolling = true; !r.Out.Activity.InProgress {
			r.Out.Await("Adding TLS between members, which continues while all members are healthy.")
		}
	}
	if r.Act.HasActed() || r.Out.ChangesHeld {
		return nil
	}
	if ordinal := nextWithOutdatedURLs(s); ordinal >= 0 {
		m, _ := s.Member(ordinal)
		return r.setPeerURLs(ctx, ordinal, m, s.Names.WithoutPeerURL(s.Names.Pod(ordinal), m.PeerURLs))
	}
	next := nextPeerTLS(s)
	if next == current || next == v1alpha1.PeerTLSSwitching && !r.checkPeerCertificate(ctx) {
		return nil
	}
	r.Out.Inform(v1alpha1.EventPeerURLsChanged, fmt.Sprintf("status.peerTLS is now %s.", next))
	r.Out.AgainWithin(state.RequeueImmediate)
	return r.Out.RecordPeerTLS(ctx, next)
}

// nextWithOutdatedURLs returns the ordinal of a member whose URLs do not match the state, or -1. A member
// never loses the URL that it listens at.
func nextWithOutdatedURLs(s *state.Observed) int {
	for i := range s.Replicas() {
		pod, wanted := s.Pod(i), s.Names.PeerURLs(s.Names.Pod(i))
		if m, _ := s.Member(i); !m.Healthy || m.Learner || pod == nil || hasWantedURLs(s, i) {
			continue
		}
		if len(wanted) > 1 || peerTLSOf(pod).ListensWithTLS() == s.Names.PeerTLS().ListensWithTLS() {
			return i
		}
	}
	return -1
}

func hasWantedURLs(s *state.Observed, ordinal int) bool {
	m, _ := s.Member(ordinal)
	name := s.Names.Pod(ordinal)
	listed := slices.DeleteFunc(render.PodPeerURLs(s.Names, name), func(u string) bool { return !slices.Contains(m.PeerURLs, u) })
	return slices.Equal(listed, s.Names.PeerURLs(name))
}

func peerTLSOf(pod *corev1.Pod) v1alpha1.PeerTLSState {
	return render.PeerTLSOf(pod.Annotations, &pod.Spec)
}

// nextPeerTLS returns the next state once every member has completed the current one, and otherwise the current state.
// It goes by the pods themselves, because the StatefulSet keeps its template while an update is held.
func nextPeerTLS(s *state.Observed) v1alpha1.PeerTLSState {
	current, next, rendered := s.Names.PeerTLS(), v1alpha1.PeerTLSSwitching, v1alpha1.PeerTLSPreparing
	if current == v1alpha1.PeerTLSSwitching {
		next, rendered = v1alpha1.PeerTLSEnabled, v1alpha1.PeerTLSEnabled
	} else if current != v1alpha1.PeerTLSPreparing {
		return current
	}
	if !diagnose.IsSteady(s) || len(s.View.Members) != s.Replicas() || len(diagnose.UnhealthyMembers(s)) > 0 {
		return current
	}
	for i := range s.Replicas() {
		pod := s.Pod(i)
		if pod == nil || !conditions.IsPodReady(pod) || peerTLSOf(pod) != rendered || !hasWantedURLs(s, i) ||
			pod.Annotations[render.TrustAnnotation] != s.TrustedCAs {
			return current
		}
	}
	return next
}

// checkPeerCertificate reports a certificate with which the members could not connect. No member has needed it so far.
func (r *Reconciler) checkPeerCertificate(ctx context.Context) (isUsable bool) {
	ref, problem := render.PeerSecret(r.State.Names), ""
	if config, err := r.Remote.ReadTLS(ctx, ref); err != nil {
		problem = conditions.Sentence(err)
	} else if why := diagnose.PeerCertificate(r.State, config); why != "" {
		problem = fmt.Sprintf("The certificate in Secret %s %s.", ref.Name, why)
	}
	if problem != "" {
		r.Out.FailAndRetry(state.RequeueBlocked, v1alpha1.ErrReadTLS, "The members do not switch to TLS yet. "+problem)
	}
	return problem == ""
}
