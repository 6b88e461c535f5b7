package lint

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"

	"github.com/google/cel-go/common/ast"
	"github.com/google/cel-go/common/operators"
	"github.com/google/cel-go/common/types"
	"github.com/google/cel-go/common/types/ref"
	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	admissioncel "k8s.io/apiserver/pkg/admission/plugin/cel"
	"sigs.k8s.io/yaml"

	"github.com/quorate/quorate/cel"
	"github.com/quorate/quorate/cel/internal/crdschema"
	"github.com/quorate/quorate/cel/internal/expr"
)

type schemaNode = apiextensionsv1.JSONSchemaProps

// requestSchema has the fields of a request that are left out when they are empty.
const requestSchema = `
required: [userInfo]
properties:
  subResource: &text {type: string}
  requestSubResource: *text
  userInfo: {properties: {uid: *text, extra: {type: object, additionalProperties: {type: array, items: *text}}}}
`

var metadataNode, requestNode = schemaOnce(metadataSchema), schemaOnce(requestSchema)

func schemaOnce(text string) func() *schemaNode {
	return sync.OnceValue(func() *schemaNode {
		node := &schemaNode{}
		_ = yaml.Unmarshal([]byte(text), node) // The text is a constant.
		return node
	})
}

// storedSchema returns the schema of a resource's objects with their metadata, or nil.
func storedSchema(group, resource string, crds []*apiextensionsv1.CustomResourceDefinition) *schemaNode {
	crd, ok := crdschema.Find(group, resource, crds)
	if !ok {
		return nil
	}
	for _, v := range crd.Spec.Versions {
		if v.Storage && v.Schema != nil && v.Schema.OpenAPIV3Schema != nil {
			root := *v.Schema.OpenAPIV3Schema
			root.Properties = map[string]schemaNode{}
			maps.Copy(root.Properties, v.Schema.OpenAPIV3Schema.Properties)
			root.Properties["metadata"] = *metadataNode()
			root.Required = append([]string{"apiVersion", "kind", "metadata"}, root.Required...)
			return &root
		}
	}
	return nil
}

// probe is what all scenarios of a rule share.
type probe struct {
	rule   *cel.Rule
	parsed map[string]*ast.AST
	// self is the schema at the rule's path, and live has those of the live variables.
	self   *schemaNode
	live   map[string]*schemaNode
	names  map[string]string
	folded map[string]ref.Val
	// callsValue is true if value() could turn an optional selection into a read.
	callsValue bool
}

// newProbe returns nil if the rule's schema is not known.
func newProbe(r *cel.Rule, resource string, schemaOf func(resource string) *schemaNode) *probe {
	p := &probe{rule: r, parsed: map[string]*ast.AST{}, self: schemaOf(resource), live: map[string]*schemaNode{},
		names: map[string]string{}, folded: map[string]ref.Val{}}
	if p.self == nil {
		return nil
	}
	for _, name := range crdschema.Steps(r.Path) {
		p.self = new(p.self.Properties[name])
	}
	for field, text := range expressionsOf(r) {
		if text != "" {
			p.parsed[field], _ = expr.Parse(text) // Compiling the rule reports a syntax error.
			p.callsValue = p.callsValue || strings.Contains(text, "value(")
		}
	}
	for name, read := range r.Live {
		if p.live[name] = schemaOf(read.Resource); read.Name == "" {
			p.live[name] = &schemaNode{Type: "array", Items: &apiextensionsv1.JSONSchemaPropsOrArray{Schema: p.live[name]}}
		}
	}
	return p
}

func (s *scenario) root(name string) symbol {
	switch name {
	case expr.Self:
		return symbol{name: name, schema: s.self, isAbsent: s.operation == cel.Delete}
	case expr.OldSelf:
		return symbol{name: name, schema: s.self, isAbsent: s.operation == cel.Create}
	case admissioncel.RequestVarName:
		return symbol{name: name, schema: requestNode()}
	}
	return symbol{name: name}
}

