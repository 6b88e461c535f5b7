package offline

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/guard"
	"github.com/quorate/quorate/guard/restoring"
	"github.com/quorate/quorate/internal/base/parallel"
	"github.com/quorate/quorate/internal/etcd"
	"github.com/quorate/quorate/internal/restore"
	"github.com/quorate/quorate/internal/restore/preflight"
)

// lookTimeout bounds the questions to the nodes. It is longer than etcd's own limit of
// 7 seconds, and short enough for a plan within 20 seconds.
const lookTimeout = 8 * time.Second

// gather runs the preflight. Meanwhile it asks the Talos API of each endpoint about etcd, which may be running although
// it cannot be reached from here.
func (r *Recovery) gather(ctx context.Context) (*preflight.Facts, map[string]restoring.Service) {
	services := make(chan map[string]restoring.Service, 1)
	go func() {
		ctx, cancel := context.WithTimeout(ctx, lookTimeout)
		defer cancel()
		byAddress := map[string]restoring.Service{}
		for i, s := range parallel.Map(r.Endpoints, func(address string) restoring.Service { return r.service(ctx, address) }) {
			byAddress[r.Endpoints[i]] = s
		}
		services <- byAddress
	}()
	request := preflight.Request{Snapshot: r.Snapshot, IsLocal: r.isLocal(), AllowUnsigned: r.AllowUnsigned, Version: r.Quorate,
		AllowApplicationDataLoss: r.AllowApplicationDataLoss}
	if r.Target != nil {
		request.Snapshot, request.Target = "", preflight.WithBase(r.Target, r.Snapshot)
	}
	for _, address := range r.Endpoints {
		m := v1alpha1.TalosMachine{Spec: v1alpha1.TalosMachineSpec{Endpoint: address, Role: v1alpha1.MachineControlPlane, Approved: true}}
		m.Name = address
		request.Machines = append(request.Machines, m)
	}
	sources := preflight.Sources{
		Store: r.Store, Key: r.Key, Authorities: r.Authorities, ClusterID: r.ClusterID, NodeTimeout: lookTimeout,
		Probe: r.Etcd.Probe, EachValue: r.Etcd.EachValue,
		Dial: func(m *v1alpha1.TalosMachine) (restore.Describer, string, error) {
			api, err := r.Nodes.Node(m.Spec.Endpoint)
			return api, m.Spec.Endpoint, err
		},
	}
	return preflight.Gather(ctx, sources, request), <-services
}

// runningEtcd returns the etcd cluster that still has a quorum, or nil. The Talos API reports no revision.
func runningEtcd(f *preflight.Facts, services map[string]restoring.Service) *restore.Probe {
	if latest := f.Latest(); latest != nil {
		return latest
	}
	for _, n := range f.Nodes {
		if s := services[n.Address]; s.Healthy && len(s.Members) > 0 {
			return &restore.Probe{MemberID: s.MemberID, Members: s.Members}
		}
	}
	return nil
}

// probe returns the answers of those nodes of a restore whose etcd has a quorum.
func (r *Recovery) probe(ctx context.Context, m *restore.Marker) []restore.Probe {
	ctx, cancel := context.WithTimeout(ctx, lookTimeout)
	defer cancel()
	answers := parallel.Map(m.Endpoints(), func(address string) restore.Probe {
		answer, _ := r.Etcd.Probe(ctx, address) // An etcd without a quorum fails.
		return answer
	})
	return slices.DeleteFunc(answers, func(p restore.Probe) bool { return p.MemberID == 0 })
}

// nodeWarnings names the nodes that do not respond, and warns if the target's etcd port cannot be reached.
func nodeWarnings(nodes []preflight.Node, target restore.Node, service restoring.Service) (out []string) {
	var port []string
	for _, n := range nodes {
		if n.Err != nil {
			out = append(out, fmt.Sprintf("%s is unreachable, but the restore requires every node: %s. If the node is permanently powered off, exclude it with --without %s.", n.Address, n.Err, n.Address))
		}
		if n.Address == target.Address {
			port = portWarning(n.Machine, n.EtcdErr, service)
		}
	}
	return append(out, port...)
}

// nodesOf are members as nodes.
func nodesOf(members []guard.Member) (out []restore.Node) {
	for _, m := range members {
		out = append(out, restoring.NodeOf(m))
	}
	return out
}

// checkPort warns if the target's etcd cannot be reached from here. That is no error yet, since
// etcd may be down, but the restore needs the port later.
func (r *Recovery) checkPort(ctx context.Context, target, address string) []string {
	ctx, cancel := context.WithTimeout(ctx, lookTimeout)
	defer cancel()
	service := make(chan restoring.Service, 1)
	go func() { service <- r.service(ctx, address) }()
	_, err := r.Etcd.Probe(ctx, address)
	return portWarning(target, err, <-service)
}

// portWarning is the warning that follows from the answer to such a probe.
func portWarning(target string, probed error, service restoring.Service) []string {
	if !errors.Is(probed, etcd.ErrUnreached) {
		return nil
	}
	const wants = "Port 2379 must be reachable from this machine. Otherwise the recovery of etcd cannot be verified, and the restore pauses."
	if service.Healthy {
		return []string{fmt.Sprintf("The Talos API reports etcd on %s as healthy, but etcd is unreachable from this machine: %s. %s", target, probed, wants)}
	}
	return []string{fmt.Sprintf("etcd on %s is unreachable from this machine, which is expected while etcd is down: %s. %s", target, probed, wants)}
}

// service is what the machine API says of a node's etcd; nothing if it does not answer.
func (r *Recovery) service(ctx context.Context, address string) restoring.Service {
	node, err := r.Nodes.Node(address)
	if err != nil {
		return restoring.Service{}
	}
	is, err := node.EtcdService(ctx)
	if err != nil {
		return restoring.Service{}
	}
	return is
}
