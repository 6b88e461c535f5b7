package manager

import (
	"fmt"
	"strings"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/cel"
	"github.com/quorate/quorate/cel/lint"
	"github.com/quorate/quorate/internal/admission/builtin"
	"github.com/quorate/quorate/internal/admission/userrules"
	"github.com/quorate/quorate/internal/kube"
	"github.com/quorate/quorate/manifests"
	"github.com/quorate/quorate/webhooks"
)

// newGate judges by the rules of the CRDs that this binary carries, so that the
// webhook says what the API server says.
func newGate(o Options, rules *userrules.Store, live *kube.Live, metrics *webhooks.Metrics) (*webhooks.Gate, error) {
	resources, err := webhooks.ResourcesOf(rules.CRDs)
	if err != nil {
		return nil, err
	}
	access, err := kube.NewAccess(o.Config)
	if err != nil {
		return nil, err
	}
	reservations, err := kube.NewReservationClient(o.Config)
	if err != nil {
		return nil, err
	}
	events, err := kube.NewEvents(o.Config)
	if err != nil {
		return nil, err
	}
	expectBypasses(rules, metrics)
	return webhooks.New(webhooks.Options{
		Judge: rules, UserRules: rules, Resources: resources.WithBuiltIns(rules.BuiltIn), Live: live, Access: access,
		Pods: live, Namespaces: o.WatchNamespaces,
		Reservations: reservations, Events: events, Controller: o.Identity(), Metrics: metrics, Log: o.Log.WithName("gate"),
	})
}

// expectBypasses creates the series of the ways past each rule.
func expectBypasses(rules *userrules.Store, metrics *webhooks.Metrics) {
	expectOverride := func(rule, expression string) {
		if strings.Contains(expression, v1alpha1.VerbOverride) {
			metrics.ExpectBypass(rule, cel.ByOverride)
		}
	}
	for _, rule := range rules.BuiltIn.Rules {
		expectOverride(rule.ID, rule.Expression)
	}
	rules.OnLoad = func(rule *v1alpha1.AdmissionRule) {
		expectOverride(rule.Name, rule.Spec.Expression)
		if len(rule.Spec.Exceptions) > 0 {
			metrics.ExpectBypass(rule.Name, cel.ByException)
		}
		if rule.Spec.Action == v1alpha1.RuleWarn {
			metrics.ExpectBypass(rule.Name, cel.ByWarning)
		}
	}
}

// newEngine compiles the built-in rules, once for the gate and the controllers.
func newEngine() (*cel.Engine, lint.RuleChecker, error) {
	catalogue, err := builtin.Load()
	if err != nil {
		return nil, lint.RuleChecker{}, err
	}
	crds, err := manifests.LoadCRDs()
	if err != nil {
		return nil, lint.RuleChecker{}, fmt.Errorf("load the CRDs: %w", err)
	}
	engine, err := cel.New(catalogue, crds)
	if err != nil {
		return nil, lint.RuleChecker{}, fmt.Errorf("compile the rules: %w", err)
	}
	return engine, lint.RuleChecker{BuiltIn: catalogue, CRDs: crds}, nil
}
