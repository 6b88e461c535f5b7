package generate

import (
	"fmt"
	"slices"
	"strings"

	"github.com/google/cel-go/common/ast"
	"github.com/google/cel-go/common/operators"
	"github.com/google/cel-go/common/types"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/cel"
	"github.com/quorate/quorate/cel/internal/expr"
	"github.com/quorate/quorate/cel/resources"
)

// WebhookCondition returns a match condition with which the API server skips the webhook for an
// update of an object that changes nothing that the webhook's rules read. Creations, deletions
// and subresources always reach the webhook. For built-in resources, see BuiltInWebhookMatch.
//
// A rule over oldSelf must allow an update that changes nothing, since it is not asked about one.
// Quorate's own rules must also allow an update that changes only spec.deletionProtection.
func WebhookCondition(c *cel.Catalogue) (string, error) {
	var clauses []string
	for _, r := range c.Rules {
		if !r.In(cel.LayerWebhook) || !r.Covers(cel.Update, cel.Main) || resources.IsBuiltIn(r.AppliesTo()[0]) {
			continue
		}
		more, err := updateClauses(r)
		if err != nil {
			return "", fmt.Errorf("rule %s: %w", r.ID, err)
		}
		clauses = append(clauses, more...)
	}
	// The reverse order puts spec first, which ends the evaluation most often.
	slices.Sort(clauses)
	slices.Reverse(clauses)
	clauses = slices.Compact(clauses)
	if i := slices.Index(clauses, differs([]string{"spec"})); i >= 0 && c.Group == v1alpha1.Group {
		clauses[i] += " && " + differsBeyondProtection
	}
	always := []string{`request.operation != "UPDATE"`, `request.?subResource.orValue("") != ""`}
	return strings.Join(append(always, clauses...), "\n|| "), nil
}

// differsBeyondProtection is true if a field of spec other than deletionProtection was changed, added or removed. An Etcd's deletion is
// refused while the webhook is down, so the update that allows the deletion has to work then too.
const differsBeyondProtection = `[object, oldObject].exists(o, ` +
	`o.?spec.orValue({}).exists(f, f != "deletionProtection" && object.?spec[?f] != oldObject.?spec[?f]))`

// updateClauses returns expressions of which one is true if the rule could refuse an update.
func updateClauses(r *cel.Rule) (clauses []string, _ error) {
	fields, err := decidingFields(r)
	if err != nil {
		return nil, err
	}
	if refusesUnchanged(r) {
		for _, resource := range r.AppliesTo() {
			clauses = append(clauses, fmt.Sprintf("request.resource.resource == %q", resource))
		}
		return clauses, nil
	}
	for _, field := range fields {
		clauses = append(clauses, differs(field))
	}
	return clauses, nil
}

// refusesUnchanged reports whether the rule refuses an object that is invalid already, whatever the update changes. Of the rules
// that do not read oldSelf, only a CRD rule on a node that is unchanged lets it pass.
func refusesUnchanged(r *cel.Rule) bool {
	return !r.Mentions(expr.OldSelf) && (!r.In(cel.LayerCRD) || r.Path == "")
}

// decidingFields returns the paths of the new object that decide the rule's verdict on an update.
func decidingFields(r *cel.Rule) (fields [][]string, _ error) {
	if _, err := expr.Parse(r.Expression); err != nil {
		return nil, err
	}
	if r.Path != "" {
		return [][]string{strings.Split(r.Path, ".")}, nil
	}
	expressions := r.DecidingExpressions()
	for _, read := range r.Live {
		if read.Name != "" {
			expressions = append(expressions, read.Name)
		}
	}
	for _, expression := range expressions {
		parsed, err := expr.Parse(expression)
		if err != nil {
			return nil, err
		}
		for _, e := range ast.MatchDescendants(ast.NavigateAST(parsed), ast.KindMatcher(ast.IdentKind)) {
			if strings.TrimPrefix(e.AsIdent(), ".") == expr.Self && !isOnlyForCreation(e) {
				fields = append(fields, selected(e))
			}
		}
	}
	return fields, nil
}

// isOnlyForCreation reports whether an expression is a part of one that oldSelf == null && precedes, and so decides no update.
func isOnlyForCreation(e ast.NavigableExpr) bool {
	parent, ok := e.Parent()
	if !ok {
		return false
	}
	if and := parent.AsCall(); and.FunctionName() == operators.LogicalAnd {
		if first := and.Args()[0].AsCall(); first.FunctionName() == operators.Equals &&
			first.Args()[0].AsIdent() == expr.OldSelf && first.Args()[1].AsLiteral() == types.NullValue {
			return true
		}
	}
	return isOnlyForCreation(parent)
}

// selected returns the fields and constant keys that follow an expression.
func selected(e ast.NavigableExpr) []string {
	parent, ok := e.Parent()
	switch {
	case !ok:
	case parent.Kind() == ast.SelectKind:
		return append([]string{parent.AsSelect().FieldName()}, selected(parent)...)
	case parent.Kind() == ast.CallKind && slices.Contains([]string{operators.OptSelect, operators.Index, operators.OptIndex}, parent.AsCall().FunctionName()):
		if key := parent.AsCall().Args()[1]; key.Kind() == ast.LiteralKind {
			if name, ok := key.AsLiteral().Value().(string); ok {
				return append([]string{name}, selected(parent)...)
			}
		}
	}
	return nil
}

// differs compares a field of the new object with that of the old one. It goes down to a single
// key only in the metadata: one comparison of spec costs less than one for each of its fields.
func differs(path []string) string {
	depth := 1
	if len(path) > 0 && path[0] == "metadata" {
		depth = 3
	}
	var field strings.Builder
	for _, name := range path[:min(depth, len(path))] {
		fmt.Fprintf(&field, "[?%q]", name)
	}
	return fmt.Sprintf("object%[1]s != oldObject%[1]s", &field)
}
