package machine

import (
	"context"
	"errors"
	"slices"
	"strings"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/internal/talos"
)

// other is the world of another cluster, whose Nodes are these by their addresses.
func other(t *testing.T, nodes map[string]string) *played {
	t.Helper()
	p := newPlayed(t, nil)
	p.nodes(t, nodes)
	return p
}

// A machine of another cluster has its Node there: the Node of the same name, and even of
// the same address, in the own cluster is neither cordoned nor drained.
func TestNodeOfAnotherClusterIsServedThere(t *testing.T) {
	for name, c := range map[string]struct {
		there          map[string]string
		silent         bool
		drained, calls string
	}{
		"its Node is there":       {there: map[string]string{"w-1": "192.0.2.9"}, drained: "drain w-1"},
		"it is silent, and there": {there: map[string]string{"w-1": "192.0.2.9"}, silent: true, drained: "drain w-1"},
		"its Node is gone there":  {there: map[string]string{"w-2": "192.0.2.8"}},
	} {
		t.Run(name, func(t *testing.T) {
			w := machineOf("w-1", v1alpha1.MachineWorker, 9)
			here, there := newPlayed(t, newEngine(t), deleted(w)), other(t, c.there)
			here.silent["w-1"] = c.silent
			home, away := immortal(), immortal()
			r := here.reconciler(home)
			r.Elsewhere = func(*talos.Bundle, *v1alpha1.TalosCluster) (*Kubernetes, error) {
				return &Kubernetes{Reader: away.client(there.api), Drainer: &playedDrainer{there, away}}, nil
			}
			for range 10 {
				if here.gone(types.NamespacedName{Namespace: "default", Name: "w-1"}) {
					break
				}
				here.goes(t, r, "w-1")
			}
			if !here.gone(types.NamespacedName{Namespace: "default", Name: "w-1"}) {
				t.Error("the machine was not let go")
			}
			if i := slices.IndexFunc(home.calls, func(call string) bool { return strings.HasPrefix(call, "drain") }); i >= 0 {
				t.Errorf("in the own cluster: %s", home.calls[i])
			}
			if slices.Contains(away.calls, "drain w-1") != (c.drained != "") {
				t.Errorf("in the other cluster: %q, want %q among them", away.calls, c.drained)
			}
		})
	}
}

// Where the other cluster's API does not answer, or nobody can tell which cluster the
// machine is of, nothing is drained, and the condition says what to do.
func TestNodeThatCannotBeReached(t *testing.T) {
	unreachable := errors.New("connect to the Kubernetes API of TalosCluster quay at http://192.0.2.5:6443: the endpoint must begin with https://")
	for name, c := range map[string]struct {
		bundle error
		reach  error
		uuid   string
		want   string // "" if the machine goes on
	}{
		"no way to the API":                 {reach: unreachable, want: "Cannot identify the machine's Node: " + unreachable.Error() + "."},
		"no secrets":                        {bundle: talos.ErrBundle, want: "Cannot identify the machine's Node: a usable secrets bundle is required to determine its cluster: the secrets bundle is unusable."},
		"no secrets, and the Node is known": {bundle: talos.ErrBundle, uuid: "uuid-of-w-1"},
		"no secrets, and it is another":     {bundle: talos.ErrBundle, uuid: "uuid-of-old", want: "a usable secrets bundle is required to determine its cluster"},
	} {
		t.Run(name, func(t *testing.T) {
			w := deleted(machineOf("w-1", v1alpha1.MachineWorker, 9))
			w.Status.NodeSystemUUID = c.uuid
			p, m := newPlayed(t, newEngine(t), w), immortal()
			r := p.reconciler(m)
			r.Plane = withoutSecrets{p, c.bundle}
			r.Elsewhere = func(*talos.Bundle, *v1alpha1.TalosCluster) (*Kubernetes, error) { return nil, c.reach }
			got := p.goes(t, r, "w-1")
			if c.want == "" {
				says(t, got, metav1.ConditionTrue, v1alpha1.ReasonDraining, "Draining Node w-1")
				return
			}
			says(t, got, metav1.ConditionFalse, v1alpha1.ReasonNodeNameUnresolved, c.want)
			if slices.Contains(m.calls, "drain w-1") {
				t.Error("the Node of that name was drained")
			}
		})
	}
}

// withoutSecrets is a control plane whose bundle cannot be used if err is set.
type withoutSecrets struct {
	*played
	err error
}

func (w withoutSecrets) Bundle(ctx context.Context, c *v1alpha1.TalosCluster) (*talos.Bundle, error) {
	if w.err != nil {
		return nil, w.err
	}
	return w.played.Bundle(ctx, c)
}
