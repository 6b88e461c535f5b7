package standin

import (
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/runtime/schema"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/cel/suite/manifestfile"
)

// APIService is built in, but client-go does not have its type.
var APIService = schema.GroupVersionKind{Group: "apiregistration.k8s.io", Version: "v1", Kind: "APIService"}

const NotAManifest = "this is not a Kubernetes manifest: it needs apiVersion and kind"

// Resolve returns the kind of a manifest, or an error if a cluster would not serve it. A kind of an
// unknown group has no schema.
func (l *Library) Resolve(m manifestfile.Manifest) (*Kind, error) {
	version, err := schema.ParseGroupVersion(m.APIVersion())
	if err != nil || version.Version == "" || m.Kind() == "" {
		return nil, m.Errorf(nil, NotAManifest)
	}
	gvk := version.WithKind(m.Kind())
	l.index()
	if k, ok := l.guessed[gvk]; ok {
		return k, nil
	}
	k, err := l.KindOf(version, gvk.Kind)
	if err != nil || k != nil && k.Name == gvk.Kind && k.Served {
		return k, err
	}
	if gvk == APIService || !l.knowsGroup(gvk.Group) {
		k = GuessKind(gvk, l.NamedResources(gvk.Group))
		k.Namespaced, l.guessed[gvk] = gvk != APIService, k
		return k, nil
	}
	var elsewhere []string
	for _, other := range l.servedKinds() {
		if other.Kind == gvk.Kind && (other.Group == gvk.Group || isBuiltInGroup(gvk.Group)) {
			elsewhere = append(elsewhere, other.GroupVersion().String())
		}
	}
	slices.Sort(elsewhere)
	switch {
	case len(elsewhere) > 0:
		return nil, m.Errorf([]string{"apiVersion"}, "apiVersion: %s is not served in %s; use %s", gvk.Kind, version, strings.Join(slices.Compact(elsewhere), " or "))
	case gvk.Group == v1alpha1.Group:
		return nil, m.Errorf([]string{"kind"}, "kind: Quorate has no kind %s in %s", gvk.Kind, version)
	case isBuiltInGroup(gvk.Group):
		return nil, m.Errorf([]string{"kind"}, "kind: Kubernetes has no kind %s in %s", gvk.Kind, version)
	}
	return nil, m.Errorf([]string{"kind"}, "kind: no CRD of the group %s serves the kind %s; correct the name, or add its CRD", gvk.Group, gvk.Kind)
}

// knowsGroup reports whether Kubernetes, Quorate or a CRD among the manifests defines an API group.
func (l *Library) knowsGroup(group string) bool {
	return group == v1alpha1.Group || isBuiltInGroup(group) ||
		slices.ContainsFunc(l.All(CRDKind), func(m manifestfile.Manifest) bool { return m.Field("spec", "group").Value == group })
}

type servedKind struct {
	schema.GroupVersionKind
	resource string
}

// servedKinds lists each version of each known kind.
func (l *Library) servedKinds() []servedKind {
	if l.served != nil {
		return l.served
	}
	l.served = []servedKind{{APIService, "apiservices"}}
	for _, k := range KnownBuiltIns() {
		if k.Served {
			l.served = append(l.served, servedKind{k.BuiltIn.Kind, k.Resource.Resource})
		}
	}
	crds, _ := QuorateCRDs() // kindOf reports the error.
	for _, m := range l.All(CRDKind) {
		if crd, problem := DecodeCRD(m.File, m.Node); problem == nil {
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

func (l *Library) VersionsOf(resource schema.GroupResource) (versions []string) {
	for _, k := range l.servedKinds() {
		if k.Group == resource.Group && k.resource == resource.Resource {
			versions = append(versions, k.Version)
		}
	}
	return versions
}

// NamedResources returns the resources of a group that the policies name.
func (l *Library) NamedResources(group string) (names []string) {
	for _, m := range l.All(PolicyKind) {
		for _, node := range m.Field("spec", "matchConstraints", "resourceRules").Content {
			rule := manifestfile.Manifest{File: m.File, Node: node}
			if groups := rule.Values("apiGroups"); slices.Contains(groups, group) || slices.Contains(groups, "*") {
				for _, resource := range rule.Values("resources") {
					name, _, _ := strings.Cut(resource, "/")
					names = append(names, name)
				}
			}
		}
	}
	return names
}

// GuessKind stands in for a kind whose CRD is not known. Of the plurals that the kind could have,
// it prefers one that is named, so that the object does not escape a policy.
func GuessKind(gvk schema.GroupVersionKind, named []string) *Kind {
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
	return &Kind{APIVersion: gvk.GroupVersion().String(), Name: gvk.Kind, Resource: gvk.GroupVersion().WithResource(plurals[likely]), Namespaced: true}
}

func hasAnySuffix(name string, suffixes ...string) bool {
	return slices.ContainsFunc(suffixes, func(suffix string) bool { return strings.HasSuffix(name, suffix) })
}

// AnyVersionOf returns a served version of a manifest's kind, or nil.
func (l *Library) AnyVersionOf(m manifestfile.Manifest) *Kind {
	for _, served := range l.servedKinds() {
		if served.Kind == m.Kind() && served.Group == m.Group() {
			k, _ := l.KindOf(served.GroupVersion(), served.Kind) // The new manifest reports the error.
			return k
		}
	}
	return nil
}
