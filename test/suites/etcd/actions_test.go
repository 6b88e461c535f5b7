package etcd

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"

	clientv3 "go.etcd.io/etcd/client/v3"
	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/guard"
)

// action is something that Quorate does to an Etcd.
type action struct {
	name string
	// sizes are the numbers of members that it applies to.
	sizes []int
	// waitsFor are the obstacles that hold it up, in the order of obstacles. It completes in spite of the others.
	waitsFor []*obstacle
	// meetsThemApart gives each of those its own Etcd. It is for an action of which several pods are refused at once: after 25 such
	// events, the StatefulSet controller reports only one in five minutes, and its backoff grows meanwhile.
	meetsThemApart bool
	spec           func(*v1alpha1.Etcd)
	// prepare runs before the obstacle is there. It returns what starts the action, and what waits for its end.
	prepare func(*cell) (start, await func())
	// replacesCluster is set if the members are meant to stop, so that no writer runs beside it.
	replacesCluster bool
	// encounters are further obstacles, each in a subtest of its own.
	encounters []encounter
}

// cell is the Etcd on which an action meets the obstacles.
type cell struct {
	*plant
	size, largeKeys int
	ca              *authority
}

var noNewPod = []*obstacle{refusingQuota, refusingPolicy, missingSecret, cordonedNode}

var actions = []action{
	{name: "rolling update", sizes: []int{1, 3}, waitsFor: noNewPod, prepare: func(c *cell) (start, await func()) {
		return c.annotate, func() { c.rolled([]int{0, 1, 2}[:c.size]...) }
	}},
	{name: "version upgrade", sizes: []int{1, 3}, waitsFor: noNewPod, spec: ofRelease("3.6.16"), prepare: func(c *cell) (start, await func()) {
		return func() { must(c.t, c.setVersion(version)) }, func() { c.arrives(version) }
	}},
	{name: "CA rotation", sizes: []int{1, 3}, waitsFor: noNewPod, prepare: func(c *cell) (start, await func()) {
		c.secret("authorities", map[string][]byte{"ca.crt": append(pemOf("CERTIFICATE", c.ca.cert.Raw), pemOf("CERTIFICATE", newAuthority(c.t).cert.Raw)...)})
		return func() { c.change(`{"etcd":{"peerTLS":{"caSecretRef":{"name":"authorities"}}}}`) }, func() {
			c.until("both CAs to be trusted", func(e *v1alpha1.Etcd) error { return expect(strings.Count(e.Status.Trusted, "authority (") == 3) })
		}
	}},
	// One member cannot be spared, so it is defragmented only when its database is full.
	{name: "defragmentation", sizes: []int{3}, waitsFor: noNewPod, spec: withoutDefragmentation, prepare: func(c *cell) (start, await func()) {
		etcd := c.client()
		for range 84 {
			_, err := etcd.Put(c.t.Context(), c.nextLargeKey(), strings.Repeat("x", 512<<10))
			must(c.t, err)
		}
		return c.fragment(36)
	}},
	{name: "defragmentation when full", sizes: []int{1, 3}, spec: withoutDefragmentation, prepare: func(c *cell) (start, await func()) {
		c.fill(c.nextLargeKey)
		return c.fragment(144)
	}},
	{
		name: "scale-out", sizes: []int{1, 3}, waitsFor: []*obstacle{refusingQuota, fullQuota, refusingPolicy, missingSecret},
		meetsThemApart: true, prepare: func(c *cell) (start, await func()) { return c.resize(c.size + 2) },
	},
	{name: "scale-in", sizes: []int{3}, prepare: func(c *cell) (start, await func()) { return c.resize(1) }},
	// The wrong member goes at once. Only its replacement waits.
	{name: "repair", sizes: []int{3}, waitsFor: []*obstacle{refusingQuota, refusingPolicy, missingSecret}, prepare: func(c *cell) (start, await func()) {
		c.change(`{"autoRepair":false}`)
		id := c.editDatabase(1, alterValue)
		c.shows("its data differs from that of the other members")
		c.until("the member to leave the Service", func(*v1alpha1.Etcd) error { return expect(len(c.readyPods()) == 2) })
		return func() { c.change(`{"autoRepair":true}`) }, func() { c.repaired(id) }
	}},
	// The new volume can be on another node.
	{name: "replacement of a deleted PVC", sizes: []int{3}, waitsFor: []*obstacle{refusingQuota, refusingPolicy, missingSecret}, prepare: func(c *cell) (start, await func()) {
		m, _ := c.at(1)
		return func() { c.deleteClaim(1) }, func() { c.repaired(m.ID) }
	}},
	{name: "restore", sizes: []int{1, 3}, waitsFor: noNewPod, replacesCluster: true, prepare: func(c *cell) (start, await func()) {
		return c.operation(choiceOf(c.backUp().take())) // The full quota has no room for staging pods.
	}, encounters: []encounter{deadNode, unreachableStore, unreachableStoreAndQuota, reachableStoreAndQuota, nearlyFullVolume, sidecarInRestore}},
	// The obstacles come when the staging pods exist already, and use more than the full quota.
	{name: "staged restore", sizes: []int{3}, waitsFor: noNewPod, replacesCluster: true, prepare: func(c *cell) (start, await func()) {
		op, release := c.stageAllButOne(c.size, choiceOf(c.backUp().take()))
		return release, func() {
			c.quorate("operation watch "+op.Name, 0)
			if must(c.t, admin.Get(c.t.Context(), client.ObjectKeyFromObject(op), op)); op.Status.Staging.Skipped != "" {
				c.t.Errorf("the staging was skipped, because %s", op.Status.Staging.Skipped)
			}
		}
	}, encounters: []encounter{sidecarInStagedRestore}},
	{name: "recovery", sizes: []int{3}, waitsFor: noNewPod, replacesCluster: true, prepare: func(c *cell) (start, await func()) {
		c.loseQuorum()
		return c.operation(nil)
	}, encounters: []encounter{sidecarInRecovery}},
}

