package machine

import (
	"context"
	"slices"
	"strings"
	"testing"
	"testing/synctest"

	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/internal/base/conditions"
	"github.com/quorate/quorate/internal/talos"
	"github.com/quorate/quorate/internal/testing/statusscreen"
)

type nodeWithVoters struct {
	Node
	voters talos.Voters
	err    error
}

func (n nodeWithVoters) Voters(context.Context) (talos.Voters, error) { return n.voters, n.err }

func TestWrongVotersStayUntilASnapshotIsRight(t *testing.T) {
	p := fresh(t, func(*v1alpha1.TalosMachine) {})
	key := types.NamespacedName{Namespace: "default", Name: "cp-1"}
	for _, step := range []struct {
		name string
		node nodeWithVoters
		want metav1.ConditionStatus
	}{
		{"no snapshot yet", nodeWithVoters{}, ""},
		{"unreadable", nodeWithVoters{err: talos.ErrFailed}, metav1.ConditionUnknown},
		{"no data", nodeWithVoters{err: talos.ErrNotFound}, ""},
		{"wrong", nodeWithVoters{voters: talos.Voters{Counted: []uint64{1}, Listed: []uint64{1, 2}}}, metav1.ConditionTrue},
		{"wrong, then unreadable", nodeWithVoters{err: talos.ErrFailed}, metav1.ConditionTrue},
		{"wrong, then booting", nodeWithVoters{err: talos.ErrNotFound}, metav1.ConditionTrue},
		{"right", nodeWithVoters{voters: talos.Voters{Counted: []uint64{1, 2}, Listed: []uint64{1, 2}}}, ""},
	} {
		r := p.reconciler(immortal())
		dial := r.Dial
		r.Dial = func(b *talos.Bundle, m *v1alpha1.TalosMachine, role talos.Role) (_ Node, err error) {
			step.node.Node, err = dial(b, m, role)
			return step.node, err
		}
		if _, err := r.Reconcile(t.Context(), reconcile.Request{NamespacedName: key}); err != nil {
			t.Fatal(err)
		}
		m := &v1alpha1.TalosMachine{}
		if err := p.api.Get(t.Context(), key, m); err != nil {
			t.Fatal(err)
		}
		var got metav1.ConditionStatus
		if c := meta.FindStatusCondition(m.Status.Conditions, v1alpha1.ConditionWrongVoters); c != nil {
			got = c.Status
		}
		if got != step.want {
			t.Errorf("%s: the condition is %q, want %q", step.name, got, step.want)
		}
		if got == metav1.ConditionTrue {
			statusscreen.Check(t, statusscreen.OfTalos(m), "talosctl -n 192.0.2.1 etcd snapshot", "1. Save this member's data")
		}
	}
}

func TestWrongVotersRemedyHasItsPrecautionsBeforeTheWipe(t *testing.T) {
	const wipe = "talosctl -n 192.0.2.1 reset --graceful=false --reboot --system-labels-to-wipe "
	rest := conditions.Describe(v1alpha1.Problem{Steps: wrongVotersRemedy("192.0.2.1")}) + "\n"
	for _, want := range []string{
		"(talosctl -n 192.0.2.1 etcd snapshot wrong-voters.snapshot)", "a majority of all etcd members", "the leader", "do not wipe",
		"the cluster endpoint", "get volumestatus", "allow it, and ETCD is listed as a partition", wipe + "EPHEMERAL,ETCD)",
		"allow it, and ETCD is no partition", wipe + "EPHEMERAL\n",
	} {
		_, after, found := strings.Cut(rest, want)
		if !found {
			t.Fatalf("%q is missing in the rest of the remedy: %s", want, rest)
		}
		rest = after
	}
}

func (p *played) setWrongVoters(t *testing.T, name string, status metav1.ConditionStatus) {
	t.Helper()
	m := &v1alpha1.TalosMachine{}
	if err := p.api.Get(t.Context(), types.NamespacedName{Namespace: "default", Name: name}, m); err != nil {
		t.Fatal(err)
	}
	meta.SetStatusCondition(&m.Status.Conditions, metav1.Condition{Type: v1alpha1.ConditionWrongVoters, Status: status, Reason: v1alpha1.ReasonWrongVoters})
	if err := p.api.Status().Update(t.Context(), m); err != nil {
		t.Fatal(err)
	}
}

