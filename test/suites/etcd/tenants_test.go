package etcd

import (
	"errors"
	"fmt"
	"slices"
	"testing"

	networkingv1 "k8s.io/api/networking/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/quorate/quorate/api/v1alpha1"
)

func TestJoinWaitsForConsent(t *testing.T) {
	t.Parallel()
	source := newPlant(t, 1, open)
	moved := &plant{t: t, ns: newNamespace(t), name: "moved"}
	moved.create(1, naming(source, 0))
	moved.until("a refusal", func(e *v1alpha1.Etcd) error {
		if e.Status.ClusterID != "" {
			t.Fatal("the Etcd has joined")
		}
		if !slices.ContainsFunc(e.Status.LastErrors, func(e v1alpha1.LastError) bool { return e.Code == v1alpha1.ErrJoinNotAllowed }) {
			return errNotYet
		}
		return nil
	})
	source.allowJoinFrom(moved.ns)
	moved.until("the join", func(e *v1alpha1.Etcd) error { return sharedAt(e, 1) })
}

// No test network enforces NetworkPolicies, so this checks only the object.
func TestNetworkPolicyFollowsTheSpec(t *testing.T) {
	t.Parallel()
	p := newPlant(t, 1, open)
	key, policy := client.ObjectKey{Namespace: p.ns, Name: p.name + "-members"}, &networkingv1.NetworkPolicy{}
	p.change(`{"networkPolicy":{"clients":[{"podLabels":{"app":"checkout"}},{"namespace":"reports"}]}}`)
	p.until("the NetworkPolicy", func(*v1alpha1.Etcd) error { return admin.Get(t.Context(), key, policy) })
	var got []string
	for _, rule := range policy.Spec.Ingress[1:] {
		text := fmt.Sprint(rule.From[0].NamespaceSelector.MatchLabels["kubernetes.io/metadata.name"], " ", rule.From[0].PodSelector.MatchLabels)
		for _, port := range rule.Ports {
			text += " " + port.Port.String()
		}
		got = append(got, text)
	}
	want := []string{"quorate-system map[app.kubernetes.io/component:manager app.kubernetes.io/name:quorate] client 8081", p.ns + " map[app:checkout] client", "reports map[] client"}
	if !slices.Equal(got, want) {
		t.Errorf("the policy admits %q, want %q", got, want)
	}
	p.change(`{"networkPolicy":null}`)
	p.until("no NetworkPolicy", func(*v1alpha1.Etcd) error {
		if err := admin.Get(t.Context(), key, policy); !apierrors.IsNotFound(err) {
			return errors.Join(err, errNotYet)
		}
		return nil
	})
}
