package suite

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"reflect"
	"slices"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/util/validation/field"
	"k8s.io/apiserver/pkg/authorization/authorizer"

	"github.com/quorate/quorate/cel"
)

// sampleName is the name of objects that have none.
const sampleName = "sample"

// newRequest turns a case into the request that an API server would have judged.
// Problems carry their place in the case file.
func newRequest(k *kind, c *Case, resource string) (*cel.Request, error) {
	before := k.complete(c.Old, sampleName, c.Raw)
	after := objectAfter(k, c, before)
	if c.Operation == cel.Create {
		before = nil
	}
	problems := []error{checkObjects(k, c, before, after)}
	if !c.Raw {
		problems = append(problems, settle(k, c, before, &after))
	}
	after, before = decodedInCase(k, after, c.Raw), decodedInCase(k, before, c.Raw)
	r := &cel.Request{
		Operation: c.Operation, Resource: resource, Subresource: c.Subresource,
		User: c.User, DryRun: c.DryRun, Options: c.Options, Object: after, OldObject: before,
	}
	r.Namespace, r.Name = identity(after, before)
	r.Now, r.Facts = cmp.Or(c.Now, DefaultNow), &c.Facts
	if !c.Raw {
		k.setServerMetadata(r)
	}
	r.NamespaceLabels = labels.Merge(labels.Set{corev1.LabelMetadataName: r.Namespace}, c.NamespaceLabels)
	return r, errors.Join(problems...)
}

func objectAfter(k *kind, c *Case, before map[string]any) map[string]any {
	if c.Operation == cel.Delete {
		return nil
	}
	base := before
	if c.New != nil {
		base = k.complete(c.New, sampleName, c.Raw)
	}
	return k.complete(mergePatch(base, c.Patch), sampleName, c.Raw)
}

// decodedInCase returns a case's object of a built-in kind as the API server decodes it.
func decodedInCase(k *kind, object map[string]any, raw bool) map[string]any {
	if raw || k.builtIn == nil {
		return object
	}
	object = k.decoded(object)
	dropNulls(object)
	return object
}

// checkObjects refuses what would keep a request from reaching the rules. A stored object can have
// values that the schema has come to refuse, and an update may keep them.
func checkObjects(k *kind, c *Case, before, after map[string]any) error {
	var inOld, inNew []fault
	if before != nil {
		inOld = only(k.check(before, nil, c.Raw), unknownField, field.ErrorTypeTypeInvalid)
	}
	if after != nil {
		inNew = k.check(after, before, c.Raw)
	}
	if c.expectsInvalid() { // A misspelt field must not pass for the refusal.
		inNew = only(inNew, unknownField)
	}
	return errors.Join(c.faultsOf("old", inOld), c.faultsOf("new", inNew))
}

func (c *Case) faultsOf(object string, faults []fault) error {
	var problems []error
	for _, f := range faults {
		problems = append(problems, c.source.errorf(c.source.inObject(f.path, object), "%s: %s", object, f.problem))
	}
	return errors.Join(problems...)
}

// settle makes of the object after what the API server would make of it.
func settle(k *kind, c *Case, before map[string]any, after *map[string]any) (err error) {
	switch {
	case *after == nil:
	case before != nil:
		*after, err = keep(k, c, before, *after)
	case k.hasStatus:
		err = c.refuseField("status", "the API server drops status on CREATE; set raw: true to test it anyway")
		delete(*after, "status")
	}
	return err
}

// keep undoes what the API server would not let the request change, and refuses
// a case that asks for such a change.
func keep(k *kind, c *Case, before, after map[string]any) (map[string]any, error) {
	switch c.Subresource {
	case cel.Status:
		return keepAllBut(k, c, before, after, "status", "a status update cannot change other fields; set raw: true to test it anyway")
	case cel.Scale:
		if len(k.replicasPath) == 0 {
			return after, c.source.errorf(c.source.at("subresource"), "subresource: %s has no scale subresource", k.name)
		}
		return keepAllBut(k, c, before, after, k.replicasPath[0], "a scale request can change only the replicas; set raw: true to test it anyway")
	}
	if !k.hasStatus || reflect.DeepEqual(before["status"], after["status"]) {
		return after, nil
	}
	err := c.refuseField("status", "an update of the object cannot change its status; set subresource: status, or raw: true")
	delete(after, "status")
	if status, ok := before["status"]; ok {
		after["status"] = runtime.DeepCopyJSONValue(status)
	}
	return after, err
}

func keepAllBut(k *kind, c *Case, before, after map[string]any, field, why string) (map[string]any, error) {
	var problems []error
	for _, name := range slices.Sorted(maps.Keys(after)) {
		if name != field && !reflect.DeepEqual(before[name], after[name]) {
			problems = append(problems, c.refuseField(name, why))
		}
	}
	kept := runtime.DeepCopyJSON(before)
	delete(kept, field)
	if value, ok := after[field]; ok {
		kept[field] = value
	}
	if c.Subresource == cel.Scale {
		kept = k.scaled(before, after)
		if !reflect.DeepEqual(kept[field], after[field]) {
			problems = append(problems, c.refuseField(field, why))
		}
	}
	return kept, errors.Join(problems...)
}

// refuseField is nil unless the case spells the field out for the object after.
func (c *Case) refuseField(field, why string) error {
	for _, root := range []string{"patch", "new"} {
		for _, node := range []source{{file: c.source.file, own: c.source.own}, {file: c.source.file, own: c.source.defaulted}} {
			if _, depth := descend(node.own, []string{root, field}); depth == 2 {
				return c.source.errorf(node.at(root, field), "%s.%s: %s", root, field, why)
			}
		}
	}
	return nil
}

// granted is an authorizer that allows what a case lists and denies the rest.
type granted struct {
	grants           []Grant
	group, namespace string // what a grant without them means
}

// Authorize implements authorizer.UnconditionalAuthorizer.
func (g granted) Authorize(_ context.Context, a authorizer.Attributes) (authorizer.Decision, string, error) {
	for _, grant := range g.grants {
		if g.covers(grant, a) {
			return authorizer.DecisionAllow, "granted by the case", nil
		}
	}
	return authorizer.DecisionDeny, "not granted by the case", nil
}

func (g granted) covers(grant Grant, a authorizer.Attributes) bool {
	return a.IsResourceRequest() &&
		grant.Verb == a.GetVerb() &&
		grant.Resource == a.GetResource() &&
		grant.Subresource == a.GetSubresource() &&
		(grant.Name == "" || grant.Name == a.GetName()) &&
		cmp.Or(grant.Group, g.group) == a.GetAPIGroup() &&
		cmp.Or(grant.Namespace, g.namespace) == a.GetNamespace()
}
