package talosmachine

import (
	"context"
	"errors"
	"fmt"
	"io"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/internal/base/parallel"
	"github.com/quorate/quorate/internal/etcd"
	"github.com/quorate/quorate/internal/talos"
	"github.com/quorate/quorate/test/harness/faketalos"
)

// A lower snapshot count makes etcd 3.6 take a snapshot while it replays its log, before it reaches cp-3's new member.
func TestWrongVotersAreReportedAndCured(t *testing.T) {
	t.Parallel()
	f := newFleet(t, plan{controlPlanes: 3})
	affected := f.talos.Node("cp-1")
	// The count is so high that the controllers' own entries cause no further snapshot, which would be right again.
	const snapshotCount = 4000
	f.fill(affected, snapshotCount, 1)
	f.fill(affected, 200, 8<<10) // Raft replays 1 MiB at a time.
	f.wipe(f.talos.Node("cp-3"))
	f.readyAgain()
	f.wantNoWrongVoters()

	affected.SetSnapshotCount(snapshotCount)
	must(t, affected.Reboot(t.Context()))
	f.untilClusterSays(v1alpha1.ReasonWrongVoters, "etcd has the wrong voters on cp-1,")

	must(t, affected.Reboot(t.Context()))
	f.until("etcd to reject the replayed changes", func(context.Context) error {
		if !strings.Contains(affected.EtcdLog(), "membership: ID exists") {
			return fmt.Errorf("%w: etcd may no longer have the fault", errNotYet)
		}
		return nil
	})
	f.look("cp-1")
	wrong := meta.FindStatusCondition(f.machine("cp-1").Status.Conditions, v1alpha1.ConditionWrongVoters)
	if wrong == nil || wrong.Status != metav1.ConditionTrue {
		t.Fatalf("after the second restart, the condition is %+v", wrong)
	}
	t.Log(wrong.Message)
	if want := "(talosctl -n " + affected.IP + " etcd snapshot "; !strings.Contains(wrong.Message, want) {
		t.Fatalf("the message lacks %s", want)
	}
	f.saveSnapshot(affected)
	f.runPrintedCommand(wrong.Message)
	f.readyAgain()
	f.wantNoWrongVoters()
}

func TestLearnerThatStaysIsCured(t *testing.T) {
	t.Parallel()
	f := newFleet(t, plan{controlPlanes: 3})
	learner := f.talos.Node("cp-3")
	usual := learner.Timing()
	learner.SetTiming(func(timing *faketalos.Timing) { timing.PromotePatience = time.Nanosecond })
	f.wipe(learner)
	message := f.untilClusterSays(v1alpha1.ReasonMemberUnhealthy, "No other node can join while cp-3 is a learner.")
	learner.SetTiming(func(timing *faketalos.Timing) { *timing = usual })
	f.runPrintedCommand(message)
	// The status names no host unless the learner's TalosMachine has reported the member.
	if strings.Contains(message, "then wipe that node's EPHEMERAL volume") {
		f.wipe(learner)
	}
	f.readyAgain()

	added, _ := f.unstarted("cp-4")
	f.runPrintedCommand(f.untilClusterSays(v1alpha1.ReasonMemberUnhealthy, "No other node can join while "+added.PeerURL()+" is a learner."))
	f.lists("cp-1", "cp-2", "cp-3")
}

// fill adds entries with values of a size in bytes to the log.
func (f *fleet) fill(n *faketalos.Node, entries, size int) {
	f.t.Helper()
	ctx, cancel := context.WithTimeout(f.t.Context(), limit)
	defer cancel()
	c, err := n.Etcd(ctx)
	must(f.t, err)
	defer func() { must(f.t, c.Close()) }()
	const writers = 20
	must(f.t, errors.Join(parallel.Map(make([]int, writers), func(int) (err error) {
		for i := 0; i < entries/writers && err == nil; i++ {
			_, err = c.Put(ctx, "filler", strings.Repeat("x", size))
		}
		return err
	})...))
}

