package main

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/cel/suite"
	"github.com/quorate/quorate/cel/suite/manifestcheck"
)

const ordersEtcd = "apiVersion: quorate.dev/v1alpha1\nkind: Etcd\nmetadata: {name: orders}\nspec:\n  replicas: 3\n"

// ruleFiles returns the AdmissionRule r/mine.yaml with a case that expects a verdict, and the Etcd in.yaml.
func ruleFiles(spec, expect string) policyFiles {
	return policyFiles{
		"r/mine.yaml": "apiVersion: quorate.dev/v1alpha1\nkind: AdmissionRule\nmetadata: {name: mine}\nspec:\n" +
			"  resource: etcds\n  message: Not now.\n  " + strings.ReplaceAll(spec, "\n", "\n  ") + "\n",
		"r/mine_test.yaml": "rule: mine\ncases:\n- {name: one, new: {spec: {replicas: 3, paused: true}}, expect: " + expect + "}\n",
		"in.yaml":          ordersEtcd,
	}
}

// widgetFiles returns the sample folder as w, with texts of one file replaced.
func widgetFiles(t *testing.T, name string, pairs ...string) policyFiles {
	t.Helper()
	files := policyFiles{}
	for _, file := range []string{"policy", "crds/widgets", "no-shrink", "no-shrink_test", "paint-approved", "paint-approved_test"} {
		data, err := os.ReadFile(filepath.Join(widgets, file+".yaml"))
		check(t, err)
		files["w/"+file+".yaml"] = string(data)
	}
	files["w/"+name] = with(files["w/"+name], pairs...)
	return files
}

func TestWarningsOfRules(t *testing.T) {
	const warning = "WARN r/mine.yaml:8:13: spec.expression: self.spec.paused can be absent, and the rule then cannot be evaluated; " +
		"write self.spec.?paused.orValue(false)"
	unguarded := ruleFiles("expression: |\n  true && self.spec.paused", "allow")
	unreached := ruleFiles("expression: self.spec.replicas > 0 || now.getHours('Europe/Berlim') < 17", "allow")
	const zone = `r/mine.yaml:7:54: spec.expression: unknown time zone "Europe/Berlim"`
	runPolicyCommands(t, []policyRun{
		{"an unguarded read", unguarded, "test r", 0, warning + " 1 passed"},
		{"an unguarded read in a manifest", unguarded, "check --strict r/mine.yaml", 0, warning},
		{"an unguarded read in a rule file", widgetFiles(t, "no-shrink.yaml", "!has(oldSelf.status.phase)", "false"), "test w --run idle", 0,
			"expression: oldSelf.status.phase can be absent"},
		{"a misspelt zone", unreached, "test r", 1, "ERROR " + zone},
		{"a misspelt zone in the rules", unreached, "check --strict --rules r in.yaml", 0, "WARN " + zone},
		{"a misspelt zone in a manifest", unreached, "check --strict r/mine.yaml", 0,
			"refuses a new or changed spec with this zone 1 passed"},
		{"an expired exception", excepted("'true'", "names: [a]", ""), "check --strict r/mine.yaml --now 2030-01-07T12:00:00Z", 0,
			"WARN r/mine.yaml:9:5: spec.exceptions[0]: test has no effect, because it expired at 2030-01-07T12:00:00Z"},
		{"a misspelt zone that is reached", ruleFiles("expression: now.getHours('Europe/Berlim') < 17", "allow"),
			"check --rules r in.yaml", 1, "rule mine could not be evaluated: unknown time zone Europe/Berlim"},
		{"a misspelt zone in a rule file", widgetFiles(t, "no-shrink.yaml", "!has(oldSelf.status.phase)",
			"!has(oldSelf.status.phase) || false && timestamp(0).getHours('Berlin') > 0"),
			"test w --run idle", 0, `unknown time zone "Berlin"`},
	})
}

func TestLocalZoneIsThatOfTheImage(t *testing.T) {
	defer func(own *time.Location) { time.Local = own }(time.Local)
	time.Local = time.FixedZone("laptop", 3600)
	runPolicyCommands(t, []policyRun{{"test", ruleFiles("expression: now.getHours('Local') == 12", "allow"), "test r", 0,
		`the time zone "Local" is UTC in the webhook`}})
}

