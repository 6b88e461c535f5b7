//go:build linux

package chaos

import (
	"context"
	"fmt"
	"math/rand/v2"
	"net"
	"os"
	"regexp"
	"slices"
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

const (
	// faultsVariable is a regular expression that selects faults by their names.
	faultsVariable = "QUORATE_CHAOS_FAULTS"
	// fullLength is the length from which a run goes on until each fault has occurred.
	fullLength       = 30 * time.Minute
	progressDeadline = 30 * time.Second
)

// TestChaosOnRealNodes scales and upgrades one Etcd while one member after the other suffers a fault.
// A lost volume, a frozen process, a changed value and a deleted node stay until Quorate has repaired
// them. The test helps only if the status asks which data to keep.
func TestChaosOnRealNodes(t *testing.T) {
	if missing := realnode.Missing(); missing != "" && !realnode.Required() {
		t.Skip("this machine lacks", missing)
	}
	seed, lasts := settings(t, fullLength)
	selected := selectFaults(t)
	nodes, versions := startNodes(t)
	ctx := within(t.Context(), t, lasts+2*healFor+homeFor+spare)
	defer func() {
		if t.Failed() {
			state, _ := nodes.Kubectl(context.Background(), "", "get", "nodes,pods,pvc", "-A", "-o", "wide")
			events, _ := nodes.Kubectl(context.Background(), "", "events", "-n", namespace, "--for=etcd/"+name)
			if e, err := get(context.Background()); err == nil {
				t.Log(describe(e))
			}
			t.Log(state.Stdout, tail(events.Stdout, 80))
			for i := range home {
				pod := fmt.Sprintf("%s-%d", name, i)
				log, _ := nodes.Kubectl(context.Background(), "", "logs", "-n", namespace, "--container=etcd", "--tail=200", pod)
				t.Logf("the log of %s:\n%s%s", pod, log.Stdout, log.Stderr)
			}
		}
	}()
	etcd := realnode.Etcd{Cluster: nodes, Namespace: namespace, Name: name}
	must(t, plant(ctx, func(s *v1alpha1.EtcdSpec) {
		s.Etcd.Version, s.ProgressDeadlineSeconds = versions[0], new(int32(progressDeadline.Seconds()))
		s.Etcd.PeerTLS = &v1alpha1.PeerTLS{SecretRef: v1alpha1.LocalRef{Name: realnode.PeerSecret}}
	}))
	must(t, etcd.CreatePeerSecret(ctx))
	r := newRun(t, seed)
	must(t, r.walker.comeHome(ctx))
	_, err := r.etcd.Put(within(ctx, t, homeFor), canary, rightValue)
	must(t, err)
	o := &operator{random: stream(seed, 3), tally: r.tally, upgrades: versions[1:], upgradeEvery: lasts / 4}
	s := &saboteur{nodes: nodes, etcd: etcd, operator: o, random: stream(seed, 2), tally: r.tally, faults: selected, causesAll: lasts >= fullLength}
	r.play(ctx, lasts, o.run, s.run)
	r.verify(ctx)
	r.verifyEachMember(ctx)
	for _, f := range selected {
		if r.tally.count(f.name) == 0 {
			t.Logf("there were no %s", f.name)
		}
	}
	r.provesItself(ctx)
	e, err := get(ctx)
	must(t, err)
	want := versions[len(versions)-1]
	if lasts < fullLength { // The faults may have left no time for both upgrades.
		want = versions[r.tally.count("upgrades")]
	}
	if string(e.Status.Version) != want {
		t.Errorf("the Etcd has ended at version %s, want %s", e.Status.Version, want)
	}
}

func selectFaults(t *testing.T) []fault {
	t.Helper()
	pattern, err := regexp.Compile(os.Getenv(faultsVariable))
	must(t, err)
	selected := slices.DeleteFunc(slices.Clone(faults), func(f fault) bool { return !pattern.MatchString(f.name) })
	if len(selected) == 0 {
		t.Fatalf("%s matches no fault", faultsVariable)
	}
	return selected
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
	// edits is locked by whoever needs the spec to stay.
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
			kind, spec = "rolling updates", templateEdit(e)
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

// templateEdit returns a patch of the spec that starts a rolling update.
func templateEdit(e *v1alpha1.Etcd) string {
	return fmt.Sprintf(`{"pod":{"annotations":{"example.com/edit":"%d"}}}`, e.Generation)
}

// hold waits until the last edit has been carried out, and allows no other until release is called.
func (o *operator) hold(ctx context.Context) (release func(), _ error) {
	o.edits.Lock()
	return o.edits.Unlock, awaitSettled(ctx)
}

// holdAtHome is hold with three members.
func (o *operator) holdAtHome(ctx context.Context) (release func(), _ error) {
	o.edits.Lock()
	if err := cluster.UntilStable(ctx, "three members", func(ctx context.Context) error { return scale(ctx, home) }); err != nil {
		return o.edits.Unlock, err
	}
	return o.edits.Unlock, awaitSettled(ctx)
}

func awaitSettled(ctx context.Context) error {
	return cluster.UntilStable(ctx, "the last edit to be carried out", func(ctx context.Context) error {
		e, err := get(ctx)
		if err != nil {
			return err
		}
		if err := settled(e, int(*e.Spec.Replicas)); err != nil {
			return err
		}
		return exactly(ctx, int(*e.Spec.Replicas))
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
