package suite

import (
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/runtime/schema"

	"github.com/quorate/quorate/api/v1alpha1"
)

// apiService is built in, but client-go does not have its type.
var apiService = schema.GroupVersionKind{Group: "apiregistration.k8s.io", Version: "v1", Kind: "APIService"}

const notAManifest = "this is not a Kubernetes manifest: it needs apiVersion and kind"

// resolve returns the kind of a manifest, or an error if a cluster would not serve it. A kind of an
// unknown group has no schema.
func (l *library) resolve(m manifest) (*kind, error) {
	version, err := schema.ParseGroupVersion(m.apiVersion())
	if err != nil || version.Version == "" || m.kind() == "" {
		return nil, m.errorf(nil, notAManifest)
	}
	gvk := version.WithKind(m.kind())
	k, err := l.kindOf(version, gvk.Kind)
	if err != nil || k != nil && k.name == gvk.Kind && k.served {
		return k, err
	}
	var elsewhere []string
	for _, other := range l.servedKinds() {
		if other.Kind == gvk.Kind && (other.Group == gvk.Group || isBuiltInGroup(gvk.Group)) {
			elsewhere = append(elsewhere, other.GroupVersion().String())
		}
	}
	slices.Sort(elsewhere)
	switch {
	case gvk == apiService || !l.knowsGroup(gvk.Group):
		k = guessKind(gvk, l.namedResources(gvk.Group))
		k.namespaced = gvk != apiService
		return k, nil
	case len(elsewhere) > 0:
		return nil, m.errorf([]string{"apiVersion"}, "apiVersion: %s is not served in %s; use %s", gvk.Kind, version, strings.Join(slices.Compact(elsewhere), " or "))
	case gvk.Group == v1alpha1.Group:
		return nil, m.errorf([]string{"kind"}, "kind: Quorate has no kind %s in %s", gvk.Kind, version)
	case isBuiltInGroup(gvk.Group):
		return nil, m.errorf([]string{"kind"}, "kind: Kubernetes has no kind %s in %s", gvk.Kind, version)
	}
	return nil, m.errorf([]string{"kind"}, "kind: no CRD of the group %s serves the kind %s; correct the name, or add its CRD", gvk.Group, gvk.Kind)
}

// knowsGroup reports whether Kubernetes, Quorate or a CRD among the manifests defines an API group.
func (l *library) knowsGroup(group string) bool {
	return group == v1alpha1.Group || isBuiltInGroup(group) ||
		slices.ContainsFunc(l.all(crdKind), func(m manifest) bool { return m.field("spec", "group").Value == group })
}

type servedKind struct {
	schema.GroupVersionKind
	resource string
}

// servedKinds lists each version of each known kind.
func (l *library) servedKinds() []servedKind {
	if l.served != nil {
		return l.served
	}
	l.served = []servedKind{{apiService, "apiservices"}}
	for _, k := range knownBuiltIns() {
		if k.served {
			l.served = append(l.served, servedKind{k.builtIn.Kind, k.resource.Resource})
		}
	}
	crds, _ := quorateCRDs() // kindOf reports the error.
	crds = slices.Clone(crds)
	for _, m := range l.all(crdKind) {
		if crd, problem := decodeCRD(m.file, m.node); problem == nil {
			crds = append(crds, crd)
		}
	}
	for _, crd := range crds {
		for _, v := range crd.Spec.Versions {
			if v.Served {
				l.served = append(l.served, servedKind{schema.GroupVersionKind{Group: crd.Spec.Group, Version: v.Name, Kind: crd.Spec.Names.Kind}, crd.Spec.Names.Plural})
			}
		}
	}
	return l.served
}

func (l *library) versionsOf(resource schema.GroupResource) (versions []string) {
	for _, k := range l.servedKinds() {
		if k.Group == resource.Group && k.resource == resource.Resource {
			versions = append(versions, k.Version)
		}
	}
	return versions
}

// namedResources returns the resources of a group that the policies name.
func (l *library) namedResources(group string) (names []string) {
	for _, m := range l.all(policyKind) {
		for _, node := range m.field("spec", "matchConstraints", "resourceRules").Content {
			rule := manifest{m.file, node}
			if groups := rule.values("apiGroups"); slices.Contains(groups, group) || slices.Contains(groups, "*") {
				for _, resource := range rule.values("resources") {
					name, _, _ := strings.Cut(resource, "/")
					names = append(names, name)
				}
			}
		}
	}
	return names
}

// guessKind stands in for a kind whose CRD is not known. Of the plurals that the kind could have,
// it prefers one that is named, so that the object does not escape a policy.
func guessKind(gvk schema.GroupVersionKind, named []string) *kind {
	name := strings.ToLower(gvk.Kind)
	plurals := []string{name + "s", name + "es", strings.TrimSuffix(name, "y") + "ies", name}
	likely := 0
	if hasAnySuffix(name, "s", "x", "ch", "sh") {
		likely = 1
	} else if hasAnySuffix(name, "y") && !hasAnySuffix(name, "ay", "ey", "oy", "uy") {
		likely = 2
	}
	if i := slices.IndexFunc(plurals, func(p string) bool { return slices.Contains(named, p) }); i >= 0 && !slices.Contains(named, plurals[likely]) {
		likely = i
	}
	return &kind{apiVersion: gvk.GroupVersion().String(), name: gvk.Kind, resource: gvk.GroupVersion().WithResource(plurals[likely]), namespaced: true}
}

func hasAnySuffix(name string, suffixes ...string) bool {
	return slices.ContainsFunc(suffixes, func(suffix string) bool { return strings.HasSuffix(name, suffix) })
}

// anyVersionOf returns a served version of a manifest's kind, or nil.
func (l *library) anyVersionOf(m manifest) *kind {
	for _, served := range l.servedKinds() {
		if served.Kind == m.kind() && served.Group == m.group() {
			k, _ := l.kindOf(served.GroupVersion(), served.Kind) // The new manifest reports the error.
			return k
		}
	}
	return nil
}