func TestRemovedObjects(t *testing.T) {
	removed := func(old string) policyFiles { return policyFiles{"old.yaml": old, "in.yaml": configMap} }
	const command = "check --strict --old old.yaml in.yaml"
	protected := removed(ordersEtcd)
	byRule := ruleFiles("operations: [DELETE]\nnamespaceSelector: {matchLabels: {env: prod}}\n"+
		"expression: oldSelf.spec.replicas < 3", "allow")
	byRule["in.yaml"] = configMap
	byRule["old.yaml"] = ordersEtcd + "---\n{apiVersion: v1, kind: Namespace, metadata: {name: default, labels: {env: prod}}}"
	byPolicy := removed(webDeployment)
	byPolicy["limit.yaml"] = with(limitPolicy, "CREATE", "DELETE", "object.", "oldObject.")
	ofOldVersion := removed(with(queue("name: a", "max: 5"), "/v1", "/v1beta1"))
	ofOldVersion["limit.yaml"] = with(expressionFor("example.com", "queues", "oldObject.spec.min > 1"), "CREATE", "DELETE")
	invalid := removed(ordersEtcd)
	invalid["in.yaml"] = ordersEtcd + "  replicas: 5\n"
	runPolicyCommands(t, []policyRun{
		{"without the flag", protected, command, 0, "Etcd default/orders; set --prune skipped: 1 object, 0 rules 1 passed"},
		{"without the flag, verbosely", protected, command + " -v", 0, "deletion of Etcd orders (rules skip)"},
		{"protected", protected, command + " --prune", 1, "old.yaml:4:1: deletion of Etcd orders (rules deny)"},
		{"protected, leniently", protected, "check --prune --old old.yaml in.yaml", 1, "(deletion-protection)"},
		{"not protected", removed(ordersEtcd + "  deletionProtection: false\n"), command + " --prune", 0, "2 passed, 0 failed"},
		{"an AdmissionRule, and a removed Namespace", byRule, command + " --prune --rules r", 1, "Not now. (mine)"},
		{"a policy", byPolicy, command + " --prune --rules limit.yaml", 1, "too many"},
		{"a kind without a CRD", removed(queue("name: a", "max: 5")), command + " --prune", 0, "2 passed"},
		{"a version that is not served", removed(with(webDeployment, "apps/v1", "apps/v1beta1")), command + " --prune", 0,
			"converts the old object: Deployment default/web skipped: 1 object, 0 rules 1 passed"},
		{"a version that a CRD no longer serves", ofOldVersion, command + " --prune --rules limit.yaml --rules queue.yaml", 1, "too many"},
		{"an invalid manifest is no removal", invalid, command + " --prune", 1, "1 error 0 passed, 0 failed"},
		{"no old objects", protected, "check --prune in.yaml", 2, "--prune needs --old"},
	})
}

func TestSkippedRulesOfAnUpdate(t *testing.T) {
	scaled := policyFiles{"old.yaml": ordersEtcd, "in.yaml": with(ordersEtcd, "3", "5")}
	const command = "check --old old.yaml in.yaml"
	runPolicyCommands(t, []policyRun{
		{"unchanged", policyFiles{"old.yaml": ordersEtcd, "in.yaml": ordersEtcd}, command, 0, "in.yaml 1 case 1 passed"},
		{"changed", scaled, command, 0, " built-in rules; -v lists them"},
		{"verbose", scaled, command + " -v", 0, "scale-out-blocked"},
		{"data", scaled, command + " -o json", 0, "scale-out-blocked"},
	})
}

func TestHelmOutputNamesItsTemplates(t *testing.T) {
	const source = "---\n# Source: shop/templates/%s.yaml\n%s"
	piped := "Pulled: registry.example.com/shop:1.0.0\nDigest: sha256:0123\n" +
		fmt.Sprintf(source, "empty", "") + fmt.Sprintf(source, "web", configMap) + "---\n{apiVersion: v1, kind: Pod, spec: 1}\n" +
		fmt.Sprintf(source, "web", with(webDeployment, "9", "x"))
	report, err := manifestcheck.Check(t.Context(), suite.HostFS{}, manifestcheck.Input{Name: "-", Data: []byte(piped)}.ByTemplate(), manifestcheck.CheckOptions{})
	check(t, err)
	var got []string
	for _, c := range report.Cases {
		got = append(got, c.At.String())
	}
	if want := "-:9:29 shop/templates/web.yaml:1:1 shop/templates/web.yaml:7:3"; strings.Join(got, " ") != want || report.Problems != nil {
		t.Errorf("got %v and the problems %v, want %s", got, report.Problems, want)
	}
}

