// Package render turns an Etcd into the Kubernetes objects that run it, and reads back what it put
// into them. It does no I/O. testdata/rendered in the parent package pins its output, because a
// changed pod template restarts every member.
package render

import (
	"cmp"
	"slices"
	"strconv"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/utils/ptr"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/guard"
	"github.com/quorate/quorate/guard/rejoin"
)

// Labels of every object that belongs to an Etcd.
const (
	LabelName      = "app.kubernetes.io/name"
	LabelInstance  = "app.kubernetes.io/instance"
	LabelManagedBy = "app.kubernetes.io/managed-by"
	// ManagedBy is the value of LabelManagedBy.
	ManagedBy = "quorate"
)

// MaxOrdinals is one more than the highest ordinal that an Etcd can ever have had.
const MaxOrdinals = 9

// Names derives the names and URLs of an Etcd's objects and members.
type Names struct {
	Etcd *v1alpha1.Etcd
}

// Labels returns a new map with the labels of the Etcd's objects.
func (n Names) Labels() map[string]string {
	return map[string]string{LabelName: "etcd", LabelInstance: n.Etcd.Name, LabelManagedBy: ManagedBy}
}

// Selector selects the Etcd's pods.
func (n Names) Selector() *metav1.LabelSelector {
	return &metav1.LabelSelector{MatchLabels: n.Labels()}
}

// Meta returns the metadata of an object that the Etcd owns.
func (n Names) Meta(name string) metav1.ObjectMeta {
	return metav1.ObjectMeta{
		Name: name, Namespace: n.Etcd.Namespace, Labels: n.Labels(),
		OwnerReferences: []metav1.OwnerReference{*metav1.NewControllerRef(n.Etcd, v1alpha1.GroupVersion.WithKind("Etcd"))},
	}
}

// Key returns the key of an object in the Etcd's namespace.
func (n Names) Key(name string) types.NamespacedName {
	return types.NamespacedName{Namespace: n.Etcd.Namespace, Name: name}
}

func (n Names) StatefulSet() string   { return n.Etcd.Name }
func (n Names) PeerService() string   { return n.Etcd.Name + "-peer" }
func (n Names) ClientService() string { return n.Etcd.Name }
func (n Names) ConfigMap() string     { return n.Etcd.Name + "-guard" }
func (n Names) NetworkPolicy() string { return n.Etcd.Name + "-members" }
func (n Names) SeedPod() string       { return n.Etcd.Name + "-seed" }

// StoreCheckPod returns the name of the pod that opens a snapshot before a restore stops the members.
func (n Names) StoreCheckPod() string { return n.Etcd.Name + "-store" }

// StagingPod returns the name of the pod that builds a restore's data beside a member. It does not end
// with a number, which would be the name of another Etcd's member.
func (n Names) StagingPod(ordinal int) string { return n.Pod(ordinal) + stagingSuffix }

const stagingSuffix = "-stage"

// IsHelperPod reports whether a name is that of one of the temporary pods of a restore.
func (n Names) IsHelperPod(name string) bool {
	member, isStaging := strings.CutSuffix(name, stagingSuffix)
	_, own := n.Ordinal(member)
	return isStaging && own || name == n.SeedPod() || name == n.StoreCheckPod()
}

// HasOwnServiceAccount reports whether the controller creates the members' ServiceAccount.
func (n Names) HasOwnServiceAccount() bool { return n.podSettings().ServiceAccountName == "" }

func (n Names) serviceAccount() string {
	return cmp.Or(n.podSettings().ServiceAccountName, n.Etcd.Name+"-member")
}

// Pod returns the name of a pod, which is also the name of its member.
func (n Names) Pod(ordinal int) string { return n.Etcd.Name + "-" + strconv.Itoa(ordinal) }

// PVC returns the name of a member's data PVC.
func (n Names) PVC(ordinal int) string { return DataVolume + "-" + n.Pod(ordinal) }

// Ordinal returns the ordinal of a member of this Etcd, given its name or its peer URL.
func (n Names) Ordinal(member string) (ordinal int, own bool) {
	for i := range MaxOrdinals {
		if pod := n.Pod(i); member == pod || slices.Contains(slices.Concat(PodPeerURLs(n, pod), n.AdditionalPeerURLs(pod)), member) {
			return i, true
		}
	}
	return 0, false
}

// The Secrets that the controller writes. ClientsSecret is for applications.
func (n Names) TokenKeySecret() string { return n.Etcd.Name + "-quorate-token-key" }
func (n Names) ClientCASecret() string { return n.Etcd.Name + "-quorate-client-ca" }
func (n Names) PeerCASecret() string   { return n.Etcd.Name + "-quorate-peer-ca" }
func (n Names) ClientsSecret() string  { return n.Etcd.Name + "-client-tls" }

