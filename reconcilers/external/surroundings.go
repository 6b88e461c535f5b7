package external

import (
	"context"
	"errors"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"
	policyv1 "k8s.io/api/policy/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/quorate/quorate/guard/startup"
	"github.com/quorate/quorate/internal/admission/external"
	"github.com/quorate/quorate/internal/reservation"
)

// surroundings are the objects of the StatefulSet's release that select its pods.
type surroundings struct {
	set        types.UID
	generation int64
	readAt     time.Time

	// services lead clients to the pods.
	services   []corev1.Service
	companions []string
}

// readSurroundings lists the objects only as often as the status is renewed. It returns nil if they cannot be listed, which must not
// keep the members from being checked.
func (c *check) readSurroundings(ctx context.Context) *surroundings {
	key, now := client.ObjectKeyFromObject(c.object), c.reconciler.Clock.Now()
	if known, ok := c.reconciler.surroundings.Load(key); ok {
		if s := known.(*surroundings); s.set == c.set.UID && s.generation == c.set.Generation && now.Sub(s.readAt) < renewEvery {
			return s
		}
	}
	release := client.MatchingLabels{}
	if name := c.set.Labels[reservation.InstanceLabel]; name != "" {
		release[reservation.InstanceLabel] = name
	}
	list := func(into client.ObjectList) error {
		return c.reconciler.Live.List(ctx, into, client.InNamespace(key.Namespace), release)
	}
	services, budgets, policies := &corev1.ServiceList{}, &policyv1.PodDisruptionBudgetList{}, &networkingv1.NetworkPolicyList{}
	if err := errors.Join(list(services), list(budgets), list(policies)); err != nil {
		c.reconciler.Log.Error(err, "list the objects that select the pods", "externaletcd", key)
		return nil
	}
	s := &surroundings{set: c.set.UID, generation: c.set.Generation, readAt: now}
	pod := &corev1.Pod{ObjectMeta: c.set.Spec.Template.ObjectMeta, Spec: c.set.Spec.Template.Spec}
	for _, service := range services.Items {
		if len(s.services) < maxServices && servesClients(&service, pod) {
			s.services = append(s.services, corev1.Service{ObjectMeta: metav1.ObjectMeta{Name: service.Name}, Spec: service.Spec})
		}
	}
	addCompanion := func(entry string, selector *metav1.LabelSelector) {
		parsed, err := metav1.LabelSelectorAsSelector(selector)
		if err == nil && parsed.Matches(labels.Set(pod.Labels)) && len(s.companions) < external.MaxDependencies {
			s.companions = append(s.companions, entry)
		}
	}
	for _, budget := range budgets.Items {
		addCompanion("poddisruptionbudgets/"+budget.Name, budget.Spec.Selector)
	}
	for _, policy := range policies.Items {
		addCompanion("networkpolicies/"+policy.Name, &policy.Spec.PodSelector)
	}
	c.reconciler.surroundings.Store(key, s)
	return s
}

const maxServices = 8

// servesClients is false for a Service that only has the metrics or the peers, which an upgrade may drop.
func servesClients(service *corev1.Service, pod *corev1.Pod) bool {
	if len(service.Spec.Selector) == 0 || !labels.SelectorFromSet(service.Spec.Selector).Matches(labels.Set(pod.Labels)) {
		return false
	}
	address, _ := startup.ClientURL(pod, false)
	parsed, err := url.Parse(address)
	if err != nil {
		return false
	}
	targets := []string{parsed.Port()}
	for _, container := range pod.Spec.Containers {
		for _, port := range container.Ports {
			if strconv.Itoa(int(port.ContainerPort)) == parsed.Port() {
				targets = append(targets, port.Name)
			}
		}
	}
	return slices.ContainsFunc(service.Spec.Ports, func(p corev1.ServicePort) bool { return slices.Contains(targets, p.TargetPort.String()) })
}

// clientServices returns the entries for status.statefulSet.dependencies. The last Service besides the StatefulSet's own stays listed
// after its deletion, so that the status can report it as missing.
func (s *surroundings) clientServices(own string, before []string) (entries []string) {
	if s != nil {
		for _, service := range s.services {
			if service.Name != own {
				entries = append(entries, "services/"+service.Name)
			}
		}
	}
	if len(entries) > 0 {
		return entries
	}
	return slices.DeleteFunc(slices.Clone(before), func(entry string) bool { return !strings.HasPrefix(entry, "services/") })
}
