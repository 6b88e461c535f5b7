package startup

import (
	"cmp"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"

	corev1 "k8s.io/api/core/v1"
)

var (
	// unreachable matches an empty URL, and those that only the pod itself can use.
	unreachable   = regexp.MustCompile(`^$|^unixs?:|://(localhost|127\.[0-9.]+|\[::1\])(:|$)`)
	portOfURL     = regexp.MustCompile(`:([0-9]{1,5})/?$`)
	clusterDomain = regexp.MustCompile(`\.svc((?:\.[a-z0-9][-a-z0-9]*)*)(?:[:,\s]|$)`)
)

// ClientURL returns where a pod serves clients, and the host of that URL. hasCertificates decides the scheme only if the pod does not
// show it, or serves both. The host is not looked up, so it matters only for the certificate.
func ClientURL(pod *corev1.Pod, hasCertificates bool) (url, host string) {
	s := OfPod(pod)
	scheme, port := "http", cmp.Or(s.namedPort(), "2379")
	if hasCertificates {
		scheme = "https"
	}
	if urls := s.clientURLs(); len(urls) > 0 {
		chosen := urls[max(0, slices.IndexFunc(urls, func(u string) bool { return strings.HasPrefix(u, scheme+"://") }))]
		if shown, _, _ := strings.Cut(chosen, "://"); shown == "http" || shown == "https" {
			scheme = shown
		}
		if found := portOfURL.FindStringSubmatch(chosen); found != nil {
			port = found[1]
		}
	}
	labels := []string{pod.Name, pod.Spec.Subdomain, pod.Namespace, "svc"}
	host = strings.Join(slices.DeleteFunc(labels, func(label string) bool { return label == "" }), ".")
	if scheme == "https" {
		host += s.domain()
	}
	return scheme + "://" + host + ":" + port, host
}

// clientURLs returns the URLs on which etcd listens for other pods, or else those that it advertises.
func (s Start) clientURLs() []string {
	for _, flag := range []string{"listen-client-urls", "advertise-client-urls"} {
		if urls := slices.DeleteFunc(strings.Split(s.Settings[flag].Value, ","), unreachable.MatchString); len(urls) > 0 {
			return urls
		}
	}
	return nil
}

func (s Start) namedPort() string {
	for _, port := range s.Container.Ports {
		if strings.Contains(port.Name, "client") {
			return strconv.Itoa(int(port.ContainerPort))
		}
	}
	return ""
}

// domain returns what follows "svc" in the pod's own names.
func (s Start) domain() string {
	texts := []string{s.Settings["advertise-client-urls"].Value, s.Settings["initial-advertise-peer-urls"].Value}
	for _, name := range slices.Sorted(maps.Keys(s.Variables)) {
		texts = append(texts, s.Variables[name])
	}
	if found := clusterDomain.FindStringSubmatch(strings.Join(texts, " ")); found != nil && len(found[1]) < 100 {
		return found[1]
	}
	return ".cluster.local"
}
