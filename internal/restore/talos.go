package restore

import (
	"cmp"
	"context"
	"errors"
	"io"
	"sync"

	"github.com/quorate/quorate/guard"
	"github.com/quorate/quorate/guard/restoring"
	"github.com/quorate/quorate/internal/controlplane"
	"github.com/quorate/quorate/internal/etcd"
	"github.com/quorate/quorate/internal/snapshot"
	"github.com/quorate/quorate/internal/snapshot/recorder"
	"github.com/quorate/quorate/internal/snapshot/stored"
	"github.com/quorate/quorate/internal/talos"
)

// Secrets is what a restore needs of a cluster's secrets bundle.
type Secrets struct {
	Bundle      *talos.Bundle
	Key         *snapshot.Key
	Authorities snapshot.Fingerprints
}

// ParseSecrets reads a secrets bundle in YAML.
func ParseSecrets(data []byte) (s Secrets, err error) {
	if s.Bundle, err = talos.LoadBundle(data); err != nil {
		return s, err
	}
	if s.Key, err = snapshot.DeriveKey(data); err != nil {
		return s, err
	}
	s.Authorities, err = snapshot.Authorities(data)
	return s, err
}

// Talos reaches the nodes and their etcd by the cluster's secrets bundle. Safe for many
// at once.
type Talos struct {
	Bundle *talos.Bundle

	mu    sync.Mutex
	nodes map[string]*talos.Restorer
	// locators has each node's *locator by the address of the Talos API.
	locators sync.Map
}

var (
	_ Nodes = (*Talos)(nil)
	_ Etcd  = (*Talos)(nil)
)

// Node is the client of one node, kept for the next time.
func (t *Talos) Node(address string) (NodeClient, error) {
	r, err := t.restorer(address)
	if err != nil {
		return nil, err
	}
	return node{r, t.locatorOf(address)}, nil
}

func (t *Talos) restorer(address string) (*talos.Restorer, error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if r, ok := t.nodes[address]; ok {
		return r, nil
	}
	r, err := talos.NewRestorer(t.Bundle, talos.Options{Address: address})
	if err != nil {
		return nil, err
	}
	if t.nodes == nil {
		t.nodes = map[string]*talos.Restorer{}
	}
	t.nodes[address] = r
	return r, nil
}

// Snapshot streams a snapshot of the etcd of the node at an address.
func (t *Talos) Snapshot(ctx context.Context, address string) (io.ReadCloser, error) {
	r, err := t.restorer(address)
	if err != nil {
		return nil, err
	}
	return r.Snapshot(ctx)
}

// Standing asks the node at an address for the standing of its member.
func (t *Talos) Standing(ctx context.Context, address string) (stored.Standing, error) {
	r, err := t.restorer(address)
	if err != nil {
		return stored.Standing{}, err
	}
	return controlplane.StandingOf(ctx, r)
}

// Quorum reads through the member of the node at an address.
func (t *Talos) Quorum(ctx context.Context, address string) (stored.Quorum, error) {
	r, err := t.restorer(address)
	if err != nil {
		return stored.Quorum{}, err
	}
	return controlplane.QuorumBy(ctx, r, t.member(ctx, address))
}

// Watchable implements Members.
func (t *Talos) Watchable(n Node) recorder.Source {
	return recorder.Source{Name: n.Machine, Connect: func(ctx context.Context) (recorder.Member, error) {
		return recorder.MemberAt(n.Machine, t.member(ctx, n.Address)).Connect(ctx)
	}}
}

// SetFrozen implements Members.
func (t *Talos) SetFrozen(ctx context.Context, address string, frozen bool) error {
	c, err := etcd.New(ctx, t.member(ctx, address))
	if err != nil {
		return err
	}
	defer func() { _ = c.Close() }() // The call has ended.
	if frozen {
		return c.Freeze(ctx)
	}
	return c.Thaw(ctx)
}

// Close ends all connections.
func (t *Talos) Close() error {
	t.mu.Lock()
	defer t.mu.Unlock()
	var errs []error
	for _, r := range t.nodes {
		errs = append(errs, r.Close())
	}
	t.nodes = nil
	return errors.Join(errs...)
}

