package kube

import (
	"net/http"
	"strings"

	"k8s.io/client-go/rest"

	"github.com/quorate/quorate/internal/base/dial"
)

// Limits of a response about one namespace, in bytes.
const (
	// maxSelected is for a list by labels, such as the pods of one Etcd.
	maxSelected = 2 << 20
	maxListed   = 8 << 20
)

// BoundNamespaceReads makes a read in one namespace fail if its response is very large. The
// namespace's editors decide how large its objects are, and must not be able to exhaust the
// process's memory. Watches are not limited, because they are decoded one object at a time.
func BoundNamespaceReads(config *rest.Config) {
	config.Wrap(func(next http.RoundTripper) http.RoundTripper { return boundedReads{next} })
}

type boundedReads struct{ next http.RoundTripper }

// WrappedRoundTripper lets client-go find the transport within.
func (b boundedReads) WrappedRoundTripper() http.RoundTripper { return b.next }

// RoundTrip implements http.RoundTripper.
func (b boundedReads) RoundTrip(r *http.Request) (*http.Response, error) {
	response, err := b.next.RoundTrip(r)
	switch query := r.URL.Query(); {
	case err != nil, !strings.Contains(r.URL.Path, "/namespaces/"), query.Has("watch"):
	case query.Has("labelSelector"):
		response.Body = dial.Bounded(response.Body, maxSelected)
	default:
		response.Body = dial.Bounded(response.Body, maxListed)
	}
	return response, err
}
