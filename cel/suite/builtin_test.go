package suite

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/fstest"

	"github.com/quorate/quorate/cel/suite/results"
	"github.com/quorate/quorate/cel/suite/standin"
)

const (
	keptLabelRule = `id: team-kept
doc: The label team stays.
resources: [v1/pods, apps/v1/statefulsets]
operations: [UPDATE]
expression: self.metadata.?labels.?team == oldSelf.metadata.?labels.?team
message: The label team cannot change. (team-kept)
reason: FieldValueForbidden
fieldPath: .metadata.labels
layers: [webhook, vap]
binds: everyone
`
	keptLabelCases = `rule: team-kept
defaults:
  old: {metadata: {labels: {team: a}}}
  message: The label team cannot change. (team-kept)
cases:
- {name: pod, patch: {metadata: {labels: {team: b}}}, expect: deny}
- {name: set, resource: apps/v1/statefulsets, patch: {metadata: {labels: {team: b}}}, expect: deny}
- {name: other label, patch: {metadata: {labels: {tier: b}}}, expect: allow}
`
	orphanRule = `id: orphans
doc: Orphaned pods get a warning.
resource: apps/v1/statefulsets
operations: [DELETE]
action: warn
expression: request.options.propagationPolicy != 'Orphan'
message: The pods stay. (orphans)
reason: FieldValueInvalid
fieldPath: .metadata
layers: [webhook]
binds: everyone
`
	orphanCases = `rule: orphans
defaults: {operation: DELETE, old: {spec: {replicas: 1}}, expect: allow}
cases:
- {name: orphan, options: {propagationPolicy: Orphan}, warnings: [The pods stay. (orphans)]}
- {name: background, options: {propagationPolicy: Background}, warnings: []}
- {name: a failure does not refuse, options: {}, warnings: ['A rule could not be evaluated: no such key: propagationPolicy (orphans)']}
`
)

// runBuiltInFolder runs a folder that has no CRD, after one replacement in its files.
func runBuiltInFolder(t *testing.T, before, after string) *results.Report {
	t.Helper()
	files := fstest.MapFS{}
	for name, text := range map[string]string{"team-kept": keptLabelRule, "team-kept_test": keptLabelCases, "orphans": orphanRule, "orphans_test": orphanCases} {
		files["rules/"+name+".yaml"] = &fstest.MapFile{Data: []byte(strings.Replace(text, before, after, 1))}
	}
	report, err := Run(t.Context(), files, []Target{{Dir: "rules"}}, Options{Mutate: true})
	if err != nil {
		t.Fatal(err)
	}
	return report
}

func TestRulesOnBuiltInKinds(t *testing.T) {
	report := runBuiltInFolder(t, "", "")
	if report.Failed() || report.Summary.Passed != 6 {
		t.Errorf("want 6 cases that pass, got %+v %+v", report.Problems, report.Cases)
	}
	for _, rule := range report.Mutation {
		for _, m := range rule.Mutants {
			if m.State == results.Survived {
				t.Errorf("%s: no case notices %s", rule.Rule, m.ID)
			}
		}
	}
}

func TestMistakesWithBuiltInKinds(t *testing.T) {
	for _, c := range []struct{ before, after, want string }{
		{"spec: {replicas: 1}", "spec: {replica: 1}", `old: unknown field "spec.replica"`},
		{"spec: {replicas: 1}", "spec: {replicas: many}", "old: spec.replicas: must be an integer, got the string \"many\""},
		{"name: set, resource: apps/v1/statefulsets", "name: set, resource: v1/services", "resource: rule team-kept applies only to v1/pods, apps/v1/statefulsets"},
		{"resource: apps/v1/statefulsets\n", "resource: apps/v1/sets\n", `resource "apps/v1/sets": must be a built-in resource`},
		{"action: warn", "live: {nodes: {resource: v1/nodes}}", "live.nodes.resource: must be a namespaced resource"},
		{"resources: [v1/pods,", "resources: [widgets,", "must be built-in resources"},
		{"resources:", "resource: v1/pods\nresources:", "resources: cannot be set together with resource"},
		{"layers: [webhook, vap]", "layers: [crd]", "a built-in resource has no CRD"},
		{"layers: [webhook]", "layers: [vap]", "only the webhook can return warnings"},
		{"action: warn", "action: audit", `action "audit": must be deny or warn`},
		{"action: warn", `live: {pods: {resource: v1/pods, name: "'a'", selector: "'b'"}}`, "name and selector cannot both be set"},
	} {
		if got := fmt.Sprint(runBuiltInFolder(t, c.before, c.after).Problems); !strings.Contains(got, c.want) {
			t.Errorf("with %q: got %s, want %s", c.after, got, c.want)
		}
	}
}

// Kubernetes 1.33 has this version off by default, and 1.34 has removed it.
func TestBetaPoliciesAreNotServed(t *testing.T) {
	if !slices.ContainsFunc(standin.KnownBuiltIns(), func(k *standin.Kind) bool {
		return k.APIVersion == "admissionregistration.k8s.io/v1beta1" && k.Name == "ValidatingAdmissionPolicy" && !k.Served
	}) {
		t.Error("ValidatingAdmissionPolicy v1beta1 is not known as removed")
	}
}
