// Package taloscontract has what package internal/talos relies on in a Talos node. The same tests run
// against the simulator and against real Talos, which keeps the simulator honest.
package taloscontract

import (
	"bytes"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/cosi-project/runtime/pkg/safe"
	"github.com/siderolabs/talos/pkg/machinery/api/machine"
	talosclient "github.com/siderolabs/talos/pkg/machinery/client"
	"github.com/siderolabs/talos/pkg/machinery/config/types/v1alpha1"
	"github.com/siderolabs/talos/pkg/machinery/constants"
	"github.com/siderolabs/talos/pkg/machinery/resources/config"
	"google.golang.org/protobuf/types/known/durationpb"

	"github.com/quorate/quorate/internal/talos"
	"github.com/quorate/quorate/test/harness/cluster"
)

// Nodes are a healthy cluster without discovery, by their IP addresses. Run leaves the cluster healthy.
type Nodes struct {
	Bundle []byte
	// ControlPlanes are three nodes. The first is the cluster endpoint.
	ControlPlanes []string
	Worker        string

	PowerOffWorker, PowerOnWorker func() error
	// Admin returns Talos' own client of the worker, for the calls that Quorate does not make.
	Admin func(*testing.T) *talosclient.Client
}

type contract struct {
	Nodes
	bundle *talos.Bundle
}

// Run runs the tests in order, and stops at the first failure because the later ones need a healthy cluster.
func Run(t *testing.T, nodes Nodes) {
	bundle, err := talos.LoadBundle(nodes.Bundle)
	must(t, err)
	c := contract{nodes, bundle}
	for _, test := range []struct {
		name string
		run  func(*testing.T)
	}{
		{"roles", c.roles}, {"control plane", c.controlPlane}, {"worker", c.worker}, {"refusals", c.refusals},
		{"snapshot", c.snapshot}, {"leadership", c.leadership}, {"configuration", c.configuration}, {"stopped etcd", c.stoppedEtcd},
	} {
		if !t.Run(test.name, test.run) {
			return
		}
	}
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func until(t *testing.T, what string, check func(context.Context) error) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), 5*time.Minute)
	defer cancel()
	must(t, cluster.UntilStable(ctx, what, check))
}

// errorOf drops a call's result.
func errorOf[T any](_ T, err error) error { return err }

func wantError(t *testing.T, call string, got, want error) {
	t.Helper()
	if !errors.Is(got, want) {
		t.Errorf("%s: got %v, want %v", call, got, want)
	}
}

func (c contract) as(t *testing.T, role talos.Role, address string) *talos.Restorer {
	t.Helper()
	r, err := talos.NewRestorer(c.bundle, talos.Options{Address: address, Role: role})
	must(t, err)
	t.Cleanup(func() { _ = r.Close() })
	return r
}

func (c contract) roles(t *testing.T) {
	ctx := t.Context()
	for _, role := range []talos.Role{talos.Reader, talos.Operator, talos.Admin} {
		r := c.as(t, role, c.ControlPlanes[0])
		must(t, errors.Join(r.VerifyCluster(ctx), errorOf(r.Version(ctx)), errorOf(r.NodeName(ctx)), errorOf(r.MemberID(ctx)), errorOf(r.Members(ctx)),
			errorOf(r.EtcdStatus(ctx)), errorOf(r.Alarms(ctx)), errorOf(r.EtcdService(ctx)), errorOf(r.HasEtcdData(ctx)), errorOf(r.Volumes(ctx)), errorOf(r.JoinsAt(ctx))))
		var want error
		if role != talos.Admin {
			want = talos.ErrDenied
		}
		wantError(t, "BootID as "+string(role), errorOf(r.BootID(ctx)), want)
		wantError(t, "ConfigStaged as "+string(role), errorOf(r.ConfigStaged(ctx)), want)
	}
	wantError(t, "Snapshot as a reader", errorOf(c.as(t, talos.Reader, c.ControlPlanes[0]).Snapshot(ctx)), talos.ErrDenied)
	wantError(t, "Reset as an operator", c.as(t, talos.Operator, c.ControlPlanes[0]).Reset(ctx, nil), talos.ErrDenied)
}