// IssuedSecret returns the name of the Secret with the certificate of spec.etcd.tls for "server", "root" or "peer".
func (n Names) IssuedSecret(role string) string { return n.Etcd.Name + "-quorate-" + role }

// ChangesIssuer reports whether one of two Secrets of a role is the IssuedSecret, and the other is the user's own.
func ChangesIssuer(n Names, role string, from, to TLSSecret) bool {
	return from.Name != "" && to.Name != "" && (from.Name == n.IssuedSecret(role)) != (to.Name == n.IssuedSecret(role))
}

// UserSecret returns the name of the Secret with the credentials of a user from spec.etcd.auth.users.
func (n Names) UserSecret(user v1alpha1.UserName) string {
	return n.Etcd.Name + "-quorate-user-" + string(user)
}

// Users returns spec.etcd.auth.users. That is a pointer so that Auth stays comparable.
func (n Names) Users() v1alpha1.EtcdUsers {
	return ptr.Deref(ptr.Deref(n.Settings().Auth, v1alpha1.Auth{}).Users, nil)
}

// Options returns spec.etcd.options. That is a pointer so that EtcdConfig stays comparable.
func (n Names) Options() Options { return Options(ptr.Deref(n.Settings().Options, nil)) }

func (n Names) podSettings() v1alpha1.PodSettings {
	return ptr.Deref(n.Etcd.Spec.Pod, v1alpha1.PodSettings{})
}

func scheme(tls bool) string {
	if tls {
		return "https"
	}
	return "http"
}

func (n Names) clientPort() int32    { return cmp.Or(n.Settings().ClientPort, 2379) }
func (n Names) peerPort() int32      { return cmp.Or(n.Settings().PeerPort, 2380) }
func (n Names) clientScheme() string { return scheme(n.Settings().ClientTLS != nil) }
func (n Names) peerScheme() string   { return scheme(n.PeerTLS().ListensWithTLS()) }

// Host returns the DNS name of a pod.
func (n Names) Host(pod string) string {
	return pod + "." + n.PeerService() + "." + n.Etcd.Namespace + ".svc"
}

// ServiceHost returns the DNS name of the client Service.
func (n Names) ServiceHost() string { return n.ClientService() + "." + n.Etcd.Namespace + ".svc" }

func urlOf(scheme, host string, port int32) string {
	return scheme + "://" + host + ":" + strconv.Itoa(int(port))
}

// PeerURL returns the peer URL that the member in a new pod listens at.
func (n Names) PeerURL(pod string) string { return urlOf(n.peerScheme(), n.Host(pod), n.peerPort()) }

// PodPeerURLs returns the peer URLs that lead to a pod, without TLS and with it. Either one identifies the pod's member.
func PodPeerURLs(n Names, pod string) []string {
	return []string{urlOf(scheme(false), n.Host(pod), n.peerPort()), urlOf(scheme(true), n.Host(pod), n.peerPort())}
}

// PeerURLs returns those of PodPeerURLs that a member advertises. While TLS is added it has both, because etcd
// tries a member's URLs in turn. The members can then restart in any order, and at any time.
func (n Names) PeerURLs(pod string) []string {
	if state := n.PeerTLS(); state == v1alpha1.PeerTLSPreparing || state == v1alpha1.PeerTLSSwitching {
		return PodPeerURLs(n, pod)
	}
	return []string{n.PeerURL(pod)}
}

// ClientURL returns the client URL that the spec gives the member in a pod.
func (n Names) ClientURL(pod string) string {
	return urlOf(n.clientScheme(), n.Host(pod), n.clientPort())
}

// ServiceURL returns the URL of the client Service.
func (n Names) ServiceURL() string { return urlOf(n.clientScheme(), n.ServiceHost(), n.clientPort()) }

// Slots returns the name and peer URL of each ordinal below size.
func (n Names) Slots(size int) []guard.Own {
	out := make([]guard.Own, size)
	for i := range out {
		out[i] = Slot(n, i)
	}
	return out
}

// Slot returns the name and the peer URLs that identify the member with this ordinal.
func Slot(n Names, ordinal int) guard.Own {
	name := n.Pod(ordinal)
	return guard.Own{Ordinal: ordinal, Name: name, PeerURLs: PodPeerURLs(n, name)}
}

// InitialMembers returns the members that form a new cluster of this size.
func (n Names) InitialMembers(size int) (out []rejoin.Founder) {
	for i := range size {
		out = append(out, rejoin.Founder{Name: n.Pod(i), PeerURLs: n.PeerURLs(n.Pod(i))})
	}
	return out
}
