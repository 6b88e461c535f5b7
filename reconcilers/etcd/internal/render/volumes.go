package render

import (
	corev1 "k8s.io/api/core/v1"
	"k8s.io/utils/ptr"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/internal/etcd/login"
)

// DataVolume names the StatefulSet's PVC template.
const DataVolume = "data"

const (
	configVolume    = "config"
	runVolume       = "run"
	agentTLSVolume  = "agent-tls"
	clientTLSVolume = "client-tls"
	peerTLSVolume   = "peer-tls"
	loginVolume     = "login"

	configDir      = "/etc/quorate"
	identityDir    = "/etc/quorate-identity"
	runDir         = "/run/quorate"
	etcdConfigFile = runDir + "/etcd.yaml"
	dataMount      = "/var/lib/etcd"
	dataDir        = dataMount + "/data" // etcd wants a directory with nothing else in it.
	clientTLSDir   = "/etc/etcd/client-tls"
	agentTLSDir    = "/etc/etcd/agent-tls"
	peerTLSDir     = "/etc/etcd/peer-tls"
	loginDir       = "/etc/etcd/login"
	tokenKeyDir    = "/etc/etcd/token-key" //nolint:gosec // It is a path.

	secretMode int32 = 0o440
)

// TLSSecret names the Secret with a certificate, and the Secret with its CAs if that is another one.
type TLSSecret struct {
	// Field says in messages where the name comes from.
	Field    string
	Name, CA string
}

// ServerSecret, ClientSecret and PeerSecret return the Secrets that the spec names. Name is empty
// where the spec has no TLS.
func ServerSecret(n Names) TLSSecret {
	t := ptr.Deref(n.Settings().ClientTLS, v1alpha1.ClientTLS{})
	return TLSSecret{"spec.etcd.clientTLS.serverSecretRef", t.ServerSecretRef.Name, t.CASecretRef.Name}
}

func ClientSecret(n Names) TLSSecret {
	t := ptr.Deref(n.Settings().ClientTLS, v1alpha1.ClientTLS{})
	return TLSSecret{"spec.etcd.clientTLS.clientSecretRef", t.ClientSecretRef.Name, t.CASecretRef.Name}
}

func PeerSecret(n Names) TLSSecret {
	t := ptr.Deref(n.Settings().PeerTLS, v1alpha1.PeerTLS{})
	return TLSSecret{"spec.etcd.peerTLS.secretRef", t.SecretRef.Name, t.CASecretRef.Name}
}

// source mounts only the TLS keys. Whoever edits an Etcd chooses both the Secret and the image that
// sees it, and must not be able to read other kinds of Secrets that way.
func (s TLSSecret) source() corev1.VolumeSource {
	var keys []corev1.KeyToPath
	for _, key := range []string{corev1.TLSCertKey, corev1.TLSPrivateKeyKey, corev1.ServiceAccountRootCAKey} {
		keys = append(keys, corev1.KeyToPath{Key: key, Path: key})
	}
	if s.CA == "" {
		return corev1.VolumeSource{Secret: &corev1.SecretVolumeSource{SecretName: s.Name, Items: keys, DefaultMode: new(secretMode)}}
	}
	return corev1.VolumeSource{Projected: &corev1.ProjectedVolumeSource{DefaultMode: new(secretMode), Sources: []corev1.VolumeProjection{
		{Secret: &corev1.SecretProjection{LocalObjectReference: corev1.LocalObjectReference{Name: s.Name}, Items: keys[:2]}},
		{Secret: &corev1.SecretProjection{LocalObjectReference: corev1.LocalObjectReference{Name: s.CA}, Items: keys[2:]}},
	}}}
}

// secretVolume is a volume of Secrets, and which containers mount it.
type secretVolume struct {
	source      corev1.VolumeSource
	name, dir   string
	agent, etcd bool
}

func secretVolumes(n Names) (out []secretVolume) {
	if n.Settings().ClientTLS != nil {
		out = append(out,
			// The agent falls back to etcd's server certificate once the spec names no client certificate.
			secretVolume{name: clientTLSVolume, source: ServerSecret(n).source(), dir: clientTLSDir, agent: true, etcd: true},
			secretVolume{name: agentTLSVolume, source: ClientSecret(n).source(), dir: agentTLSDir, agent: true})
	}
	if n.Settings().PeerTLS != nil {
		out = append(out, secretVolume{name: peerTLSVolume, source: PeerSecret(n).source(), dir: peerTLSDir, agent: true, etcd: true})
	}
	if auth := n.Settings().Auth; auth != nil {
		key := projection(n.TokenKeySecret(), login.TokenKeyFile, login.TokenKeyFile)
		credentials := []corev1.VolumeProjection{key}
		if name := auth.RootPasswordSecretRef.Name; name != "" {
			password := projection(name, v1alpha1.KeyRootPassword, login.PasswordFile)
			password.Secret.Optional = new(true) // A deleted or mistyped Secret must not keep members from starting.
			credentials = append(credentials, password)
		}
		out = append(out,
			secretVolume{name: "token-key", source: projected(key), dir: tokenKeyDir, etcd: true},
			secretVolume{name: loginVolume, source: projected(credentials...), dir: loginDir, agent: true})
	}
	return out
}

func projection(secret, key, file string) corev1.VolumeProjection {
	return corev1.VolumeProjection{Secret: &corev1.SecretProjection{
		LocalObjectReference: corev1.LocalObjectReference{Name: secret}, Items: []corev1.KeyToPath{{Key: key, Path: file}},
	}}
}

func projected(sources ...corev1.VolumeProjection) corev1.VolumeSource {
	return corev1.VolumeSource{Projected: &corev1.ProjectedVolumeSource{DefaultMode: new(secretMode), Sources: sources}}
}

func volumes(n Names) []corev1.Volume {
	out := []corev1.Volume{
		{Name: configVolume, VolumeSource: corev1.VolumeSource{ConfigMap: &corev1.ConfigMapVolumeSource{
			LocalObjectReference: corev1.LocalObjectReference{Name: n.ConfigMap()},
		}}},
		{Name: runVolume, VolumeSource: corev1.VolumeSource{EmptyDir: &corev1.EmptyDirVolumeSource{}}},
	}
	for _, v := range secretVolumes(n) {
		out = append(out, corev1.Volume{Name: v.name, VolumeSource: v.source})
	}
	return out
}

func mounts(n Names, forAgent bool) []corev1.VolumeMount {
	out := []corev1.VolumeMount{{Name: DataVolume, MountPath: dataMount}, {Name: runVolume, MountPath: runDir}}
	if forAgent {
		out = append(out, corev1.VolumeMount{Name: configVolume, MountPath: configDir, ReadOnly: true})
	}
	for _, v := range secretVolumes(n) {
		if forAgent && v.agent || !forAgent && v.etcd {
			out = append(out, corev1.VolumeMount{Name: v.name, MountPath: v.dir, ReadOnly: true})
		}
	}
	return out
}