func TestExplainPredicts(t *testing.T) {
	const (
		ofCase   = "explain -f r/mine_test.yaml --case one"
		set      = "{metadata: {name: a, labels: {%s}, annotations: {%s}}, spec: {replicas: %d, selector: {matchLabels: {%[1]s}}}}"
		ours     = "app.kubernetes.io/name: etcd, app.kubernetes.io/managed-by: quorate, app.kubernetes.io/instance: a"
		ofUpdate = " --old old.yaml --new in.yaml"
	)
	scaled := func(labels, annotations string) policyFiles {
		return policyFiles{"old.yaml": fmt.Sprintf(set, labels, annotations, 3), "in.yaml": fmt.Sprintf(set, labels, annotations, 1)}
	}
	skipped := scaled(ours, "quorate.dev/skip-protection: 'true'")
	night := ruleFiles("expression: now.getHours() < 17", "allow")
	runPolicyCommands(t, []policyRun{
		{"the rule beside the cases", night, ofCase, 0, "webhook allow"},
		{"no rule beside the cases", policyFiles{"r/mine_test.yaml": night["r/mine_test.yaml"]}, ofCase, 2, "set --rules"},
		{"the time of a case", night, ofCase + " --now 2030-01-07T20:00:00Z", 0, "webhook deny"},
		{"the time of objects", night, "explain mine --rules r --new in.yaml --now 2030-01-07T20:00:00+09:00", 0, "now.getHours() = 11"},
		{"a bad time", night, ofCase + " --now 20:00", 2, `--now: "20:00" is not a time with an offset`},
		{"a duration", ruleFiles("expression: duration('90m') > duration('1h')", "allow"), ofCase, 0, `duration("90m") = 1h30m0s`},
		{"a rule that warns", ruleFiles("action: Warn\nexpression: 'false'", "deny"), ofCase, 0, "webhook allow warning: Not now. (mine)"},
		{"a rule that audits", ruleFiles("action: Audit\nexpression: 'false'", "deny"), ofCase, 0, "webhook allow audited: Not now. (mine)"},
		{"our StatefulSet", scaled(ours, ""), "explain statefulset-spec" + ofUpdate, 0, "webhook deny"},
		{"another StatefulSet", scaled("a: b", ""), "explain statefulset-spec" + ofUpdate, 0,
			"webhook skip the request is not selected: the object does not have the labels app.kubernetes.io/instance=*,"},
		{"a match condition", skipped, "explain statefulset-spec" + ofUpdate, 0, "the match condition protection-is-not-skipped is false"},
		{"our Scale", scaled(ours, ""), "explain statefulset-scale --subresource scale" + ofUpdate, 0, "webhook deny"},
		{"another Scale", scaled("a: b", ""), "explain statefulset-scale --subresource scale" + ofUpdate, 0, "webhook skip"},
	})
}

func TestExplainKnowsTheRequest(t *testing.T) {
	const command = "explain mine --rules r --new in.yaml"
	inProduction := ruleFiles("namespaceSelector: {matchLabels: {env: prod}}\nexpression: 'false'", "deny")
	withQuorum := ruleFiles("expression: facts.hasQuorum", "deny")
	withQuorum["old.yaml"] = ordersEtcd + "status: {members: [{name: orders-0, role: voter, healthy: true}]}\n"
	runPolicyCommands(t, []policyRun{
		{"the groups of a ServiceAccount", ruleFiles("expression: \"!('system:serviceaccounts:ci' in request.userInfo.groups)\"", "allow"),
			command + " --as system:serviceaccount:ci:deploy", 0, "webhook deny"},
		{"the group of all users", ruleFiles("expression: \"'system:authenticated' in request.userInfo.groups\"", "allow"),
			command + " --as bob --as-group shop", 0, "webhook allow"},
		{"another namespace", inProduction, command, 0, "webhook skip the request is not selected: the namespace has the labels " +
			"kubernetes.io/metadata.name=default, which do not match env=prod; otherwise the verdict would be deny"},
		{"another namespace in a case", inProduction, "explain -f r/mine_test.yaml --case one", 0, "webhook skip"},
		{"a selected namespace", inProduction, command + " --namespace-labels env=prod", 0, "webhook deny"},
		{"facts of the old status", withQuorum, command + " --old old.yaml", 0, "webhook allow no cluster was read"},
		{"a case without facts", withQuorum, "explain -f r/mine_test.yaml --case one", 0, "all facts are zero"},
	})
}

