package standin

import (
	"maps"
	"path"
	"slices"
	"strings"
	"sync"

	certificatesv1 "k8s.io/api/certificates/v1"
	rbacv1 "k8s.io/api/rbac/v1"
	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	"k8s.io/apimachinery/pkg/api/validate/content"
	apivalidation "k8s.io/apimachinery/pkg/api/validation"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/client-go/kubernetes/scheme"

	"github.com/quorate/quorate/cel"
	"github.com/quorate/quorate/cel/resources"
)

// builtInKinds returns the built-in kinds by resource. They get no defaults, because only the API
// server has that code.
func builtInKinds() map[string]*Kind {
	kinds := map[string]*Kind{}
	for resource, b := range resources.BuiltIns() {
		k := &Kind{
			APIVersion: b.Kind.GroupVersion().String(), Name: b.Kind.Kind, Resource: b.Kind.GroupVersion().WithResource(path.Base(resource)),
			Namespaced: !b.ClusterScoped, HasStatus: true, BuiltIn: &b,
		}
		if b.HasScale {
			k.ReplicasPath = []string{"spec", "replicas"}
		}
		kinds[resource] = k
	}
	return kinds
}

// KnownBuiltIns are the kinds that a manifest can have without a CRD.
var KnownBuiltIns = sync.OnceValue(func() []*Kind {
	crd := apiextensionsv1.SchemeGroupVersion.WithKind(CRDKind)
	all := append(slices.Collect(maps.Values(builtInKinds())), &Kind{
		APIVersion: crd.GroupVersion().String(), Name: CRDKind, Resource: crd.GroupVersion().WithResource("customresourcedefinitions"),
		HasStatus: true, BuiltIn: &resources.BuiltIn{Kind: crd, ClusterScoped: true},
	})
	for _, k := range all {
		k.Served = !k.isRemoved()
	}
	return all
})

// isRemoved reports whether no supported Kubernetes serves this version. client-go keeps the types.
func (k *Kind) isRemoved() bool {
	if lifecycle, ok := k.newTyped().(interface{ APILifecycleRemoved() (major, minor int) }); ok {
		_, minor := lifecycle.APILifecycleRemoved()
		return minor <= slices.Min(cel.SupportedMinors)
	}
	return IsPrerelease(k.Resource.Version) && scheme.Scheme.Recognizes(k.BuiltIn.Kind.GroupKind().WithVersion("v1"))
}

func IsPrerelease(version string) bool {
	return strings.Contains(version, "alpha") || strings.Contains(version, "beta")
}

// isBuiltInGroup is also true for a misspelt group without a dot, which no CRD can have.
func isBuiltInGroup(group string) bool {
	return !strings.Contains(group, ".") || scheme.Scheme.IsGroupRegistered(group) || group == apiextensionsv1.GroupName || group == APIService.Group
}

// newTyped returns an empty object of a built-in kind.
func (k *Kind) newTyped() runtime.Object {
	if k.Name == CRDKind {
		return &apiextensionsv1.CustomResourceDefinition{}
	}
	typed, _ := scheme.Scheme.New(k.BuiltIn.Kind) // The kind is from this scheme.
	return typed
}

// nameValidator returns the rule for the names of the kind's objects.
func (k *Kind) nameValidator() apivalidation.ValidateNameFunc {
	switch {
	case k.Structural != nil:
	case k.BuiltIn == nil, k.Resource.Group == rbacv1.GroupName, k.Resource.Group == certificatesv1.GroupName,
		slices.Contains([]string{"CSIDriver", "Event", "IPAddress", "LeaseCandidate", "PodDisruptionBudget", "StorageVersion"}, k.Name):
		return func(name string, isPrefix bool) []string {
			if isPrefix {
				return content.IsPathSegmentPrefix(name)
			}
			return content.IsPathSegmentName(name)
		}
	case slices.Contains([]string{"Namespace", "Service", "StatefulSet"}, k.Name):
		return apivalidation.NameIsDNSLabel
	}
	return apivalidation.NameIsDNSSubdomain
}
