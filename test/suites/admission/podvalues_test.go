package admission

import (
	"slices"
	"strings"
	"testing"

	appsv1 "k8s.io/api/apps/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/yaml"

	"github.com/quorate/quorate/test/harness/world"
)

// validDeployment decodes a rendered Deployment, and has the API server validate it.
func validDeployment(t *testing.T, text string) *appsv1.Deployment {
	t.Helper()
	d := &appsv1.Deployment{}
	must(t, yaml.UnmarshalStrict([]byte(text), d))
	must(t, as(t, world.Admin).Create(t.Context(), d, client.DryRunAll))
	return d
}

func TestPodValuesReachTheirOwnDeployment(t *testing.T) {
	values := []string{
		"http_proxy=of-manager", "https_proxy=of-manager", "no_proxy=of-manager", "restorePods.https_proxy=of-manager",
		"webhook.resources.limits.memory=100Mi", "webhook.clientCASecret=of-webhook",
	}
	for _, value := range []string{
		"extraEnv[0].name=OWNER", "volumes[0].name=OWNER", "volumeMounts[0].name=OWNER", "volumeMounts[0].mountPath=/extra",
		"nodeSelector.OWNER=pool", "tolerations[0].key=OWNER",
		"affinity.podAffinity.requiredDuringSchedulingIgnoredDuringExecution[0].topologyKey=OWNER",
		"topologySpreadConstraints[0].topologyKey=OWNER", "topologySpreadConstraints[0].maxSkew=1",
		"topologySpreadConstraints[0].whenUnsatisfiable=DoNotSchedule",
	} {
		values = append(values, strings.ReplaceAll(value, "OWNER", "of-manager"), "webhook."+strings.ReplaceAll(value, "OWNER", "of-webhook"))
	}
	set := strings.Join(values, ",")
	all := renderChart(t, set)
	for component, texts := range map[string][]string{"manager": {"440MiB", "HTTPS_PROXY", "--restore-https-proxy="}, "webhook": {"86MiB"}} {
		text, want := all["Deployment quorate-"+component], strings.Count(set, "of-"+component)
		isMissing := func(part string) bool { return !strings.Contains(text, part) }
		if strings.Count(text, "of-"+component) != want || strings.Count(text, "of-") != want || slices.ContainsFunc(texts, isMissing) {
			t.Errorf("the %s should have only its own %d values, and %q:\n%s", component, want, texts, text)
		}
		spread := validDeployment(t, text).Spec.Template.Spec.TopologySpreadConstraints
		if len(spread) != 1 || spread[0].LabelSelector.MatchLabels["app.kubernetes.io/component"] != component {
			t.Errorf("the %s is spread by %v", component, spread)
		}
	}
}

func TestProxyValues(t *testing.T) {
	const api = "$(KUBERNETES_SERVICE_HOST)"
	for set, want := range map[string]string{
		"extraEnv[0].name=OTHER":                                         "",
		"extraEnv[0].name=https_proxy":                                   "--restore-no-proxy=* " + api,
		"https_proxy=a,no_proxy=.svc":                                    "--restore-no-proxy=* .svc," + api,
		"http_proxy=a,restorePods.http_proxy=b":                          "--restore-http-proxy=b " + api,
		"https_proxy=a,extraEnv[0].name=NO_PROXY,extraEnv[0].value=.svc": "--restore-no-proxy=* .svc",
	} {
		manager := validDeployment(t, renderChart(t, set)["Deployment quorate-manager"]).Spec.Template.Spec.Containers[0]
		got := slices.DeleteFunc(manager.Args, func(arg string) bool { return !strings.Contains(arg, "-proxy=") })
		for _, variable := range manager.Env {
			if variable.Name == "NO_PROXY" {
				got = append(got, variable.Value)
			}
		}
		if strings.Join(got, " ") != want {
			t.Errorf("%s: got %q, want %q", set, got, want)
		}
	}
}

func TestWebhookInTheHostNetwork(t *testing.T) {
	before, after := renderChart(t, "metrics.alerts=true"), renderChart(t, "metrics.alerts=true,webhook.hostNetwork=true")
	if name := "Deployment quorate-manager"; before[name] != after[name] {
		t.Errorf("the manager has changed:\n%s", after[name])
	}
	const alerts = "PrometheusRule quorate"
	if !strings.Contains(after[alerts], "kube_deployment_status_replicas_available") ||
		strings.Count(before[alerts], "alert:") != strings.Count(after[alerts], "alert:") {
		t.Errorf("QuorateWebhookDown should stay, without the webhook's own metrics:\n%s", after[alerts])
	}
	d := validDeployment(t, after["Deployment quorate-webhook"])
	if update := d.Spec.Strategy.RollingUpdate; update.MaxSurge.IntValue() != 0 || update.MaxUnavailable.IntValue() != 1 {
		t.Errorf("the rollout needs a spare node: %v", update)
	}
	webhook := d.Spec.Template.Spec.Containers[0]
	if !d.Spec.Template.Spec.HostNetwork || len(webhook.Ports) != 1 || webhook.Ports[0].ContainerPort != 10270 {
		t.Errorf("the pod is %v", d.Spec.Template.Spec)
	}
	want := []string{"manager", "--health-bind-address=127.0.0.1:10271", "--metrics-bind-address=127.0.0.1:10272"}
	if probe := webhook.ReadinessProbe.HTTPGet; !slices.Equal(webhook.Args, want) ||
		probe.Host != "127.0.0.1" || probe.Port.IntValue() != 10271 {
		t.Errorf("the arguments are %q, and the probe is %v", webhook.Args, probe)
	}
}
