// Package lint finds the mistakes in a rule before a request does: invalid fields, wrong types, excessive cost, and reads of
// fields that can be absent.
package lint

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"math"
	"slices"
	"strings"

	celgo "github.com/google/cel-go/cel"
	"github.com/google/cel-go/checker"
	"github.com/google/cel-go/common/ast"
	"github.com/google/cel-go/common/operators"
	"github.com/google/cel-go/common/types"
	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	"k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/validation"
	"k8s.io/apiextensions-apiserver/pkg/apiserver/schema/cel/model"
	apiservercel "k8s.io/apiserver/pkg/cel"
	"k8s.io/apiserver/pkg/cel/library"
	"sigs.k8s.io/yaml"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/cel"
	"github.com/quorate/quorate/cel/internal/crdschema"
	"github.com/quorate/quorate/cel/internal/expr"
)

// RuleChecker checks AdmissionRules before they are stored. It is safe for concurrent use.
type RuleChecker struct {
	// BuiltIn are the rules whose names are taken.
	BuiltIn *cel.Catalogue
	// CRDs are Quorate's. Their schemas give the variables their types and sizes.
	CRDs []*apiextensionsv1.CustomResourceDefinition
}

// Check returns the problems of a rule that has passed schema validation. It finds unknown fields and
// wrong types in the expressions, and limits their estimated cost as the API server does for a CRD rule.
// A context that has ended is a problem too.
func (c RuleChecker) Check(ctx context.Context, a *v1alpha1.AdmissionRule) []cel.RuleProblem {
	r := cel.FromAdmissionRule(a)
	if problem, ok := r.Oversized(); ok {
		return cel.InSpec([]cel.RuleProblem{problem})
	}
	problems := validateUserRule(c.BuiltIn, r)
	if len(problems) > 0 {
		return problems
	}
	x, err := c.newTypeChecker(r)
	if err != nil {
		return []cel.RuleProblem{{Field: "spec.resource", Message: err.Error()}}
	}
	withoutVariables := *x // The objects are read before any variable is known.
	for i, v := range r.Variables {
		if problems = x.declare(ctx, fmt.Sprintf("spec.variables[%d].expression", i), v); len(problems) > 0 {
			return problems // Every expression that reads the variable would be reported too.
		}
	}
	problems = x.check(ctx, "spec.expression", r.Expression, celgo.BoolType)
	if strings.TrimSpace(r.MessageExpression) != "" {
		problems = append(problems, x.check(ctx, "spec.messageExpression", r.MessageExpression, celgo.StringType)...)
	}
	for _, name := range slices.Sorted(maps.Keys(r.Live)) {
		if read := r.Live[name]; read.Name != "" {
			problems = append(problems, withoutVariables.check(ctx, "spec.live."+name+".name", read.Name, celgo.StringType)...)
		} else if read.Selector != "" {
			problems = append(problems, withoutVariables.check(ctx, "spec.live."+name+".selector", read.Selector, celgo.StringType)...)
		}
	}
	if len(problems) > 0 {
		return problems
	}
	if err := cel.CompileUserRule(a).Err; err != nil {
		return []cel.RuleProblem{{Field: "spec", Message: err.Error()}}
	}
	return c.UnknownZones(a)
}

// typeChecker compiles expressions with the types of the schemas.
type typeChecker struct {
	env *celgo.Env
	// roots are the types of the variables.
	roots map[string]*apiservercel.DeclType
	// variables are those that were declared so far, and variablesCost is the sum of their estimates.
	variables     []cel.Variable
	variablesCost uint64
}

// Sizes that the cost estimate assumes where Kubernetes has no limit. The runtime limit catches larger ones.
const (
	assumedLiveItems = 1000
	assumedSize      = 256
)

func (c RuleChecker) newTypeChecker(r *cel.Rule) (*typeChecker, error) {
	self, err := c.objectType(r.Resource)
	if err != nil {
		return nil, err
	}
	fields := map[string]*apiservercel.DeclField{}
	for name, read := range r.Live {
		t, err := c.objectType(read.Resource)
		if err != nil {
			return nil, err
		}
		if read.Name == "" {
			t = apiservercel.NewListType(t, assumedLiveItems)
		}
		fields[name] = apiservercel.NewDeclField(name, t, true, nil, nil)
	}
	env, roots, err := cel.TypedEnv(self, fields)
	return &typeChecker{env: env, roots: roots}, err
}

