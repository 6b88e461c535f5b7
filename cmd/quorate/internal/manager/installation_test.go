package manager

import (
	"slices"
	"strings"
	"testing"

	"github.com/go-logr/logr"
	admissionregistrationv1 "k8s.io/api/admissionregistration/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/kubernetes/fake"
	clienttesting "k8s.io/client-go/testing"

	"github.com/quorate/quorate/manifests"
)

// movedTo is an installation in another namespace, whose match conditions have the shipped
// user name or one that somebody has written.
func movedTo(t *testing.T, namespace string, condition string) *installation {
	t.Helper()
	o := Defaults()
	o.Namespace, o.Log = namespace, logr.Discard()
	conditions := []admissionregistrationv1.MatchCondition{{Name: "first", Expression: "true"}, {Name: "not-the-controller", Expression: condition}}
	i, err := newInstallation(o, fake.NewClientset(
		&admissionregistrationv1.ValidatingWebhookConfiguration{
			ObjectMeta: metav1.ObjectMeta{Name: o.Configuration},
			Webhooks:   []admissionregistrationv1.ValidatingWebhook{{Name: "gate.quorate.dev", MatchConditions: conditions}},
		},
		&admissionregistrationv1.ValidatingAdmissionPolicy{
			ObjectMeta: metav1.ObjectMeta{Name: "quorate-etcds-for-users"},
			Spec:       admissionregistrationv1.ValidatingAdmissionPolicySpec{MatchConditions: conditions},
		},
	))
	if err != nil {
		t.Fatal(err)
	}
	return i
}

func TestTheControllerIsLeftOutInAnyNamespace(t *testing.T) {
	shipped := "request.userInfo.username != 'system:serviceaccount:quorate-system:quorate-controller'"
	for _, c := range []struct{ name, namespace, have, want string }{
		{"moved", "etcd-system", shipped, "request.userInfo.username != 'system:serviceaccount:etcd-system:quorate-controller'"},
		{"as shipped", "quorate-system", shipped, shipped},
		{"written by somebody", "etcd-system", "request.userInfo.username != 'alice'", "request.userInfo.username != 'alice'"},
	} {
		t.Run(c.name, func(t *testing.T) {
			i := movedTo(t, c.namespace, c.have)
			if err := i.exempt(t.Context()); err != nil {
				t.Fatal(err)
			}
			admission := i.client.AdmissionregistrationV1()
			w, err := admission.ValidatingWebhookConfigurations().Get(t.Context(), "quorate-gate", metav1.GetOptions{})
			if err != nil {
				t.Fatal(err)
			}
			p, err := admission.ValidatingAdmissionPolicies().Get(t.Context(), "quorate-etcds-for-users", metav1.GetOptions{})
			if err != nil {
				t.Fatal(err)
			}
			for where, conditions := range map[string][]admissionregistrationv1.MatchCondition{"webhook": w.Webhooks[0].MatchConditions, "policy": p.Spec.MatchConditions} {
				if conditions[0].Expression != "true" || conditions[1].Expression != c.want {
					t.Errorf("%s: %+v, want %s in the second", where, conditions, c.want)
				}
			}
		})
	}
}

// What an uninstall has left as being deleted is made anew, with what its installer knows it by.
// In an installation that is in order nothing is written.
func TestTheProtectionIsRenewed(t *testing.T) {
	i := movedTo(t, "etcd-system", "true")
	kube := i.client.(*fake.Clientset)
	api := kube.AdmissionregistrationV1()
	policy, binding, err := manifests.LoadProtection(DefaultNamespace)
	if err != nil {
		t.Fatal(err)
	}
	if len(policy.Finalizers) != 1 || !slices.Equal(policy.Finalizers, binding.Finalizers) {
		t.Fatalf("policy and binding have the finalizers %v and %v; want the same one, or kubectl delete -k takes them away", policy.Finalizers, binding.Finalizers)
	}
	now := metav1.Now()
	policy.DeletionTimestamp, policy.Annotations = &now, map[string]string{"installed-by": "somebody"}
	if err := kube.Tracker().Add(policy); err != nil { // and no binding at all
		t.Fatal(err)
	}
	kube.PrependReactor("patch", "validatingadmissionpolicies", func(action clienttesting.Action) (bool, runtime.Object, error) {
		patch := action.(clienttesting.PatchAction)
		if patch.GetPatchType() != types.MergePatchType {
			return false, nil, nil
		}
		// Without its finalizer it is gone.
		return true, policy, kube.Tracker().Delete(action.GetResource(), "", patch.GetName())
	})
	for _, wantWrites := range []int{3, 0} {
		kube.ClearActions()
		if err := i.protect(t.Context()); err != nil {
			t.Fatal(err)
		}
		writes := 0
		for _, action := range kube.Actions() {
			if action.GetVerb() != "get" {
				writes++
			}
		}
		if writes != wantWrites {
			t.Errorf("%d writes, want %d", writes, wantWrites)
		}
		p, err := api.ValidatingAdmissionPolicies().Get(t.Context(), policy.Name, metav1.GetOptions{})
		if err != nil || p.DeletionTimestamp != nil || len(p.Finalizers) != 1 || len(p.Spec.Validations) != 1 || p.Annotations["installed-by"] != "somebody" {
			t.Fatalf("policy %+v, error %v", p.ObjectMeta, err)
		}
		if condition := p.Spec.MatchConditions[0].Expression; !strings.Contains(condition, "name == 'etcd-system'") {
			t.Errorf("the policy does not name the manager's namespace: %s", condition)
		}
		b, err := api.ValidatingAdmissionPolicyBindings().Get(t.Context(), policy.Name, metav1.GetOptions{})
		if err != nil || b.Spec.PolicyName != policy.Name || !slices.Equal(b.Spec.ValidationActions, []admissionregistrationv1.ValidationAction{admissionregistrationv1.Deny}) {
			t.Errorf("binding %+v, error %v; want one that denies by %s", b, err, policy.Name)
		}
	}
}
