package doctor

import (
	"context"
	"errors"
	"slices"
	"testing"

	admissionregistrationv1 "k8s.io/api/admissionregistration/v1"
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

func TestHealthyInstallation(t *testing.T) {
	r := healthy(t).examine(t)
	for _, c := range r.Checks {
		if c.State != OK || len(c.Findings) == 0 {
			t.Errorf("%s is %s: %+v", c.Name, c.State, c.Findings)
		}
	}
	if len(r.Checks) != len(questions) || r.Failed() {
		t.Errorf("%d checks of %d, failed: %v", len(r.Checks), len(questions), r.Failed())
	}
}

func TestNamespaceIsProtectedByNameOrLabel(t *testing.T) {
	for name, tc := range map[string]struct {
		inPolicy, label string
		want            State
	}{
		"Helm":                         {"etcd-system", "", OK},
		"an overlay":                   {"quorate-system", "quorate", OK},
		"an overlay without the label": {"quorate-system", "", Warning},
		"another release's policy":     {"other", "", Failed},
	} {
		c := healthy(t)
		c.config.Names.Namespace = "etcd-system"
		policy, _, err := protectionOf(tc.inPolicy)()
		if err != nil {
			t.Fatal(err)
		}
		_, err = c.kube.AdmissionregistrationV1().ValidatingAdmissionPolicies().Update(t.Context(), policy, metav1.UpdateOptions{})
		namespace := metav1.ObjectMeta{Name: "etcd-system", Labels: map[string]string{"app.kubernetes.io/name": tc.label}}
		if err = errors.Join(err, c.kube.Tracker().Add(&corev1.Namespace{ObjectMeta: namespace})); err != nil {
			t.Fatal(err)
		}
		if got := checkOf(name, checkProtection(t.Context(), c.config.withDefaults())); got.State != tc.want {
			t.Errorf("%s: got %+v, want %s", name, got.Findings, tc.want)
		}
	}
}

// Each fault is found by its own check, with these words.
func TestFaults(t *testing.T) {
	namespace := DefaultNames().Namespace
	status := func(code int32, reason metav1.StatusReason, message string) error {
		return &apierrors.StatusError{ErrStatus: metav1.Status{Code: code, Reason: reason, Message: message}}
	}
	ctx := context.Background()
	for _, tc := range []struct {
		name, check string
		break_      func(*clinic) error
		state       State
		seen        string
	}{
		{"no webhook", "webhook-configuration", func(c *clinic) error {
			return c.kube.AdmissionregistrationV1().ValidatingWebhookConfigurations().Delete(ctx, "quorate-gate", metav1.DeleteOptions{})
		}, Failed, "ValidatingWebhookConfiguration quorate-gate is missing, so the webhook is never called"},
		{"no webhook, nowhere to look", "webhook-endpoints", func(c *clinic) error {
			return c.kube.AdmissionregistrationV1().ValidatingWebhookConfigurations().Delete(ctx, "quorate-gate", metav1.DeleteOptions{})
		}, Unknown, "the webhook configuration is missing, so this check cannot run"},
		{"no CRD", "crds", func(c *clinic) error {
			return c.extensions.ApiextensionsV1().CustomResourceDefinitions().Delete(ctx, "etcds.quorate.dev", metav1.DeleteOptions{})
		}, Failed, "CRD etcds.quorate.dev is missing"},
		{"a policy less", "policies", func(c *clinic) error {
			return c.kube.AdmissionregistrationV1().ValidatingAdmissionPolicies().Delete(ctx, "quorate-etcds", metav1.DeleteOptions{})
		}, Failed, "policy quorate-etcds is missing"},
		{"a binding less", "policies", func(c *clinic) error {
			return c.kube.AdmissionregistrationV1().ValidatingAdmissionPolicyBindings().Delete(ctx, "quorate-etcds", metav1.DeleteOptions{})
		}, Failed, "policy binding quorate-etcds is missing, so policy quorate-etcds is not enforced"},
		{"a binding that only warns", "policies", func(c *clinic) error {
			api := c.kube.AdmissionregistrationV1().ValidatingAdmissionPolicyBindings()
			b, err := api.Get(ctx, "quorate-etcds", metav1.GetOptions{})
			if err != nil {
				return err
			}
			b.Spec.ValidationActions = []admissionregistrationv1.ValidationAction{admissionregistrationv1.Warn}
			_, err = api.Update(ctx, b, metav1.UpdateOptions{})
			return err
		}, Failed, "policy binding quorate-etcds differs from this version's in validationActions"},
		{"no policy at all", "policies", func(c *clinic) error {
			for _, p := range c.config.Expected.Policies {
				if err := c.kube.AdmissionregistrationV1().ValidatingAdmissionPolicies().Delete(ctx, p.Name, metav1.DeleteOptions{}); err != nil {
					return err
				}
			}
			return nil
		}, Warning, "the admission policies are not installed, so only the CRD rules and the webhook validate changes"},
		{"nothing protects the CRDs", "crd-protection", func(c *clinic) error {
			return c.kube.AdmissionregistrationV1().ValidatingAdmissionPolicies().Delete(ctx, "quorate-protection", metav1.DeleteOptions{})
		}, Failed, "policy quorate-protection is missing, so nothing prevents deleting a CRD, which can delete every Etcd"},
		{"nothing protects the Etcds' namespaces", "crd-protection", func(c *clinic) error {
			return c.kube.AdmissionregistrationV1().ValidatingAdmissionPolicies().Delete(ctx, "quorate-etcd-namespaces", metav1.DeleteOptions{})
		}, Failed, "policy quorate-etcd-namespaces is missing, so nothing prevents deleting an Etcd's namespace, which deletes its data"},
		{"nothing protects a key", "key-protection", func(c *clinic) error {
			return c.kube.AdmissionregistrationV1().ValidatingAdmissionPolicies().Delete(ctx, "quorate-etcdbackup-keys", metav1.DeleteOptions{})
		}, Failed, "policy quorate-etcdbackup-keys is missing, so nothing prevents deleting a backup's key"},
		{"a protection that is not bound", "crd-protection", func(c *clinic) error {
			return c.kube.AdmissionregistrationV1().ValidatingAdmissionPolicyBindings().Delete(ctx, "quorate-protection", metav1.DeleteOptions{})
		}, Failed, "policy binding quorate-protection is missing, so nothing prevents deleting a CRD, which can delete every Etcd"},
		{"a protection that lets all through", "crd-protection", func(c *clinic) error {
			api := c.kube.AdmissionregistrationV1().ValidatingAdmissionPolicies()
			p, err := api.Get(ctx, "quorate-protection", metav1.GetOptions{})
			if err != nil {
				return err
			}
			p.Spec.Validations[0].Expression = "true"
			_, err = api.Update(ctx, p, metav1.UpdateOptions{})
			return err
		}, Failed, "policy quorate-protection or its binding differs from this version's in validations"},
		{"silence in a namespace that is not watched", "webhook-answers", func(c *clinic) error {
			c.config.Prober = prober{warnings: []string{"Validation failed for ValidatingAdmissionPolicy 'quorate-unserved'"}}
			return nil
		}, Failed, "a dry-run request was admitted without the expected warning, so the API server is not calling the webhook"},
		{"no Deployment", "manager", func(c *clinic) error {
			return c.kube.AppsV1().Deployments(namespace).Delete(ctx, "quorate-manager", metav1.DeleteOptions{})
		}, Failed, "Deployment quorate-system/quorate-manager is missing"},
		{"no budget", "manager", func(c *clinic) error {
			return c.kube.PolicyV1().PodDisruptionBudgets(namespace).Delete(ctx, "quorate-manager", metav1.DeleteOptions{})
		}, Warning, "no PodDisruptionBudget covers the manager's pods, so a drain can evict all of them at once"},
		{"no endpoints", "webhook-endpoints", func(c *clinic) error {
			return c.kube.DiscoveryV1().EndpointSlices(namespace).Delete(ctx, "quorate-webhook-1", metav1.DeleteOptions{})
		}, Failed, "Service quorate-system/quorate-webhook has no ready endpoint, so every change that needs the admission webhook is refused"},
		{"no endpoints, no leaf", "serving-certificate", func(c *clinic) error {
			return c.kube.DiscoveryV1().EndpointSlices(namespace).Delete(ctx, "quorate-webhook-1", metav1.DeleteOptions{})
		}, Unknown, "the webhook has no ready endpoint, so its certificate cannot be checked"},
		{"out of reach", "serving-certificate", func(c *clinic) error { c.config.Leaves = leaves{err: errors.New("no route")}; return nil },
			Unknown, "the port-forward to pod webhook-a failed: no route"},
		{"no webhook replica", "manager", func(c *clinic) error {
			_, err := c.kube.AppsV1().Deployments(namespace).Create(ctx, decode[appsv1.Deployment](t, "{metadata: {name: quorate-webhook}, spec: {replicas: 2}}"), metav1.CreateOptions{})
			return err
		}, Failed, "webhook: 0 of 2 replicas are ready, so every change that needs the admission webhook is refused"},
		{"no Secret", "certificate-authority", func(c *clinic) error {
			return c.kube.CoreV1().Secrets(namespace).Delete(ctx, "quorate-webhook-ca", metav1.DeleteOptions{})
		}, Failed, "Secret quorate-system/quorate-webhook-ca is missing, so no certificate can be signed"},
		{"silence", "webhook-answers", func(c *clinic) error { c.config.Prober = prober{}; return nil },
			Failed, "a dry-run request was admitted without the expected warning, so the API server is not calling the webhook"},
		{"silence for the controller", "webhook-answers", func(c *clinic) error { c.config.Prober = prober{user: DefaultNames().Controller()}; return nil },
			Unknown, "you are authenticated as the controller, which is exempt from the webhook"},
		{"other words", "webhook-answers", func(c *clinic) error { c.config.Prober = prober{warnings: []string{"even"}}; return nil },
			Warning, `a dry-run request returned warnings that differ from those of this version's webhook: ["even"]`},
		{"a dead webhook", "webhook-answers", func(c *clinic) error {
			c.config.Prober = prober{err: status(500, metav1.StatusReasonInternalError, `Internal error occurred: failed calling webhook "gate.quorate.dev": failed to call webhook: connection refused`)}
			return nil
		}, Failed, "the API server failed to call the webhook: failed to call webhook: connection refused"},
		{"a webhook that refuses the probe", "webhook-answers", func(c *clinic) error {
			c.config.Prober = prober{err: status(403, metav1.StatusReasonForbidden, `admission webhook "gate.quorate.dev" denied the request: No. (newer-rule)`)}
			return nil
		}, Warning, "the webhook responds, but refuses a request that this version allows: No. (newer-rule)"},
		{"no right to ask", "webhook-answers", func(c *clinic) error {
			c.config.Prober = prober{err: status(403, metav1.StatusReasonForbidden, `etcds.quorate.dev is forbidden: User "alice" cannot create resource "etcds" in API group "quorate.dev" in the namespace "quorate-system"`)}
			return nil
		}, Unknown, `you are not allowed to send the dry-run request: User "alice" cannot create resource "etcds" in API group "quorate.dev" in the namespace "quorate-system"`},
		{"a quota before the webhook", "webhook-answers", func(c *clinic) error {
			c.config.Prober = prober{err: status(403, metav1.StatusReasonForbidden, `etcds.quorate.dev "x" is forbidden: exceeded quota: few, requested: count/etcds.quorate.dev=1`)}
			return nil
		}, Unknown, "the dry-run request was refused by the quota layer before it reached the webhook: exceeded quota: few, requested: count/etcds.quorate.dev=1"},
		{"a kind that is not served", "webhook-answers", func(c *clinic) error {
			c.config.Prober = prober{err: status(404, metav1.StatusReasonNotFound, "the server could not find the requested resource")}
			return nil
		}, Failed, "the API server does not serve etcds.quorate.dev"},
		{"no answer at all", "webhook-answers", func(c *clinic) error { c.config.Prober = prober{err: context.DeadlineExceeded}; return nil },
			Unknown, "the webhook's response could not be read: no response within 5s"},
	} {
		t.Run(tc.name, func(t *testing.T) {
			c := healthy(t)
			if err := tc.break_(c); err != nil {
				t.Fatal(err)
			}
			check := c.examine(t).check(t, tc.check)
			has := slices.ContainsFunc(check.Findings, func(f Finding) bool {
				return f.Seen == tc.seen && f.State == tc.state && f.Remedy != ""
			})
			if check.State != tc.state || !has {
				t.Errorf("got %s %+v\nwant %s %q with a remedy", check.State, check.Findings, tc.state, tc.seen)
			}
		})
	}
}
