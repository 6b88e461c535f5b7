package faketalos

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/cosi-project/runtime/pkg/resource"
	"github.com/cosi-project/runtime/pkg/safe"
	"github.com/siderolabs/talos/pkg/machinery/api/machine"
	"github.com/siderolabs/talos/pkg/machinery/config/configloader"
	"github.com/siderolabs/talos/pkg/machinery/constants"
	"github.com/siderolabs/talos/pkg/machinery/resources/config"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
)

// loadConfig publishes the configuration of a node that boots from STATE. Such a node has no persistent
// configuration resource until one is applied. The simulated node does not act on the content.
func (b *boot) loadConfig(ctx context.Context) error {
	const format = "version: v1alpha1\nmachine:\n  type: %s\ncluster:\n  secretboxEncryptionSecret: %q\n  aescbcEncryptionSecret: %q\n"
	keys := b.node.cluster.authority.bundle.Secrets
	return b.setConfig(ctx, config.ActiveID, fmt.Appendf(nil, format, b.node.machineType().MachineType(), keys.SecretboxEncryptionSecret, keys.AESCBCEncryptionSecret))
}

func (b *boot) setConfig(ctx context.Context, id resource.ID, data []byte) error {
	provider, err := configloader.NewFromBytes(data)
	if err != nil {
		return status.Error(codes.InvalidArgument, err.Error())
	}
	next := config.NewMachineConfigWithID(provider, id)
	old, err := b.resources.Get(ctx, next.Metadata())
	if err != nil {
		return b.resources.Create(ctx, next)
	}
	next.Metadata().SetVersion(old.Metadata().Version())
	return b.resources.Update(ctx, next)
}

// ApplyConfiguration supports the modes that need no reboot.
func (a *api) ApplyConfiguration(ctx context.Context, in *machine.ApplyConfigurationRequest) (*machine.ApplyConfigurationResponse, error) {
	if pending := a.boot.rollback.Swap(nil); pending != nil {
		pending.Stop()
	}
	var changed []resource.ID
	switch in.GetMode() {
	case machine.ApplyConfigurationRequest_STAGED:
		changed = []resource.ID{config.PersistentID}
	case machine.ApplyConfigurationRequest_NO_REBOOT:
		changed = []resource.ID{config.PersistentID, config.ActiveID}
	case machine.ApplyConfigurationRequest_TRY:
		if err := a.boot.rollBackLater(ctx, in); err != nil {
			return nil, err
		}
		changed = []resource.ID{config.ActiveID}
	default:
		return nil, status.Errorf(codes.Unimplemented, "mode %s is not simulated", in.GetMode())
	}
	for _, id := range changed {
		if err := a.boot.setConfig(ctx, id, in.GetData()); err != nil {
			return nil, err
		}
	}
	return &machine.ApplyConfigurationResponse{Messages: []*machine.ApplyConfiguration{{Mode: in.GetMode()}}}, nil
}

func (b *boot) rollBackLater(ctx context.Context, in *machine.ApplyConfigurationRequest) error {
	active, err := safe.StateGetByID[*config.MachineConfig](ctx, b.resources, config.ActiveID)
	if err != nil {
		return err
	}
	before, err := active.Provider().Bytes()
	if err != nil {
		return err
	}
	after := constants.ConfigTryTimeout
	if in.GetTryModeTimeout() != nil {
		after = in.GetTryModeTimeout().AsDuration()
	}
	b.rollback.Store(time.AfterFunc(after, func() { b.node.complain(b.setConfig(context.WithoutCancel(ctx), config.ActiveID, before)) }))
	return nil
}

// DropEncryptionKeys applies a configuration without the bundle's encryption keys, as a rotation does. The API
// server keeps its keys, and the next boot has the earlier configuration.
func (n *Node) DropEncryptionKeys(ctx context.Context) error {
	b, err := n.current()
	if err != nil {
		return err
	}
	data := fmt.Appendf(nil, "version: v1alpha1\nmachine:\n  type: %s\n", n.machineType().MachineType())
	return errors.Join(b.setConfig(ctx, config.PersistentID, data), b.setConfig(ctx, config.ActiveID, data))
}