func TestRequestsOfTheController(t *testing.T) {
	const as = " --as system:serviceaccount:quorate-system:quorate-controller"
	never := ruleFiles("expression: 'false'", "deny")
	inFile := policyFiles{"in.yaml": ordersEtcd, "r/policy.yaml": "group: quorate.dev\ncontroller: robot\n",
		"r/never.yaml": "{id: never, doc: No., resource: etcds, expression: 'false', message: No. (never), reason: FieldValueForbidden, " +
			"fieldPath: .spec, layers: [webhook], binds: all-but-controller}"}
	runPolicyCommands(t, []policyRun{
		{"explain", never, "explain mine --rules r --new in.yaml" + as, 0, "webhook allow the webhook is not called for the controller"},
		{"check", never, "check --rules r in.yaml" + as, 0, "1 passed"},
		{"a rule file", inFile, "check --rules r in.yaml --as robot", 0, "1 passed"},
		{"a rule file and another user", inFile, "check --rules r in.yaml --as bob", 1, "No. (never)"},
	})
}

func TestMetadataOfTheServer(t *testing.T) {
	const (
		isNew   = "timestamp(self.metadata.creationTimestamp) == now && self.metadata.uid != '' && self.metadata.generation == 1"
		checkIt = "check --strict --rules r in.yaml"
		skipped = "not checked without the metadata that the API server sets: "
	)
	inCase := func(spec, fields string) policyFiles {
		files := ruleFiles(spec, "allow")
		files["r/mine_test.yaml"] = "rule: mine\ncases:\n- {name: one, expect: allow, " + fields + "}\n"
		return files
	}
	ofPolicy := limitWith("object.spec.replicas <= 3", "object.metadata.uid != ''")
	ofPolicy["limit_test.yaml"] = "policy: limit\ncases:\n- {name: one, new: {spec: {}}, expect: allow}\n"
	stored := ruleFiles("expression: oldSelf.metadata.uid == 'b'", "deny")
	stored["old.yaml"] = with(ordersEtcd, "orders", "orders, uid: a")
	runPolicyCommands(t, []policyRun{
		{"a creation", ruleFiles("expression: "+isNew+" && !has(self.metadata.resourceVersion)", "allow"), "test r", 0, "1 passed"},
		{"an update", inCase("expression: self.metadata.uid == oldSelf.metadata.uid && self.metadata.resourceVersion != '' && "+
			"self.metadata.generation == 8", "old: {metadata: {generation: 7}, spec: {}}, patch: {spec: {paused: true}}"),
			"test r", 0, "1 passed"},
		{"a generated name", inCase("expression: self.metadata.name.startsWith('a-') && request.name == self.metadata.name",
			"new: {metadata: {generateName: a-}, spec: {}}"), "test r", 0, "1 passed"},
		{"a live object", inCase("live: {all: {resource: etcds}}\nexpression: live.all.all(e, e.metadata.uid != self.metadata.uid)",
			"new: {spec: {}}, live: {all: [{spec: {}}]}"), "test r", 0, "1 passed"},
		{"a raw case", inCase("expression: '!has(self.metadata.uid)'", "raw: true, new: {spec: {}}"), "test r", 0, "1 passed"},
		{"a policy's case", ofPolicy, "test .", 0, "1 passed"},
		{"explain", ruleFiles("expression: self.metadata.uid != ''", "allow"), "explain mine --rules r --new in.yaml", 0, "webhook allow"},
		{"check", ruleFiles("expression: "+isNew, "allow"), checkIt, 0, skipped + "mine"},
		{"check with a guard", ruleFiles("expression: self.metadata.?uid.orValue('') == ''", "deny"), checkIt, 0, skipped + "mine"},
		{"check of a policy", ofPolicy, checkWeb, 0, skipped + "limit"},
		{"a refusal for another reason", ruleFiles("expression: self.spec.replicas > 3 && "+isNew, "deny"), checkIt, 1, "Not now. (mine)"},
		{"a stored object", stored, checkIt + " --old old.yaml", 1, "Not now. (mine)"},
	})
}

