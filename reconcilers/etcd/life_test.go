package etcd

import (
	"fmt"
	"math/rand/v2"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"testing"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/equality"
	"k8s.io/apimachinery/pkg/api/resource"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/utils/clock"
	"k8s.io/utils/ptr"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/cel"
	"github.com/quorate/quorate/guard"
	"github.com/quorate/quorate/internal/testing/edits"
	"github.com/quorate/quorate/reconcilers/etcd/internal/desired"
	"github.com/quorate/quorate/reconcilers/etcd/internal/render"
	"github.com/quorate/quorate/reconcilers/etcd/internal/state"
)

// livesVariable is how many lives TestLives plays; firstLifeVariable the seed to begin
// with, to play one again.
const (
	livesVariable     = "QUORATE_LIVES"
	firstLifeVariable = "QUORATE_FIRST_LIFE"
	fewLives          = 200
)

// change applies edits if the product's rules admit them together.
func (l *life) change(g *admission, asked []edits.Edit) bool {
	e := l.etcd()
	wanted := e.DeepCopy()
	names := edits.Apply(&wanted.Spec, asked)
	verdict := g.engine.Judge(l.t.Context(), &cel.Request{
		Operation: cel.Update, Resource: "etcds", Namespace: "plant", Name: "main", OldObject: contentOf(l.t, e), Object: contentOf(l.t, wanted),
	})
	if verdict.Outcome == cel.RuleError {
		l.t.Fatalf("%v: %+v", names, verdict)
	}
	l.note("%s: %s", strings.Join(names, ", "), verdict.Outcome)
	if verdict.Outcome != cel.Allow {
		return false
	}
	if wanted.Status.ClusterID == "" && listedOf(wanted) == nil { // it has not asked the source yet
		l.alone()
	}
	if !equality.Semantic.DeepEqual(wanted.Spec, e.Spec) {
		wanted.Generation++
		put(l.apiStore, wanted)
	}
	return true
}

// listedOf names the source members in an Etcd's spec.
func listedOf(e *v1alpha1.Etcd) []string {
	return (&Reconciler{Clock: clock.RealClock{}}).newObserved(e).Recorded().Listed
}

func contentOf(t *testing.T, e *v1alpha1.Etcd) map[string]any {
	content, err := runtime.DefaultUnstructuredConverter.ToUnstructured(e)
	if err != nil {
		t.Fatal(err)
	}
	content["apiVersion"], content["kind"] = v1alpha1.GroupVersion.String(), "Etcd"
	return content
}

// harm is what befalls a member besides.
func (l *life) harm() {
	ordinal := l.rand.IntN(max(1, int(*l.etcd().Spec.Replicas)))
	pod := one[*corev1.Pod](l.apiStore, l.names.Pod(ordinal))
	if pod == nil || l.etcd().Status.ClusterID == "" || l.diskOf(ordinal).member == 0 {
		return
	}
	switch l.rand.IntN(8) {
	case 0:
		l.note("pod %s is deleted by somebody", pod.Name)
		if err := l.apiStore.Delete(l.t.Context(), pod); err != nil {
			l.t.Fatal(err)
		}
	case 1:
		l.note("the disk of %s is emptied under its pod", pod.Name)
		*l.diskOf(ordinal) = played{}
	case 2:
		l.note("%s gets an old copy of its disk", pod.Name)
		l.diskOf(ordinal).stale = true
	}
}

// lacks is one thing that is not as spec asks, and what status must say of it then.
type lacks struct {
	what string
	says []string // any of them; none if nothing excuses it
}

