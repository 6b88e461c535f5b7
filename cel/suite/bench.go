package suite

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"

	authenticationv1 "k8s.io/api/authentication/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apiserver/pkg/authentication/serviceaccount"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/cel"
	"github.com/quorate/quorate/cel/apiserver"
	"github.com/quorate/quorate/cel/generate"
	"github.com/quorate/quorate/cel/suite/casefile"
	"github.com/quorate/quorate/cel/suite/results"
	"github.com/quorate/quorate/cel/suite/standin"
)

// bench is where cases are judged: a folder's rules compiled for each layer.
type bench struct {
	folder *Folder
	engine *cel.Engine
	// whole holds every rule, those too that the webhook does not enforce.
	whole  *cel.Engine
	layers map[cel.Layer]apiserver.Layered
}

// trial is a case ready to be judged.
type trial struct {
	c       *casefile.Case
	rule    *cel.Rule
	of      *standin.Kind
	request *cel.Request
	// input is the request as a policy gets it. It is set only for the case of a plain policy, which has no rule.
	input apiserver.PolicyInput
}

// exempt says that the rule does not bind who asks.
func (t *trial) exempt() bool {
	return t.c.Controller && t.rule != nil && t.rule.Binds == cel.BindsAllButController
}

func newBench(f *Folder) (*bench, error) {
	b := &bench{folder: f, layers: map[cel.Layer]apiserver.Layered{}}
	var err error
	if b.engine, err = cel.New(f.Catalogue, f.CRDs); err != nil {
		return nil, err
	}
	b.layers[cel.LayerWebhook] = b.engine
	if b.whole, err = WholeEngine(f, b.engine); err != nil {
		return nil, err
	}
	if uses(f.Catalogue, cel.LayerCRD) {
		if b.layers[cel.LayerCRD], err = apiserver.NewCRDLayer(f.Catalogue, f.CRDs); err != nil {
			return nil, err
		}
	}
	if uses(f.Catalogue, cel.LayerVAP) {
		policies, _, err := generate.Policies(f.Catalogue, f.Policy.Controller)
		if err != nil {
			return nil, err
		}
		if b.layers[cel.LayerVAP], err = apiserver.NewVAPLayer(f.Catalogue, policies); err != nil {
			return nil, err
		}
	}
	return b, nil
}

func WholeEngine(f *Folder, engine *cel.Engine) (*cel.Engine, error) {
	c := &cel.Catalogue{Group: f.Catalogue.Group, Rules: slices.Clone(f.Catalogue.Rules)}
	changed := false
	for i, r := range c.Rules {
		if !r.In(cel.LayerWebhook) {
			everywhere := *r
			everywhere.Layers = append(slices.Clone(r.Layers), cel.LayerWebhook)
			c.Rules[i], changed = &everywhere, true
		}
	}
	if !changed {
		return engine, nil
	}
	return cel.New(c, f.CRDs)
}

func uses(c *cel.Catalogue, layer cel.Layer) bool {
	return slices.ContainsFunc(c.Rules, func(r *cel.Rule) bool { return r.In(layer) })
}

// prepare completes a case's request. Problems carry their place.
func (b *bench) prepare(rule *cel.Rule, c *casefile.Case) (*trial, error) {
	resource := cmp.Or(c.Resource, rule.AppliesTo()[0])
	if !slices.Contains(rule.AppliesTo(), resource) {
		return nil, c.Source.Errorf(c.Source.At("resource"), "resource: rule %s applies only to %s", rule.ID, strings.Join(rule.AppliesTo(), ", "))
	}
	k, err := b.folder.kind(resource)
	if err != nil {
		return nil, err
	}
	request, err := casefile.NewRequest(k, c, resource)
	problems := []error{err, expectsOnly(rule, c)}
	if c.Controller {
		request.User, err = b.folder.controller(c)
		problems = append(problems, err)
	}
	request.Authorizer = casefile.Granted{Grants: c.Allow, Group: b.folder.Catalogue.Group, Namespace: request.Namespace}
	request.Reservations = c.Reservations
	request.EtcdName, _, _ = unstructured.NestedString(request.OldObject, "metadata", "labels", "app.kubernetes.io/instance")
	request.IsExternal = c.Live["external"] != nil || !rule.AppliesToObjectsOf(false)
	request.Live, err = b.live(c, request)
	problems = append(problems, err)
	return &trial{c: c, rule: rule, of: k, request: request}, errors.Join(problems...)
}

