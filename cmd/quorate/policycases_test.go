package main

import (
	"fmt"
	"strings"
	"testing"
)

// queueCases returns a directory q with the CRD and cases for it.
func queueCases(crd string, cases ...string) policyFiles {
	return policyFiles{"q/queue.yaml": crd, "q/queue_test.yaml": "crd: queues.example.com\ncases:\n- {name: a, " + strings.Join(cases, "}\n- {name: b, ") + "}\n"}
}

func TestRatchetingInCases(t *testing.T) {
	const old = "old: {spec: {min: 1, max: 500}}, "
	runPolicyCommands(t, []policyRun{
		{"a kept value", queueCases(queueCRD, old+"patch: {spec: {min: 2}}, expect: allow"), "test q", 0, "1 passed"},
		{"a changed value", queueCases(queueCRD, old+"patch: {spec: {max: 501}}, expect: allow"), "test q", 1, "new: spec.max: Invalid value: 501"},
		{"a changed value that is expected", queueCases(queueCRD, old+"patch: {spec: {max: 501}}, expect: invalid"), "test q", 0, "1 passed"},
	})
}

func TestRefusalsByTheSchemaInCases(t *testing.T) {
	required := with(queueCRD, "            properties:\n", "            required: [tags]\n            properties:\n")
	const removal = "old: {spec: {max: 5, tags: [a]}}, patch: {spec: {tags: null}}, "
	runPolicyCommands(t, []policyRun{
		{"a duplicate item", queueCases(queueCRD, "new: {spec: {max: 5, tags: [x, x]}}, expect: allow"), "test q", 1, "spec.tags[1]: Duplicate value"},
		{"a maximum", queueCases(queueCRD, "new: {spec: {max: 500}}, expect: invalid, messageContains: less than or equal to 100"), "test q", 0, "1 passed"},
		{"another message", queueCases(queueCRD, "new: {spec: {max: 500}}, expect: invalid, messageContains: Duplicate"), "test q", 1, "want: invalid: …Duplicate…"},
		{"a rule beside the schema", queueCases(queueCRD, "new: {spec: {min: 900, max: 101}}, expect: invalid, message: min exceeds max"), "test q", 0, "1 passed"},
		{"a rule alone", queueCases(queueCRD, "new: {spec: {min: 9, max: 5}}, expect: invalid"), "test q", 1, "the schema accepts the object"},
		{"a misspelt field", queueCases(queueCRD, "new: {spec: {mx: 5}}, expect: invalid"), "test q", 1, `unknown field "spec.mx"`},
		{"a removed field", queueCases(required, removal+"expect: allow"), "test q", 1, "spec.tags: Required value"},
		{"a removed field that is expected", queueCases(required, removal+"expect: invalid"), "test q", 0, "1 passed"},
		{"a field that was never there", queueCases(required, "old: {spec: {max: 5}}, patch: {spec: {max: 6}}, expect: invalid"), "test q", 1, "the schema accepts the object"},
	})
}

func TestCostlyRuleOfACRD(t *testing.T) {
	crd := queueCRD + `              url: {type: string, maxLength: 100, x-kubernetes-validations: [{rule: "matches(url(self).getEscapedPath(), '^/v1')"}]}` + "\n"
	files := queueCases(crd, "new: {spec: {max: 5}}, expect: allow")
	const refusal = "q/queue.yaml:23:79: spec.versions[0].schema.openAPIV3Schema.properties[spec].properties[url].x-kubernetes-validations[0].rule: Kubernetes 1.37 refuses this"
	runPolicyCommands(t, []policyRun{
		{"the line and the version", files, "test q", 1, "ERROR " + refusal},
		{"the cases run", files, "test q", 1, "1 error 1 passed"},
		{"as input", files, "check q/queue.yaml", 1, "Kubernetes 1.37 refuses this"},
		{"as a rule", files, "check --strict --rules q web.yaml", 0, "WARN " + refusal},
	})
}