// child returns a field, a map's value or a list's item. isRead is false for a test of its presence.
func (s *scenario) child(parent, key symbol, isRead bool) symbol {
	name, _ := key.constant.(types.String)
	v, node := symbol{name: parent.name + "." + string(name)}, parent.schema
	if name == "" {
		v.name = parent.name + "[" + key.name + "]"
	}
	switch {
	case parent.name == expr.Variables:
		return s.valueOf(cel.VariableField(slices.IndexFunc(s.rule.Variables, func(v cel.Variable) bool { return v.Name == string(name) })))
	case parent.name == expr.Live:
		read := s.rule.Live[string(name)]
		v.schema, v.mayBeAbsent, v.failures = s.live[string(name)], read.Name != "", s.valueOf(read.Field(string(name))).failures
	case v.name == "request.operation":
		return constant(types.String(s.operation))
	case len(parent.items) > 0:
		index, _ := key.constant.(types.Int)
		return parent.items[max(0, min(int(index), len(parent.items)-1))]
	case node == nil:
		v.isAbsent, v.mayBeAbsent = parent.isEmpty() && !isRead, !isRead
		return v
	case node.Items != nil:
		return symbol{name: parent.name + "[]", schema: node.Items.Schema}
	case node.AdditionalProperties != nil:
		v.schema, v.mayBeAbsent = node.AdditionalProperties.Schema, key.keyOf != parent.name
	default:
		if property, ok := node.Properties[string(name)]; ok {
			// The API server drops the status of a new object after it has set the defaults.
			isLater := s.operation == cel.Create && s.rule.Path == "" && (v.name == "self.status" || v.name == "self.metadata.resourceVersion")
			v.schema, v.mayBeAbsent = &property, isLater || property.Default == nil && !slices.Contains(node.Required, string(name))
		}
	}
	if s.isSurvey && (isRead || s.callsValue) && v.mayBeAbsent && !slices.Contains(s.optional, v.name) {
		s.optional = append(s.optional, v.name)
	}
	v.isAbsent = v.mayBeAbsent && v.name == s.absent
	return v
}

// selection is one step of a read, such as .spec, .?etcd or ['team'].
type selection struct {
	// index is nil for a field.
	index              ast.Expr
	field              string
	isOptional, isTest bool
}

// splitRead splits a.b[c].?d into a and its selections.
func splitRead(e ast.Expr) (root ast.Expr, path []selection) {
	for {
		var step selection
		switch call := e.AsCall(); {
		case e.Kind() == ast.SelectKind:
			step, e = selection{field: e.AsSelect().FieldName(), isTest: e.AsSelect().IsTestOnly()}, e.AsSelect().Operand()
		case call.FunctionName() == operators.OptSelect:
			step, e = selection{field: fmt.Sprint(call.Args()[1].AsLiteral()), isOptional: true}, call.Args()[0]
		case call.FunctionName() == operators.Index, call.FunctionName() == operators.OptIndex:
			step, e = selection{index: call.Args()[1], isOptional: call.FunctionName() == operators.OptIndex}, call.Args()[0]
		default:
			slices.Reverse(path)
			return e, path
		}
		path = append(path, step)
	}
}

// read follows the path to its end also after a failure, because the guarded form needs all of it.
func (s *scenario) read(whole, root ast.Expr, path []selection, bound bindings) symbol {
	v := s.eval(root, bound)
	guardFrom, hasFailed, isOfNull := len(path), false, false
	for i, step := range path {
		key := symbol{constant: types.String(step.field)}
		if step.index != nil {
			key = s.eval(step.index, bound)
		}
		if failures := union(v.failures, key.failures); failures != nil {
			return symbol{failures: failures}
		}
		parent, isSafe := v, v.isOptional || step.isOptional || step.isTest
		v = s.child(parent, key, !isSafe)
		if parent.name == expr.Variables || parent.name == expr.Live { // These are always set, if only to null.
			v.isOptional = v.isOptional || step.isOptional
			continue
		}
		if parent.isAbsent || parent.mayBeAbsent || v.mayBeAbsent {
			guardFrom = min(guardFrom, i)
		}
		switch {
		case isSafe:
			v.isOptional, v.isAbsent, v.mayBeAbsent = true, v.isAbsent || parent.isAbsent, v.mayBeAbsent || parent.mayBeAbsent
		case parent.isAbsent || v.isAbsent:
			hasFailed, isOfNull, v.isAbsent = true, isOfNull || parent.isAbsent, false
		case !hasFailed:
			s.requirePresent(parent)
			s.requirePresent(v)
		}
		v.mayBeAbsent = v.mayBeAbsent && isSafe
	}
	switch {
	case isOfNull: // No value of a field stands for an object that does not exist.
		return symbol{failures: []cel.RuleProblem{s.unguarded(whole, guardFrom, "")}}
	case hasFailed:
		return symbol{failures: []cel.RuleProblem{s.unguarded(whole, guardFrom, s.fallback(whole, v.schema))}}
	case path[len(path)-1].isTest:
		return boolean(s.isPresent(v))
	}
	return v
}
