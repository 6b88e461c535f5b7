//go:build linux

package realnodes

import (
	"errors"
	"fmt"
	"maps"
	"math"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/kubernetes"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/internal/testing/edits"
	"github.com/quorate/quorate/test/harness/disrupt"
	"github.com/quorate/quorate/test/harness/realnode"
)

const (
	roundsVariable     = "QUORATE_DISRUPTIONS_ROUNDS"
	roundsSeedVariable = "QUORATE_DISRUPTIONS_SEED"
	updateAnnotation   = "example.com/update"
)

// Three members can spare one, however the requests are timed.
func TestSimultaneousDisruptions(t *testing.T) {
	twoWebhooks(t)
	var lanes sync.WaitGroup
	defer lanes.Wait()
	for name, action := range map[string]disrupt.Action{"all-pods": disrupt.DeletePod, "all-pvcs": disrupt.DeletePVC} {
		goLane(t, &lanes, name, 3, v1alpha1.BudgetEnabled, func(l *lane) {
			l.finishIdleRound(l.send(l.request(action, 0), l.request(action, 1), l.request(action, 2)))
		})
	}
	// The eviction arrives before the Etcd controller can have changed the PDB.
	goLane(t, &lanes, "pvc-then-eviction", 3, v1alpha1.BudgetEnabled, func(l *lane) {
		l.finishIdleRound(slices.Concat(l.send(l.request(disrupt.DeletePVC, 0)), l.send(l.request(disrupt.Evict, 1))))
	})
}

// The seed fixes the requests, but not which of them win.
func TestRandomSimultaneousDisruptions(t *testing.T) {
	twoWebhooks(t)
	rounds, seed := edits.Number(t, roundsVariable, 100), edits.Number(t, roundsSeedVariable, 1+rand.IntN(1_000_000))
	t.Logf("%s=%d %s=%d", roundsVariable, rounds, roundsSeedVariable, seed)
	share := func(percent int) int { return (rounds*percent + 99) / 100 }
	// These rounds hit every Etcd on a Node, so the other lanes cannot run beside them.
	t.Run("nodes", func(t *testing.T) { playOnNodes(t, rand.New(rand.NewPCG(uint64(seed), math.MaxUint64)), share(40)) })
	var lanes sync.WaitGroup
	defer lanes.Wait()
	// Five members take longer to recover, so they get fewer rounds and the lanes end together.
	for i, plan := range []struct {
		name, budget      string
		replicas, percent int
	}{
		{"three", v1alpha1.BudgetEnabled, 3, 18},
		{"five", v1alpha1.BudgetEnabled, 5, 12},
		{"three-without-pdb", v1alpha1.BudgetDisabled, 3, 18},
		{"five-without-pdb", v1alpha1.BudgetDisabled, 5, 12},
	} {
		goLane(t, &lanes, plan.name, plan.replicas, plan.budget, func(l *lane) {
			random := rand.New(rand.NewPCG(uint64(seed), uint64(i)))
			for round := range share(plan.percent) {
				switch {
				case round%6 == 1 && l.replicas == 5:
					l.playDuringScaleIn(random)
				case round%6 == 3:
					l.playDuringUpdate(random)
				default:
					l.finishIdleRound(l.send(l.draw(random)...))
				}
			}
		})
	}
}

// twoWebhooks makes sure that a lock inside one process cannot pass these tests.
func twoWebhooks(t *testing.T) {
	t.Helper()
	installed(t)
	must(t, shared.WaitManager(within(t, limit)))
	must(t, shared.WaitProtection(within(t, limit)))
	webhook := &appsv1.Deployment{}
	must(t, shared.Client.Get(t.Context(), client.ObjectKey{Namespace: "quorate-system", Name: "quorate-webhook"}, webhook))
	if webhook.Status.ReadyReplicas != 2 {
		t.Fatalf("the webhook has %d ready replicas, want 2", webhook.Status.ReadyReplicas)
	}
}

// lane is an Etcd under a writer, which gets one round of requests after the other.
type lane struct {
	t      *testing.T
	etcd   realnode.Etcd
	client kubernetes.Interface
	watch  *quorumWatch
	writer *realnode.Writer
	hasPDB bool
	round  int

	// These are what the spec asks for.
	replicas   int
	update     string
	generation int64

	// before has the UIDs of the pods and PVCs when the Etcd was last idle, by name.
	before map[string]types.UID
}

// goLane starts a subtest. Lanes mostly wait, so they all run at once, whatever -parallel says.
func goLane(t *testing.T, lanes *sync.WaitGroup, name string, replicas int, budget string, play func(*lane)) {
	lanes.Go(func() {
		t.Run(name, func(t *testing.T) { play(newLane(t, "together-"+name, replicas, budget)) })
	})
}