func (c *cell) loseQuorum() {
	_, err := c.client(c.member(1)).Get(c.t.Context(), "/") // The survivor has all writes then.
	must(c.t, err)
	c.destroy(0, 2)
	c.surveyed("Empty Log Empty")
	c.until("no pod to be ready", func(*v1alpha1.Etcd) error { return expect(len(c.readyPods()) == 0) })
}

func withoutDefragmentation(e *v1alpha1.Etcd) {
	withSmallQuota(e)
	e.Spec.Etcd.Defragmentation.Mode = v1alpha1.DefragmentationNever
	e.Spec.Etcd.AutoCompaction = &v1alpha1.AutoCompaction{Mode: v1alpha1.CompactionPeriodic, Retention: "1s"}
}

func (c *cell) resize(size int) (start, await func()) {
	c.size = size
	return func() { c.scale(size) }, func() {
		c.until("the new size", func(e *v1alpha1.Etcd) error {
			return expect(len(e.Status.Members) == size && len(c.readyPods()) == size)
		})
	}
}

func (c *cell) nextLargeKey() string {
	c.largeKeys++
	return fmt.Sprintf("/large/%04d", c.largeKeys)
}

// fragment deletes the large keys except so many. They must take over 16 MiB, or the members are defragmented without a restart.
func (c *cell) fragment(keep int) (start, await func()) {
	_, err := c.client().Delete(c.t.Context(), fmt.Sprintf("/large/%04d", keep+1), clientv3.WithRange("/large0"))
	must(c.t, err)
	return func() { c.change(`{"etcd":{"defragmentation":null}}`) }, func() {
		c.until("smaller files", func(*v1alpha1.Etcd) error { return expect(guard.Largest(c.view().Members).DatabaseSize < 30<<20) })
	}
}

func (c *cell) operation(restore *v1alpha1.SnapshotChoice) (start, await func()) {
	var op *v1alpha1.EtcdOperation
	return func() {
			var err error
			op, err = c.order(restore)
			must(c.t, err)
		}, func() {
			c.quorate("operation watch "+op.Name, 0)
		}
}

// readyPods returns the UID of each member's pod that serves, by name.
func (p *plant) readyPods() map[string]types.UID {
	pods, err := p.pods(p.t.Context())
	must(p.t, err)
	out := map[string]types.UID{}
	for _, pod := range pods {
		if pod.Labels["app.kubernetes.io/name"] == "etcd" && isReady(&pod) && pod.DeletionTimestamp.IsZero() {
			out[pod.Name] = pod.UID
		}
	}
	return out
}

