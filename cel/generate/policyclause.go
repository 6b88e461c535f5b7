package generate

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/google/cel-go/common/types"
	admissionregistrationv1 "k8s.io/api/admissionregistration/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	admissioncel "k8s.io/apiserver/pkg/admission/plugin/cel"

	"github.com/quorate/quorate/cel"
	"github.com/quorate/quorate/cel/internal/crdschema"
	"github.com/quorate/quorate/cel/internal/expr"
)

// clause is one rule on its way into a policy.
//
// A rule of the CRD layer gets guards, so that it means what the CRD means:
//   - it is not judged where its node is absent or null;
//   - a transition rule, one that mentions oldSelf, is not judged where the old
//     node is absent or null, creation included;
//   - a denial by any other rule is forgiven where its node is as it was. An
//     error is not, which is why the comparison comes last. The root is never
//     forgiven: the API server cannot match up metadata, so it always differs.
//     One difference remains: the CRD takes a reordered map list for equal, a
//     policy does not.
//
// A rule without the CRD layer is taken as it is: its nodes are null where absent.
type clause struct {
	rule                *cel.Rule
	node                nodeNames
	expression, message string
	transition, exempt  bool
	operations          []cel.Operation
	subresources        []string
	usesOld             bool
	// named are the rule's own variables, as the policy has them.
	named []admissionregistrationv1.Variable
	// unchanged are variables that together say that the rule need not be evaluated. There may be none.
	unchanged []admissionregistrationv1.Variable
}

func newClause(r *cel.Rule) (clause, error) {
	node, err := nodeOf(r.Path)
	if err != nil {
		return clause{}, err
	}
	// A policy has the variables of several rules, and those of the nodes, which have no prefix.
	prefix := strings.ReplaceAll(r.ID, "-", "_") + "__"
	expression, errExpression := translate(expr.PrefixVariables(r.Expression, prefix), node)
	message, errMessage := translate(expr.PrefixVariables(r.MessageExpression, prefix), node)
	if err := errors.Join(errExpression, errMessage, policyProblem(r)); err != nil {
		return clause{}, err
	}
	inExpression, inMessage := r.Mentions(expr.OldSelf), expr.Mentions(r.UsesOf(r.MessageExpression), expr.OldSelf)
	c := clause{
		rule: r, node: node, expression: expression, message: message,
		transition: r.In(cel.LayerCRD) && inExpression, exempt: r.Binds == cel.BindsAllButController,
		operations: r.RunsOn(), subresources: slices.DeleteFunc(slices.Clone(r.RunsFor()), isScale),
		usesOld: r.In(cel.LayerCRD) || inExpression || inMessage,
	}
	for _, v := range r.VariablesOf(r.Expression, r.MessageExpression) {
		translated, err := translate(expr.PrefixVariables(v.Expression, prefix), node)
		if err != nil {
			return clause{}, fmt.Errorf("variable %s: %w", v.Name, err)
		}
		c.named = append(c.named, admissionregistrationv1.Variable{Name: prefix + v.Name, Expression: translated})
	}
	switch {
	case c.transition:
		c.operations = []cel.Operation{cel.Update}
	case r.In(cel.LayerCRD) && inMessage:
		return clause{}, errors.New("messageExpression uses oldSelf but expression does not: a CRD provides oldSelf only if expression uses it")
	case r.In(cel.LayerCRD):
		c.operations = []cel.Operation{cel.Create, cel.Update}
	}
	return c, nil
}

func translate(expression string, node nodeNames) (string, error) {
	if strings.TrimSpace(expression) == "" {
		return "", nil
	}
	return expr.Rename(strings.TrimSpace(expression), node.self(), node.oldSelf())
}

// policyProblem says what keeps the rule out of any policy. Its expressions can
// be parsed.
func policyProblem(r *cel.Rule) error {
	if slices.ContainsFunc(r.Subresources, isScale) {
		return fmt.Errorf("subresource scale: %w", ErrNotForPolicy)
	}
	for _, expression := range []string{r.Expression, r.MessageExpression} {
		for _, name := range []string{expr.Live, cel.FactsVar, cel.NowVar, cel.ReservationsVar, cel.ClusterVar} {
			if expr.MentionsFree(r.UsesOf(expression), name) {
				return fmt.Errorf("variable %s: %w", name, ErrNotForPolicy)
			}
		}
	}
	return variablesProblem(r)
}

func isScale(subresource string) bool { return subresource == cel.Scale }

func (c clause) policy(resource string) string {
	name := policyPrefix + resource
	if slices.Equal(c.subresources, []string{cel.Status}) {
		name += statusSuffix
	}
	if c.exempt {
		name += exemptSuffix
	}
	return name
}

func (c clause) validation(operations []cel.Operation, subresources []string) admissionregistrationv1.Validation {
	return admissionregistrationv1.Validation{
		Expression:        c.unlessUnchanged("true", c.guarded(operations, subresources)),
		Message:           strings.TrimSpace(c.rule.Message),
		MessageExpression: c.unlessUnchanged("''", c.message),
		Reason:            new(c.reason()),
	}
}

