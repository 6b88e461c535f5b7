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

	"github.com/quorate/quorate/cel"
	"github.com/quorate/quorate/internal/testing/ruletest"
	"github.com/quorate/quorate/manifests"
)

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

func TestUserRules(t *testing.T) {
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
			rules := withUserRules(cel.CompileUserRule(ruletest.AdmissionRule(t, "r", tt.spec)))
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
		cel.CompileUserRule(ruletest.AdmissionRule(t, "a", "{action: Warn, expression: facts.lastVerifiedBackup < now}")),
		cel.CompileUserRule(ruletest.AdmissionRule(t, "b", "expression: 'true'")),
	).Judge(ctx, request)
	if v.Outcome != cel.Allow || len(v.Warnings) != 1 {
		t.Errorf("got %+v", v)
	}
}

func TestRuleOverOldSelfSkipsCreations(t *testing.T) {
	rule := ruletest.AdmissionRule(t, "r", "expression: self.spec == oldSelf.spec")
	if got := cel.FromAdmissionRule(rule).RunsOn(); !slices.Equal(got, []cel.Operation{cel.Update}) {
		t.Errorf("the rule runs on %v", got)
	}
}

func TestUserRuleReadsOnlyWhatItNeeds(t *testing.T) {
	cluster := &fakeCluster{objects: map[string]any{"etcds": []any{}}}
	rule := cel.CompileUserRule(ruletest.AdmissionRule(t, "r", `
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
		rule := cel.CompileUserRule(ruletest.AdmissionRule(t, "r", "resource: "+tt.resource+`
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
		rule := cel.CompileUserRule(ruletest.AdmissionRule(t, "r", "resource: externaletcdbackups\nexpression: "+expression))
		f, refused := rule.Violation(t.Context(), &cel.Request{
			Operation: cel.Update, Resource: "externaletcdbackups", Object: backup, OldObject: backup, Cluster: &fakeCluster{},
		})
		if refused != wantRefusal || refused && !strings.Contains(f.Message, "does not report the health") {
			t.Errorf("%s: got %+v", expression, f)
		}
	}
}

func TestFactsOfAnExternalEtcd(t *testing.T) {
	const etcd = `{metadata: {name: orders}, status: {%s
  members: [{role: voter, healthy: true}, {role: voter, healthy: true}, {role: voter}]}}`
	const backups = `
externaletcdbackups:
- {spec: {externalEtcdRef: {name: billing}}, status: {snapshots: [{time: "2030-01-01T11:59:00Z", verified: "2030-01-01T11:59:10Z"}]}}
- {metadata: {name: orders}, status: {snapshots: [{time: "2030-01-01T11:58:00Z", verified: "2030-01-01T11:58:10Z"}]}}
- {spec: {externalEtcdRef: {name: orders}}, status: {snapshots: [{time: "2030-01-01T11:00:00Z", verified: "2030-01-01T11:01:00Z"}]}}
externaletcds: `
	for checked, quorum := range map[string]string{
		`membersCheckedAt: "2030-01-01T11:59:01Z",`: "true 3 2",
		`membersCheckedAt: "2030-01-01T11:59:00Z",`: "false 3 0",
		`membersCheckedAt: "2030-01-01T12:01:00Z",`: "false 3 0",
		"": "false 3 0",
	} {
		source := fmt.Sprintf(etcd, checked)
		objects := map[string]string{"externaletcds": source, "externaletcdbackups": "spec: {externalEtcdRef: {name: orders}}"}
		for resource, object := range objects {
			rule := cel.CompileUserRule(ruletest.AdmissionRule(t, "r", "resource: "+resource+`
messageExpression: "'%s %d %d %s %s'.format([facts.hasQuorum, facts.voters, facts.healthyVoters, facts.operations, facts.lastVerifiedBackup])"`))
			f, _ := rule.Violation(t.Context(), &cel.Request{
				Operation: cel.Update, Resource: resource, Object: ruletest.Object(t, object), OldObject: ruletest.Object(t, object),
				Now: time.Date(2030, 1, 1, 12, 0, 0, 0, time.UTC), Cluster: &fakeCluster{objects: ruletest.Object(t, backups+source)},
			})
			if want := quorum + " [] 2030-01-01T11:00:00Z (r)"; f.Message != want {
				t.Errorf("%s with %q: got %q, want %q", resource, checked, f.Message, want)
			}
		}
	}
}

func TestNowHasNoZoneOfItsOwn(t *testing.T) {
	request := scaleIn(t, &fakeCluster{})
	request.Now = request.Now.In(time.FixedZone("laptop", 3600))
	rules := withUserRules(cel.CompileUserRule(ruletest.AdmissionRule(t, "r", "expression: string(now) == '2030-01-01T12:00:00Z'")))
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
		user := cel.CompileUserRule(ruletest.AdmissionRule(t, "r", fmt.Sprintf("{live: {all: {resource: etcds}}, expression: %q}", expression)))
		file := *user.Rule
		file.UserSpec = nil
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

// Package lint assumes that the webhook leaves out these fields.
func TestEmptyFieldsOfARequestAreAbsent(t *testing.T) {
	const expression = "expression: has(request.subResource) || has(request.requestSubResource) || has(request.userInfo.extra)"
	request := scaleIn(t, nil)
	request.Subresource = cel.Main
	f, _ := cel.CompileUserRule(ruletest.AdmissionRule(t, "r", expression+" || has(request.userInfo.uid)")).Violation(t.Context(), request)
	if f.Outcome != cel.Deny {
		t.Errorf("got %+v, want all fields to be absent", f)
	}
}

// The manager compiles stored rules outside any request, so a crash of the compiler would end the process.
func TestRuleThatCrashesTheCompilerIsBroken(t *testing.T) {
	rule := ruletest.AdmissionRule(t, "r", `expression: "[?self.options[?request.name]] == []"`)
	if compiled := cel.CompileUserRule(rule); !strings.Contains(fmt.Sprint(compiled.Err), "the CEL compiler fails") {
		t.Errorf("got %v, want the rule to be broken", compiled.Err)
	}
}
