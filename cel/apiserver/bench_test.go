package apiserver

import (
	"context"
	"testing"
	"time"

	"github.com/google/cel-go/common/types"
	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	schemacel "k8s.io/apiextensions-apiserver/pkg/apiserver/schema/cel"
	"k8s.io/apiextensions-apiserver/pkg/apiserver/schema/cel/model"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	admissioncel "k8s.io/apiserver/pkg/admission/plugin/cel"
	celconfig "k8s.io/apiserver/pkg/apis/cel"
	"k8s.io/apiserver/pkg/cel/common"
	"k8s.io/apiserver/pkg/cel/environment"

	"github.com/quorate/quorate/cel"
	"github.com/quorate/quorate/cel/generate"
	"github.com/quorate/quorate/cel/internal/crdschema"
	"github.com/quorate/quorate/cel/internal/expr"
	"github.com/quorate/quorate/internal/testing/ruletest"
)

// The comparison is over rules of scaling and of bootstrap members.
var comparedRules = []string{"scale-out-blocked", "scale-in-blocked", "bootstrap-removal-blocked"}

const comparedEtcd = `
apiVersion: quorate.dev/v1alpha1
kind: Etcd
metadata: {name: a, namespace: default, generation: 4}
spec:
  replicas: 3
  etcd:
    bootstrapWithExistingCluster:
      clientEndpoints: ["https://src.example.com:2379"]
      members:
      - {name: src-0, peerURLs: ["https://src-0.example.com:2380"]}
      - {name: src-1, peerURLs: ["https://src-1.example.com:2380"]}
status:
  replicas: 3
  conditions:
  - {type: Ready, status: "True", reason: Quorate, message: ok, lastTransitionTime: "2026-01-01T00:00:00Z"}
  - {type: ScaleOperationInProgress, status: "True", reason: ScalingIn, message: ok, lastTransitionTime: "2026-01-01T00:00:00Z"}
`

// compared judges one allowed update of an Etcd by the same rules, three ways.
type compared struct{ engine, stock, policy func() }

func newCompared(t testing.TB) compared {
	t.Helper()
	all, crds := ruletest.RealRules(t)
	c := &cel.Catalogue{Group: all.Group}
	for _, id := range comparedRules {
		r, ok := all.Rule(id)
		if !ok {
			t.Fatalf("no rule %s", id)
		}
		c.Rules = append(c.Rules, r)
	}
	c.Sort()
	crd, _ := crdschema.Find(c.Group, "etcds", crds)
	injected, err := generate.Inject(c, []*apiextensionsv1.CustomResourceDefinition{crd})
	if err != nil {
		t.Fatal(err)
	}
	r := &cel.Request{Operation: cel.Update, Resource: "etcds", Namespace: "default", Name: "a",
		Object: ruletest.Object(t, comparedEtcd), OldObject: ruletest.Object(t, comparedEtcd)}
	r.Object["spec"].(map[string]any)["replicas"] = int64(2)
	ctx, cancel := context.WithTimeout(context.Background(), time.Hour)
	t.Cleanup(cancel)
	return compared{
		engine: byEngine(ctx, t, ruletest.NewEngine(t, c, injected...), r),
		stock:  byStock(ctx, t, injected[0], r),
		policy: byPolicy(ctx, t, c, r),
	}
}

func byEngine(ctx context.Context, t testing.TB, e *cel.Engine, r *cel.Request) func() {
	return func() {
		if v := e.Judge(ctx, r); v.Outcome != cel.Allow {
			t.Fatal(v)
		}
	}
}

