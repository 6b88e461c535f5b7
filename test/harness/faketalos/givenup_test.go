package faketalos

import (
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/internal/restore/offline"
)

// Talos stops trying to join etcd after 30 minutes, until the node reboots. Any recovery that starts later
// than that after a reinstall meets such nodes.
func TestRecoverRebootsNodesThatGaveUp(t *testing.T) {
	c, r := recoveryOf(t, Options{})
	reinstalled := c.ControlPlanes()[1:]
	for _, n := range reinstalled {
		n.PowerOff()
		must(t, n.Reinstall())
		n.SetTiming(func(t *Timing) { t.JoinPatience = 100 * time.Millisecond })
	}
	for _, n := range reinstalled {
		must(t, n.PowerOn())
		until(t, n.Name+" to give up", func() bool { return n.Service("etcd") == stateFailed })
		n.SetTiming(func(t *Timing) { t.JoinPatience = 30 * time.Minute })
	}
	if m := recovers(t, c, r); m.Nodes[1].Resets != 1 || m.Nodes[2].Resets != 1 {
		t.Errorf("want one reset of each node that gave up, got %+v", m.Nodes)
	}
}

// A load balancer does not forward etcd's port, so the nodes find etcd once an API server is back.
// The health that Talos reports is old here, as it is on real nodes.
func TestRecoverBehindALoadBalancer(t *testing.T) {
	c, r := recoveryOf(t, Options{})
	c.SetEndpoint(Balancer)
	for _, n := range c.ControlPlanes() {
		n.SetTiming(func(t *Timing) { t.HealthEvery = TalosTiming.HealthEvery })
	}
	if m := recovers(t, c, r); m.TargetWipes != 0 {
		t.Errorf("the target was wiped again %d times", m.TargetWipes)
	}
}

// An offline restore cannot tell a virtual IP from a node that is gone, unless it knows that node.
func TestRecoverWithADeadEndpoint(t *testing.T) {
	c, r := recoveryOf(t, Options{Endpoint: "cp-1"})
	c.Node("cp-1").PowerOff()
	r.Without = []string{r.Endpoints[0]}
	if _, err := r.Prepare(within(t, recoverLimit)); !errors.Is(err, offline.ErrBlocked) || !strings.Contains(err.Error(), c.Node("cp-1").IP+":6443") {
		t.Errorf("with the endpoint left out: %v", err)
	}
	unknown, err := c.Add("cp-0", false)
	must(t, err)
	c.SetEndpoint(unknown.Name)
	plan, err := r.Prepare(within(t, recoverLimit))
	must(t, err)
	if warnings := strings.Join(plan.Warnings, "\n"); !strings.Contains(warnings, unknown.IP+":6443") {
		t.Errorf("with an unknown endpoint, the warnings are %q", warnings)
	}
}
