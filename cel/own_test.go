package cel_test

import (
	"context"
	"errors"
	"fmt"
	"go/build"
	"slices"
	"strings"
	"testing"
	"time"

	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/yaml"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/cel"
	"github.com/quorate/quorate/internal/testing/ruletest"
	"github.com/quorate/quorate/manifests"
)

// admissionRule is a rule for Etcds, with the fields of spec replaced.
func admissionRule(t *testing.T, name, spec string) *v1alpha1.AdmissionRule {
	t.Helper()
	rule := &v1alpha1.AdmissionRule{ObjectMeta: metav1.ObjectMeta{Name: name}, Spec: v1alpha1.AdmissionRuleSpec{Resource: "etcds", Expression: "false", Message: "No."}}
	if err := yaml.UnmarshalStrict([]byte(spec), &rule.Spec); err != nil {
		t.Fatal(err)
	}
	return rule
}

func TestRuleChecker(t *testing.T) {
	crds, err := manifests.LoadCRDs()
	if err != nil {
		t.Fatal(err)
	}
	checker := cel.RuleChecker{BuiltIn: &cel.Catalogue{Rules: []*cel.Rule{{ID: "no-tls"}}}, CRDs: crds}
	doubling := "{name: v0, expression: '[1, 1]'}"
	for i := range 23 {
		doubling += fmt.Sprintf(", {name: v%d, expression: variables.v%d + variables.v%[2]d}", i+1, i)
	}
	const lists = "live: {a: {resource: etcds}, one: {resource: etcdbackups, name: self.metadata.name}}\n"
	for _, tt := range []struct{ name, spec, want string }{
		{"labels", "expression: self.metadata.?labels[?'team'].hasValue() && self.metadata.namespace != 'x'", ""},
		{"times", "expression: now - timestamp(self.metadata.creationTimestamp) > duration('1h')", ""},
		{"zones", "expression: now.getDayOfWeek('Europe/Berlin') + now.getHours('-08:00') + now.getDate('UTC') + now.getMonth() > 0", ""},
		{"misspelt-zone", "expression: true || now.getHours('Europe/Berlim') < 17",
			`spec.expression: line 1, column 22: unknown time zone "Europe/Berlim"`},
		{"zone-of-the-machine", "expression: now.getHours('Local') < 17", ""},
		{"zone-of-some-machines", "expression: now.getHours('posix/UTC') < 17", "spec.expression: line 1, column 14: unknown time zone"},
		{"bad-offset", "expression: now.getHours('+01:75') < 17", "spec.expression: line 1, column 14: unknown time zone"},
		{"zone-in-variable", "variables: [{name: zone, expression: \"'Berlin'\"}]\nexpression: now.getHours(variables.zone) < 17",
			`spec.expression: line 1, column 23: unknown time zone "Berlin"`},
		{"facts", "expression: facts.hasQuorum && facts.spareVoters > 0 && !facts.operations.exists(o, o.startsWith('Etcd'))", ""},
		{"live", lists + "expression: live.one == null || live.a.all(e, e.spec.replicas < live.one.spec.retention)", ""},
		{"boolean-field", "expression: self.spec.deletionProtection", ""},
		{"syntax", "expression: \"true\\n&& self.spec.replicas >\"", "spec.expression: line 2, column 24: Syntax error"},
		{"typo", "expression: self.spec.replica > 1", "spec.expression: line 1, column 10: undefined field 'replica'"},
		{"unknown-fact", "expression: facts.spare > 1", "spec.expression: line 1, column 6: undefined field 'spare'"},
		{"undeclared", "expression: live.a == null", "spec.expression: line 1, column 5: undefined field 'a'"},
		{"wrong-type", "expression: self.spec.replicas == '3'", "spec.expression: line 1, column 20: found no matching overload"},
		{"number", "expression: self.spec.replicas", "spec.expression: line 1, column 1: the expression must return a bool, but returns int"},
		{"costly", lists + "expression: true && live.a.all(x, live.a.all(y, live.a.all(z, x != y && y != z)))", "spec.expression: line 1, column 19: the estimated cost is"},
		{"message", "messageExpression: self.nothing", "spec.messageExpression: line 1, column 5: undefined field 'nothing'"},
		{"live-name", "live: {b: {resource: etcds, name: self.spec.replicas}}", "spec.live.b.name: line 1, column 1: the expression must return a string"},
		{"variable", "{variables: [{name: spec, expression: self.spec}], expression: variables.spec.replicas > 1}", ""},
		{"variable-typo", "{variables: [{name: spec, expression: self.spec}], expression: variables.spec.replica > 1}",
			"spec.expression: line 1, column 15: undefined field 'replica'"},
		{"variable-order", "variables: [{name: a, expression: variables.b}, {name: b, expression: '1'}]",
			"spec.variables[0].expression: line 1, column 1: variables.b is not defined"},
		{"variable-twice", "variables: [{name: a, expression: '1'}, {name: a, expression: '1'}]",
			"spec.variables[1].name: an earlier variable"},
		{"variable-in-read", "variables: [{name: a, expression: self.metadata.name}]\nlive: {b: {resource: etcds, name: variables.a}}",
			"spec.live.b.name: line 1, column 1: variables.a is not defined"},
		{"variable-deletion", "{operations: [DELETE], variables: [{name: a, expression: self.spec}], expression: variables.a.paused}",
			"spec.expression: a DELETE request has no self"},
		{"short-variable", "variables: [{name: m, expression: 'self.?status.?members.orValue([]).filter(m, m.healthy)'}]\n" +
			"expression: variables.m.all(x, variables.m.all(y, variables.m.all(z, x.healthy && y.healthy && z.healthy)))", ""},
		{"long-variable", lists + "variables: [{name: a, expression: 'live.a.filter(e, true)'}]\n" +
			"expression: variables.a.all(x, variables.a.all(y, x.spec.replicas + 1 > y.spec.replicas - 1))",
			"spec.expression: line 1, column 16: the estimated cost"},
		{"doubling", "variables: [" + doubling + "]\nexpression: '0 in variables.v23'",
			"spec.expression: line 1, column 1: the estimated cost is"},
		{"costly-together", lists + "variables: [{name: a, expression: &pairs 'live.a.all(x, live.a.all(y, x.spec.paused))'}, " +
			"{name: b, expression: *pairs}]",
			"spec.variables[1].expression: line 1, column 11: the estimated cost is"},
		{"deletion", "{operations: [DELETE], expression: self.spec.replicas > 1}", "spec.expression: a DELETE request has no self"},
		{"selector", "namespaceSelector: {matchExpressions: [{key: a, operator: In}]}", "spec.namespaceSelector: values"},
		{"lines", `message: "a\nb"`, "spec.message: must be one line"},
		{"no-tls", "{}", "metadata.name: a built-in rule has this name"},
		{"with.dots", "{}", "metadata.name: must be lowercase words"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			var got string
			if problems := checker.Check(admissionRule(t, tt.name, tt.spec)); len(problems) > 0 {
				got = problems[0].Field + ": " + problems[0].Detail()
			}
			if !strings.HasPrefix(got, tt.want) || tt.want == "" && got != "" {
				t.Errorf("got %q, want %q", got, tt.want)
			}
		})
	}
}

