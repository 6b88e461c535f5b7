package etcd

import (
	"slices"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/yaml"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/guard/rejoin"
	"github.com/quorate/quorate/internal/member/agent"
	"github.com/quorate/quorate/internal/testing/edits"
	"github.com/quorate/quorate/reconcilers/etcd/internal/render"
)

// The annotation is needed when there is no quorum, so it must reach the agents then.
func TestAcceptedMembersReachTheAgents(t *testing.T) {
	l := healthyLifeWithTLS(t)
	l.setUnready("main-0", "main-1", "main-2")
	l.failCalls(errSilent)
	for _, c := range []struct {
		annotation string
		want       []rejoin.ID
		complaint  string
	}{
		{annotation: "8e9e05c52164694d", want: []rejoin.ID{0x8e9e05c52164694d}},
		{annotation: " 0A, b,\n", want: []rejoin.ID{0xa, 0xb}},
		{annotation: "main-0,c", want: []rejoin.ID{0xc}, complaint: `contains "main-0", which is not a member ID`},
		{annotation: ""},
	} {
		e := l.etcd().DeepCopy()
		e.Annotations = map[string]string{v1alpha1.AnnotationAcceptMembers: c.annotation}
		put(l.apiStore, e)
		l.reconcileOnly(1)
		var config agent.Config
		noError(t, yaml.Unmarshal([]byte(one[*corev1.ConfigMap](l.apiStore, "main-guard").Data[render.ConfigKey]), &config))
		if !slices.Equal(config.Accept, c.want) {
			t.Errorf("%q: the agents accept %v, want %v", c.annotation, config.Accept, c.want)
		}
		status := edits.Says(l.etcd().Status)
		if strings.Contains(status, "not a member ID") != (c.complaint != "") || !strings.Contains(status, c.complaint) {
			t.Errorf("%q: want the complaint %q in the status:\n%s", c.annotation, c.complaint, status)
		}
	}
}