func (c contract) controlPlane(t *testing.T) {
	ctx, r := t.Context(), c.as(t, talos.Reader, c.ControlPlanes[1])
	status, err := r.EtcdStatus(ctx)
	must(t, err)
	if id, err := r.MemberID(ctx); err != nil || id != status.MemberID || !strings.HasPrefix(status.Version, "3.6.") {
		t.Errorf("the member ID is %x (%v), and the status is %+v", id, err, status)
	}
	if got, err := r.JoinsAt(ctx); err != nil || !slices.Equal(got, c.ControlPlanes[:1]) {
		t.Errorf("JoinsAt: %q, %v; want only the cluster endpoint", got, err)
	}
	if got, err := r.EtcdAddress(ctx); err != nil || got != c.ControlPlanes[1] {
		t.Errorf("EtcdAddress: %q, %v", got, err)
	}
	if has, err := c.as(t, talos.Admin, c.ControlPlanes[1]).HasEncryptionKey(ctx); err != nil || !has {
		t.Errorf("HasEncryptionKey: %t, %v", has, err)
	}
	node, err := talos.NewNode(c.bundle, talos.Options{Address: c.ControlPlanes[1], Role: talos.Admin})
	must(t, err)
	t.Cleanup(func() { _ = node.Close() })
	if voters, err := node.Voters(ctx); err != nil || voters.AreWrong() {
		t.Errorf("Voters: %+v, %v", voters, err)
	}
	if got, err := r.EndpointPort(ctx); err != nil || got != constants.DefaultControlPlanePort {
		t.Errorf("EndpointPort: %d, %v", got, err)
	}
}

func (c contract) worker(t *testing.T) {
	ctx, r := t.Context(), c.as(t, talos.Admin, c.Worker)
	for call, err := range map[string]error{
		"Volumes": errorOf(r.Volumes(ctx)), "Members": errorOf(r.Members(ctx)), "EtcdStatus": errorOf(r.EtcdStatus(ctx)), "Snapshot": errorOf(r.Snapshot(ctx)),
	} {
		wantError(t, call, err, talos.ErrNotControlPlane)
	}
	wantError(t, "EtcdService", errorOf(r.EtcdService(ctx)), talos.ErrNotFound)
}

func (c contract) refusals(t *testing.T) {
	r := c.as(t, talos.Admin, c.ControlPlanes[0])
	wantError(t, "Bootstrap with data", r.Bootstrap(t.Context()), talos.ErrHasData)
	wantError(t, "Reset of a volume that is a directory", r.Reset(t.Context(), []string{constants.EtcdDataVolumeID}), talos.ErrFailed)
}

func (c contract) snapshot(t *testing.T) {
	stream, err := c.as(t, talos.Operator, c.ControlPlanes[1]).Snapshot(t.Context())
	must(t, err)
	content, err := io.ReadAll(stream)
	must(t, errors.Join(err, stream.Close()))
	end := max(0, len(content)-sha256.Size)
	if sum := sha256.Sum256(content[:end]); !bytes.Equal(sum[:], content[end:]) {
		t.Errorf("a snapshot of %d bytes does not end with its checksum", len(content))
	}
}

func (c contract) leadership(t *testing.T) {
	for _, address := range c.ControlPlanes {
		r := c.as(t, talos.Admin, address)
		status, err := r.EtcdStatus(t.Context())
		must(t, err)
		if heir, err := r.ForfeitLeadership(t.Context()); err != nil || (heir != "") != (status.Leader == status.MemberID) {
			t.Errorf("%s with status %+v handed over to %q: %v", address, status, heir, err)
		}
	}
}

