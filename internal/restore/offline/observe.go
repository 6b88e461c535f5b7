package offline

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/url"
	"slices"
	"sync"
	"time"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/guard"
	"github.com/quorate/quorate/guard/restoring"
	"github.com/quorate/quorate/internal/etcd"
	"github.com/quorate/quorate/internal/restore"
	"github.com/quorate/quorate/internal/talos"
)

// lookTimeout bounds the questions to the nodes. It is longer than etcd's own limit of
// 7 seconds, and short enough for a plan within 20 seconds.
const lookTimeout = 8 * time.Second

// sight is what the endpoints say before anything is begun. What does not answer is no
// error here: it may be why there is a recovery.
type sight struct {
	nodes []restore.Node
	// mute says of an address why its machine API did not describe the node.
	mute map[string]error
	// silent says of an address why its etcd gave no answer.
	silent map[string]error
	// services has what the machine API says of each address's etcd.
	services map[string]restoring.Service
	// alive is the furthest answer of etcd; nil if it gave none.
	alive *restore.Probe
}

// observe asks all endpoints at once for their names and their etcd.
func (r *Recovery) observe(ctx context.Context) sight {
	ctx, cancel := context.WithTimeout(ctx, lookTimeout)
	defer cancel()
	count := len(r.Endpoints)
	out := sight{nodes: make([]restore.Node, count), mute: map[string]error{}, silent: map[string]error{}, services: map[string]restoring.Service{}}
	probes, services, errs, silent := make([]restore.Probe, count), make([]restoring.Service, count), make([]error, count), make([]error, count)
	var all sync.WaitGroup
	for i, address := range r.Endpoints {
		all.Go(func() { out.nodes[i], errs[i] = restore.DescribeAt(ctx, r.Nodes, address) })
		all.Go(func() { probes[i], silent[i] = r.Etcd.Probe(ctx, address) })
		all.Go(func() { services[i] = r.service(ctx, address) })
	}
	all.Wait()
	for i, address := range r.Endpoints {
		out.mute[address], out.silent[address], out.services[address] = errs[i], silent[i], services[i]
		if p := &probes[i]; silent[i] == nil {
			out.nodes[i].PeerURLs = p.PeerURLs()
			if out.alive == nil || p.Revision > out.alive.Revision {
				out.alive = p
			}
		}
	}
	// An etcd that cannot be reached from here may live all the same. The machine API gives no revision.
	if i := slices.IndexFunc(services, func(s restoring.Service) bool { return s.Healthy && len(s.Members) > 0 }); out.alive == nil && i >= 0 {
		out.alive = &restore.Probe{MemberID: services[i].MemberID, Members: services[i].Members}
	}
	return out
}

// checkWipeable fails if one of the nodes can never be wiped, so that no question is asked in vain.
func (s sight) checkWipeable(nodes []restore.Node) error {
	for _, n := range nodes {
		if err := s.mute[n.Address]; talos.CannotBeWiped(err) {
			return fmt.Errorf("%w: %w", ErrBlocked, err)
		}
	}
	return nil
}

// warnings name those of the nodes to wipe that do not answer.
func (s sight) warnings(nodes []restore.Node) (out []string) {
	for _, n := range nodes {
		if why := s.mute[n.Address]; why != nil {
			out = append(out, fmt.Sprintf("%s is unreachable, but the restore requires every node: %s. If the node is permanently powered off, exclude it with --without %s.", n.Address, why, n.Address))
		}
	}
	return out
}

// nodesOf are members as nodes, at the hosts of their peer URLs.
func nodesOf(members []guard.Member) (out []restore.Node) {
	for _, m := range members {
		n := restore.Node{NodeName: m.Name, PeerURLs: m.PeerURLs, Role: v1alpha1.MachineControlPlane}
		for _, peer := range m.PeerURLs {
			if at, err := url.Parse(peer); err == nil {
				n.Address = at.Hostname()
			}
		}
		n.Machine = cmp.Or(m.Name, n.Address)
		out = append(out, n)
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
