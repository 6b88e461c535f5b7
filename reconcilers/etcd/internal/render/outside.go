package render

import (
	"net/url"
	"slices"

	"k8s.io/utils/ptr"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/internal/member/agent"
)

func additionalInSpec(e *v1alpha1.Etcd) []v1alpha1.MemberPeerURLs {
	return ptr.Deref(ptr.Deref(e.Spec.Etcd, v1alpha1.EtcdConfig{}).AdditionalAdvertisePeerURLs, nil)
}

// HasAdditionalPeerURLs reports whether the spec has such URLs, or a voter still advertises one. The
// certificates and the pods must support a URL for as long as other members may use it.
func (n Names) HasAdditionalPeerURLs() bool {
	return len(additionalInSpec(n.Etcd))+len(n.Etcd.Status.AdditionalPeerURLs) > 0
}

// AdditionalPeerURLs returns the URLs that the spec gives the member in a pod beside its PeerURL, sorted.
func (n Names) AdditionalPeerURLs(pod string) []string {
	for _, m := range additionalInSpec(n.Etcd) {
		if m.MemberName == pod {
			return n.WithoutPeerURL(pod, Strings(m.URLs))
		}
	}
	return nil
}

// WithoutPeerURL returns the URLs other than PodPeerURLs, sorted.
func (n Names) WithoutPeerURL(pod string, urls []string) []string {
	own := PodPeerURLs(n, pod)
	return slices.DeleteFunc(slices.Compact(slices.Sorted(slices.Values(urls))), func(u string) bool { return slices.Contains(own, u) })
}

// AdditionalHosts returns the DNS names and IP addresses in the URLs of HasAdditionalPeerURLs, sorted.
func (n Names) AdditionalHosts() (hosts []string) {
	for _, m := range slices.Concat(additionalInSpec(n.Etcd), n.Etcd.Status.AdditionalPeerURLs) {
		for _, text := range m.URLs {
			if u, err := url.Parse(string(text)); err == nil {
				hosts = append(hosts, u.Hostname())
			}
		}
	}
	slices.Sort(hosts)
	return slices.Compact(hosts)
}

// Outside returns the content of agent.OutsideFile.
func Outside(n Names, isShared bool) string {
	out := agent.Outside{PeerURLs: map[string][]string{}, Shared: isShared, TLS: tlsFiles(peerTLSDir)}
	for _, m := range additionalInSpec(n.Etcd) {
		out.PeerURLs[m.MemberName] = n.AdditionalPeerURLs(m.MemberName)
	}
	return string(mustJSON(out))
}
