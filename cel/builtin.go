package cel

import (
	"maps"
	"path"

	"k8s.io/apimachinery/pkg/runtime/schema"
)

// BuiltIn is a namespaced resource of Kubernetes itself. Rules can judge it and read it, although
// it has no CRD.
type BuiltIn struct {
	Kind schema.GroupVersionKind
	// HasScale reports whether the scale subresource is served, for the field spec.replicas.
	HasScale bool
}

var builtIns = map[string]BuiltIn{
	"v1/configmaps":                  {Kind: schema.GroupVersionKind{Version: "v1", Kind: "ConfigMap"}},
	"v1/persistentvolumeclaims":      {Kind: schema.GroupVersionKind{Version: "v1", Kind: "PersistentVolumeClaim"}},
	"v1/pods":                        {Kind: schema.GroupVersionKind{Version: "v1", Kind: "Pod"}},
	"v1/services":                    {Kind: schema.GroupVersionKind{Version: "v1", Kind: "Service"}},
	"apps/v1/statefulsets":           {Kind: schema.GroupVersionKind{Group: "apps", Version: "v1", Kind: "StatefulSet"}, HasScale: true},
	"policy/v1/poddisruptionbudgets": {Kind: schema.GroupVersionKind{Group: "policy", Version: "v1", Kind: "PodDisruptionBudget"}},
}

// BuiltIns returns the built-in resources by the name that rules use: the API version, a slash
// and the plural, such as v1/pods. That name cannot collide with a custom resource's plural.
func BuiltIns() map[string]BuiltIn { return maps.Clone(builtIns) }

// ResolveResource returns the resource that a rule names. A name that is not built in is a plural
// within the given API version.
func ResolveResource(name string, custom schema.GroupVersion) schema.GroupVersionResource {
	if b, ok := builtIns[name]; ok {
		return b.Kind.GroupVersion().WithResource(path.Base(name))
	}
	return custom.WithResource(name)
}

func isBuiltIn(name string) bool {
	_, ok := builtIns[name]
	return ok
}