func expectsOnly(rule *cel.Rule, c *casefile.Case) error {
	var problems []error
	for _, layer := range casefile.Layers {
		if _, ok := c.Expect.Layers[layer]; ok && !rule.In(layer) {
			problems = append(problems, c.Source.Errorf(c.Source.At("expect", string(layer)),
				"expect.%s: rule %s is not enforced in that layer", layer, rule.ID))
		}
	}
	return errors.Join(problems...)
}

// controller gives the identity that policy.yaml names, with the groups that a
// ServiceAccount's token brings.
func (f *Folder) controller(c *casefile.Case) (authenticationv1.UserInfo, error) {
	name := f.Policy.Controller
	if name == "" {
		return authenticationv1.UserInfo{}, c.Source.Errorf(c.Source.At("controller"),
			"controller: %s does not set the controller's user name", f.source.File)
	}
	user := authenticationv1.UserInfo{Username: name}
	if namespace, _, err := serviceaccount.SplitUsername(name); err == nil {
		user.Groups = append(serviceaccount.MakeGroupNames(namespace), "system:authenticated")
	}
	return user, nil
}

// judge asks each layer of the rule, and the watcher whether the rule fired.
func (b *bench) judge(ctx context.Context, t *trial, w *watcher) (results.CaseResult, error) {
	result := results.CaseResult{Rule: t.rule.ID, Name: t.c.Name, At: t.c.At, Passed: true}
	for _, layer := range casefile.Layers {
		if !t.rule.In(layer) {
			continue
		}
		verdict := b.ask(ctx, layer, t)
		l := results.LayerResult{Layer: layer, Verdict: verdict.Outcome}
		want := t.c.Expect.Of(layer, t.c.Operation, t.c.Subresource)
		if want.Verdict == casefile.Warn && t.rule.UserSpec != nil && t.rule.UserSpec.Action == v1alpha1.RuleWarn {
			want.Verdict = cel.Deny // An AdmissionRule is tested as if it denied.
		}
		l.Failures = casefile.Compare(want, verdict)
		if layer == cel.LayerWebhook {
			l.Failures = append(l.Failures, casefile.CompareWarnings(t.c.Warnings, verdict.Warnings)...)
		}
		result.Passed = result.Passed && len(l.Failures) == 0
		result.Layers = append(result.Layers, l)
	}
	fired := false
	if !t.exempt() {
		before := slices.Clone(w.seen)
		var err error
		if fired, err = w.run(ctx, t); err != nil {
			return result, err
		}
		if t.isExcepted() {
			w.seen = before
		}
	}
	if failure := vacuity(t.c.Fires, fired); failure != "" {
		result.Passed = false
		result.Failures = append(result.Failures, failure)
	}
	return result, ctx.Err()
}

// ask gives a layer's verdict. The webhook is not called for the controller:
// its match conditions leave that identity out, whatever the rule.
func (b *bench) ask(ctx context.Context, layer cel.Layer, t *trial) cel.Verdict {
	switch {
	case layer == cel.LayerCRD && t.request.Operation == cel.Delete,
		layer == cel.LayerVAP && t.request.Subresource == cel.Scale:
		return cel.Verdict{Outcome: casefile.Skip}
	case layer == cel.LayerWebhook && t.c.Controller:
		return cel.VerdictOf(nil)
	}
	return b.layers[layer].Judge(ctx, t.request)
}

func vacuity(meant, fired bool) string {
	switch {
	case meant && !fired:
		return "the rule was not evaluated for this request; change the request, or set fires: false"
	case !meant && fired:
		return "the case sets fires: false, but the rule was evaluated"
	}
	return ""
}
