//go:build crash

package etcd

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"testing"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/guard/rejoin"
	"github.com/quorate/quorate/internal/etcd"
)

// death is a call at which the controller dies, and what else happens before the next one starts.
type death struct {
	since, aim string
	after      bool
	meanwhile  string
	// unstaged makes a restore skip its staging. onlyRestores is set for what no quorum recovery does.
	unstaged, onlyRestores bool
}

func recoveryDeaths() []death {
	const createSeed, createStager = "create *v1.Pod main-seed", "create *v1.Pod main-1-stage"
	all := []death{
		{since: "record Seeding", aim: createSeed, after: true, meanwhile: "the seed pod is killed", unstaged: true},
		{aim: "record Rejoining", meanwhile: "the operation is deleted"},
		{aim: "record Rejoining", after: true, meanwhile: "the operation is deleted"},
		{aim: "record Rejoining", meanwhile: "the StatefulSet is scaled up"},
		{aim: "record Rejoining", after: true, meanwhile: "the StatefulSet is deleted"},
		{aim: "report Completed", meanwhile: "all members are killed"},
		{aim: "record Stopping", meanwhile: "a staging pod is killed", onlyRestores: true},
		{aim: "record Rejoining", meanwhile: "a staging pod is killed", onlyRestores: true},
		{aim: "record Rejoining", after: true, meanwhile: "a volume loses its staged data", onlyRestores: true},
	}
	for _, d := range []death{
		{aim: "record Stopping"}, {since: "record Stopping", aim: "apply StatefulSet"}, {aim: "record Rejoining"},
		{since: "record Rejoining", aim: "apply ConfigMap"}, {since: "record Rejoining", aim: "apply StatefulSet"}, {aim: "report Completed"},

		{aim: "record Seeding", unstaged: true}, {since: "record Seeding", aim: createSeed, unstaged: true},
		{aim: "report Seeding", unstaged: true}, {aim: "delete *v1.Pod main-seed", unstaged: true},
		{aim: "create *v1.Pod main-store", unstaged: true, onlyRestores: true}, {aim: "delete *v1.Pod main-store", unstaged: true, onlyRestores: true},

		{aim: "report ", onlyRestores: true}, // The operation has no phase yet when its staging is recorded.
		{aim: createStager, onlyRestores: true}, {aim: "delete *v1.Pod main-1-stage", onlyRestores: true},
	} {
		all = append(all, d)
		d.after = true
		all = append(all, d)
	}
	return all
}

// TestCrashMatrixOfRecoveries kills the controller before and after each call of a restore and of a
// recovery. Each ends with one cluster on all volumes, and the old one never answers after the new one.
func TestCrashMatrixOfRecoveries(t *testing.T) {
	withoutControllers(t, func() {
		t.Run("lanes", func(t *testing.T) {
			for lane := range 12 {
				t.Run(fmt.Sprint(lane), func(t *testing.T) {
					t.Parallel()
					p, reign := mortalPlant(t)
					p.create(3)
					p.settled(3)
					v := p.backUp()
					for i, d := range recoveryDeaths() {
						if restores := lane%2 == 0; i%6 == lane/2 && (restores || !d.onlyRestores) {
							p.survives(d, reign, v, restores)
						}
					}
				})
			}
		})
	})
}

func (p *plant) survives(d death, reign func(*mortal), v *vault, restores bool) {
	p.lead(1)
	p.put(fmt.Sprint(len(p.written)))
	old, victim := p.oneLineage(3), &mortal{at: -1, since: d.since, aim: d.aim, after: d.after}
	var choice *v1alpha1.SnapshotChoice
	var without []string
	if restores {
		if choice = choiceOf(v.take()); d.unstaged {
			without = []string{p.pod(2)} // It responds, so it only cannot be the founder.
		}
	} else {
		p.destroy(0, 2)
		p.surveyed("Empty Log Empty")
	}
	defer p.watchLineage(old)()
	reign(victim)
	op, err := p.order(choice, without...)
	must(p.t, err)
	p.diesAt(victim)
	p.meddle(d.meanwhile, op)
	reign(&mortal{at: -1})
	switch {
	case d.meanwhile != "the operation is deleted":
		p.quorate("operation watch "+op.Name, 0)
	case !d.after && restores:
		if p.oneLineage(3) != old {
			p.t.Error("a restore that was called off has replaced the cluster")
		}
		p.quorate(restoreLine, 0)
	case !d.after:
		p.surveyed("Empty Log Empty")
		p.quorate(recoverLine, 0)
	}
	if p.oneLineage(3) == old {
		p.t.Errorf("%+v: the cluster is the old one", d)
	}
	p.kept()
	p.t.Logf("whole: %s %+v", op.Spec.Kind, d)
}

