package manifestfile

import (
	"encoding/base64"
	"encoding/json"
	"fmt"
	"maps"
	"math"
	"reflect"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/intstr"
	utiljson "k8s.io/apimachinery/pkg/util/json"
	"k8s.io/apimachinery/pkg/util/validation/field"

	"github.com/quorate/quorate/internal/base/format"
)

// DecodeTyped fills in a Go type as the API server does, and returns the unknown fields and the
// values of the wrong type.
func DecodeTyped(value, into any, at FieldPath) []Fault {
	faults := typeFaults(value, reflect.TypeOf(into), at)
	if err := ViaJSON(value, into); err != nil && len(Only(faults, field.ErrorTypeTypeInvalid)) == 0 {
		faults = append(faults, Fault{at.steps, err.Error(), field.ErrorTypeTypeInvalid})
	}
	return faults
}

func ViaJSON(value, into any) error {
	data, err := json.Marshal(value)
	if err != nil {
		return err
	}
	return utiljson.Unmarshal(data, into)
}

// typeFaults compares a value with a Go type. The decoder would stop at the first wrong type, and
// name neither the index in a list nor the field of a quantity.
func typeFaults(value any, t reflect.Type, at FieldPath) (faults []Fault) {
	for t.Kind() == reflect.Pointer {
		t = t.Elem()
	}
	if value == nil {
		return nil
	}
	if want := mismatch(value, t); want != "" {
		problem := fmt.Sprintf("%s: must be %s", at.text, want)
		if t != reflect.TypeFor[[]byte]() { // A log of CI must not show the data of a Secret.
			problem += ", got " + describeValue(value)
		}
		return []Fault{{at.steps, problem, field.ErrorTypeTypeInvalid}}
	}
	if decodesItself(t) {
		return nil
	}
	items, _ := value.([]any)
	for i, item := range items {
		faults = append(faults, typeFaults(item, t.Elem(), at.index(i))...)
	}
	fields, _ := value.(map[string]any)
	for _, name := range slices.Sorted(maps.Keys(fields)) {
		if child, inner := at.Child(name), typeOfField(t, name); inner == nil {
			faults = append(faults, Fault{child.steps, fmt.Sprintf("unknown field %q", child.text), UnknownField})
		} else {
			faults = append(faults, typeFaults(fields[name], inner, child)...)
		}
	}
	return faults
}

func decodesItself(t reflect.Type) bool {
	return t.Kind() == reflect.Interface || reflect.PointerTo(t).Implements(reflect.TypeFor[json.Unmarshaler]())
}

var typeNames = map[reflect.Type]string{
	reflect.TypeFor[resource.Quantity]():  "a quantity such as 500m or 1Gi",
	reflect.TypeFor[intstr.IntOrString](): "an integer or a string",
	reflect.TypeFor[metav1.Time]():        "a time such as 2030-01-01T12:00:00Z",
}

// mismatch returns what the value would have to be, or nothing if it fits the type.
func mismatch(value any, t reflect.Type) string {
	unless := func(fits bool, want string) string { return map[bool]string{false: want}[fits] }
	kind, zero := reflect.TypeOf(value).Kind(), reflect.Zero(t)
	switch {
	case decodesItself(t):
		err := ViaJSON(value, reflect.New(t).Interface())
		if name, ok := typeNames[t]; ok {
			return unless(err == nil, name)
		}
		return unless(err == nil, fmt.Sprintf("a valid %s (%v)", t.Name(), err))
	case t.Kind() == reflect.Struct, t.Kind() == reflect.Map:
		return unless(kind == reflect.Map, "a mapping")
	case t == reflect.TypeFor[[]byte]():
		_, err := base64.StdEncoding.DecodeString(Text(value))
		return unless(kind == reflect.String && err == nil, "a string in base64")
	case t.Kind() == reflect.Slice:
		return unless(kind == reflect.Slice, "a list")
	case t.Kind() == reflect.String:
		return unless(kind == reflect.String, "a string")
	case t.Kind() == reflect.Bool:
		return unless(kind == reflect.Bool, "true or false")
	case zero.CanInt():
		n, isInteger := value.(int64)
		if f, ok := value.(float64); ok && f == math.Trunc(f) {
			n, isInteger = int64(f), true
		}
		if !isInteger {
			return "an integer"
		}
		return unless(!zero.OverflowInt(n), fmt.Sprintf("an integer of %d bits", t.Bits()))
	}
	return unless(kind == reflect.Int64 || kind == reflect.Float64, "a number")
}

// typeOfField returns the type of a map's values or of a struct's field, or nil if there is no such field.
func typeOfField(t reflect.Type, name string) reflect.Type {
	if t.Kind() == reflect.Map {
		return t.Elem()
	}
	for f := range t.Fields() {
		tag, _, _ := strings.Cut(f.Tag.Get("json"), ",")
		if tag == "" && f.Anonymous && f.Type.Kind() == reflect.Struct {
			if inner := typeOfField(f.Type, name); inner != nil {
				return inner
			}
		} else if tag == name && tag != "" && tag != "-" {
			return f.Type
		}
	}
	return nil
}

func describeValue(value any) string {
	switch value := value.(type) {
	case map[string]any:
		return "a mapping"
	case []any:
		return "a list"
	case string:
		if len(value) > 40 {
			return "a string of " + format.Count(len(value), "byte", "bytes")
		}
		return fmt.Sprintf("the string %q", value)
	case bool:
		return fmt.Sprintf("the boolean %t", value)
	}
	return fmt.Sprintf("the number %v", value)
}

func Text(value any) string {
	s, _ := value.(string)
	return s
}