// Each action meets each obstacle. No member stops serving, and no acknowledged write is lost. If the
// action waits, the status names the obstacle, and the action goes on once the obstacle is gone.
//
// Usually one Etcd meets all obstacles, because creating it and completing the action take most of the time.
// Those that must not hold up the action stay until its end. The others take turns, without a gap.
func TestActionsAgainstObstacles(t *testing.T) {
	for _, a := range actions {
		for _, size := range a.sizes {
			meet := func(suffix string, turns ...*obstacle) {
				t.Run(fmt.Sprintf("%s/%d%s", a.name, size, suffix), func(t *testing.T) {
					t.Parallel()
					newCell(t, a, size, nil).run(a, turns)
				})
			}
			if !a.meetsThemApart {
				meet("", a.waitsFor...)
				continue
			}
			for _, o := range a.waitsFor {
				meet("/"+o.name, o)
			}
		}
		for _, e := range a.encounters {
			t.Run(a.name+"/"+e.name, func(t *testing.T) {
				t.Parallel()
				e.run(newCell(t, a, 3, e.prepare))
			})
		}
	}
}

func newCell(t *testing.T, a action, size int, prepare func(*plant)) *cell {
	c := &cell{plant: &plant{t: t, ns: newNamespace(t), name: "main", leisurely: true}, size: size, ca: newAuthority(t)}
	c.tls = c.ca.client(c.plant)
	for _, name := range []string{"server", "client", peerSecret} {
		c.secret(name, c.ca.pair(c.plant))
	}
	if prepare != nil {
		prepare(c.plant)
	}
	c.create(size, overTLS, func(e *v1alpha1.Etcd) {
		e.Spec.Etcd.PeerTLS.SecretRef.Name = peerSecret
		e.Spec.Pod = &v1alpha1.PodSettings{TerminationGracePeriodSeconds: new(int64(3))}
		if a.spec != nil {
			a.spec(e)
		}
	})
	c.settled(size)
	c.put("before")
	return c
}

func (c *cell) run(a action, turns []*obstacle) {
	start, await := a.prepare(c)
	start = sync.OnceFunc(start)
	var removeAtEnd []func()
	for _, o := range obstacles {
		if !slices.Contains(a.waitsFor, o) {
			_, remove := o.put(c.plant)
			removeAtEnd = append(removeAtEnd, remove)
		}
	}
	serving, hadQuorum := c.readyPods(), meta.IsStatusConditionTrue(c.get().Status.Conditions, v1alpha1.ConditionQuorate)
	var w *writer
	if !a.replacesCluster {
		w = c.write()
	}
	removePrevious := func() {}
	for i, o := range turns {
		word, remove := o.put(c.plant)
		if o == refusingPolicy && i > 0 {
			// The API server asks policies first, then the slow webhook, and quotas last. A request from before
			// the policy would get through if the quota were removed while it waits for the webhook.
			c.shows(word)
		}
		removePrevious()
		removePrevious = remove
		start()
		c.shows(word)
		c.passes(1)
		c.shows(word)
		c.wantServing(serving, o == cordonedNode)
		if hadQuorum {
			c.answered(func(ctx context.Context) error {
				_, err := c.client().Put(ctx, "while waiting", "")
				return err
			})
		} else if !shared.Nodes.Running(c.ns, c.pod(1)) {
			c.t.Error("the survivor was stopped")
		}
		c.t.Logf("waited for the %s", o.name)
	}
	removePrevious()
	start()
	await()
	for _, remove := range removeAtEnd {
		remove() // The Etcd is not Ready without its Secret.
	}
	c.settled(c.size)
	c.kept()
	if w != nil {
		c.until("an acknowledged write", func(*v1alpha1.Etcd) error { return expect(w.acked.Load() > 0) })
		w.kept()
	}
}

// wantServing checks that the pods that served before still do. Beside a cordoned node, the pods on
// the other nodes may have been restarted.
func (c *cell) wantServing(before map[string]types.UID, othersMayRestart bool) {
	c.t.Helper()
	now := c.readyPods()
	for name, uid := range before {
		if mayRestart := othersMayRestart && name != c.pod(len(before)/2); now[name] == "" || now[name] != uid && !mayRestart {
			c.t.Errorf("pod %s has stopped serving", name)
		}
	}
}