// lacking compares the world with the spec.
func (l *life) lacking() (out []lacks) {
	e := l.etcd()
	n := int(*e.Spec.Replicas)
	set := one[*appsv1.StatefulSet](l.apiStore, "main")
	add := func(what string, says ...string) { out = append(out, lacks{what, says}) }
	excuses := l.excuses()
	if n == 0 { // it wakes with what it ran
		excuses = append(excuses, "The Etcd is hibernated")
	}
	if set == nil || int(*set.Spec.Replicas) != n {
		add("the StatefulSet has another size", excuses...)
	}
	if set == nil {
		return out
	}
	free := e.DeepCopy() // of what the live cluster forbids
	free.Status.ClusterVersion = ""
	f := l.r.newFeatures(free)
	wanted := render.StatefulSet(desired.Params(f.state, f.out), n)
	if team, isLabeled := set.Spec.Template.Labels[policyLabel]; isLabeled {
		wanted.Spec.Template.Labels[policyLabel] = team
	}
	if wanted.Spec.Template.Annotations[render.OptionsAnnotation] != set.Spec.Template.Annotations[render.OptionsAnnotation] || imageOf(wanted) != imageOf(set) ||
		fmt.Sprint(wanted.Spec.Template.Labels, wanted.Spec.Template.Annotations) != fmt.Sprint(set.Spec.Template.Labels, set.Spec.Template.Annotations) {
		add("the template is another one", excuses...)
	}
	if have, want := set.Spec.VolumeClaimTemplates[0].Spec, wanted.Spec.VolumeClaimTemplates[0].Spec; have.Resources.Requests.Storage().Cmp(*want.Resources.Requests.Storage()) != 0 ||
		ptr.Deref(have.StorageClassName, "") != ptr.Deref(want.StorageClassName, "") {
		add("new volumes would be other ones", excuses...)
	}
	if n == 0 {
		return out
	}
	for i := range n {
		pod, m := one[*corev1.Pod](l.apiStore, l.names.Pod(i)), l.seat(i)
		if m == nil || m.Learner || !m.Started || !l.up(i) || uint64(l.diskOf(i).member) != m.ID {
			add(l.names.Pod(i)+" is no healthy voter", excuses...)
		}
		if pod == nil || !state.IsUpToDate(pod, set) {
			add("the pod of "+l.names.Pod(i)+" is of an older template", excuses...)
		}
		if claim := l.claim(i); claim != nil {
			if class := e.Spec.Storage.Class; claim.Spec.Resources.Requests.Storage().Cmp(*e.Spec.Storage.Size) != 0 || class != nil && *claim.Spec.StorageClassName != *class {
				add("claim "+claim.Name+" is another one", append(excuses, claim.Name)...)
			}
		}
	}
	if len(l.seats) > n {
		add("members are left over", excuses...)
	}
	for _, m := range e.Status.BootstrapWithExistingClusterMembers {
		if !slices.Contains(listedOf(e), m.Name) {
			add("source member "+m.Name+" is left over", excuses...)
		}
	}
	return out
}

func imageOf(set *appsv1.StatefulSet) string {
	return unmirrored(set.Spec.Template.Spec.Containers[0].Image)
}

// excuses are what status says where a person has to do something first.
func (l *life) excuses() []string {
	out := append(edits.Impossible(l.etcd().Spec), l.apiStore.policy.excuses()...)
	s := l.r.newObserved(l.etcd())
	if _, release := desired.RequestedImage(s); (guard.Running{Cluster: l.version}).Allows(release) != nil {
		out = append(out, "Correct "+desired.ReleaseField(s))
	}
	harmed := 0
	for i := range render.MaxOrdinals {
		if m := l.seat(i); m != nil && uint64(l.diskOf(i).member) != m.ID || l.diskOf(i).stale {
			out = append(out, "kubectl delete")
			harmed++
		}
	}
	if harmed > 0 && !l.quorate() {
		out = append(out, "restore")
	}
	return out
}

// unsaid is the first thing that is not as asked and that status does not account for.
func (l *life) unsaid(lacking []lacks) string {
	e := l.etcd()
	text := edits.Says(e.Status)
	for _, lack := range lacking {
		if !slices.ContainsFunc(lack.says, func(words string) bool { return strings.Contains(text, words) }) {
			return fmt.Sprintf("%s, and status says none of %q", lack.what, lack.says)
		}
	}
	switch last := e.Status.LastOperation; {
	case len(lacking) > 0, slices.ContainsFunc(l.apiStore.policy.excuses(), func(words string) bool { return strings.Contains(text, words) }):
		return ""
	case last == nil || last.State != v1alpha1.StateSucceeded, e.Status.ScaleOperation != nil && *e.Spec.Replicas > 0:
		return "all is as asked, and status does not say so"
	}
	return ""
}

// Commands that status names.
var (
	replaceCommand = regexp.MustCompile(`kubectl delete -n plant pvc/(data-main-[0-9]) pod/(main-[0-9])`)
)

// deleteIfAdmitted deletes a pod or a PVC as the status advises. Admission must allow that.
func (l *life) deleteIfAdmitted(g *admission, o client.Object) {
	content := func(o client.Object) map[string]any {
		content, err := runtime.DefaultUnstructuredConverter.ToUnstructured(o)
		if err != nil {
			l.t.Fatal(err)
		}
		content["kind"] = reflect.TypeOf(o).Elem().Name()
		return content
	}
	var pods, pvcs []any
	for _, pod := range all[*corev1.Pod](l.apiStore) {
		pods = append(pods, content(pod))
	}
	for _, claim := range all[*corev1.PersistentVolumeClaim](l.apiStore) {
		pvcs = append(pvcs, content(claim))
	}
	verdict := g.engine.Judge(l.t.Context(), &cel.Request{
		Operation: cel.Delete, Resource: "v1/" + strings.ToLower(reflect.TypeOf(o).Elem().Name()) + "s", OldObject: content(o),
		Live: map[string]any{"etcd": content(l.etcd()), "pods": pods, "pvcs": pvcs, "external": nil, "statefulSet": nil}, Now: l.clock.Now(),
	})
	if verdict.Outcome != cel.Allow {
		l.fatal(fmt.Sprintf("the status advises a deletion that is refused: %+v", verdict.Findings))
	}
	l.mustDelete(o)
}