// fakeCluster has objects by their resource, and records what is read.
type fakeCluster struct {
	objects map[string]any
	err     error
	reads   []string
}

func (c *fakeCluster) Read(target cel.LiveTarget) (any, error) {
	c.reads = append(c.reads, target.Resource)
	return c.objects[target.Resource], c.err
}

func (c *fakeCluster) NamespaceLabels(name string) (map[string]string, error) {
	return map[string]string{"environment": name}, c.err
}

func scaleIn(t *testing.T, cluster *fakeCluster) *cel.Request {
	t.Helper()
	const etcd = "{kind: Etcd, metadata: {name: orders}, spec: {replicas: %d}}"
	return &cel.Request{
		Operation: cel.Update, Resource: "etcds", Subresource: cel.Scale, Namespace: "production", Now: time.Date(2030, 1, 1, 12, 0, 0, 0, time.UTC),
		OldObject: ruletest.Object(t, fmt.Sprintf(etcd, 5)), Object: ruletest.Object(t, fmt.Sprintf(etcd, 3)), Cluster: cluster,
	}
}

func TestOwnRules(t *testing.T) {
	const needsBackup = "expression: facts.lastVerifiedBackup < now\n"
	const unreadable = "read facts.lastVerifiedBackup: timeout"
	for _, tt := range []struct {
		name, spec string
		readErr    error
		want       string
	}{
		{"deny", "{}", nil, "deny [No. (r)] [] []"},
		{"warn", "action: Warn", nil, "allow [] [No. (r)] []"},
		{"audit", "action: Audit", nil, "allow [] [] [No. (r)]"},
		{"computed message", "messageExpression: \"'Not %d.'.format([self.spec.replicas])\"", nil, "deny [Not 3. (r)] [] []"},
		{"another resource", "resource: etcdbackups", nil, "allow [] [] []"},
		{"another operation", "operations: [DELETE]", nil, "allow [] [] []"},
		{"selected namespace", "namespaceSelector: {matchLabels: {environment: production}}", nil, "deny [No. (r)] [] []"},
		{"another namespace", "namespaceSelector: {matchLabels: {environment: test}}", nil, "allow [] [] []"},
		{"unreadable namespace", "namespaceSelector: {matchLabels: {environment: test}}", errors.New("timeout"), "error [read the labels of namespace production: timeout] [] []"},
		{"failed read", needsBackup, errors.New("timeout"), "error [" + unreadable + "] [] []"},
		{"failed read of a warning", needsBackup + "action: Warn", errors.New("timeout"), "allow [] [A rule could not be evaluated: " + unreadable + " (r)] []"},
		{"unread variable", "variables: [{name: backup, expression: facts.lastVerifiedBackup}]",
			errors.New("timeout"), "deny [No. (r)] [] []"},
		{"failed variable", "{variables: [{name: backup, expression: facts.lastVerifiedBackup}], expression: variables.backup < now}",
			errors.New("timeout"), "error [variables.backup: " + unreadable + "] [] []"},
		{"broken variable", "variables: [{name: a, expression: '1 +'}]", nil, "error [the AdmissionRule does not compile"},
		{"stored with a misspelt zone", "expression: self.spec.replicas == 3 || now.getHours('Berlin') < 17", nil, "allow [] [] []"},
		{"broken", "expression: '1 +'", nil, "error [the AdmissionRule does not compile"},
		{"broken elsewhere", "{expression: '1 +', namespaceSelector: {matchLabels: {environment: test}}}", nil, "allow [] [] []"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			rules := withUserRules(cel.CompileUserRule(admissionRule(t, "r", tt.spec)))
			v := rules.Judge(t.Context(), scaleIn(t, &fakeCluster{err: tt.readErr}))
			if got := fmt.Sprint(v.Outcome, " ", messages(v.Findings), v.Warnings, messages(v.Audited)); !strings.HasPrefix(got, tt.want) {
				t.Errorf("got %q, want %q", got, tt.want)
			}
		})
	}
}

