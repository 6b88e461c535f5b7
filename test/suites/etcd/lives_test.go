package etcd

import (
	"cmp"
	"context"
	"fmt"
	"math/rand/v2"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/utils/ptr"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/guard"
	"github.com/quorate/quorate/internal/testing/edits"
	"github.com/quorate/quorate/test/harness/cluster"
)

// livesVariable is how many lives TestLives has, of half a minute each; firstLifeVariable the
// seed to begin with. The played world of reconcilers/etcd has thousands of the same kind.
const (
	livesVariable     = "QUORATE_REAL_LIVES"
	firstLifeVariable = "QUORATE_FIRST_LIFE"
)

// life is one Etcd that is edited by chance, while keys are written.
type life struct {
	*plant
	rand   *rand.Rand
	source *v1alpha1.BootstrapWithExistingCluster
	story  []string
}

func (l *life) note(format string, args ...any) {
	l.story = append(l.story, fmt.Sprintf(format, args...))
}

// Whatever the state of an Etcd with real members, whichever edit, and whenever it comes: it
// ends in what was asked, in a refusal, or in a status that names what a person has to do.
// Once that is done all is as asked, and no acknowledged write is lost.
func TestLives(t *testing.T) {
	t.Parallel()
	lives, first := edits.Number(t, livesVariable, 2), edits.Number(t, firstLifeVariable, 1)
	for seed := first; seed < first+lives; seed++ {
		t.Run(strconv.Itoa(seed), func(t *testing.T) {
			t.Parallel()
			l := &life{plant: &plant{t: t, ns: newNamespace(t), name: "main"}, rand: rand.New(rand.NewPCG(uint64(seed), 0))} //nolint:gosec // a seed tells it all, and is positive
			defer func() { t.Logf("%s=%d %s=1:\n%s", firstLifeVariable, seed, livesVariable, strings.Join(l.story, "\n")) }()
			l.live()
		})
	}
}

func (l *life) live() {
	l.begin()
	w := l.write(l.at(2379), l.at(4001))
	for range 1 + l.rand.IntN(2) {
		l.moment(l.rand.IntN(12))
		l.harm()
		l.change(func(s *v1alpha1.EtcdSpec) []string { return edits.Apply(s, edits.Some(l.rand, l.source)) })
	}
	l.until("what was asked, or a status that names what a person has to do", l.ended)
	l.note("then %s", describe(l.get()))
	l.change(l.correct)
	l.until("all to be as asked, and a write", func(e *v1alpha1.Etcd) error {
		if err := l.asked(e); err != nil || w.acked.Load() > 0 {
			return err
		}
		return errNotYet // it may have slept until now
	})
	w.kept()
	l.note("%d writes acknowledged, %d stalls", w.acked.Load(), w.stalls.Load())
}

// begin makes the Etcd. One of eight joins the cluster of another one.
func (l *life) begin() {
	e := &v1alpha1.Etcd{ObjectMeta: metav1.ObjectMeta{Namespace: l.ns, Name: l.name}}
	if l.rand.IntN(8) == 0 {
		release := edits.Releases[l.rand.IntN(len(edits.Releases))]
		source := newPlant(l.t, 1, open, func(e *v1alpha1.Etcd) { e.Spec.Etcd.Version = release })
		source.allowJoinFrom(l.ns)
		l.source = &v1alpha1.BootstrapWithExistingCluster{Members: source.listedAs(0), ClientEndpoints: []v1alpha1.URL{v1alpha1.URL(source.service())}}
		l.name, e.Name = "moved", "moved"
		edits.Apply(&e.Spec, []edits.Edit{edits.Sources(l.source, l.source.Members...)})
		l.note("joins a member of etcd %s", release)
	}
	plain := edits.Edit{Name: "plain", Do: func(s *v1alpha1.EtcdSpec) {
		s.Replicas, s.Storage.Size = new([]int32{1, 1, 3, 3, 5}[l.rand.IntN(5)]), new(resource.MustParse("1Gi"))
	}}
	edits.Apply(&e.Spec, []edits.Edit{plain})
	e.Spec.Etcd = cmp.Or(e.Spec.Etcd, &v1alpha1.EtcdConfig{})
	open(e)
	first := e.DeepCopy()
	names := edits.Apply(&first.Spec, edits.Some(l.rand, nil))
	err := admin.Create(l.t.Context(), first)
	l.note("created with %d replicas, %v: %v", *e.Spec.Replicas, names, err)
	if refused(l.t, err) {
		must(l.t, admin.Create(l.t.Context(), e))
	}
	l.t.Cleanup(l.clear)
}

