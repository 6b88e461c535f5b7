package render

import (
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/utils/ptr"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/internal/member/agent"
)

// This file works out the TLS that is in effect. cel/rules/shared.yaml does the same for admission.

// PreparingAnnotation marks a pod whose member has the peer certificate, but listens without TLS.
const PreparingAnnotation = "quorate.dev/preparing-peer-tls"

func specOf(n Names) v1alpha1.EtcdConfig { return ptr.Deref(n.Etcd.Spec.Etcd, v1alpha1.EtcdConfig{}) }

// SpecNamesTLS reports whether the spec has tls, clientTLS or peerTLS.
func SpecNamesTLS(n Names) bool {
	spec := specOf(n)
	return spec.TLS != nil || spec.ClientTLS != nil || spec.PeerTLS != nil
}

// ManagedTLS returns spec.etcd.tls, or nil. A spec that names no TLS has an empty one if the members use TLS between each other.
func ManagedTLS(n Names) *v1alpha1.ManagedTLS {
	if !SpecNamesTLS(n) && n.Etcd.Status.PeerTLS.ListensWithTLS() {
		return &v1alpha1.ManagedTLS{}
	}
	return specOf(n).TLS
}

// WantsPeerTLS reports whether the spec asks for TLS between members, which need not be in effect yet.
func WantsPeerTLS(n Names) bool {
	managed := ManagedTLS(n)
	return specOf(n).PeerTLS != nil || managed != nil && ptr.Deref(managed.Peers, true)
}

// PeerTLS returns status.peerTLS. Until that is recorded, the spec decides.
func (n Names) PeerTLS() v1alpha1.PeerTLSState {
	if recorded := n.Etcd.Status.PeerTLS; recorded != "" {
		return recorded
	}
	return PeerTLSIf(WantsPeerTLS(n))
}

// PeerTLSIf returns Enabled or Disabled.
func PeerTLSIf(isEnabled bool) v1alpha1.PeerTLSState {
	if isEnabled {
		return v1alpha1.PeerTLSEnabled
	}
	return v1alpha1.PeerTLSDisabled
}

// HasManagedPeerTLS reports whether the controller issues the peer certificate.
func HasManagedPeerTLS(n Names) bool {
	return n.PeerTLS() != v1alpha1.PeerTLSDisabled && specOf(n).PeerTLS == nil
}

// Settings returns spec.etcd as it is in effect. The version has no leading v. tls is set only if the controller issues
// the certificates of the client port. clientTLS and peerTLS name the Secrets that the pods mount, whoever writes those.
func (n Names) Settings() v1alpha1.EtcdConfig {
	settings := specOf(n)
	settings.Version = strings.TrimPrefix(settings.Version, "v")
	own := func(role string) v1alpha1.LocalRef { return v1alpha1.LocalRef{Name: n.IssuedSecret(role)} }
	if settings.TLS = ManagedTLS(n); settings.TLS != nil && ptr.Deref(settings.TLS.Clients, true) {
		settings.ClientTLS = &v1alpha1.ClientTLS{ServerSecretRef: own("server"), ClientSecretRef: own("root")}
	} else {
		settings.TLS = nil
	}
	switch {
	case n.PeerTLS() == v1alpha1.PeerTLSDisabled:
		settings.PeerTLS = nil
	case HasManagedPeerTLS(n):
		settings.PeerTLS = &v1alpha1.PeerTLS{SecretRef: own("peer")}
	}
	return settings
}

// PeerTLSOf returns the state that a pod or a template was rendered in. Switching renders the same as Enabled.
func PeerTLSOf(annotations map[string]string, spec *corev1.PodSpec) v1alpha1.PeerTLSState {
	if annotations[PreparingAnnotation] != "" {
		return v1alpha1.PeerTLSPreparing
	}
	_, _, peer := TLSSecretsOf(spec)
	return PeerTLSIf(peer.Name != "")
}

// PeerTLSOfConfig is PeerTLSOf for the agents' configuration.
func PeerTLSOfConfig(config *agent.Config) v1alpha1.PeerTLSState {
	if config.Etcd["peer-transport-security"] != nil && !config.ListensWithPeerTLS() {
		return v1alpha1.PeerTLSPreparing
	}
	return PeerTLSIf(config.ListensWithPeerTLS())
}

// reportVariables give the agent's port the certificates of the client port, or else the peer certificate. They are nil without TLS.
func reportVariables(n Names) []corev1.EnvVar {
	server, client := clientTLSDir, agentTLSDir
	switch settings := n.Settings(); {
	case settings.ClientTLS != nil:
	case settings.PeerTLS != nil:
		server, client = peerTLSDir, peerTLSDir
	default:
		return nil
	}
	return []corev1.EnvVar{{Name: agent.ServerTLSVariable, Value: server}, {Name: agent.ClientTLSVariable, Value: client}}
}

// ReportSecretOf returns the Secret with which the controller calls a pod's agent. Name is empty if the agent
// serves plain HTTP, as do all agents up to release 0.7.
func ReportSecretOf(pod *corev1.Pod) TLSSecret {
	hasTLS := slices.ContainsFunc(pod.Spec.Containers, func(c corev1.Container) bool {
		return slices.ContainsFunc(c.Env, func(e corev1.EnvVar) bool { return e.Name == agent.ServerTLSVariable })
	})
	switch _, client, peer := TLSSecretsOf(&pod.Spec); {
	case !hasTLS:
		return TLSSecret{}
	case client.Name != "":
		return client
	default:
		return peer
	}
}

// addReportTLS gives a restore's pod the certificates for its reports. They are optional, because a new Etcd can
// build its data before its Secrets exist.
func addReportTLS(pod *corev1.PodSpec, n Names) {
	run, variables := &pod.Containers[0], reportVariables(n)
	run.Env = append(run.Env, variables...)
	for _, v := range secretVolumes(n) {
		if !slices.ContainsFunc(variables, func(e corev1.EnvVar) bool { return e.Value == v.dir }) {
			continue
		}
		if v.source.Secret != nil {
			v.source.Secret.Optional = new(true)
		} else {
			for _, source := range v.source.Projected.Sources {
				source.Secret.Optional = new(true)
			}
		}
		run.VolumeMounts = append(run.VolumeMounts, corev1.VolumeMount{Name: v.name, MountPath: v.dir, ReadOnly: true})
		pod.Volumes = append(pod.Volumes, corev1.Volume{Name: v.name, VolumeSource: v.source})
	}
}
