package restore

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/guard"
	"github.com/quorate/quorate/guard/restoring"
	"github.com/quorate/quorate/internal/base/parallel"
	"github.com/quorate/quorate/internal/talos"
)

// Nodes gives the clients of nodes; safe for many at once.
type Nodes interface {
	Node(address string) (NodeClient, error)
}

// NodeClient is the machine API of one node, with a deadline of its own for each call.
// Errors are those of package talos. After an error it is open whether a call acted.
type NodeClient interface {
	Describer
	ClusterName(ctx context.Context) (string, error)
	EtcdFiles(ctx context.Context) (files []talos.EtcdFile, hasData bool, err error)
	ReadEtcdFile(ctx context.Context, name string) (io.ReadCloser, error)
	// Members is the linearizable list of the node's etcd.
	Members(ctx context.Context) ([]guard.Member, error)
	// EtcdService is the node's etcd as its machine API has it; where there is none at all,
	// its State says so.
	EtcdService(ctx context.Context) (restoring.Service, error)
	// Alarms are those of etcd, as NOSPACE.
	Alarms(ctx context.Context) ([]string, error)
	ForfeitLeadership(ctx context.Context) error
	// Leave takes the node's member out of etcd and deletes its data.
	Leave(ctx context.Context) error
	// Reset wipes EPHEMERAL and the volumes, and reboots, some time after it answers.
	Reset(ctx context.Context, volumes []string) error
	// Recover uploads a snapshot.
	Recover(ctx context.Context, r io.Reader) error
	// Bootstrap has the node recover etcd from what was uploaded, some time after it
	// answers.
	Bootstrap(ctx context.Context) error
	RestartKubelet(ctx context.Context) error
}

// Etcd reaches the member on a node by its client port. An answer is linearizable, so it
// proves that a quorum is behind the member. An error is etcd.ErrUnreached where nothing
// could be asked.
type Etcd interface {
	Probe(ctx context.Context, address string) (Probe, error)
	// EachValue visits the keys with a prefix.
	EachValue(ctx context.Context, address, prefix string, visit func(key string, value []byte)) error
	// RemoveUnstarted removes a learner that has not started yet, by its ID, and no other
	// member.
	RemoveUnstarted(ctx context.Context, address string, member uint64) error
}

// Probe is the answer of one member of etcd.
type Probe struct {
	ClusterID, MemberID uint64
	Revision            int64
	Members             []guard.Member
}

// PeerURLs returns those of the member that answered.
func (p Probe) PeerURLs() []string {
	for _, m := range p.Members {
		if m.ID == p.MemberID {
			return m.PeerURLs
		}
	}
	return nil
}

// Describer is what a control plane is asked before a restore. Nothing in it changes one.
type Describer interface {
	// VerifyCluster fails unless the node reports the cluster ID of the secrets bundle.
	VerifyCluster(ctx context.Context) error
	// NodeName is the name of the node in Kubernetes, and of its member in etcd.
	NodeName(ctx context.Context) (string, error)
	// BootID changes with each boot.
	BootID(ctx context.Context) (string, error)
	// HasEtcdData reports whether there is a member's folder in etcd's data directory.
	HasEtcdData(ctx context.Context) (bool, error)
	// Volumes are those that are wiped with EPHEMERAL. It fails for a node that must not be wiped, such as a worker.
	Volumes(ctx context.Context) ([]string, error)
	// JoinsAt returns the addresses at which the node looks for etcd once it is wiped, or none if it knows every control plane.
	JoinsAt(ctx context.Context) ([]string, error)
	EndpointPort(ctx context.Context) (int, error)
	HasEncryptionKey(ctx context.Context) (bool, error)
	// Entries returns the first names in a directory, and none if it is missing.
	Entries(ctx context.Context, dir string, limit int) ([]string, error)
	// Mounts returns the device of each mount point.
	Mounts(ctx context.Context) (map[string]string, error)
	// EtcdImage is empty if the node does not know it yet.
	EtcdImage(ctx context.Context) (string, error)
}

// Describe adds to a control plane what a restore has to know before it wipes it. What does
// not say all of it stands in the way.
func Describe(ctx context.Context, api Describer, n *Node) error {
	name, err := api.NodeName(ctx)
	if err != nil {
		return err
	}
	n.NodeName = cmp.Or(name, n.NodeName)
	n.BootID, err = api.BootID(ctx)
	if err != nil {
		return err
	}
	if _, err := api.HasEtcdData(ctx); err != nil {
		return err
	}
	n.Volumes, err = api.Volumes(ctx)
	if err != nil {
		return err
	}
	n.JoinsAt, err = api.JoinsAt(ctx)
	if len(n.JoinsAt) > 0 {
		n.EndpointPort, err = api.EndpointPort(ctx)
	}
	return err
}

// CommandName is the name of the operation of a restore that was ordered by command line,
// of an epoch.
func CommandName(epoch int64) string { return fmt.Sprintf("etcd-restore-%d", epoch) }

// OperationName returns the name of the restore's TalosOperation. For an offline restore, the controller creates one.
func (m *Marker) OperationName() string { return cmp.Or(m.Operation.Name, CommandName(m.Epoch)) }

// AddControlPlanes adds the control planes at these addresses of the machine API, and has
// etcd be recovered on the first that the others find. It asks every one what a restore has
// to know of it; one that does not answer is an error.
func (m *Marker) AddControlPlanes(ctx context.Context, nodes Nodes, endpoints []string) error {
	described, errs := make([]Node, len(endpoints)), make([]error, len(endpoints))
	parallel.For(len(endpoints), func(i int) {
		described[i] = Node{Address: endpoints[i], Role: v1alpha1.MachineControlPlane}
		var client NodeClient
		if client, errs[i] = nodes.Node(endpoints[i]); errs[i] == nil {
			errs[i] = Describe(ctx, client, &described[i])
		}
	})
	for i, address := range endpoints {
		n := described[i]
		n.Machine = cmp.Or(n.NodeName, address)
		if errs[i] != nil {
			return fmt.Errorf("query node %s: %w", address, errs[i])
		}
		if m.Node(n.Machine) != nil {
			return fmt.Errorf("node %s: %s is another endpoint of the same node; specify each control plane node only once", address, m.Node(n.Machine).Address)
		}
		m.Nodes = append(m.Nodes, n)
	}
	if len(m.Nodes) == 0 {
		return errors.New("no control plane nodes specified; pass the Talos API address of each with --node-endpoint")
	}
	m.Target = restoring.FirstFound(m.Nodes).Machine
	return nil
}

// Proven returns the answer of a control plane that has reached the recovered revision. If none
// has, it returns the target's answer or error.
func Proven(ctx context.Context, etcd Etcd, m *Marker) (answer Probe, err error) {
	answer, err = etcd.Probe(ctx, m.Node(m.Target).Address)
	for _, n := range m.Nodes {
		if err == nil && m.Reached(answer) {
			return answer, nil
		}
		if !n.ControlPlane() || n.Machine == m.Target {
			continue
		}
		if found, failed := etcd.Probe(ctx, n.Address); failed == nil && m.Reached(found) {
			return found, nil
		}
	}
	return answer, err
}

// Reached reports whether an answer is at a revision that only the recovered etcd has.
func (m *Marker) Reached(p Probe) bool { return p.Revision >= m.Pinned.Floor }
