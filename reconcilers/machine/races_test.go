package machine

import (
	"context"
	"fmt"
	"slices"
	"testing"
	"testing/synctest"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/cel"
	"github.com/quorate/quorate/internal/lease"
)

// This file tests the rows of docs/development/races.md for TalosMachines.

var clusterKey = types.NamespacedName{Namespace: "default", Name: "quay"}

// deletableControlPlanes returns n control plane nodes that have the annotation for a deletion, and are not deleted yet.
func deletableControlPlanes(n int) []client.Object {
	machines := controlPlanes(n + 1)[:n]
	for _, m := range machines {
		m.SetAnnotations(map[string]string{v1alpha1.AnnotationAllowDelete: "true"})
	}
	return machines
}

func (p *played) machine(name string) *v1alpha1.TalosMachine {
	p.t.Helper()
	m := &v1alpha1.TalosMachine{}
	if err := p.api.Get(p.t.Context(), types.NamespacedName{Namespace: "default", Name: name}, m); err != nil {
		p.t.Fatal(err)
	}
	return m
}

// deleteTogether stores the deletions only after the rules have admitted each of them.
func (p *played) deleteTogether(names ...string) {
	p.t.Helper()
	for _, name := range names {
		if verdict := admission(p.t, p.engine, p, p.machine(name)); verdict.Outcome != cel.Allow {
			p.t.Fatalf("the deletion of %s is not admitted: %+v", name, verdict)
		}
	}
	for _, name := range names {
		if err := p.api.Delete(p.t.Context(), p.machine(name)); err != nil {
			p.t.Fatal(err)
		}
	}
}

// reconcileInTurn reconciles the machines often enough for all their removals, and returns the last Removal of each.
func (p *played) reconcileInTurn(r *Reconciler, names ...string) map[string]*metav1.Condition {
	p.t.Helper()
	removals := map[string]*metav1.Condition{}
	for range 5 * len(names) {
		for _, name := range names {
			removals[name] = p.goes(p.t, r, name)
			synctest.Wait()
		}
	}
	return removals
}

func (p *played) wantMembers(want ...string) {
	p.t.Helper()
	var got []string
	for _, m := range p.members {
		got = append(got, m.Name)
	}
	if !slices.Equal(got, want) {
		p.t.Errorf("etcd has the members %v, want %v", got, want)
	}
}

// wantRefused checks that a rule keeps each of these machines, and that no Node was drained.
func (p *played) wantRefused(rule string, names ...string) {
	p.t.Helper()
	process := immortal()
	for _, removal := range p.reconcileInTurn(p.reconciler(process), names...) {
		says(p.t, removal, metav1.ConditionFalse, v1alpha1.ReasonRemovalRefused, "("+rule+")")
	}
	if i := slices.IndexFunc(process.calls, destructive); i >= 0 {
		p.t.Errorf("the controller called %q", process.calls[i])
	}
}

func TestRaceOfAllControlPlanes(t *testing.T) {
	engine := newEngine(t)
	synctest.Test(t, func(t *testing.T) {
		p := newPlayed(t, engine, deletableControlPlanes(3)...)
		p.report(t, true)
		p.deleteTogether("cp-1", "cp-2", "cp-3")
		p.wantRefused("machine-delete-last-control-plane", "cp-1", "cp-2", "cp-3")
		p.wantMembers("cp-1", "cp-2", "cp-3")
	})
}

func TestRaceBelowTheCount(t *testing.T) {
	engine := newEngine(t)
	synctest.Test(t, func(t *testing.T) {
		p := newPlayed(t, engine, deletableControlPlanes(4)...)
		p.report(t, true)
		p.count(t, 3)
		p.deleteTogether("cp-3", "cp-4")
		p.wantRefused("machine-delete-below-count", "cp-3", "cp-4")
		p.wantMembers("cp-1", "cp-2", "cp-3", "cp-4")

		p.count(t, 1)
		p.reconcileInTurn(p.reconciler(immortal()), "cp-3", "cp-4")
		p.wantMembers("cp-1", "cp-2")
	})
}

