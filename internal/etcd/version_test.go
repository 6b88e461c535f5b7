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
	for said, want := range map[string]View{
		"3.6.0": {ClusterVersion: "3.6.0"}, "3.0.0": {VersionUndecided: true}, "not_decided": {VersionUndecided: true}, "": {},
	} {
		s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			_, _ = io.WriteString(w, `{"etcdserver":"3.6.14","etcdcluster":"`+said+`"}`)
		}))
		var got View
		got.setClusterVersion((&Client{dialer: &dial.Dialer{}}).clusterVersion(t.Context(), []string{s.URL}))
		if got.ClusterVersion != want.ClusterVersion || got.VersionUndecided != want.VersionUndecided {
			t.Errorf("etcd says %q: got %+v, want %+v", said, got, want)
		}
		s.Close()
	}
}
