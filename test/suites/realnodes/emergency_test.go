//go:build linux

package realnodes

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"k8s.io/apimachinery/pkg/api/meta"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/test/harness/cluster"
	pages "github.com/quorate/quorate/test/harness/manual"
	"github.com/quorate/quorate/test/harness/realnode"
)

// examples returns the lines of a page's sh blocks and its yaml blocks, in their order.
func examples(t *testing.T, path string) (commands, objects []string) {
	t.Helper()
	page, err := pages.Read(shared.Root(), path)
	must(t, err)
	for _, block := range page.Blocks {
		switch block.Language {
		case "sh":
			commands = append(commands, strings.Split(strings.TrimSpace(block.Text), "\n")...)
		case "yaml":
			objects = append(objects, block.Text)
		}
	}
	return commands, objects
}

// typeLine runs a line in a shell, and confirms what it asks about the Etcd orders.
func typeLine(t *testing.T, line string) string {
	t.Helper()
	with, err := images()
	must(t, err)
	result, err := shared.Command(within(t, limit), "y\norders\n", "bash", "-c", `PATH="$1:$2:$PATH" && eval "$3"`, "bash", with.programs, shared.Assets(), line)
	must(t, err)
	if t.Logf("$ %s\n%s%s", line, result.Stdout, result.Stderr); result.Code != 0 {
		t.Fatalf("exit code %d", result.Code)
	}
	return result.Stdout
}

// powerOff turns off the nodes of orders-1 and orders-2. It returns them, and the Etcd once that has
// a command for them. The test's cleanup brings the nodes back.
func powerOff(t *testing.T, e realnode.Etcd) (nodes []string, got *v1alpha1.Etcd) {
	t.Helper()
	nodes = []string{member(t, e, 1).Spec.NodeName, member(t, e, 2).Spec.NodeName}
	moveAwayFrom(t, nodes)
	t.Cleanup(func() { kubectlLater(t, append([]string{"uncordon"}, nodes...)...) })
	cutPower(t, nodes...)
	must(t, cluster.Until(within(t, limit), "a command in the status", func(ctx context.Context) (err error) {
		if got, err = e.Get(ctx); err == nil && strings.Count(got.Status.RecoveryCommand, "--without ") != len(nodes) {
			err = fmt.Errorf("%w: %s", errNotYet, realnode.Describe(got))
		}
		return err
	}))
	return nodes, got
}

// moveAwayFrom keeps Quorate and DNS off nodes that will fail. Kubernetes would take five minutes to move them.
func moveAwayFrom(t *testing.T, nodes []string) {
	t.Helper()
	kubectl(t, append([]string{"cordon"}, nodes...)...)
	for _, node := range nodes {
		for _, namespace := range []string{"quorate-system", "kube-system"} {
			kubectl(t, "delete", "pods", "-n", namespace, "--field-selector=spec.nodeName="+node)
		}
	}
	must(t, shared.WaitManager(within(t, limit)))
	kubectl(t, "wait", "-n", "kube-system", "--for=condition=Ready", "--timeout=2m", "pods", "--selector=k8s-app=kube-dns")
}

func writeSome(t *testing.T, e realnode.Etcd) *realnode.Writer {
	t.Helper()
	w, err := e.Write(t.Context())
	must(t, err)
	goesOn(t, w, 50)
	must(t, w.Stop())
	return w
}

func TestManualOfLostQuorum(t *testing.T) {
	commands, _ := examples(t, "docs/restore/recover-quorum.md")
	if len(commands) != 3 {
		t.Fatalf("the page has other commands than this test runs: %q", commands)
	}
	taint, recovery, accept := commands[0], commands[1], commands[2]
	if shown, _ := examples(t, "docs/emergency.md"); !slices.Contains(shown, taint) || !slices.Contains(shown, recovery) {
		t.Errorf("the emergency page has %q, want %q and %q", shown, taint, recovery)
	}
	e := orders(t)

	t.Run("recover", func(t *testing.T) {
		w := writeSome(t, e)
		_, got := powerOff(t, e)
		want := strings.Replace(recovery, " orders ", " orders -n default ", 1)
		if described := typeLine(t, "kubectl describe etcd orders"); got.Status.RecoveryCommand != want || !strings.Contains(described, "first: "+want+"\n") {
			t.Errorf("the status has the command %q, and the page %q", got.Status.RecoveryCommand, want)
		}
		typeLine(t, recovery)
		must(t, e.WaitSettled(within(t, limit), 3))
		must(t, w.Check(within(t, time.Minute)))
		now, err := e.Get(t.Context())
		if must(t, err); now.Status.RecoveryCommand != "" {
			t.Errorf("a healthy Etcd advises %s", now.Status.RecoveryCommand)
		}
	})

	t.Run("move the pods", func(t *testing.T) {
		w := writeSome(t, e)
		nodes, before := powerOff(t, e)
		line := strings.Replace(taint, "node-1 node-2", strings.Join(nodes, " "), 1)
		if message := meta.FindStatusCondition(before.Status.Conditions, v1alpha1.ConditionQuorate).Message; !strings.Contains(message, "("+line+")") {
			t.Errorf("the status lacks %q: %s", line, message)
		}
		typeLine(t, line)
		t.Cleanup(func() { kubectlLater(t, "taint", "node", nodes[0], nodes[1], "node.kubernetes.io/out-of-service-") })
		must(t, e.WaitSettled(within(t, limit), 3))
		must(t, w.Check(within(t, time.Minute)))
		after, err := e.Get(t.Context())
		if must(t, err); after.Status.ClusterID != before.Status.ClusterID {
			t.Error("the cluster was replaced")
		}
	})

	typeLine(t, accept)
	kubectl(t, "annotate", "etcd", e.Name, v1alpha1.AnnotationAcceptMembers+"-")
}

