package external

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	admissionregistrationv1 "k8s.io/api/admissionregistration/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/internal/admission/components"
)

func externalEtcd(namespace, name string, action v1alpha1.ExternalEtcdAction) *v1alpha1.ExternalEtcd {
	return &v1alpha1.ExternalEtcd{
		ObjectMeta: metav1.ObjectMeta{Namespace: namespace, UID: types.UID(namespace + "/" + name)},
		Spec:       v1alpha1.ExternalEtcdSpec{StatefulSetRef: v1alpha1.LocalRef{Name: name}, Action: action},
		Status:     v1alpha1.ExternalEtcdStatus{StatefulSet: &v1alpha1.ExternalStatefulSet{Replicas: 1, ClaimTemplates: []string{"data", "wal"}}},
	}
}

func route(namespace, name string, action v1alpha1.ExternalEtcdAction) Route {
	r, _ := RouteOf(externalEtcd(namespace, name, action))
	return r
}

func apply(t *testing.T, names []string, routes ...Route) ([]admissionregistrationv1.ValidatingWebhook, map[types.UID]Outcome) {
	t.Helper()
	m, err := NewMatcher("controller")
	if err != nil {
		t.Fatal(err)
	}
	webhooks := []admissionregistrationv1.ValidatingWebhook{{
		Name: "components.quorate.dev", NamespaceSelector: &metav1.LabelSelector{MatchExpressions: []metav1.LabelSelectorRequirement{
			{Key: corev1.LabelMetadataName, Operator: metav1.LabelSelectorOpNotIn, Values: []string{"excluded"}},
		}},
	}}
	for _, name := range names {
		webhooks = append(webhooks, admissionregistrationv1.ValidatingWebhook{Name: name})
	}
	outcomes := m.Apply(webhooks, routes)
	return webhooks[1:], outcomes
}

var allWebhooks = []string{podsWebhook, objectsWebhook, rolloutsWebhook, evictionsWebhook, updatesWebhook, warningsWebhook}

func TestNames(t *testing.T) {
	e := externalEtcd("ns", "etcd", "")
	for name, want := range map[string]bool{"etcd-0": true, "etcd-12": true, "etcd": false, "etcd-01": false, "etcd-a-0": false, "etcd0": false} {
		if HasPod(e, name) != want || HasPVC(e, "wal-"+name) != want || HasPVC(e, name) || HasPVC(e, "logs-"+name) {
			t.Errorf("%s is taken for a replica, or not: want %t", name, want)
		}
	}
}

func TestWebhooksMatchNothingWithoutAnExternalEtcdOfTheirAction(t *testing.T) {
	for action, want := range map[v1alpha1.ExternalEtcdAction][]string{
		v1alpha1.ExternalDeny: allWebhooks[:5], v1alpha1.ExternalWarn: {warningsWebhook}, "none": nil,
	} {
		routes := []Route{route("shop", "etcd", action)}
		if action == "none" {
			routes = nil
		}
		webhooks, _ := apply(t, allWebhooks, routes...)
		var got []string
		for _, w := range webhooks {
			if len(w.Rules) == 0 {
				continue
			}
			got = append(got, w.Name)
			const keys = "['shop/data-etcd-', 'shop/etcd', 'shop/etcd-', 'shop/wal-etcd-']"
			if !slices.Equal(w.NamespaceSelector.MatchExpressions[0].Values, []string{"shop"}) || !strings.Contains(w.MatchConditions[0].Expression, keys) {
				t.Errorf("%s has the selector %v and the conditions %v", w.Name, w.NamespaceSelector, w.MatchConditions)
			}
		}
		if !slices.Equal(got, want) {
			t.Errorf("with the action %s, the webhooks %v have rules, want %v", action, got, want)
		}
	}
}

