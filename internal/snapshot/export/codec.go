package export

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"sync"
	"unicode/utf8"

	yamlv3 "go.yaml.in/yaml/v3"
	"google.golang.org/protobuf/encoding/protowire"
	apivalidation "k8s.io/apimachinery/pkg/api/validation"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	cbor "k8s.io/apimachinery/pkg/runtime/serializer/cbor/direct"
	utiljson "k8s.io/apimachinery/pkg/util/json"
	"k8s.io/client-go/kubernetes/scheme"
	"sigs.k8s.io/yaml"

	"github.com/quorate/quorate/internal/base/screen"
)

var (
	protobufMagic = []byte("k8s\x00")
	cborMagic     = []byte("\xd9\xd9\xf7")

	// A parser's own error is never shown, because it may quote a Secret.
	errNoObject = errors.New("the value is damaged, or is not a Kubernetes object in protobuf, JSON or CBOR")
)

func isEncoded(data []byte) bool {
	return bytes.HasPrefix(data, protobufMagic) || bytes.HasPrefix(data, cborMagic) || json.Valid(data)
}

// decode parses a stored value that is not encrypted, and returns warnings. Most objects of a cluster have a controller.
// With omitsOwned, one that is recreated may get only its labels and owners, because converting the rest is slow.
func decode(l location, data []byte, omitsOwned bool) (_ *unstructured.Unstructured, warnings []string, err error) {
	o := &unstructured.Unstructured{}
	var typed runtime.Object
	var dropped []string
	switch {
	case bytes.HasPrefix(data, protobufMagic):
		if typed, dropped, err = decodeProtobuf(data[len(protobufMagic):]); err != nil {
			return nil, nil, err
		}
	case bytes.HasPrefix(data, cborMagic):
		err = cbor.Unmarshal(data, &o.Object)
	default:
		err = utiljson.Unmarshal(data, &o.Object)
	}
	if err == nil && o.GetAPIVersion() == "apiextensions.k8s.io/v1beta1" {
		typed, dropped, err = convertDefinition(o)
	}
	if err == nil && typed != nil {
		if object, ok := typed.(metav1.Object); ok && omitsOwned && isRecreated(l, object) {
			o.SetLabels(object.GetLabels())
			o.SetOwnerReferences(object.GetOwnerReferences())
			return o, nil, nil
		}
		o.Object, err = runtime.DefaultUnstructuredConverter.ToUnstructured(typed)
	}
	if err != nil || o.GetAPIVersion() == "" || o.GetKind() == "" || o.GetName() == "" {
		return nil, nil, errNoObject
	}
	if len(dropped) > 0 {
		slices.Sort(dropped)
		warnings = []string{"fields that this version of Quorate does not know were dropped; use a version for the cluster's Kubernetes: " + strings.Join(slices.Compact(dropped), ", ")}
	}
	return o, warnings, nil
}

func decodeProtobuf(data []byte) (_ runtime.Object, dropped []string, _ error) {
	var envelope runtime.Unknown
	if err := envelope.Unmarshal(data); err != nil || envelope.Kind == "" {
		return nil, nil, errNoObject
	}
	typed, err := scheme.Scheme.New(envelope.GroupVersionKind())
	message, ok := typed.(interface{ Unmarshal([]byte) error })
	if err != nil || !ok {
		return nil, nil, fmt.Errorf("this version of Quorate does not know the kind %s of %s", envelope.Kind, envelope.APIVersion)
	}
	if err := message.Unmarshal(envelope.Raw); err != nil {
		return nil, nil, errNoObject
	}
	typed.GetObjectKind().SetGroupVersionKind(envelope.GroupVersionKind())
	return typed, unknownFields(envelope.Raw, reflect.TypeOf(typed), ""), nil
}

// unknownFields returns the fields of a protobuf message that its Go type lacks, such as "spec.#42". A
// comparison of sizes would miss some, because encoding adds the empty fields of a newer type.
func unknownFields(message []byte, t reflect.Type, path string) (unknown []string) {
	fields := fieldsOf(t)
	for len(fields) > 0 && len(message) > 0 {
		number, wireType, tagSize := protowire.ConsumeTag(message)
		_, _, size := protowire.ConsumeField(message)
		if size < 0 {
			break
		}
		field, known := fields[number]
		switch {
		case !known && t == reflect.TypeFor[metav1.ObjectMeta]() && number == 15:
			// Kubernetes 1.24 and earlier wrote an empty clusterName into every object.
		case !known:
			unknown = append(unknown, fmt.Sprintf("%s#%d", path, number))
		case wireType == protowire.BytesType && path+field.Name != "status.":
			inner, _ := protowire.ConsumeBytes(message[tagSize:])
			unknown = append(unknown, unknownFields(inner, field.Type, path+field.Name)...)
		}
		message = message[size:]
	}
	return unknown
}

