package etcd

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/quorate/quorate/api/v1alpha1"
)

// triesAnnotation on a StatefulSet holds the trials that the Etcd makes for all. It tells a
// manager that has just started.
const triesAnnotation = "quorate.dev/tries"

// atOnce is how many Etcds get a new agent at a time, which comes with an upgrade of the
// manager: what only shows later, or only in some Etcds, reaches a few of them.
const atOnce = 4

// trial is an image that no ready member has run yet. One Etcd tries it for all that get
// the same change: an image that comes with the manager reaches every Etcd, and one that
// spec names those of its namespace, since another one may lack the means to pull it.
// A new agent stays one until all members of the Etcd run it.
//
// What else the manager changes in the pods is tried in the same way, under a name that
// imagesOf gives it.
type trial struct{ namespace, image string }

func (t trial) String() string { return t.namespace + "/" + t.image }

func compareTrials(a, b trial) int { return strings.Compare(a.String(), b.String()) }

func parseTrial(text string) trial {
	namespace, image, _ := strings.Cut(text, "/") // images may have more of them
	return trial{namespace, image}
}

// trials are those on their way in this process: an Etcd has its own before the cache
// shows it to the others.
type trials struct {
	mutex sync.Mutex
	of    map[types.NamespacedName][]trial
}

// begin decides on a change that brings images, and records what the Etcd tries.
func (t *trials) begin(me types.NamespacedName, w wish, shown shown) verdict {
	t.mutex.Lock()
	defer t.mutex.Unlock()
	tried := maps.Clone(shown.tried)
	maps.Copy(tried, t.of)
	v := decideTrial(me, w, shown.proved, tried)
	t.set(me, v.tries)
	return v
}

// set replaces the trials of an Etcd.
func (t *trials) set(me types.NamespacedName, mine []trial) {
	if t.of == nil {
		t.of = map[types.NamespacedName][]trial{}
	}
	if t.of[me] = mine; len(mine) == 0 {
		delete(t.of, me)
	}
}

// by are the trials of an Etcd.
func (t *trials) by(me types.NamespacedName) []trial {
	t.mutex.Lock()
	defer t.mutex.Unlock()
	return t.of[me]
}

func (t *trials) end(me types.NamespacedName) {
	t.mutex.Lock()
	defer t.mutex.Unlock()
	t.set(me, nil)
}

// shown is what the cluster shows: the images that ready members run, and which Etcds
// try others.
type shown struct {
	proved map[string]bool
	tried  map[types.NamespacedName][]trial
}

// wish is a template that an Etcd is to get.
type wish struct {
	images []trial
	// brought are those of the images that come with the manager, and so to every Etcd.
	brought []string
	// done is set once all members are ready with the template.
	done bool
	// edited is set in the first cycle after spec was changed.
	edited bool
	// well is set if all members are ready: a pod that fails then fails for the template.
	well bool
	// tests is set while the Etcd has pods, a node for each, and no budget that keeps them
	// all as they are: else nothing is learned of the image, and nobody is to wait for it.
	tests bool
	// lost is set if nothing serves and a pod cannot run: there is nothing to lose, and
	// the template may be what heals it.
	lost bool
}

// verdict says whether the template is used now. If not, waits are the Etcds that get its
// image first; proved tells whether a ready member runs that already.
type verdict struct {
	tries  []trial
	waits  []types.NamespacedName
	image  string
	proved bool
}

// decideTrial lets an Etcd have a template with images that a ready member runs already,
// in whichever Etcd. One of those that are well tries the others first. An Etcd with a
// member that is ill goes on too as long as nobody tries: the change may heal it, and
// its failure proves nothing.
//
// A new agent that a member runs already goes to a few Etcds at a time. Those that are ill
// or were edited do not wait for the others then.
func decideTrial(me types.NamespacedName, w wish, proved map[string]bool, tried map[types.NamespacedName][]trial) (v verdict) {
	for _, t := range w.images {
		runs, places := proved[t.image], 1
		if runs {
			places = atOnce
		}
		mine, others := slices.Contains(tried[me], t), othersWith(t, me, tried)
		switch {
		case runs && (!slices.Contains(w.brought, t.image) || w.done):
		case !mine && len(others) >= places && !w.lost && (!runs || w.well && !w.edited):
			return verdict{waits: others, image: t.image, proved: runs}
		case w.tests && (mine || w.well && len(others) < places):
			v.tries = append(v.tries, t)
		}
	}
	return v
}

// othersWith are the other Etcds that make a trial, in order.
func othersWith(t trial, me types.NamespacedName, tried map[types.NamespacedName][]trial) (others []types.NamespacedName) {
	for who, trials := range tried {
		if who != me && slices.Contains(trials, t) {
			others = append(others, who)
		}
	}
	slices.SortFunc(others, func(a, b types.NamespacedName) int { return strings.Compare(a.String(), b.String()) })
	return others
}