func withUserRules(rules ...*cel.UserRule) *cel.Engine {
	return new(cel.Engine).WithUserRules(rules...)
}

func messages(findings []cel.Finding) (all []string) {
	for _, f := range findings {
		all = append(all, f.Message)
	}
	return all
}

// slowCluster uses up the time of a request.
type slowCluster struct {
	fakeCluster
	expire func()
}

func (c *slowCluster) Read(cel.LiveTarget) (any, error) {
	c.expire()
	return nil, context.DeadlineExceeded
}

func TestSlowWarningCausesNoRefusal(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	request := scaleIn(t, nil)
	request.Cluster = &slowCluster{expire: cancel}
	v := withUserRules(
		cel.CompileUserRule(admissionRule(t, "a", "{action: Warn, expression: facts.lastVerifiedBackup < now}")),
		cel.CompileUserRule(admissionRule(t, "b", "expression: 'true'")),
	).Judge(ctx, request)
	if v.Outcome != cel.Allow || len(v.Warnings) != 1 {
		t.Errorf("got %+v", v)
	}
}

func TestRuleOverOldSelfSkipsCreations(t *testing.T) {
	if got := cel.OwnRule(admissionRule(t, "r", "expression: self.spec == oldSelf.spec")).RunsOn(); !slices.Equal(got, []cel.Operation{cel.Update}) {
		t.Errorf("the rule runs on %v", got)
	}
}

