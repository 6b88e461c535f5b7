package machine

import (
	"context"
	"strings"
	"testing"

	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/internal/talos"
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
	}
}

func TestWrongVotersRemedyHasItsPrecautionsBeforeTheWipe(t *testing.T) {
	const wipe = "`talosctl -n 192.0.2.1 reset --graceful=false --reboot --system-labels-to-wipe "
	rest := wrongVotersRemedy("192.0.2.1")
	for _, want := range []string{
		"`talosctl -n 192.0.2.1 etcd snapshot wrong-voters.snapshot`", "a majority of all etcd members", "the leader", "do not wipe",
		"the cluster endpoint", "lists ETCD as a partition", wipe + "EPHEMERAL,ETCD`", "Otherwise", wipe + "EPHEMERAL`",
	} {
		_, after, found := strings.Cut(rest, want)
		if !found {
			t.Fatalf("%q is missing in the rest of the remedy: %s", want, rest)
		}
		rest = after
	}
}
