package talosrecovery

import (
	"context"
	"errors"
	"strings"
	"testing"

	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/test/harness/restoreworld"
)

// withoutDiscovery has cp-1 as its cluster endpoint.
var withoutDiscovery = &shape{"no discovery", restoreworld.Options{ControlPlanes: 3, Outside: true, Endpoint: "cp-1"}}

// Without discovery, a wiped node finds etcd only through the cluster endpoint. A restore must not wipe
// anything while that is the address of a node that is gone.
func TestRestoreRefusesADeadEndpoint(t *testing.T) {
	s := on(t, withoutDiscovery)
	snapshot := s.before(t)
	gone, err := s.Talos.Add("cp-0", false)
	must(t, err)
	s.Talos.SetEndpoint(gone.Name)
	defer s.Talos.SetEndpoint("cp-1")
	wipes := len(s.Calls("Reset"))

	order := restoreworld.Order("dead-endpoint", restoreworld.Backup, snapshot)
	must(t, s.Client.Create(within(t), order))
	err = s.AtStep(within(t), order.Name, v1alpha1.StepWiping)
	if !errors.Is(err, restoreworld.ErrPaused) || !strings.Contains(err.Error(), "Nothing was changed.") || !strings.Contains(err.Error(), gone.IP+":6443") {
		t.Fatalf("got %v, want a pause that names the endpoint", err)
	}
	must(t, s.Client.Delete(within(t), order))
	s.gone(t, order)
	s.types(t, "", "restore", "talos", "--plan", "-n", restoreworld.Namespace).ends(1, "ClusterEndpointUnreachable")
	if got := s.wiped(wipes); len(got) > 0 {
		t.Errorf("wiped %q", got)
	}
}

func TestEndpointNodeCannotBeDeleted(t *testing.T) {
	s := on(t, withoutDiscovery)
	ctx := within(t)
	must(t, errors.Join(s.Reconciles(ctx, "cp-2"), s.Reconciles(ctx, "cp-3")))
	until(t, "the refusal", func(ctx context.Context) error {
		err := s.Client.Delete(ctx, &v1alpha1.TalosMachine{ObjectMeta: restoreworld.Named("cp-1")}, client.DryRunAll)
		if err == nil || !strings.Contains(err.Error(), "(machine-delete-is-endpoint)") {
			return errors.Join(errNotYet, err)
		}
		return nil
	})
}
