package external

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	admissionregistrationv1 "k8s.io/api/admissionregistration/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/validation"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/internal/admission/components"
)

// Limits on the listed names, in bytes. The API server refuses an expression of 100,000 characters.
const (
	maxListed       = 80_000
	maxPerNamespace = 20_000
)

// Why the objects of an ExternalEtcd are not listed.
var (
	ErrOff      = errors.New("the webhook configuration has no webhooks for ExternalEtcds")
	ErrExcluded = errors.New("the webhooks leave out this namespace")
	ErrFull     = errors.New("the webhooks cannot list the objects of any more ExternalEtcds")
)

// Route is what the webhooks need to know of an ExternalEtcd.
type Route struct {
	UID       types.UID
	Namespace string
	Created   time.Time
	// Keys are the namespace and the name of the StatefulSet, and those of its pods and PVCs without their ordinals.
	Keys []string
	// Pods names the replicas and the members' pods. Admission counts on no other pod.
	Pods []string
	// IsWarning is set if requests are admitted with a warning.
	IsWarning bool
}

// RouteOf reports false for an ExternalEtcd whose StatefulSet has never been read. Each key begins with the ExternalEtcd's own
// namespace, so nobody can hold up the requests of another.
func RouteOf(e *v1alpha1.ExternalEtcd) (_ Route, ok bool) {
	r := Route{UID: e.UID, Namespace: e.Namespace, Created: e.CreationTimestamp.Time, IsWarning: e.Spec.Action == v1alpha1.ExternalWarn}
	name := e.Spec.StatefulSetRef.Name
	for _, key := range append(PVCsOf(e, name+"-"), name+"-", name) {
		r.Keys = append(r.Keys, e.Namespace+"/"+key)
	}
	if e.Status.StatefulSet == nil {
		return r, false
	}
	for i := range e.Status.StatefulSet.Replicas {
		r.Pods = append(r.Pods, fmt.Sprint(name, "-", i))
	}
	for _, m := range e.Status.Members {
		if m.Pod != "" && !slices.Contains(r.Pods, m.Pod) {
			r.Pods = append(r.Pods, m.Pod)
		}
	}
	// Kubernetes cannot create a pod with such a name, and would refuse the selector of all ExternalEtcds for it.
	r.Pods = slices.DeleteFunc(r.Pods, func(pod string) bool { return len(validation.IsValidLabelValue(pod)) > 0 })
	return r, true
}

// Outcome is what Apply has done with a Route.
type Outcome struct {
	Route
	// Err says why the objects are not listed.
	Err error
	// IsDowngraded is set if the installation only warns, whatever the Route asks for.
	IsDowngraded bool
}

// Apply sets the matches of the webhooks for ExternalEtcds. At a limit, the routes that are listed already win, and then the older ones.
func (m *Matcher) Apply(webhooks []admissionregistrationv1.ValidatingWebhook, routes []Route) map[types.UID]Outcome {
	has := func(name string) bool { return slices.IndexFunc(webhooks, named(name)) >= 0 }
	listed := listedKeys(webhooks)
	routes = slices.SortedFunc(slices.Values(routes), func(a, b Route) int {
		return cmp.Or(cmp.Compare(listed[b.Keys[0]], listed[a.Keys[0]]), a.Created.Compare(b.Created), cmp.Compare(a.UID, b.UID))
	})
	outcomes, isAllowed := map[types.UID]Outcome{}, allowedNamespaces(webhooks)
	used, total := map[string]int{}, 0
	var denied, warned []Route
	for _, r := range routes {
		o := Outcome{Route: r, IsDowngraded: !has(objectsWebhook)}
		switch size := len(listOf(slices.Concat(r.Keys, r.Pods))); {
		case !has(warningsWebhook):
			o.Err = ErrOff
		case !isAllowed.Matches(labels.Set{corev1.LabelMetadataName: r.Namespace}):
			o.Err = ErrExcluded
		case used[r.Namespace]+size > maxPerNamespace || total+size > maxListed:
			o.Err = ErrFull
		default:
			used[r.Namespace], total = used[r.Namespace]+size, total+size
			if r.IsWarning || o.IsDowngraded {
				warned = append(warned, r)
			} else {
				denied = append(denied, r)
			}
		}
		outcomes[r.UID] = o
	}
	for i := range webhooks {
		switch w := &webhooks[i]; {
		case w.Name == warningsWebhook:
			m.set(w, warned, has(components.VolumeWebhook))
		case IsWebhook(*w):
			m.set(w, denied, has(components.VolumeWebhook))
		}
	}
	return outcomes
}

