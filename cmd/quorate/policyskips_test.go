package main

import (
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/quorate/quorate/cel/rules"
)

const ordersBackup = "---\n{apiVersion: quorate.dev/v1alpha1, kind: EtcdBackup, metadata: {name: hourly}, " +
	"spec: {etcdRef: {name: orders}, " +
	"schedule: '@hourly', identityRef: {name: a}, objectStore: {endpoint: 'https://s3.example.com', bucket: backups, prefix: a, " +
	"credentialsRef: {name: a}}}}\n"

func TestSkipsThatFailByDefault(t *testing.T) {
	overlay := func(object string) policyFiles {
		return policyFiles{"t/base/a.yaml": object, "t/base/kustomization.yaml": "resources: [a.yaml, ../prod]",
			"t/prod/kustomization.yaml": "{resources: [../base], namespace: prod}"}
	}
	twice := func(object string) policyFiles { return policyFiles{"t/a.yaml": object, "t/sub/a.yaml": object} }
	runPolicyCommands(t, []policyRun{
		{"an unknown namespace", ruleFiles("namespaceSelector: {matchLabels: {env: prod}}\nexpression: 'true'", "allow"),
			"check --rules r in.yaml", 1, "not checked without the manifest of the Namespace: mine"},
		{"an Etcd twice", twice(ordersEtcd), "check t", 1, "a single manifest of each object: Etcd default/orders"},
		{"another object twice", twice(configMap), "check t", 0, "skipped: 1 object"},
		{"an overlay of an Etcd", overlay(ordersEtcd), "check t", 1,
			"ERROR t/prod/kustomization.yaml:1:1: not checked without running Kustomize"},
		{"an overlay of another object", overlay(configMap), "check t", 0, "running Kustomize: t/prod/kustomization.yaml; check"},
	})
}

func TestOverlays(t *testing.T) {
	tree := func(object, fields string) policyFiles {
		return policyFiles{"t/base/a.yaml": object, "t/base/kustomization.yaml": "resources: [a.yaml]",
			"t/prod/kustomization.yaml": fields, "t/prod/values.yaml": "replicaCount: 2",
			"t/prod/patches/a.yaml": "[{op: remove, path: /data}]"}
	}
	const (
		patch    = "resources: [../base]\npatches: [{path: ./patches/a.yaml}]\n"
		both     = patch + "configMapGenerator: [{name: v, files: [key=values.yaml]}]"
		skipped  = "not checked without running Kustomize: t/prod/kustomization.yaml"
		noObject = "t/prod/values.yaml:1:1: this is not a Kubernetes manifest"
	)
	runPolicyCommands(t, []policyRun{
		{"a patch and a generator's file", tree(configMap, both), "check t", 0, skipped},
		{"also in --old", tree(configMap, both), "check t --old t", 0, skipped},
		{"with --strict", tree(configMap, both), "check t --strict", 1, skipped},
		{"of an Etcd", tree(ordersEtcd, both), "check t", 1, skipped},
		{"a file that is not named", tree(configMap, patch), "check t", 1, noObject},
		{"a resource that is no manifest", tree(configMap, with(patch, "../base", "values.yaml")), "check t", 1, noObject},
		{"an overlay without its base", tree(ordersEtcd, both), "check t/prod", 1, "ERROR t/prod/kustomization.yaml:1:1: " + skipped},
	})
}

