//go:build linux

package main

import (
	"context"
	"errors"
	"net"

	"filippo.io/age"

	"github.com/quorate/quorate/test/harness/realnode"
)

// product is Quorate on real nodes, with an object store in a pod.
type product struct {
	nodes    *realnode.Cluster
	version  string
	identity *age.X25519Identity
	door     net.Listener
}

func startProduct(ctx context.Context) (_ *product, err error) {
	p := &product{}
	if p.nodes, err = realnode.Start(ctx, realnode.Options{Nodes: 5}); err != nil {
		return nil, err
	}
	if err := p.install(ctx); err != nil {
		return nil, errors.Join(err, p.stop())
	}
	return p, nil
}

func (p *product) install(ctx context.Context) (err error) {
	if p.version, err = p.nodes.LoadEtcd(ctx, "3.7"); err != nil {
		return err
	}
	if err := p.nodes.InstallDefaults(ctx); err != nil {
		return err
	}
	// The nodes' disk is that of the whole machine, and their kubelets evict only below 1%.
	err = p.nodes.Run(ctx, "", "-n", "quorate-system", "patch", "deployment/quorate-manager", "--type=json", "-p",
		`[{"op": "add", "path": "/spec/template/spec/containers/0/args/-", "value": "--keep-free-percent=1"}]`)
	if err != nil {
		return err
	}
	if err := p.loadTools(ctx); err != nil {
		return err
	}
	if p.identity, err = age.GenerateX25519Identity(); err != nil {
		return err
	}
	store, err := p.nodes.StartStore(ctx, p.identity.String())
	if err := errors.Join(err, p.nodes.WaitManager(ctx)); err != nil {
		return err
	}
	p.door, err = p.nodes.Forward(store)
	return err
}

func (p *product) stop() error {
	if p.door != nil {
		_ = p.door.Close() // Nothing uses it any more.
	}
	return p.nodes.Stop()
}
