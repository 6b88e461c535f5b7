package running

import (
	"context"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/guard/restoring"
	"github.com/quorate/quorate/internal/base/parallel"
	"github.com/quorate/quorate/internal/restore"
)

// observe asks all control planes at once: first for boot and data, then the etcd of those
// that have data, and where that does not answer and may be the recovered one, the
// machine API in its place. A target that recovers etcd, and a node that has to join, are asked there
// before they have data.
func (r *run) observe(ctx context.Context) restoring.Observation {
	ctx, cancel := context.WithTimeout(ctx, observeTimeout)
	defer cancel()
	nodes := r.marker.ControlPlanes()
	seen := make([]restoring.Seen, len(nodes))
	parallel.For(len(nodes), func(i int) { seen[i] = ReadNode(ctx, r.Nodes, nodes[i].Address) })
	parallel.For(len(nodes), func(i int) {
		recovers := r.marker.BootstrapAt != nil && r.marker.Step == v1alpha1.StepRecovering && nodes[i].Machine == r.marker.Target
		joins := r.marker.Step == v1alpha1.StepRejoining
		if !seen[i].Data && (!recovers && !joins || seen[i].Mute != "") {
			return
		}
		if seen[i].Data {
			r.probe(ctx, nodes[i].Address, &seen[i])
		}
		if seen[i].Etcd == nil && r.marker.Step != v1alpha1.StepWiping {
			r.readService(ctx, nodes[i].Address, &seen[i])
		}
	})
	all := restoring.Observation{Nodes: map[string]restoring.Seen{}}
	for i, n := range nodes {
		all.Nodes[n.Machine] = seen[i]
	}
	r.readOldMembers(ctx, nodes, &all)
	return all
}

// ReadNode asks a node for its boot, and whether it has etcd data.
func ReadNode(ctx context.Context, nodes restore.Nodes, address string) (seen restoring.Seen) {
	client, err := nodes.Node(address)
	if err == nil {
		seen.BootID, err = client.BootID(ctx)
	}
	if err != nil {
		return restoring.Seen{Mute: err.Error()}
	}
	seen.Data, err = client.HasEtcdData(ctx)
	if err != nil {
		seen.Unread = err.Error()
	}
	return seen
}

func (r *run) probe(ctx context.Context, address string, seen *restoring.Seen) {
	answer, err := r.Etcd.Probe(ctx, address)
	if err != nil {
		seen.Ill = err.Error()
		return
	}
	seen.Etcd = &restoring.Etcd{MemberID: answer.MemberID, Revision: answer.Revision, Members: answer.Members}
}

// readService asks the machine API how an etcd is that gave no answer: it may be out of reach
// from here alone.
func (r *run) readService(ctx context.Context, address string, seen *restoring.Seen) {
	client, err := r.Nodes.Node(address)
	if err == nil {
		var is restoring.Service
		if is, err = client.EtcdService(ctx); err == nil {
			seen.Service = &is
			return
		}
	}
	seen.Unheard = err.Error()
}

// readOldMembers reads who is in the etcd that is to be wiped, from any node but the own one: that
// one may be gone from it.
func (r *run) readOldMembers(ctx context.Context, nodes []restore.Node, all *restoring.Observation) {
	if r.marker.Own == "" || r.marker.Step != v1alpha1.StepWiping {
		return
	}
	for _, n := range nodes {
		if n.Machine == r.marker.Own || !all.Nodes[n.Machine].Data {
			continue
		}
		client, err := r.Nodes.Node(n.Address)
		if err == nil {
			all.Old, err = client.Members(ctx)
		}
		if err == nil {
			return
		}
	}
}