func TestPoliciesOfOtherEngines(t *testing.T) {
	const command, skipped = "check --rules r in.yaml", "not checked without the engine that they are written for: "
	beside := func(name, text string) policyFiles {
		return policyFiles{"r/limit.yaml": limitPolicy, "r/queue.yaml": queueCRD, "r/" + name: text, "in.yaml": configMap}
	}
	object := func(apiVersion, kind string) policyFiles {
		return beside("x.yaml", fmt.Sprintf("{apiVersion: %s, kind: %s, metadata: {name: x}}", apiVersion, kind))
	}
	withCRD := object("example.com/v1", "QueuePolicy")
	withCRD["r/queue.yaml"] = with(queueCRD, "kind: Queue", "kind: QueuePolicy")
	runPolicyCommands(t, []policyRun{
		{"Kyverno", object("policies.kyverno.io/v1", "ValidatingPolicy"), command, 1, "r/x.yaml:1:1: " + skipped + "ValidatingPolicy x"},
		{"an unknown kind", object("example.org/v1", "Guard"), command, 1, skipped + "Guard x"},
		{"a policy with its CRD", withCRD, command, 1, skipped + "QueuePolicy x"},
		{"a mutating policy", object("admissionregistration.k8s.io/v1", "MutatingAdmissionPolicy"), command, 1, skipped},
		{"Rego", beside("x.rego", "package main"), command, 1, skipped + "r/x.rego"},
		{"an object for test cases", object("example.com/v1", "Queue"), command, 0, "1 passed"},
		{"a NetworkPolicy", object("networking.k8s.io/v1", "NetworkPolicy"), command, 0, "1 passed"},
	})
}

func TestLinksToDirectories(t *testing.T) {
	t.Chdir(t.TempDir())
	for _, dir := range []string{"t", "elsewhere"} {
		check(t, os.Mkdir(dir, 0o700))
		check(t, os.WriteFile(dir+"/a.yaml", []byte(with(configMap, "name: a", "name: "+dir)), 0o600))
	}
	check(t, os.Symlink(".", "t/cycle"))
	check(t, os.Symlink("../elsewhere", "t/link"))
	if got := quorate("policy", "check", "t"); got.code != 1 || !strings.Contains(got.stdout, "links to directories: t/link; name them") {
		t.Errorf("got %+v", got)
	}
	if got := quorate("policy", "check", "t", "t/link"); got.code != 0 || !strings.Contains(got.stdout, "2 passed") {
		t.Errorf("with the link named, got %+v", got)
	}
}

func TestLiveObjectsComeFromTheManifests(t *testing.T) {
	const (
		command = "check --rules r in.yaml --namespace-labels environment=production"
		update  = command + " --old old.yaml"
		refused = "A production Etcd needs TLS and a backup."
		skipped = "not checked without the live state: mine"
	)
	sample, err := rules.Samples.ReadFile("samples/production-baseline.yaml")
	check(t, err)
	baseline := func(in, old string) policyFiles {
		return policyFiles{"r/b.yaml": with(string(sample), "action: Warn", "action: Deny"), "in.yaml": in, "old.yaml": old}
	}
	own := func(live, expression, more string) policyFiles {
		files := ruleFiles("live: {"+live+"}\nexpression: "+expression, "allow")
		files["in.yaml"] += more
		return files
	}
	withTLS := ordersEtcd + "  etcd: {tls: {}}\n"
	scaled, billing := with(withTLS, "3", "5"), "---\n"+with(ordersEtcd, "orders", "billing")
	const backups, etcds, isReady = "b: {resource: etcdbackups}", "all: {resource: etcds}", "live.b.exists(b, b.status.conditions != [])"
	inFile := func(in string) policyFiles {
		return policyFiles{"in.yaml": in, "r/f.yaml": "{id: f, doc: No., resource: etcds, " +
			"live: {c: {resource: v1/configmaps, name: \"'a'\"}}, " +
			"expression: live.c != null, message: No. (f), " +
			"reason: FieldValueForbidden, fieldPath: .spec, layers: [webhook], binds: everyone}"}
	}
	runPolicyCommands(t, []policyRun{
		{"no backup", baseline(ordersEtcd, ""), command, 1, refused},
		{"a backup", baseline(ordersEtcd+ordersBackup, ""), command + " --strict", 0, "2 passed"},
		{"a backup in another namespace", baseline(ordersEtcd+with(ordersBackup, "hourly", "hourly, namespace: b"), ""),
			command, 1, refused},
		{"an invalid backup", baseline(ordersEtcd+with(ordersBackup, "schedule", "schedul"), ""), command, 1, refused},
		{"an update without a backup", baseline(scaled, withTLS), update, 1, refused},
		{"a backup that stays", baseline(scaled, withTLS+ordersBackup), update, 0, "1 passed"},
		{"a backup that is pruned", baseline(scaled, withTLS+ordersBackup), update + " --prune", 1, refused},
		{"an update that the status decides", baseline(with(ordersEtcd, "3", "5")+ordersBackup, ordersEtcd), update, 0,
			"the live state: production-baseline, "},
		{"a new object does not find itself", own(etcds, "live.all == []", ""), command, 0, "1 passed"},
		{"but the others", own(etcds, "live.all.all(e, e.metadata.uid == '')", billing), command, 1, "0 passed, 2 failed"},
		{"a selector", own(`all: {resource: etcds, selector: "'a=b'"}`, "live.all == []", billing), command, 0, "2 passed"},
		{"a status", own(backups, isReady, ordersBackup), command + " --strict", 0, "backup-place-unique, mine"},
		{"the status of nothing", own(backups, isReady, ""), command, 1, "Not now. (mine)"},
		{"a fact", own(backups, "now - facts.lastVerifiedBackup < duration('1h')", ""), command + " --strict", 0, skipped},
		{"a rule file", inFile(ordersEtcd), command, 1, "No. (f)"},
		{"a rule file and its object", inFile(ordersEtcd + "---\n" + configMap), command, 0, "2 passed"},
	})
}

