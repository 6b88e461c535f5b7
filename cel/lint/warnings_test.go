package lint_test

import (
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"sigs.k8s.io/yaml"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/cel"
	"github.com/quorate/quorate/cel/lint"
	"github.com/quorate/quorate/cel/rules"
	"github.com/quorate/quorate/internal/testing/ruletest"
	"github.com/quorate/quorate/manifests"
)

func checkerOfCRDs(t *testing.T) lint.RuleChecker {
	t.Helper()
	crds, err := manifests.LoadCRDs()
	if err != nil {
		t.Fatal(err)
	}
	return lint.RuleChecker{BuiltIn: &cel.Catalogue{}, CRDs: crds}
}

func TestWarningOfAnUnguardedRead(t *testing.T) {
	rule := ruletest.AdmissionRule(t, "r", `expression: "self.spec.replicas == 1\n|| self.spec.etcd.version == oldSelf.spec.etcd.version"`)
	const text = "spec.expression: line 2, column %d: %[2]s.spec.etcd.version can be absent, and the rule then cannot be evaluated; " +
		"write %[2]s.spec.?etcd.?version.orValue('')\n"
	var got string
	for _, p := range checkerOfCRDs(t).Warnings(rule) {
		got += p.Field + ": " + p.Detail() + "\n"
	}
	if want := fmt.Sprintf(text, 4, "self") + fmt.Sprintf(text, 30, "oldSelf"); got != want {
		t.Errorf("got\n%swant\n%s", got, want)
	}
}