// newLane takes further lines of spec.pod.
func newLane(t *testing.T, namespace string, replicas int, budget string, pod ...string) *lane {
	t.Helper()
	newNamespace(t, namespace, nil)
	l := &lane{
		t: t, client: clientset(t), watch: watchQuorum(t, namespace), replicas: replicas, hasPDB: budget != v1alpha1.BudgetDisabled,
		etcd: realnode.Etcd{Cluster: shared, Namespace: namespace, Name: "main", WritesEvery: 100 * time.Millisecond},
	}
	// A short grace period saves four seconds of each restart. With the default request, the members of all lanes would leave
	// the webhook too little of the machine's CPU time.
	spec := manifest(t, l.etcd.Name, replicas, "  podDisruptionBudget: "+budget, "  pod:", "    terminationGracePeriodSeconds: 2",
		"    resources: {requests: {cpu: 1m}}", strings.Join(pod, "\n"))
	kubectlInput(t, spec, "-n", namespace, "apply", "-f", "-")
	must(t, l.awaitIdle(nil))
	l.writer = written(t, l.etcd)
	return l
}

// spare is how many members the Etcd can lose.
func (l *lane) spare() int { return (l.replicas - 1) / 2 }

func (l *lane) request(action disrupt.Action, ordinal int) disrupt.Request {
	return disrupt.Request{Action: action, Namespace: l.etcd.Namespace, Member: fmt.Sprint(l.etcd.Name, "-", ordinal)}
}

func (l *lane) send(requests ...disrupt.Request) []disrupt.Answer {
	return disrupt.SendTogether(within(l.t, time.Minute), l.client, requests)
}

func (l *lane) drawAction(random *rand.Rand) disrupt.Action {
	// A PVC's deletion is the rarest, because a new member takes longest and uses up one of the cluster's volumes.
	actions := []disrupt.Action{disrupt.DeletePod, disrupt.DeletePod, disrupt.DeletePod, disrupt.DeletePVC}
	if l.hasPDB {
		actions = []disrupt.Action{disrupt.DeletePod, disrupt.DeletePod, disrupt.Evict, disrupt.Evict, disrupt.DeletePVC}
	}
	return actions[random.IntN(len(actions))]
}

// draw returns requests for more members than the Etcd can spare, and up to two further requests for any member.
func (l *lane) draw(random *rand.Rand) []disrupt.Request {
	for {
		ordinals := random.Perm(l.replicas)[:l.spare()+1+random.IntN(l.replicas-l.spare())]
		for range random.IntN(3) {
			ordinals = append(ordinals, random.IntN(l.replicas))
		}
		var requests []disrupt.Request
		for _, ordinal := range ordinals {
			requests = append(requests, l.request(l.drawAction(random), ordinal))
		}
		if hasExactOutcome(requests, l.spare()) {
			return requests
		}
	}
}

// hasExactOutcome reports whether an idle Etcd must admit requests for as many members as it can spare. The eviction API may
// refuse a second member that could be spared: it counts a member twice if that gets two requests, and it refuses everything
// while it has not processed the PDB's change after a PVC's deletion. The deletions alone must then reach the number.
func hasExactOutcome(requests []disrupt.Request, spare int) bool {
	all, deleted, hasPVC := map[string]bool{}, map[string]bool{}, false
	for _, r := range requests {
		all[r.Member], hasPVC = true, hasPVC || r.Action == disrupt.DeletePVC
		if r.Action != disrupt.Evict {
			deleted[r.Member] = true
		}
	}
	return spare == 1 || len(deleted) >= spare || !hasPVC && len(all) == len(requests)
}

func (l *lane) changeSpec(spec string) {
	l.t.Helper()
	e := &v1alpha1.Etcd{}
	e.Namespace, e.Name = l.etcd.Namespace, l.etcd.Name
	must(l.t, shared.Client.Patch(l.t.Context(), e, client.RawPatch(types.MergePatchType, []byte(`{"spec":`+spec+`}`))))
	l.generation = e.Generation
}

func (l *lane) scale(replicas int) {
	l.t.Helper()
	l.replicas = replicas
	l.changeSpec(fmt.Sprintf(`{"replicas":%d}`, replicas))
}

func (l *lane) playDuringUpdate(random *rand.Rand) {
	requests := l.draw(random)
	when := fmt.Sprintf("during an update, after %d pods", l.beginUpdate(random))
	l.finishRound(when, l.send(requests...), apierrors.IsNotFound)
}

// beginUpdate returns when the controller is about to stop its first, second or third pod.
func (l *lane) beginUpdate(random *rand.Rand) (updatedPods int) {
	want := random.IntN(3)
	l.update = fmt.Sprint(l.generation)
	l.changeSpec(fmt.Sprintf(`{"pod":{"annotations":{%q:%q}}}`, updateAnnotation, l.update))
	must(l.t, l.watch.await(within(l.t, limit), fmt.Sprint(want, " updated pods"), func(o *etcdObjects) error {
		updated := 0
		for name, pod := range o.pods {
			if pod.Annotations[updateAnnotation] == l.update && o.isAvailable(name) {
				updated++
			}
		}
		if updated < want {
			return fmt.Errorf("%w: %s", errNotYet, realnode.Describe(o.etcd))
		}
		return nil
	}))
	return want
}

