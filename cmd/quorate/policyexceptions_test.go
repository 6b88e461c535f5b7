package main

import (
	"strings"
	"testing"
)

// excepted returns a rule with one exception, which expires at noon on 7 January 2030.
func excepted(expression, limits string, cases ...string) policyFiles {
	files := ruleFiles("expression: "+expression+"\nexceptions:\n- {name: test, reason: A load test., expires: '2030-01-07T12:00:00Z', "+
		limits+"}", "deny")
	files["r/mine_test.yaml"] = "rule: mine\ndefaults: {new: {spec: {replicas: 3}}}\ncases:\n- " + strings.Join(cases, "\n- ")
	return files
}

const (
	fiveMembers   = "self.spec.replicas >= 5"
	usedException = "the exception test of rule mine admits this request until 2030-01-07T12:00:00Z: A load test."
)

func TestExceptionsInCases(t *testing.T) {
	const five, byBob = "{name: five, new: {spec: {replicas: 5}}, expect: allow}", "{name: bob, user: {name: bob}, expect: allow}"
	bob := excepted(fiveMembers, "users: [bob]", five, byBob)
	inVariable := excepted("variables.isLarge\nvariables: [{name: isLarge, expression: "+fiveMembers+"}]", "users: [bob]", five, byBob)
	runPolicyCommands(t, []policyRun{
		{"each limit", excepted(fiveMembers, "groups: [shop], namespaces: [default], names: [sample]",
			"{name: covered, user: {groups: [shop]}, expect: allow}",
			"{name: user, expect: deny}",
			"{name: expired, user: {groups: [shop]}, now: '2030-01-07T12:00:00Z', expect: deny}",
			"{name: namespace, user: {groups: [shop]}, new: {metadata: {namespace: b}}, expect: deny}",
			"{name: name, user: {groups: [shop]}, new: {metadata: {name: b}}, expect: deny}"), "test r", 0, "5 passed"},
		{"an unexpected exception", excepted(fiveMembers, "names: [sample]", "{name: a, expect: deny}"), "test r", 1,
			"expected deny by mine, got allow by the exception test"},
		{"coverage", bob, "test r --coverage", 3, "never false: " + fiveMembers},
		{"coverage of a variable", inVariable, "test r --coverage", 3, "never false: " + fiveMembers},
		{"mutation", bob, "test r --mutate", 3, "survived"},
		{"explain", bob, "explain -f r/mine_test.yaml --case bob", 0, "webhook allow " + usedException},
		{"explain lists them", bob, "explain mine --rules r", 0, "Exception test users bob, until 2030-01-07T12:00:00Z: A load test."},
	})
}

func TestExceptionsInACheck(t *testing.T) {
	const command = "check --strict --rules r in.yaml --now 2030-01-07T11:00:00Z"
	shop := excepted(fiveMembers, "groups: [shop]", "{name: a, expect: deny}")
	limited := func(expression, limits string) policyFiles {
		return excepted(expression, limits, "{name: a, expect: deny}")
	}
	runPolicyCommands(t, []policyRun{
		{"covered", shop, command + " --as bob --as-group shop", 0, "WARN in.yaml:1:1: " + usedException},
		{"expired", shop, command + " --as bob --as-group shop --now 2030-01-07T13:00:00+01:00", 1, "Not now. (mine)"},
		{"another user", shop, command + " --as bob", 1, "Not now. (mine)"},
		{"no user", shop, command, 1, "the exception test of rule mine admits this request for some users; set --as"},
		{"no user is not the user of the cases", limited(fiveMembers, "users: [alice@example.com]"), command, 1, "Not now. (mine)"},
		{"by name", limited(fiveMembers, "namespaces: [default], names: [orders]"), command, 0, usedException},
		{"the live state is not needed", limited("facts.lastVerifiedBackup > now", "names: [orders]"), command, 0, usedException},
		{"a built-in rule still applies", func() policyFiles {
			files := limited(fiveMembers, "names: [orders]")
			files["in.yaml"] += "  storage: {size: 1Mi}\n"
			return files
		}(), command, 1, "(storage-too-small)"},
	})
}