func TestMessagesNameTheCause(t *testing.T) {
	onlyWebhook := widgetFiles(t, "no-shrink.yaml", "[crd, webhook, vap]", "[webhook]")
	onlyWebhook["w/mine.yaml"] = ruleFiles("expression: 'true'", "allow")["r/mine.yaml"]
	bareCRD, _, _ := strings.Cut(queueCRD, "    schema:")
	noSchema := policyFiles{"queue.yaml": bareCRD, "in.yaml": queue("name: a", "max: 5")}
	crashingCRD := policyFiles{
		"queue.yaml": with(queueCRD, "self.min <= self.max", `"[?dyn(self).a[?'b']] == []"`), "in.yaml": queue("name: a", "max: 5"),
	}
	runPolicyCommands(t, []policyRun{
		{"rules of the webhook", onlyWebhook, "generate --vap-out out w", 0,
			"Nothing is generated for the rules whose only layer is webhook: no-shrink, paint-approved."},
		{"AdmissionRules", onlyWebhook, "generate --vap-out out w", 0, "Nothing is generated for AdmissionRules: mine."},
		{"a live read without a CRD", widgetFiles(t, "paint-approved.yaml", "{resource: widgets", "{resource: colors"), "test w", 1,
			"w/paint-approved.yaml:15:13: live.palette.resource: no CRD defines the resource: colors.example.com"},
		{"a CRD without a schema", noSchema, "check queue.yaml in.yaml", 1,
			"queue.yaml:8:3: no CRD defines the resource: queues.example.com"},
		{"a wrong group", limitWith("[apps]", "['']"), checkWeb, 0, `"deployments" matches nothing in these API groups and versions; ` +
			"it is served in apps/v1"},
		{"a policy that crashes the compiler", limitWith("object.spec.replicas <= 3", "[?dyn(object).a[?request.name]] == []"), checkWeb, 1,
			"the CEL compiler fails"},
		{"a CRD that crashes the compiler", crashingCRD, "check queue.yaml in.yaml", 1, "the CEL compiler fails"},
		{"the same CRD as a rule", crashingCRD, checkIn, 1, "the CEL compiler fails"},
		{"an indented fence", input("The manifest:\n\n  ```yaml\n  kind: Pod\n  ```\n"), checkIn, 1, "in.yaml:3:3: found character that cannot start"},
	})
}

func TestListedSubdirectories(t *testing.T) {
	const rule = "{id: ID, doc: d, resource: etcds, expression: self.spec.replicas < 5, message: Too many. (ID), " +
		"reason: FieldValueForbidden, fieldPath: .spec.replicas, layers: [webhook], binds: everyone}\n"
	files := policyFiles{
		"p/policy.yaml":     "folders: [a, b]\n",
		"p/a/one.yaml":      strings.ReplaceAll(rule, "ID", "one"),
		"p/a/one_test.yaml": "rule: one\ncases:\n- {name: five, new: {spec: {replicas: 5}}, expect: deny, message: Too many. (one)}\n",
		"p/b/two.yaml":      strings.ReplaceAll(strings.ReplaceAll(rule, "ID", "two"), "< 5", "> 0"),
	}
	runPolicyCommands(t, []policyRun{
		{"only its own rules need cases", files, "test p/a", 0, "1 passed"},
		{"a rule without cases", files, "test p/a p/b", 1, "rule two has no test case"},
		{"generate", files, "generate --vap-out out p/a", 2, "p/a is a part of the folder p"},
	})
	t.Run("from inside", func(t *testing.T) {
		t.Chdir("../../cel/rules/scaling")
		if got := quorate("policy", "test", "replicas-even.yaml"); got.code != 0 {
			t.Errorf("exit code %d:\n%s%s", got.code, got.stdout, got.stderr)
		}
	})
}
