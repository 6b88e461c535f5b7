//go:build linux

package unfamiliar

import (
	"context"
	"fmt"
	"net/netip"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/quorate/quorate/api/v1alpha1"
)

// baseValues leave the two replicas of the webhook no spare node.
const baseValues = `
image: {registry: registry.example.com, tag: v1}
webhook:
  hostNetwork: true
  nodeSelector: {example.com/webhook: allowed}
`

// applyValues installs the chart, or adds values to the installation, and waits for the rollouts.
func (s *scenario) applyValues(t *testing.T, values string) {
	t.Helper()
	s.run(t, values, s.helm, "upgrade", "--install", "quorate", filepath.Join(s.Root(), "manifests", "chart"),
		"--namespace", system, "--reuse-values", "--values", "-")
	must(t, s.WaitManager(within(t, limit)))
	must(t, s.WaitProtection(within(t, limit)))
}

func (s *scenario) install(t *testing.T) {
	s.listenersBefore = s.listeners(t)
	s.kubectl(t, "label", "nodes", "n1", "n2", "example.com/webhook=allowed")
	s.applyValues(t, baseValues)
}

func (s *scenario) setManagerProxy(t *testing.T) {
	s.applyValues(t, fmt.Sprintf(`https_proxy: "http://manager:%s@%s"`, managerPassword, s.store.Proxy))
}

func (s *scenario) reconfigure(t *testing.T) {
	webhooks := func() []string {
		return strings.Fields(s.kubectl(t, "get", "pods", "-n", system, "-l", "app.kubernetes.io/component=webhook", "-o", "name"))
	}
	oldWebhooks, members := webhooks(), s.servingPods(t)
	s.applyValues(t, fmt.Sprintf(`
restorePods: {https_proxy: "http://pods:%s@%s"}
podAnnotations: {example.com/rollout: second}
`, podsPassword, s.store.Proxy))
	eventually(t, "two new webhook pods", func(context.Context) error { // A finished rollout can still have a terminating pod.
		if now := webhooks(); len(now) != 2 || slices.Contains(oldWebhooks, now[0]) || slices.Contains(oldWebhooks, now[1]) {
			return fmt.Errorf("the pods were %q and are %q", oldWebhooks, now)
		}
		return nil
	})
	s.awaitBackupCondition(t, v1alpha1.ConditionRestoreReady, metav1.ConditionTrue, v1alpha1.ReasonStoreChecked)
	s.checkMembersKept(t, members)
}

func (s *scenario) checkListeners(t *testing.T) {
	added := slices.DeleteFunc(s.listeners(t), func(socket string) bool { return slices.Contains(s.listenersBefore, socket) })
	if want := []string{"n1 tcp *:10270", "n2 tcp *:10270"}; !slices.Equal(added, want) {
		t.Errorf("the installation has opened %q on the nodes, want %q", added, want)
	}
}

// listeners returns the nodes' listening sockets, except those on loopback.
func (s *scenario) listeners(t *testing.T) (sockets []string) {
	for _, node := range nodeNames {
		table, err := s.Exec(within(t, limit), node, "ss", "--no-header", "--listening", "--numeric", "--tcp", "--udp")
		must(t, err)
		for line := range strings.Lines(table) {
			fields := strings.Fields(line)
			protocol, local := fields[0], fields[4]
			if address, err := netip.ParseAddrPort(local); err != nil || !address.Addr().IsLoopback() {
				sockets = append(sockets, node+" "+protocol+" "+local)
			}
		}
	}
	return sockets
}
