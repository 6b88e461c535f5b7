package adoption

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/guard/rejoin"
	"github.com/quorate/quorate/internal/member/agent"
	"github.com/quorate/quorate/reconcilers/etcd/internal/remote"
	"github.com/quorate/quorate/reconcilers/etcd/internal/render"
	"github.com/quorate/quorate/reconcilers/etcd/internal/state"
)

// disks answers for the agents with the cluster on each pod's volume. 0 is an empty volume.
type disks []rejoin.ID

func (d disks) RoundTrip(r *http.Request) (*http.Response, error) {
	name, _, _ := strings.Cut(r.URL.Host, ".")
	body, err := json.Marshal(agent.DiskReport{Name: name, ClusterID: d[name[len(name)-1]-'0']})
	return &http.Response{StatusCode: http.StatusOK, Body: io.NopCloser(bytes.NewReader(body))}, err
}

func TestWhyUnverified(t *testing.T) {
	const own, other rejoin.ID = 0xc1, 0xc2
	for _, tt := range []struct {
		name string
		pvcs int
		pods disks
		want string
	}{
		{"one volume has the cluster", 2, disks{0, own}, ""},
		{"hibernated", 2, nil, ""},
		{"no volume", 0, nil, "no PVC exists"},
		{"empty volumes", 2, disks{0, 0}, fmt.Sprintf("no pod has reported data of cluster %s yet. If the volumes are still being restored, wait", own)},
		{"another cluster", 2, disks{own, other}, fmt.Sprintf("ConfigMap main-guard has cluster %s, but PVC data-main-1 has data of cluster %s", own, other)},
	} {
		e := &v1alpha1.Etcd{ObjectMeta: metav1.ObjectMeta{Name: "main"}}
		s := &state.Observed{Etcd: e, Names: render.Names{Etcd: e}, PVCs: make([]corev1.PersistentVolumeClaim, tt.pvcs)}
		for i := range tt.pods {
			s.Pods = append(s.Pods, corev1.Pod{ObjectMeta: s.Names.Meta(s.Names.Pod(i))})
		}
		r := &Reconciler{State: s, Remote: &remote.Client{State: s, Agents: tt.pods}}
		if got := r.whyUnverified(t.Context(), own); got != tt.want {
			t.Errorf("%s: got %q, want %q", tt.name, got, tt.want)
		}
	}
}
