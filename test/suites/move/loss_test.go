//go:build linux

package move

import (
	"context"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/guard"
	"github.com/quorate/quorate/test/harness/product"
)

func TestSourceIsLost(t *testing.T) {
	source, target := newSides(t, "lost-source")
	app := share(source, target)
	survive(t, app, target, source)
}

func TestTargetIsLost(t *testing.T) {
	source, target := newSides(t, "lost-target")
	app := share(source, target)
	app.switchTo(target.with(app.etcd.TLS))
	survive(t, app, source, target)
}

// share takes a move to three voters on each side.
func share(source, target *side) *application {
	app := source.start(true)
	target.join()
	target.shell(target.example(waitForJoin))
	target.await("six healthy voters", reports("6 of 6 voters healthy"))
	target.kubectl("wait pdb/orders-moved --for=jsonpath={.status.disruptionsAllowed}=1")
	source.await("three foreign voters", func(e *v1alpha1.Etcd) bool { return guard.ForeignVoters(e) == replicas })
	source.kubectl("wait pdb/orders --for=jsonpath={.status.disruptionsAllowed}=0") // The source cannot check those voters.
	return app
}

// survive cuts the power of the side at which the application writes. Every quorum of six voters
// includes a member of the survivor, so no acknowledged write may be lost.
func survive(t *testing.T, app *application, survivor, lost *side) {
	app.awaitWrites("the join")
	powerOn := sync.OnceFunc(func() {
		ctx, cancel := context.WithTimeout(context.WithoutCancel(t.Context()), limit)
		defer cancel()
		must(t, lost.Cluster.PowerOn("n1"))
		must(t, lost.Cluster.WaitAfterPowerCut(ctx))
	})
	must(t, lost.Cluster.Kill(within(t, limit), "n1"))
	defer powerOn()
	note(t, "== cut the power of %s", lost.context)

	var before v1alpha1.EtcdStatus
	survivor.await("a recovery command", func(e *v1alpha1.Etcd) bool {
		before = e.Status
		return before.RecoveryCommand != ""
	})
	plan := survivor.typeCommand(before.RecoveryCommand)
	if !strings.Contains(plan, "With 3 of 6 voters, the other side has no quorum") {
		t.Error("the plan does not say whether the other side can have a quorum")
	}
	survivor.awaitReady(replicas)
	survivor.wantAllKeysInANewCluster(app, before.ClusterID)

	const pods = "get pods -o 'jsonpath={.items[*].metadata.uid} {.items[*].status.containerStatuses[*].restartCount}'"
	running := survivor.kubectl(pods)
	app.resumeAt(survivor.with(app.etcd.TLS))
	powerOn()
	lost.await("lost its quorum", reports("Quorate=False"))
	lost.kubectl("wait pod --all --timeout=3m '--for=jsonpath={.status.containerStatuses[?(@.name==\"etcd\")].state.running}'")
	app.wantNoDowntime("the other side's return")
	survivor.awaitReady(replicas)
	survivor.wantAllKeysInANewCluster(app, before.ClusterID)
	if now := survivor.kubectl(pods); now != running {
		t.Errorf("the survivor's pods have changed from %s to %s", running, now)
	}
	lost.kubectl("patch etcd " + lost.Name + ` --type=merge -p '{"spec":{"progressDeadlineSeconds":30}}'`)
	lost.unprotect()
	lost.kubectl("delete etcd " + lost.Name + " --wait=false")
	lost.removeField("additionalAdvertisePeerURLs")
}

func (s *side) wantAllKeysInANewCluster(app *application, old v1alpha1.HexID) {
	s.t.Helper()
	e, err := s.Get(within(s.t, limit))
	must(s.t, err)
	if e.Status.ClusterID == old || len(e.Status.Members) != replicas || len(e.Status.ForeignMembers) > 0 {
		s.t.Errorf("want a new cluster without foreign members, got %s with %v", e.Status.ClusterID, e.Status.Members)
	}
	app.wantAllKeys(s.with(app.etcd.TLS))
}

// typeCommand runs a command line of the CLI, and confirms its plan.
func (s *side) typeCommand(line string) string {
	s.t.Helper()
	program, err := product.Build(within(s.t, buildTimeout), s.Cluster.Root(), "quorate")
	must(s.t, err)
	const script = `PATH="$1:$PATH" && eval "$2"`
	result, err := s.Cluster.Command(within(s.t, limit), "y\n"+s.Name+"\n", "bash", "-c", script, "bash", filepath.Dir(program), line)
	note(s.t, "$ %s\n%s%s", line, result.Stdout, result.Stderr)
	if must(s.t, err); result.Code != 0 {
		s.t.Fatalf("exit code %d", result.Code)
	}
	return result.Stdout
}
