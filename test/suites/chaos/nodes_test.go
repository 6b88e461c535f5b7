//go:build linux

package chaos

import (
	"context"
	"fmt"
	"math/rand/v2"
	"net"
	"strings"
	"sync"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/test/harness/cluster"
	"github.com/quorate/quorate/test/harness/realnode"
)

// TestChaosOnRealNodes scales and upgrades one Etcd while one member after the other suffers a fault.
// Nobody helps: a lost volume, a frozen process and a deleted node stay until Quorate has repaired them.
func TestChaosOnRealNodes(t *testing.T) {
	if missing := realnode.Missing(); missing != "" && !realnode.Required() {
		t.Skip("this machine lacks", missing)
	}
	seed, lasts := settings(t, 30*time.Minute)
	nodes, versions := startNodes(t)
	ctx := within(t.Context(), t, lasts+healFor+homeFor+spare)
	defer func() {
		if t.Failed() {
			state, _ := nodes.Kubectl(context.Background(), "", "get", "nodes,pods,pvc", "-A", "-o", "wide")
			events, _ := nodes.Kubectl(context.Background(), "", "events", "-n", namespace, "--for=etcd/"+name)
			if e, err := get(context.Background()); err == nil {
				t.Log(describe(e))
			}
			t.Log(state.Stdout, tail(events.Stdout, 80))
		}
	}()
	must(t, plant(ctx, func(s *v1alpha1.EtcdSpec) { s.Etcd.Version, s.ProgressDeadlineSeconds = versions[0], new(int32(30)) }))
	r := newRun(t, seed)
	must(t, r.walker.comeHome(ctx))
	o := &operator{random: stream(seed, 3), tally: r.tally, upgrades: versions[1:], upgradeEvery: lasts / 4}
	r.play(ctx, lasts, o.run, (&saboteur{nodes: nodes, operator: o, random: stream(seed, 2), tally: r.tally}).run)
	r.verify(ctx)
	r.provesItself(ctx)
	e, err := get(ctx)
	if must(t, err); string(e.Status.Version) != versions[len(versions)-1] {
		t.Errorf("the Etcd has ended at version %s, want %s", e.Status.Version, versions[len(versions)-1])
	}
}

// startNodes installs Quorate on five nodes, and returns the etcd versions that they have images of, oldest first.
func startNodes(t *testing.T) (nodes *realnode.Cluster, versions []string) {
	ctx := within(t.Context(), t, time.Hour) // Everything may have to be built.
	nodes, err := realnode.Start(ctx, realnode.Options{Nodes: largest})
	must(t, err)
	t.Cleanup(func() { must(t, nodes.Stop()) })
	for _, minor := range []string{"3.5", "3.6", "3.7"} {
		version, err := nodes.LoadEtcd(ctx, minor)
		must(t, err)
		versions = append(versions, version)
	}
	must(t, nodes.InstallDefaults(ctx))
	admin = nodes.Client
	dial = func(ctx context.Context, address string) (net.Conn, error) { // This machine cannot resolve the cluster's names.
		host, port, _ := strings.Cut(address, ":")
		object, _, _ := strings.Cut(host, ".")
		key, service, member := client.ObjectKey{Namespace: namespace, Name: object}, &corev1.Service{}, &corev1.Pod{}
		if object == name && admin.Get(ctx, key, service) == nil {
			return nodes.Dial(ctx, net.JoinHostPort(service.Spec.ClusterIP, port))
		}
		if admin.Get(ctx, key, member) == nil && member.Status.PodIP != "" {
			return nodes.Dial(ctx, net.JoinHostPort(member.Status.PodIP, port))
		}
		return nil, fmt.Errorf("%s has no address", object)
	}
	return nodes, versions
}

// operator scales between three and five members, changes the pod template, and upgrades etcd.
type operator struct {
	random       *rand.Rand
	tally        *tally
	upgrades     []string
	upgradeEvery time.Duration
	// edits is locked by whoever needs the size to stay.
	edits sync.Mutex
}

func (o *operator) run(ctx context.Context) {
	for upgradeAt := time.Now().Add(o.upgradeEvery); pause(ctx, between(o.random, 30*time.Second, 80*time.Second)); {
		o.edits.Lock()
		e, err := get(ctx)
		var kind, spec string
		switch {
		case err != nil:
		case len(o.upgrades) > 0 && time.Now().After(upgradeAt):
			kind, spec = "upgrades", fmt.Sprintf(`{"etcd":{"version":%q}}`, o.upgrades[0])
		case o.random.IntN(3) == 0:
			kind, spec = "rolling updates", fmt.Sprintf(`{"pod":{"annotations":{"example.com/edit":"%d"}}}`, e.Generation)
		default:
			kind, spec = "scale operations", fmt.Sprintf(`{"replicas":%d}`, home+largest-*e.Spec.Replicas)
		}
		if err == nil {
			err = patchSpec(ctx, spec)
		}
		o.edits.Unlock()
		if err != nil {
			o.tally.add("edits refused", spec+": "+err.Error())
			continue
		}
		if o.tally.add(kind, spec); kind == "upgrades" {
			o.upgrades, upgradeAt = o.upgrades[1:], upgradeAt.Add(o.upgradeEvery)
		}
	}
}

// holdAtHome scales to three members, and keeps that size until release is called.
func (o *operator) holdAtHome(ctx context.Context) (release func(), _ error) {
	o.edits.Lock()
	return o.edits.Unlock, cluster.UntilStable(ctx, "three members", func(ctx context.Context) error {
		if err := scale(ctx, home); err != nil {
			return err
		}
		return exactly(ctx, home)
	})
}

// pause paces the chaos, and reports whether it goes on.
func pause(ctx context.Context, d time.Duration) bool {
	select {
	case <-ctx.Done():
		return false
	case <-time.After(d):
		return true
	}
}
