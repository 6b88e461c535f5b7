package standin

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
	"github.com/quorate/quorate/cel/suite/manifestfile"
)

// Admit does to a completed object what the API server does before it evaluates any rule. It returns
// the object as the rules see it, and the reasons to refuse it. old is nil for a creation.
func (k *Kind) Admit(written, old map[string]any, subresource string) (map[string]any, []manifestfile.Fault) {
	faults := k.ShapeFaults(written)
	if slices.ContainsFunc(faults, manifestfile.OfClass(field.ErrorTypeTypeInvalid)) {
		return written, faults
	}
	object := k.Decoded(written)
	if k.HasStatus && k.Structural != nil && subresource != cel.Status {
		delete(object, "status")
		if status, ok := old["status"]; ok {
			object["status"] = status
		}
	}
	generateName(object)
	u := &unstructured.Unstructured{Object: object}
	inMetadata := apivalidation.ValidateObjectMetaAccessor(u, k.Namespaced, k.nameValidator(), field.NewPath("metadata"))
	return object, slices.Concat(faults, manifestfile.FaultsIn(inMetadata), k.valueFaults(object, old), k.definitionFaults(object))
}

// Check finds unknown fields and, unless raw, values that the schema refuses. Required fields may
// be missing: cases are brief.
func (k *Kind) Check(object, old map[string]any, raw bool) []manifestfile.Fault {
	faults := k.ShapeFaults(object)
	if raw {
		return faults
	}
	return append(faults, slices.DeleteFunc(k.valueFaults(object, old), manifestfile.OfClass(field.ErrorTypeRequired))...)
}

// ShapeFaults returns what keeps an object from being decoded strictly.
func (k *Kind) ShapeFaults(object map[string]any) []manifestfile.Fault {
	if k.BuiltIn != nil {
		return manifestfile.DecodeTyped(object, k.newTyped(), manifestfile.FieldPath{})
	}
	faults := manifestfile.DecodeTyped(object["metadata"], &metav1.ObjectMeta{}, manifestfile.FieldPath{}.Child("metadata"))
	if k.Structural == nil {
		return faults
	}
	pruned := runtime.DeepCopyJSON(object)
	unknown := pruning.PruneWithOptions(pruned, k.Structural, true, schema.UnknownFieldPathOptions{TrackUnknownFieldPaths: true})
	malformed, inEmbedded := objectmeta.CoerceWithOptions(nil, pruned, k.Structural, false, objectmeta.CoerceOptions{ReturnUnknownFieldPaths: true})
	for _, path := range append(unknown, inEmbedded...) {
		faults = append(faults, manifestfile.Fault{Path: manifestfile.SplitPath(path), Problem: fmt.Sprintf("unknown field %q", path), Class: manifestfile.UnknownField})
	}
	if malformed != nil {
		faults = append(faults, manifestfile.Fault{Path: manifestfile.SplitPath(malformed.Field), Problem: malformed.Field + ": " + malformed.Detail, Class: field.ErrorTypeTypeInvalid})
	}
	return faults
}

// valueFaults returns what a CRD's schema refuses. An update may keep an invalid value that it does not change.
func (k *Kind) valueFaults(object, old map[string]any) []manifestfile.Fault {
	if k.Structural == nil {
		return nil
	}
	errs := objectmeta.Validate(context.Background(), nil, object, k.Structural, false)
	if old == nil {
		errs = append(errs, validation.ValidateCustomResource(nil, object, k.validator)...)
	} else {
		pair := common.NewCorrelatedObject(object, old, &model.Structural{Structural: k.Structural})
		errs = append(errs, validation.ValidateCustomResourceUpdate(nil, object, old, k.validator, validation.WithRatcheting(pair))...)
	}
	if len(listtype.ValidateListSetsAndMaps(nil, k.Structural, old)) == 0 {
		errs = append(errs, listtype.ValidateListSetsAndMaps(nil, k.Structural, object)...)
	}
	if n, _, _ := unstructured.NestedInt64(object, k.ReplicasPath...); n < 0 || n > math.MaxInt32 {
		errs = append(errs, field.Invalid(field.NewPath(strings.Join(k.ReplicasPath, ".")), n, "the scale subresource needs an integer from 0 to 2147483647"))
	}
	return manifestfile.FaultsIn(errs)
}

// Decoded returns a copy of an object as it is after the API server has decoded it. A built-in
// object, and the metadata of any other, loses its nulls and empty values, and its quantities become
// strings. What cannot be decoded stays as it is; shapeFaults reports it.
func (k *Kind) Decoded(object map[string]any) map[string]any {
	if object == nil {
		return nil
	}
	if k.BuiltIn != nil {
		return throughType(object, k.newTyped())
	}
	object = runtime.DeepCopyJSON(object)
	if metadata, ok := object["metadata"].(map[string]any); ok {
		object["metadata"] = throughType(metadata, &metav1.ObjectMeta{})
	}
	return object
}

func throughType(object map[string]any, typed any) map[string]any {
	if manifestfile.ViaJSON(object, typed) != nil {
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

// DropNulls removes the nulls that decoding leaves for the required fields that a case omits.
func DropNulls(value any) {
	switch value := value.(type) {
	case []any:
		for _, item := range value {
			DropNulls(item)
		}
	case map[string]any:
		for name, inner := range value {
			if DropNulls(inner); inner == nil {
				delete(value, name)
			}
		}
	}
}

// WithoutOmissions leaves out the required fields that the old object lacks too, because cases are brief.
func (k *Kind) WithoutOmissions(faults []manifestfile.Fault, old map[string]any) []manifestfile.Fault {
	omitted := manifestfile.Only(k.valueFaults(old, nil), field.ErrorTypeRequired)
	return slices.DeleteFunc(faults, func(f manifestfile.Fault) bool {
		return slices.ContainsFunc(omitted, func(other manifestfile.Fault) bool { return other.Problem == f.Problem })
	})
}

// RemovedFields returns the required fields that an update removes.
func (k *Kind) RemovedFields(object, old map[string]any) []manifestfile.Fault {
	if object == nil || old == nil {
		return nil
	}
	return slices.DeleteFunc(manifestfile.Only(k.valueFaults(object, old), field.ErrorTypeRequired), func(f manifestfile.Fault) bool { return !hasPath(old, f.Path) })
}

// hasPath follows only mappings, because an index need not mean the same item in two lists.
func hasPath(value any, path []string) bool {
	for _, step := range path {
		fields, _ := value.(map[string]any)
		value = fields[step]
	}
	return value != nil
}
