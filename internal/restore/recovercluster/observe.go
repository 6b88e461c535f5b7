package recovercluster

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/url"
	"sync"
	"time"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/guard"
	"github.com/quorate/quorate/guard/restoring"
	"github.com/quorate/quorate/internal/etcd"
	"github.com/quorate/quorate/internal/restore"
)

// lookTimeout bounds a look at all nodes.
const lookTimeout = 20 * time.Second

// sight is what the endpoints say before anything is begun. What does not answer is no
// error here: it may be why there is a recovery.
type sight struct {
	nodes []restore.Node
	// mute says of an address why its machine API did not answer.
	mute map[string]string
	// silent says of an address why its etcd gave no answer.
	silent map[string]error
	// alive is the furthest answer of etcd; nil if it gave none.
	alive *restore.Probe
}

// observe asks all endpoints at once for their names and their etcd.
func (r *Recovery) observe(ctx context.Context) sight {
	ctx, cancel := context.WithTimeout(ctx, lookTimeout)
	defer cancel()
	out := sight{nodes: make([]restore.Node, len(r.Endpoints)), mute: map[string]string{}, silent: map[string]error{}}
	probes, errs, silent := make([]restore.Probe, len(r.Endpoints)), make([]error, len(r.Endpoints)), make([]error, len(r.Endpoints))
	var all sync.WaitGroup
	for i, address := range r.Endpoints {
		all.Go(func() { out.nodes[i], errs[i] = restore.DescribeAt(ctx, r.Nodes, address) })
		all.Go(func() { probes[i], silent[i] = r.Etcd.Probe(ctx, address) })
	}
	all.Wait()
	for i := range probes {
		if errs[i] != nil {
			out.mute[r.Endpoints[i]] = errs[i].Error()
		}
		if silent[i] != nil {
			out.silent[r.Endpoints[i]] = silent[i]
			continue
		}
		p := &probes[i]
		out.nodes[i].PeerURLs = p.PeerURLs()
		if out.alive == nil || p.Revision > out.alive.Revision {
			out.alive = p
		}
	}
	if out.alive == nil {
		out.alive = r.aliveByMachineAPI(ctx, out)
	}
	return out
}

// aliveByMachineAPI is an etcd that cannot be reached from here and lives all the same, by the machine
// API of one of its nodes: without a revision; nil if there is none.
func (r *Recovery) aliveByMachineAPI(ctx context.Context, seen sight) *restore.Probe {
	for _, n := range seen.nodes {
		if seen.mute[n.Address] != "" {
			continue
		}
		if is := r.service(ctx, n.Address); is.Healthy && len(is.Members) > 0 {
			return &restore.Probe{MemberID: is.MemberID, Members: is.Members}
		}
	}
	return nil
}

// warnings name those of the nodes to wipe that do not answer.
func (s sight) warnings(nodes []restore.Node) (out []string) {
	for _, n := range nodes {
		if why := s.mute[n.Address]; why != "" {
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

// portTimeout bounds asking whether the target's etcd can be reached.
const portTimeout = 15 * time.Second

// checkPort warns if the target's etcd cannot be reached from here. That is no error yet, since
// etcd may be down, but the restore needs the port later.
func (r *Recovery) checkPort(ctx context.Context, target, address string) []string {
	ctx, cancel := context.WithTimeout(ctx, portTimeout)
	defer cancel()
	_, err := r.Etcd.Probe(ctx, address)
	return r.portWarning(ctx, target, address, err)
}

// portWarning is the warning that follows from the answer to such a probe.
func (r *Recovery) portWarning(ctx context.Context, target, address string, probed error) []string {
	if !errors.Is(probed, etcd.ErrUnreached) {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, portTimeout)
	defer cancel()
	const wants = "Port 2379 must be reachable from this machine. Otherwise the recovery of etcd cannot be verified, and the restore pauses."
	if r.service(ctx, address).Healthy {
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
