// Package resources resolves the names by which rules refer to resources. Clients use it without importing the engine.
package resources

import (
	"fmt"
	"path"
	"reflect"
	"strings"
	"sync"

	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/client-go/kubernetes"
	"k8s.io/client-go/kubernetes/scheme"
)

// BuiltIn is a resource of Kubernetes itself. Rules can judge it although it has no CRD,
// and can read a namespaced one.
type BuiltIn struct {
	Kind schema.GroupVersionKind
	// HasScale reports whether the scale subresource is served, for the field spec.replicas.
	HasScale bool
	// ClusterScoped reports whether the objects have no namespace.
	ClusterScoped bool
}

// builtIns reads the resources from the typed clients. The scheme has neither plurals nor scopes,
// but a client's method is named by the plural, and takes a namespace unless the kind has none.
var builtIns = sync.OnceValue(func() map[string]BuiltIn {
	all := map[string]BuiltIn{}
	for group := range reflect.TypeFor[kubernetes.Interface]().Methods() {
		for resource := range group.Type.Out(0).Methods() {
			if kind, ok := kindOfClient(resource.Type); ok {
				_, hasScale := resource.Type.Out(0).MethodByName("GetScale")
				all[kind.GroupVersion().String()+"/"+strings.ToLower(resource.Name)] = BuiltIn{kind, hasScale, resource.Type.NumIn() == 0}
			}
		}
	}
	return all
})

// kindOfClient returns the kind that a method such as CoreV1().Pods returns a client for.
func kindOfClient(method reflect.Type) (kind schema.GroupVersionKind, ok bool) {
	if method.NumOut() != 1 {
		return kind, false
	}
	get, ok := method.Out(0).MethodByName("Get")
	if !ok {
		return kind, false
	}
	object, ok := reflect.New(get.Type.Out(0).Elem()).Interface().(runtime.Object)
	if !ok {
		return kind, false
	}
	kinds, _, err := scheme.Scheme.ObjectKinds(object)
	if err != nil {
		return kind, false
	}
	return kinds[0], true
}

// BuiltIns returns the built-in resources by the name that rules use: the API version, a slash
// and the plural, such as v1/pods. That name cannot collide with a custom resource's plural. The caller must not modify the result.
func BuiltIns() map[string]BuiltIn { return builtIns() }

// Resolve returns the resource that a rule names. A name that is not built in is a plural
// within the given API version.
func Resolve(name string, custom schema.GroupVersion) schema.GroupVersionResource {
	if b, ok := BuiltIns()[name]; ok {
		return b.Kind.GroupVersion().WithResource(path.Base(name))
	}
	return custom.WithResource(name)
}

// IsBuiltIn reports whether a name is one of BuiltIns.
func IsBuiltIn(name string) bool {
	_, ok := BuiltIns()[name]
	return ok
}

// Target is what a rule reads: an object in a namespace, or with an empty name all of them.
type Target struct {
	Resource, Namespace, Name string
	// Selector is a label selector that limits the list.
	Selector string
}

// String names the target in a message.
func (t Target) String() string {
	if t.Name == "" {
		return fmt.Sprintf("the %s in namespace %q", t.Resource, t.Namespace)
	}
	return fmt.Sprintf("%s %q in namespace %q", t.Resource, t.Name, t.Namespace)
}
