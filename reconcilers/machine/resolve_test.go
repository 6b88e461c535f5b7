package machine

import (
	"errors"
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/quorate/quorate/api/v1alpha1"
)

// The Node is the one that says the same of itself as the machine, whatever it is called;
// one that has the machine's name alone is left alone, and people are asked.
//
// covers: B-12
func TestNodeIsProved(t *testing.T) {
	const full, here, there = "cp-1.example.com", "192.0.2.1", "198.51.100.1"
	const doubt = " has the machine's name, but may be a different machine: the Node has the address 198.51.100.1, and the machine is at 192.0.2.1. If it is this machine, set spec.endpoint to the Node's IP address. Otherwise, set spec.hostname to the former name of this machine's Node."
	for name, c := range map[string]struct {
		hostname, recorded, uuid string            // uuid is what the recorded Node said
		reports                  string            // what the machine says; it is silent if this is empty
		nodes                    map[string]string // addresses by name
		want, refused            string
		nodeless                 bool
	}{
		"it answers, by its UUID":                 {reports: "cp-1", nodes: map[string]string{"cp-1": there}, want: "cp-1"},
		"it answers, by its address":              {reports: full, nodes: map[string]string{full: here}, want: full},
		"it answers, spec.hostname is another's":  {hostname: "cp-2", reports: "cp-1", nodes: map[string]string{"cp-1": here, "cp-2": there}, want: "cp-1"},
		"it answers, and has a name alone":        {reports: full, nodes: map[string]string{full: there}, refused: "Node " + full + doubt},
		"it answers, and its Node is gone":        {hostname: "cp-2", reports: "cp-1", nodes: map[string]string{"cp-2": there}, want: "cp-1", nodeless: true},
		"silent, by the record":                   {recorded: full, uuid: "uuid-of-" + full, nodes: map[string]string{full: there}, want: full},
		"silent, recorded, the Node is another":   {recorded: "cp-1", uuid: "uuid-of-old", nodes: map[string]string{"cp-1": here}, want: "cp-1", nodeless: true},
		"silent, recorded, the Node is gone":      {recorded: "cp-1", uuid: "uuid-of-cp-1", nodes: map[string]string{"cp-2": there}, want: "cp-1", nodeless: true},
		"silent, by the address":                  {hostname: "cp-1", nodes: map[string]string{"rack-7": here, "rack-8": there}, want: "rack-7"},
		"silent, by spec.hostname alone":          {hostname: "cp-1", nodes: map[string]string{"cp-1": there}, refused: "Node cp-1" + doubt},
		"silent, by a short spec.hostname alone":  {hostname: "cp-1", nodes: map[string]string{full: there}, refused: "Node " + full + doubt},
		"silent, by an old record of a name only": {recorded: "cp-1", nodes: map[string]string{"cp-1": there}, refused: "Node cp-1" + doubt},
		"silent, spec.hostname says another":      {hostname: "cp-7", recorded: "cp-1", nodes: map[string]string{"cp-1": there}, want: "cp-7", nodeless: true},
		"silent, two at the address":              {nodes: map[string]string{"rack-7": here, "rack-8": here}, refused: "Nodes rack-7 and rack-8 are both at 192.0.2.1. Set spec.endpoint to an IP address that only this machine has."},
		"silent, and nothing tells":               {nodes: map[string]string{"rack-8": there}, refused: "the machine does not report its Node name, and no Node has the address 192.0.2.1. Set spec.endpoint to an IP address of its Node. If the Node no longer exists, set spec.hostname to its former name."},
	} {
		t.Run(name, func(t *testing.T) {
			m := deleted(machineOf("cp-1", v1alpha1.MachineControlPlane, 1))
			m.Spec.Hostname, m.Status.NodeName, m.Status.NodeSystemUUID = c.hostname, c.recorded, c.uuid
			p := newPlayed(t, nil, m)
			p.silent["cp-1"], p.reports = c.reports == "", map[string]string{"cp-1": c.reports}
			p.nodes(t, c.nodes)
			cy := p.removing(t, "cp-1")
			err := cy.resolver.resolveNode(t.Context())
			if c.refused == "" {
				if err != nil || cy.resolver.state.node != c.want || cy.resolver.state.nodeless != c.nodeless {
					t.Errorf("got %q, nodeless %t (%v), want %q, %t", cy.resolver.state.node, cy.resolver.state.nodeless, err, c.want, c.nodeless)
				}
				return
			}
			says(t, cy.out.Condition(v1alpha1.ConditionRemoval), metav1.ConditionFalse, v1alpha1.ReasonNodeNameUnresolved, "Cannot identify the machine's Node: "+c.refused)
		})
	}
}

// removing is a cycle of a machine that is deleted, as far as its Node is to be found.
func (p *played) removing(t *testing.T, name string) *parts {
	t.Helper()
	r := p.reconciler(immortal())
	m := &v1alpha1.TalosMachine{}
	if err := r.Live.Get(t.Context(), types.NamespacedName{Namespace: "default", Name: name}, m); err != nil {
		t.Fatal(err)
	}
	c := r.newParts(m)
	if err := errors.Join(c.observer.readCluster(t.Context()), c.observer.readControlPlane(t.Context())); err != nil {
		t.Fatal(err)
	}
	return c
}

// nodes takes the place of the Nodes that a played world begins with.
func (p *played) nodes(t *testing.T, addresses map[string]string) {
	t.Helper()
	if err := p.api.DeleteAllOf(t.Context(), &corev1.Node{}); err != nil {
		t.Fatal(err)
	}
	for name, address := range addresses {
		if err := p.api.Create(t.Context(), nodeAt(name, address)); err != nil {
			t.Fatal(err)
		}
	}
}
