package etcd

import (
	"io"
	"net/http"
	"net/http/httptest"
	"testing"

	"github.com/quorate/quorate/internal/base/dial"
)

// A cluster that has not decided on its version has none: taken for a release, it would
// forbid every image that is to heal the cluster.
func TestClusterVersion(t *testing.T) {
	for said, want := range map[string]string{"3.6.0": "3.6.0", "3.0.0": "", "": ""} {
		s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			_, _ = io.WriteString(w, `{"etcdserver":"3.6.14","etcdcluster":"`+said+`"}`)
		}))
		if got := (&Client{dialer: &dial.Dialer{}}).clusterVersion(t.Context(), []string{s.URL}); got != want {
			t.Errorf("etcd says %q: got %q, want %q", said, got, want)
		}
		s.Close()
	}
}
