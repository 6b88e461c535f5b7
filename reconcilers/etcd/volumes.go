package etcd

import (
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/intstr"
	"k8s.io/utils/ptr"
)

// agentTLSVolume has the client certificate; the pods of members that speak TLS to clients
// have it.
const agentTLSVolume = "agent-tls"

// clientSecretOf is the Secret with the client certificate that a pod was made with; empty
// if its member speaks plain HTTP.
func clientSecretOf(pod *corev1.Pod) string {
	for _, v := range pod.Spec.Volumes {
		if v.Name == agentTLSVolume && v.Secret != nil {
			return v.Secret.SecretName
		}
	}
	return ""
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
	name, secret, dir string
	agent, etcd       bool
}

func (c *etcdCycle) secretVolumes() (out []secretVolume) {
	if t := c.names.settings().ClientTLS; t != nil {
		out = append(out,
			// The agent shows etcd's own certificate once spec names no other one.
			secretVolume{name: "client-tls", secret: t.ServerSecretRef.Name, dir: clientTLS, agent: true, etcd: true},
			secretVolume{name: agentTLSVolume, secret: t.ClientSecretRef.Name, dir: agentTLS, agent: true})
	}
	if t := c.names.settings().PeerTLS; t != nil {
		out = append(out, secretVolume{name: "peer-tls", secret: t.SecretRef.Name, dir: peerTLS, etcd: true})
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
		out = append(out, corev1.Volume{Name: v.name, VolumeSource: corev1.VolumeSource{
			Secret: &corev1.SecretVolumeSource{SecretName: v.secret, Items: tlsKeys(), DefaultMode: ptr.To[int32](0o440)},
		}})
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
