package webhooks

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/quorate/quorate/guard"
)

// TestExplorationOfDisruptions runs the webhook and the controller's reservation against a model of Kubernetes, in every
// interleaving of up to three requests. Each read and each write is a step, and so is the deletion that follows a verdict.
// A request may die between any two steps. The disruption controller's cache and the Etcd's status lag as they like.
//
// Reads commute with each other, so the search takes a read only at the moments that can change its answer: just before
// somebody changes what it reads, or together with the request's next write.
func TestExplorationOfDisruptions(t *testing.T) {
	// This is the slowest test. As a parallel test it runs last, and -failfast skips its subtest once another test has failed.
	t.Parallel()
	t.Run("all scenarios", func(t *testing.T) { explore(t, scenarios(testing.Short())) })
}

func explore(t *testing.T, all []scenario) {
	states, earlier := 0, map[string]*explorer{}
	for _, c := range all {
		x := newExplorer(t, c)
		// Running the gate takes most of the time, and its answers depend only on the Etcd.
		etcd := fmt.Sprint(c.pods, c.replicas, c.hasPDB, c.hasLeaseFailed)
		if other := earlier[etcd]; other != nil {
			x.leases, x.plans = other.leases, other.plans
		}
		earlier[etcd] = x
		if history := x.search(); history != "" {
			t.Errorf("%v:\n%s", c, history)
		}
		states += len(x.parents)
	}
	t.Logf("%d states in %d scenarios", states, len(all))
}

// The exploration would prove nothing if it could not find the faults that reservations exist for.
func TestExplorationFindsLostQuorumsWithoutReservations(t *testing.T) {
	for _, requests := range [][]disruption{
		{{deletePod, 0}, {deletePod, 1}}, {{deletePVC, 0}, {deletePVC, 1}},
		{{deletePVC, 0}, {evictPod, 1}}, {{deletePod, 0}, {removeMember, 2}},
		{{taintNode, 0}, {taintNode, 1}}, {{deleteNode, 0}, {evictPod, 1}},
	} {
		x := newExplorer(t, scenario{pods: 3, listed: 3, replicas: 3, hasPDB: true, requests: requests})
		x.newGate = func(api client.Client) *Gate {
			g := gateOver(t, x.options, api, noon)
			g.reservations = nil
			return g
		}
		if history := x.search(); !strings.Contains(history, "quorum") {
			t.Errorf("%v: got the history %q, want one that loses the quorum", requests, history)
		}
	}
}

type scenario struct {
	// All pods start as ready voters. The status lists only the first of them if one has just joined.
	pods, listed, replicas int
	hasPDB                 bool
	// podsReturn lets a deleted pod disappear, and its successor become ready.
	podsReturn bool
	// timePasses lets the reservations expire, and starts without a Lease.
	timePasses bool
	// hasLeaseFailed makes the replica that gets the requests for the first member write the Lease first.
	hasLeaseFailed bool
	// silent are the members whose kubelets may fall silent.
	silent   ordinals
	requests []disruption
}

func (c scenario) String() string {
	return fmt.Sprintf("%d voters of which %d are listed, PDB: %t, pods return: %t, time passes: %t, silent: %05b, %v",
		c.pods, c.listed, c.hasPDB, c.podsReturn, c.timePasses, c.silent, c.requests)
}

