package machine

import (
	"math/rand/v2"
	"strings"
	"sync"
	"testing"

	"k8s.io/apimachinery/pkg/runtime"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/cel"
	"github.com/quorate/quorate/cel/rules"
	"github.com/quorate/quorate/internal/admission/live"
	"github.com/quorate/quorate/internal/kube"
	"github.com/quorate/quorate/manifests"
)

// parityWorlds is how many worlds both are asked about.
const parityWorlds = 8_000

// Admission and the reconciler give the same verdict for the same world: the last
// report of etcd for the one, etcd itself for the other. The rule and package guard
// count a quorum each by itself. Members that were never recorded are left out: of
// these the reconciler alone can know.
//
// covers: B-1
func TestAdmissionAndReconcilerAgree(t *testing.T) {
	worlds := parityWorlds
	if testing.Short() {
		worlds /= 5
	}
	engine := newEngine(t)
	random := rand.New(rand.NewPCG(11, 30))
	verdicts := map[string]int{}
	for i := range worlds {
		w := newRandomWorld(random)
		admitted := refusalOf(admission(t, engine, w, &w.machines[0]))
		reconciled, err := w.approver(engine).refusal(t.Context())
		if err != nil {
			t.Fatalf("world %d: %v\n%s", i, err, w)
		}
		if (admitted == "") != (reconciled.Cause == "") || admitted != "" && refusedByRules+" "+admitted != reconciled.Message {
			t.Fatalf("world %d:\nadmission:  %q\nreconciler: %q\n%s", i, admitted, reconciled.Cause, w)
		}
		verdicts[ruleOf(admitted)]++
	}
	t.Logf("%d worlds: %v", worlds, verdicts)
	for _, rule := range []string{"", "machine-delete-below-count", "machine-delete-keeps-quorum", "machine-delete-last-control-plane", "machine-delete-wants-annotation"} {
		if verdicts[rule] < worlds/100 {
			t.Errorf("%q had the last word in %d worlds only", rule, verdicts[rule])
		}
	}
}

// ruleOf is the ID at the end of a refusal.
func ruleOf(text string) string {
	i := strings.LastIndex(text, "(")
	if i < 0 {
		return text
	}
	return strings.TrimSuffix(text[i+1:], ")")
}

var compileRules = sync.OnceValues(func() (*cel.Engine, error) {
	catalogue, err := cel.Load(rules.FS, ".")
	if err != nil {
		return nil, err
	}
	catalogue.Group = v1alpha1.Group
	crds, err := manifests.LoadCRDs()
	if err != nil {
		return nil, err
	}
	return cel.New(catalogue, crds)
})

func newEngine(t *testing.T) *cel.Engine {
	t.Helper()
	engine, err := compileRules()
	if err != nil {
		t.Fatal(err)
	}
	return engine
}

// admission is what the webhook says of the DELETE.
func admission(t *testing.T, engine *cel.Engine, objects kube.Reader, m *v1alpha1.TalosMachine) cel.Verdict {
	t.Helper()
	request := &cel.Request{
		Operation: cel.Delete, Resource: "talosmachines", Namespace: "default", Name: m.Name,
		OldObject: object(t, m, "TalosMachine"), Cluster: &live.Reader{Context: t.Context(), Objects: objects},
	}
	return engine.Judge(t.Context(), request)
}

func object(t *testing.T, o any, kind string) map[string]any {
	t.Helper()
	m, err := runtime.DefaultUnstructuredConverter.ToUnstructured(o)
	if err != nil {
		t.Fatal(err)
	}
	m["apiVersion"], m["kind"] = v1alpha1.GroupVersion.String(), kind
	return m
}
