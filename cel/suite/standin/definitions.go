package standin

import (
	"errors"
	"slices"
	"strings"

	admissionv1 "k8s.io/api/admissionregistration/v1"
	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"github.com/quorate/quorate/cel"
	"github.com/quorate/quorate/cel/suite/manifestfile"
)

// definitionFaults validates the kinds that define rules. An invalid one would enforce nothing.
func (k *Kind) definitionFaults(object map[string]any) []manifestfile.Fault {
	if k.BuiltIn == nil || !slices.Contains([]string{CRDKind, PolicyKind, BindingKind}, k.Name) {
		return nil
	}
	typed := k.newTyped()
	_ = manifestfile.ViaJSON(object, typed) // admit has decoded it before.
	switch typed := typed.(type) {
	case *apiextensionsv1.CustomResourceDefinition:
		return crdFaults(typed)
	case *admissionv1.ValidatingAdmissionPolicy:
		return policyFaults(typed)
	case *admissionv1.ValidatingAdmissionPolicyBinding:
		return bindingFaults(typed)
	}
	return nil
}

// Read returns a manifest as a cluster stores it, but without a namespace if it has none.
func (k *Kind) Read(m manifestfile.Manifest) (map[string]any, []manifestfile.Fault, error) {
	written, err := m.Object()
	if err != nil {
		return nil, nil, err
	}
	object, faults := k.Admit(k.CompleteIn(written, ""), nil, cel.Main)
	return WithNamespaceOf(written, object), faults, nil
}

// WithNamespaceOf removes a namespace that was filled in. A parameter without one is found from any namespace.
func WithNamespaceOf(written, object map[string]any) map[string]any {
	if namespace, _ := Identity(written, nil); namespace == "" {
		metadata, _ := object["metadata"].(map[string]any)
		delete(metadata, "namespace")
	}
	return object
}

// HintFor says how to correct a resource that matches nothing.
func (l *Library) HintFor(resource string) string {
	var versions []string
	for _, k := range l.servedKinds() {
		if k.resource == resource {
			versions = append(versions, k.GroupVersion().String())
		}
	}
	if slices.Sort(versions); len(versions) > 0 {
		return "it is served in " + strings.Join(slices.Compact(versions), " and ")
	}
	return "a resource is a plural in lowercase, such as deployments"
}

func (l *Library) LacksPolicy(m manifestfile.Manifest) bool {
	if m.Kind() != BindingKind {
		return false
	}
	_, found := l.Find(PolicyKind, m.Field("spec", "policyName").Value)
	return !found
}

// MatchesNothing reports whether no cluster has a resource in any of these groups and versions.
func (l *Library) MatchesNothing(groups, versions []string, resource string) bool {
	if resource != strings.ToLower(resource) {
		return true
	}
	return resource != "*" && resource != "bindings" && !slices.ContainsFunc(groups, func(group string) bool {
		return group == "*" || !l.knowsGroup(group) || slices.ContainsFunc(l.VersionsOf(schema.GroupResource{Group: group, Resource: resource}), func(version string) bool {
			return slices.Contains(versions, version) || slices.Contains(versions, "*")
		})
	})
}

// ReadByPolicy returns the Namespaces and the parameters among the manifests, as a cluster stores them.
func (l *Library) ReadByPolicy(manifests []manifestfile.Manifest, params *admissionv1.ParamKind) (objects []map[string]any, err error) {
	for _, m := range manifests {
		if !m.Is("v1", "Namespace") && (params == nil || !m.Is(params.APIVersion, params.Kind)) {
			continue
		}
		k, problem := l.Resolve(m)
		if problem == nil {
			var object map[string]any
			var faults []manifestfile.Fault
			object, faults, problem = k.Read(m)
			objects, err = append(objects, object), errors.Join(err, m.FaultsOf(faults))
		}
		err = errors.Join(err, problem)
	}
	return objects, err
}