func TestManualOfRestore(t *testing.T) {
	commands, objects := examples(t, "docs/restore/etcd.md")
	if len(objects) != 1 {
		t.Fatalf("the page has %d manifests, want one", len(objects))
	}
	e := orders(t)
	w := writeSome(t, e)
	startStore(t)
	// The page's store and Secrets are the reader's own, and so is the name of the snapshot.
	own := []string{"https://s3.example.com", "http://store.default.svc:7070", "{name: orders-identity}", "{name: vault}", "{name: store}", "{name: vault}"}
	_, backups := examples(t, "docs/backup/schedule.md")
	t.Cleanup(func() { kubectlLater(t, "delete", "--ignore-not-found", "etcdbackup/orders-hourly") })
	kubectlInput(t, strings.NewReplacer(own...).Replace(backups[0]), "apply", "-f", "-")
	typeLine(t, "quorate backup now orders-hourly")
	snapshot := kubectl(t, "get", "etcdbackup/orders-hourly", "-o", "jsonpath={.status.snapshots[0].name}")
	fill := strings.NewReplacer(append(own, "etcd-20300102T150405Z.snapshot.age", snapshot)...).Replace

	c, err := e.Connect(t.Context())
	must(t, err)
	defer func() { must(t, c.Close()) }()
	_, err = c.Put(within(t, time.Minute), "after the snapshot", "there")
	must(t, err)
	for _, line := range commands {
		typeLine(t, fill(line))
	}
	must(t, e.WaitSettled(within(t, limit), 3))
	must(t, w.Check(within(t, time.Minute)))
	if got, err := c.Get(within(t, time.Minute), "after the snapshot"); err != nil || got.Count != 0 {
		t.Errorf("want the later key gone, got %v, %v", got, err)
	}

	// The page's new Etcd must also get a key that only the recorded changes have.
	kubectl(t, "patch", "etcdbackup/orders-hourly", "--type=merge", "-p", `{"spec":{"continuous":{"interval":"5s"}}}`)
	kubectl(t, "wait", "--for=condition=Recording", "--timeout=3m", "etcdbackup/orders-hourly")
	put, err := c.Put(within(t, time.Minute), "recorded", "there")
	must(t, err)
	isRecorded := fmt.Sprint("--for=jsonpath={.status.continuous.ranges[0].toRevision}=", put.Header.Revision)
	kubectl(t, "wait", isRecorded, "--timeout=3m", "etcdbackup/orders-hourly")

	with, err := images()
	must(t, err)
	t.Cleanup(func() {
		kubectlLater(t, "delete", "--ignore-not-found", "etcd/orders-copy")
		kubectlLater(t, "delete", "pvc", "--selector=app.kubernetes.io/instance=orders-copy")
	})
	// The snapshot is of a newer etcd than the default, so the page's rule about the version applies.
	kubectlInput(t, strings.Replace(fill(objects[0]), "  etcd:\n", "  etcd:\n    version: "+with.etcd+"\n", 1), "apply", "-f", "-")
	copied := secured{t, realnode.Etcd{Cluster: shared, Namespace: e.Namespace, Name: "orders-copy"}}
	must(t, copied.WaitSettled(within(t, limit), 3))
	reader, err := copied.with("orders-copy-client-tls").Connect(t.Context())
	must(t, err)
	defer func() { must(t, reader.Close()) }()
	if got, err := reader.Get(within(t, time.Minute), "recorded"); err != nil || got.Count != 1 {
		t.Errorf("want the recorded key in the new Etcd, got %v, %v", got, err)
	}
}