// metadataSchema replaces that of a CRD, which has only the name.
const metadataSchema = `
type: object
required: [name, namespace, uid, resourceVersion, creationTimestamp, generation]
properties:
  name: &name {type: string, maxLength: 253}
  generateName: *name
  namespace: *name
  uid: *name
  resourceVersion: *name
  creationTimestamp: *name
  deletionTimestamp: *name
  generation: {type: integer}
  labels: {type: object, maxProperties: 256, additionalProperties: *name}
  annotations: {type: object, maxProperties: 256, additionalProperties: {type: string, maxLength: 4096}}
  finalizers: {type: array, maxItems: 256, items: *name}
  ownerReferences:
    type: array
    maxItems: 256
    items:
      type: object
      required: [apiVersion, kind, name, uid]
      properties: {apiVersion: *name, kind: *name, name: *name, uid: *name, controller: {type: boolean}}
`

// objectType returns the type of an object as the webhook receives it.
func (c RuleChecker) objectType(resource string) (*apiservercel.DeclType, error) {
	crd, ok := crdschema.Find(v1alpha1.Group, resource, c.CRDs)
	if !ok || crd.Spec.Scope != apiextensionsv1.NamespaceScoped {
		return nil, fmt.Errorf("%w: %s.%s", crdschema.ErrNoCRD, resource, v1alpha1.Group)
	}
	version := *crd.Spec.Versions[0].DeepCopy()
	var metadata apiextensionsv1.JSONSchemaProps
	if err := yaml.Unmarshal([]byte(metadataSchema), &metadata); err != nil {
		return nil, fmt.Errorf("read the schema of metadata: %w", err)
	}
	version.Schema.OpenAPIV3Schema.Properties["metadata"] = metadata
	crdschema.EachNode(version.Schema.OpenAPIV3Schema, "", func(_ string, node *apiextensionsv1.JSONSchemaProps) {
		if node.Type == "string" && node.Format != "" { // The webhook gets a time as a string.
			node.Format, node.MaxLength = "", new(int64(assumedSize))
		}
	})
	structural, err := crdschema.Structural(version)
	if err != nil {
		return nil, err
	}
	return model.SchemaDeclType(structural, false).MaybeAssignTypeName(crd.Spec.Names.Kind), nil
}

func (x *typeChecker) check(ctx context.Context, field, expression string, want *celgo.Type) []cel.RuleProblem {
	_, _, problems := x.compile(ctx, field, expression, want)
	return problems
}

// declare checks a variable, and makes it known to the later expressions.
func (x *typeChecker) declare(ctx context.Context, field string, v cel.Variable) []cel.RuleProblem {
	checked, cost, problems := x.compile(ctx, field, v.Expression, nil)
	if len(problems) > 0 {
		return problems
	}
	env, err := x.env.Extend(celgo.Variable(v.Reference(), checked.OutputType()))
	if err != nil {
		return []cel.RuleProblem{{Field: field, Message: err.Error()}}
	}
	x.env, x.variables, x.variablesCost = env, append(x.variables, v), cost
	bound := x.boundOf(checked.NativeRep().Expr())
	if bound != nil && checked.OutputType().Kind() == types.ListKind && !checked.OutputType().IsExactType(bound.CelType()) {
		bound = &apiservercel.DeclType{MaxElements: bound.MaxElements} // map has replaced the items.
	}
	x.roots[v.Reference()] = bound
	return nil
}

// boundOf returns a type of the schemas whose limits also hold for the value of an expression, or nil.
func (x *typeChecker) boundOf(e ast.Expr) *apiservercel.DeclType {
	fieldOf := func(operand ast.Expr, name string) *apiservercel.DeclType {
		if t := x.boundOf(operand); t != nil && t.Fields[name] != nil {
			return t.Fields[name].Type
		}
		return nil
	}
	switch call := e.AsCall(); {
	case e.Kind() == ast.IdentKind:
		return x.roots[e.AsIdent()]
	case e.Kind() == ast.SelectKind:
		return fieldOf(e.AsSelect().Operand(), e.AsSelect().FieldName())
	case e.Kind() == ast.ComprehensionKind: // filter and map return at most as many items as they get.
		return x.boundOf(e.AsComprehension().IterRange())
	case call.FunctionName() == operators.OptSelect:
		return fieldOf(call.Args()[0], fmt.Sprint(call.Args()[1].AsLiteral()))
	case call.FunctionName() == "orValue":
		return x.boundOf(call.Target())
	case call.FunctionName() == operators.Add: // Each variable could otherwise double the one before it for free.
		sum := apiservercel.NewListType(apiservercel.DynType, 0)
		for _, operand := range call.Args() {
			sum.MaxElements += cmp.Or(x.boundOf(operand), &apiservercel.DeclType{MaxElements: assumedSize}).MaxElements
		}
		sum.ElemType, sum.MaxElements = nil, min(sum.MaxElements, math.MaxInt32)
		return sum
	}
	return nil
}

