package etcd

import (
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/intstr"
	"k8s.io/utils/ptr"

	"github.com/quorate/quorate/api/v1alpha1"
)

// agentTLSVolume has the client certificate; the pods of members that speak TLS to clients
// have it.
const agentTLSVolume = "agent-tls"

// clientSecretOf returns the Secrets with the client certificate that a pod was made with. The
// result is zero if its member speaks plain HTTP.
func clientSecretOf(pod *corev1.Pod) secretPair {
	for _, v := range pod.Spec.Volumes {
		switch p := v.Projected; {
		case v.Name != agentTLSVolume:
		case v.Secret != nil:
			return secretPair{secret: v.Secret.SecretName}
		case p != nil && len(p.Sources) == 2 && p.Sources[0].Secret != nil && p.Sources[1].Secret != nil:
			return secretPair{p.Sources[0].Secret.Name, p.Sources[1].Secret.Name}
		}
	}
	return secretPair{}
}

// secretPair names the Secret of a certificate, and that of the authorities if it is another one.
type secretPair struct{ secret, authority string }

func pairOf(secret, authority v1alpha1.LocalRef) secretPair {
	return secretPair{secret.Name, authority.Name}
}

func (p secretPair) source() corev1.VolumeSource {
	mode, keys := ptr.To[int32](0o440), tlsKeys()
	if p.authority == "" {
		return corev1.VolumeSource{Secret: &corev1.SecretVolumeSource{SecretName: p.secret, Items: keys, DefaultMode: mode}}
	}
	return corev1.VolumeSource{Projected: &corev1.ProjectedVolumeSource{DefaultMode: mode, Sources: []corev1.VolumeProjection{
		{Secret: &corev1.SecretProjection{LocalObjectReference: corev1.LocalObjectReference{Name: p.secret}, Items: keys[:2]}},
		{Secret: &corev1.SecretProjection{LocalObjectReference: corev1.LocalObjectReference{Name: p.authority}, Items: keys[2:]}},
	}}}
}

func intOrString(name string) intstr.IntOrString { return intstr.FromString(name) }

// tlsKeys are all that is mounted of a Secret that spec names. Who may edit an Etcd names the
// Secret and the image that sees it, and is to read no other kind of Secret that way.
func tlsKeys() []corev1.KeyToPath {
	keys := []string{corev1.TLSCertKey, corev1.TLSPrivateKeyKey, corev1.ServiceAccountRootCAKey}
	out := make([]corev1.KeyToPath, len(keys))
	for i, key := range keys {
		out[i] = corev1.KeyToPath{Key: key, Path: key}
	}
	return out
}

// secretVolume is a Secret that spec names, and who of the pod needs it.
type secretVolume struct {
	secretPair
	name, dir   string
	agent, etcd bool
}

func (c *etcdCycle) secretVolumes() (out []secretVolume) {
	if t := c.names.settings().ClientTLS; t != nil {
		out = append(out,
			// The agent shows etcd's own certificate once spec names no other one.
			secretVolume{name: "client-tls", secretPair: pairOf(t.ServerSecretRef, t.CASecretRef), dir: clientTLS, agent: true, etcd: true},
			secretVolume{name: agentTLSVolume, secretPair: pairOf(t.ClientSecretRef, t.CASecretRef), dir: agentTLS, agent: true})
	}
	if t := c.names.settings().PeerTLS; t != nil {
		out = append(out, secretVolume{name: "peer-tls", secretPair: pairOf(t.SecretRef, t.CASecretRef), dir: peerTLS, etcd: true})
	}
	return out
}

func (c *etcdCycle) volumes() []corev1.Volume {
	out := []corev1.Volume{
		{Name: configVolume, VolumeSource: corev1.VolumeSource{ConfigMap: &corev1.ConfigMapVolumeSource{
			LocalObjectReference: corev1.LocalObjectReference{Name: c.names.configMap()},
		}}},
		{Name: runVolume, VolumeSource: corev1.VolumeSource{EmptyDir: &corev1.EmptyDirVolumeSource{}}},
	}
	for _, v := range c.secretVolumes() {
		out = append(out, corev1.Volume{Name: v.name, VolumeSource: v.source()})
	}
	return out
}

func (c *etcdCycle) mounts(agent bool) []corev1.VolumeMount {
	out := []corev1.VolumeMount{
		{Name: dataVolume, MountPath: dataMount},
		{Name: runVolume, MountPath: runDir},
	}
	if agent {
		out = append(out, corev1.VolumeMount{Name: configVolume, MountPath: configDir, ReadOnly: true})
	}
	for _, v := range c.secretVolumes() {
		if agent && v.agent || !agent && v.etcd {
			out = append(out, corev1.VolumeMount{Name: v.name, MountPath: v.dir, ReadOnly: true})
		}
	}
	return out
}
