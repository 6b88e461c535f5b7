package cel_test

import (
	"maps"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	celgo "github.com/google/cel-go/cel"
	"github.com/google/cel-go/common/ast"
	"github.com/google/cel-go/common/operators"
	"github.com/google/cel-go/common/types"

	"github.com/quorate/quorate/cel"
	"github.com/quorate/quorate/cel/internal/expr"
	"github.com/quorate/quorate/internal/testing/ruletest"
)

// writtenByKubernetes are the built-in resources whose status rules may read without protecting it. No role for users
// can write those, and their owners correct them at once, which the sweep on real nodes checks. A rule would have to know
// the user name of every platform's kubelets and controllers, and no pod would become ready where it did not.
var writtenByKubernetes = []string{"apps/v1/statefulsets", "v1/nodes", "v1/persistentvolumeclaims", "v1/persistentvolumes", "v1/pods"}

// A refusal is worth nothing if the requester can first write the status on which it depends.
func TestDenyRulesReadOnlyProtectedStatus(t *testing.T) {
	own, crds := ruletest.RealRules(t)
	components, err := cel.Load(os.DirFS("rules"), "components")
	if err != nil {
		t.Fatal(err)
	}
	readers := map[statusPart][]string{}
	for _, r := range slices.Concat(own.Rules, components.Rules) {
		if r.Action != cel.ActionWarn && !slices.Equal(r.RunsFor(), []string{cel.Status}) {
			for part := range statusReadBy(t, r) {
				readers[part] = append(readers[part], r.ID)
			}
		}
	}
	for _, crd := range crds {
		// guard/members may read any part of these.
		if resource := crd.Spec.Names.Plural; resource == "etcds" || resource == "externaletcds" {
			for field := range crd.Spec.Versions[0].Schema.OpenAPIV3Schema.Properties["status"].Properties {
				part := statusPart{resource: resource, field: field}
				readers[part] = append(readers[part], cel.ClusterVar)
			}
		}
		for _, field := range statusFieldsOfFacts(t) {
			if _, exists := crd.Spec.Versions[0].Schema.OpenAPIV3Schema.Properties["status"].Properties[field]; exists {
				part := statusPart{resource: crd.Spec.Names.Plural, field: field}
				readers[part] = append(readers[part], "facts")
			}
		}
	}

	// These show that the search follows oldSelf, live objects, variables, the items of live lists, and facts.
	for _, part := range []statusPart{
		{"etcds", "conditions", "ScaleOperationInProgress"}, {"externaletcds", "pods", ""},
		{"talosmachines", "conditions", "Removal"}, {"etcdbackups", "snapshots", ""},
	} {
		if readers[part] == nil {
			t.Errorf("found no reader of %+v", part)
		}
	}
	for part, ids := range readers {
		protects := func(r *cel.Rule) bool { return refusesChangeOf(t, r, part) }
		if !slices.Contains(writtenByKubernetes, part.resource) && !slices.ContainsFunc(own.Rules, protects) {
			t.Errorf("no rule protects %+v, which is read by %s", part, strings.Join(ids, ", "))
		}
	}
}

// statusPart is a field of a resource's status, or one of its conditions.
type statusPart struct{ resource, field, conditionType string }

// statusFieldsOfFacts returns the fields from which facts.go derives the facts of users' rules.
func statusFieldsOfFacts(t *testing.T) (fields []string) {
	source, err := os.ReadFile("facts.go")
	if err != nil {
		t.Fatal(err)
	}
	for _, match := range regexp.MustCompile(`"status", "(\w+)"`).FindAllSubmatch(source, -1) {
		fields = append(fields, string(match[1]))
	}
	return fields
}

// refusesChangeOf reports whether a rule for a status refuses an update that changes nothing but the part.
func refusesChangeOf(t *testing.T, r *cel.Rule, part statusPart) bool {
	if !slices.Contains(r.AppliesTo(), part.resource) || !slices.Equal(r.RunsFor(), []string{cel.Status}) || r.Action == cel.ActionWarn {
		return false
	}
	object := func(value any) any {
		if part.field == "conditions" {
			value = []any{map[string]any{"type": part.conditionType, "status": value}}
		}
		return map[string]any{"status": map[string]any{part.field: value}}
	}
	env, err := celgo.NewEnv(celgo.OptionalTypes())
	if err != nil {
		t.Fatal(err)
	}
	variables := map[string]any{}
	evaluate := func(expression string) any {
		parsed, issues := env.Parse(expression)
		if issues.Err() != nil {
			t.Fatal(issues.Err())
		}
		program, err := env.Program(parsed)
		if err != nil {
			t.Fatal(err)
		}
		value, _, err := program.Eval(map[string]any{expr.Self: object("True"), expr.OldSelf: object("False"), expr.Variables: variables})
		if err != nil {
			t.Fatalf("%s: %v", r.ID, err)
		}
		return value
	}
	for _, v := range r.DecidingVariables() {
		variables[v.Name] = evaluate(v.Expression)
	}
	return evaluate(r.Expression) == types.False
}

