//go:build linux

package realnodes

import (
	"maps"
	"path/filepath"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"
)

// starts are the pods of a namespace, each with how often its containers have started.
func starts(t *testing.T, namespace string) map[types.UID]int32 {
	t.Helper()
	found := map[types.UID]int32{}
	for _, p := range pods(t, namespace, nil) {
		for _, s := range append(p.Status.InitContainerStatuses, p.Status.ContainerStatuses...) {
			found[p.UID] += 1 + s.RestartCount
		}
	}
	return found
}

// What the documentation says installs Quorate; doctor finds nothing, and who applies it
// again, as GitOps does all day, restarts nothing.
func TestInstall(t *testing.T) {
	e := orders(t)
	with, err := images()
	must(t, err)
	result, err := shared.Command(t.Context(), "", filepath.Join(with.programs, "quorate"), "doctor")
	must(t, err)
	t.Log("quorate doctor:\n" + result.Stdout + result.Stderr)
	if result.Code != 0 {
		t.Errorf("quorate doctor ends with exit code %d", result.Code)
	}
	if served := strings.Count(result.Stdout, "the certificate served at"); served != 2 {
		t.Errorf("quorate doctor read %d certificates through port-forwards, want 2", served)
	}
	before := []map[types.UID]int32{starts(t, "quorate-system"), starts(t, e.Namespace)}
	install(t)
	must(t, e.WaitSettled(within(t, limit), 3))
	for i, namespace := range []string{"quorate-system", e.Namespace} {
		if now := starts(t, namespace); !maps.Equal(now, before[i]) {
			t.Errorf("a second apply restarted pods in %s: %v became %v", namespace, before[i], now)
		}
	}
}

// Nobody has to make a Secret, label a node or set an image for a first Etcd.
func TestFirstEtcd(t *testing.T) {
	e := orders(t)
	written(t, e)
	nodes := map[string]bool{}
	for _, p := range members(t, e) {
		nodes[p.Spec.NodeName] = true
		for _, c := range p.Status.Conditions {
			if c.Type == corev1.PodReady && c.Status != corev1.ConditionTrue {
				t.Errorf("%s is not ready: %s", p.Name, c.Message)
			}
		}
	}
	if len(nodes) != 3 {
		t.Errorf("three members run on the nodes %v", nodes)
	}
}
