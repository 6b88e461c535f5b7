// Package controlplane reaches the control plane of a TalosCluster as it is now: its
// secrets bundle, its machines, their machine API and their etcd. Nothing is read from
// a cache of objects, and nothing is decided here.
package controlplane

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"

	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/internal/talos"
)

// Access reaches the control planes of TalosClusters. It is safe for use by many at
// once.
type Access struct {
	live     client.Reader
	timeouts talos.Timeouts
	dial     dial

	mu      sync.Mutex
	bundles map[types.NamespacedName]kept
}

// New reads with live, which must ask the API server itself. Secrets are only ever got
// by name.
func New(live client.Reader, t talos.Timeouts) *Access {
	return &Access{live: live, timeouts: t, dial: dialEtcd, bundles: map[types.NamespacedName]kept{}}
}

// Machines is [MachinesOf] at the API server itself.
func (a *Access) Machines(ctx context.Context, namespace, cluster string) ([]v1alpha1.TalosMachine, error) {
	return MachinesOf(ctx, a.live, namespace, cluster)
}

// MachinesOf returns all TalosMachines of a cluster sorted by name, also workers and those that
// nobody has approved.
func MachinesOf(ctx context.Context, from client.Reader, namespace, cluster string) ([]v1alpha1.TalosMachine, error) {
	var list v1alpha1.TalosMachineList
	if err := from.List(ctx, &list, client.InNamespace(namespace)); err != nil {
		return nil, fmt.Errorf("list the TalosMachines in %s: %w", namespace, err)
	}
	machines := slices.DeleteFunc(list.Items, func(m v1alpha1.TalosMachine) bool { return m.Spec.ClusterRef.Name != cluster })
	slices.SortFunc(machines, func(a, b v1alpha1.TalosMachine) int { return strings.Compare(a.Name, b.Name) })
	return machines, nil
}

// UnfinishedOf returns the TalosOperations of a cluster that have not completed.
func UnfinishedOf(ctx context.Context, from client.Reader, namespace, cluster string) ([]v1alpha1.TalosOperation, error) {
	var list v1alpha1.TalosOperationList
	if err := from.List(ctx, &list, client.InNamespace(namespace)); err != nil {
		return nil, fmt.Errorf("list the TalosOperations in %s: %w", namespace, err)
	}
	return slices.DeleteFunc(list.Items, func(o v1alpha1.TalosOperation) bool {
		return o.Spec.ClusterRef.Name != cluster || o.Status.Phase == v1alpha1.PhaseCompleted
	}), nil
}

// Dial makes a client of the machine's API, which connects when it is first used. The
// caller closes it.
func (a *Access) Dial(b *talos.Bundle, m *v1alpha1.TalosMachine, role talos.Role) (*talos.Node, error) {
	node, err := talos.NewNode(b, talos.Options{Address: APIAddress(m), Role: role, Timeouts: a.timeouts})
	if err != nil {
		return nil, fmt.Errorf("connect to TalosMachine %s: %w", m.Name, err)
	}
	return node, nil
}

// Restorer makes a client of all that a restore asks of the machine's API, which connects
// when it is first used. The caller closes it.
func (a *Access) Restorer(b *talos.Bundle, m *v1alpha1.TalosMachine) (*talos.Restorer, error) {
	return a.restorer(b, m, talos.Admin)
}

// Snapshotter makes the same client for a backup: as an operator it can read a snapshot
// of etcd, and the machine lets it reset nothing.
func (a *Access) Snapshotter(b *talos.Bundle, m *v1alpha1.TalosMachine) (*talos.Restorer, error) {
	return a.restorer(b, m, talos.Operator)
}

func (a *Access) restorer(b *talos.Bundle, m *v1alpha1.TalosMachine, role talos.Role) (*talos.Restorer, error) {
	node, err := talos.NewRestorer(b, talos.Options{Address: APIAddress(m), Role: role, Timeouts: a.timeouts})
	if err != nil {
		return nil, fmt.Errorf("connect to TalosMachine %s: %w", m.Name, err)
	}
	return node, nil
}
