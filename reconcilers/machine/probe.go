package machine

import (
	"context"
	"fmt"
	"time"

	"github.com/quorate/quorate/internal/controlplane"
	"github.com/quorate/quorate/internal/talos"
	"github.com/quorate/quorate/reconcilers/internal/removal"
)

const (
	// probeTimeout bounds the check of whether a machine can leave by itself.
	probeTimeout = 6 * time.Second
	// livenessTimeout replaces it while the machine is leaving, when any response is enough.
	livenessTimeout = 3 * time.Second
)

// probe is the result of checking whether a machine can leave etcd by itself.
type probe struct {
	node     Node
	address  string
	responds bool
	// fault is why the machine cannot leave, or nil.
	fault error
	// foreign is set if the host is not the machine, or does not accept the credentials.
	foreign bool
}

func (r *memberRemover) probe(ctx context.Context) *probe {
	p := &probe{address: controlplane.Address(r.state.machine)}
	if p.node, p.fault = r.dial(r.state.bundle, r.state.machine, talos.Admin); p.fault != nil {
		return p
	}
	timeout := probeTimeout
	if r.out.memory.departure != nil {
		timeout = livenessTimeout
	}
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	if _, p.fault = p.node.Version(ctx); p.fault == nil {
		p.responds, p.fault = true, checkCanLeave(ctx, r.state, p.node)
	}
	p.foreign = removal.IsRejection(p.fault)
	return p
}

// checkCanLeave requires a node of this cluster with a healthy etcd. An unhealthy one takes minutes to fail.
func checkCanLeave(ctx context.Context, s *observed, node Node) error {
	if err := node.VerifyCluster(ctx); err != nil {
		return err
	}
	id, err := node.MemberID(ctx)
	if err != nil {
		return fmt.Errorf("etcd on the machine is unhealthy: %w", err)
	}
	if target, _, listed := s.target(); listed && target.ID != id {
		return fmt.Errorf("the machine runs etcd member %x, but the member to remove is %x", id, target.ID)
	}
	return nil
}

func (p *probe) close() {
	if p.node != nil {
		_ = p.node.Close()
	}
}