func TestGuards(t *testing.T) {
	const (
		update  = "operations: [UPDATE]\n"
		members = "self.status.?members.orValue([])"
		one     = "live: {b: {resource: etcdbackups, name: self.metadata.name}, all: {resource: etcdbackups}}\n"
		etcd    = "variables: [{name: has, expression: has(self.spec.etcd)}, {name: e, expression: self.spec.etcd}]\n"
	)
	checker := checkerOfCRDs(t)
	advice := regexp.MustCompile(`; (?:write|first test) (.*)$`)
	// want has the guarded forms, or the guards. Each of them must compile, and get no warning itself.
	for _, tt := range []struct{ spec, expression, want string }{
		{"", "self.spec.replicas > 0 && self.spec.progressDeadlineSeconds > 0 && string(self.spec.storage.size) != ''", ""},
		{"", "self.spec.etcd.clientPort > 0", "self.spec.?etcd.?clientPort.orValue(2379)"},
		{"", "!has(self.spec.etcd) || self.spec.etcd.clientPort > 0", ""},
		{"", "self.spec.etcd.clientPort > 0 || !has(self.spec.etcd)", ""},
		{"", "has(self.spec.etcd) || self.spec.etcd.clientPort > 0", "self.spec.?etcd.?clientPort.orValue(2379)"},
		{"", "!(has(self.spec.paused) && self.spec.paused)", ""},
		{"", "has(self.spec.paused) ? self.spec.paused : self.spec.deletionProtection", "self.spec.?deletionProtection.orValue(false)"},
		{"", "has(self.spec.etcd.tls)", "self.spec.?etcd.?tls.hasValue()"},
		{"", "has(self.spec.?etcd.version) && self.spec.etcd.version != ''", ""},
		{"", "self.spec.etcd.?version.hasValue()", "self.spec.?etcd.?version"},
		{"", "self.spec.?etcd.version.hasValue() && self.spec.etcd.version != ''", ""},
		{"", "self.spec.?etcd.?version.orValue('').startsWith('3') && self.spec.etcd.version != '3'", ""},
		{"", "self.spec.?etcd.?version == optional.of('3') && self.spec.etcd.version != ''", ""},
		{"", "self.spec.?etcd.?version.orValue(self.spec.etcd.image) != ''", "self.spec.?etcd.?image.orValue('')"},
		{"", "self.spec.?etcd.optMap(e, e.version).hasValue()", "has(e.version)"},
		{"", "has(oldSelf.spec.paused) && self.spec.paused", "self.spec.?paused.orValue(false)"},
		{"", "has(self.spec.paused) != has(oldSelf.spec.paused) || !has(oldSelf.spec.paused) || self.spec.paused", ""},
		{"", "self.metadata.name + self.metadata.namespace + self.metadata.uid + self.metadata.creationTimestamp + self.kind != ''", ""},
		{"", "self.metadata.labels['a'] == 'b'", "self.metadata.?labels[?'a'].orValue('')"},
		{"", "has(self.metadata.labels) && 'a' in self.metadata.labels && self.metadata.labels.a == 'b'", ""},
		{"", "'a' in self.metadata.?labels.orValue({}) && self.metadata.labels['a'] == 'b'", ""},
		{"", "'a' in self.metadata.?labels.orValue({}) && self.metadata.labels['c'] == 'b'", "self.metadata.?labels[?'c'].orValue('')"},
		{"", "'a' in self.metadata.labels", "self.metadata.?labels.orValue({})"},
		{"", "self.metadata.?labels.orValue({}).all(k, self.metadata.labels[k] != '')", ""},
		{"", "self.status.observedGeneration > 0", "self.?status.?observedGeneration.orValue(0)"},
		{update, "has(self.status.members) && self.metadata.resourceVersion != ''", ""},
		{update, "self.status.members.all(m, m.healthy)", "self.status.?members.orValue([])"},
		{update, members + ".all(m, m.version != '')", "m.?version.orValue('')"},
		{update, members + ".filter(m, has(m.version)).all(self, self.version != '')", ""},
		{update, members + ".all(m, has(m.version)) && " + members + ".all(m, m.version != '')", ""},
		{update, members + ".all(m, has(m.version)) && self.status.members[0].version != ''",
			"self.status.?members[?0].?version.orValue('')"},
		{update, members + ".size() == 0 || self.status.members[0].healthy", ""},
		{update, "!" + members + ".exists(m, m.healthy) || self.status.members.size() > 1", ""},
		{"operations: [CREATE, UPDATE]\n", "self.spec.replicas >= oldSelf.spec.replicas", "has(oldSelf.?spec.replicas)"},
		{"operations: [CREATE, UPDATE]\n", "request.operation == 'CREATE' || self.spec.replicas >= oldSelf.spec.replicas", ""},
		{"operations: [UPDATE, DELETE]\n", "self == null || self.spec.replicas > 0", ""},
		{"", "request.subResource == 'scale'", "request.?subResource.orValue('')"},
		{"", "request.userInfo.username in request.userInfo.groups && facts.hasQuorum", ""},
		{one, "live.b.spec.retention > 0", "has(live.b.?spec.retention)"},
		{one, "live.b != null && live.b.spec.retention > 0 && live.all.all(b, b.spec.schedule != '')", ""},
		{one, "live.all.exists(b, b.spec.keep.daily > 0)", "b.spec.?keep.?daily.orValue(0)"},
		{"live: {b: {resource: etcds, name: self.metadata.generateName}}\n", "live.b == null", "self.metadata.?generateName.orValue('')"},
		{etcd, "!variables.has || variables.e.clientPort > 0", ""},
		{etcd, "variables.e.clientPort > 0", "has(self.spec.etcd)"},
		{etcd, "!variables.has || variables.e.version != ''", "variables.e.?version.orValue('')"},
		{"", "!(self.spec == oldSelf.spec && has(oldSelf.spec.paused)) || self.spec.paused", "self.spec.?paused.orValue(false)"},
		{"", "self.spec.etcd.tls != null", "has(self.spec.?etcd.tls)"},
		{"", "dyn(self.spec.etcd.version) != null", "has(self.spec.?etcd.version)"},
		{"", "self.spec.pod.spread != ''", "self.spec.?pod.?spread.orValue('Node')"},
		{"", "quantity(string(self.spec.pod.resources.limits.memory)).isInteger()", "has(self.spec.?pod.?resources.?limits.memory)"},
		{"", "semver(self.spec.etcd.version).major() == 3", "has(self.spec.?etcd.version)"},
		{"", "timestamp(self.metadata.labels['a'] + 'Z') < now", "self.metadata.?labels[?'a'].hasValue()"},
		{"variables: [{name: v, expression: self.spec.etcd.version}]\n", "semver(variables.v).major() == 3", "has(self.spec.?etcd.version)"},
		{"", "(facts.hasQuorum ? self.spec : oldSelf.spec).paused", "(facts.hasQuorum ? self.spec : oldSelf.spec).?paused.orValue(false)"},
		{"", `self.metadata.labels["it's"] == 'b'`, `self.metadata.?labels[?"it's"].orValue('')`},
		{"", "self.spec.?etcd.?version.value() != ''", "self.spec.?etcd.?version.hasValue()"},
		{"variables: [{name: v, expression: 'self.spec.?paused'}]\n", "variables.v.value()", "variables.v.hasValue()"},
		{"", "!self.spec.?etcd.?version.hasValue() || self.spec.?etcd.?version.value() != ''", ""},
		{"", "!has(self.spec.etcd) || self.spec.?etcd.?clientPort.value() > 0", ""},
		{"", "request.userInfo.groups.first().hasValue() || self.spec.paused", "self.spec.?paused.orValue(false)"},
		{"", "request.userInfo.groups.first().orValue(self.spec.etcd.image) != ''", "self.spec.?etcd.?image.orValue('')"},
		{update, "!" + members + ".first().hasValue() || self.status.members[0].healthy", ""},
		{"messageExpression: self.spec.etcd.version\n", "!self.spec.?etcd.?version.hasValue()", ""},
		{"messageExpression: self.spec.etcd.version\n", "!has(self.spec.etcd)", "self.spec.?etcd.?version.orValue('')"},
	} {
		t.Run(tt.expression, func(t *testing.T) {
			rule := ruletest.AdmissionRule(t, "r", tt.spec+fmt.Sprintf("expression: %q", tt.expression))
			if problems := checker.Check(t.Context(), rule); problems != nil {
				t.Fatal(problems)
			}
			var got []string
			for _, p := range checker.Warnings(rule) {
				got = append(got, advice.FindStringSubmatch(p.Message)[1])
			}
			if strings.Join(got, " ") != tt.want {
				t.Fatalf("got %q, want %q", got, tt.want)
			}
			if !strings.HasPrefix(strings.TrimPrefix(tt.want, "has("), "self.") {
				return
			}
			guarded := ruletest.AdmissionRule(t, "r", tt.spec+fmt.Sprintf("expression: %q", tt.want+" == "+tt.want))
			guarded.Spec.MessageExpression = ""
			if problems := append(checker.Check(t.Context(), guarded), checker.Warnings(guarded)...); problems != nil {
				t.Errorf("the guarded form has the problems %v", problems)
			}
		})
	}
}