// heed does what status asks of a person, and tells whether that was anything.
func (l *life) heed(g *admission) bool {
	text := edits.Says(l.etcd().Status)
	if l.heedPolicy(text) {
		return true
	}
	did := false
	if named := replaceCommand.FindStringSubmatch(text); named != nil {
		l.note("a person replaces %s", named[2])
		for _, o := range []client.Object{one[*corev1.PersistentVolumeClaim](l.apiStore, named[1]), one[*corev1.Pod](l.apiStore, named[2])} {
			l.deleteIfAdmitted(g, o)
		}
		did = true
	}
	before := l.etcd().Generation
	corrected := edits.Edit{Name: "a person corrects spec", Do: func(s *v1alpha1.EtcdSpec) { edits.Correct(s, l.version.Minor) }}
	return l.change(g, []edits.Edit{corrected}) && l.etcd().Generation > before || did
}

// helped lets a person do what status says for as long as something is not as asked.
func (l *life) helped(g *admission) string {
	for range 2 * render.MaxOrdinals {
		lacking := l.lacking()
		if len(lacking) == 0 {
			return ""
		}
		text := edits.Says(l.etcd().Status)
		if *l.etcd().Spec.Replicas == 0 || strings.Contains(text, "restore") || strings.Contains(text, "scale out to three members first") {
			return ""
		}
		if !l.heed(g) {
			return lacking[0].what + ", and status names nothing that a person can do"
		}
		if broken := l.settle(); broken != "" {
			return broken
		}
	}
	return "status asks for one thing after the other, and nothing helps"
}

// settles is how many passes an Etcd has to stay as it was asked for, and waits how many
// nothing may move before only a person can help: that is longer than any grace period.
const (
	settles = 2
	waits   = 12
	longest = 100
)

// settle lets the world get on until it is as asked, or nothing moves any more.
func (l *life) settle() string {
	calm, still, before := 0, 0, ""
	for range longest {
		if l.pass(); l.broken != "" {
			return l.broken
		}
		if calm++; len(l.lacking()) > 0 || l.unsaid(nil) != "" {
			calm = 0
		}
		if still++; l.apiStore.shape() != before {
			still, before = 0, l.apiStore.shape()
		}
		if calm == settles || still == waits {
			break
		}
	}
	return l.unsaid(l.lacking())
}

// live plays one life: a first spec, some passes, and twice an edit at whichever moment.
// At the end a person does what status says, and all comes to be as asked.
func live(t *testing.T, g *admission, seed uint64, hasPolicies bool) (*life, string) {
	l := newLife(t, seed, v1alpha1.EtcdSpec{Replicas: ptr.To[int32](1), Storage: v1alpha1.StorageSpec{Size: new(resource.MustParse("1Gi"))}})
	if hasPolicies {
		l.policyRand = rand.New(rand.NewPCG(seed, 1)) //nolint:gosec // A seed has to repeat the life.
	}
	if l.rand.IntN(4) == 0 {
		l.joins(1+2*l.rand.IntN(2), edits.Releases[l.rand.IntN(len(edits.Releases))])
	}
	l.note("created with")
	l.change(g, append([]edits.Edit{edits.Replicas([]int32{1, 1, 3, 3, 5}[l.rand.IntN(5)])}, edits.Some(l.rand, nil)...))
	for range 1 + l.rand.IntN(2) {
		for range l.rand.IntN(12) {
			l.changePolicy()
			l.pass()
		}
		l.harm()
		l.change(g, edits.Some(l.rand, l.source))
	}
	for i := 0; hasPolicies && i < 8; i++ { // The policy also changes during the last edit.
		l.changePolicy()
		l.pass()
	}
	if broken := l.settle(); broken != "" {
		return l, broken
	}
	return l, l.helped(g)
}

// Whatever the state of an Etcd, whichever edit, and whenever it comes: it ends in what was
// asked, in a refusal, or in a status that names what a person has to do.
func TestLives(t *testing.T) {
	if testing.Short() {
		t.Skip("slow")
	}
	playLives(t, false)
}

// The same holds beside a policy engine that changes or refuses writes, and that starts or stops at any moment.
func TestLivesBesidePolicies(t *testing.T) {
	if testing.Short() {
		t.Skip("slow")
	}
	playLives(t, true)
}

func playLives(t *testing.T, hasPolicies bool) {
	lives, first := edits.Number(t, livesVariable, fewLives), edits.Number(t, firstLifeVariable, 1)
	g := newGate(t)
	failures := 0
	for seed := uint64(first); seed < uint64(first+lives) && failures < 5; seed++ { //nolint:gosec // positive
		if l, broken := live(t, g, seed, hasPolicies); broken != "" {
			failures++
			t.Errorf("%s=%d %s=1: %s\n%s\n%s", firstLifeVariable, seed, livesVariable, broken, strings.Join(l.story, "\n"), edits.Says(l.etcd().Status))
		}
	}
	t.Logf("%d lives from seed %d", lives, first)
}
