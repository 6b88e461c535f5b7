package suite

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apiextensions-apiserver/pkg/apis/apiextensions"
	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	"k8s.io/apiextensions-apiserver/pkg/apiserver/schema"
	"k8s.io/apiextensions-apiserver/pkg/apiserver/schema/defaulting"
	"k8s.io/apiextensions-apiserver/pkg/apiserver/validation"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	runtimeschema "k8s.io/apimachinery/pkg/runtime/schema"

	"github.com/quorate/quorate/cel"
	"github.com/quorate/quorate/cel/apiserver"
	"github.com/quorate/quorate/cel/resources"
)

// kind is what the suite knows of a resource: enough to treat its objects the way
// an API server does before it judges them.
type kind struct {
	apiVersion, name string
	resource         runtimeschema.GroupVersionResource
	namespaced       bool
	hasStatus        bool
	replicasPath     []string // empty: no scale subresource
	structural       *schema.Structural
	validator        validation.SchemaValidator
	// builtIn is set for a kind that has a Go type in place of structural and validator. A kind
	// whose CRD is not known has none of them.
	builtIn *resources.BuiltIn
	// served is false for a version that a CRD has switched off, or that Kubernetes has removed.
	served   bool
	crd      *apiextensionsv1.CustomResourceDefinition
	crdLayer func() (apiserver.Layered, error)
}

// ErrNoSchema says that no CRD defines a rule's resource.
var ErrNoSchema = errors.New("no CRD defines the resource")

func kindsOf(group string, crds []*apiextensionsv1.CustomResourceDefinition) (map[string]*kind, error) {
	kinds := builtInKinds()
	for _, crd := range crds {
		if crd.Spec.Group != group {
			continue
		}
		k, err := newKind(crd)
		if err != nil {
			return nil, fmt.Errorf("read CRD %s: %w", crd.Name, err)
		}
		kinds[crd.Spec.Names.Plural] = k
	}
	return kinds, nil
}

func newKind(crd *apiextensionsv1.CustomResourceDefinition) (*kind, error) {
	at := slices.IndexFunc(crd.Spec.Versions, func(v apiextensionsv1.CustomResourceDefinitionVersion) bool { return v.Storage })
	if at < 0 || crd.Spec.Versions[at].Schema == nil || crd.Spec.Versions[at].Schema.OpenAPIV3Schema == nil {
		return nil, fmt.Errorf("%w: %s has no storage version with schema.openAPIV3Schema", ErrNoSchema, crd.Name)
	}
	v := crd.Spec.Versions[at]
	k := &kind{
		apiVersion: crd.Spec.Group + "/" + v.Name, name: crd.Spec.Names.Kind,
		resource:   runtimeschema.GroupVersionResource{Group: crd.Spec.Group, Version: v.Name, Resource: crd.Spec.Names.Plural},
		namespaced: crd.Spec.Scope == apiextensionsv1.NamespaceScoped, served: v.Served, crd: crd,
		crdLayer: sync.OnceValues(func() (apiserver.Layered, error) {
			return apiserver.NewCRDLayer(&cel.Catalogue{}, []*apiextensionsv1.CustomResourceDefinition{crd})
		}),
	}
	if sub := v.Subresources; sub != nil {
		k.hasStatus = sub.Status != nil
		if sub.Scale != nil {
			k.replicasPath = splitPath(strings.TrimPrefix(sub.Scale.SpecReplicasPath, "."))
		}
	}
	internal := &apiextensions.JSONSchemaProps{}
	err := apiextensionsv1.Convert_v1_JSONSchemaProps_To_apiextensions_JSONSchemaProps(v.Schema.OpenAPIV3Schema, internal, nil)
	if err != nil {
		return nil, fmt.Errorf("convert the schema: %w", err)
	}
	if k.structural, err = schema.NewStructural(internal); err != nil {
		return nil, fmt.Errorf("read the schema: %w", err)
	}
	k.validator, _, err = validation.NewSchemaValidator(internal)
	return k, err
}

// complete gives a copy of the object with what an API server adds: type, name,
// namespace and, unless raw, the schema's defaults.
func (k *kind) complete(object map[string]any, name string, raw bool) map[string]any {
	if object == nil {
		return nil
	}
	object = runtime.DeepCopyJSON(object)
	setMissing(object, "apiVersion", k.apiVersion)
	setMissing(object, "kind", k.name)
	if _, ok := object["metadata"]; !ok {
		object["metadata"] = map[string]any{}
	}
	if metadata, ok := object["metadata"].(map[string]any); ok {
		if _, generated := metadata["generateName"]; !generated {
			setMissing(metadata, "name", name)
		}
		if k.namespaced {
			setMissing(metadata, "namespace", "default")
		}
	}
	if !raw && k.structural != nil {
		defaulting.PruneNonNullableNullsWithoutDefaults(object, k.structural)
		defaulting.Default(object, k.structural)
	}
	return object
}

func setMissing(object map[string]any, field, value string) {
	if _, ok := object[field]; !ok {
		object[field] = value
	}
}

// completeIn is complete for a manifest that is applied to a namespace. The API server ignores the
// namespace of a cluster-scoped object.
func (k *kind) completeIn(written map[string]any, namespace string) map[string]any {
	object := k.complete(written, "", false)
	metadata, ok := object["metadata"].(map[string]any)
	own, _, _ := unstructured.NestedFieldNoCopy(written, "metadata", "namespace")
	if _, isText := own.(string); isText && !k.namespaced {
		delete(metadata, "namespace")
	} else if ok && k.namespaced && (own == nil || own == "") {
		metadata["namespace"] = cmp.Or(namespace, corev1.NamespaceDefault)
	}
	return object
}

// judgeByCRD evaluates the x-kubernetes-validations of the kind's CRD, with the API server's validator.
func (k *kind) judgeByCRD(ctx context.Context, r *cel.Request) cel.Verdict {
	if k.crd == nil {
		return cel.VerdictOf(nil)
	}
	layer, err := k.crdLayer()
	if err != nil {
		return cel.VerdictOf([]cel.Finding{{Rule: cel.EngineRule, Outcome: cel.RuleError, Message: err.Error()}})
	}
	return layer.Judge(ctx, r)
}