// playDuringScaleIn sends the requests when the controller is about to remove its first or second member, and then scales out again.
func (l *lane) playDuringScaleIn(random *rand.Rand) {
	requests, want := l.draw(random), random.IntN(2)
	l.scale(3)
	must(l.t, l.watch.await(within(l.t, limit), fmt.Sprint(want, " removed members"), func(o *etcdObjects) error {
		if o.etcd.Status.ObservedGeneration < l.generation || len(o.voters(v1alpha1.RemovalConfirmed)) > 5-want {
			return fmt.Errorf("%w: %s", errNotYet, realnode.Describe(o.etcd))
		}
		return nil
	}))
	l.finishRound(fmt.Sprintf("during a scale-in, after %d removals", want), l.send(requests...), apierrors.IsNotFound)
	l.scale(5)
	must(l.t, errors.Join(l.awaitIdle(nil), l.watch.checkHistory()))
}

func (l *lane) finishIdleRound(answers []disrupt.Answer) {
	l.t.Helper()
	disrupted := map[string]bool{}
	for _, a := range answers {
		if a.Err == nil {
			disrupted[a.Request.Member] = true
		}
	}
	if len(disrupted) != l.spare() {
		l.t.Errorf("requests for %v were admitted, but %d members can spare exactly %d",
			slices.Sorted(maps.Keys(disrupted)), l.replicas, l.spare())
	}
	l.finishRound("idle", answers, func(error) bool { return false })
}

// finishRound checks the answers, and waits for the recovery. isExpected accepts errors besides refusals.
func (l *lane) finishRound(when string, answers []disrupt.Answer, isExpected func(error) bool) {
	l.t.Helper()
	l.round++
	l.t.Logf("%s round %d, %s: %q", time.Now().Format(time.TimeOnly), l.round, when, answers)
	var deleted []string
	for _, a := range answers {
		if a.Err == nil {
			deleted = append(deleted, a.Request.Object())
		} else if !a.IsRefused() && !isExpected(a.Err) {
			l.t.Errorf("neither admitted nor refused: %s", a)
		}
	}
	l.awaitRecovery(deleted)
}

// awaitRecovery waits until the Etcd is idle again, and ends the lane if anything went wrong.
func (l *lane) awaitRecovery(deleted []string) {
	l.t.Helper()
	must(l.t, errors.Join(l.awaitIdle(deleted), l.watch.checkHistory()))
	goesOn(l.t, l.writer, 2)
	if l.t.Failed() {
		l.t.FailNow()
	}
}

// awaitIdle waits until the deleted objects have been replaced, and the Etcd is as its spec asks and can spare members.
func (l *lane) awaitIdle(deleted []string) error {
	return l.watch.await(within(l.t, limit), "an idle Etcd", func(o *etcdObjects) error {
		now := map[string]types.UID{}
		for _, pod := range o.pods {
			now[pod.Name] = pod.UID
		}
		for _, pvc := range o.pvcs {
			now[pvc.Name] = pvc.UID
		}
		for _, name := range deleted {
			if now[name] == l.before[name] {
				return fmt.Errorf("%s still exists: %s", name, realnode.Describe(o.etcd))
			}
		}
		if err := l.checkIdle(o); err != nil {
			return fmt.Errorf("%w: %s", err, realnode.Describe(o.etcd))
		}
		l.before = now
		return nil
	})
}

func (l *lane) checkIdle(o *etcdObjects) error {
	status := o.etcd.Status
	if status.ObservedGeneration < l.generation || !meta.IsStatusConditionTrue(status.Conditions, v1alpha1.ConditionReady) ||
		!meta.IsStatusConditionFalse(status.Conditions, v1alpha1.ConditionScaleOperationInProgress) {
		return errors.New("the Etcd is not Ready")
	}
	if len(status.Members) != l.replicas || len(o.pods) != l.replicas || len(o.pvcs) != l.replicas {
		return fmt.Errorf("there are %d members, %d pods and %d PVCs", len(status.Members), len(o.pods), len(o.pvcs))
	}
	for _, m := range status.Members {
		if !m.Healthy || m.Role != v1alpha1.RoleVoter || !o.isAvailable(m.Name) || o.pods[m.Name].Annotations[updateAnnotation] != l.update {
			return fmt.Errorf("%s is not an available voter with an updated pod", m.Name)
		}
	}
	pdb := o.pdb.Status
	if l.hasPDB && (pdb.ObservedGeneration != o.pdb.Generation || int(pdb.DisruptionsAllowed) != l.spare() || len(pdb.DisruptedPods) > 0) {
		return fmt.Errorf("the PDB allows %d disruptions, and has the disrupted pods %v", pdb.DisruptionsAllowed, pdb.DisruptedPods)
	}
	return nil
}
