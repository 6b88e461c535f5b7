package parity

import (
	"maps"
	"reflect"
	"slices"
	"strings"
	"testing"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apiserver/pkg/admission"
	celplugin "k8s.io/apiserver/pkg/admission/plugin/cel"
	"k8s.io/apiserver/pkg/admission/plugin/webhook/matchconditions"
	"k8s.io/apiserver/pkg/authentication/user"
	"k8s.io/apiserver/pkg/cel/environment"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/cel"
	"github.com/quorate/quorate/cel/generate"
)

// matcher evaluates a match condition with the API server's code.
func matcher(t *testing.T, expression string) func(*cel.Request) bool {
	compiled := celplugin.NewConditionCompiler(environment.MustBaseEnvSet(environment.DefaultCompatibilityVersion())).CompileCondition(
		[]celplugin.ExpressionAccessor{&matchconditions.MatchCondition{Expression: expression}}, celplugin.OptionalVariableDeclarations{}, environment.NewExpressions)
	m := matchconditions.NewMatcher(compiled, nil, "webhook", "validating", "gate")
	return func(r *cel.Request) bool {
		var objects [2]runtime.Object
		var kind schema.GroupVersionKind
		for i, content := range []map[string]any{r.Object, r.OldObject} {
			if content != nil {
				objects[i] = &unstructured.Unstructured{Object: content}
				kind = objects[i].GetObjectKind().GroupVersionKind()
			}
		}
		attributes, err := admission.NewVersionedAttributes(admission.NewAttributesRecord(objects[0], objects[1], kind, r.Namespace, r.Name,
			kind.GroupVersion().WithResource(r.Resource), r.Subresource, admission.Operation(r.Operation), nil, false, &user.DefaultInfo{}), kind, nil)
		if err != nil {
			t.Fatal(err)
		}
		result := m.Match(t.Context(), attributes, nil, nil)
		if result.Error != nil {
			t.Fatal(result.Error)
		}
		return result.Matches
	}
}

// withMetadata returns the update that changes nothing but one entry of the old metadata.
func withMetadata(t *testing.T, r cel.Request, value any, path ...string) *cel.Request {
	r.Object = maps.Clone(r.OldObject)
	r.Object["metadata"] = runtime.DeepCopyJSONValue(r.OldObject["metadata"])
	if err := unstructured.SetNestedField(r.Object, value, append([]string{"metadata"}, path...)...); err != nil {
		t.Fatal(err)
	}
	return &r
}

// wantProtectionLifted checks that an update of only spec.deletionProtection skips the webhook, which has no objection of its own to it.
func wantProtectionLifted(t *testing.T, c *cel.Catalogue, engine *cel.Engine, r cel.Request, asked func(*cel.Request) bool) {
	r.Object = runtime.DeepCopyJSON(r.OldObject)
	isProtected, isSet, _ := unstructured.NestedBool(r.Object, "spec", "deletionProtection")
	if err := unstructured.SetNestedField(r.Object, isSet && !isProtected, "spec", "deletionProtection"); err != nil {
		t.Fatal(err)
	}
	if asked(&r) {
		t.Fatalf("the webhook is asked about a change of spec.deletionProtection in %v", r.OldObject)
	}
	if findings := engine.Judge(t.Context(), &r).Findings; !areAllOfTheCRD(c, findings) {
		t.Fatalf("a change of spec.deletionProtection is let by, though the webhook says %v", findings)
	}
}

// areAllOfTheCRD reports whether the CRD refuses the same without the webhook, as it does for an Etcd that was invalid before.
func areAllOfTheCRD(c *cel.Catalogue, findings []cel.Finding) bool {
	return !slices.ContainsFunc(findings, func(f cel.Finding) bool {
		rule, ok := c.Rule(f.Rule)
		return !ok || !rule.In(cel.LayerCRD)
	})
}

func changesOnlyProtection(r *cel.Request) bool {
	before, _, _ := unstructured.NestedMap(r.OldObject, "spec")
	after, _, _ := unstructured.NestedMap(r.Object, "spec")
	isChanged := before["deletionProtection"] != after["deletionProtection"]
	delete(before, "deletionProtection")
	delete(after, "deletionProtection")
	return r.Operation == cel.Update && isChanged && reflect.DeepEqual(before, after)
}

// The API server asks the webhook about every request that it would refuse, and not about a
// label or somebody's own annotation. Without any one of its clauses, the condition fails that.
func TestConditionLetsNoRefusalBy(t *testing.T) {
	if testing.Short() {
		t.Skip("slow")
	}
	c, crds := product(t)
	engine, err := cel.New(c, crds)
	if err != nil {
		t.Fatal(err)
	}
	condition, err := generate.WebhookCondition(c)
	if err != nil {
		t.Fatal(err)
	}
	asked, without := matcher(t, condition), map[string]func(*cel.Request) bool{}
	// Without the first clause, a creation ends in an error of the condition.
	for _, clause := range strings.Split(condition, "\n|| ")[1:] {
		without[clause] = matcher(t, strings.Replace(condition, clause, "false", 1))
	}
	all, refused := 0, 0
	for p := range productGenerator(t).Pairs(pairCount(t)/10, nil) {
		requests := []*cel.Request{p.Request}
		if r := *p.Request; r.Operation == cel.Update && r.Subresource == cel.Main {
			label, ticket := withMetadata(t, r, "night", "labels", "shift"), withMetadata(t, r, "4711", "annotations", "example.com/ticket")
			if asked(label) || asked(ticket) {
				t.Fatalf("pair %d: the webhook is asked about a change that no rule reads", p.Number)
			}
			if r.Resource == v1alpha1.ResourceEtcds {
				wantProtectionLifted(t, c, engine, r, asked)
			}
			requests = append(requests, label, ticket, withMetadata(t, r, []any{}, "finalizers"), withMetadata(t, r, "true", "annotations", v1alpha1.AnnotationSkipRestartCheck))
			for _, name := range []string{v1alpha1.AnnotationRelease, v1alpha1.AnnotationHeldByRestore, v1alpha1.AnnotationRequestedBy, v1alpha1.AnnotationResumes, v1alpha1.AnnotationAllowDelete} {
				requests = append(requests, withMetadata(t, r, "9", "annotations", name))
			}
		}
		for _, r := range requests {
			all++
			v := engine.Judge(t.Context(), r)
			if v.Outcome == cel.Allow || changesOnlyProtection(r) && areAllOfTheCRD(c, v.Findings) {
				continue
			}
			refused++
			if !asked(r) {
				t.Fatalf("pair %d is let by, though the webhook says %v", p.Number, v.Findings)
			}
			maps.DeleteFunc(without, func(_ string, asked func(*cel.Request) bool) bool { return !asked(r) })
		}
	}
	for clause := range without {
		t.Errorf("no request needs the clause %s", clause)
	}
	t.Logf("%d requests, of which the webhook refuses %d", all, refused)
}
