//go:build linux

package realtalos

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"k8s.io/apimachinery/pkg/api/meta"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/test/harness/realnode"
)

// usualFirewall opens etcd to the control plane nodes only, and the other services to the whole network.
const usualFirewall = `
apiVersion: v1alpha1
kind: NetworkDefaultActionConfig
ingress: block
---
apiVersion: v1alpha1
kind: NetworkRuleConfig
name: services
portSelector: {ports: [6443, 10250, 50000-50001], protocol: tcp}
ingress: [{subnet: 10.5.0.0/24}]
---
apiVersion: v1alpha1
kind: NetworkRuleConfig
name: etcd
portSelector: {ports: [2379-2380], protocol: tcp}
ingress: [{subnet: 10.5.0.11/32}, {subnet: 10.5.0.12/32}, {subnet: 10.5.0.13/32}]
`

// TestFirewall has the manager on the worker. The nodes boot with their firewall, because a firewall that is
// turned on later interrupts the connections that the kernel has not tracked.
func TestFirewall(t *testing.T) {
	rule := ruleOfTheManual(t, realnode.TalosAddress(4)+"/32")
	f := start(t, realnode.TalosOptions{Endpoint: realnode.TalosHub, Discovery: true, ControlPlaneDocuments: usualFirewall})
	f.wantEtcdClosedToOthers(t)
	f.deploy(t, "n4")
	until(t, "the status to name the firewall", func(ctx context.Context) error {
		c := &v1alpha1.TalosCluster{}
		if err := f.Client.Get(ctx, key(name), c); err != nil {
			return err
		}
		ready := meta.FindStatusCondition(c.Status.Conditions, v1alpha1.ConditionReady)
		if ready == nil || ready.Reason != v1alpha1.ReasonNoQuorum || !strings.Contains(ready.Message, "ingress firewall opens port 2379 to the manager") {
			return fmt.Errorf("the condition Ready is %+v", ready)
		}
		t.Log("without the rule:", ready.Message)
		return nil
	})

	for _, n := range f.Nodes[:3] {
		must(t, f.ApplyDocuments(within(t), n, rule))
	}
	f.awaitReady(t)
	f.wantEtcdClosedToOthers(t)
	f.quorate(t, "backup now daily -n factory")
	if got := f.snapshots(t); len(got) == 0 || got[0].WithoutQuorum {
		t.Errorf("want a snapshot that was taken with a quorum, got %+v", got)
	}
	f.startRecording(t)
	f.kubectl(t, "", "-n factory create configmap recorded")
	t.Log("with the rule, the recording has reached", f.recorded(t))
}

// ruleOfTheManual returns the manual's rule for the subnet of the manager's nodes.
func ruleOfTheManual(t *testing.T, subnet string) string {
	const example = "192.0.2.0/24"
	page, err := os.ReadFile(filepath.Join(site.Root, "docs", "talos", "setup.md"))
	must(t, err)
	block := regexp.MustCompile("```yaml\n([^`]*kind: NetworkRuleConfig[^`]*)```").FindStringSubmatch(string(page))
	if block == nil || !strings.Contains(block[1], example) {
		t.Fatalf("the page has no NetworkRuleConfig for %s", example)
	}
	return strings.Replace(block[1], example, subnet, 1)
}

// wantEtcdClosedToOthers connects from the test's own address, to which no rule opens etcd's port.
func (f *factory) wantEtcdClosedToOthers(t *testing.T) {
	t.Helper()
	for _, n := range f.Nodes[:3] {
		conn, err := net.DialTimeout("tcp", net.JoinHostPort(n.Address, "2379"), 2*time.Second)
		if err == nil {
			must(t, conn.Close())
		}
		if failure, ok := errors.AsType[net.Error](err); !ok || !failure.Timeout() {
			console, _ := os.ReadFile(filepath.Join(f.Dir, n.Name, "init.log")) // It only explains the failure.
			t.Fatalf("connect to etcd on %s: got %v, want a timeout. Talos logged: %q", n.Name, err, regexp.MustCompile(`(?i).*nftables.*`).FindAll(console, 10))
		}
	}
}
