package suite_test

import (
	"bytes"
	"os"
	"strings"
	"testing"
	"testing/fstest"
	"time"

	"github.com/quorate/quorate/cel/rules"
	"github.com/quorate/quorate/cel/suite"
	"github.com/quorate/quorate/cel/suite/manifestcheck"
	"github.com/quorate/quorate/cel/suite/results"
	"github.com/quorate/quorate/internal/testing/ruletest"
)

// plainFolder returns testdata/plain as the folder p, with one text replaced in its files.
func plainFolder(t *testing.T, old, replacement string) fstest.MapFS {
	t.Helper()
	entries, err := os.ReadDir("testdata/plain")
	if err != nil {
		t.Fatal(err)
	}
	files, found := fstest.MapFS{}, false
	for _, entry := range entries {
		data, err := os.ReadFile("testdata/plain/" + entry.Name())
		if err != nil {
			t.Fatal(err)
		}
		found = found || strings.Contains(string(data), old)
		files["p/"+entry.Name()] = &fstest.MapFile{Data: []byte(strings.ReplaceAll(string(data), old, replacement))}
	}
	if !found {
		t.Fatalf("no file contains %q", old)
	}
	return files
}

func runFolder(t *testing.T, files fstest.MapFS, o suite.Options) string {
	t.Helper()
	targets, err := suite.Find(files, nil)
	if err != nil {
		t.Fatal(err)
	}
	report, err := suite.Run(t.Context(), files, targets, o)
	if err != nil {
		t.Fatal(err)
	}
	return printed(t, report, "table")
}

func TestPlainManifests(t *testing.T) {
	ruletest.WantText(t, runFolder(t, plainFolder(t, "", ""), suite.Options{Coverage: true, Mutate: true}), `ok     queues.example.com  2 cases
ok     queues.example.com  6 cases
ok     replica-limit  11 cases
coverage: 100.0%, 12 of 12 outcomes of 6 conditions
mutation: 100.0%, 21 of 21 mutants killed, 0 survived, 0 equivalent; 2 invalid
19 passed, 0 failed
`)
}

func TestGapsInCasesOfPlainManifests(t *testing.T) {
	for removed, want := range map[string]string{
		"- {name: an exempt name":     "p/policy.yaml:12:19: never true: object.metadata.name.startsWith('system-')",
		"- {name: equal":              "p/queues.yaml:30:21: survived: compare self.min <= self.max -> <",
		"- {name: a new legacy queue": "p/queues.yaml:26:47: never false: self != 'legacy'",
	} {
		if got := runFolder(t, plainFolder(t, removed, "#"), suite.Options{Coverage: true, Mutate: true}); !strings.Contains(got, want) {
			t.Errorf("without %s: want %q in:\n%s", removed, want, got)
		}
	}
}

func TestMistakesWithPlainManifests(t *testing.T) {
	for _, tt := range []struct{ old, replacement, want string }{
		{"message: At most 3", "message: At most 2", "want: deny: At most 2 replicas are allowed.\n        got:  deny: At most 3 replicas are allowed."},
		{"policy: replica-limit", "policy: limit", `the directory has no ValidatingAdmissionPolicy "limit"`},
		{"policy: replica-limit", "crd: queues.example.com", "policy replica-limit has no test case"},
		{"policy: replica-limit", "policy: replica-limit\nrule: x", "only one of rule, crd and policy can be set"},
		{"version: v1beta1", "version: v2", `CRD queues.example.com has no version "v2"`},
		{"<= variables.limit", "<= variables.max", "p/policy.yaml:17:5: spec.validations[0].expression: Invalid value: compilation failed"},
		{"  paramKind:", "  paramKinds:", `p/policy.yaml:6:3: unknown field "spec.paramKinds"`},
		{"new: {spec: {replicas: 2}}", "new: {spec: {replica: 2}}", `unknown field "spec.replica"`},
		{"self.min <= self.max\n", "self.min <= self.most\n", "undefined field 'most'"},
	} {
		if got := runFolder(t, plainFolder(t, tt.old, tt.replacement), suite.Options{}); !strings.Contains(got, tt.want) {
			t.Errorf("with %q: want %q in:\n%s", tt.replacement, tt.want, got)
		}
	}
}

