package machine

import (
	"context"

	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/cel"
	"github.com/quorate/quorate/internal/controlplane"
	"github.com/quorate/quorate/internal/drain"
	"github.com/quorate/quorate/internal/etcd"
	"github.com/quorate/quorate/internal/talos"
)

// Plane is the control plane of a TalosCluster as it is now.
type Plane interface {
	// Bundle is the cluster's Talos secrets; talos.ErrBundle where they cannot be used.
	Bundle(context.Context, *v1alpha1.TalosCluster) (*talos.Bundle, error)
	// Machines are all of the cluster, past any cache.
	Machines(ctx context.Context, namespace, cluster string) ([]v1alpha1.TalosMachine, error)
	// View is its etcd; etcd.ErrOtherCluster if that is not the recorded
	// one.
	View(context.Context, *talos.Bundle, []v1alpha1.TalosMachine, v1alpha1.HexID) (*etcd.View, error)
}

// Node is all that this package can ask of a machine. Nothing in it wipes one.
type Node interface {
	Version(context.Context) (string, error)
	VerifyCluster(context.Context) error
	NodeName(context.Context) (string, error)
	Identity(context.Context) (talos.Identity, error)
	EndpointAddresses(context.Context) ([]string, error)
	EtcdAddress(context.Context) (string, error)
	Voters(context.Context) (talos.Voters, error)
	MemberID(context.Context) (uint64, error)
	ConfigStaged(context.Context) (bool, error)
	Members(context.Context) ([]talos.Member, error)
	ForfeitLeadership(context.Context) (string, error)
	Leave(context.Context) error
	RemoveMember(context.Context, uint64) error
	Close() error
}

// Dial makes a client of a machine's node, and asks nothing yet.
type Dial func(*talos.Bundle, *v1alpha1.TalosMachine, talos.Role) (Node, error)

// DialBy dials for real.
func DialBy(a *controlplane.Access) Dial {
	return func(b *talos.Bundle, m *v1alpha1.TalosMachine, r talos.Role) (Node, error) {
		node, err := a.Dial(b, m, r)
		if err != nil {
			return nil, err
		}
		return node, nil
	}
}

// Judge has the admission rules.
type Judge interface {
	Judge(ctx context.Context, r *cel.Request) cel.Verdict
}

// Drainer takes one look at a Node, and evicts what is to go.
type Drainer interface {
	Step(ctx context.Context, node string) (drain.Progress, error)
}

// Kubernetes is the API of the cluster that a machine's Node is in.
type Kubernetes struct {
	// Reader reads Nodes and volume attachments from the API server itself.
	Reader  client.Reader
	Drainer Drainer
}

// Elsewhere reaches the Kubernetes API of a TalosCluster; it answers nil for the one
// that the controller itself runs in.
type Elsewhere func(*talos.Bundle, *v1alpha1.TalosCluster) (*Kubernetes, error)

// ElsewhereBy reaches for real.
func ElsewhereBy(e *controlplane.Elsewhere) Elsewhere {
	return func(b *talos.Bundle, cluster *v1alpha1.TalosCluster) (*Kubernetes, error) {
		api, err := e.Kubernetes(b, cluster)
		if err != nil || api == nil {
			return nil, err
		}
		return &Kubernetes{Reader: api.Reader, Drainer: &drain.Drainer{Client: api.Client}}, nil
	}
}
