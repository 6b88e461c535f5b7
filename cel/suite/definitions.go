package suite

import (
	"errors"
	"slices"
	"strings"

	admissionv1 "k8s.io/api/admissionregistration/v1"
	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"github.com/quorate/quorate/cel"
)

// definitionFaults validates the kinds that define rules. An invalid one would enforce nothing.
func (k *kind) definitionFaults(object map[string]any) []fault {
	if k.builtIn == nil || !slices.Contains([]string{crdKind, policyKind, bindingKind}, k.name) {
		return nil
	}
	typed := k.newTyped()
	_ = viaJSON(object, typed) // admit has decoded it before.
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

// read returns a manifest as a cluster stores it, but without a namespace if it has none.
func (k *kind) read(m manifest) (map[string]any, []fault, error) {
	written, err := m.object()
	if err != nil {
		return nil, nil, err
	}
	object, faults := k.admit(k.completeIn(written, ""), nil, cel.Main)
	return withNamespaceOf(written, object), faults, nil
}

// withNamespaceOf removes a namespace that was filled in. A parameter without one is found from any namespace.
func withNamespaceOf(written, object map[string]any) map[string]any {
	if namespace, _ := identity(written, nil); namespace == "" {
		metadata, _ := object["metadata"].(map[string]any)
		delete(metadata, "namespace")
	}
	return object
}

// hintFor says how to correct a resource that matches nothing.
func (l *library) hintFor(resource string) string {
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

func (l *library) lacksPolicy(m manifest) bool {
	if m.kind() != bindingKind {
		return false
	}
	_, found := l.find(policyKind, m.field("spec", "policyName").Value)
	return !found
}

// matchesNothing reports whether no cluster has a resource in any of these groups and versions.
func (l *library) matchesNothing(groups, versions []string, resource string) bool {
	if resource != strings.ToLower(resource) {
		return true
	}
	return resource != "*" && resource != "bindings" && !slices.ContainsFunc(groups, func(group string) bool {
		return group == "*" || !l.knowsGroup(group) || slices.ContainsFunc(l.versionsOf(schema.GroupResource{Group: group, Resource: resource}), func(version string) bool {
			return slices.Contains(versions, version) || slices.Contains(versions, "*")
		})
	})
}

// readByPolicy returns the Namespaces and the parameters among the manifests, as a cluster stores them.
func (l *library) readByPolicy(manifests []manifest, params *admissionv1.ParamKind) (objects []map[string]any, err error) {
	for _, m := range manifests {
		if !m.is("v1", "Namespace") && (params == nil || !m.is(params.APIVersion, params.Kind)) {
			continue
		}
		k, problem := l.resolve(m)
		if problem == nil {
			var object map[string]any
			var faults []fault
			object, faults, problem = k.read(m)
			objects, err = append(objects, object), errors.Join(err, m.faultsOf(faults))
		}
		err = errors.Join(err, problem)
	}
	return objects, err
}
