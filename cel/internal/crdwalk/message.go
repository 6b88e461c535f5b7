package crdwalk

import (
	"fmt"

	"github.com/google/cel-go/common/types"
	"github.com/google/cel-go/common/types/ref"
	"github.com/google/cel-go/interpreter"
	schemacel "k8s.io/apiextensions-apiserver/pkg/apiserver/schema/cel"

	"github.com/quorate/quorate/cel/internal/expr"
)

// crdActivation binds self and oldSelf.
type crdActivation struct {
	self, oldSelf ref.Val // oldSelf is nil without an old value
}

// ResolveName implements interpreter.Activation.
func (a *crdActivation) ResolveName(name string) (any, bool) {
	switch name {
	case schemacel.ScopedVarName:
		return a.self, true
	case schemacel.OldScopedVarName:
		return a.oldSelf, a.oldSelf != nil
	}
	return nil, false
}

// Parent implements interpreter.Activation.
func (*crdActivation) Parent() interpreter.Activation { return nil }

// newCRDActivation reads the values by the node's schema. oldSelf is bound where
// any of the node's rules uses it.
func newCRDActivation(rules []crdRule, n *crdNode, self, oldSelf any) *crdActivation {
	a := &crdActivation{self: n.values.val(self)}
	if oldSelf != nil && usesOldSelf(rules) {
		a.oldSelf = n.values.val(oldSelf)
	}
	return a
}

func usesOldSelf(rules []crdRule) bool {
	for i := range rules {
		if rules[i].usesOldSelf {
			return true
		}
	}
	return false
}

// vars gives what the rule's expression sees; its message sees a.
func (r *crdRule) vars(a *crdActivation) interpreter.Activation {
	if r.optional {
		return a.withOptional()
	}
	return a
}

// withOptional is the same for a rule with optionalOldSelf.
func (a *crdActivation) withOptional() *crdActivation {
	if a.oldSelf == nil {
		return &crdActivation{self: a.self, oldSelf: types.OptionalNone}
	}
	return &crdActivation{self: a.self, oldSelf: types.OptionalOf(a.oldSelf)}
}

// message words a denial. An error ends the evaluation: the budget is spent.
func (j *crdJudge) message(r *crdRule, a *crdActivation) (string, error) {
	if r.message == nil {
		return r.fallback(), nil
	}
	result, cost, err := expr.Evaluate(j.ctx, r.message, a)
	switch {
	case cost > uint64(j.budget):
		return "", expr.ErrMessageBudget
	case overLimit(err):
		return "", fmt.Errorf("no further validation rules will be run due to call cost exceeds limit for messageExpression: %q", r.source.MessageExpression)
	}
	j.budget -= int64(cost)
	if text, ok := expr.MessageText(result); ok && err == nil {
		return text, nil
	}
	return r.fallback(), nil
}