func TestShortCases(t *testing.T) {
	cases := func(policy, text string) policyFiles {
		return policyFiles{"p/limit.yaml": policy, "p/testdata/web.yaml": webDeployment, "p/testdata/bad.yaml": with(webDeployment, "replicas", "replica"),
			"p/testdata/two.yaml": webDeployment + "---\n" + webDeployment, "p/limit_test.yaml": "policy: limit\n" + text}
	}
	one := func(policy, fields string) policyFiles {
		return cases(policy, "defaults: {newFile: testdata/web.yaml}\ncases: [{name: a, "+fields+"}]")
	}
	warning := boundBy("policyName: limit, validationActions: [Warn]")["limit.yaml"]
	annotating := limitPolicy + `  auditAnnotations: [{key: size, valueExpression: "string(object.spec.replicas)"}]`
	ruleFile := func(fields string) policyFiles {
		return policyFiles{
			"p/big.yaml": `{id: big, doc: Big., resource: apps/v1/deployments, expression: self.spec.replicas < 5, message: It is big. (big),
  reason: FieldValueInvalid, fieldPath: .spec, layers: [webhook], binds: all-but-controller, action: warn}`,
			"p/big_test.yaml": "{rule: big, cases: [{name: a, " + fields + "}]}",
		}
	}
	runPolicyCommands(t, []policyRun{
		{"no message", one(limitPolicy, "expect: deny"), "test p", 0, "1 passed"},
		{"an error is no denial", one(limitPolicy, "new: {spec: {replicas: null}}, expect: deny"), "test p", 1, "got: error: no such key"},
		{"a part of the message", one(limitPolicy, "expect: deny, messageContains: many"), "test p", 0, "1 passed"},
		{"another part", one(limitPolicy, "expect: deny, messageContains: few"), "test p", 1, "want: deny: …few…"},
		{"message is still the whole", one(limitPolicy, "expect: deny, message: many"), "test p", 1, "want: deny: many"},
		{"a change to the file", one(limitPolicy, "new: {spec: {replicas: 1}}, expect: allow"), "test p", 0, "1 passed"},
		{"a file replaces the defaults", cases(limitPolicy, "defaults: {new: {spec: {replicas: 1}}, message: x}\ncases: [{name: a, newFile: testdata/web.yaml, expect: deny, messageContains: many}]"), "test p", 0, "1 passed"},
		{"an old file", cases(with(limitPolicy, "CREATE", "UPDATE"), "cases: [{name: a, oldFile: testdata/web.yaml, patch: {spec: {replicas: 8}}, expect: deny}]"), "test p", 0, "1 passed"},
		{"a mistake in the file", one(limitPolicy, "newFile: testdata/bad.yaml, expect: deny"), "test p", 1, `p/testdata/bad.yaml:5:3: new: unknown field "spec.replica"`},
		{"two objects", one(limitPolicy, "newFile: testdata/two.yaml, expect: deny"), "test p", 1, "must have one object, but has 2"},
		{"no file", one(limitPolicy, "newFile: none.yaml, expect: deny"), "test p", 1, "p/limit_test.yaml:3:19: newFile: open"},
		{"a warning", one(warning, "expect: warn, message: too many"), "test p", 0, "1 passed"},
		{"no warning", one(warning, "new: {spec: {replicas: 1}}, expect: warn"), "test p", 1, "got: allow, with the warnings []"},
		{"a denial is no warning", one(limitPolicy, "expect: warn"), "test p", 1, "got: deny"},
		{"a rule file's warning", ruleFile("new: {spec: {replicas: 9}}, expect: warn, messageContains: is big"), "test p", 0, "1 passed"},
		{"a rule file without a warning", ruleFile("new: {spec: {replicas: 1}}, expect: warn"), "test p", 1, "want: warn"},
		{"an annotation", one(annotating, "expect: deny, auditAnnotations: {size: '9'}"), "test p", 0, "1 passed"},
		{"another annotation", one(annotating, "expect: deny, auditAnnotations: {}"), "test p", 1, "the audit annotations differ"},
	})
}

func TestLongReportBeginsWithASummary(t *testing.T) {
	var rules strings.Builder
	for i := range 30 {
		fmt.Fprintf(&rules, "{rule: self.min < %d}, ", 10+i)
	}
	files := queueCases(with(queueCRD, "[{rule:", "["+rules.String()+"{rule:"), "new: {spec: {max: 5}}, expect: allow")
	runPolicyCommands(t, []policyRun{
		{"coverage", files, "test --coverage q", 3, "SUMMARY 31 gaps in 31 rules; 1 passed, 0 failed coverage: 50.0%"},
		{"before the cases", files, "test --coverage q", 3, "by default. ok queues.example.com"},
	})
}
