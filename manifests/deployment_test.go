package manifests_test

import (
	"reflect"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	"k8s.io/apimachinery/pkg/labels"

	"github.com/quorate/quorate/webhooks"
)

// inBoth runs a test for the manager's Deployment and for the webhook's.
func inBoth(t *testing.T, test func(t *testing.T, name string)) {
	for _, name := range []string{"quorate-manager", "quorate-webhook"} {
		t.Run(name, func(t *testing.T) { test(t, name) })
	}
}

func container(t *testing.T, deployment string) (appsv1.DeploymentSpec, corev1.Container) {
	t.Helper()
	d := named[*appsv1.Deployment](t, deployment)
	if n := len(d.Spec.Template.Spec.Containers); n != 1 {
		t.Fatalf("%d containers, want 1", n)
	}
	return d.Spec, d.Spec.Template.Spec.Containers[0]
}

func TestReplicasAreSpreadAndKept(t *testing.T) {
	inBoth(t, func(t *testing.T, name string) {
		spec, _ := container(t, name)
		if *spec.Replicas != 2 || spec.Strategy.RollingUpdate.MaxUnavailable.IntValue() != 0 {
			t.Errorf("%d replicas, %s unavailable in a rollout; want 2 and 0", *spec.Replicas, spec.Strategy.RollingUpdate.MaxUnavailable)
		}
		if s := spec.Template.Spec.TopologySpreadConstraints; len(s) != 1 || s[0].TopologyKey != corev1.LabelHostname {
			t.Errorf("spread = %+v, want one over %s", s, corev1.LabelHostname)
		}
		pods := labels.Set(spec.Template.Labels)
		budget := named[*policyv1.PodDisruptionBudget](t, name)
		for name, selector := range map[string]labels.Selector{
			"deployment": labels.SelectorFromSet(spec.Selector.MatchLabels),
			"budget":     labels.SelectorFromSet(budget.Spec.Selector.MatchLabels),
			"service":    labels.SelectorFromSet(only[*corev1.Service](t).Spec.Selector),
			"spread":     labels.SelectorFromSet(spec.Template.Spec.TopologySpreadConstraints[0].LabelSelector.MatchLabels),
		} {
			if selector.Empty() || !selector.Matches(pods) {
				t.Errorf("the %s selects %s, the pods have %s", name, selector, pods)
			}
		}
		if budget.Spec.MinAvailable.IntValue() != 1 {
			t.Errorf("the budget keeps %s, want 1", budget.Spec.MinAvailable)
		}
		if p := budget.Spec.UnhealthyPodEvictionPolicy; p == nil || *p != policyv1.AlwaysAllow {
			t.Errorf("the budget's policy for pods that are not ready is %v: replicas that crash over and over would hold up every drain", p)
		}
	})
}

// The kubelet must not kill a replica that still answers.
func TestGracePeriodOutlastsTheDrain(t *testing.T) {
	spec, _ := container(t, "quorate-webhook")
	grace := time.Duration(*spec.Template.Spec.TerminationGracePeriodSeconds) * time.Second
	if drain := webhooks.DefaultDrainDelay + webhooks.DefaultShutdownTimeout; grace < drain+5*time.Second {
		t.Errorf("grace period %s, want at least 5 s more than the drain's %s", grace, drain)
	}
}

func TestWebhookPorts(t *testing.T) {
	_, c := container(t, "quorate-webhook")
	ports := map[string]string{}
	for _, p := range c.Ports {
		ports[p.Name] = strconv.Itoa(int(p.ContainerPort))
	}
	if ports["webhook"] != "10250" {
		t.Errorf("the webhook listens at %s: firewalls between control plane and nodes let 10250 through", ports["webhook"])
	}
	if got := only[*corev1.Service](t).Spec.Ports[0].TargetPort.StrVal; got != "webhook" {
		t.Errorf("the service leads to port %q, want webhook", got)
	}
	if r, l := c.ReadinessProbe.HTTPGet, c.LivenessProbe.HTTPGet; r.Path != "/readyz" || l.Path != "/healthz" || r.Port.StrVal != "probes" || l.Port.StrVal != "probes" {
		t.Errorf("probes = %s and %s, want /readyz and /healthz on port probes", r.Path, l.Path)
	}
}

