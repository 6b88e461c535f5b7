package casefile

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
	"github.com/quorate/quorate/cel/suite/manifestfile"
	"github.com/quorate/quorate/cel/suite/standin"
)

// SampleName is the name of objects that have none.
const SampleName = "sample"

// NewRequest turns a case into the request that an API server would have judged.
// Problems carry their place in the case file.
func NewRequest(k *standin.Kind, c *Case, resource string) (*cel.Request, error) {
	before := k.Complete(c.Old, SampleName, c.Raw)
	after := objectAfter(k, c, before)
	if c.Operation == cel.Create {
		before = nil
	}
	problems := []error{checkObjects(k, c, before, after)}
	if !c.Raw {
		problems = append(problems, settle(k, c, before, &after))
	}
	after, before = DecodedInCase(k, after, c.Raw), DecodedInCase(k, before, c.Raw)
	r := &cel.Request{
		Operation: c.Operation, Resource: resource, Subresource: c.Subresource,
		User: c.User, DryRun: c.DryRun, Options: c.Options, Object: after, OldObject: before,
	}
	r.Namespace, r.Name = standin.Identity(after, before)
	r.Now, r.Facts = cmp.Or(c.Now, DefaultNow), &c.Facts
	if !c.Raw {
		k.SetServerMetadata(r)
	}
	r.NamespaceLabels = labels.Merge(labels.Set{corev1.LabelMetadataName: r.Namespace}, c.NamespaceLabels)
	return r, errors.Join(problems...)
}

func objectAfter(k *standin.Kind, c *Case, before map[string]any) map[string]any {
	if c.Operation == cel.Delete {
		return nil
	}
	base := before
	if c.New != nil {
		base = k.Complete(c.New, SampleName, c.Raw)
	}
	return k.Complete(mergePatch(base, c.Patch), SampleName, c.Raw)
}

// DecodedInCase returns a case's object of a built-in kind as the API server decodes it.
func DecodedInCase(k *standin.Kind, object map[string]any, raw bool) map[string]any {
	if raw || k.BuiltIn == nil {
		return object
	}
	object = k.Decoded(object)
	standin.DropNulls(object)
	return object
}

// checkObjects refuses what would keep a request from reaching the rules. A stored object can have
// values that the schema has come to refuse, and an update may keep them.
func checkObjects(k *standin.Kind, c *Case, before, after map[string]any) error {
	var inOld, inNew []manifestfile.Fault
	if before != nil {
		inOld = manifestfile.Only(k.Check(before, nil, c.Raw), manifestfile.UnknownField, field.ErrorTypeTypeInvalid)
	}
	if after != nil {
		inNew = k.Check(after, before, c.Raw)
	}
	if c.ExpectsInvalid() { // A misspelt field must not pass for the refusal.
		inNew = manifestfile.Only(inNew, manifestfile.UnknownField)
	}
	return errors.Join(c.FaultsOf("old", inOld), c.FaultsOf("new", inNew))
}

func (c *Case) FaultsOf(object string, faults []manifestfile.Fault) error {
	var problems []error
	for _, f := range faults {
		problems = append(problems, c.Source.Errorf(c.Source.InObject(f.Path, object), "%s: %s", object, f.Problem))
	}
	return errors.Join(problems...)
}

// settle makes of the object after what the API server would make of it.
func settle(k *standin.Kind, c *Case, before map[string]any, after *map[string]any) (err error) {
	switch {
	case *after == nil:
	case before != nil:
		*after, err = keep(k, c, before, *after)
	case k.HasStatus:
		err = c.refuseField("status", "the API server drops status on CREATE; set raw: true to test it anyway")
		delete(*after, "status")
	}
	return err
}

// keep undoes what the API server would not let the request change, and refuses
// a case that asks for such a change.
func keep(k *standin.Kind, c *Case, before, after map[string]any) (map[string]any, error) {
	switch c.Subresource {
	case cel.Status:
		return keepAllBut(k, c, before, after, "status", "a status update cannot change other fields; set raw: true to test it anyway")
	case cel.Scale:
		if len(k.ReplicasPath) == 0 {
			return after, c.Source.Errorf(c.Source.At("subresource"), "subresource: %s has no scale subresource", k.Name)
		}
		return keepAllBut(k, c, before, after, k.ReplicasPath[0], "a scale request can change only the replicas; set raw: true to test it anyway")
	}
	if !k.HasStatus || reflect.DeepEqual(before["status"], after["status"]) {
		return after, nil
	}
	err := c.refuseField("status", "an update of the object cannot change its status; set subresource: status, or raw: true")
	delete(after, "status")
	if status, ok := before["status"]; ok {
		after["status"] = runtime.DeepCopyJSONValue(status)
	}
	return after, err
}

func keepAllBut(k *standin.Kind, c *Case, before, after map[string]any, field, why string) (map[string]any, error) {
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
		kept = k.Scaled(before, after)
		if !reflect.DeepEqual(kept[field], after[field]) {
			problems = append(problems, c.refuseField(field, why))
		}
	}
	return kept, errors.Join(problems...)
}

// refuseField is nil unless the case spells the field out for the object after.
func (c *Case) refuseField(field, why string) error {
	for _, root := range []string{"patch", "new"} {
		for _, node := range []manifestfile.Source{{File: c.Source.File, Own: c.Source.Own}, {File: c.Source.File, Own: c.Source.Defaulted}} {
			if _, depth := manifestfile.Descend(node.Own, []string{root, field}); depth == 2 {
				return c.Source.Errorf(node.At(root, field), "%s.%s: %s", root, field, why)
			}
		}
	}
	return nil
}

// Granted is an authorizer that allows what a case lists and denies the rest.
type Granted struct {
	Grants           []Grant
	Group, Namespace string // what a grant without them means
}

// Authorize implements authorizer.UnconditionalAuthorizer.
func (g Granted) Authorize(_ context.Context, a authorizer.Attributes) (authorizer.Decision, string, error) {
	for _, grant := range g.Grants {
		if g.covers(grant, a) {
			return authorizer.DecisionAllow, "granted by the case", nil
		}
	}
	return authorizer.DecisionDeny, "not granted by the case", nil
}

func (g Granted) covers(grant Grant, a authorizer.Attributes) bool {
	return a.IsResourceRequest() &&
		grant.Verb == a.GetVerb() &&
		grant.Resource == a.GetResource() &&
		grant.Subresource == a.GetSubresource() &&
		(grant.Name == "" || grant.Name == a.GetName()) &&
		cmp.Or(grant.Group, g.Group) == a.GetAPIGroup() &&
		cmp.Or(grant.Namespace, g.Namespace) == a.GetNamespace()
}
