package backup

import (
	"context"
	"io"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/internal/controlplane"
	"github.com/quorate/quorate/internal/etcd"
	"github.com/quorate/quorate/internal/snapshot/recorder"
	"github.com/quorate/quorate/internal/snapshot/stored"
	"github.com/quorate/quorate/internal/store"
	"github.com/quorate/quorate/internal/talos"
)

// Plane reaches the machines of a cluster. An Access of package controlplane is one.
type Plane interface {
	// Bundle is the cluster's secrets bundle; talos.ErrBundle if there is no usable one.
	Bundle(context.Context, *v1alpha1.TalosCluster) (*talos.Bundle, error)
	// Machines are all of the cluster, past any cache.
	Machines(ctx context.Context, namespace, cluster string) ([]v1alpha1.TalosMachine, error)
}

// Source streams a snapshot of one control plane's etcd. Closing it frees all of it.
type Source func(context.Context, *talos.Bundle, *v1alpha1.TalosMachine) (io.ReadCloser, error)

// Stores opens the store of a backup; store.ErrSettings if it cannot be.
type Stores func(context.Context, *v1alpha1.TalosEtcdBackup) (store.Store, error)

// SourceBy streams from nodes.
func SourceBy(a *controlplane.Access) Source {
	return func(ctx context.Context, b *talos.Bundle, m *v1alpha1.TalosMachine) (io.ReadCloser, error) {
		node, err := a.Snapshotter(b, m)
		if err != nil {
			return nil, err
		}
		stream, err := node.Snapshot(ctx)
		if err != nil {
			_ = node.Close() // nothing is written through it
			return nil, err
		}
		return &closing{stream, node}, nil
	}
}

// Etcd asks a control plane's member of etcd for what shows whether a snapshot of it is of now.
type Etcd interface {
	Standing(context.Context, *talos.Bundle, *v1alpha1.TalosMachine) (stored.Standing, error)
	Quorum(context.Context, *talos.Bundle, *v1alpha1.TalosMachine) (stored.Quorum, error)
}

// EtcdBy asks nodes, and etcd itself where its port can be reached.
func EtcdBy(a *controlplane.Access) Etcd { return members{a} }

type members struct{ *controlplane.Access }

// Standing implements Etcd.
func (a members) Standing(ctx context.Context, b *talos.Bundle, m *v1alpha1.TalosMachine) (stored.Standing, error) {
	node, err := a.Snapshotter(b, m)
	if err != nil {
		return stored.Standing{}, err
	}
	defer func() { _ = node.Close() }() // nothing is written through it
	return controlplane.StandingOf(ctx, node)
}

// Quorum implements Etcd.
func (a members) Quorum(ctx context.Context, b *talos.Bundle, m *v1alpha1.TalosMachine) (stored.Quorum, error) {
	node, err := a.Snapshotter(b, m)
	if err != nil {
		return stored.Quorum{}, err
	}
	defer func() { _ = node.Close() }() // nothing is written through it
	return controlplane.QuorumBy(ctx, node, controlplane.MemberOptions(b, m))
}

// closing closes the node with the stream.
type closing struct {
	io.ReadCloser
	node io.Closer
}

func (c *closing) Close() error {
	err := c.ReadCloser.Close()
	_ = c.node.Close()
	return err
}

func (r *Reconciler) member(name string, o etcd.Options) recorder.Source {
	if r.memberAt != nil {
		return r.memberAt(name, o)
	}
	return recorder.MemberAt(name, o)
}