// configuration reboots the worker first, because a node that booted from its stored configuration has fewer resources.
func (c contract) configuration(t *testing.T) {
	r := c.as(t, talos.Admin, c.Worker)
	must(t, c.PowerOffWorker())
	wantError(t, "Version of a node that is off", errorOf(r.Version(t.Context())), talos.ErrUnreachable)
	must(t, c.PowerOnWorker())
	staged := func(want bool) {
		t.Helper()
		until(t, fmt.Sprint("ConfigStaged to be ", want), func(ctx context.Context) error {
			got, err := r.ConfigStaged(ctx)
			if err == nil && got != want {
				err = errors.New("it is not")
			}
			return err
		})
	}
	staged(false)
	admin := c.Admin(t)
	active, err := safe.StateGetByID[*config.MachineConfig](t.Context(), admin.COSI, config.ActiveID)
	must(t, err)
	changed, err := active.Provider().PatchV1Alpha1(func(c *v1alpha1.Config) error {
		c.MachineConfig.MachineNodeAnnotations = map[string]string{"example.com/changed": "true"}
		return nil
	})
	must(t, err)
	data, err := changed.Bytes()
	must(t, err)
	apply := func(mode machine.ApplyConfigurationRequest_Mode) {
		t.Helper()
		must(t, errorOf(admin.ApplyConfiguration(t.Context(), &machine.ApplyConfigurationRequest{Data: data, Mode: mode, TryModeTimeout: durationpb.New(5 * time.Second)})))
	}
	apply(machine.ApplyConfigurationRequest_TRY)
	if got, err := r.ConfigStaged(t.Context()); err != nil || !got {
		t.Errorf("ConfigStaged while a configuration is tried: %t, %v", got, err)
	}
	staged(false)
	apply(machine.ApplyConfigurationRequest_STAGED)
	staged(true)
	apply(machine.ApplyConfigurationRequest_NO_REBOOT)
	staged(false)
}

// stoppedEtcd has one member leave and removes another, whose etcd then crashes for ever. Both nodes join again after a reset.
func (c contract) stoppedEtcd(t *testing.T) {
	ctx, left, removed := t.Context(), c.as(t, talos.Admin, c.ControlPlanes[1]), c.as(t, talos.Admin, c.ControlPlanes[2])
	survivor, err := talos.NewNode(c.bundle, talos.Options{Address: c.ControlPlanes[0], Role: talos.Admin})
	must(t, err)
	t.Cleanup(func() { _ = survivor.Close() })
	must(t, errorOf(left.ForfeitLeadership(ctx)))
	must(t, left.Leave(ctx))
	if service, err := left.EtcdService(ctx); err != nil || service.State != "Finished" {
		t.Errorf("the etcd service after leaving: %+v, %v", service, err)
	}
	for call, err := range map[string]error{"EtcdStatus": errorOf(left.EtcdStatus(ctx)), "Alarms": errorOf(left.Alarms(ctx)), "Snapshot": errorOf(left.Snapshot(ctx))} {
		wantError(t, call+" after leaving", err, talos.ErrEtcdDown)
	}

	must(t, errorOf(removed.ForfeitLeadership(ctx)))
	id, err := removed.MemberID(ctx)
	must(t, err)
	until(t, "the removal", func(ctx context.Context) error { return survivor.RemoveMember(ctx, id) })
	until(t, "the removed member to crash", func(ctx context.Context) error {
		service, err := removed.EtcdService(ctx)
		if err == nil && (service.State != "Waiting" || strings.Contains(service.Event, `\"`)) {
			err = fmt.Errorf("the service is %+v, want Waiting and no raw log line", service)
		}
		return err
	})
	for r, want := range map[*talos.Restorer]bool{left: false, removed: true} {
		if got, err := r.HasEtcdData(ctx); err != nil || got != want {
			t.Errorf("%s has etcd data: %t, %v; want %t", r.Address(), got, err, want)
		}
	}
	for _, r := range []*talos.Restorer{left, removed} {
		rejoin(t, r)
	}
}

func rejoin(t *testing.T, r *talos.Restorer) {
	before, err := r.BootID(t.Context())
	must(t, err)
	must(t, r.Reset(t.Context(), nil))
	until(t, r.Address()+" to reboot and join etcd", func(ctx context.Context) error {
		if boot, err := r.BootID(ctx); err != nil || boot == before {
			return errors.Join(errors.New("it has not rebooted"), err)
		}
		return errorOf(r.MemberID(ctx))
	})
}