func (p *plant) diesAt(victim *mortal) {
	p.t.Helper()
	p.until("the death at "+victim.aim, func(*v1alpha1.Etcd) error {
		if !victim.dead() {
			return errNotYet
		}
		return nil
	})
}

func (p *plant) meddle(what string, op *v1alpha1.EtcdOperation) {
	ctx, set := p.t.Context(), &appsv1.StatefulSet{ObjectMeta: metav1.ObjectMeta{Namespace: p.ns, Name: p.name}}
	switch what {
	case "the seed pod is killed":
		must(p.t, admin.Delete(ctx, &corev1.Pod{ObjectMeta: metav1.ObjectMeta{Namespace: p.ns, Name: "main-seed"}}, client.GracePeriodSeconds(0)))
	case "a staging pod is killed":
		must(p.t, admin.Delete(ctx, &corev1.Pod{ObjectMeta: metav1.ObjectMeta{Namespace: p.ns, Name: p.stagingPod(1)}}, client.GracePeriodSeconds(0)))
	case "a volume loses its staged data":
		p.loseStagedData(1)
	case "the operation is deleted":
		must(p.t, admin.Delete(ctx, op))
	case "the StatefulSet is deleted":
		must(p.t, admin.Delete(ctx, set))
	case "the StatefulSet is scaled up":
		must(p.t, admin.Patch(ctx, set, client.RawPatch(types.MergePatchType, []byte(`{"spec":{"replicas":3}}`))))
		p.until("the old member to start", func(*v1alpha1.Etcd) error {
			pod := &corev1.Pod{}
			if err := admin.Get(ctx, client.ObjectKey{Namespace: p.ns, Name: p.pod(1)}, pod); err != nil || pod.Status.Phase != corev1.PodRunning {
				return errors.Join(errNotYet, err)
			}
			return nil
		})
	case "all members are killed":
		p.crash(0, 1, 2)()
	}
}

// watchLineage asks each member in turn for its cluster until stop is called.
func (p *plant) watchLineage(old v1alpha1.HexID) (stop func()) {
	ctx, cancel := context.WithCancel(p.t.Context())
	var watching sync.WaitGroup
	watching.Go(func() {
		seen, every := []string{string(old)}, time.Tick(200*time.Millisecond)
		for i := 0; ctx.Err() == nil; i++ {
			<-every
			options := etcd.Options{Endpoints: []string{p.member(i % 3)}, TLS: p.credentials(), CallTimeout: time.Second}
			if s, err := etcd.MemberStatus(ctx, options); err == nil {
				seen = slices.Compact(append(seen, rejoin.ID(s.Header.ClusterId).String()))
			}
		}
		if len(seen) != 2 {
			p.t.Errorf("these clusters answered, in this order: %v", seen)
		}
	})
	return func() {
		cancel()
		watching.Wait()
	}
}

// TestShortOutages takes the quorum away, and orders a recovery each time. Each kind of outage meets each pair of members twice.
func TestShortOutages(t *testing.T) {
	for lane := range 5 {
		t.Run(fmt.Sprint(lane), func(t *testing.T) {
			t.Parallel()
			p := newPlant(t, 3)
			id := p.oneLineage(3)
			for round := range 6 {
				p.put(fmt.Sprint(round))
				heal := p.outage(lane+round, round%3, (round+1)%3)
				p.shows("Quorate=False")
				op, err := p.order(nil)
				must(t, err)
				p.quorate("operation watch "+op.Name, 1, "The cluster can regain its quorum")
				heal()
				if p.oneLineage(3) != id || p.get().Status.Lineage != nil {
					t.Fatal("the cluster was replaced")
				}
			}
			p.kept()
		})
	}
}

func (p *plant) outage(kind, a, b int) (heal func()) {
	freeze := func(containers ...string) func() {
		signal := func(send func(namespace, pod, container string) error) {
			for _, container := range containers {
				must(p.t, errors.Join(send(p.ns, p.pod(a), container), send(p.ns, p.pod(b), container)))
			}
		}
		signal(shared.Nodes.Halt)
		return func() { signal(shared.Nodes.Resume) }
	}
	switch kind % 5 {
	case 0:
		return p.crash(a, b)
	case 1:
		return p.crash(0, 1, 2)
	case 2: // The members hear nothing from each other, and their agents answer.
		return freeze("etcd")
	case 3: // As behind a partition.
		return freeze("etcd", "guard")
	}
	heal = p.crash(a)
	p.destroy(b)
	return heal
}
