package render

import (
	"fmt"
	"testing"

	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/yaml"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/internal/member/seed"
)

func TestDefaultsYieldToTheSpec(t *testing.T) {
	describe := func(spec corev1.PodSpec) string {
		requests := spec.Containers[0].Resources.Requests
		return fmt.Sprint(spec.PriorityClassName, " ", requests.Cpu(), " ", requests.Memory())
	}
	for _, c := range []struct{ pod, defaults, member, seed string }{
		{"{}", "priority,requests", "quorate-etcd 100m 256Mi", "quorate-etcd 10m 32Mi"},
		{"{priorityClassName: own}", "requests", "own 100m 256Mi", "own 10m 32Mi"},
		{"{resources: {requests: {memory: 1Gi}}}", "priority,requests", "quorate-etcd 100m 1Gi", "quorate-etcd 10m 1Gi"},
		{"{resources: {limits: {memory: 64Mi}}}", "priority,requests", "quorate-etcd 100m 0", "quorate-etcd 10m 0"},
		{"{resources: {limits: {cpu: 50m, memory: 2Gi}}}", "priority", "quorate-etcd 0 0", "quorate-etcd 0 0"},
		{"{priorityClassName: own, resources: {requests: {cpu: 0, memory: 0}}}", "", "own 0 0", "own 0 0"},
	} {
		t.Run(c.pod, func(t *testing.T) {
			p := Params{Names: Names{&v1alpha1.Etcd{}}}
			if err := yaml.UnmarshalStrict([]byte(c.pod), &p.Etcd.Spec.Pod); err != nil {
				t.Fatal(err)
			}
			p.Defaults = ApplicableDefaults(p.Names)
			template := podTemplate(p)
			got := [3]string{template.Annotations[DefaultsAnnotation], describe(template.Spec), describe(SeedPod(p, seed.Job{}, "", "").Spec)}
			if want := [3]string{c.defaults, c.member, c.seed}; got != want {
				t.Errorf("the defaults, a member and the seed pod are %q, want %q", got, want)
			}
		})
	}
}
