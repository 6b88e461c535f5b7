//go:build linux

package realtalos

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/internal/talos"
	"github.com/quorate/quorate/test/harness/realnode"
)

// TestReplaceADeadNode runs the commands of the manual: it generates the TalosMachines, and replaces n3 with n5.
func TestReplaceADeadNode(t *testing.T) {
	options := realnode.TalosOptions{Endpoint: realnode.TalosHub, Discovery: true}
	f := start(t, options)
	f.install(t, "n4")
	if !t.Run("generated machines", f.generateMachines) {
		return
	}
	f.quorate(t, "backup now daily -n factory")
	f.awaitStatus(t, "status factory -n factory", "Healthy voters: 3 of 3. Voter failures tolerated: 1.")
	t.Run("application data", f.findApplicationData)

	dead := f.Nodes[2]
	fresh, err := f.AddControlPlane(options)
	must(t, err)
	must(t, dead.PowerOff())
	f.awaitStatus(t, "status factory -n factory", "at risk", "Healthy voters: 2 of 3. Voter failures tolerated: 0.", "n3")
	_, err = f.command(within(t), "", site.Kubectl, "-n factory delete talosmachine n3 --dry-run=server")
	if err == nil || !strings.Contains(err.Error(), "delete this one before the replacement joins") {
		t.Errorf("got %v, want a refusal that gives the order", err)
	}
	f.wantRefusedByEtcd(t, fresh)

	steps := shellBlocks(t, "operate.md", "Replace a dead control plane node")
	names := strings.NewReplacer("cp-3", dead.Name, "cp-4", fresh.Name, "192.0.2.14", fresh.Address)
	f.underWriter(t, func() {
		f.shell(t, names.Replace(steps[0]))
		f.shell(t, names.Replace(steps[1]))
		must(t, fresh.PowerOn())
		f.Nodes = slices.Delete(f.Nodes, 2, 3)
		f.awaitReady(t)
	})
	said := f.awaitStatus(t, strings.TrimPrefix(steps[2], "quorate "), "Healthy voters: 3 of 3. Voter failures tolerated: 1.", fresh.Name)
	if strings.Contains(said, dead.Name+" ") || strings.Contains(said, "Problem") {
		t.Error("the status still has the dead node, or a problem")
	}
	members, err := f.api(t, fresh).Members(within(t))
	if err != nil || len(members) != 3 || slices.ContainsFunc(members,
		func(m talos.Member) bool { return m.Hostname == dead.Name || m.Learner }) {
		t.Errorf("the members are %+v, %v", members, err)
	}
}

// shellBlocks returns the commands in a section of a page of docs/talos.
func shellBlocks(t *testing.T, page, heading string) (blocks []string) {
	text, err := os.ReadFile(filepath.Join(site.Root, "docs", "talos", page))
	must(t, err)
	_, section, _ := strings.Cut(string(text), "\n## "+heading+"\n")
	section, _, _ = strings.Cut(section, "\n## ")
	for _, block := range regexp.MustCompile("(?s)( *)```sh(\n.*?)```").FindAllStringSubmatch(section, -1) {
		blocks = append(blocks, strings.TrimSpace(strings.ReplaceAll(block[2], "\n"+block[1], "\n")))
	}
	return blocks
}

// shell runs commands once, as a user would paste them.
func (f *factory) shell(t *testing.T, script string) {
	t.Helper()
	began := time.Now()
	out, err := f.command(within(t), "PATH="+site.Path+"\n"+script, "/bin/bash", "-e")
	must(t, err)
	t.Logf("%.0f s for\n%s\n%s", time.Since(began).Seconds(), script, &out.text)
}

// generateMachines requires that the template of the manual gives the machines that the test has declared.
func (f *factory) generateMachines(t *testing.T) {
	before := &v1alpha1.TalosMachineList{}
	must(t, f.Client.List(within(t), before))
	for _, block := range shellBlocks(t, "setup.md", "Create a TalosMachine for each node") {
		f.shell(t, block)
	}
	generated, err := os.ReadFile(filepath.Join(f.Dir, "machines.yaml"))
	if err != nil || strings.Count(string(generated), "kind: TalosMachine") != len(f.Nodes) {
		t.Fatalf("%v:\n%s", err, generated)
	}
	for _, declared := range before.Items {
		applied := &v1alpha1.TalosMachine{}
		must(t, f.Client.Get(within(t), key(declared.Name), applied))
		if applied.Generation != declared.Generation {
			t.Errorf("the template has changed %+v to %+v", declared.Spec, applied.Spec)
		}
	}
}

// awaitStatus runs quorate status until it says all of this.
func (f *factory) awaitStatus(t *testing.T, args string, says ...string) (said string) {
	t.Helper()
	until(t, "quorate status", func(ctx context.Context) error {
		out, _ := f.command(ctx, "", site.Quorate, args) // A problem gives an exit code.
		said = out.text.String()
		if slices.ContainsFunc(says, func(want string) bool { return !strings.Contains(said, want) }) {
			return fmt.Errorf("want %q, got:\n%s", says, said)
		}
		return nil
	})
	t.Logf("quorate %s\n%s", args, said)
	return said
}

// wantRefusedByEtcd shows why the dead node has to go first, and leaves the new one off.
func (f *factory) wantRefusedByEtcd(t *testing.T, fresh *realnode.TalosNode) {
	must(t, fresh.PowerOn())
	until(t, "etcd to refuse the new member", func(context.Context) error {
		log, err := os.ReadFile(filepath.Join(f.Dir, fresh.Name, "init.log"))
		if !strings.Contains(string(log), "etcdserver: unhealthy cluster") {
			return errors.Join(err, fmt.Errorf("its log ends with %s", log[max(0, len(log)-2000):]))
		}
		return nil
	})
	must(t, errors.Join(fresh.PowerOff(), fresh.Wipe()))
}

// findApplicationData checks the plan's reading of real disks, mounts and etcd images.
func (f *factory) findApplicationData(t *testing.T) {
	const plan = "restore talos -n factory --plan"
	if said := f.quorate(t, plan); strings.Contains(said, "Could not") {
		t.Error("a check could not be made")
	}
	must(t, errors.Join(f.Nodes[0].WriteFile("/var/lib/rook/mon-a/keyring"), f.Nodes[1].WriteFile("/opt/local-path-provisioner/pvc-1/table")))
	const found = "On n1: /var/lib/rook (Rook monitors). On n2: /opt/local-path-provisioner (local-path volumes)."
	for _, args := range []string{plan, f.offline(f.snapshots(t)[0].Name) + " --plan"} {
		if _, err := f.command(within(t), "", site.Quorate, args); err == nil || !strings.Contains(err.Error(), found) {
			t.Errorf("got %v, want a refusal with %q", err, found)
		}
	}
}