func scenarios(isShort bool) (all []scenario) {
	add := func(c scenario, requests ...disruption) {
		c.requests = requests
		// Nothing holds an eviction without a PDB, and a reconcile takes one action.
		hasEviction := slices.ContainsFunc(requests, func(d disruption) bool { return d.kind == evictPod || d.kind == evictSilentPod })
		first := slices.IndexFunc(requests, isOfController)
		if (c.hasPDB || !hasEviction) && (first < 0 || !slices.ContainsFunc(requests[first+1:], isOfController)) {
			all = append(all, c)
		}
	}
	for _, hasPDB := range []bool{true, false} {
		three := scenario{pods: 3, listed: 3, replicas: 3, hasPDB: hasPDB}
		five := scenario{pods: 5, listed: 5, replicas: 5, hasPDB: hasPDB}
		returning := scenario{pods: 3, listed: 3, replicas: 3, hasPDB: hasPDB, podsReturn: true}
		expiring := scenario{pods: 3, listed: 3, replicas: 3, hasPDB: hasPDB, timePasses: true}
		for a := deletePod; a <= removeMember; a++ {
			for b := a; b <= removeMember; b++ {
				add(returning, disruption{a, 0}, disruption{b, 1})
				add(expiring, disruption{a, 0}, disruption{b, 1})
				for c := b; c <= removeMember; c++ {
					add(three, disruption{a, 0}, disruption{b, 1}, disruption{c, 2})
					add(five, disruption{a, 0}, disruption{b, 1}, disruption{c, 2})
				}
				// Two requests for one member, and a third for another.
				for c := deletePod; c <= evictPod && !isShort; c++ {
					add(three, disruption{a, 0}, disruption{b, 0}, disruption{c, 1})
				}
			}
			for b := deletePod; b <= evictPod && a <= evictPod; b++ {
				add(scenario{pods: 4, listed: 3, replicas: 5, hasPDB: hasPDB}, disruption{a, 0}, disruption{b, 3})
				add(scenario{pods: 4, listed: 3, replicas: 4, hasPDB: hasPDB}, disruption{a, 0}, disruption{b, 3})
				add(scenario{pods: 3, listed: 3, replicas: 3, hasPDB: hasPDB, hasLeaseFailed: true}, disruption{a, 0}, disruption{b, 1})
			}
		}
		add(three, disruption{deletePod, 0}, disruption{deletePod, 0}, disruption{deletePod, 1})
		for a := taintNode; a <= deleteNode; a++ {
			for b := deletePod; b <= a; b++ {
				for _, c := range []scenario{three, returning, expiring} {
					add(c, disruption{a, 0}, disruption{b, 1})
				}
				add(scenario{pods: 4, listed: 3, replicas: 5, hasPDB: hasPDB}, disruption{a, 3}, disruption{b, 0})
				for c := deletePod; c <= b && !isShort; c++ {
					add(five, disruption{a, 0}, disruption{b, 1}, disruption{c, 2})
				}
			}
		}
		silent := scenario{pods: 3, listed: 3, replicas: 3, hasPDB: hasPDB, silent: firstOrdinals(2)}
		for a := taintNode; a <= evictSilentPod; a++ {
			for b := deletePod; b <= a; b++ {
				add(silent, disruption{a, 0}, disruption{b, 1})
			}
		}
	}
	return all
}

// progress is the state of one request.
type progress struct {
	knowledge
	// outdated has the objects that were written since the request read them.
	outdated   sources
	writes     uint8
	isOver     bool
	isAdmitted bool
}

type exploredState struct {
	stored
	// cachedPods is the disruption controller's view.
	cachedPods podPhases
	requests   [3]progress
	hasExpired bool
}

type explorer struct {
	scenario
	t       *testing.T
	options Options
	newGate func(client.Client) *Gate
	leases  leases
	plans   map[question]*plan

	parents map[exploredState]int32
	queue   []exploredState
	steps   []explorationStep
}

type explorationStep struct {
	what    string
	request int
}

func newExplorer(t *testing.T, c scenario) *explorer {
	x := &explorer{scenario: c, t: t, options: componentOptions(t), plans: map[question]*plan{}, parents: map[exploredState]int32{}}
	x.newGate = func(api client.Client) *Gate { return gateOver(t, x.options, api, noon) }
	return x
}

// search returns the shortest history that breaks a promise, or nothing.
func (x *explorer) search() string {
	start := exploredState{}
	start.voters, start.status = firstOrdinals(x.pods), statusState{voters: firstOrdinals(x.listed), healthy: firstOrdinals(x.listed)}
	if !x.timePasses {
		start.lease = x.leases.stateOf("")
	}
	if x.hasPDB {
		start.pdb = x.syncPDB(start.stored, start.cachedPods)
	}
	x.parents[start], x.queue, x.steps = -1, []exploredState{start}, []explorationStep{{"start", -1}}
	for at := 0; at < len(x.queue); at++ {
		if broken := x.brokenPromise(x.queue[at]); broken != "" {
			return x.historyOf(at) + broken
		}
		x.successors(x.queue[at], func(next exploredState, step explorationStep) {
			if _, isKnown := x.parents[next]; !isKnown {
				x.parents[next], x.queue, x.steps = int32(at), append(x.queue, next), append(x.steps, step)
			}
		})
	}
	return ""
}

func (x *explorer) historyOf(at int) (history string) {
	for ; at >= 0; at = int(x.parents[x.queue[at]]) {
		who := ""
		if step := x.steps[at]; step.request >= 0 {
			who = x.requests[step.request].String() + ": "
		}
		history = fmt.Sprintf("%-45s %v\n", who+x.steps[at].what, x.queue[at].stored) + history
	}
	return history
}

