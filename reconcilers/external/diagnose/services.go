package diagnose

import (
	"net/url"
	"slices"
	"strings"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/util/validation"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/guard/shell"
	"github.com/quorate/quorate/guard/startup"
	"github.com/quorate/quorate/internal/base/conditions"
)

// Service is a Service that should lead to the cluster's pods.
type Service struct {
	Name string
	// Spec is nil if the Service does not exist.
	Spec *corev1.ServiceSpec
	// SelectsOthers is true if it leads to the pods of another workload instead, as after a migration.
	SelectsOthers bool
}

// ServiceNames returns the Services on which a cluster depends, and those that its members advertise.
func ServiceNames(e *v1alpha1.ExternalEtcd, set *appsv1.StatefulSet) (names []string) {
	for _, dependency := range e.Status.StatefulSet.Dependencies {
		if name, ok := strings.CutPrefix(dependency, "services/"); ok {
			names = append(names, name)
		}
	}
	advertised := startup.OfTemplate(set, set.Name+"-0").Settings["advertise-client-urls"].Value
	for _, text := range strings.SplitN(advertised, ",", 4) {
		if u, err := url.Parse(text); err == nil {
			if parts := strings.Split(u.Hostname(), "."); len(parts) > 2 && parts[1] == set.Namespace && parts[2] == "svc" {
				names = append(names, parts[0])
			}
		}
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// Selects reports whether the Service selects a pod.
func (s Service) Selects(pod *corev1.Pod) bool {
	return labels.SelectorFromSet(s.Spec.Selector).Matches(labels.Set(pod.Labels))
}

// Service is about a Service through which clients reach no pod.
func (o *Observed) Service() v1alpha1.Problem {
	pods := o.wantedPods()
	if len(pods) == 0 {
		return v1alpha1.Problem{}
	}
	const risk = "Nothing that connects through it reaches etcd."
	for _, service := range o.Services {
		if service.Spec == nil {
			return v1alpha1.Problem{Cause: "Service " + service.Name + " does not exist.", Risk: risk, Steps: o.reinstall()}
		}
		selected := filter(pods, service.Selects)
		p := v1alpha1.Problem{Cause: "Service " + service.Name + " has no endpoints", Risk: risk}
		switch {
		case len(service.Spec.Selector) == 0 || service.SelectsOthers:
		case len(selected) == 0:
			patch := []object{{"op": "replace", "path": "/spec/selector", "value": o.Set.Spec.Template.Labels}}
			if selector := o.Set.Spec.Selector; len(selector.MatchExpressions) == 0 {
				patch[0]["value"] = selector.MatchLabels
			}
			p.Detail = "its selector matches none of the pods"
			p.Steps = run("If it is meant for this etcd, select the pods",
				o.kubectl("patch", "service/"+service.Name, "--type=json", "-p", toJSON(patch)))
			return p
		case !service.Spec.PublishNotReadyAddresses && o.HasMemberList && len(o.Alarms) == 0 && !slices.ContainsFunc(selected, o.mayBeReady):
			p.Detail = "etcd has a quorum, but no pod is ready"
			p.Steps = run("Find out which probe fails", o.kubectl("describe", "pod/"+selected[0].Name))
			return p
		}
	}
	return v1alpha1.Problem{}
}

func (o *Observed) mayBeReady(pod *corev1.Pod) bool {
	return conditions.IsPodReady(pod) || !o.hasLasted(readinessChangedAt(pod), startTimeout)
}

// reinstall returns the step that creates the missing objects of the chart again.
func (o *Observed) reinstall() steps {
	release, namespace := o.Set.Annotations["meta.helm.sh/release-name"], o.Set.Annotations["meta.helm.sh/release-namespace"]
	// The command runs with its reader's rights, so the annotations must not lead it to another namespace.
	if len(validation.IsDNS1123Subdomain(release)) > 0 || namespace != o.Set.Namespace {
		return do("Apply the manifests of this etcd again")
	}
	history := shell.Command("helm", "history", "-n", namespace, release, "--max=1") + ` | awk 'NR == 2 {print $1}'`
	return run("Roll the release back to its last revision. If helm history calls that one failed, name the one before it instead",
		shell.Command("helm", "rollback", "-n", namespace, release)+` "$(`+history+`)"`)
}