func TestPolicyOfAConnection(t *testing.T) {
	ruletest.WantText(t, runFolder(t, fstest.MapFS{
		"exec.yaml": {Data: []byte(`
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata: {name: no-shell}
spec:
  matchConstraints: {resourceRules: [{apiGroups: [""], apiVersions: ["*"], operations: [CONNECT], resources: [pods/exec]}]}
  validations: [{expression: "!object.tty || namespaceObject.metadata.labels.debug == 'on'", message: No shells.}]`)},
		"exec_test.yaml": {Data: []byte(`
policy: no-shell
defaults: {operation: CONNECT, subresource: exec, new: {kind: PodExecOptions, tty: true}}
cases:
- {name: refused, namespaceLabels: {debug: "off"}, expect: deny, message: No shells.}
- {name: allowed, namespaceLabels: {debug: "on"}, expect: allow}`)},
	}, suite.Options{}), "ok     no-shell  2 cases\n2 passed, 0 failed\n")
}

func TestRuleFileForQuorateNeedsNoCRD(t *testing.T) {
	ruletest.WantText(t, runFolder(t, fstest.MapFS{
		"odd.yaml": {Data: []byte(`{id: odd, doc: Odd sizes., resource: etcds, expression: self.spec.replicas % 2 == 1, message: Even. (odd),
  reason: FieldValueInvalid, fieldPath: .spec.replicas, layers: [crd, webhook, vap], binds: everyone}`)},
		"odd_test.yaml": {Data: []byte("{rule: odd, cases: [{name: two, new: {spec: {replicas: 2}}, expect: deny, message: Even. (odd)}]}")},
	}, suite.Options{}), "ok     odd  1 case\n1 passed, 0 failed\n")
}

func TestErrorInAdmissionRuleHasItsPosition(t *testing.T) {
	files := fstest.MapFS{}
	for _, name := range []string{"recent-backup.yaml", "recent-backup_test.yaml"} {
		data, err := rules.Samples.ReadFile("samples/" + name)
		if err != nil {
			t.Fatal(err)
		}
		files[name] = &fstest.MapFile{Data: []byte(strings.ReplaceAll(string(data), "facts.lastVerifiedBackup", "facts.lastBackup"))}
	}
	ruletest.WantText(t, runFolder(t, files, suite.Options{}), "ERROR  recent-backup.yaml:13:19: spec.expression: undefined field 'lastBackup'\n1 error\n0 passed, 0 failed\n")
}

func TestCheck(t *testing.T) {
	files := plainFolder(t, "", "")
	baseline, err := rules.Samples.ReadFile("samples/production-baseline.yaml")
	if err != nil {
		t.Fatal(err)
	}
	files["baseline.yaml"] = &fstest.MapFile{Data: []byte(strings.Replace(string(baseline), "action: Warn", "action: Deny", 1))}
	const production = "{apiVersion: v1, kind: Namespace, metadata: {name: shop, labels: {environment: production}}}\n---\n"
	const test = "{apiVersion: v1, kind: Namespace, metadata: {name: shop, labels: {environment: test}}}\n---\n"
	const etcd = "apiVersion: quorate.dev/v1alpha1\nkind: Etcd\nmetadata: {name: orders}\nspec:\n"
	const deployment = "{apiVersion: apps/v1, kind: Deployment, metadata: {name: web}, spec: {replicas: 4}}"
	for _, tt := range []struct {
		name, input string
		fails       bool
		want        string
	}{
		{"a warning", test + etcd + "  replicas: 3\n  etcd: {auth: {}}", false, "WARN   in.yaml:3:1: spec.etcd.auth has neither users"},
		{"a transition rule is no skip", test + etcd + "  replicas: 3", false, "2 passed"},
		{"a built-in rule", etcd + "  replicas: 3\n  storage: {size: 1Mi}", true, "FAIL  in.yaml:6:13: Etcd orders  (rules deny)\n      rules: spec.storage.size: "},
		{"an unknown field", etcd + "  replica: 3", true, `schema: unknown field "spec.replica"`},
		{"a required field", "{apiVersion: quorate.dev/v1alpha1, kind: EtcdBackup, metadata: {name: a}, spec: {}}", true, "schema: spec.etcdRef: Required value"},
		{"no name", "{apiVersion: v1, kind: ConfigMap}", true, "schema: metadata.name: Required value"},
		{"an unknown namespace", etcd + "  replicas: 3", true, "not checked without the manifest of the Namespace: production-baseline"},
		{"an own rule that decides", production + etcd + "  replicas: 3\n  etcd: {insecure: true}", true,
			"A production Etcd needs TLS and a backup."},
		{"an own rule that reads", production + etcd + "  replicas: 3\n  etcd: {tls: {}}", true,
			"A production Etcd needs TLS and a backup."},
		{"a policy", test + deployment, true, "rules: At most 3 replicas are allowed. (policy replica-limit)"},
		{"a policy elsewhere", production + deployment, false, "2 passed"},
		{"a CRD's rule", "{apiVersion: example.com/v1, kind: Queue, metadata: {name: a}, spec: {min: 11}}", true, "rules: spec: failed rule: self.min <= self.max"},
		{"an unknown kind", "{apiVersion: example.org/v1, kind: Topic, metadata: {name: a}}", false, "not checked without their CRD: Topic.example.org/v1"},
		{"a misspelt kind", "{apiVersion: quorate.dev/v1alpha1, kind: etcds}", true, "Quorate has no kind etcds"},
		{"a bad AdmissionRule", strings.Replace(string(baseline), "b.spec", "b.specs", 1), true, "undefined field 'specs'"},
		{"no manifest", "replicas: 3", true, "in.yaml:1:1: this is not a Kubernetes manifest"},
		{"an empty file", "# nothing", true, "in.yaml: the file has no manifest"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			report, err := manifestcheck.Check(t.Context(), files, []manifestcheck.Input{{Name: "in.yaml", Data: []byte(tt.input)}}, manifestcheck.CheckOptions{Rules: []string{"p", "baseline.yaml"}, Namespace: "shop", Now: time.Now()})
			if err != nil {
				t.Fatal(err)
			}
			if got := printed(t, report, "table"); report.Failed() != tt.fails || !strings.Contains(got, tt.want) {
				t.Errorf("want failure %t and %q in:\n%s", tt.fails, tt.want, got)
			}
		})
	}
}

