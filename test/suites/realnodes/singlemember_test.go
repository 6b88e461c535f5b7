//go:build linux

package realnodes

import (
	"strings"
	"testing"
	"time"

	pages "github.com/quorate/quorate/test/harness/manual"
	"github.com/quorate/quorate/test/harness/realnode"
)

// The commands run back to back, so the test also fails if the page lacks a wait.
func TestManualOfMovingASingleMember(t *testing.T) {
	page, err := pages.Read(shared.Root(), "docs/etcd/scale.md")
	must(t, err)
	commands := page.Commands("move-a-single-member")
	if len(commands) == 0 {
		t.Fatal("the page has no commands for moving a single member")
	}
	installed(t)
	must(t, shared.WaitProtection(within(t, limit)))
	e := realnode.Etcd{Cluster: shared, Namespace: "single-member", Name: "orders", WritesEvery: 100 * time.Millisecond}
	newNamespace(t, e.Namespace, nil)
	kubectlInput(t, manifest(t, e.Name, 1), "-n", e.Namespace, "apply", "-f", "-")
	must(t, e.WaitSettled(within(t, limit), 1))
	// The PersistentVolume may be erased and bound again, so only the PVC shows the replacement.
	readClaimUID := func() string {
		return kubectl(t, "-n", e.Namespace, "get", "pvc/data-orders-0", "-o", "jsonpath={.metadata.uid}")
	}
	oldNode, oldClaim := member(t, e, 0).Spec.NodeName, readClaimUID()
	t.Cleanup(func() { kubectlLater(t, "uncordon", oldNode) })
	w := written(t, e) // Its cleanup checks that no acknowledged write is lost.
	goesOn(t, w, 20)

	for _, line := range commands {
		typeLine(t, strings.ReplaceAll(line, "node-1", oldNode)+" -n "+e.Namespace)
	}

	must(t, e.WaitSettled(within(t, limit), 1))
	goesOn(t, w, 20)
	if member(t, e, 0).Spec.NodeName == oldNode {
		t.Errorf("the member is still on %s", oldNode)
	}
	if readClaimUID() == oldClaim {
		t.Error("the member still has its old PVC")
	}
	t.Logf("in %d writes, the longest pause was %s", w.Acknowledged(), w.LongestPause())
}
