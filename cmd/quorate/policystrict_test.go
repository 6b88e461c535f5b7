package main

import (
	"fmt"
	"testing"
)

const strictIn = "check --strict --rules limit.yaml in.yaml"

func limits(metadata string, most int) string {
	return fmt.Sprintf("---\n{apiVersion: v1, kind: ConfigMap, metadata: {%s}, data: {max: '%d'}}\n", metadata, most)
}

func TestFindingParameters(t *testing.T) {
	unbound := with(limitPolicy, "spec:", "spec:\n  paramKind: {apiVersion: v1, kind: ConfigMap}", "<= 3", "<= int(params.data.max)")
	bound := func(ref string) string {
		return unbound + "---\n" + bindingWith("policyName: limit, validationActions: [Deny], paramRef: {"+ref+"}")
	}
	optional, required := bound("name: limits, parameterNotFoundAction: Allow"), bound("name: limits, parameterNotFoundAction: Deny")
	selected := bound("selector: {matchLabels: {a: b}}, parameterNotFoundAction: Allow")
	files := func(rules, inputs string) policyFiles { return policyFiles{"limit.yaml": rules, "in.yaml": inputs} }
	web, inProd := webDeployment, with(webDeployment, "name: web", "name: web, namespace: prod")
	custom := with(required+limits("name: limits", 10), "v1, kind: ConfigMap", "example.org/v1, kind: Limit", "{apiVersion: v1, kind: ConfigMap", "{apiVersion: example.org/v1, kind: Limit")
	runPolicyCommands(t, []policyRun{
		{"another name", files(optional+limits("name: other", 3), web), strictIn, 1, "their parameters: limit"},
		{"another name, and a binding that denies", files(required+limits("name: other", 3), web), checkIn, 1, "no params found"},
		{"other labels", files(selected+limits("name: limits", 3), web), strictIn, 1, "their parameters: limit"},
		{"the name in another namespace", files(optional+limits("name: limits, namespace: b", 3), web), strictIn, 0, "1 passed"},
		{"the labels in another namespace", files(selected+limits("name: x, namespace: b, labels: {a: b}", 3), web), strictIn, 0, "1 passed"},

		{"a misspelt kind", files(with(required, "ConfigMap", "Configmap"), web), checkIn, 1, "limit.yaml:5:3: spec.paramKind: Kubernetes has no kind Configmap in v1"},
		{"a wrong version", files(with(required, "{apiVersion: v1", "{apiVersion: v2"), web), checkIn, 1, "spec.paramKind: ConfigMap is not served in v2; use v1"},
		{"a misspelt kind without effect", input(with(unbound, "ConfigMap", "Configmap")), "check --strict in.yaml", 0, "1 passed"},
		{"no CRD", files(custom, web), strictIn, 1, "their CRD: Limit.example.org/v1"},
		{"no CRD, and a refusal", files(with(custom, "'10'", "'3'"), web), checkIn, 1, "too many"},

		{"no namespace", files(required+limits("name: limits", 10), inProd), strictIn, 1, "the namespace of their parameters: limit"},
		{"no namespace, by default", files(required+limits("name: limits", 10), inProd), checkIn, 1,
			"the namespace of their parameters: limit"},
		{"no namespace, and a refusal", files(optional+limits("name: limits", 3), inProd), checkIn, 1, "too many"},
		{"the namespace of the flag", files(required+limits("name: limits", 10), inProd), strictIn + " -n prod", 0, "1 passed"},

		{"an input without a binding", files(unbound+limits("name: limits", 10), web+"---\n"+configMap), strictIn, 0, "2 passed"},
		{"an input replaces a parameter", files(required+limits("name: limits", 3), web+limits("name: limits", 10)), strictIn, 0, "2 passed"},
		{"an input replaces one in its namespace", files(required+limits("name: limits, namespace: prod", 3), inProd+limits("name: limits, namespace: prod", 10)), strictIn, 0, "2 passed"},
		{"an input in another namespace", files(required+limits("name: limits", 3), web+limits("name: limits, namespace: b", 10)), strictIn, 1, "too many"},
	})
}

func TestUnusableOldObjects(t *testing.T) {
	const command = "check --old old.yaml web.yaml"
	old := func(text string) policyFiles { return policyFiles{"old.yaml": text} }
	const etcd = "{apiVersion: quorate.dev/v1alpha1, kind: Etcd, metadata: {name: a}, spec: {replicas: 3, storage: {size: %s}}%s}"
	mistyped, twice := old(with(webDeployment, "9", "nine")), old(webDeployment+"---\n"+webDeployment)
	runPolicyCommands(t, []policyRun{
		{"an error message", old("Error: chart not found"), command, 1, "old.yaml:1:1: this is not a Kubernetes manifest"},
		{"text after a manifest", old(configMap + "---\nfailed"), command, 1, "old.yaml:3:1: this is not a Kubernetes manifest"},
		{"only a kustomization", policyFiles{"b/kustomization.yaml": "resources: []"}, "check --old b web.yaml", 1, "no old manifest"},
		{"a kustomization that changes objects", policyFiles{"b/kustomization.yaml": "namePrefix: w", "b/a.yaml": configMap}, "check --strict --old b web.yaml", 1, "kubectl kustomize"},
		{"an empty List", old("{apiVersion: v1, kind: List, items: []}"), command + " --strict", 0, "1 passed"},
		{"a status in Git", policyFiles{"old.yaml": fmt.Sprintf(etcd, "50Gi", ", status: {replicas: 0}"), "web.yaml": fmt.Sprintf(etcd, "12Gi", "")}, command, 1, "Reducing"},
		{"a wrong type", mistyped, command, 0, "skipped: 1 object"},
		{"a wrong type, strictly", mistyped, command + " --strict", 1, "an old object that a cluster can have: Deployment default/web (old.yaml:1:1)"},
		{"twice", twice, command, 0, "skipped: 1 object"},
		{"twice, strictly", twice, command + " --strict", 1, "Deployment default/web (old.yaml:1:1 and old.yaml:7:1)"},
		{"one file twice", old(webDeployment), command + " --strict --old ./old.yaml", 0, "1 passed"},
	})
}