func (x *explorer) brokenPromise(s exploredState) string {
	quorum, admitted, targets, areAllOver := guard.Quorum(s.voters.count()), ordinals(0), ordinals(0), true
	for i, d := range x.requests {
		targets |= 1 << d.member
		if areAllOver = areAllOver && s.requests[i].isOver; s.requests[i].isAdmitted {
			admitted |= 1 << d.member
		}
	}
	switch {
	case s.running().count() < quorum:
		return "the running voters are no quorum"
	case (s.running() &^ s.doomed).count() < quorum:
		return "the running voters that keep their Nodes are no quorum"
	case (s.voters &^ s.deletedPVCs).count() < quorum:
		return "the voters that keep their data are no quorum"
	// Kubernetes drops the entry for a PVC while its pod is missing. An eviction then counts on the next pod, which does serve.
	// So does the controller when it deletes a pod, for which it has asked the PDB before.
	case (s.running()&^s.deletedPVCs).count() < quorum && !(x.hasPDB && (x.podsReturn || slices.ContainsFunc(x.requests, isOfController))):
		return "the running voters that keep their data are no quorum"
	// The intent to remove a member holds others even if the removal has to wait.
	case areAllOver && !s.hasExpired && s.status.intended == 0 && !x.hasLeaseFailed && x.silent == 0 &&
		admitted.count() < min(targets.count(), (x.pods-1)/2):
		return "fewer disruptions were admitted than the Etcd can spare"
	}
	return ""
}

type visitor func(exploredState, explorationStep)

func (x *explorer) successors(s exploredState, visit visitor) {
	for i := range x.requests {
		if !s.requests[i].isOver {
			x.advance(s, i, visit)
		}
	}
	next := s.stored
	if next.status.voters, next.status.healthy = s.voters, s.running(); next != s.stored {
		x.change(s, next, explorationStep{"the manager writes the status", -1}, visit)
	}
	x.runDisruptionController(s, visit)
	x.replacePods(s, visit)
	x.actOnNodes(s, visit)
	x.expire(s, visit)
}

func (x *explorer) runDisruptionController(s exploredState, visit visitor) {
	if !x.hasPDB {
		return
	}
	if next := s.stored; x.syncPDB(next, s.cachedPods) != s.pdb {
		next.pdb = x.syncPDB(next, s.cachedPods)
		x.change(s, next, explorationStep{"the disruption controller syncs", -1}, visit)
	}
	if s.cachedPods != s.pods {
		s.cachedPods = s.pods
		visit(s, explorationStep{"the disruption controller's cache catches up", -1})
	}
}

func (x *explorer) replacePods(s exploredState, visit visitor) {
	for i, pod := range s.pods {
		if next := s.stored; x.podsReturn && (pod == podTerminating || pod == podMissing && !s.deletedPVCs.has(i)) {
			next.pods[i]++
			x.change(s, next, explorationStep{"a pod goes, or its successor is ready", -1}, visit)
		}
	}
}

// actOnNodes is what Kubernetes does without asking: it deletes the pods of doomed members, and marks those of silent kubelets.
// The PDB follows the latter at once. Until it does, Kubernetes would let even two evictions pass.
func (x *explorer) actOnNodes(s exploredState, visit visitor) {
	for i, pod := range s.pods {
		if next := s.stored; s.doomed.has(i) {
			next.pods[i], next.doomed = podTerminating, next.doomed&^(1<<i)
			x.change(s, next, explorationStep{"Kubernetes deletes the pod of a deleted or tainted Node", -1}, visit)
		}
		if synced, next := s, s.stored; x.silent.has(i) && pod == podReady {
			next.pods[i] = podSilent
			if x.hasPDB {
				synced.cachedPods, next.pdb = next.pods, x.syncPDB(next, next.pods)
			}
			x.change(synced, next, explorationStep{"a kubelet falls silent", -1}, visit)
		}
	}
}

// expire lets the lifetime of all reservations pass, once. No request and no cache lags that long, so
// the requests that have begun are dead. A doomed pod has gone by then, or the manager has renewed its reservation.
func (x *explorer) expire(s exploredState, visit visitor) {
	if s.hasExpired || !x.timePasses || s.lease == 0 || s.doomed != 0 {
		return
	}
	s.hasExpired, s.lease, s.cachedPods = true, x.leases.expired(s.lease), s.pods
	for i, age := range s.pdb.disrupted {
		if age != noEntry {
			s.pdb.disrupted[i] = expiredEntry
		}
	}
	for i := range x.requests {
		s.requests[i] = progress{isOver: s.requests[i].isOver}
	}
	visit(s, explorationStep{"two minutes pass, and the dead requests are repeated", -1})
}

