package external

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/cel"
	"github.com/quorate/quorate/guard"
	"github.com/quorate/quorate/guard/members"
	"github.com/quorate/quorate/internal/admission/components"
)

// TestExplorationOfCharts runs the manager's check and the rules against true states of a chart's pods, with a status that is current,
// late or missing. In each state it sends every request, and every second request beside the reservation of an admitted one.
// It takes every combination of fates for three members, in one order, and draws states of five. With -short it draws all of them.
func TestExplorationOfCharts(t *testing.T) {
	catalogue, err := components.Load()
	must(t, err)
	engine, err := cel.New(catalogue, nil)
	must(t, err)
	x := &exploration{t: t, engine: engine, verdicts: map[string]cel.Verdict{}, excused: map[string]int{}}
	random, drawn := rand.New(rand.NewPCG(1, 2)), 1000
	all := everyStateOfThree(random)
	if testing.Short() {
		all, drawn = all[:1200], 100
	}
	for range drawn {
		s := truth{sight: sights[random.IntN(len(sights))], isEphemeral: random.IntN(4) == 0}
		for range 5 {
			s.pods = append(s.pods, modelPod{[]fate{serves, fates[random.IntN(len(fates))]}[random.IntN(2)], random.IntN(4) == 0})
		}
		all = append(all, s)
	}
	for _, s := range all {
		x.explore(s)
	}
	t.Logf("%d states, %d requests, %d admitted; lost quorums that are excused: %v", len(all), x.requests, x.admitted, x.excused)
}

// everyStateOfThree returns the states in a random order, each with its pods in a random order.
func everyStateOfThree(random *rand.Rand) (all []truth) {
	var kinds []modelPod
	for _, f := range fates {
		if kinds = append(kinds, modelPod{fate: f}); f.isUp() || f == formsAnother || f == startsBriefly {
			kinds = append(kinds, modelPod{fate: f, isCutOff: true})
		}
	}
	for a := range kinds {
		for b := range a + 1 {
			for c := range b + 1 {
				for i := range 2 * len(sights) {
					s := truth{pods: []modelPod{kinds[a], kinds[b], kinds[c]}, sight: sights[i/2], isEphemeral: i%2 == 1}
					random.Shuffle(3, func(i, j int) { s.pods[i], s.pods[j] = s.pods[j], s.pods[i] })
					all = append(all, s)
				}
			}
		}
	}
	random.Shuffle(len(all), func(i, j int) { all[i], all[j] = all[j], all[i] })
	return all
}

type exploration struct {
	t      *testing.T
	engine *cel.Engine
	// verdicts spares the rules the lists of members that they have seen.
	verdicts           map[string]cel.Verdict
	requests, admitted int
	excused            map[string]int
}

// attempt is a request, with the ordinals that it really stops and erases.
type attempt struct {
	members.Request
	name, resource  string
	stopped, erased []int
}

func (s truth) attempts(state *members.State) (all []attempt) {
	stop := func(name, resource string, old, changed metav1.Object, ordinals ...int) {
		a := attempt{Request: members.Request{Old: old, New: changed}, name: name, resource: resource, stopped: ordinals}
		if s.isEphemeral {
			a.erased = ordinals
		}
		all = append(all, a)
	}
	for _, pod := range state.Pods {
		i := int(pod.Name[len(pod.Name)-1] - '0')
		stop("delete pod "+pod.Name, "v1/pods", pod, nil, i)
		stop("delete "+pod.Spec.NodeName, "v1/nodes", &corev1.Node{ObjectMeta: metav1.ObjectMeta{Name: pod.Spec.NodeName}}, nil, i)
	}
	for i, pvc := range state.PVCs {
		all = append(all, attempt{
			Request: members.Request{Old: pvc}, name: "delete " + pvc.Name, resource: "v1/persistentvolumeclaims", erased: []int{i},
		})
	}
	var stopped []int
	for replicas := len(s.pods) - 1; replicas >= 0; replicas-- {
		smaller := state.StatefulSet.DeepCopy()
		smaller.Spec.Replicas, stopped = new(int32(replicas)), append(slices.Clip(stopped), replicas)
		stop(fmt.Sprint("scale to ", replicas), "apps/v1/statefulsets", state.StatefulSet, smaller, stopped...)
	}
	return all
}

func (x *exploration) explore(s truth) {
	e, changed, err := s.observe()
	must(x.t, err)
	pods, pvcs := s.objects(changed)
	state := members.State{External: e, StatefulSet: s.statefulSet(), PVCs: pvcs, Now: modelNow}
	for i := range pods {
		state.Pods = append(state.Pods, &pods[i])
	}
	if problem := s.lacksWayBack(e); problem != "" {
		x.t.Fatalf("%+v: %s; the problems are %+v", s, problem, e.Status.Problems)
	}
	attempts := s.attempts(&state)
	for _, first := range attempts {
		state.Request, state.Reserved = first.Request, nil
		if !x.send(s, state, first) {
			continue
		}
		for _, d := range state.Disruptions() {
			state.Reserved = append(state.Reserved, d.Member)
		}
		for _, second := range attempts {
			state.Request = second.Request
			x.send(s, state, first, second)
		}
	}
}

