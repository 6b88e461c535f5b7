package suite

import (
	"context"
	"fmt"
	"math"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apiextensions-apiserver/pkg/apiserver/schema"
	"k8s.io/apiextensions-apiserver/pkg/apiserver/schema/cel/model"
	"k8s.io/apiextensions-apiserver/pkg/apiserver/schema/listtype"
	"k8s.io/apiextensions-apiserver/pkg/apiserver/schema/objectmeta"
	"k8s.io/apiextensions-apiserver/pkg/apiserver/schema/pruning"
	"k8s.io/apiextensions-apiserver/pkg/apiserver/validation"
	apivalidation "k8s.io/apimachinery/pkg/api/validation"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/util/validation/field"
	"k8s.io/apiserver/pkg/cel/common"

	"github.com/quorate/quorate/cel"
)

// admit does to a completed object what the API server does before it evaluates any rule. It returns
// the object as the rules see it, and the reasons to refuse it. old is nil for a creation.
func (k *kind) admit(written, old map[string]any, subresource string) (map[string]any, []fault) {
	faults := k.shapeFaults(written)
	if slices.ContainsFunc(faults, ofClass(field.ErrorTypeTypeInvalid)) {
		return written, faults
	}
	object := k.decoded(written)
	if k.hasStatus && k.structural != nil && subresource != cel.Status {
		delete(object, "status")
		if status, ok := old["status"]; ok {
			object["status"] = status
		}
	}
	generateName(object)
	u := &unstructured.Unstructured{Object: object}
	inMetadata := apivalidation.ValidateObjectMetaAccessor(u, k.namespaced, k.nameValidator(), field.NewPath("metadata"))
	return object, slices.Concat(faults, faultsIn(inMetadata), k.valueFaults(object, old), k.definitionFaults(object))
}

// check finds unknown fields and, unless raw, values that the schema refuses. Required fields may
// be missing: cases are brief.
func (k *kind) check(object, old map[string]any, raw bool) []fault {
	faults := k.shapeFaults(object)
	if raw {
		return faults
	}
	return append(faults, slices.DeleteFunc(k.valueFaults(object, old), ofClass(field.ErrorTypeRequired))...)
}

// shapeFaults returns what keeps an object from being decoded strictly.
func (k *kind) shapeFaults(object map[string]any) []fault {
	if k.builtIn != nil {
		return decodeTyped(object, k.newTyped(), fieldPath{})
	}
	faults := decodeTyped(object["metadata"], &metav1.ObjectMeta{}, fieldPath{}.child("metadata"))
	if k.structural == nil {
		return faults
	}
	pruned := runtime.DeepCopyJSON(object)
	unknown := pruning.PruneWithOptions(pruned, k.structural, true, schema.UnknownFieldPathOptions{TrackUnknownFieldPaths: true})
	malformed, inEmbedded := objectmeta.CoerceWithOptions(nil, pruned, k.structural, false, objectmeta.CoerceOptions{ReturnUnknownFieldPaths: true})
	for _, path := range append(unknown, inEmbedded...) {
		faults = append(faults, fault{splitPath(path), fmt.Sprintf("unknown field %q", path), unknownField})
	}
	if malformed != nil {
		faults = append(faults, fault{splitPath(malformed.Field), malformed.Field + ": " + malformed.Detail, field.ErrorTypeTypeInvalid})
	}
	return faults
}

// valueFaults returns what a CRD's schema refuses. An update may keep an invalid value that it does not change.
func (k *kind) valueFaults(object, old map[string]any) []fault {
	if k.structural == nil {
		return nil
	}
	errs := objectmeta.Validate(context.Background(), nil, object, k.structural, false)
	if old == nil {
		errs = append(errs, validation.ValidateCustomResource(nil, object, k.validator)...)
	} else {
		pair := common.NewCorrelatedObject(object, old, &model.Structural{Structural: k.structural})
		errs = append(errs, validation.ValidateCustomResourceUpdate(nil, object, old, k.validator, validation.WithRatcheting(pair))...)
	}
	if len(listtype.ValidateListSetsAndMaps(nil, k.structural, old)) == 0 {
		errs = append(errs, listtype.ValidateListSetsAndMaps(nil, k.structural, object)...)
	}
	if n, _, _ := unstructured.NestedInt64(object, k.replicasPath...); n < 0 || n > math.MaxInt32 {
		errs = append(errs, field.Invalid(field.NewPath(strings.Join(k.replicasPath, ".")), n, "the scale subresource needs an integer from 0 to 2147483647"))
	}
	return faultsIn(errs)
}

// decoded returns a copy of an object as it is after the API server has decoded it. A built-in
// object, and the metadata of any other, loses its nulls and empty values, and its quantities become
// strings. What cannot be decoded stays as it is; shapeFaults reports it.
func (k *kind) decoded(object map[string]any) map[string]any {
	if object == nil {
		return nil
	}
	if k.builtIn != nil {
		return throughType(object, k.newTyped())
	}
	object = runtime.DeepCopyJSON(object)
	if metadata, ok := object["metadata"].(map[string]any); ok {
		object["metadata"] = throughType(metadata, &metav1.ObjectMeta{})
	}
	return object
}

func throughType(object map[string]any, typed any) map[string]any {
	if viaJSON(object, typed) != nil {
		return runtime.DeepCopyJSON(object)
	}
	switch typed := typed.(type) {
	case *corev1.Namespace:
		typed.Labels = labels.Merge(typed.Labels, labels.Set{corev1.LabelMetadataName: typed.Name})
	case *corev1.Secret:
		for key, value := range typed.StringData {
			if typed.Data == nil {
				typed.Data = map[string][]byte{}
			}
			typed.Data[key] = []byte(value)
		}
		typed.StringData = nil
	}
	converted, err := runtime.DefaultUnstructuredConverter.ToUnstructured(typed)
	if err != nil {
		return runtime.DeepCopyJSON(object)
	}
	return converted
}

// dropNulls removes the nulls that decoding leaves for the required fields that a case omits.
func dropNulls(value any) {
	switch value := value.(type) {
	case []any:
		for _, item := range value {
			dropNulls(item)
		}
	case map[string]any:
		for name, inner := range value {
			if dropNulls(inner); inner == nil {
				delete(value, name)
			}
		}
	}
}

// withoutOmissions leaves out the required fields that the old object lacks too, because cases are brief.
func (k *kind) withoutOmissions(faults []fault, old map[string]any) []fault {
	omitted := only(k.valueFaults(old, nil), field.ErrorTypeRequired)
	return slices.DeleteFunc(faults, func(f fault) bool {
		return slices.ContainsFunc(omitted, func(other fault) bool { return other.problem == f.problem })
	})
}

// removedFields returns the required fields that an update removes.
func (k *kind) removedFields(object, old map[string]any) []fault {
	if object == nil || old == nil {
		return nil
	}
	return slices.DeleteFunc(only(k.valueFaults(object, old), field.ErrorTypeRequired), func(f fault) bool { return !hasPath(old, f.path) })
}

// hasPath follows only mappings, because an index need not mean the same item in two lists.
func hasPath(value any, path []string) bool {
	for _, step := range path {
		fields, _ := value.(map[string]any)
		value = fields[step]
	}
	return value != nil
}