// compile returns an expression with its estimated cost, which includes that of the declared variables. A nil want accepts any type.
func (x *typeChecker) compile(
	ctx context.Context, field, expression string, want *celgo.Type,
) (_ *celgo.Ast, cost uint64, problems []cel.RuleProblem) {
	if err := ctx.Err(); err != nil {
		return nil, 0, []cel.RuleProblem{{Field: field, Message: "the expression was not checked: " + err.Error()}}
	}
	if problem, ok := cel.UndefinedVariable(expression, x.variables); ok {
		problem.Field = field
		return nil, 0, []cel.RuleProblem{problem}
	}
	checked, issues := expr.Check(x.env, expression)
	for _, e := range issues.Errors() {
		line, column := max(e.Location.Line(), 1), max(e.Location.Column(), 0)+1
		problems = append(problems, cel.RuleProblem{Field: field, Line: line, Column: column, Message: e.Message})
	}
	if len(problems) > 0 {
		return nil, 0, problems
	}
	if got := checked.OutputType(); want != nil && !got.IsExactType(want) && !got.IsExactType(celgo.DynType) {
		message := fmt.Sprintf("the expression must return a %s, but returns %s", want, got)
		return nil, 0, []cel.RuleProblem{{Field: field, Line: 1, Column: 1, Message: message}}
	}
	cost, err := x.cost(checked)
	if err != nil {
		return nil, 0, []cel.RuleProblem{{Field: field, Message: err.Error()}}
	}
	if cost += min(x.variablesCost, math.MaxUint64-cost); cost > validation.StaticEstimatedCostLimit {
		line, column := outermostLoop(checked)
		message := fmt.Sprintf("the estimated cost is %d, and the limit is %d; use fewer nested loops",
			cost, validation.StaticEstimatedCostLimit)
		return nil, 0, []cel.RuleProblem{{Field: field, Line: line, Column: column, Message: message}}
	}
	return checked, cost, nil
}

func (x *typeChecker) cost(checked *celgo.Ast) (uint64, error) {
	estimate, err := x.env.EstimateCost(checked, &library.CostEstimator{SizeEstimator: x})
	if err != nil {
		return 0, fmt.Errorf("estimate the cost: %w", err)
	}
	return estimate.Max, nil
}

// outermostLoop returns the position of the most deeply nested group of loops.
func outermostLoop(checked *celgo.Ast) (line, column int) {
	line, column = 1, 1
	tree, most := checked.NativeRep(), 0
	loops := func(e ast.NavigableExpr) []ast.NavigableExpr {
		return ast.MatchDescendants(e, ast.KindMatcher(ast.ComprehensionKind))
	}
	for _, loop := range loops(ast.NavigateAST(tree)) {
		if nested := len(loops(loop)); nested > most {
			at := tree.SourceInfo().GetStartLocation(loop.ID())
			line, column, most = at.Line(), at.Column()+1, nested
		}
	}
	return line, column
}

// EstimateSize implements checker.CostEstimator with the limits of the schema.
func (x *typeChecker) EstimateSize(node checker.AstNode) *checker.SizeEstimate {
	var t *apiservercel.DeclType
	for i, step := range node.Path() {
		switch {
		case i == 0:
			t = x.roots[step]
		case t == nil:
		case step == "@keys":
			t = nil
		case t.Fields[step] != nil:
			t = t.Fields[step].Type
		default: // an item, or a value of a map
			t = t.ElemType
		}
	}
	if t == nil {
		return &checker.SizeEstimate{Max: assumedSize}
	}
	return &checker.SizeEstimate{Max: uint64(max(t.MaxElements, 0))}
}

// EstimateCallCost implements checker.CostEstimator. Kubernetes' estimator knows the functions.
func (*typeChecker) EstimateCallCost(string, string, *checker.AstNode, []checker.AstNode) *checker.CallEstimate {
	return nil
}

// UnknownZones returns those problems of Check that do not keep the rule from being evaluated.
func (RuleChecker) UnknownZones(a *v1alpha1.AdmissionRule) []cel.RuleProblem {
	return cel.InSpec(cel.FromAdmissionRule(a).UnknownZones())
}
