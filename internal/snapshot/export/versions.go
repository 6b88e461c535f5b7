package export

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"k8s.io/apiextensions-apiserver/pkg/apis/apiextensions"
	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	apiextensionsv1beta1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1beta1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/client-go/kubernetes/scheme"
	strictjson "sigs.k8s.io/json"
)

// api is what the snapshot says about the APIs of its cluster.
type api struct {
	// names has the other names of each resource, such as its kind.
	names map[string][]string
	// served has the names of the APIServices, such as v1.apps.
	served map[string]bool
	custom map[string]customResource
}

// customResource is what is needed of a CRD, whose schema can be large.
type customResource struct {
	served, withStatusSubresource []string
	needsWebhook                  bool
}

func newAPI() api {
	return api{names: builtinNames(), served: map[string]bool{}, custom: map[string]customResource{}}
}

func (a api) namesOf(l location) []string { return a.names[l.qualified()] }

// learn records an APIService or a CRD. The custom resources of an unreadable CRD get a warning later.
func (e *exporter) learn(l location, value []byte) {
	if l.qualified() == apiServices {
		e.api.served[l.name] = true
	}
	if l.qualified() != definitions {
		return
	}
	var crd apiextensionsv1.CustomResourceDefinition
	object, _, err := e.open(l, value, false)
	if err != nil || runtime.DefaultUnstructuredConverter.FromUnstructured(object.Object, &crd) != nil {
		return
	}
	c := customResource{needsWebhook: crd.Spec.Conversion != nil && crd.Spec.Conversion.Strategy == apiextensionsv1.WebhookConverter}
	for _, v := range crd.Spec.Versions {
		if v.Served {
			c.served = append(c.served, v.Name)
		}
		if v.Subresources != nil && v.Subresources.Status != nil {
			c.withStatusSubresource = append(c.withStatusSubresource, v.Name)
		}
	}
	e.api.custom[l.name] = c
	for _, name := range append(crd.Spec.Names.ShortNames, strings.ToLower(crd.Spec.Names.Kind), crd.Spec.Names.Singular) {
		e.api.names[l.name] = append(e.api.names[l.name], name, name+"."+crd.Spec.Group)
	}
}

// hasPlainStatus reports whether status is a field like any other, which clients write with the object.
func (a api) hasPlainStatus(l location, o *unstructured.Unstructured) bool {
	c, ok := a.custom[l.qualified()]
	return ok && !slices.Contains(c.withStatusSubresource, o.GroupVersionKind().Version)
}

// useServedVersion changes the version of an object that is stored in one that the cluster did not
// serve, where that needs no conversion. It returns warnings.
func (a api) useServedVersion(l location, o *unstructured.Unstructured) []string {
	stored := o.GroupVersionKind()
	unserved := []string{fmt.Sprintf("stored as %s, which the cluster did not serve; convert the object before you apply it", stored.GroupVersion())}
	c, isDefined := a.custom[l.qualified()]
	switch {
	case l.qualified() == apiServices:
		// Its versions have the same fields.
		o.SetAPIVersion(stored.Group + "/v1")
	case l.qualified() == definitions, slices.Contains(c.served, stored.Version):
	case isDefined && (c.needsWebhook || len(c.served) == 0):
		return unserved
	case isDefined:
		// Without a conversion webhook, the API server changes no more than this either.
		o.SetAPIVersion(stored.Group + "/" + c.served[0])
	case l.group != "":
		return []string{"the snapshot has no readable CRD for this resource"}
	case isPrerelease(stored.Version) && !a.served[stored.Version+"."+stored.Group]:
		stable, ok := stableKind(o)
		if !ok {
			return unserved
		}
		o.SetGroupVersionKind(stable)
		return []string{fmt.Sprintf("stored as %s, which the cluster did not serve, and exported as %s with the same fields; check that they mean the same", stored.GroupVersion(), stable.GroupVersion())}
	}
	return nil
}

func isPrerelease(version string) bool {
	return strings.Contains(version, "alpha") || strings.Contains(version, "beta")
}

// stableKind returns a stable version of a built-in kind that has all fields of the object.
func stableKind(o *unstructured.Unstructured) (schema.GroupVersionKind, bool) {
	data, err := json.Marshal(o.Object)
	if err != nil {
		return schema.GroupVersionKind{}, false
	}
	for _, version := range []string{"v2", "v1"} {
		kind := o.GroupVersionKind().GroupKind().WithVersion(version)
		if typed, err := scheme.Scheme.New(kind); err == nil {
			if unknown, err := strictjson.UnmarshalStrict(data, typed); err == nil && len(unknown) == 0 {
				return kind, true
			}
		}
	}
	return schema.GroupVersionKind{}, false
}

// convertDefinition converts a CRD from v1beta1, in which Kubernetes stores CRDs although it serves only v1.
func convertDefinition(o *unstructured.Unstructured) (converted runtime.Object, dropped []string, err error) {
	data, err := json.Marshal(o.Object)
	if err != nil {
		return nil, nil, err
	}
	var (
		stored   apiextensionsv1beta1.CustomResourceDefinition
		internal apiextensions.CustomResourceDefinition
		served   apiextensionsv1.CustomResourceDefinition
	)
	unknown, err := strictjson.UnmarshalStrict(data, &stored)
	if err != nil {
		return nil, nil, err
	}
	for _, problem := range unknown {
		dropped = append(dropped, strings.TrimPrefix(problem.Error(), "unknown field "))
	}
	apiextensionsv1beta1.SetObjectDefaults_CustomResourceDefinition(&stored)
	if err := apiextensionsv1beta1.Convert_v1beta1_CustomResourceDefinition_To_apiextensions_CustomResourceDefinition(&stored, &internal, nil); err != nil {
		return nil, nil, err
	}
	err = apiextensionsv1.Convert_apiextensions_CustomResourceDefinition_To_v1_CustomResourceDefinition(&internal, &served, nil)
	served.SetGroupVersionKind(apiextensionsv1.SchemeGroupVersion.WithKind(o.GetKind()))
	return &served, dropped, err
}
