package faketalos

import (
	"testing"

	"github.com/siderolabs/talos/pkg/machinery/client"

	"github.com/quorate/quorate/test/harness/taloscontract"
)

func TestContract(t *testing.T) {
	c, err := Start(within(t, startTimeout), Options{ControlPlanes: 3, Workers: 1, Bundle: shared.Bundle(), Endpoint: "cp-1"})
	must(t, err)
	t.Cleanup(func() { must(t, c.Stop()) })
	all := c.Nodes()
	taloscontract.Run(t, taloscontract.Nodes{
		Bundle: c.Bundle(), ControlPlanes: []string{all[0].IP, all[1].IP, all[2].IP}, Worker: all[3].IP,
		PowerOffWorker: func() error { all[3].PowerOff(); return nil }, PowerOnWorker: all[3].PowerOn,
		Admin: func(t *testing.T) *client.Client { return admin(t, all[3]) },
	})
}
