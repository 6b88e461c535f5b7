package database

import (
	"encoding/json"
	"fmt"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
)

// must is for calls that only a mistake in this package can make fail.
func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

// encode returns what the API server stores: protobuf in an envelope for a built-in kind, and JSON for a custom resource.
func encode(k kind, object metav1.Object) []byte {
	if _, isCustom := object.(*application); isCustom {
		return must(json.Marshal(object))
	}
	message := object.(interface{ Marshal() ([]byte, error) })
	envelope := runtime.Unknown{TypeMeta: runtime.TypeMeta{APIVersion: k.apiVersion, Kind: k.name}, Raw: must(message.Marshal())}
	return append([]byte("k8s\x00"), must(envelope.Marshal())...)
}

// managedFields returns an entry for an object's status, if it has one, and an entry for the rest.
func managedFields(k kind, object metav1.Object) []metav1.ManagedFieldsEntry {
	fields := must(runtime.DefaultUnstructuredConverter.ToUnstructured(object))
	status := fields["status"]
	for _, unmanaged := range []string{"apiVersion", "kind", "status", "name", "namespace", "uid", "creationTimestamp"} {
		delete(fields, unmanaged)
		delete(fields["metadata"].(map[string]any), unmanaged)
	}
	entry := func(subresource string, fields map[string]any) metav1.ManagedFieldsEntry {
		set := &metav1.FieldsV1{}
		must(set, set.UnmarshalJSON(must(json.Marshal(fieldSet(fields)))))
		return metav1.ManagedFieldsEntry{
			Manager: k.manager, Operation: metav1.ManagedFieldsOperationUpdate, APIVersion: k.apiVersion,
			FieldsType: "FieldsV1", FieldsV1: set, Subresource: subresource,
		}
	}
	entries := []metav1.ManagedFieldsEntry{entry("", fields)}
	if status != nil {
		entries = append(entries, entry("status", map[string]any{"status": status}))
	}
	return entries
}

// listKeys has the field that identifies an item, for the lists that are not atomic.
var listKeys = map[string]string{
	"containers": "name", "env": "name", "volumes": "name", "volumeMounts": "mountPath", "ports": "containerPort",
	"conditions": "type", "addresses": "type", "ownerReferences": "uid",
}

// fieldSet returns the names of the fields in the format FieldsV1.
func fieldSet(value any) map[string]any {
	fields, _ := value.(map[string]any)
	set := map[string]any{}
	for name, field := range fields {
		children := fieldSet(field)
		if items, isList := field.([]any); isList && listKeys[name] != "" {
			for _, item := range items {
				key, itemSet := listKeys[name], fieldSet(item)
				itemSet["."] = struct{}{}
				children[fmt.Sprintf("k:{%q:%#v}", key, item.(map[string]any)[key])] = itemSet
			}
		}
		set["f:"+name] = children
	}
	return set
}
