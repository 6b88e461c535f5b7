package desired

import (
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/internal/member/agent"
	"github.com/quorate/quorate/reconcilers/etcd/internal/diagnose"
	"github.com/quorate/quorate/reconcilers/etcd/internal/render"
	"github.com/quorate/quorate/reconcilers/etcd/internal/state"
)

// PeerTLS returns status.peerTLS as far as it can be decided without a member list. It is empty while a snapshot has yet to
// decide. If undecided is set, the spec has to say what happens to those protocols.
func PeerTLS(s *state.Observed) (_ v1alpha1.PeerTLSState, undecided *agent.Protocols) {
	n, recorded := s.Names, s.Etcd.Status.PeerTLS
	if recorded == "" { // An earlier release has created the Etcd.
		recorded = runningPeerTLS(s)
	}
	if !s.HasFormed() {
		return initialPeerTLS(s, recorded)
	}
	if found := adoptedProtocols(s); found != nil {
		if recorded = render.PeerTLSIf(found.PeerTLS); !CanInherit(n, *found) {
			return recorded, found
		}
	}
	switch {
	case isAdopting(s) && hasGivenUpTLS(s), recorded == v1alpha1.PeerTLSPreparing && !asksForPeerTLS(n):
		return v1alpha1.PeerTLSDisabled, nil
	case recorded == v1alpha1.PeerTLSDisabled && asksForPeerTLS(n) && !s.IsShared() && !s.HasSource():
		return v1alpha1.PeerTLSPreparing, nil // Members of others would have no certificate.
	}
	return recorded, nil
}

func asksForPeerTLS(n render.Names) bool { return render.SpecNamesTLS(n) && render.WantsPeerTLS(n) }

// runningPeerTLS is empty unless members may have started.
func runningPeerTLS(s *state.Observed) v1alpha1.PeerTLSState {
	switch {
	case s.Set != nil && (s.HasFormed() || s.Owns(s.Set) && s.SetReplicas() > 0):
		return render.PeerTLSOf(s.Set.Spec.Template.Annotations, &s.Set.Spec.Template.Spec)
	case s.HasFormed():
		return s.Names.PeerTLS()
	}
	return ""
}

// initialPeerTLS is for an Etcd without a cluster. Adopted volumes correct the result once the agents have read them.
func initialPeerTLS(s *state.Observed, recorded v1alpha1.PeerTLSState) (_ v1alpha1.PeerTLSState, undecided *agent.Protocols) {
	n, settings := s.Names, s.Names.Settings()
	switch source := s.JoiningSource(); {
	case render.SpecNamesTLS(n):
		return render.PeerTLSIf(render.WantsPeerTLS(n)), nil
	case source != nil:
		found := agent.Protocols{ClientTLS: hasHTTPS(source.ClientEndpoints)}
		found.PeerTLS = slices.ContainsFunc(source.Members, func(m v1alpha1.BootstrapMember) bool { return hasHTTPS(m.PeerURLs) })
		if !CanInherit(n, found) {
			return recorded, &found
		}
		return render.PeerTLSIf(found.PeerTLS), nil
	case hasGivenUpTLS(s):
		return v1alpha1.PeerTLSDisabled, nil
	case recorded == "" && settings.RestoreFrom == nil:
		return render.PeerTLSIf(!settings.Insecure), nil
	}
	return recorded, nil
}

func hasHTTPS(urls []v1alpha1.URL) bool {
	return slices.ContainsFunc(urls, func(u v1alpha1.URL) bool { return strings.HasPrefix(string(u), "https://") })
}

// hasGivenUpTLS reports whether insecure was just set on an Etcd whose members have never started, for lack of their Secrets.
func hasGivenUpTLS(s *state.Observed) bool {
	status := &s.Etcd.Status
	lacksSecrets := slices.ContainsFunc(status.LastErrors, func(e v1alpha1.LastError) bool { return e.Code == v1alpha1.ErrWriteSecret })
	isPrepared := func(pod corev1.Pod) bool { return diagnose.IsPrepared(&pod) }
	hasStarted := status.Trusted != "" || len(status.Members) > 0 || slices.ContainsFunc(s.Pods, isPrepared)
	return s.Names.Settings().Insecure && !render.SpecNamesTLS(s.Names) && lacksSecrets && !hasStarted &&
		status.ObservedGeneration != s.Etcd.Generation
}

// CanInherit reports whether an Etcd can continue with the peer protocol of earlier members. A spec that names no TLS gives clients
// the same protocol as peers, which must neither lock the clients out, nor open their port.
func CanInherit(n render.Names, earlier agent.Protocols) bool {
	return render.SpecNamesTLS(n) || earlier.PeerTLS == earlier.ClientTLS
}

// isAdopting reports whether the volumes of spec.storage.adoptClusterID have yet to form their cluster.
func isAdopting(s *state.Observed) bool {
	id := s.Etcd.Spec.Storage.AdoptClusterID
	return id != "" && id == s.Etcd.Status.ClusterID && len(s.Etcd.Status.Members) == 0
}

// adoptedProtocols returns what an agent has found on an adopted volume, if its member could not start with the pod's protocol.
func adoptedProtocols(s *state.Observed) *agent.Protocols {
	for i := 0; i < len(s.Pods) && isAdopting(s); i++ {
		if found := diagnose.AgentResult(&s.Pods[i]).Protocols; found != nil {
			return found
		}
	}
	return nil
}