// Probe asks the member on a node.
func (t *Talos) Probe(ctx context.Context, address string) (Probe, error) {
	answer, err := etcd.Probe(ctx, t.member(ctx, address))
	if errors.Is(err, etcd.ErrUnreached) { // etcd may have moved without a reboot.
		t.locatorOf(address).expire()
	}
	if err != nil {
		return Probe{}, err
	}
	p := Probe{ClusterID: answer.ClusterID, MemberID: answer.MemberID, Revision: answer.Revision}
	for _, m := range answer.Members {
		p.Members = append(p.Members, guard.Member{ID: m.ID, Name: m.Name, PeerURLs: m.PeerURLs, Learner: m.Learner, Started: m.Started()})
	}
	return p, nil
}

// EachValue implements Etcd.
func (t *Talos) EachValue(ctx context.Context, address, prefix string, visit func(key string, value []byte)) error {
	c, err := etcd.New(ctx, t.member(ctx, address))
	if err != nil {
		return err
	}
	defer func() { _ = c.Close() }() // Nothing was written.
	pager := etcd.Pager{Client: c}
	for from, end := etcd.PrefixRange(prefix); from != nil; {
		page, err := pager.Page(ctx, from, end, 0)
		if err != nil {
			return err
		}
		for _, kv := range page.Items {
			visit(string(kv.Key), kv.Value)
		}
		from = page.Next
	}
	return nil
}

// RemoveUnstarted has the member on a node remove a learner that has not started.
func (t *Talos) RemoveUnstarted(ctx context.Context, address string, member uint64) error {
	return etcd.RemoveUnstarted(ctx, t.member(ctx, address), member)
}

// member leads to the member of the node at an address, and to no other one.
func (t *Talos) member(ctx context.Context, address string) etcd.Options {
	route := controlplane.Route{API: Node{Address: address}.Host()}
	if r, err := t.restorer(address); err == nil {
		route.Advertised = t.locatorOf(address).locate(ctx, r.EtcdAddress)
	}
	return controlplane.OptionsAt(t.Bundle, route)
}

func (t *Talos) locatorOf(address string) *locator {
	l, _ := t.locators.LoadOrStore(address, &locator{})
	return l.(*locator)
}

// node is the machine API in the words of this package.
type node struct {
	*talos.Restorer
	locator *locator
}

// BootID also notices a reboot, which can change etcd's address.
func (n node) BootID(ctx context.Context) (string, error) {
	id, err := n.Restorer.BootID(ctx)
	if err == nil {
		n.locator.recordBoot(id)
	}
	return id, err
}

func (n node) ForfeitLeadership(ctx context.Context) error {
	_, err := n.Restorer.ForfeitLeadership(ctx)
	return err
}

func (n node) Members(ctx context.Context) ([]guard.Member, error) {
	listed, err := n.Restorer.Members(ctx)
	var members []guard.Member
	for _, m := range listed {
		members = append(members, guard.Member{ID: m.ID, Name: m.Hostname, PeerURLs: m.PeerURLs, Learner: m.Learner, Started: len(m.ClientURLs) > 0})
	}
	return members, err
}

// EtcdService asks for the members only where etcd is healthy: they prove nothing else.
func (n node) EtcdService(ctx context.Context) (restoring.Service, error) {
	s, err := n.Restorer.EtcdService(ctx)
	if errors.Is(err, talos.ErrNotFound) {
		return restoring.Service{State: "absent"}, nil
	}
	is := restoring.Service{State: s.State, Says: cmp.Or(s.Event, s.Health), Healthy: s.Healthy}
	if err != nil || !s.Healthy {
		return is, err
	}
	own, err := n.Restorer.EtcdStatus(ctx)
	if err != nil {
		return is, err
	}
	is.MemberID = own.MemberID
	is.Members, err = n.Members(ctx)
	return is, err
}

func (n node) Alarms(ctx context.Context) ([]string, error) {
	raised, err := n.Restorer.Alarms(ctx)
	var names []string
	for _, a := range raised {
		names = append(names, a.Name)
	}
	return names, err
}

// NodeName is the hostname while the node has no name in Kubernetes.
func (n node) NodeName(ctx context.Context) (string, error) {
	name, err := n.Restorer.NodeName(ctx)
	if errors.Is(err, talos.ErrNotFound) {
		name, _, err = n.Restorer.Hostname(ctx)
	}
	return name, err
}
