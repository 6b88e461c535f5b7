package restore

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/guard/restoring"
	"github.com/quorate/quorate/internal/base/conditions"
	"github.com/quorate/quorate/internal/controlplane"
	"github.com/quorate/quorate/internal/restore"
	"github.com/quorate/quorate/internal/restore/gate"
	"github.com/quorate/quorate/internal/restore/prepare"
	"github.com/quorate/quorate/internal/snapshot"
	"github.com/quorate/quorate/internal/snapshot/stored"
	"github.com/quorate/quorate/internal/store"
	"github.com/quorate/quorate/reconcilers/cycle"
)

// sight is what the machines said.
type sight struct {
	nodes  []restore.Node
	silent []restoring.Silent
	// own is the control plane that this process runs on.
	own string
	// deadEndpoint is that of restore.DeadEndpoint.
	deadEndpoint string
}

// read compares what is asked for with what there is: no machine is asked.
func (w *preparation) read(ctx context.Context) (err error) {
	if w.bundle, err = w.Plane.Bundle(ctx, w.Cluster); err != nil {
		return err
	}
	if w.machines, err = w.Plane.Machines(ctx, w.Cluster.Namespace, w.Cluster.Name); err != nil {
		return err
	}
	if w.secrets, err = w.Secrets(ctx, w.Cluster); err != nil {
		return err
	}
	if w.hosting, err = hostingOf(ctx, w.Hosts, client.ObjectKeyFromObject(w.Cluster)); err != nil {
		return err
	}
	if err = w.readMeta(ctx); err != nil {
		return err
	}
	return w.readEtcds(ctx)
}

// readMeta reads what stands beside the snapshot. Where nothing does, it is not whole.
func (w *preparation) readMeta(ctx context.Context) (err error) {
	beside := stored.Beside{Store: w.Store, Key: w.secrets.Key, Known: stored.KnownOf(w.Backup)}
	w.meta, err = beside.Meta(ctx, w.Operation.Spec.EtcdRestore.Snapshot)
	if errors.Is(err, store.ErrNotFound) {
		return nil
	}
	if errors.Is(err, snapshot.ErrUnproved) {
		w.unproved = conditions.OneLine(err)
		return nil
	}
	return err
}

// readEtcds keeps the sizes of Etcds, to hold those that come back at another one.
func (w *preparation) readEtcds(ctx context.Context) error {
	all, err := etcdsInReach(ctx, w.Live, w.hosting, w.Cluster.Namespace)
	if err != nil {
		return err
	}
	for i := range all {
		e := &all[i]
		w.etcds = append(w.etcds, restore.EtcdSize{Namespace: e.Namespace, Name: e.Name, Replicas: sizeOf(e)})
	}
	return nil
}

// askTimeout bounds what all machines are asked.
const askTimeout = 40 * time.Second

// describeMachines asks all machines at once. A control plane that does not answer, or whose data
// cannot be read, stands in the way; a worker does not.
func (w *preparation) describeMachines(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, askTimeout)
	defer cancel()
	var group sync.WaitGroup
	nodes, errs, revisions := make([]restore.Node, len(w.machines)), make([]error, len(w.machines)), make([]int64, len(w.machines))
	for i := range w.machines {
		if !w.machines[i].Spec.Approved {
			continue
		}
		group.Go(func() { nodes[i], revisions[i], errs[i] = w.describeMachine(ctx, &w.machines[i]) })
	}
	group.Wait()
	for i, m := range w.machines {
		switch {
		case !m.Spec.Approved:
		case errs[i] != nil && controlplane.Approved(&m):
			w.seen.silent = append(w.seen.silent, restoring.Silent{Machine: m.Name, Why: conditions.OneLine(errs[i])})
		default:
			w.seen.nodes = append(w.seen.nodes, nodes[i])
		}
	}
	w.live = slices.Max(append(revisions, 0))
	if len(w.seen.silent) == 0 { // A silent node may be the endpoint.
		w.seen.deadEndpoint = restore.DeadEndpoint(ctx, w.seen.nodes)
	}
	w.findOwn(ctx)
	return nil
}

func (w *preparation) describeMachine(ctx context.Context, m *v1alpha1.TalosMachine) (n restore.Node, revision int64, err error) {
	n = restore.Node{Machine: m.Name, NodeName: m.Status.NodeName, Role: m.Spec.Role}
	api, err := w.Dial(w.bundle, m)
	if err != nil {
		return n, 0, err
	}
	defer func() { _ = api.Close() }() // nothing was written through it
	n.Address = api.Address()
	if controlplane.Approved(m) {
		revision, err = w.describeControlPlane(ctx, api, &n)
		return n, revision, err
	}
	name, err := api.NodeName(ctx)
	if err != nil && n.NodeName == "" {
		return n, 0, err
	}
	n.NodeName = cmp.Or(name, n.NodeName)
	return n, 0, nil
}

// describeControlPlane asks a control plane for what its wipe needs, and its etcd for its revision.
func (w *preparation) describeControlPlane(ctx context.Context, api Node, n *restore.Node) (revision int64, err error) {
	if err := api.VerifyCluster(ctx); err != nil {
		return 0, err
	}
	if err := restore.Describe(ctx, api, n); err != nil {
		return 0, err
	}
	found, err := w.Probe(ctx, w.bundle, n.Address)
	if err != nil {
		return 0, fmt.Errorf("query etcd on the node: %w", err)
	}
	n.MemberID, n.PeerURLs = found.MemberID, found.PeerURLs()
	return found.Revision, nil
}

// findOwn tells which control plane this process runs on: by the Node's name, as the
// machine itself gives it, or by the Node's addresses.
func (w *preparation) findOwn(ctx context.Context) {
	if w.NodeName == "" || w.hosting == gate.Elsewhere {
		return
	}
	node, _ := cycle.Get[corev1.Node](ctx, w.Live, types.NamespacedName{Name: w.NodeName}) // Without it, the names alone count.
	reported := func(_ context.Context, m *v1alpha1.TalosMachine) string {
		i := slices.IndexFunc(w.seen.nodes, func(n restore.Node) bool { return n.Machine == m.Name })
		if i < 0 {
			return ""
		}
		return w.seen.nodes[i].NodeName
	}
	if own := prepare.MachineOf(ctx, w.machines, w.NodeName, node, reported); own != nil && controlplane.Approved(own) {
		w.seen.own = own.Name
		w.nameOwn()
	}
}

// nameOwn gives a machine that says no name the one by which it was found: the job tells
// by it where it runs.
func (w *preparation) nameOwn() {
	for i := range w.seen.nodes {
		if n := &w.seen.nodes[i]; n.Machine == w.seen.own {
			n.NodeName = cmp.Or(n.NodeName, w.NodeName)
		}
	}
}

// readUnfinished adds the operations that were ordered before this one.
func (w *preparation) readUnfinished(ctx context.Context, p *restoring.Prospect) error {
	operations, err := controlplane.UnfinishedOf(ctx, w.Live, w.Cluster.Namespace, w.Cluster.Name)
	for _, o := range operations {
		if o.Name != w.Operation.Name && older(&o, w.Operation) {
			p.Unfinished = append(p.Unfinished, restoring.Unfinished{Name: o.Name, Phase: o.Status.Phase})
		}
	}
	return err
}

// older reports whether o was ordered first. The name breaks a tie.
func older(o, than *v1alpha1.TalosOperation) bool {
	return cmp.Or(o.CreationTimestamp.Compare(than.CreationTimestamp.Time), strings.Compare(o.Name, than.Name)) < 0
}