// statusReadBy returns the parts of statuses on which a rule's verdict can depend.
func statusReadBy(t *testing.T, r *cel.Rule) map[statusPart]bool {
	tracer := statusTracer{t, r.ID, map[statusPart]bool{}}
	// The names live and variables stand for themselves, so that a selection such as live.etcd gives another name.
	scope := map[string][]string{expr.Live: {expr.Live}, expr.Variables: {expr.Variables}}
	for _, resource := range r.AppliesTo() {
		scope[expr.Self] = append(scope[expr.Self], strings.TrimSuffix(resource+"."+r.Path, "."))
	}
	scope[expr.OldSelf] = scope[expr.Self]
	for name, read := range r.Live {
		scope[expr.Live+"."+name] = []string{read.Resource}
	}
	trace := func(expression string) []string {
		parsed, err := expr.Parse(expression)
		if err != nil {
			t.Fatal(err)
		}
		return tracer.trace(parsed.Expr(), scope)
	}
	for _, v := range r.DecidingVariables() {
		scope[v.Reference()] = trace(v.Expression)
	}
	trace(r.Expression)

	// Conditions are protected by their types. Without a type, the rule depends on all of them.
	for part := range maps.Clone(tracer.read) {
		if part.conditionType != "" {
			delete(tracer.read, statusPart{resource: part.resource, field: part.field})
		}
	}
	return tracer.read
}

// statusTracer follows values from the objects through an expression.
type statusTracer struct {
	t    *testing.T
	rule string
	read map[statusPart]bool
}

// trace returns the paths that an expression's value can come from, such as etcds.status.members. An item has the path of its list,
// and a map literal has its values' paths after their keys, such as pod=v1/pods.
func (s statusTracer) trace(e ast.Expr, scope map[string][]string) (paths []string) {
	switch e.Kind() {
	case ast.IdentKind:
		return scope[e.AsIdent()]
	case ast.SelectKind:
		return s.selectField(e.AsSelect().Operand(), e.AsSelect().FieldName(), scope)
	case ast.CallKind:
		return s.traceCall(e.AsCall(), scope)
	case ast.ListKind:
		for _, item := range e.AsList().Elements() {
			paths = append(paths, s.trace(item, scope)...)
		}
	case ast.MapKind:
		for _, entry := range e.AsMap().Entries() {
			for _, path := range s.trace(entry.AsMapEntry().Value(), scope) {
				paths = append(paths, strings.Join(stringsIn(entry.AsMapEntry().Key()), "")+"="+path)
			}
		}
	case ast.ComprehensionKind:
		loop, inner := e.AsComprehension(), maps.Clone(scope)
		inner[loop.IterVar()] = s.trace(loop.IterRange(), scope)
		inner[loop.IterVar2()] = inner[loop.IterVar()]
		inner[loop.AccuVar()] = s.trace(loop.AccuInit(), scope)
		inner[loop.AccuVar()] = slices.Concat(inner[loop.AccuVar()], s.trace(loop.LoopStep(), inner))
		return s.trace(loop.Result(), inner)
	}
	return paths
}

func (s statusTracer) traceCall(call ast.CallExpr, scope map[string][]string) (paths []string) {
	operands := call.Args()
	if call.IsMemberFunction() {
		operands = append([]ast.Expr{call.Target()}, operands...)
	}
	switch call.FunctionName() {
	case operators.OptSelect, operators.Index, operators.OptIndex:
		if field := stringsIn(operands[1]); len(field) == 1 {
			return s.selectField(operands[0], field[0], scope)
		}
	case operators.Conditional:
		s.trace(operands[0], scope)
		operands = operands[1:]
	}
	for _, operand := range operands {
		paths = append(paths, s.trace(operand, scope)...)
	}
	slices.Sort(paths)
	paths = slices.Compact(paths)
	if !slices.Contains([]string{operators.Equals, operators.NotEquals, operators.In, "startsWith"}, call.FunctionName()) {
		return paths
	}
	for _, path := range paths {
		if resource, isType := strings.CutSuffix(path, ".status.conditions.type"); isType {
			for _, conditionType := range slices.Concat(stringsIn(operands[0]), stringsIn(operands[1])) {
				s.read[statusPart{resource, "conditions", conditionType}] = true
			}
		}
	}
	return nil
}

func (s statusTracer) selectField(operand ast.Expr, field string, scope map[string][]string) (paths []string) {
	parents := s.trace(operand, scope)
	if field == "status" && len(parents) == 0 {
		s.t.Errorf("%s reads the status of something that this test cannot trace", s.rule)
	}
	for _, parent := range parents {
		if parent == expr.Live || parent == expr.Variables {
			return scope[parent+"."+field]
		}
		if key, path, isEntry := strings.Cut(parent, "="); isEntry {
			if key == field {
				paths = append(paths, path)
			}
			continue
		}
		if resource, isStatus := strings.CutSuffix(parent, ".status"); isStatus && !strings.Contains(resource, ".") {
			s.read[statusPart{resource: resource, field: field}] = true
		}
		paths = append(paths, parent+"."+field)
	}
	return paths
}

// stringsIn returns the value of a string literal, or those of a list.
func stringsIn(e ast.Expr) (values []string) {
	if value, isString := e.AsLiteral().(types.String); isString {
		return []string{string(value)}
	}
	for _, item := range e.AsList().Elements() {
		values = append(values, stringsIn(item)...)
	}
	return values
}
