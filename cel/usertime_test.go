package cel_test

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/cel"
)

// delayedCluster takes as long to read an object as its name says, and gives up at the deadline.
type delayedCluster struct{ deadline time.Time }

func (c delayedCluster) Read(target cel.LiveTarget) (any, error) {
	takes, err := time.ParseDuration(target.Name)
	if err != nil {
		panic("no duration")
	}
	select {
	case <-time.After(takes):
		return nil, nil
	case <-time.After(time.Until(c.deadline)):
		return nil, context.DeadlineExceeded
	}
}

func (delayedCluster) NamespaceLabels(string) (map[string]string, error) { return nil, nil }

// timedRule holds once it has read its object. It is described as "ACTION DURATION", or as "ACTION" if it reads nothing.
func timedRule(name, description string) *cel.UserRule {
	action, takes, reads := strings.Cut(description, " ")
	rule := &v1alpha1.AdmissionRule{}
	rule.Name = name
	rule.Spec = v1alpha1.AdmissionRuleSpec{Resource: "etcds", Action: v1alpha1.RuleAction(action), Expression: "true", Message: "No."}
	if reads {
		rule.Spec.Expression = "live.other == null"
		rule.Spec.Live = map[string]v1alpha1.RuleLiveRead{"other": {Resource: "etcds", Name: "'" + takes + "'"}}
	}
	return cel.CompileUserRule(rule)
}

func TestSlowRuleLeavesOthersTheirTime(t *testing.T) {
	const hung, crashed = ": read live.other: context deadline exceeded", ": internal error: no duration"
	for _, tt := range []struct {
		name  string
		rules []string
		want  string
	}{
		{"two slow rules that hold", []string{"Deny 2s", "Deny 2s", "Deny"}, "allow after 2.2s"},
		{"a Deny rule hangs", []string{"Deny 1h", "Deny 1s", "Deny"}, "error after 3s, r0" + hung},
		{"an Audit rule hangs", []string{"Audit 1h", "Audit 1ms", "Warn", "Deny 1s"}, "allow after 3s, r0" + hung},
		{"a Deny rule ends just in time", []string{"Deny 2999ms", "Warn", "Audit"}, "allow after 2.999s"},
		{"a refused request needs no advice", []string{"Deny crash", "Audit 1h"}, "error after 0s, r0" + crashed},
		{"a rule crashes behind a slow one", []string{"Deny 1s", "Deny crash"}, "error after 1s, r1" + crashed},
		{"many slow Audit rules", []string{"Audit 190ms", "Audit 190ms", "Audit 190ms", "Audit 190ms", "Audit 190ms", "Audit 190ms", "Audit"},
			"allow after 1.14s, r6: the AdmissionRules for this request took too long"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			var rules []*cel.UserRule
			for i, description := range tt.rules {
				rules = append(rules, timedRule(fmt.Sprint("r", i), description))
			}
			engine := new(cel.Engine).WithUserRules(rules...)
			synctest.Test(t, func(t *testing.T) {
				began := time.Now()
				deadline := began.Add(3 * time.Second)
				v := engine.Judge(t.Context(), &cel.Request{
					Operation: cel.Create, Resource: "etcds", Object: map[string]any{}, Cluster: delayedCluster{deadline}, UserRulesDeadline: deadline,
				})
				got := fmt.Sprint(v.Outcome, " after ", time.Since(began), strings.Join(v.Warnings, ""))
				for _, f := range append(v.Findings, v.Audited...) {
					got += ", " + f.Rule + ": " + f.Message
				}
				if got != tt.want {
					t.Errorf("got %q, want %q", got, tt.want)
				}
			})
		})
	}
}