// send judges the last of some requests, and checks the promises for all of them together.
func (x *exploration) send(s truth, state members.State, sent ...attempt) (isAdmitted bool) {
	last := sent[len(sent)-1]
	verdict := x.judge(state, last)
	var names []string
	var stopped, erased []int
	for _, a := range sent {
		names, stopped, erased = append(names, a.name), append(stopped, a.stopped...), append(erased, a.erased...)
	}
	fail := func(what string) {
		x.t.Fatalf("%+v: %s: %s; the verdict is %+v, and the members are %+v",
			s, strings.Join(names, ", then "), what, verdict, members.Of(&state))
	}
	if x.requests++; verdict.Outcome != cel.Allow {
		for _, f := range verdict.Findings {
			if f.Outcome != cel.Deny || !strings.Contains(f.Message, v1alpha1.AnnotationSkipProtection) {
				fail("the refusal does not name the override")
			}
		}
		if len(sent) == 1 && s.mustAdmit(last) {
			fail("the request is refused")
		}
		return false
	}
	x.admitted++
	if s.count(func(i int, f fate) bool { return s.hasData(f) && slices.Contains(erased, i) }) > 0 &&
		s.count(func(i int, f fate) bool { return s.hasData(f) && !slices.Contains(erased, i) }) == 0 {
		fail("the last copy of the data is lost")
	}
	// If every pod answers for the new cluster, the gate follows it.
	strays := s.count(func(i int, _ fate) bool { return s.pods[i] == modelPod{fate: formsAnother} })
	if len(erased) > 0 && s.sight == current && strays > 0 && strays < len(s.pods) {
		fail("data is destroyed during a split")
	}
	left := s.count(func(i int, f fate) bool {
		return f.isUp() && !slices.Contains(stopped, i) && !slices.Contains(erased, i)
	})
	if s.hasQuorum() && left < guard.Quorum(len(s.pods)) {
		excuse := s.excuse(stopped)
		if x.excused[excuse]++; excuse == "" {
			fail("the quorum is lost")
		}
	}
	return true
}

// isSeen reports whether the status can show the fate of a pod that answers.
func (s truth) isSeen(p modelPod) bool {
	return (s.sight == current || s.sight == denied) && !p.isCutOff
}

// excuse names the limits of what can be known.
func (s truth) excuse(stopped []int) string {
	isBlind := !slices.ContainsFunc(s.pods, func(p modelPod) bool { return s.isSeen(p) && (p.fate.isUp() || p.fate == formsAnother) })
	if isBlind && s.count(func(_ int, f fate) bool { return f == hangs || f == formsAnother }) > 0 {
		return "a ready pod hides a dead member from a blind manager"
	}
	for _, i := range stopped {
		if s.pods[i].fate == servesUnready && !s.isSeen(s.pods[i]) && s.sight != lagging {
			return "an unready pod can be restarted unless its member is seen"
		}
	}
	return ""
}

// mustAdmit keeps the gate from being safe by refusing everything.
func (s truth) mustAdmit(a attempt) bool {
	if a.resource != "v1/pods" || s.isEphemeral {
		return false
	}
	target := s.pods[a.stopped[0]]
	isCutOff := func(p modelPod) bool { return p.isCutOff }
	hasOneSight := !slices.ContainsFunc(s.pods, isCutOff) || !slices.ContainsFunc(s.pods, func(p modelPod) bool { return !p.isCutOff })
	isWell := s.count(func(_ int, f fate) bool { return f == serves }) == len(s.pods) && hasOneSight
	isDown := s.sight != lagging && (target.fate == crashes || target.fate == wasEmptied)
	// Only a ready pod that does not answer could be part of a quorum, and the pod of another cluster is part of that one's.
	isPlainlyBroken := s.sight == current && !s.hasQuorum() && !slices.ContainsFunc(s.pods, isCutOff) &&
		s.count(func(_ int, f fate) bool { return f.isReady() && f != serves || f == startsBriefly }) == 0
	return isWell || isDown || isPlainlyBroken
}

// lacksWayBack requires steps for every fault that lasts and that the manager has had time to see.
func (s truth) lacksWayBack(e *v1alpha1.ExternalEtcd) string {
	isBroken := slices.ContainsFunc(s.pods, func(p modelPod) bool {
		return p.isCutOff || slices.Contains([]fate{hangs, crashes, wasEmptied, formsAnother}, p.fate)
	})
	if s.sight != denied && (s.sight != current || !isBroken && s.hasQuorum()) {
		return ""
	}
	for _, p := range e.Status.Problems {
		if p.Severity != v1alpha1.SeverityInfo && len(p.Steps) > 0 || slices.Contains(p.Conditions, v1alpha1.ConditionClusterReplaced) {
			return ""
		}
	}
	return "no problem has steps"
}

func (x *exploration) judge(state members.State, a attempt) cel.Verdict {
	key := fmt.Sprint(a.name, members.Of(&state))
	if verdict, ok := x.verdicts[key]; ok {
		return verdict
	}
	fields := func(object any) map[string]any {
		converted, err := runtime.DefaultUnstructuredConverter.ToUnstructured(object)
		must(x.t, err)
		return converted
	}
	r := &cel.Request{
		Operation: cel.Delete, Resource: a.resource, IsExternal: true, Now: state.Now, OldObject: fields(a.Old), Members: &state,
		Live: map[string]any{"external": fields(state.External), "statefulSet": fields(state.StatefulSet)},
	}
	r.OldObject["kind"] = strings.TrimPrefix(fmt.Sprintf("%T", a.Old), "*v1.")
	if set, ok := a.New.(*appsv1.StatefulSet); ok {
		r.Operation, r.Object = cel.Update, fields(set)
	}
	x.verdicts[key] = x.engine.Judge(x.t.Context(), r)
	return x.verdicts[key]
}