// byStock includes what the API server makes for ratcheting on each update.
func byStock(ctx context.Context, t testing.TB, crd *apiextensionsv1.CustomResourceDefinition, r *cel.Request) func() {
	t.Helper()
	s, err := crdschema.Structural(crd.Spec.Versions[0])
	if err != nil {
		t.Fatal(err)
	}
	validator := schemacel.NewValidator(s, true, celconfig.PerCallLimit)
	return func() {
		correlated := common.NewCorrelatedObject(r.Object, r.OldObject, &model.Structural{Structural: s})
		errs, _ := validator.Validate(ctx, nil, s, r.Object, r.OldObject, celconfig.RuntimeCELCostBudget, schemacel.WithRatcheting(correlated))
		if len(errs) > 0 {
			t.Fatal(errs)
		}
	}
}

// byPolicy evaluates the policy's conditions alone: no matching, no messages.
func byPolicy(ctx context.Context, t testing.TB, c *cel.Catalogue, r *cel.Request) func() {
	t.Helper()
	// The policy of Quorate's own group would skip one of the three rules, whose fields are unchanged.
	policies, _, err := generate.Policies(&cel.Catalogue{Group: "example.com", Rules: c.Rules}, "controller")
	if err != nil || len(policies) != 1 {
		t.Fatalf("%d policies: %v", len(policies), err)
	}
	compiler, err := admissioncel.NewCompositedCompiler(expr.BaseEnvSet())
	if err != nil {
		t.Fatal(err)
	}
	x := expressionsOf(policies[0])
	if err := x.check(compiler, environment.StoredExpressions); err != nil {
		t.Fatal(err)
	}
	condition := compiler.CompileCondition(x.validations, x.withAuthorizer, environment.StoredExpressions)
	attributes, err := (&vapLayer{group: c.Group}).attributes(r)
	if err != nil {
		t.Fatal(err)
	}
	request := admissioncel.CreateAdmissionRequest(attributes.Attributes, metav1.GroupVersionResource(attributes.GetResource()), metav1.GroupVersionKind(attributes.VersionedKind))
	return func() {
		results, _, err := condition.ForInput(ctx, attributes, request, admissioncel.OptionalVariableBindings{}, nil, celconfig.RuntimeCELCostBudget)
		if err != nil {
			t.Fatal(err)
		}
		for _, result := range results {
			if result.EvalResult != types.True {
				t.Fatal(result.Error)
			}
		}
	}
}

func BenchmarkJudge(b *testing.B) {
	c := newCompared(b)
	for _, way := range []struct {
		name  string
		judge func()
	}{{"engine", c.engine}, {"stock", c.stock}, {"policy", c.policy}} {
		b.Run(way.name, func(b *testing.B) {
			b.ReportAllocs()
			for b.Loop() {
				way.judge()
			}
		})
	}
}

// Allocations do not depend on the machine, where times do: 165 to the policy's
// 251 and the stock validator's 2,555 when this was written.
func TestAllocationsStayBelowTheAPIServers(t *testing.T) {
	c := newCompared(t)
	engine, stock, policy := testing.AllocsPerRun(100, c.engine), testing.AllocsPerRun(100, c.stock), testing.AllocsPerRun(100, c.policy)
	t.Logf("allocations: engine %.0f, stock validator %.0f, policy %.0f", engine, stock, policy)
	if engine > 0.75*policy {
		t.Errorf("%.0f allocations, the policy has %.0f", engine, policy)
	}
	if engine > 0.1*stock {
		t.Errorf("%.0f allocations, the stock validator has %.0f", engine, stock)
	}
}

// An allowed request for one rule over one field costs what CEL itself does.
func TestAllocationsOfOneRule(t *testing.T) {
	e := ruletest.WidgetEngine(t, ruletest.WidgetRule("grows", "spec", "self.size >= oldSelf.size"))
	r := ruletest.WidgetRequest(t, "spec: {size: 1}", "spec: {size: 2}")
	judge := byEngine(context.Background(), t, e, r)
	if got := testing.AllocsPerRun(100, judge); got > 40 {
		t.Errorf("%.0f allocations, at most 40", got)
	} else {
		t.Logf("%.0f allocations", got)
	}
}