func TestCheckRefusesOnlyWhatAClusterWould(t *testing.T) {
	files := plainFolder(t, "kind: ConfigMap\nmetadata", "kind: Secret\nmetadata")
	files["r/never.yaml"] = &fstest.MapFile{Data: []byte(`{id: never, doc: Never., resource: apps/v1/deployments, expression: "false", message: No. (never),
  reason: FieldValueInvalid, fieldPath: .spec, layers: [vap], binds: everyone}`)}
	const input = `{apiVersion: v1, kind: Namespace, metadata: {name: default, labels: {environment: test}}}
---
{apiVersion: apps/v1, kind: Deployment, metadata: {name: web, labels: {team: shop}}}`
	for _, tt := range []struct{ rules, match, want string }{
		{"p", "{}", "not checked without their parameters: replica-limit; add them with --rules\n" +
			"skipped: 0 objects, 1 rule\n1 passed, 1 failed"},
		{"r", "{labels: {team: '*'}}", "No. (never)\n1 passed"},
		{"r", "{labels: {team: billing}}", "2 passed"},
		{"r", "{conditions: [{name: a, expression: 'false'}]}", "for their match conditions: never\nskipped: 0 objects, 1 rule\n2 passed"},
	} {
		files["r/policy.yaml"] = &fstest.MapFile{Data: []byte("match: " + tt.match)}
		report, err := manifestcheck.Check(t.Context(), files, []manifestcheck.Input{{Name: "in.yaml", Data: []byte(input)}}, manifestcheck.CheckOptions{Rules: []string{tt.rules}})
		if err != nil {
			t.Fatal(err)
		}
		if got := printed(t, report, "table"); !strings.Contains(got, tt.want) {
			t.Errorf("%s with %s: want %q in:\n%s", tt.rules, tt.match, tt.want, got)
		}
	}
}

func TestNotesAreInEveryFormat(t *testing.T) {
	report := &results.Report{Notes: []results.Problem{{Kind: results.KindWarning, Message: "a warning"}, {Kind: results.KindNotJudged, Message: "a skipped rule"}}}
	for _, format := range results.Formats {
		if got := printed(t, report, format); !strings.Contains(got, "a warning") || !strings.Contains(got, "a skipped rule") {
			t.Errorf("%s:\n%s", format, got)
		}
	}
}

func printed(t *testing.T, r *results.Report, format string) string {
	t.Helper()
	var out bytes.Buffer
	if err := r.Write(&out, format, results.Style{Version: "v1.2.3"}); err != nil {
		t.Fatal(err)
	}
	return out.String()
}