// listedKeys has a 1 for each string in the webhooks' conditions.
func listedKeys(webhooks []admissionregistrationv1.ValidatingWebhook) map[string]int {
	listed := map[string]int{}
	for _, w := range webhooks {
		if IsWebhook(w) && len(w.MatchConditions) > 0 {
			for text := range strings.SplitSeq(w.MatchConditions[0].Expression, "'") {
				listed[text] = 1
			}
		}
	}
	return listed
}

func named(name string) func(admissionregistrationv1.ValidatingWebhook) bool {
	return func(w admissionregistrationv1.ValidatingWebhook) bool { return w.Name == name }
}

// allowedNamespaces returns the selector that the chart has given to the webhooks for components. It reads only a namespace's name.
func allowedNamespaces(webhooks []admissionregistrationv1.ValidatingWebhook) labels.Selector {
	if i := slices.IndexFunc(webhooks, components.IsWebhook); i >= 0 && webhooks[i].NamespaceSelector != nil {
		if selector, err := metav1.LabelSelectorAsSelector(webhooks[i].NamespaceSelector); err == nil {
			return selector
		}
	}
	return labels.Everything()
}

// set uses selectors where it can, because they cost other workloads nothing, unlike a match condition. It writes a single condition,
// because the API server evaluates all of them even after one was false.
func (m *Matcher) set(w *admissionregistrationv1.ValidatingWebhook, routes []Route, hasVolumes bool) {
	w.Rules, w.MatchConditions, w.NamespaceSelector, w.ObjectSelector = nil, nil, &metav1.LabelSelector{}, &metav1.LabelSelector{}
	var namespaces, keys, pods, conditions []string
	for _, r := range routes {
		namespaces, keys, pods = append(namespaces, r.Namespace), append(keys, r.Keys...), append(pods, r.Pods...)
	}
	isForPods := w.Name == podsWebhook || w.Name == rolloutsWebhook
	if len(routes) == 0 || isForPods && len(pods) == 0 {
		return
	}
	for _, group := range m.groups[w.Name] {
		if hasVolumes || !group.isForVolumes {
			w.Rules, conditions = append(w.Rules, group.rules...), append(conditions, "("+group.condition+")")
		}
	}
	w.NamespaceSelector.MatchExpressions = []metav1.LabelSelectorRequirement{
		{Key: corev1.LabelMetadataName, Operator: metav1.LabelSelectorOpIn, Values: sortedSet(namespaces)},
	}
	if isForPods {
		w.ObjectSelector.MatchExpressions = []metav1.LabelSelectorRequirement{
			{Key: PodNameLabel, Operator: metav1.LabelSelectorOpIn, Values: sortedSet(pods)},
		}
	}
	key := keyOfObject
	if w.Name == evictionsWebhook {
		key = keyOfEviction
	}
	w.MatchConditions = []admissionregistrationv1.MatchCondition{{
		Name: "protected-by-an-external-etcd",
		Expression: fmt.Sprintf("(%s) in %s\n&& %s\n&& (%s)",
			key, listOf(sortedSet(keys)), m.common, strings.Join(conditions, "\n|| ")),
	}}
}

// listOf needs no escaping, because the API server has checked each name.
func listOf(keys []string) string { return "['" + strings.Join(keys, "', '") + "']" }

func sortedSet(names []string) []string { return slices.Compact(slices.Sorted(slices.Values(names))) }
