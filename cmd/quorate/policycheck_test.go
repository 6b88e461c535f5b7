package main

import (
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

const (
	limitPolicy = `apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata: {name: limit}
spec:
  matchConstraints:
    resourceRules: [{apiGroups: [apps], apiVersions: [v1], operations: [CREATE], resources: [deployments]}]
  validations: [{expression: "object.spec.replicas <= 3", message: too many}]
`
	webDeployment = "apiVersion: apps/v1\nkind: Deployment\nmetadata: {name: web}\nspec:\n  replicas: 9\n"
	queueCRD      = `apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: {name: queues.example.com}
spec:
  group: example.com
  scope: Namespaced
  names: {kind: Queue, plural: queues}
  versions:
  - name: v1
    served: true
    storage: true
    schema:
      openAPIV3Schema:
        type: object
        properties:
          spec:
            type: object
            x-kubernetes-validations: [{rule: self.min <= self.max, message: min exceeds max}]
            properties:
              min: {type: integer, default: 1}
              max: {type: integer, maximum: 100}
              tags: {type: array, x-kubernetes-list-type: set, items: {type: string}}
`
	configMap = "{apiVersion: v1, kind: ConfigMap, metadata: {name: a}}\n"
	checkWeb  = "check --rules limit.yaml web.yaml"
	checkIn   = "check --rules limit.yaml --rules queue.yaml in.yaml"
)

type policyFiles = map[string]string

// policyRun is a command in a directory that has limit.yaml, web.yaml and queue.yaml, unless files replaces them.
type policyRun struct {
	name    string
	files   policyFiles
	command string
	code    int
	says    string
}

func runPolicyCommands(t *testing.T, runs []policyRun) {
	t.Helper()
	for _, tt := range runs {
		t.Run(tt.name, func(t *testing.T) {
			t.Chdir(t.TempDir())
			all := policyFiles{"limit.yaml": limitPolicy, "web.yaml": webDeployment, "queue.yaml": queueCRD}
			maps.Copy(all, tt.files)
			for name, text := range all {
				check(t, os.MkdirAll(filepath.Dir(name), 0o700))
				check(t, os.WriteFile(name, []byte(text), 0o600))
			}
			got := quorate(append([]string{"policy"}, strings.Fields(tt.command)...)...)
			if said := strings.Join(strings.Fields(got.stdout+got.stderr), " "); got.code != tt.code || !strings.Contains(said, tt.says) {
				t.Errorf("exit code %d, want %d and %q:\n%s%s", got.code, tt.code, tt.says, got.stdout, got.stderr)
			}
		})
	}
}

// with replaces texts in pairs.
func with(text string, pairs ...string) string {
	for i := 0; i < len(pairs); i += 2 {
		if !strings.Contains(text, pairs[i]) {
			panic("the text lacks " + pairs[i])
		}
		text = strings.Replace(text, pairs[i], pairs[i+1], 1)
	}
	return text
}

func limitWith(pairs ...string) policyFiles {
	return policyFiles{"limit.yaml": with(limitPolicy, pairs...)}
}
func webWith(pairs ...string) policyFiles {
	return policyFiles{"web.yaml": with(webDeployment, pairs...)}
}
func input(text string) policyFiles { return policyFiles{"in.yaml": text} }

func expressionFor(group, resource, expression string) string {
	return with(limitPolicy, "[apps]", fmt.Sprintf("[%q]", group), "deployments", resource, "object.spec.replicas <= 3", expression)
}

func bindingWith(spec string) string {
	return "apiVersion: admissionregistration.k8s.io/v1\nkind: ValidatingAdmissionPolicyBinding\nmetadata: {name: limit}\nspec: {" + spec + "}\n"
}

func boundBy(spec string) policyFiles {
	return policyFiles{"limit.yaml": limitPolicy + "---\n" + bindingWith(spec)}
}

func queue(metadata, spec string) string {
	return fmt.Sprintf("apiVersion: example.com/v1\nkind: Queue\nmetadata: {%s}\nspec: {%s}\n", metadata, spec)
}

func TestPoliciesSeeDecodedObjects(t *testing.T) {
	var runs []policyRun
	for _, tt := range []struct {
		field, expression string
		refused           int
	}{
		{"livenessProbe: null", "object.spec.containers.all(c, has(c.livenessProbe))", 1},
		{"env: null", "object.spec.containers.all(c, !has(c.env) || c.env.all(e, has(e.value)))", 0},
		{"env: ", "object.spec.containers.all(c, !has(c.env))", 0},
		{"resources: {limits: {cpu: 1}}", "isQuantity(object.spec.containers[0].resources.limits.cpu)", 0},
		{"stdin: false", "object.spec.containers.all(c, !has(c.stdin))", 0},
		{"args: []", "object.spec.containers.all(c, has(c.args))", 1},
	} {
		pod := "{apiVersion: v1, kind: Pod, metadata: {name: a}, spec: {containers: [{name: a, image: a, " + tt.field + "}]}}"
		files := policyFiles{"limit.yaml": expressionFor("", "pods", tt.expression), "in.yaml": pod,
			"limit_test.yaml": fmt.Sprintf("{policy: limit, cases: [{name: a, new: %s, expect: %s, message: too many}]}", pod, []string{"allow", "deny"}[tt.refused])}
		runs = append(runs, policyRun{tt.field, files, checkIn, tt.refused, fmt.Sprintf("%d failed", tt.refused)}, policyRun{tt.field + " in a case", files, "test .", 0, "1 passed"})
	}
	runPolicyCommands(t, append(runs, policyRun{"stringData", policyFiles{
		"limit.yaml": expressionFor("", "secrets", "!has(object.data)"), "in.yaml": "{apiVersion: v1, kind: Secret, metadata: {name: a}, stringData: {a: b}}",
	}, checkIn, 1, "too many"}))
}

func TestUnknownKindsAndVersions(t *testing.T) {
	const topic = "{apiVersion: example.org/v1, kind: Topic, metadata: {name: a}}"
	runPolicyCommands(t, []policyRun{
		{"a misspelt kind", webWith("Deployment", "Deploymnet"), checkWeb, 1, "web.yaml:2:1: kind: Kubernetes has no kind Deploymnet in apps/v1"},
		{"no group", webWith("apps/v1", "v1"), checkWeb, 1, "web.yaml:1:1: apiVersion: Deployment is not served in v1; use apps/v1"},
		{"a misspelt group", webWith("apps/v1", "app/v1"), checkWeb, 1, "use apps/v1"},
		{"an unknown version", webWith("apps/v1", "apps/v2"), checkWeb, 1, "use apps/v1"},
		{"a removed version", webWith("apps/v1", "extensions/v1beta1"), checkWeb, 1, "use apps/v1"},
		{"a version that the CRD lacks", input(with(queue("name: a", "max: 5"), "/v1", "/v2")), checkIn, 1, "use example.com/v1"},
		{"a kind that the group lacks", input(with(queue("name: a", "max: 5"), "Queue", "Queu")), checkIn, 1, "in.yaml:2:1: kind: no CRD"},
		{"a version that is not served", policyFiles{"queue.yaml": with(queueCRD, "served: true", "served: false"), "in.yaml": queue("name: a", "max: 5")}, checkIn, 1, "serves the kind Queue"},
		{"an unknown group", input(topic), checkIn, 0, "skipped: 1 object, 0 rules 0 passed, 0 failed"},
		{"an unknown group, strictly", input(topic), checkIn + " --strict", 1, "not checked without their CRD: Topic.example.org/v1; add it with --rules"},
		{"an APIService", input("{apiVersion: apiregistration.k8s.io/v1, kind: APIService, metadata: {name: v1.example.org}}"), checkIn + " --strict", 0, "an API server for their schema"},
		{"a version that the policy does not name", policyFiles{
			"limit.yaml": with(expressionFor("autoscaling", "horizontalpodautoscalers", "false"), "[v1]", "[v2]"),
			"in.yaml":    "{apiVersion: autoscaling/v1, kind: HorizontalPodAutoscaler, metadata: {name: a}}",
		}, checkIn + " --strict", 1, "an API version that they name: limit"},
	})
}

func TestInvalidDefinitions(t *testing.T) {
	tested := func(files policyFiles) policyFiles {
		files["limit_test.yaml"] = "{policy: limit, cases: [{name: a, new: {spec: {replicas: 1}}, expect: allow}]}"
		return files
	}
	runPolicyCommands(t, []policyRun{
		{"an action in lowercase", boundBy("policyName: limit, validationActions: [deny]"), checkWeb, 1, `limit.yaml:12:47: spec.validationActions[0]: Unsupported value: "deny"`},
		{"no action", boundBy("policyName: limit"), checkWeb, 1, "limit.yaml:12:1: spec.validationActions: Required value"},
		{"an operation in lowercase", limitWith("CREATE", "create"), checkWeb, 1, "limit.yaml:6:73: spec.matchConstraints.resourceRules[0].operations[0]: Unsupported"},
		{"no operation", limitWith("operations: [CREATE], ", ""), checkWeb, 1, "operations: Required value"},
		{"a failure policy", tested(limitWith("spec:", "spec:\n  failurePolicy: ignore")), "test .", 1, "limit.yaml:5:3: spec.failurePolicy: Unsupported"},
		{"a variable", tested(limitWith("spec:", "spec:\n  variables: [{name: my-var, expression: '1'}]")), "test .", 1, "spec.variables[0].name: Invalid value"},
		{"a default", tested(policyFiles{"queue.yaml": with(queueCRD, "default: 1", "default: one")}), "test .", 1, "queue.yaml:20:36: spec.versions[0].schema."},
		{"the name of a CRD", tested(policyFiles{"queue.yaml": with(queueCRD, "queues.example.com", "queue.example.com")}), "test .", 1, "queue.yaml:3:12: metadata.name"},
		{"a binding without a policy", tested(boundBy("policyName: limt, validationActions: [Deny]")), "test .", 0, `WARN limit.yaml:12:8: spec.policyName: no file has the policy "limt"`},
		{"a binding without a policy, strictly", policyFiles{"b.yaml": bindingWith("policyName: limit, validationActions: [Deny]")}, "check --strict --rules b.yaml web.yaml", 1, "b.yaml:4:8: not checked without the policy"},
		{"a kind as a resource", limitWith("deployments", "Deployment"), checkWeb, 0, `WARN limit.yaml:6:94: spec.matchConstraints.resourceRules[0].resources[0]: "Deployment" matches nothing`},
		{"a resource in another group", limitWith("[apps]", `[""]`), checkWeb, 0, `"deployments" matches nothing`},
		{"a misspelt policy", policyFiles{"r/q.yaml": queueCRD, "r/l.yaml": with(limitPolicy, "Admission", "Admision")}, "check --rules r web.yaml", 1, "r/l.yaml:2:1: kind:"},
		{"a policy as input", input(with(limitPolicy, "<= 3", "<=")), "check in.yaml", 1, "spec.validations[0].expression: Invalid value: compilation failed"},
		{"a CRD as input", input(with(queueCRD, "self.max", "self.maxx")), "check in.yaml", 1, "FAIL in.yaml:18:41"},
		{"rules that are none", nil, "check --rules web.yaml web.yaml", 1, "no rules found"},
	})
}

func TestSubdirectories(t *testing.T) {
	inputs := policyFiles{"t/a.yaml": configMap, "t/sub/web.yaml": webDeployment}
	nested := policyFiles{"r/a/no-shrink.yaml": savedRule, "r/a/no-shrink_test.yaml": savedCases, "r/a/crds/w.yaml": savedCRD, "r/a/policy.yaml": "{group: example.com, controller: c}"}
	rules := policyFiles{"r/queue.yaml": queueCRD, "r/sub/limit.yaml": limitPolicy, "r/empty/notes.md": "", "r/testdata/x.yaml": "a: b"}
	runPolicyCommands(t, []policyRun{
		{"inputs", inputs, "check --rules limit.yaml t", 1, "too many"},
		{"inputs below", inputs, "check --rules limit.yaml t/...", 1, "too many"},
		{"both named", inputs, "check --strict t t/sub", 0, "2 passed"},
		{"rules", rules, "check --rules r web.yaml", 1, "too many"},
		{"rules below", rules, "check --rules r/... web.yaml", 1, "too many"},
		{"a list of rules", nested, "rules --rules r/...", 0, "no-shrink widgets"},
		{"an explanation", nested, "explain --rules r/... -f r/a/no-shrink_test.yaml --case more", 0, "webhook allow"},
		{"a manifest named like cases", policyFiles{"t/a.yaml": configMap, "t/smoke_test.yaml": webDeployment}, "check --rules limit.yaml t", 1, "too many"},
		{"a broken binding", policyFiles{"r/q.yaml": queueCRD, "r/b.yml": bindingWith("[")}, "check --rules r web.yaml", 1, "ERROR r/b.yml"},
	})
}

func TestRequestingUser(t *testing.T) {
	const expression = "object.spec.replicas <= 3"
	byGroup := limitWith(expression, "'ops' in request.userInfo.groups")
	const mayScale = "authorizer.group('apps').resource('deployments').check('scale').allowed()"
	runPolicyCommands(t, []policyRun{
		{"a word in the message", limitWith("too many", "ask the authorizer team"), checkWeb, 1, "ask the authorizer team"},
		{"a word in a string", limitWith(expression, expression+" || request.name == 'request.userInfo namespaceObject'"), checkWeb, 1, "too many"},
		{"the user in a message", limitWith("message: too many", `messageExpression: "'no, ' + request.userInfo.username"`), checkWeb, 1, "no, "},
		{"no user", byGroup, checkWeb, 1, "the requesting user: limit; set --as skipped: 0 objects, 1 rule 0 passed"},
		{"no user, strictly", byGroup, checkWeb + " --strict", 1, "set --as"},
		{"a user outside the group", byGroup, checkWeb + " --as bob", 1, "too many"},
		{"a user in the group", byGroup, checkWeb + " --strict --as bob --as-group ops", 0, "1 passed"},
		{"a group alone", byGroup, checkWeb + " --as-group ops", 2, "--as-group needs --as"},
		{"permissions", limitWith(expression, mayScale), checkWeb + " --strict", 0, "the user's permissions: limit"},
		{"a refusal whatever the permissions", limitWith("validations: [", `validations: [{expression: "`+mayScale+`"}, `), checkWeb, 1, "too many"},
	})
}

func TestTimeOfTheRequests(t *testing.T) {
	const rule = `apiVersion: quorate.dev/v1alpha1
kind: AdmissionRule
metadata: {name: no-fridays}
spec: {resource: etcds, expression: "now.getDayOfWeek('Europe/Berlin') != 5", message: Not on a Friday.}
`
	const etcd = "{apiVersion: quorate.dev/v1alpha1, kind: Etcd, metadata: {name: orders}, spec: {replicas: 3}}"
	const command = "check --rules rule.yaml in.yaml --now "
	files := policyFiles{"rule.yaml": rule, "in.yaml": etcd}
	misspelt := policyFiles{"rule.yaml": with(rule, "Berlin", "Berlim"), "in.yaml": etcd}
	runPolicyCommands(t, []policyRun{
		{"Thursday in Berlin", files, command + "2030-01-03T22:30:00Z", 0, "1 passed"},
		{"Friday in Berlin", files, command + "2030-01-03T23:30:00Z", 1, "Not on a Friday."},
		{"no offset", files, command + "2030-01-03T23:30:00", 2, "is not a time with an offset"},
		{"a misspelt zone", misspelt, command + "2030-01-03T22:30:00Z", 1, `unknown time zone "Europe/Berlim"`},
	})
}

func TestWrongTypesNameTheField(t *testing.T) {
	pod := func(container string) policyFiles {
		return input("apiVersion: v1\nkind: Pod\nmetadata: {name: a}\nspec:\n  containers:\n  - name: a\n    " + container)
	}
	runPolicyCommands(t, []policyRun{
		{"an integer", webWith("9", `"9"`), checkWeb, 1, `web.yaml:5:3: Deployment web (schema deny) schema: spec.replicas: must be an integer, got the string "9"`},
		{"a string", pod("env: [{name: A, value: 80}]"), checkIn, 1, "in.yaml:7:21: Pod a (schema deny) schema: spec.containers[0].env[0].value: must be a string, got the number 80"},
		{"a label", webWith("name: web", "name: web, labels: {version: 1.2}"), checkWeb, 1, "metadata.labels.version: must be a string, got the number 1.2"},
		{"a quantity", pod("resources: {limits: {memory: 1GB}}"), checkIn, 1, `spec.containers[0].resources.limits.memory: must be a quantity such as 500m or 1Gi, got the string "1GB"`},
		{"two lines", pod("stdin: 1\n    tty: 2"), checkIn, 1, "spec.containers[0].tty: must be true or false, got the number 2 (line 8)"},
		{"a case", policyFiles{"limit_test.yaml": "policy: limit\ncases:\n- {name: a, new: {spec: {replicas: x}}, expect: allow}"}, "test .", 1, "limit_test.yaml:3:26: new: spec.replicas: must be an integer"},
		{"a policy", limitWith("[CREATE]", "CREATE"), checkWeb, 1, "limit.yaml:6:60: spec.matchConstraints.resourceRules[0].operations: must be a list"},
		{"a rule file's expression", policyFiles{"r/no-shrink.yaml": with(savedRule, "oldSelf.spec.replicas", "oldSelf.spec.size"), "r/crds/w.yaml": savedCRD, "r/policy.yaml": "group: example.com"},
			"test r", 1, "ERROR r/no-shrink.yaml:4:1: "},
		{"a rule file", policyFiles{"r/no-shrink.yaml": with(savedRule, "binds: everyone", "binds: all")}, "test r", 1, "r/no-shrink.yaml:9:1: binds"},
	})
}

func TestMetadataIsValidated(t *testing.T) {
	const etcd = "{apiVersion: quorate.dev/v1alpha1, kind: Etcd, metadata: {name: a, labels: {%s}}, spec: {replicas: 3}}"
	runPolicyCommands(t, []policyRun{
		{"a name", input(queue("name: My_Queue", "max: 5")), checkIn, 1, `metadata.name: Invalid value: "My_Queue"`},
		{"a number as a label", input(queue("name: a, labels: {version: 1.2}", "max: 5")), checkIn, 1, "metadata.labels.version: must be a string"},
		{"a number as a namespace", input(queue("name: a, namespace: 7", "max: 5")), checkIn, 1, "metadata.namespace: must be a string"},
		{"the key of a label", input(fmt.Sprintf(etcd, `"a b": c`)), checkIn, 1, `metadata.labels: Invalid value: "a b"`},
		{"a built-in kind", input(with(configMap, "name: a", "name: A")), checkIn, 1, "metadata.name: Invalid value"},
		{"a role", input("{apiVersion: rbac.authorization.k8s.io/v1, kind: ClusterRole, metadata: {name: 'shop:View', namespace: a}}"), checkIn, 0, "1 passed"},
		{"a generated name", input(queue("generateName: a-", "max: 5")), checkIn, 0, "1 passed"},
	})
}

func TestKustomizations(t *testing.T) {
	rules := policyFiles{"r/limit.yaml": limitPolicy, "r/kustomization.yaml": "resources: [limit.yaml]",
		"r/limit_test.yaml": "{policy: limit, cases: [{name: a, new: {spec: {replicas: 1}}, expect: allow}]}"}
	const whole = "apiVersion: kustomize.config.k8s.io/v1beta1\nkind: Kustomization\nresources: [a.yaml]\n"
	runPolicyCommands(t, []policyRun{
		{"test", rules, "test r", 0, "r/kustomization.yaml was skipped"},
		{"rules", rules, "check --rules r web.yaml", 1, "too many (policy limit) SKIP not checked without running Kustomize: r/kustomization.yaml"},
		{"an input", policyFiles{"t/a.yaml": configMap, "t/kustomization.yaml": whole}, "check t", 0, "running Kustomize: t/kustomization.yaml 1 passed"},
		{"an input that changes objects", policyFiles{"t/a.yaml": configMap, "t/kustomization.yaml": whole + "namePrefix: x-"}, "check --strict t", 1, "kubectl kustomize"},
	})
}

func TestJSONAndEmptyInputs(t *testing.T) {
	object := func(value string) string {
		return `{"apiVersion":"v1","kind":"ConfigMap","metadata":{"name":"a"},"data":{"u":` + value + "}}\n"
	}
	twice := input(with(configMap, "name: a", "name: a, labels: {x: a b, x: c}"))
	runPolicyCommands(t, []policyRun{
		{"an escaped slash", input(object(`"http:\/\/a"`)), checkIn, 0, "1 passed"},
		{"a surrogate pair", input(object(`"\ud83d\ude00"`)), checkIn, 0, "1 passed"},
		{"two lines", input(with(object(`"a"`), `"name":"a"`, `"name":"b"`) + object("7")), checkIn, 1, "in.yaml:2:71: ConfigMap a (schema deny) schema: data.u: must be a string, got the number 7 1 passed"},
		{"a cut stream", input(object(`"a"`) + `{"kind":`), checkIn, 1, "ERROR in.yaml:"},
		{"an empty List", input("{apiVersion: v1, kind: List, items: []}"), checkIn, 0, "the list has no manifest"},
		{"items that are no list", input("{apiVersion: v1, kind: List, items: none}"), checkIn, 1, "no kind List"},
		{"nothing", input(""), checkIn, 1, "the file has no manifest"},
		{"a repeated key", twice, checkIn, 1, `duplicate field "x"`},
		{"a repeated key that is allowed", twice, checkIn + " --allow-duplicate-keys", 0, "the last value is used 1 passed"},
	})
}

func TestBindingsAndParameters(t *testing.T) {
	warns := policyFiles{"a/limit.yaml": limitPolicy, "b/binding.yaml": bindingWith("policyName: limit, validationActions: [Warn]")}
	byQueue := with(limitPolicy, "spec:", "spec:\n  paramKind: {apiVersion: example.com/v1, kind: Queue}", "<= 3", "<= params.spec.min")
	inCase := func(param string) policyFiles {
		return policyFiles{"limit.yaml": byQueue, "limit_test.yaml": "policy: limit\ncases:\n- {name: a, new: {spec: {replicas: 1}}, params: [{spec: {" + param + "}}], expect: allow}"}
	}
	optional := byQueue + "---\n" + bindingWith("policyName: limit, validationActions: [Deny], paramRef: {name: a, namespace: b, parameterNotFoundAction: Allow}")
	selective := "policyName: limit, validationActions: [Deny], matchResources: {namespaceSelector: {matchLabels: {env: prod}}}"
	runPolicyCommands(t, []policyRun{
		{"two directories", warns, "check --rules a --rules b web.yaml", 0, "WARN web.yaml:1:1: too many"},
		{"a file with a binding", warns, "check --rules limit.yaml --rules b/binding.yaml web.yaml", 0, "WARN web.yaml:1:1: too many"},
		{"a default in a case", inCase("max: 5"), "test .", 0, "1 passed"},
		{"an unknown field in a case", inCase("min: 1, mx: 5"), "test .", 1, `limit_test.yaml:3:66: params[0]: unknown field "spec.mx"`},
		{"a default in a file", policyFiles{"limit.yaml": byQueue + "---\n" + queue("name: a", "max: 5")}, checkWeb + " --rules queue.yaml", 1, "rules: too many"},
		{"an unknown field in a file", policyFiles{"limit.yaml": byQueue + "---\n" + queue("name: a", "mx: 5")}, checkWeb + " --rules queue.yaml", 1, `limit.yaml:13:8: unknown field "spec.mx"`},
		{"a parameter as input", policyFiles{"limit.yaml": optional, "in.yaml": queue("name: a, namespace: b", "max: 5")}, checkIn + " web.yaml", 1, "rules: too many"},
		{"another parameter", policyFiles{"limit.yaml": optional + "---\n" + queue("name: other", "min: 1")}, checkWeb + " --strict", 1, "their parameters: limit"},
		{"a parameter in the wrong scope", policyFiles{"in.yaml": "{apiVersion: rbac.authorization.k8s.io/v1, kind: ClusterRole, metadata: {name: a}}",
			"limit.yaml": with(optional, "[apps]", "['*']", "[deployments]", "[clusterroles]", "namespace: b, ", "") + "---\n" + queue("name: a, namespace: b", "max: 5")}, checkIn, 1, "paramRef.namespace must be set"},
		{"a bound policy as input", boundBy("policyName: limit, validationActions: [Deny]"), "check limit.yaml web.yaml", 1, "too many"},
		{"an unbound policy as input", nil, "check --strict limit.yaml web.yaml", 0, "2 passed"},
		{"no labels", boundBy(selective), checkWeb + " --strict", 1, "set --namespace-labels"},
		{"labels that match", boundBy(selective), checkWeb + " --namespace-labels a=b,env=prod", 1, "too many"},
		{"other labels", boundBy(selective), checkWeb + " --strict --namespace-labels=", 0, "1 passed"},
		{"one binding of two", policyFiles{"limit.yaml": limitPolicy + "---\n" + bindingWith(selective) + "---\n" + bindingWith("policyName: limit, validationActions: [Deny]")}, checkWeb, 1, "too many"},
		{"another operation", limitWith("CREATE", "UPDATE"), checkWeb + " --strict", 0, "web.yaml 1 case 1 passed"},
		{"a mutating policy", policyFiles{"m.yaml": "{apiVersion: admissionregistration.k8s.io/v1, kind: MutatingWebhookConfiguration, metadata: {name: m}}"},
			"check --rules queue.yaml --rules m.yaml web.yaml", 0, "an API server that applies them: MutatingWebhookConfiguration m"},
	})
}

func TestPluralOfAnUnknownKind(t *testing.T) {
	var runs []policyRun
	for kind, plural := range map[string]string{"Gateway": "gateways", "Proxy": "proxies", "Sandbox": "sandboxes", "Redis": "redis"} {
		runs = append(runs, policyRun{kind, policyFiles{
			"limit.yaml": expressionFor("example.org", plural, "false"), "in.yaml": "{apiVersion: example.org/v1, kind: " + kind + ", metadata: {name: a}}",
		}, checkIn, 1, "too many"})
	}
	runPolicyCommands(t, runs)
}

func TestSchemaErrorsAndRules(t *testing.T) {
	runPolicyCommands(t, []policyRun{
		{"both", input(queue("name: a", "min: 900, max: 101")), checkIn, 1, "less than or equal to 100 rules: spec: min exceeds max"},
		{"a wrong type hides the rules", input(queue("name: a", "min: 900, max: x")), checkIn, 1, "(schema deny) "},
	})
}

func TestUpdates(t *testing.T) {
	etcd := func(size, rest string) string {
		return fmt.Sprintf("apiVersion: quorate.dev/v1alpha1\nkind: Etcd\nmetadata: {name: a}\nspec:\n  replicas: 3\n  storage: {size: %s}\n  etcd: {%s}\n", size, rest)
	}
	change := func(before, after string) policyFiles {
		return policyFiles{"base/sub/x.yaml": before, "in.yaml": after}
	}
	const command = checkIn + " --strict --old base/..."
	base := etcd("16Gi", "version: 3.5.30")
	byStatus := change(queue("name: a", "max: 5"), queue("name: a", "max: 6"))
	byStatus["queue.yaml"] = with(queueCRD, "    schema:", "    subresources: {status: {}}\n    schema:", "        properties:\n",
		"        x-kubernetes-validations: [{rule: '!oldSelf.?status.?busy.orValue(false)'}]\n        properties:\n          status: {type: object, properties: {busy: {type: boolean}}}\n")
	onUpdate := change(webDeployment, webDeployment)
	onUpdate["limit.yaml"] = with(limitPolicy, "CREATE", "UPDATE")
	runPolicyCommands(t, []policyRun{
		{"a smaller volume", change(base, etcd("12Gi", "version: 3.5.30")), command, 1, "in.yaml:6:13: Etcd a (rules deny) rules: spec.storage.size: Reducing"},
		{"a skipped version", change(base, etcd("16Gi", "version: 3.7.3")), command, 1, "version-skips-a-minor"},
		{"a skipped version of an image", change(etcd("16Gi", "image: 'example.com:5000/etcd:v3.5.30'"), etcd("16Gi", "image: 'example.com:5000/etcd:v3.7.3'")), command, 1, "version-skips-a-minor"},
		{"an old patch version", change(etcd("16Gi", "version: 3.5.21"), etcd("16Gi", "version: 3.6.16")), command, 1, "version-below-floor"},
		{"an upgrade", change(base, etcd("20Gi", "version: 3.6.16")), command + " -v", 0, "scale-in-blocked"},
		{"a real status", change(with(base, "name: a", "name: a, resourceVersion: '7'")+"status: {space: {volume: 10Gi}}", etcd("12Gi", "version: 3.5.30")), command, 0, "1 passed"},
		{"another namespace", change(with(base, "name: a", "name: a, namespace: b"), etcd("12Gi", "")), command, 0, "a request to delete them: Etcd b/a"},
		{"the default namespace", change(with(base, "name: a", "name: a, namespace: b"), etcd("12Gi", "")), command + " -n b", 1, "Reducing"},
		{"a subdirectory", change(base, etcd("12Gi", "version: 3.5.30")), checkIn + " --old base", 1, "Reducing"},
		{"a missing directory", change(base, base), checkIn + " --old bse/...", 2, "--old:"},
		{"a broken file", change("a: [", base), command, 1, "ERROR base/sub/x.yaml:1"},
		{"an empty file", change("", base), command, 1, "the file has no old manifest"},
		{"an empty directory", policyFiles{"base/README.md": "", "in.yaml": base}, command, 2, "--old: directory base/... has no"},
		{"a CRD's rule that reads the status", byStatus, command, 0, "the live state: queues.example.com"},
		{"a kept invalid value", change(queue("name: a", "max: 500"), queue("name: a", "min: 2, max: 500")), command, 0, "1 passed"},
		{"a changed invalid value", change(queue("name: a", "max: 500"), queue("name: a", "max: 501")), command, 1, "less than or equal to 100"},
		{"a policy", onUpdate, command, 1, "too many"},
	})
}

// The sample for cert-manager needs its CRDs, like any manifest of another project.
const certManagerCRD = `{apiVersion: apiextensions.k8s.io/v1, kind: CustomResourceDefinition, metadata: {name: %[2]s.cert-manager.io},
  spec: {group: cert-manager.io, scope: Namespaced, names: {kind: %[1]s, plural: %[2]s},
  versions: [{name: v1, served: true, storage: true, schema: {openAPIV3Schema: {type: object, x-kubernetes-preserve-unknown-fields: true}}}]}}
---
`

func TestSamplesPassStrictly(t *testing.T) {
	crds := filepath.Join(t.TempDir(), "crds.yaml")
	check(t, os.WriteFile(crds, []byte(fmt.Sprintf(certManagerCRD, "Issuer", "issuers")+fmt.Sprintf(certManagerCRD, "Certificate", "certificates")), 0o600))
	const samples, rules = "../../manifests/samples", "../../cel/rules/samples"
	runs := [][]string{
		{rules},
		{"../../manifests/crd", "../../manifests/policy", "--as", "alice@example.com"},
	}
	files, err := filepath.Glob(samples + "/*.yaml")
	check(t, err)
	// The sample for TLS is an alternative to etcd.yaml, with the same name.
	for _, group := range [][]string{
		slices.DeleteFunc(files, func(file string) bool { return filepath.Base(file) == "etcd-tls.yaml" }),
		{samples + "/etcd-tls.yaml", "--rules", crds},
	} {
		runs = append(runs, group,
			slices.Concat(group, []string{"--old", samples + "/etcd.yaml"}),
			slices.Concat(group, []string{"--rules", rules, "--namespace-labels", "environment=production"}))
	}
	for _, args := range runs {
		if got := quorate(append([]string{"policy", "check", "--strict"}, args...)...); got.code != 0 || strings.Contains(got.stdout, "\n0 passed") {
			t.Errorf("%s: exit code %d:\n%s%s", args, got.code, got.stdout, got.stderr)
		}
	}
}