func TestSearchForReadsIsBounded(t *testing.T) {
	var terms []string
	for i := range 60 {
		terms = append(terms, fmt.Sprintf("(!self.metadata.?labels.?k%d.hasValue() || self.metadata.labels.k%[1]d == 'v')", i))
	}
	rule := ruletest.AdmissionRule(t, "r", fmt.Sprintf("expression: %q", "self.spec.paused && "+strings.Join(terms, " && ")))
	if got := checkerOfCRDs(t).Warnings(rule); len(got) != 1 {
		t.Errorf("got %v, want only the warning of spec.paused", got)
	}
}

func TestSearchIsBoundedForNestedLists(t *testing.T) {
	spec := "expression: variables.v31 == variables.v31 && self.spec.paused\nvariables:\n- {name: v0, expression: '[1, 1]'}\n"
	for i := range 31 {
		spec += fmt.Sprintf("- {name: v%d, expression: '[variables.v%d, variables.v%[2]d]'}\n", i+1, i)
	}
	checker, rule := checkerOfCRDs(t), ruletest.AdmissionRule(t, "r", spec)
	done := make(chan []cel.RuleProblem, 1)
	go func() { done <- checker.Warnings(rule) }()
	select {
	case got := <-done:
		if len(got) != 1 {
			t.Errorf("got %v, want only the warning of spec.paused", got)
		}
	case <-time.After(10 * time.Second):
		t.Error("the search has not ended")
	}
}

func TestZonesInBranches(t *testing.T) {
	const (
		label   = "self.metadata.?labels.?zone"
		unknown = `unknown time zone "Berlin"`
	)
	checker := checkerOfCRDs(t)
	for _, tt := range []struct{ variable, zone, want string }{
		{"''", "facts.hasQuorum ? 'UTC' : 'Berlin'", "refusal at 40: " + unknown},
		{"''", label + ".orValue('Berlin')", "refusal at 50: " + unknown},
		{"'Berlin'", label + ".orValue(variables.v)", "refusal at 59: " + unknown},
		{label + ".orValue('Berlin')", "variables.v", "warning at 23: " + unknown},
		{"'Berlin'", "variables.v == 'Berlin' ? 'Europe/Berlin' : 'UTC'", ""},
	} {
		const spec = "variables: [{name: v, expression: %q}]\nexpression: %q"
		rule, got := ruletest.AdmissionRule(t, "r", fmt.Sprintf(spec, tt.variable, "now.getHours("+tt.zone+") > 0")), ""
		found := map[string][]cel.RuleProblem{"refusal": checker.Check(t.Context(), rule), "warning": checker.Warnings(rule)}
		for kind, problems := range found {
			for _, p := range problems {
				message, _, _ := strings.Cut(p.Message, ";")
				got += fmt.Sprintf("%s at %d: %s", kind, p.Column, message)
			}
		}
		if got != tt.want {
			t.Errorf("%s: got %q, want %q", tt.zone, got, tt.want)
		}
	}
}

func TestOurRulesHaveNoWarning(t *testing.T) {
	checker := checkerOfCRDs(t)
	for _, dir := range []string{".", rules.Components} {
		catalogue, err := cel.Load(rules.FS, dir)
		if err != nil {
			t.Fatal(err)
		}
		for _, r := range catalogue.Rules {
			for _, p := range lint.Warnings(r, catalogue.Group, checker.CRDs) {
				t.Errorf("%s: %s: %s", r.File, p.Field, p.Detail())
			}
		}
	}
	found, separator := 0, regexp.MustCompile("(?m)^(```.*|---)$")
	check := func(file string, entry fs.DirEntry, err error) error {
		if err != nil || entry.IsDir() {
			return err
		}
		text, err := os.ReadFile(file)
		for _, block := range separator.Split(string(text), -1) {
			rule := &v1alpha1.AdmissionRule{}
			if strings.Contains(block, "kind: AdmissionRule") && yaml.Unmarshal([]byte(block), rule) == nil && rule.Kind == "AdmissionRule" {
				found++
				for _, p := range checker.Warnings(rule) {
					t.Errorf("%s: %s: %s", file, rule.Name, p.Detail())
				}
			}
		}
		return err
	}
	for _, root := range []string{"../rules/samples", "../../manifests/samples", "../../docs", "../../README.md"} {
		if err := filepath.WalkDir(root, check); err != nil {
			t.Fatal(err)
		}
	}
	if found < 5 {
		t.Errorf("found only %d AdmissionRules in the samples and the manual", found)
	}
}