// refused tells whether an edit was refused; another error fails the test.
func refused(t *testing.T, err error) bool {
	t.Helper()
	if err != nil && !apierrors.IsInvalid(err) && !apierrors.IsForbidden(err) {
		t.Fatal(err)
	}
	return err != nil
}

// at is the URL of the client Service with a port.
func (l *life) at(port int) string {
	return fmt.Sprintf("http://%s.%s.svc:%d", l.name, l.ns, port)
}

// moment waits until the Etcd's status has changed so often, or has nothing left to say.
func (l *life) moment(changes int) {
	before := ""
	l.until(fmt.Sprintf("%d changes", changes), func(e *v1alpha1.Etcd) error {
		if e.ResourceVersion != before {
			before = e.ResourceVersion
			changes--
		}
		if changes >= 0 && l.ended(e) != nil {
			return errNotYet
		}
		return nil
	})
}

// harm is what befalls a member besides.
func (l *life) harm() {
	pods, err := l.pods(l.t.Context())
	must(l.t, err)
	if len(pods) == 0 || l.rand.IntN(4) > 0 {
		return
	}
	pod := &pods[l.rand.IntN(len(pods))]
	l.note("pod %s is deleted by somebody", pod.Name)
	if err := admin.Delete(l.t.Context(), pod); !apierrors.IsNotFound(err) {
		must(l.t, err)
	}
}

// change makes edits at once, or is refused.
func (l *life) change(edit func(*v1alpha1.EtcdSpec) []string) {
	l.t.Helper()
	var names []string
	e := l.get()
	wanted := e.DeepCopy()
	names = edit(&wanted.Spec)
	must(l.t, cluster.Until(l.t.Context(), "an answer to an edit", func(ctx context.Context) error {
		wanted.ResourceVersion = l.get().ResourceVersion // the controller writes its status meanwhile
		err := admin.Update(ctx, wanted)
		if apierrors.IsConflict(err) {
			return err
		}
		l.note("%v: %v", names, err)
		refused(l.t, err)
		return nil
	}))
}

// correct does what status asks of a person, and wakes an Etcd that sleeps.
func (l *life) correct(s *v1alpha1.EtcdSpec) []string {
	status := l.get().Status
	edits.Correct(s, guard.ReleaseOf(string(status.ClusterVersion)).Minor)
	if *s.Replicas == 0 {
		s.Replicas = new(ptr.Deref(status.HibernatedReplicas, 1))
	}
	return []string{"a person corrects spec"}
}

// ended tells whether the Etcd has come to an end: all is as asked, or status says why not.
func (l *life) ended(e *v1alpha1.Etcd) error {
	if e.Status.ObservedGeneration != e.Generation {
		return errNotYet
	}
	text := edits.Says(e.Status)
	for _, words := range append(edits.Impossible(e.Spec), string(v1alpha1.ErrVersion)) {
		if strings.Contains(text, words) {
			return nil
		}
	}
	if *e.Spec.Replicas == 0 && e.Status.Replicas == 0 && condition(e, v1alpha1.ConditionReady).Reason == v1alpha1.ReasonHibernated {
		return nil
	}
	return l.asked(e)
}

// asked tells whether members and pods are as spec asks.
func (l *life) asked(e *v1alpha1.Etcd) error {
	if err := sharedAt(e, int(*e.Spec.Replicas)); err != nil {
		return err
	}
	pods, err := l.pods(l.t.Context())
	if err != nil {
		return err
	}
	for _, pod := range pods {
		if why := differs(&pod, e.Spec); why != "" {
			return fmt.Errorf("%w: pod %s has another %s", errNotYet, pod.Name, why)
		}
	}
	return nil
}

var releaseInTag = regexp.MustCompile(`[0-9]+\.[0-9]+\.[0-9]+`)

// differs names the first thing of a pod that is not as spec asks.
func differs(pod *corev1.Pod, s v1alpha1.EtcdSpec) string {
	if s.Pod != nil {
		for key, value := range s.Pod.Labels {
			if pod.Labels[key] != string(value) {
				return "label " + key
			}
		}
		for key, value := range s.Pod.Annotations {
			if pod.Annotations[key] != string(value) {
				return "annotation " + key
			}
		}
	}
	if s.Etcd == nil {
		return ""
	}
	etcd := pod.Spec.Containers[slices.IndexFunc(pod.Spec.Containers, func(c corev1.Container) bool { return c.Name == "etcd" })]
	switch {
	case s.Etcd.Image != "" && etcd.Image != s.Etcd.Image:
		return "image"
	case s.Etcd.Image == "" && s.Etcd.Version != "" && releaseInTag.FindString(etcd.Image) != s.Etcd.Version:
		return "release"
	case etcd.Ports[0].ContainerPort != s.Etcd.ClientPort:
		return "port for clients"
	}
	return ""
}
