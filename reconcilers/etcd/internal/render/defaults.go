package render

import (
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"

	"github.com/quorate/quorate/api/v1alpha1"
)

// Default is a setting that the pods get if the spec has none, unless it would keep them from starting.
type Default string

const (
	// DefaultPriority is PriorityClass.
	DefaultPriority Default = "priority"
	// DefaultRequests are the requests of the etcd container.
	DefaultRequests Default = "requests"
)

// AllDefaults lists every Default.
var AllDefaults = []Default{DefaultPriority, DefaultRequests}

// PriorityClass is installed from manifests/protection. Its pods preempt no others.
const PriorityClass = "quorate-etcd"

// DefaultsAnnotation lists the defaults of a pod template, because the spec may set the same values.
const DefaultsAnnotation = "quorate.dev/defaults"

var defaultRequests = corev1.ResourceList{
	corev1.ResourceCPU: resource.MustParse("100m"), corev1.ResourceMemory: resource.MustParse("256Mi"),
}

// ApplicableDefaults returns the defaults that the spec leaves room for, the more important one first.
func ApplicableDefaults(n Names) (out []Default) {
	s := n.podSettings()
	if s.PriorityClassName == "" {
		out = append(out, DefaultPriority)
	}
	if len(etcdResources(s, defaultRequests).Requests) > len(etcdResources(s, nil).Requests) {
		out = append(out, DefaultRequests)
	}
	return out
}

// Condition returns the type of the Etcd's condition that is True while the default is omitted.
func (d Default) Condition() string {
	if d == DefaultPriority {
		return v1alpha1.ConditionPriorityOmitted
	}
	return v1alpha1.ConditionRequestsOmitted
}

// IsIn reports whether the pod or the template with these annotations has the default.
func (d Default) IsIn(annotations map[string]string) bool {
	return slices.Contains(strings.Split(annotations[DefaultsAnnotation], ","), string(d))
}

func addDefaults(t *corev1.PodTemplateSpec, p Params) {
	if len(p.Defaults) > 0 {
		t.Annotations[DefaultsAnnotation] = strings.Join(Strings(p.Defaults), ",")
	}
	if slices.Contains(p.Defaults, DefaultPriority) {
		t.Spec.PriorityClassName = PriorityClass
	}
}