// reason: a policy knows two of the four reasons.
func (c clause) reason() metav1.StatusReason {
	if c.rule.Reason == "FieldValueForbidden" {
		return metav1.StatusReasonForbidden
	}
	return metav1.StatusReasonInvalid
}

// guarded puts the expression behind what must hold before it is judged. The
// last parenthesis has a line of its own, since a comment may end the expression.
func (c clause) guarded(operations []cel.Operation, subresources []string) string {
	guards := c.guards(operations, subresources)
	if len(guards) == 0 && !c.ratchets() {
		return c.expression
	}
	out := strings.Join(append(guards, "(\n"+c.expression+"\n)"), " || ")
	if c.ratchets() {
		out += fmt.Sprintf(" ? true : %s == %s", c.node.self(), c.node.oldSelf())
	}
	return out
}

func (c clause) ratchets() bool {
	return c.rule.In(cel.LayerCRD) && !c.transition && !c.node.root()
}

func (c clause) guards(operations []cel.Operation, subresources []string) []string {
	var out []string
	if !c.rule.In(cel.LayerCRD) {
		out = append(out, narrower("request.operation", operations, c.operations)...)
		return append(out, narrower(subresourceVar, subresources, c.subresources)...)
	}
	if !c.node.root() || slices.Contains(operations, cel.Delete) {
		out = append(out, c.node.self()+" == null")
	}
	if c.transition {
		out = append(out, c.node.oldSelf()+" == null")
	}
	return out
}

// subresourceVar: the field is absent, not empty, for the object itself.
const subresourceVar = "request.?subResource.orValue('')"

// narrower lets pass what the policy matches for other rules' sake.
func narrower[T ~string](variable string, matched, wanted []T) []string {
	if !slices.ContainsFunc(matched, func(v T) bool { return !slices.Contains(wanted, v) }) {
		return nil
	}
	others := make([]string, len(wanted))
	for i, v := range wanted {
		others[i] = fmt.Sprintf("%s != %s", variable, literal(string(v)))
	}
	return []string{strings.Join(others, " && ")}
}

func (c clause) variables() []admissionregistrationv1.Variable {
	if c.node.root() {
		return slices.Concat(c.unchanged, c.named)
	}
	out := []admissionregistrationv1.Variable{c.node.variable("object")}
	if c.usesOld {
		out = append(out, c.node.variable("oldObject"))
	}
	return slices.Concat(c.unchanged, out, c.named)
}

// nodeNames says what a schema node is called in a policy: object and oldObject
// at the root, else variables such as spec and oldSpec.
type nodeNames struct {
	path []string
}

func nodeOf(path string) (nodeNames, error) {
	node := nodeNames{path: crdschema.Steps(path)}
	for _, step := range node.path {
		if !expr.IsIdentifier(step) {
			return node, fmt.Errorf("path %q: %q is not a CEL identifier, which a policy variable requires", path, step)
		}
	}
	return node, nil
}

func (n nodeNames) root() bool { return len(n.path) == 0 }

func (n nodeNames) self() string {
	if n.root() {
		return "object"
	}
	return "variables." + n.variable("object").Name
}

func (n nodeNames) oldSelf() string {
	if n.root() {
		return "oldObject"
	}
	return "variables." + n.variable("oldObject").Name
}

// variable gives the node of object or oldObject: its value, or null where it or
// what is around it is absent. The name is the path in camel case.
func (n nodeNames) variable(of string) admissionregistrationv1.Variable {
	words := n.path
	if of == "oldObject" {
		words = append([]string{"old"}, n.path...)
	}
	name := words[0]
	for _, word := range words[1:] {
		name += strings.ToUpper(word[:1]) + word[1:]
	}
	return admissionregistrationv1.Variable{
		Name:       name,
		Expression: of + ".?" + strings.Join(n.path, ".?") + ".orValue(null)",
	}
}

// variablesProblem says why a policy would give the rule's variables another meaning than the webhook does.
func variablesProblem(r *cel.Rule) error {
	if len(r.Variables) == 0 {
		return nil
	}
	if expr.MentionsFree(r.UsesOf(r.MessageExpression), admissioncel.AuthorizerVarName) {
		return fmt.Errorf("a message that reads the authorizer, also through a variable: %w", ErrNotForPolicy)
	}
	valueTypes, err := r.VariableTypes()
	if err != nil {
		return err
	}
	// A policy's variable has no optional type, so has() would find no field in it.
	isOptional := func(t *types.Type) bool { return t.TypeName() == types.OptionalType.TypeName() }
	if i := slices.IndexFunc(valueTypes, isOptional); i >= 0 {
		return fmt.Errorf("variables[%d] (%s): an optional value is %w; end the expression with orValue()",
			i, r.Variables[i].Name, ErrNotForPolicy)
	}
	return nil
}