// untilClusterSays waits for a reason and a text in the TalosCluster's Ready condition, and returns the message.
func (f *fleet) untilClusterSays(reason, text string) (message string) {
	f.t.Helper()
	f.untilCluster("to say "+text, func(c *v1alpha1.TalosCluster) error {
		ready := meta.FindStatusCondition(c.Status.Conditions, v1alpha1.ConditionReady)
		if message = ready.Message; ready.Reason != reason || !strings.Contains(message, text) {
			return fmt.Errorf("%w: %s: %s", errNotYet, ready.Reason, message)
		}
		return nil
	})
	return message
}

// readyAgain first waits until each status names its node's current voter, because a status from before a wipe is Ready too.
func (f *fleet) readyAgain() {
	f.t.Helper()
	ctx, cancel := context.WithTimeout(f.t.Context(), limit)
	defer cancel()
	for _, name := range []string{"cp-1", "cp-2", "cp-3"} {
		must(f.t, f.talos.Node(name).Voting(ctx))
		f.look(name)
		f.untilMachine(name, "to record its current member", func(m *v1alpha1.TalosMachine) error {
			id, err := f.talos.Node(name).MemberID(ctx)
			if err == nil && m.Status.EtcdMember.ID != etcd.FormatID(id) {
				return errNotYet
			}
			return err
		})
	}
	f.ready()
}

func (f *fleet) wantNoWrongVoters() {
	f.t.Helper()
	for _, n := range f.talos.ControlPlanes() {
		if c := meta.FindStatusCondition(f.machine(n.Name).Status.Conditions, v1alpha1.ConditionWrongVoters); c != nil {
			f.t.Errorf("%s has the condition %+v", n.Name, c)
		}
	}
}

// printedCommand ends a wipe at the end of its step, to skip the command for an ETCD partition, which these nodes do not have.
var printedCommand = regexp.MustCompile(
	`talosctl -n (\S+) (?:reset --graceful=false --reboot --system-labels-to-wipe EPHEMERAL(?:\)|$)|etcd remove-member (\w+))`)

// runPrintedCommand makes the call of the talosctl command in a message.
func (f *fleet) runPrintedCommand(message string) {
	f.t.Helper()
	words := printedCommand.FindStringSubmatch(message)
	nodes := f.talos.Nodes()
	i := slices.IndexFunc(nodes, func(n *faketalos.Node) bool { return words != nil && n.IP == words[1] })
	if i < 0 {
		f.t.Fatalf("the message has no command for a node: %s", message)
	}
	if words[2] == "" {
		f.wipe(nodes[i])
		return
	}
	id, err := strconv.ParseUint(words[2], 16, 64)
	must(f.t, err)
	node, err := talos.NewNode(f.loadBundle(), talos.Options{Address: nodes[i].Endpoint(), Role: talos.Admin})
	must(f.t, err)
	must(f.t, node.RemoveMember(f.t.Context(), id))
	must(f.t, node.Close())
}

// saveSnapshot makes the call of talosctl etcd snapshot.
func (f *fleet) saveSnapshot(n *faketalos.Node) {
	f.t.Helper()
	node, err := talos.NewRestorer(f.loadBundle(), talos.Options{Address: n.Endpoint()})
	must(f.t, err)
	defer func() { must(f.t, node.Close()) }()
	f.until("a snapshot of "+n.Name, func(ctx context.Context) error {
		stream, err := node.Snapshot(ctx)
		if err != nil {
			return err
		}
		_, err = io.Copy(io.Discard, stream)
		return errors.Join(err, stream.Close())
	})
}

// wipe resets a node's EPHEMERAL without leaving etcd, and waits for its next boot.
func (f *fleet) wipe(n *faketalos.Node) {
	f.t.Helper()
	before := n.BootID()
	node, err := talos.NewRestorer(f.loadBundle(), talos.Options{Address: n.Endpoint()})
	must(f.t, err)
	must(f.t, node.Reset(f.t.Context(), nil))
	must(f.t, node.Close())
	f.until(n.Name+" to boot again", func(context.Context) error {
		if now := n.BootID(); now == "" || now == before {
			return errNotYet
		}
		return nil
	})
}

func (f *fleet) loadBundle() *talos.Bundle {
	f.t.Helper()
	bundle, err := talos.LoadBundle(f.talos.Bundle())
	must(f.t, err)
	return bundle
}