func TestRemovalWithWrongVoters(t *testing.T) {
	const refusal = "Cannot remove etcd member cp-4 of machine cp-4: etcd has the wrong voters on cp-2, and could lose acknowledged writes without cp-4; " +
		"first follow the remedy in the TalosMachine's condition WrongVoters, or "
	engine := newEngine(t)
	for name, c := range map[string]struct {
		wrong   []string
		prepare func(*testing.T, *played, *Reconciler)
		waits   bool
	}{
		"another voter":                {wrong: []string{"cp-2"}, waits: true},
		"found during the drain":       {wrong: []string{"cp-2"}, waits: true, prepare: func(t *testing.T, p *played, r *Reconciler) { p.goes(t, r, "cp-4") }},
		"the affected member":          {wrong: []string{"cp-4"}},
		"one of two affected members":  {wrong: []string{"cp-2", "cp-4"}},
		"a learner":                    {wrong: []string{"cp-2"}, prepare: func(_ *testing.T, p *played, _ *Reconciler) { p.members[3].Learner = true }},
		"the affected member has left": {wrong: []string{"cp-2"}, prepare: func(_ *testing.T, p *played, _ *Reconciler) { p.members = slices.Delete(p.members, 1, 2) }},
		"voters that cannot be read":   {prepare: func(t *testing.T, p *played, _ *Reconciler) { p.setWrongVoters(t, "cp-2", metav1.ConditionUnknown) }},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				p, process := newPlayed(t, engine, controlPlanes(4)...), immortal()
				r := p.reconciler(process)
				settle := func() (removal *metav1.Condition) {
					for range 10 {
						removal = p.goes(t, r, "cp-4")
						synctest.Wait()
					}
					return removal
				}
				if c.prepare != nil {
					c.prepare(t, p, r)
				}
				for _, name := range c.wrong {
					p.setWrongVoters(t, name, metav1.ConditionTrue)
				}
				if before := len(process.calls); c.waits {
					says(t, settle(), metav1.ConditionFalse, v1alpha1.ReasonRemovalRefused, refusal)
					if calls := process.calls[before:]; slices.ContainsFunc(calls, destructive) {
						t.Errorf("a destructive call is among %q", calls)
					}
					p.setWrongVoters(t, "cp-2", metav1.ConditionFalse)
				}
				if removal := settle(); removal != nil || len(p.sent) != 1 {
					t.Errorf("want one completed removal, got %q and %+v", p.sent, removal)
				}
			})
		})
	}
}

func TestDeletingTheAffectedMachineFreesTheRemovalOfADeadVoter(t *testing.T) {
	engine := newEngine(t)
	synctest.Test(t, func(t *testing.T) {
		machines := controlPlanes(4)
		affected, dead := machines[1], machines[3]
		affected.SetAnnotations(dead.GetAnnotations())
		affected.SetFinalizers(dead.GetFinalizers())
		p := newPlayed(t, engine, machines...)
		r := p.reconciler(immortal())
		p.members[3].Healthy = false
		p.setWrongVoters(t, "cp-2", metav1.ConditionTrue)
		says(t, p.goes(t, r, "cp-4"), metav1.ConditionFalse, v1alpha1.ReasonRemovalRefused, "delete that TalosMachine")
		if err := p.api.Delete(t.Context(), affected); err != nil {
			t.Fatal(err)
		}
		for range 20 {
			p.goes(t, r, "cp-4")
			p.goes(t, r, "cp-2")
			synctest.Wait()
		}
		if first, second := p.goes(t, r, "cp-2"), p.goes(t, r, "cp-4"); first != nil || second != nil || len(p.members) != 2 {
			t.Errorf("got %+v and %+v with %d members, want both removals to be complete", first, second, len(p.members))
		}
	})
}