func TestRulesThatAreNotRead(t *testing.T) {
	kustomized := func(text string) policyFiles {
		return policyFiles{"r/q.yaml": queueCRD, "r/kustomization.yaml": text}
	}
	const command = "check --rules r web.yaml"
	nested := policyFiles{"r/q.yaml": queueCRD, "r/sub/a.yaml": configMap, "r/sub/b.yaml": with(limitPolicy, "<= 3", "<= 9")}
	runPolicyCommands(t, []policyRun{
		{"a patch", kustomized("resources: [q.yaml]\npatches: [{path: p}]"), command, 1, "ERROR r/kustomization.yaml:1:1: not checked without running Kustomize"},
		{"a resource elsewhere", kustomized("resources: [q.yaml, ../limit.yaml]"), command, 1, "running Kustomize"},
		{"a broken kustomization", kustomized("resources: ["), command, 1, "running Kustomize"},
		{"a named kustomization", kustomized("{apiVersion: kustomize.config.k8s.io/v1beta1, kind: Kustomization, namePrefix: a}"),
			"check --strict --rules r/q.yaml --rules r/kustomization.yaml web.yaml", 1, "running Kustomize"},
		{"only a list", kustomized("resources: [q.yaml]"), command, 0, "1 passed"},
		{"each file of a subdirectory", nested, command + " --rules r/sub/a.yaml --rules r/sub/b.yaml", 0, "1 passed"},
		{"the subdirectory", policyFiles{"r/q.yaml": queueCRD, "r/sub/a.yaml": configMap, "r/sub/testdata/a.yaml": configMap}, command + " --rules r/sub/...", 0, "1 passed"},
		{"CRDs", policyFiles{"r/a.yaml": configMap, "r/crds/q.yaml": queueCRD}, command, 0, "1 passed"},
		{"a policy among the CRDs", policyFiles{"r/a.yaml": configMap, "r/crds/q.yaml": queueCRD + "---\n" + limitPolicy},
			command, 1, "too many"},
	})
}

func TestGeneration(t *testing.T) {
	var runs []policyRun
	web, q := webDeployment, queue("name: a", "max: 5")
	for _, tt := range []struct {
		name, old, object string
		want              int
	}{
		{"a creation", "", web, 1},
		{"a custom resource", "", q, 1},
		{"a kind without one", "", configMap, 0},
		{"a new label", web, with(web, "name: web", "name: web, labels: {a: b}"), 1},
		{"a new spec", web, with(web, "9", "8"), 2},
		{"an annotation of a Deployment", web, with(web, "name: web", "name: web, annotations: {a: b}"), 2},
		{"a stored object", queue("name: a, uid: x, generation: 7", "max: 6"), q, 8},
	} {
		expression := fmt.Sprintf("object.metadata.?generation.orValue(0) == %d && "+
			"(oldObject == null || oldObject.metadata.generation > 0 && object.metadata.?uid == oldObject.metadata.?uid)", tt.want)
		run := policyRun{tt.name, policyFiles{
			"limit.yaml": with(expressionFor("*", "'*'", expression), "CREATE", "CREATE, UPDATE"), "in.yaml": tt.object, "old.yaml": tt.old,
		}, checkIn + " --strict", 0, "1 passed"}
		if tt.old != "" {
			run.command += " --old old.yaml"
		}
		runs = append(runs, run)
	}
	runPolicyCommands(t, runs)
}

func TestDoubtfulInputs(t *testing.T) {
	twice, list := input(webDeployment), input("["+configMap+"]")
	generated := with(configMap, "name: a", "generateName: a-")
	everything := expressionFor("*", "'*'", "false") + "---\n" + bindingWith("policyName: limit, validationActions: [Deny]")
	runPolicyCommands(t, []policyRun{
		{"an object twice", twice, "check web.yaml in.yaml", 0, "skipped: 1 object, 0 rules 1 passed"},
		{"an object twice, strictly", twice, "check --strict web.yaml in.yaml", 1, "Deployment default/web (web.yaml:1:1 and in.yaml:1:1)"},
		{"a file twice", nil, "check --strict web.yaml ./web.yaml", 0, "1 passed"},
		{"generated names", input(generated + "---\n" + generated), strictIn, 0, "2 passed"},
		{"an APIService", input("{apiVersion: apiregistration.k8s.io/v1, kind: APIService, metadata: {name: v1.example.org}}"), strictIn, 0, "skipped: 1 object, 0 rules 0 passed"},
		{"a bare list", list, checkIn, 0, "WARN in.yaml:1:1: kubectl refuses"},
		{"a bare list, strictly", list, strictIn, 1, "ERROR in.yaml:1:1: kubectl refuses"},
		{"a bare list as an item", input("{apiVersion: v1, kind: List, items: [[" + configMap + "]]}"), strictIn, 1, "kubectl refuses"},
		{"policies are exempt", input(everything), "check --strict in.yaml", 0, "2 passed"},
		{"other kinds are not", input(everything), "check --strict in.yaml queue.yaml", 1, "2 passed, 1 failed"},
	})
}