// knownFields has the result of readFields for each type so far.
var knownFields sync.Map

func fieldsOf(t reflect.Type) map[protowire.Number]reflect.StructField {
	fields, ok := knownFields.Load(t)
	if !ok {
		fields, _ = knownFields.LoadOrStore(t, readFields(t))
	}
	return fields.(map[protowire.Number]reflect.StructField)
}

// readFields returns the fields of a message by their numbers, with their JSON names and a dot. It
// returns none for a scalar, and for a type with an encoding of its own, such as a quantity.
func readFields(t reflect.Type) map[protowire.Number]reflect.StructField {
	for t.Kind() == reflect.Pointer || t.Kind() == reflect.Slice {
		t = t.Elem()
	}
	if t.Kind() == reflect.Map {
		return map[protowire.Number]reflect.StructField{1: {Type: t.Key()}, 2: {Type: t.Elem()}}
	}
	if t.Kind() != reflect.Struct {
		return nil
	}
	fields := map[protowire.Number]reflect.StructField{}
	for field := range t.Fields() {
		_, tag, _ := strings.Cut(field.Tag.Get("protobuf"), ",")
		tag, _, _ = strings.Cut(tag, ",")
		if number, err := strconv.ParseInt(tag, 10, 32); err == nil {
			field.Name, _, _ = strings.Cut(field.Tag.Get("json"), ",")
			if field.Name != "" {
				field.Name += "."
			}
			fields[protowire.Number(number)] = field
		}
	}
	return fields
}

// hasInvalidUTF8 reports whether any text in an unstructured value has bytes that JSON cannot hold.
func hasInvalidUTF8(value any) bool {
	switch value := value.(type) {
	case string:
		return !utf8.ValidString(value)
	case []any:
		return slices.ContainsFunc(value, hasInvalidUTF8)
	case map[string]any:
		for key, field := range value {
			if !utf8.ValidString(key) || hasInvalidUTF8(field) {
				return true
			}
		}
	}
	return false
}

// encode returns a YAML document that kubectl reads as exactly this object, and warnings. YAML libraries
// get some text wrong, such as the key "<<", so such an object is written in YAML's JSON subset.
func encode(o *unstructured.Unstructured) (document []byte, warnings []string, err error) {
	want, err := json.Marshal(o.Object)
	if err != nil {
		return nil, nil, errNoObject
	}
	if len(want) > apivalidation.TotalAnnotationSizeLimitB-sizeOf(o.GetAnnotations()) {
		warnings = append(warnings, "too large for the annotation that kubectl apply writes; use kubectl apply --server-side")
	}
	if hasInvalidUTF8(o.Object) {
		warnings = append(warnings, "bytes that are not UTF-8 were replaced with U+FFFD")
		if err := utiljson.Unmarshal(want, &o.Object); err != nil {
			return nil, nil, errNoObject
		}
		if want, err = json.Marshal(o.Object); err != nil {
			return nil, nil, errNoObject
		}
	}
	readsBack := func(document []byte) bool {
		got, err := yaml.YAMLToJSON(document)
		return err == nil && bytes.Equal(got, want) && bytes.Equal(screen.JSON(document), document)
	}
	var out bytes.Buffer
	encoder := yamlv3.NewEncoder(&out)
	encoder.SetIndent(2)
	encoder.CompactSeqIndent()
	if encoder.Encode(o.Object) == nil && encoder.Close() == nil && readsBack(out.Bytes()) {
		return bytes.Clone(out.Bytes()), warnings, nil
	}
	out.Reset()
	if json.Indent(&out, want, "", "  ") == nil {
		if document = []byte(notInYAML.Replace(string(screen.JSON(out.Bytes()))) + "\n"); readsBack(document) {
			return document, warnings, nil
		}
	}
	return nil, nil, errors.New("the object cannot be written as YAML without changing it")
}

var notInYAML = strings.NewReplacer("\ufeff", `\ufeff`, "\ufffe", `\ufffe`, "\uffff", `\uffff`)

// sizeOf returns the size of annotations, with room for the key of kubectl's own.
func sizeOf(annotations map[string]string) int {
	size := 128
	for key, value := range annotations {
		size += len(key) + len(value)
	}
	return size
}