// advance finishes the reads of a request, and takes its next step.
func (x *explorer) advance(s exploredState, i int, visit visitor) {
	d, p, next := x.requests[i], &s.requests[i], s.stored
	if d.kind == removeMember && !s.status.intended.has(d.member) {
		next.status.intended |= 1 << d.member
		x.change(s, next, explorationStep{"records its intent", i}, visit)
		return
	}
	plan := x.planOf(d, p.knowledge)
	for ; plan.reads != 0; plan = x.planOf(d, p.knowledge) {
		p.learn(plan.reads, s.stored)
	}
	switch {
	case int(p.writes) < len(plan.writes):
		w := plan.writes[p.writes]
		if p.outdated&w.to != 0 {
			*p = progress{knowledge: knowledge{read: p.read & fromEtcd, list: p.list}}
			visit(s, explorationStep{"has a conflict", i})
			return
		}
		if p.writes++; w.to == fromPDB {
			next.pdb = w.pdb
		} else {
			next.lease = w.lease
		}
		if int(p.writes) == len(plan.writes) {
			*p = progress{knowledge: x.decided(d, plan.isAdmitted)}
		}
		x.change(s, next, explorationStep{"writes", i}, visit)
	case plan.isAdmitted:
		*p = progress{isOver: true, isAdmitted: true}
		x.change(s, d.apply(next), explorationStep{"happens", i}, visit)
	default:
		*p = progress{isOver: true}
		visit(s, explorationStep{"is refused", i})
	}
}

// decided stands for the knowledge of every request that has only its verdict left.
func (x *explorer) decided(d disruption, isAdmitted bool) knowledge {
	k := knowledge{read: ^sources(0)}
	if isAdmitted {
		k.list.voters = 1 // Any value will do that tells the two verdicts apart.
	}
	x.plans[question{d, k}] = &plan{isAdmitted: isAdmitted}
	return k
}

// apply changes only the pod that the request has named. The API server would ask for a new verdict on its successor.
// An eviction is taken to have a precondition, or to be faster than a pod's restart.
func (d disruption) apply(s stored) stored {
	switch {
	case d.kind == deletePVC:
		s.deletedPVCs |= 1 << d.member
	case d.kind == removeMember:
		s.voters &^= 1 << d.member
	case d.kind == taintNode || d.kind == deleteNode:
		if pod := s.pods[d.member]; pod == podReady || pod == podSilent {
			s.doomed |= 1 << d.member
		}
	case d.kind == deleteSilentPod || d.kind == evictSilentPod:
		if s.pods[d.member] == podSilent {
			s.pods[d.member] = podTerminating
		}
	case s.pods[d.member] == podReady, s.pods[d.member] == podSilent && d.kind != deletePod:
		s.pods[d.member] = podTerminating
	}
	return s
}

// change visits the next state once for each choice of the other requests that read the old value just in time.
func (x *explorer) change(s exploredState, next stored, step explorationStep, visit visitor) {
	var changed sources
	for source, differs := range [...]bool{
		s.pdb != next.pdb, s.lease != next.lease, s.status != next.status, s.pods != next.pods, s.deletedPVCs != next.deletedPVCs,
		s.list() != next.list(),
	} {
		if differs {
			changed |= 1 << source
		}
	}
	var choose func(s exploredState, i int)
	choose = func(s exploredState, i int) {
		if i == len(x.requests) {
			s.stored = next
			visit(s, step)
			return
		}
		for _, p := range x.readsBefore(s, i, changed, i == step.request) {
			if i != step.request && p.read != ^sources(0) {
				p.outdated |= changed & p.read & (fromPDB | fromLease)
			}
			s.requests[i] = p
			choose(s, i+1)
		}
	}
	choose(s, 0)
}

// readsBefore returns the states in which a request can be when something changes: as it is, or after it has read that thing.
func (x *explorer) readsBefore(s exploredState, i int, changed sources, isActing bool) []progress {
	d, p := x.requests[i], s.requests[i]
	choices := []progress{p}
	if p.isOver || isActing || d.kind == removeMember && !s.status.intended.has(d.member) {
		return choices
	}
	for reads := x.planOf(d, p.knowledge).reads; reads != 0; reads = x.planOf(d, p.knowledge).reads {
		if reads&changed != 0 {
			early := p
			early.learn(reads&changed, s.stored)
			choices = append(choices, early)
		}
		p.learn(reads, s.stored)
	}
	return choices
}
