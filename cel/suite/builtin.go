package suite

import (
	"path"
	"strings"

	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/client-go/kubernetes/scheme"

	"github.com/quorate/quorate/cel"
)

// builtInKinds returns the built-in kinds by resource. They get no defaults, because only the API
// server has that code.
func builtInKinds() map[string]*kind {
	kinds := map[string]*kind{}
	for resource, b := range cel.BuiltIns() {
		k := &kind{
			apiVersion: b.Kind.GroupVersion().String(), name: b.Kind.Kind, resource: b.Kind.GroupVersion().WithResource(path.Base(resource)),
			namespaced: !b.ClusterScoped, hasStatus: true, builtIn: &b,
		}
		if b.HasScale {
			k.replicasPath = []string{"spec", "replicas"}
		}
		kinds[resource] = k
	}
	return kinds
}

// checkBuiltIn finds unknown fields and values of the wrong type, by decoding the object.
func checkBuiltIn(b *cel.BuiltIn, object map[string]any) []fault {
	typed, err := scheme.Scheme.New(b.Kind)
	if err == nil {
		err = runtime.DefaultUnstructuredConverter.FromUnstructuredWithValidation(object, typed, true)
	}
	return decodeFaults(err)
}

// decodeFaults converts the error of a strict decoding.
func decodeFaults(err error) []fault {
	if err == nil {
		return nil
	}
	unknown, ok := runtime.AsStrictDecodingError(err)
	if !ok {
		return []fault{{problem: err.Error()}}
	}
	var faults []fault
	for _, e := range unknown.Errors() {
		name := strings.Trim(strings.TrimPrefix(e.Error(), "unknown field "), `"`)
		faults = append(faults, fault{splitPath(name), e.Error()})
	}
	return faults
}

// needsCRDs reports whether a rule judges or reads a custom resource.
func needsCRDs(c *cel.Catalogue) bool {
	builtIns := cel.BuiltIns()
	for _, r := range c.Rules {
		resources := []string{r.AppliesTo()[0]}
		for _, read := range r.Live {
			resources = append(resources, read.Resource)
		}
		for _, resource := range resources {
			if _, ok := builtIns[resource]; !ok {
				return true
			}
		}
	}
	return false
}
