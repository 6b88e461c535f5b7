package webhooks

import (
	"errors"
	"fmt"
	"maps"
	"strings"

	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/cel"
	"github.com/quorate/quorate/cel/resources"
)

// ErrUnusableCRD marks a definition that the gate cannot work with.
var ErrUnusableCRD = errors.New("unusable CRD")

// resource is what the gate must know of a kind to recognise its objects.
type resource struct {
	kind schema.GroupVersionKind
	// status and scale tell whether the subresource is served.
	status, scale bool
	// replicas is the field behind the scale subresource.
	replicas []string
	// builtIn is the name that rules have for a built-in resource.
	builtIn string
	// isRule is set for AdmissionRule.
	isRule          bool
	isClusterScoped bool
}

// Resources are the kinds that the gate judges.
type Resources map[schema.GroupResource]resource

// ResourcesOf reads the kinds from their definitions, so that nothing about
// them is written down twice. Only the storage version is judged: the webhook
// configuration's matchPolicy Equivalent has the API server convert to it.
func ResourcesOf(crds []*apiextensionsv1.CustomResourceDefinition) (Resources, error) {
	known := Resources{}
	for _, crd := range crds {
		r, err := resourceOf(crd)
		if err != nil {
			return nil, fmt.Errorf("read %s: %w", crd.Name, err)
		}
		known[schema.GroupResource{Group: crd.Spec.Group, Resource: crd.Spec.Names.Plural}] = r
	}
	return known, nil
}

// WithBuiltIns returns a copy that also has the built-in resources that the catalogue's rules judge.
func (known Resources) WithBuiltIns(c *cel.Catalogue) Resources {
	all, builtIns := Resources{}, resources.BuiltIns()
	maps.Copy(all, known)
	for _, r := range c.Rules {
		for _, name := range r.AppliesTo() {
			if b, ok := builtIns[name]; ok {
				all[resources.Resolve(name, schema.GroupVersion{}).GroupResource()] = resource{
					kind: b.Kind, scale: b.HasScale, replicas: []string{"spec", "replicas"}, builtIn: name, isClusterScoped: b.ClusterScoped,
				}
			}
		}
	}
	return all
}

func resourceOf(crd *apiextensionsv1.CustomResourceDefinition) (resource, error) {
	if crd.Spec.Scope != apiextensionsv1.NamespaceScoped && !definesRules(crd) {
		return resource{}, fmt.Errorf("%w: scope %q is not Namespaced", ErrUnusableCRD, crd.Spec.Scope)
	}
	for _, v := range crd.Spec.Versions {
		if v.Storage {
			return versionOf(crd, v)
		}
	}
	return resource{}, fmt.Errorf("%w: no storage version", ErrUnusableCRD)
}

func definesRules(crd *apiextensionsv1.CustomResourceDefinition) bool {
	return crd.Spec.Group == v1alpha1.Group && crd.Spec.Names.Plural == v1alpha1.ResourceAdmissionRules
}

func versionOf(crd *apiextensionsv1.CustomResourceDefinition, v apiextensionsv1.CustomResourceDefinitionVersion) (resource, error) {
	r := resource{kind: schema.GroupVersionKind{Group: crd.Spec.Group, Version: v.Name, Kind: crd.Spec.Names.Kind}, isRule: definesRules(crd)}
	r.isClusterScoped = r.isRule
	if v.Subresources == nil {
		return r, nil
	}
	r.status = v.Subresources.Status != nil
	if s := v.Subresources.Scale; s != nil {
		path := strings.Split(strings.TrimPrefix(s.SpecReplicasPath, "."), ".")
		if len(path) < 2 || path[0] != "spec" {
			return r, fmt.Errorf("%w: scale path %q is not within .spec", ErrUnusableCRD, s.SpecReplicasPath)
		}
		r.scale, r.replicas = true, path
	}
	return r, nil
}

// serves reports whether the kind has the subresource.
func (r resource) serves(subresource string) bool {
	switch subresource {
	case cel.Main:
		return true
	case cel.Status:
		return r.status || r.builtIn == podResource
	case cel.Scale:
		return r.scale
	case cel.Resize:
		return r.builtIn == podResource
	}
	return false
}