// proveFirst keeps the template as it is while another Etcd tries the images that the
// changed one brings, and tells whether it does: so a pod that is evicted meanwhile comes
// back as it was.
func (c *etcdCycle) proveFirst(ctx context.Context, wanted *appsv1.StatefulSet) (waits bool, err error) {
	me := client.ObjectKeyFromObject(c.etcd)
	if c.set == nil { // it may be made anew in the middle of a trial
		noteTries(wanted, c.trials.by(me))
		return false, nil
	}
	// The agents must learn of a replaced cluster, whatever other Etcds try meanwhile.
	if replacedIn(wanted) != replacedIn(c.set) || maps.Equal(imagesOf(wanted), imagesOf(c.set)) && c.set.Annotations[triesAnnotation] == "" {
		c.trials.end(me)
		return false, nil
	}
	sets, pods, err := c.everybody(ctx)
	if err != nil {
		return false, err
	}
	w, err := c.wish(ctx, wanted)
	if err != nil {
		return false, err
	}
	v := c.trials.begin(me, w, show(sets, pods))
	if v.image != "" {
		wanted.Spec.Template = *c.set.Spec.Template.DeepCopy()
		if c.replicas() == 0 {
			return true, nil
		}
		if imagesOf(c.set)[v.image] { // what it has is not what it waits for
			v.image = form()
		}
		c.rolling, c.doing = true, v.waitsFor(sets, pods)
		return true, nil
	}
	noteTries(wanted, v.tries)
	return false, nil
}

// waitsFor says why the template is not used yet, and the way out.
func (v verdict) waitsFor(sets []appsv1.StatefulSet, pods []corev1.Pod) string {
	if v.proved {
		var names []string
		for _, who := range v.waits {
			names = append(names, who.String())
		}
		return fmt.Sprintf("A changed template is not used yet: the manager's new %s goes to %d Etcds at a time, now to %s. This one follows when all members of one of them are ready with it. If they do not become ready, heal them or scale them to 0.",
			described(v.image), atOnce, strings.Join(names, ", "))
	}
	return fmt.Sprintf("A changed template is not used yet: it waits until %s of Etcd %s is ready with the new %s. If that is at fault, correct it; if that Etcd is, heal it or scale it to 0.",
		triedBy(v.waits[0], sets, pods), v.waits[0], described(v.image))
}

// announceImages sends an event for each new image, so that people know why pods restart.
func (c *etcdCycle) announceImages(changed *appsv1.StatefulSet) {
	old := imagesOf(c.set)
	for _, image := range slices.Sorted(maps.Keys(imagesOf(changed))) {
		switch {
		case old[image], strings.HasPrefix(image, formPrefix):
		case image == c.Images.Agent:
			c.Inform(v1alpha1.EventImageChanged, "The manager brings "+image+" for the agent beside each member: the pods are restarted one at a time.")
		default:
			c.Inform(v1alpha1.EventImageChanged, "The members get "+image+" for etcd: the pods are restarted one at a time.")
		}
	}
}

// noteTries notes on a StatefulSet what it tries, also that it is nothing: somebody else may
// have written there.
func noteTries(set *appsv1.StatefulSet, tries []trial) {
	var texts []string
	for _, t := range tries {
		texts = append(texts, t.String())
	}
	set.Annotations = map[string]string{triesAnnotation: strings.Join(texts, ",")}
}

// wish is what the changed template asks for, and how the Etcd is.
func (c *etcdCycle) wish(ctx context.Context, wanted *appsv1.StatefulSet) (wish, error) {
	runs := c.recorded().StatefulSet > 0
	w := wish{well: runs, tests: runs && !slices.ContainsFunc(c.pods, unscheduled), brought: []string{c.Images.Agent, form()}}
	w.edited = c.etcd.Status.ObservedGeneration != c.etcd.Generation
	own := c.names.settings().Image
	for image := range imagesOf(wanted) {
		t := trial{image: image}
		if image == own {
			t.namespace = c.etcd.Namespace
		}
		w.images = append(w.images, t)
	}
	slices.SortFunc(w.images, compareTrials)
	states := c.podStates()
	serves, down := false, false
	for _, s := range states {
		w.well, serves, down = w.well && s.ready, serves || s.serves, down || s.down
	}
	w.lost = !serves && down
	w.done = w.well && len(c.outdated(states)) == 0 && c.set.Status.ObservedGeneration == c.set.Generation && maps.Equal(imagesOf(wanted), imagesOf(c.set))
	if w.well { // else a pod that is restarted just now may be what a budget can spare
		forbidden, err := c.forbidden(ctx)
		w.tests = w.tests && !forbidden
		return w, err
	}
	return w, nil
}