func TestPodsAreSelectedByName(t *testing.T) {
	e := externalEtcd("shop", "etcd", v1alpha1.ExternalDeny)
	e.Status.Members = []v1alpha1.ExternalEtcdMember{{Pod: "etcd-0"}, {Pod: "etcd-100"}, {}}
	r, _ := RouteOf(e)
	tooLong := route("shop", strings.Repeat("x", 63), v1alpha1.ExternalDeny)
	webhooks, _ := apply(t, allWebhooks, r, tooLong)
	if got := webhooks[0].ObjectSelector.MatchExpressions[0].Values; !slices.Equal(got, []string{"etcd-0", "etcd-100"}) {
		t.Errorf("the webhook selects the pods %q", got)
	}
	if webhooks, _ = apply(t, allWebhooks, tooLong); len(webhooks[0].Rules) > 0 || len(webhooks[1].Rules) == 0 {
		t.Error("without pods, the webhook for pods must match nothing, and the one for volumes as before")
	}
}

func TestVolumesAreMatchedOnlyWhereThePlatformAllowsIt(t *testing.T) {
	for want, names := range map[bool][]string{false: allWebhooks, true: append(slices.Clone(allWebhooks), components.VolumeWebhook)} {
		webhooks, _ := apply(t, names, route("shop", "etcd", v1alpha1.ExternalDeny))
		if got := strings.Contains(fmt.Sprint(webhooks[1].Rules), "[persistentvolumes]"); got != want {
			t.Errorf("the webhooks %v match volumes: %t", names, got)
		}
	}
}

func TestOutcomeSaysWhyNothingIsRefused(t *testing.T) {
	shop, excluded := route("shop", "etcd", v1alpha1.ExternalDeny), route("excluded", "etcd", v1alpha1.ExternalDeny)
	if _, outcomes := apply(t, nil, shop); !errors.Is(outcomes[shop.UID].Err, ErrOff) {
		t.Errorf("without webhooks, got %v", outcomes)
	}
	if _, outcomes := apply(t, allWebhooks, shop, excluded); outcomes[shop.UID].Err != nil || !errors.Is(outcomes[excluded.UID].Err, ErrExcluded) {
		t.Errorf("with an excluded namespace, got %v", outcomes)
	}
	if webhooks, outcomes := apply(t, []string{warningsWebhook}, shop); !outcomes[shop.UID].IsDowngraded || len(webhooks[0].Rules) == 0 {
		t.Errorf("in an installation that only warns, got %v", outcomes)
	}
}

func TestNoNamespaceCrowdsOutAnotherOrAnOlderProtection(t *testing.T) {
	var routes []Route
	for i := range 6000 {
		r := route(fmt.Sprint("greedy-", i/1000), fmt.Sprint("etcd-", i), v1alpha1.ExternalDeny)
		r.Created = time.Unix(int64(i+1), 0)
		routes = append(routes, r)
	}
	late := route("shop", "etcd", v1alpha1.ExternalDeny)
	late.Created = time.Unix(1001, 0)
	webhooks, outcomes := apply(t, allWebhooks, append(routes, late)...)
	if outcomes[late.UID].Err != nil || outcomes[routes[0].UID].Err != nil || !errors.Is(outcomes[routes[999].UID].Err, ErrFull) {
		t.Errorf("got %v for another namespace, %v for the oldest and %v for the newest of the first",
			outcomes[late.UID].Err, outcomes[routes[0].UID].Err, outcomes[routes[999].UID].Err)
	}
	if size := len(webhooks[1].MatchConditions[0].Expression); size < maxListed*3/4 || size >= 100_000 {
		t.Errorf("the condition has %d characters", size)
	}

	// The StatefulSet of an old ExternalEtcd appears only now.
	m, _ := NewMatcher("controller")
	revived := route("greedy-0", strings.Repeat("revived", 9), v1alpha1.ExternalDeny)
	if err := m.Apply(webhooks, append(routes, late, revived))[revived.UID].Err; !errors.Is(err, ErrFull) {
		t.Errorf("an ExternalEtcd has displaced a listed one: %v", err)
	}
}