func TestOwnRuleReadsOnlyWhatItNeeds(t *testing.T) {
	cluster := &fakeCluster{objects: map[string]any{"etcds": []any{}}}
	rule := cel.CompileUserRule(admissionRule(t, "r", `
live: {all: {resource: etcds}, backups: {resource: etcdbackups}}
expression: live.all == [] || live.backups == [] || facts.operations == []`))
	request := scaleIn(t, cluster)
	if f, violated := rule.Violation(t.Context(), request); violated || !slices.Equal(cluster.reads, []string{"etcds"}) {
		t.Errorf("the rule read %v, and found %v", cluster.reads, f)
	}
}

func TestFacts(t *testing.T) {
	const members = `[{role: voter, healthy: true}, {role: voter, healthy: true}, {role: voter, healthy: true}, {role: voter, healthy: true},
    {role: voter, healthy: false}, {role: learner, healthy: true}]`
	const objects = `
%[1]s: {status: {members: ` + members + `, %[5]s}}
%[2]s:
- {spec: {%[4]s: {name: billing}}, status: {snapshots: [{time: "2030-01-01T11:59:00Z", verified: "2030-01-01T11:59:10Z"}]}}
- spec: {%[4]s: {name: orders}}
  status:
    snapshots:
    - {time: "2030-01-01T11:50:00Z"}
    - {time: "2030-01-01T11:40:00Z", verified: "2030-01-01T11:41:00Z", withoutQuorum: true}
    - {time: "2030-01-01T11:00:00Z", verified: "2030-01-01T11:55:00Z"}
    - {time: "2030-01-01T10:00:00Z", verified: "2030-01-01T11:56:00Z"}
%[3]s:
- {metadata: {name: done}, spec: {%[4]s: {name: orders}}, status: {phase: Completed}}
- {metadata: {name: new}, spec: {%[4]s: {name: orders}}}
- {metadata: {name: other}, spec: {%[4]s: {name: billing}}}`
	for _, tt := range []struct{ resource, spec, objects, want string }{
		{"etcdbackups", "etcdRef", fmt.Sprintf(objects, "etcds", "etcdbackups", "etcdoperations", "etcdRef", "scaleOperation: {type: ScalingIn}"),
			"true 5 4 1 ScalingIn,EtcdOperation/new 2030-01-01T11:00:00Z (r)"},
		{"talosmachines", "clusterRef", fmt.Sprintf(objects, "talosclusters", "talosetcdbackups", "talosoperations", "clusterRef", "lock: {operation: defragment}"),
			"true 5 4 1 defragment,TalosOperation/new 2030-01-01T11:00:00Z (r)"},
		{"etcdoperations", "etcdRef", "{}", "false 0 0 0  1970-01-01T00:00:00Z (r)"},
	} {
		rule := cel.CompileUserRule(admissionRule(t, "r", "resource: "+tt.resource+`
messageExpression: "'%s %d %d %d %s %s'.format([facts.hasQuorum, facts.voters, facts.healthyVoters, facts.spareVoters, facts.operations.join(','), facts.lastVerifiedBackup])"`))
		f, _ := rule.Violation(t.Context(), &cel.Request{
			Operation: cel.Create, Resource: tt.resource, Object: ruletest.Object(t, "spec: {"+tt.spec+": {name: orders}}"),
			Cluster: &fakeCluster{objects: ruletest.Object(t, tt.objects)},
		})
		if f.Message != tt.want {
			t.Errorf("%s: got %q, want %q", tt.resource, f.Message, tt.want)
		}
	}
}