func TestOversizedDefinitions(t *testing.T) {
	doubling := "size([1]" + strings.Repeat(".map(x, {x: x})", 18) + ") > 0"
	const refusal = "a type has more than 16 parts"
	indirect := "{apiVersion: admissionregistration.k8s.io/v1, kind: ValidatingAdmissionPolicy, metadata: {name: a}, spec: {" +
		"matchConstraints: {resourceRules: [{apiGroups: [''], apiVersions: [v1], operations: [CREATE], resources: [pods]}]}, " +
		"validations: [{expression: 'true'}], variables: [{name: v0, expression: '1'}"
	for i := range 6 {
		indirect += fmt.Sprintf(", {name: v%d, expression: '[variables].map(x, {x.v%d: x.v%[2]d})[0]'}", i+1, i)
	}
	indirect += "]}}"
	crd := policyFiles{"queue.yaml": with(queueCRD, "self.min <= self.max", `"`+doubling+`"`), "in.yaml": queue("name: a", "max: 5")}
	runPolicyCommands(t, []policyRun{
		{"an AdmissionRule", ruleFiles(`expression: "`+doubling+`"`, "allow"), "test r", 1, refusal},
		{"a rule file", widgetFiles(t, "no-shrink.yaml", "!has(oldSelf.status.phase)", doubling), "test w", 1, refusal},
		{"a policy", limitWith("object.spec.replicas <= 3", doubling), checkWeb, 1, refusal},
		{"a policy that passes its variables on whole", policyFiles{"in.yaml": indirect}, checkIn, 1, refusal},
		{"a CRD", crd, checkIn, 1, refusal},
		{"a CRD as input", crd, "check queue.yaml in.yaml", 1, refusal},
	})
}

func TestOutputOfOtherTools(t *testing.T) {
	const pulled = "Pulled: registry.example.com/charts/shop:1.0.0\nDigest: sha256:0123\n"
	expiry := excepted("'true'", "names: [a]", "")
	expiry["r/mine.yaml"] = with(expiry["r/mine.yaml"], "07T12", "07 12")
	runPolicyCommands(t, []policyRun{
		{"Helm's lines", input(pulled + "---\n" + configMap), checkIn + " --old in.yaml", 0, "1 passed"},
		{"only Helm's lines", input(pulled), checkIn, 1, "the file has no manifest"},
		{"an expiry with a space", expiry, "test r", 1, "must be a time such as 2030-01-07T08:00:00+01:00 1 error"},
	})
}
