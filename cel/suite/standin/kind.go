// Package standin stands in for an API server before admission: it resolves the kind of a manifest, fills in defaults and
// metadata, and validates the object. It evaluates no admission rule.
package standin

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
	"github.com/quorate/quorate/cel/suite/manifestfile"
)

// Kind is what the suite knows of a resource: enough to treat its objects the way
// an API server does before it judges them.
type Kind struct {
	APIVersion, Name string
	Resource         runtimeschema.GroupVersionResource
	Namespaced       bool
	HasStatus        bool
	ReplicasPath     []string // empty: no scale subresource
	Structural       *schema.Structural
	validator        validation.SchemaValidator
	// BuiltIn is set for a kind that has a Go type in place of structural and validator. A kind
	// whose CRD is not known has none of them.
	BuiltIn *resources.BuiltIn
	// Served is false for a version that a CRD has switched off, or that Kubernetes has removed.
	Served bool
	CRD    *apiextensionsv1.CustomResourceDefinition
	// IsEmbedded is true if the CRD is one of this binary's.
	IsEmbedded bool
	crdLayer   func() (apiserver.Layered, error)
}

// ErrNoSchema says that no CRD defines a rule's resource.
var ErrNoSchema = errors.New("no CRD defines the resource")

func KindsOf(group string, crds []*apiextensionsv1.CustomResourceDefinition) (map[string]*Kind, error) {
	kinds := builtInKinds()
	for _, crd := range crds {
		if crd.Spec.Group != group {
			continue
		}
		k, err := NewKind(crd)
		if err != nil {
			return nil, fmt.Errorf("read CRD %s: %w", crd.Name, err)
		}
		kinds[crd.Spec.Names.Plural] = k
	}
	return kinds, nil
}

func NewKind(crd *apiextensionsv1.CustomResourceDefinition) (*Kind, error) {
	at := slices.IndexFunc(crd.Spec.Versions, func(v apiextensionsv1.CustomResourceDefinitionVersion) bool { return v.Storage })
	if at < 0 || crd.Spec.Versions[at].Schema == nil || crd.Spec.Versions[at].Schema.OpenAPIV3Schema == nil {
		return nil, fmt.Errorf("%w: %s has no storage version with schema.openAPIV3Schema", ErrNoSchema, crd.Name)
	}
	v := crd.Spec.Versions[at]
	k := &Kind{
		APIVersion: crd.Spec.Group + "/" + v.Name, Name: crd.Spec.Names.Kind,
		Resource:   runtimeschema.GroupVersionResource{Group: crd.Spec.Group, Version: v.Name, Resource: crd.Spec.Names.Plural},
		Namespaced: crd.Spec.Scope == apiextensionsv1.NamespaceScoped, Served: v.Served, CRD: crd,
		crdLayer: sync.OnceValues(func() (apiserver.Layered, error) {
			if err := checkSizes(crd); err != nil {
				return nil, err
			}
			return apiserver.NewCRDLayer(&cel.Catalogue{}, []*apiextensionsv1.CustomResourceDefinition{crd})
		}),
	}
	if sub := v.Subresources; sub != nil {
		k.HasStatus = sub.Status != nil
		if sub.Scale != nil {
			k.ReplicasPath = manifestfile.SplitPath(strings.TrimPrefix(sub.Scale.SpecReplicasPath, "."))
		}
	}
	internal := &apiextensions.JSONSchemaProps{}
	err := apiextensionsv1.Convert_v1_JSONSchemaProps_To_apiextensions_JSONSchemaProps(v.Schema.OpenAPIV3Schema, internal, nil)
	if err != nil {
		return nil, fmt.Errorf("convert the schema: %w", err)
	}
	if k.Structural, err = schema.NewStructural(internal); err != nil {
		return nil, fmt.Errorf("read the schema: %w", err)
	}
	k.validator, _, err = validation.NewSchemaValidator(internal)
	return k, err
}

// Complete gives a copy of the object with what an API server adds: type, name,
// namespace and, unless raw, the schema's defaults.
func (k *Kind) Complete(object map[string]any, name string, raw bool) map[string]any {
	if object == nil {
		return nil
	}
	object = runtime.DeepCopyJSON(object)
	setMissing(object, "apiVersion", k.APIVersion)
	setMissing(object, "kind", k.Name)
	if _, ok := object["metadata"]; !ok {
		object["metadata"] = map[string]any{}
	}
	if metadata, ok := object["metadata"].(map[string]any); ok {
		if _, generated := metadata["generateName"]; !generated {
			setMissing(metadata, "name", name)
		}
		if k.Namespaced {
			setMissing(metadata, "namespace", "default")
		}
	}
	if !raw && k.Structural != nil {
		defaulting.PruneNonNullableNullsWithoutDefaults(object, k.Structural)
		defaulting.Default(object, k.Structural)
	}
	return object
}

func setMissing(object map[string]any, field, value string) {
	if _, ok := object[field]; !ok {
		object[field] = value
	}
}

// CompleteIn is complete for a manifest that is applied to a namespace. The API server ignores the
// namespace of a cluster-scoped object.
func (k *Kind) CompleteIn(written map[string]any, namespace string) map[string]any {
	object := k.Complete(written, "", false)
	metadata, ok := object["metadata"].(map[string]any)
	own, _, _ := unstructured.NestedFieldNoCopy(written, "metadata", "namespace")
	if _, isText := own.(string); isText && !k.Namespaced {
		delete(metadata, "namespace")
	} else if ok && k.Namespaced && (own == nil || own == "") {
		metadata["namespace"] = cmp.Or(namespace, corev1.NamespaceDefault)
	}
	return object
}

// JudgeByCRD evaluates the x-kubernetes-validations of the kind's CRD, with the API server's validator.
func (k *Kind) JudgeByCRD(ctx context.Context, r *cel.Request) cel.Verdict {
	if k.CRD == nil {
		return cel.VerdictOf(nil)
	}
	layer, err := k.crdLayer()
	if err != nil {
		return cel.VerdictOf([]cel.Finding{{Rule: cel.EngineRule, Outcome: cel.RuleError, Message: err.Error()}})
	}
	return layer.Judge(ctx, r)
}