func TestFactsOfAnExternalCluster(t *testing.T) {
	backup := ruletest.Object(t, `status: {snapshots: [{time: "2030-01-01T11:00:00Z", verified: "2030-01-01T11:01:00Z"}]}`)
	for expression, wantRefusal := range map[string]bool{
		"facts.lastVerifiedBackup == timestamp('2030-01-01T11:00:00Z') && facts.operations == []": false,
		"facts.voters == 0": true, // The number is unknown.
	} {
		rule := cel.CompileUserRule(admissionRule(t, "r", "resource: externaletcdbackups\nexpression: "+expression))
		f, refused := rule.Violation(t.Context(), &cel.Request{
			Operation: cel.Update, Resource: "externaletcdbackups", Object: backup, OldObject: backup, Cluster: &fakeCluster{},
		})
		if refused != wantRefusal || refused && !strings.Contains(f.Message, "does not report the health") {
			t.Errorf("%s: got %+v", expression, f)
		}
	}
}

func TestNowHasNoZoneOfItsOwn(t *testing.T) {
	request := scaleIn(t, &fakeCluster{})
	request.Now = request.Now.In(time.FixedZone("laptop", 3600))
	rules := withUserRules(cel.CompileUserRule(admissionRule(t, "r", "expression: string(now) == '2030-01-01T12:00:00Z'")))
	if v := rules.Judge(t.Context(), request); v.Outcome != cel.Allow {
		t.Errorf("got the verdict %+v, want now to be in UTC", v)
	}
}

// The image has no database of time zones, and a test cannot hide that of its machine from package time.
func TestTimeZonesAreEmbedded(t *testing.T) {
	imported, err := build.ImportDir(".", 0)
	if err != nil || !slices.Contains(imported.Imports, "time/tzdata") {
		t.Errorf("package cel does not import time/tzdata (error: %v)", err)
	}
}

// A rule file and an AdmissionRule with the same expression get the same verdict.
func TestBothKindsOfRulesHaveTheSameVariables(t *testing.T) {
	crds, err := manifests.LoadCRDs()
	if err != nil {
		t.Fatal(err)
	}
	crds = slices.DeleteFunc(crds, func(crd *apiextensionsv1.CustomResourceDefinition) bool { return crd.Spec.Names.Plural != "etcds" })
	crds[0] = crds[0].DeepCopy()
	crds[0].Spec.Versions[0].Schema.OpenAPIV3Schema = &apiextensionsv1.JSONSchemaProps{Type: "object"}
	for expression, want := range map[string]cel.Outcome{
		"facts.voters == 0 && now.getFullYear() == 2030 && live.all == [] && request.subResource == 'scale'": cel.Allow,
		"facts.hasQuorum": cel.Deny,
	} {
		user := cel.CompileUserRule(admissionRule(t, "r", fmt.Sprintf("{live: {all: {resource: etcds}}, expression: %q}", expression)))
		file := *user.Rule
		file.Own = nil
		builtIn, err := cel.New(&cel.Catalogue{Group: "quorate.dev", Rules: []*cel.Rule{&file}}, crds)
		if err != nil {
			t.Fatal(err)
		}
		for kind, engine := range map[string]*cel.Engine{"rule file": builtIn, "AdmissionRule": withUserRules(user)} {
			if v := engine.Judge(t.Context(), scaleIn(t, &fakeCluster{objects: map[string]any{"etcds": []any{}}})); v.Outcome != want {
				t.Errorf("%s as a %s: got %+v, want %s", expression, kind, v, want)
			}
		}
	}
}
