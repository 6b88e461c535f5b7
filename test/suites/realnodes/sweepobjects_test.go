//go:build linux

package realnodes

import (
	"maps"
	"path"
	"slices"
	"strings"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/client-go/discovery"
	"k8s.io/client-go/dynamic"

	"github.com/quorate/quorate/test/harness/realnode"
)

// apiResource is a resource of the API server's discovery.
type apiResource struct {
	schema.GroupVersionResource
	// verbs has the mutating verbs by subresource. Those of the object itself are under "".
	verbs map[string][]string
}

// discoverResources returns the resources that can be listed.
func discoverResources(t *testing.T) (resources []apiResource) {
	d, err := discovery.NewDiscoveryClientForConfig(shared.Config)
	must(t, err)
	groups, err := d.ServerGroups()
	must(t, err)
	for _, group := range groups.Groups {
		list, err := d.ServerResourcesForGroupVersion(group.PreferredVersion.GroupVersion)
		must(t, err)
		for _, r := range list.APIResources {
			if slices.Contains(r.Verbs, "list") {
				gvr := schema.GroupVersionResource{Group: group.Name, Version: group.PreferredVersion.Version, Resource: r.Name}
				resources = append(resources, apiResource{gvr, mutatingVerbs(list, r.Name)})
			}
		}
	}
	return resources
}

func mutatingVerbs(list *metav1.APIResourceList, plural string) map[string][]string {
	verbs := map[string][]string{}
	for _, r := range list.APIResources {
		resource, subresource, _ := strings.Cut(r.Name, "/")
		for _, verb := range r.Verbs {
			// The creation of another object does nothing to one that exists.
			isHarmless := slices.Contains([]string{"get", "list", "watch"}, verb) || verb == "create" && subresource == ""
			if resource == plural && !isHarmless {
				verbs[subresource] = append(verbs[subresource], verb)
			}
		}
	}
	return verbs
}

// apiObject is an object as it was listed.
type apiObject struct {
	*unstructured.Unstructured
	resource apiResource
}

func (o apiObject) String() string {
	return path.Join(o.resource.GroupResource().String(), o.GetName())
}

func (o apiObject) client() dynamic.ResourceInterface {
	return dynamic.NewForConfigOrDie(shared.Config).Resource(o.resource.GroupVersionResource).Namespace(o.GetNamespace())
}

// objectsOf returns all that an Etcd has or depends on. It lists every resource, so that it also finds what a later release adds.
func objectsOf(t *testing.T, e realnode.Etcd) []apiObject {
	var found, others []apiObject
	for _, resource := range discoverResources(t) {
		list, err := dynamic.NewForConfigOrDie(shared.Config).Resource(resource.GroupVersionResource).List(t.Context(), metav1.ListOptions{})
		must(t, err)
		for i := range list.Items {
			if o := (apiObject{&list.Items[i], resource}); o.namesEtcd(e) {
				found = append(found, o)
			} else {
				others = append(others, o)
			}
		}
	}
	for i := 0; i < len(found); i++ {
		others = slices.DeleteFunc(others, func(other apiObject) bool {
			isRelated := found[i].owns(other) || found[i].needs(other)
			if isRelated {
				found = append(found, other)
			}
			return isRelated
		})
	}
	return found
}

// namesEtcd reports whether the object is the Etcd, has its label, or is one of its backups or operations.
func (o apiObject) namesEtcd(e realnode.Etcd) bool {
	reference, _, _ := unstructured.NestedString(o.Object, "spec", "etcdRef", "name")
	return o.GetNamespace() == e.Namespace &&
		(strings.HasSuffix(o.GetKind(), "Etcd") && o.GetName() == e.Name || o.GetLabels()["app.kubernetes.io/instance"] == e.Name || reference == e.Name)
}

func (o apiObject) owns(other apiObject) bool {
	return slices.ContainsFunc(other.GetOwnerReferences(), func(owner metav1.OwnerReference) bool { return owner.UID == o.GetUID() })
}

// needs reports whether the other object is the object's namespace or CRD, or is named in its spec.
func (o apiObject) needs(other apiObject) bool {
	switch {
	case other.GetKind() == "Namespace":
		return other.GetName() == o.GetNamespace()
	case other.GetKind() == "CustomResourceDefinition":
		return other.GetName() == o.resource.GroupResource().String()
	case other.GetNamespace() == "":
		// A plain "name" also names containers and ports, so it could match an object of another test.
		return hasValue(o.Object["spec"], other.GetName(), func(key string) bool { return strings.HasSuffix(key, "Name") || key == "clusterIP" })
	}
	return other.GetNamespace() == o.GetNamespace() && hasValue(o.Object["spec"], other.GetName(), func(string) bool { return true })
}

// hasValue reports whether a field at any depth has the value, under a key that counts.
func hasValue(tree any, value string, counts func(key string) bool) bool {
	children, _ := tree.([]any)
	if fields, isMap := tree.(map[string]any); isMap {
		for key, field := range fields {
			if field == value && counts(key) {
				return true
			}
		}
		children = slices.Collect(maps.Values(fields))
	}
	return slices.ContainsFunc(children, func(child any) bool { return hasValue(child, value, counts) })
}
