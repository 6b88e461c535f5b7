package parity

import (
	"maps"
	"slices"

	"k8s.io/apiextensions-apiserver/pkg/apiserver/schema"
	"k8s.io/apiextensions-apiserver/pkg/apiserver/schema/defaulting"
	"k8s.io/apiextensions-apiserver/pkg/apiserver/schema/pruning"
	"k8s.io/apimachinery/pkg/runtime"

	"github.com/quorate/quorate/cel"
)

// new makes an object as a user could send it.
func (k *kind) new(m maker) map[string]any {
	object := m.object(k.root)
	if specs, ok := coherentSpecs[k.resource]; ok && m.chance(0.3) {
		object["spec"] = runtime.DeepCopyJSON(pick(m, specs))
		if m.chance(0.5) {
			p, _ := k.root.property("spec")
			object["spec"] = m.change(p.node, object["spec"])
		}
	}
	object["apiVersion"], object["kind"], object["metadata"] = k.apiVersion, k.name, m.newMeta()
	return object
}

func (k *kind) decoded(object map[string]any) map[string]any { return decoded(k.schema, object) }

// finalizers are those that rules hold, and another.
var finalizers = []any{"quorate.dev/etcd", "quorate.dev/machine", "quorate.dev/etcd-restore", "example.com/other"}

// requesters are a user that requests come from, and another.
var requesters = []any{"alice", "somebody else"}

// epochs are the restore that holds an object, and one before it.
var epochs = []any{"7", "5"}

func (m maker) newMeta() map[string]any {
	meta := map[string]any{
		"name": "it", "namespace": "ns", "uid": "0c9f1f7e-7b53-4a3c-9d36-6f3f0f6c1a11",
		"resourceVersion": "7", "generation": int64(1), "creationTimestamp": "2030-01-02T15:04:05Z",
	}
	if m.chance(0.8) {
		meta["finalizers"] = slices.Clone(finalizers[:1+m.IntN(len(finalizers))])
	}
	if m.chance(0.3) {
		meta["labels"] = map[string]any{"team": pick(m, []any{"storage", "platform"})}
	}
	if m.chance(0.2) {
		meta["annotations"] = map[string]any{
			"quorate.dev/allow-delete": "true", "note": "ünï", "quorate.dev/requested-by": pick(m, requesters),
			"quorate.dev/held-by-restore": "7", "quorate.dev/release": pick(m, epochs), "quorate.dev/skip-restart-check": "true",
		}
	}
	if m.chance(0.1) {
		meta["deletionTimestamp"] = "2031-12-31T23:59:59Z"
	}
	return meta
}

// changed makes of an object what a user could ask for instead of it.
func (k *kind) changed(m maker, old map[string]any, subresource string) map[string]any {
	switch f := m.Float64(); {
	case f < 0.03:
		return old
	case f < 0.1:
		return k.replaced(m, old)
	case f < 0.15:
		return m.changeMeta(old)
	case f < 0.2 && old["metadata"].(map[string]any)["annotations"] != nil:
		return withRelease(old)
	}
	out := old
	focus := k.spec
	if subresource == cel.Status {
		focus = k.status
	}
	for range 1 + m.IntN(3) {
		if m.chance(0.7) && len(focus) > 0 {
			out = m.changeAt(k.root, out, pick(m, focus))
		} else {
			out = m.changeObject(k.root, out)
		}
	}
	if m.chance(0.2) {
		out = m.changeMeta(out)
	}
	return out
}

// withRelease releases an object from the restore that holds it. Random changes of the metadata rarely do that.
func withRelease(held map[string]any) map[string]any {
	out := runtime.DeepCopyJSON(held)
	out["metadata"].(map[string]any)["annotations"].(map[string]any)["quorate.dev/release"] = epochs[0]
	return out
}

// replaced is another object under the same identity.
func (k *kind) replaced(m maker, old map[string]any) map[string]any {
	out := k.new(m)
	out["metadata"] = old["metadata"]
	return out
}

func (m maker) changeMeta(object map[string]any) map[string]any {
	out := maps.Clone(object)
	meta := maps.Clone(object["metadata"].(map[string]any))
	for _, name := range []string{"finalizers", "labels", "annotations"} {
		if other, ok := m.newMeta()[name]; ok && m.chance(0.5) {
			meta[name] = other
		} else {
			delete(meta, name)
		}
	}
	out["metadata"] = meta
	return out
}

// decoded is what the API server makes of an object that it reads: unknown fields
// and nulls pruned, defaults filled in.
func decoded(s *schema.Structural, object map[string]any) map[string]any {
	out := runtime.DeepCopyJSON(object)
	metadata := out["metadata"]
	pruning.Prune(out, s, true)
	out["metadata"] = metadata
	defaulting.PruneNonNullableNullsWithoutDefaults(out, s)
	defaulting.Default(out, s)
	return out
}

// stored is what the API server keeps of an update by its subresource before it
// judges any rule: on the object itself the status stays, on a subresource all
// but its part.
func stored(subresource string, object, old map[string]any) map[string]any {
	switch subresource {
	case cel.Main:
		return withPart(object, old, "status")
	case cel.Status:
		return withPart(old, object, "status")
	}
	out := runtime.DeepCopyJSON(old)
	spec, _ := out["spec"].(map[string]any)
	asked, _ := object["spec"].(map[string]any)
	if spec != nil && asked["replicas"] != nil {
		spec["replicas"] = asked["replicas"]
	}
	return out
}

// withPart takes one top-level field from another object, absence included.
func withPart(object, from map[string]any, name string) map[string]any {
	out := maps.Clone(object)
	delete(out, name)
	if part, ok := from[name]; ok {
		out[name] = runtime.DeepCopyJSONValue(part)
	}
	return out
}
