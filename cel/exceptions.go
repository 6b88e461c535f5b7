package cel

import (
	"fmt"
	"slices"
	"time"

	"github.com/quorate/quorate/api/v1alpha1"
)

// ExceptionFor returns the first exception of an AdmissionRule that is in force and covers a request, or nil. It does so also if the
// rule holds without the exception. The caller must not modify the result.
func (r *Rule) ExceptionFor(request *Request) *v1alpha1.RuleException {
	if r.UserSpec == nil {
		return nil
	}
	for i := range r.UserSpec.Exceptions {
		if e := &r.UserSpec.Exceptions[i]; e.IsInForce(request.Now) && exceptionCovers(e, request) {
			return e
		}
	}
	return nil
}

// ExpiredExceptions returns a warning for each exception of an AdmissionRule that is not in force for a request at a time.
func ExpiredExceptions(a *v1alpha1.AdmissionRule, now time.Time) (warnings []RuleProblem) {
	for i, e := range a.Spec.Exceptions {
		if !now.IsZero() && !e.IsInForce(now) {
			message := fmt.Sprintf("%s has no effect, because it expired at %s; the time of the request is %s",
				e.Name, e.Expires.UTC().Format(time.RFC3339), now.UTC().Format(time.RFC3339))
			warnings = append(warnings, RuleProblem{Field: fmt.Sprintf("spec.exceptions[%d]", i), Message: message})
		}
	}
	return warnings
}

func exceptionCovers(e *v1alpha1.RuleException, r *Request) bool {
	hasGroup := slices.ContainsFunc(e.Groups, func(group string) bool { return slices.Contains(r.User.Groups, group) })
	// An exception without limits can be stored only while the webhook is removed. It then covers nothing instead of everything.
	return HasLimits(e) &&
		(len(e.Users)+len(e.Groups) == 0 || slices.Contains(e.Users, r.User.Username) || hasGroup) &&
		(len(e.Namespaces) == 0 || slices.Contains(e.Namespaces, r.Namespace)) &&
		(len(e.Names) == 0 || slices.Contains(e.Names, r.Name))
}

// HasLimits reports whether an exception names whom or what it is for.
func HasLimits(e *v1alpha1.RuleException) bool {
	return len(e.Users)+len(e.Groups)+len(e.Namespaces)+len(e.Names) > 0
}
