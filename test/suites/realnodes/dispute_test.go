//go:build linux

package realnodes

import (
	"context"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/test/harness/cluster"
	"github.com/quorate/quorate/test/harness/realnode"
)

// Two of five members have the good value. If their nodes are away for long, they receive the leader's database.
func TestDrainsWaitDuringADispute(t *testing.T) {
	e, good := disputedEtcd(t, "journal")
	nodes := strings.Fields(kubectl(t, "get", "pods", good[0], good[1], "-o", "jsonpath={.items[*].spec.nodeName}"))
	t.Cleanup(func() { kubectlLater(t, "uncordon", nodes[0], nodes[1]) })
	drain := func(node, timeout string) string {
		return fmt.Sprintf("drain %s --timeout=%s --pod-selector=app.kubernetes.io/instance=%s %s", node, timeout, e.Name, strings.Join(drainFlagsOfManual(t), " "))
	}
	wantWaiting := func(node string) {
		t.Helper()
		if result := try(t, e, drain(node, "8s")); result.Code == 0 || !strings.Contains(result.Stderr, "disruption budget") {
			t.Fatalf("the drain of %s did not wait: %s%s", node, result.Stdout, result.Stderr)
		}
	}
	wantWaiting(nodes[0])
	wantWaiting(nodes[1])
	awaitStatus(t, e, time.Minute, "Node drains wait")
	choice := printedCommand(t, e, "keep the data of "+good[0]+" and "+good[1]+"$")
	for _, object := range []string{"pod/" + good[0], "pvc/data-" + good[0]} {
		if result := refused(t, e, "delete --wait=false "+object, "only-good-copy"); !strings.Contains(result.Stderr, choice) {
			t.Errorf("the refusal lacks the command %q: %s", choice, result.Stderr)
		}
	}

	startStore(t)
	address := kubectl(t, "get", "pod/store", "-o", "jsonpath={.status.podIP}") // The command runs where no Service name resolves.
	t.Cleanup(func() { kubectlLater(t, "delete", "--ignore-not-found", "etcdbackup/journal") })
	kubectlInput(t, `apiVersion: quorate.dev/v1alpha1
kind: EtcdBackup
metadata: {name: journal}
spec: {etcdRef: {name: journal}, schedule: "@weekly", `+strings.Replace(store, "store.default.svc", address, 1)+`}`, "apply", "-f", "-")
	wantDifference := func(step string) {
		t.Helper()
		out := typeLine(t, printedCommand(t, e, step))
		if !strings.Contains(out, "0 deleted, 1 changed, 0 added") || !strings.Contains(out, "canary") {
			t.Errorf("the difference is not the canary: %s", out)
		}
	}
	wantDifference("^List the keys that differ")

	// The override frees only the pod that has it.
	skipProtection(t, e, "pod/"+good[0])
	wantWaiting(nodes[1])
	admitted(t, e, drain(nodes[0], "2m"))
	skipProtection(t, e, "pod/"+good[1])
	admitted(t, e, drain(nodes[1], "2m"))
	kubectl(t, "wait", "--for=create", "--timeout=1m", "pod/"+good[0])
	admitted(t, e, "delete --wait=false pod/"+good[0]) // It is Pending.
	if result := try(t, e, "delete --wait=false pvc/data-"+good[0]); !strings.Contains(result.Stderr, "(only-good-copy)") {
		t.Errorf("the PVC of a pod that is down is not protected: %s%s", result.Stdout, result.Stderr)
	}

	writeFiller(t, e, 24_000)
	if snapshots := kubectl(t, "get", "etcdbackup/journal", "-o", "jsonpath={.status.snapshots[*].name}"); len(strings.Fields(snapshots)) != 3 {
		t.Errorf("want the backup's first snapshot and one of each version, got %s", snapshots)
	}
	// The first member to return renews the dispute, whose new snapshots must not hide the one with the good value.
	const earlier = "These snapshots are from the disagreement at"
	kubectl(t, "uncordon", nodes[0])
	awaitStatus(t, e, limit, earlier)
	kubectl(t, "uncordon", nodes[1])
	awaitStatus(t, e, limit, "ERR_DATA_OVERWRITTEN")
	wantDifference("^List the keys that differ.*for the disagreement at")
	typeLine(t, printedCommand(t, e, "acknowledge the loss"))
	must(t, e.WaitSettled(within(t, limit), 5))
	kubectl(t, "wait", "--for=jsonpath={.status.disruptionsAllowed}=2", "--timeout=1m", "pdb/"+e.Name)
}

// disputedEtcd scales out an Etcd whose leader has a wrong value. It returns the two members that have the good one.
func disputedEtcd(t *testing.T, name string) (e realnode.Etcd, good []string) {
	t.Helper()
	installed(t)
	must(t, shared.WaitProtection(within(t, limit)))
	e = realnode.Etcd{Cluster: shared, Namespace: "default", Name: name}
	t.Cleanup(func() {
		kubectlLater(t, "delete", "etcd/"+name)
		kubectlLater(t, "delete", "--wait=false", "pvc", "--selector=app.kubernetes.io/instance="+name)
	})
	kubectlInput(t, manifest(t, name, 3), "apply", "-f", "-")
	must(t, e.WaitSettled(within(t, limit), 3))
	writeCanaryAndCutLog(t, e)
	got, err := e.Get(t.Context())
	must(t, err)
	for _, m := range got.Status.Members {
		if m.Leader {
			must(t, shared.OverwriteValue(volumeOf(t, m.Name), goodValue, wrongValue))
		} else {
			good = append(good, m.Name)
		}
	}
	kubectl(t, "scale", "etcd/"+name, "--replicas=5")
	awaitStatus(t, e, limit, string(v1alpha1.ErrDataMismatch))
	kubectl(t, "wait", "--for=condition=Ready", "--timeout=2m", "pods", "--selector=app.kubernetes.io/instance="+name)
	slices.Sort(good)
	return e, good
}

// printedCommand waits until the status has a step whose text matches a pattern, and returns the step's command.
func printedCommand(t *testing.T, e realnode.Etcd, pattern string) (command string) {
	t.Helper()
	must(t, cluster.Until(within(t, 3*time.Minute), "a step that matches "+pattern, func(ctx context.Context) error {
		got, err := e.Get(ctx)
		if err != nil {
			return err
		}
		for _, step := range realnode.Steps(got) {
			if regexp.MustCompile(pattern).MatchString(step.Text) {
				command = step.Command
				return nil
			}
		}
		return fmt.Errorf("%w: %s", errNotYet, realnode.Describe(got))
	}))
	return command
}