// With one of four voters down, etcd can spare either cp-3 or cp-4.
func TestRaceForTheLastSpareVoter(t *testing.T) {
	engine := newEngine(t)
	for name, interleave := range map[string]func(*played, *Reconciler){
		"the second starts while the first is leaving": func(p *played, r *Reconciler) {
			leave := make(chan struct{})
			p.beforeLeave = func() { <-leave }
			removals := p.reconcileInTurn(r, "cp-3", "cp-4")
			says(p.t, removals["cp-4"], metav1.ConditionTrue, v1alpha1.ReasonLockHeld, "remove talosmachine cp-3")
			close(leave)
			synctest.Wait()
		},
		"the first leaves between the second's checks and its lock": func(p *played, r *Reconciler) {
			lock := r.Lock
			r.Lock = func(ctx context.Context, cluster types.NamespacedName, operation string) (*lease.Held, error) {
				r.Lock = lock
				p.reconcileInTurn(r, "cp-3")
				return lock(ctx, cluster, operation)
			}
			p.reconcileInTurn(r, "cp-4")
		},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				p := newPlayed(t, engine, deletableControlPlanes(4)...)
				p.members[0].Healthy, p.members[0].Leader, p.members[1].Leader = false, false, true
				p.looks = 0
				p.report(t, false)
				p.deleteTogether("cp-3", "cp-4")
				r := p.reconciler(immortal())
				interleave(p, r)
				removals := p.reconcileInTurn(r, "cp-3", "cp-4")
				says(t, removals["cp-4"], metav1.ConditionFalse, v1alpha1.ReasonRemovalRefused, "(machine-delete-keeps-quorum)")
				p.wantMembers("cp-1", "cp-2", "cp-4")
			})
		})
	}
}

// Each of two TalosMachines for the cluster endpoint may be deleted, because the other one keeps the node in the cluster.
func TestRaceOfTwoMachinesForTheEndpoint(t *testing.T) {
	engine := newEngine(t)
	for name, talosAddress := range map[string]string{
		"the endpoint is the address of the Talos API": "192.0.2.3",
		"the endpoint is only the peer address":        "198.51.100.3",
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				machines := deletableControlPlanes(3)
				for _, m := range machines {
					m.(*v1alpha1.TalosMachine).Status.ClusterEndpoint = "192.0.2.3"
				}
				endpoint := machines[2].(*v1alpha1.TalosMachine)
				endpoint.Status.Address = talosAddress
				twin := endpoint.DeepCopy()
				twin.Name, twin.UID = "twin", "twin"
				p := newPlayed(t, engine, append(machines, twin)...)
				p.members = p.members[:3]
				p.report(t, true)
				p.deleteTogether("cp-3", "twin")
				p.wantRefused("machine-delete-is-endpoint", "cp-3", "twin")
				p.wantMembers("cp-1", "cp-2", "cp-3")
			})
		})
	}
}

// A machine without a TalosCluster needs no annotation, because its deletion would leave the node untouched.
func TestRaceOfADeletionWithANewCluster(t *testing.T) {
	engine := newEngine(t)
	synctest.Test(t, func(t *testing.T) {
		p := newPlayed(t, engine, controlPlanes(4)[:3]...)
		cluster := &v1alpha1.TalosCluster{}
		if err := p.api.Get(t.Context(), clusterKey, cluster); err != nil {
			t.Fatal(err)
		}
		if err := p.api.Delete(t.Context(), cluster); err != nil {
			t.Fatal(err)
		}
		p.deleteTogether("cp-3")
		cluster.ResourceVersion = ""
		if err := p.api.Create(t.Context(), cluster); err != nil {
			t.Fatal(err)
		}
		p.wantRefused("machine-delete-wants-annotation", "cp-3")
		p.wantMembers("cp-1", "cp-2", "cp-3")
	})
}

// A restore holds the cluster's lock while it prepares, and closes the gate before it releases the lock.
func TestRaceOfALowerCountWithARestore(t *testing.T) {
	engine := newEngine(t)
	synctest.Test(t, func(t *testing.T) {
		p := newPlayed(t, engine, controlPlanes(3)...)
		p.count(t, 3)
		p.wantRefused("machine-delete-below-count", "cp-3")

		process := immortal()
		r, gate := p.reconciler(process), &playedGate{m: process}
		r.Gate = gate
		p.count(t, 1)
		const restore = "restore etcd by talosoperation rewind"
		hold, err := r.Lock(t.Context(), clusterKey, restore)
		if err != nil {
			t.Fatal(err)
		}
		says(t, p.reconcileInTurn(r, "cp-3")["cp-3"], metav1.ConditionTrue, v1alpha1.ReasonLockHeld, fmt.Sprintf("%q", restore))

		gate.why = restoreText
		if err := hold.Release(t.Context()); err != nil {
			t.Fatal(err)
		}
		says(t, p.reconcileInTurn(r, "cp-3")["cp-3"], metav1.ConditionTrue, v1alpha1.ReasonRestoreInProgress, restoreText)
		p.wantMembers("cp-1", "cp-2", "cp-3")
	})
}
