package cel

import (
	"cmp"
	"context"

	"k8s.io/apiserver/pkg/authorization/authorizer"

	"github.com/quorate/quorate/api/v1alpha1"
)

// BypassType is a way past a rule.
type BypassType string

const (
	// ByException is an exception of an AdmissionRule.
	ByException BypassType = "exception"
	// ByWarning is a rule that was set to warn instead of refusing. A built-in rule that only gives advice is not one.
	ByWarning BypassType = "warning"
	// ByOverride is the RBAC verb override.
	ByOverride BypassType = "override"
)

// Bypass says how a request got past one rule.
type Bypass struct {
	Type BypassType `json:"type"`
	// Rule is the rule's ID.
	Rule string `json:"rule"`
	// Message is what the rule had to say against the request. It is empty for ByOverride.
	Message string `json:"message,omitempty"`
	// Exception is set for ByException. It must not be modified.
	Exception *v1alpha1.RuleException `json:"exception,omitempty"`
	// Object is set for ByOverride. It is what the user has the verb on, such as etcds/orders.
	Object string `json:"object,omitempty"`
}

// neededOverride reports whether a rule holds only because the user has the verb override. A rule may check the verb before
// anything else, so it is evaluated again as if the user lacked it.
func (v *gateVars) neededOverride(ctx context.Context, g *gateRule) bool {
	if v.overridden == "" {
		return false
	}
	v.lacksOverride, v.values = true, nil
	_, holds := g.judge(ctx, v, newBudget())
	v.lacksOverride, v.values = false, nil
	return !holds
}

// accessWatcher notes a check that fails, and that a rule was told that the user has the verb override.
type accessWatcher struct{ vars *gateVars }

func (w accessWatcher) Authorize(ctx context.Context, a authorizer.Attributes) (authorizer.Decision, string, error) {
	isOverride := a.GetVerb() == v1alpha1.VerbOverride && a.GetUser().GetName() == w.vars.request.User.Username
	if isOverride && w.vars.lacksOverride {
		return authorizer.DecisionNoOpinion, "", nil
	}
	decision, reason, err := w.vars.request.Authorizer.Authorize(ctx, a)
	w.vars.accessErr = cmp.Or(w.vars.accessErr, err)
	if decision == authorizer.DecisionAllow && isOverride {
		w.vars.overridden = a.GetResource()
		if name := a.GetName(); name != "" {
			w.vars.overridden += "/" + name
		}
	}
	return decision, reason, err
}