func unscheduled(pod corev1.Pod) bool {
	return slices.ContainsFunc(pod.Status.Conditions, func(c corev1.PodCondition) bool {
		return c.Type == corev1.PodScheduled && c.Status == corev1.ConditionFalse
	})
}

// everybody reads the StatefulSets and pods of all Etcds from the cache. A StatefulSet that
// somebody made with their labels has no say: it could hold up the trials of all.
func (c *etcdCycle) everybody(ctx context.Context) ([]appsv1.StatefulSet, []corev1.Pod, error) {
	members := client.MatchingLabels{labelName: "etcd", labelManagedBy: ManagedBy}
	var sets appsv1.StatefulSetList
	if err := c.Client.List(ctx, &sets, members, client.UnsafeDisableDeepCopy); err != nil {
		return nil, nil, fmt.Errorf("list the StatefulSets of all Etcds: %w", err)
	}
	var etcds v1alpha1.EtcdList
	if err := c.Client.List(ctx, &etcds, client.UnsafeDisableDeepCopy); err != nil {
		return nil, nil, fmt.Errorf("list all Etcds: %w", err)
	}
	owners := map[types.NamespacedName]types.UID{}
	for i := range etcds.Items {
		owners[client.ObjectKeyFromObject(&etcds.Items[i])] = etcds.Items[i].UID
	}
	own := slices.DeleteFunc(sets.Items, func(set appsv1.StatefulSet) bool {
		owner := metav1.GetControllerOfNoCopy(&set)
		return owner == nil || owner.UID != owners[client.ObjectKeyFromObject(&set)]
	})
	var pods corev1.PodList
	if err := c.Client.List(ctx, &pods, members, client.UnsafeDisableDeepCopy); err != nil {
		return nil, nil, fmt.Errorf("list the pods of all Etcds: %w", err)
	}
	return own, pods.Items, nil
}

func show(sets []appsv1.StatefulSet, pods []corev1.Pod) shown {
	out := shown{proved: map[string]bool{}, tried: map[types.NamespacedName][]trial{}}
	current := map[types.NamespacedName]*appsv1.StatefulSet{}
	for i := range sets {
		set := &sets[i]
		if set.Status.ObservedGeneration == set.Generation {
			current[client.ObjectKeyFromObject(set)] = set
		}
		if text := set.Annotations[triesAnnotation]; text != "" {
			for _, t := range strings.Split(text, ",") {
				out.tried[etcdOf(set)] = append(out.tried[etcdOf(set)], parseTrial(t))
			}
		}
	}
	for i := range pods {
		pod := &pods[i]
		if !ready(pod) {
			continue
		}
		for _, container := range slices.Concat(pod.Spec.InitContainers, pod.Spec.Containers) {
			out.proved[container.Image] = true
		}
		// An admission webhook may have put a mirror's name into the pod.
		if set := current[etcdOf(pod)]; set != nil && isFresh(pod, set) {
			maps.Copy(out.proved, imagesOf(set))
		}
	}
	return out
}

// triedBy names the pod that is to become ready with a template that an Etcd tries.
func triedBy(owner types.NamespacedName, sets []appsv1.StatefulSet, pods []corev1.Pod) string {
	for i := range sets {
		for j := range pods {
			if set, pod := &sets[i], &pods[j]; etcdOf(set) == owner && etcdOf(pod) == owner && isFresh(pod, set) && !ready(pod) {
				return "pod " + pod.Name
			}
		}
	}
	return "the first pod"
}

func isFresh(pod *corev1.Pod, set *appsv1.StatefulSet) bool {
	return pod.Labels[appsv1.ControllerRevisionHashLabelKey] == set.Status.UpdateRevision
}

// etcdOf is the Etcd that a StatefulSet or a pod belongs to.
func etcdOf(o client.Object) types.NamespacedName {
	return types.NamespacedName{Namespace: o.GetNamespace(), Name: o.GetLabels()[labelInstance]}
}

// imagesOf are the images of a StatefulSet's own containers, and the form of its template.
func imagesOf(set *appsv1.StatefulSet) map[string]bool {
	out := map[string]bool{}
	if text := set.Spec.Template.Annotations[formAnnotation]; text != "" {
		out[text] = true
	}
	for _, container := range slices.Concat(set.Spec.Template.Spec.InitContainers, set.Spec.Template.Spec.Containers) {
		if slices.Contains([]string{prepareContainer, guardContainer, etcdContainer}, container.Name) {
			out[container.Image] = true
		}
	}
	return out
}