// A value in the manifests would take the place of one that was set by hand, at the next apply.
func TestTheImagesOfMembersAreForTheManagerToKnow(t *testing.T) {
	_, c := container(t, "quorate-manager")
	for _, name := range []string{"QUORATE_IMAGE", "QUORATE_ETCD_IMAGE"} {
		i := slices.IndexFunc(c.Env, func(e corev1.EnvVar) bool { return e.Name == name })
		if i < 0 || c.Env[i].Value != "" {
			t.Errorf("%s is at %d of %+v, want it there without a value", name, i, c.Env)
		}
	}
}

// Classes of the system are refused outside of kube-system where no quota counts their pods.
func TestAQuotaCountsThePodsOfTheClass(t *testing.T) {
	inBoth(t, func(t *testing.T, name string) {
		spec, _ := container(t, name)
		quota := only[*corev1.ResourceQuota](t)
		want := corev1.ScopedResourceSelectorRequirement{
			ScopeName: corev1.ResourceQuotaScopePriorityClass, Operator: corev1.ScopeSelectorOpIn, Values: []string{spec.Template.Spec.PriorityClassName},
		}
		if got := quota.Spec.ScopeSelector.MatchExpressions; len(got) != 1 || !reflect.DeepEqual(got[0], want) {
			t.Errorf("the quota counts %+v, want %+v", got, want)
		}
	})
}

// The namespace enforces the restricted profile; the pod must fit it.
func TestThePodIsRestricted(t *testing.T) {
	inBoth(t, func(t *testing.T, name string) {
		spec, c := container(t, name)
		pod, own := spec.Template.Spec.SecurityContext, c.SecurityContext
		if !*pod.RunAsNonRoot || pod.SeccompProfile.Type != corev1.SeccompProfileTypeRuntimeDefault ||
			*own.AllowPrivilegeEscalation || !*own.ReadOnlyRootFilesystem || len(own.Capabilities.Drop) != 1 || own.Capabilities.Drop[0] != "ALL" {
			t.Errorf("security contexts %+v and %+v are not of the restricted profile", pod, own)
		}
		if got := only[*corev1.Namespace](t).Labels["pod-security.kubernetes.io/enforce"]; got != "restricted" {
			t.Errorf("the namespace enforces %q, want restricted", got)
		}
		if c.Resources.Requests.Cpu().IsZero() || c.Resources.Requests.Memory().IsZero() || c.Resources.Limits.Memory().IsZero() {
			t.Errorf("resources = %+v, want requests of cpu and memory and a limit of memory", c.Resources)
		}
	})
}

// Go collects garbage harder before it comes to the limit of memory, which it
// knows by the environment alone.
func TestGoKnowsTheMemoryLimit(t *testing.T) {
	inBoth(t, func(t *testing.T, name string) {
		_, c := container(t, name)
		i := slices.IndexFunc(c.Env, func(e corev1.EnvVar) bool { return e.Name == "GOMEMLIMIT" })
		if i < 0 {
			t.Fatal("GOMEMLIMIT is not set")
		}
		soft, err := resource.ParseQuantity(strings.TrimSuffix(c.Env[i].Value, "B"))
		if err != nil {
			t.Fatalf("GOMEMLIMIT=%s: %v", c.Env[i].Value, err)
		}
		if share := float64(soft.Value()) / float64(c.Resources.Limits.Memory().Value()); share < 0.75 || share > 0.9 {
			t.Errorf("GOMEMLIMIT is %s, %.2f of the limit %s, want 0.75 to 0.9 of it", c.Env[i].Value, share, c.Resources.Limits.Memory())
		}
	})
}

// The webhook's Service selects the manager's pods too, and would send reviews to a port with this name.
func TestManagerHasNoWebhookPort(t *testing.T) {
	if _, c := container(t, "quorate-manager"); slices.ContainsFunc(c.Ports, func(p corev1.ContainerPort) bool { return p.Name == "webhook" }) {
		t.Errorf("the manager has the ports %+v", c.Ports)
	}
}
