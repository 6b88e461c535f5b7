package suite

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
func builtInKinds() map[string]*kind {
	kinds := map[string]*kind{}
	for resource, b := range resources.BuiltIns() {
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

// knownBuiltIns are the kinds that a manifest can have without a CRD.
var knownBuiltIns = sync.OnceValue(func() []*kind {
	crd := apiextensionsv1.SchemeGroupVersion.WithKind(crdKind)
	all := append(slices.Collect(maps.Values(builtInKinds())), &kind{
		apiVersion: crd.GroupVersion().String(), name: crdKind, resource: crd.GroupVersion().WithResource("customresourcedefinitions"),
		hasStatus: true, builtIn: &resources.BuiltIn{Kind: crd, ClusterScoped: true},
	})
	for _, k := range all {
		k.served = !k.isRemoved()
	}
	return all
})

// isRemoved reports whether no supported Kubernetes serves this version. client-go keeps the types.
func (k *kind) isRemoved() bool {
	if lifecycle, ok := k.newTyped().(interface{ APILifecycleRemoved() (major, minor int) }); ok {
		_, minor := lifecycle.APILifecycleRemoved()
		return minor <= slices.Min(cel.SupportedMinors)
	}
	return isPrerelease(k.resource.Version) && scheme.Scheme.Recognizes(k.builtIn.Kind.GroupKind().WithVersion("v1"))
}

func isPrerelease(version string) bool {
	return strings.Contains(version, "alpha") || strings.Contains(version, "beta")
}

// isBuiltInGroup is also true for a misspelt group without a dot, which no CRD can have.
func isBuiltInGroup(group string) bool {
	return !strings.Contains(group, ".") || scheme.Scheme.IsGroupRegistered(group) || group == apiextensionsv1.GroupName || group == apiService.Group
}

// newTyped returns an empty object of a built-in kind.
func (k *kind) newTyped() runtime.Object {
	if k.name == crdKind {
		return &apiextensionsv1.CustomResourceDefinition{}
	}
	typed, _ := scheme.Scheme.New(k.builtIn.Kind) // The kind is from this scheme.
	return typed
}

// nameValidator returns the rule for the names of the kind's objects.
func (k *kind) nameValidator() apivalidation.ValidateNameFunc {
	switch {
	case k.structural != nil:
	case k.builtIn == nil, k.resource.Group == rbacv1.GroupName, k.resource.Group == certificatesv1.GroupName,
		slices.Contains([]string{"CSIDriver", "Event", "IPAddress", "LeaseCandidate", "PodDisruptionBudget", "StorageVersion"}, k.name):
		return func(name string, isPrefix bool) []string {
			if isPrefix {
				return content.IsPathSegmentPrefix(name)
			}
			return content.IsPathSegmentName(name)
		}
	case slices.Contains([]string{"Namespace", "Service", "StatefulSet"}, k.name):
		return apivalidation.NameIsDNSLabel
	}
	return apivalidation.NameIsDNSSubdomain
}
