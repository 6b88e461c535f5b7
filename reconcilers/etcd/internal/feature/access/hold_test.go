package access

import (
	"slices"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/utils/clock"
	"sigs.k8s.io/controller-runtime/pkg/client/fake"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/certs"
	"github.com/quorate/quorate/internal/base/pemcerts"
	"github.com/quorate/quorate/reconcilers/etcd/internal/observe"
	"github.com/quorate/quorate/reconcilers/etcd/internal/remote"
	"github.com/quorate/quorate/reconcilers/etcd/internal/render"
	"github.com/quorate/quorate/reconcilers/etcd/internal/state"
)

func TestIssuerChange(t *testing.T) {
	issued := &v1alpha1.EtcdConfig{TLS: &v1alpha1.ManagedTLS{Peers: new(false)}}
	own := func(name string) *v1alpha1.EtcdConfig {
		ref := v1alpha1.LocalRef{Name: name}
		return &v1alpha1.EtcdConfig{ClientTLS: &v1alpha1.ClientTLS{ServerSecretRef: ref, ClientSecretRef: ref}}
	}
	_, current, _ := issue(t, etcdIn("shop"))
	_, other, _ := issue(t, etcdIn("shop"))
	secrets := fake.NewClientBuilder()
	for name, secret := range map[string]*corev1.Secret{"orders-quorate-server": current, "orders-quorate-root": current, "same-ca": current, "other-ca": other} {
		secrets.WithObjects(changed(secret, metav1.ObjectMeta{Namespace: "shop", Name: name}))
	}
	live, loaded := secrets.Build(), observe.CAName(pemcerts.Parse(current.Data[corev1.ServiceAccountRootCAKey])[0])
	template := func(config *v1alpha1.EtcdConfig, trusted string) render.Params {
		s := etcdIn("shop")
		s.Etcd.Spec.Etcd = config
		return render.Params{Names: s.Names, TrustedCAs: trusted}
	}
	pod := func(p render.Params, ready corev1.ConditionStatus) corev1.Pod {
		from := render.StatefulSet(p, 3).Spec.Template
		return corev1.Pod{ObjectMeta: from.ObjectMeta, Spec: from.Spec, Status: corev1.PodStatus{Conditions: []corev1.PodCondition{{Type: corev1.PodReady, Status: ready}}}}
	}
	running, broken := template(issued, loaded), template(own("deleted"), "another")
	for _, c := range []struct {
		name     string
		template render.Params
		pods     []corev1.Pod
		spec     *v1alpha1.EtcdConfig
		want     string
	}{
		{"from the same CA", running, []corev1.Pod{pod(running, corev1.ConditionTrue)}, own("same-ca"), ""},
		{"from another CA", running, []corev1.Pod{pod(running, corev1.ConditionTrue)}, own("other-ca"), "not valid for the CAs"},
		{"from another CA while no pod is ready", running, []corev1.Pod{pod(running, corev1.ConditionFalse)}, own("other-ca"), "not valid for the CAs"},
		{"a missing Secret", running, []corev1.Pod{pod(running, corev1.ConditionTrue)}, own("deleted"), "not found"},
		{"a CA that a member has not loaded", running, []corev1.Pod{pod(template(issued, "earlier"), corev1.ConditionTrue)}, own("same-ca"), "has not loaded"},
		{"reverted after the first pod has failed", broken, []corev1.Pod{pod(broken, corev1.ConditionFalse), pod(running, corev1.ConditionTrue)}, issued, ""},
	} {
		s := etcdIn("shop")
		s.Etcd.Spec.Etcd, s.Etcd.Status.ClusterID, s.Clock = c.spec, "c1", clock.RealClock{}
		s.Set, s.Pods = render.StatefulSet(c.template, 3), c.pods
		r := &Reconciler{State: s, Remote: &remote.Client{State: s, Live: live}}
		if got, err := r.checkIssuerChange(t.Context()); err != nil || !strings.Contains(got, c.want) || c.want == "" && got != "" {
			t.Errorf("%s: %q and %v, want %q", c.name, got, err, c.want)
		}
	}
}

func TestTrustedManagedCAs(t *testing.T) {
	// All three have the same common name, which is not that of their Secrets.
	clients, _, _ := issue(t, etcdIn("shop"))
	peers, _, _ := issue(t, etcdIn("shop"))
	namesake, _, _ := issue(t, etcdIn("shop"))
	name := func(ca *corev1.Secret) string {
		return observe.CAName(certs.AuthorityOf(ca, time.Now()).Current.Cert)
	}
	both := map[string]*corev1.Secret{"orders-quorate-client-ca": clients, "orders-quorate-peer-ca": peers}
	for _, c := range []struct {
		name, trusted string
		secrets       map[string]*corev1.Secret
		want          []string
	}{
		{"both CAs", "client: " + name(clients) + "; peer: " + name(peers), both, []string{"client", "peer"}},
		{"beside another CA", "client: " + name(namesake) + ", " + name(clients), both, []string{"client"}},
		{"a CA with the same name", "client: " + name(namesake) + "; peer: " + name(peers), both, []string{"peer"}},
		{"each CA for the other port", "client: " + name(peers) + "; peer: " + name(clients), both, nil},
		{"deleted Secrets", "client: " + name(clients) + "; peer: " + name(peers), nil, nil},
		{"no TLS", "", both, nil},
	} {
		secrets := fake.NewClientBuilder()
		for secretName, secret := range c.secrets {
			secrets.WithObjects(changed(secret, metav1.ObjectMeta{Namespace: "shop", Name: secretName}))
		}
		s, status := etcdIn("shop"), &v1alpha1.EtcdStatus{Trusted: c.trusted, TrustedManagedCAs: []string{"client"}}
		s.Clock = clock.RealClock{}
		r := &Reconciler{State: s, Out: &state.Outcome{Status: status}, Remote: &remote.Client{State: s, Live: secrets.Build()}}
		if err := r.RecordTrustedManagedCAs(t.Context()); err != nil || !slices.Equal(status.TrustedManagedCAs, c.want) {
			t.Errorf("%s: %v and %v, want %v", c.name, status.TrustedManagedCAs, err, c.want)
		}
	}
}
