// Package suite runs the test cases of a folder of rules without a cluster.
//
// Run judges each case in every layer that a rule is enforced in, measures which conditions the cases reach, and changes the rules
// to see whether a case notices. Start in run.go; bench.go judges a case, and plain*.go test other projects' CRDs and policies.
//
// The other jobs of the policy tools have packages of their own:
//   - manifestcheck judges manifests instead of cases.
//   - casefile reads the cases, and manifestfile reads Kubernetes objects.
//   - standin does what an API server does to an object before any rule runs.
//   - syntax finds the conditions and the mutants of an expression.
//   - results has the report and its output formats.
package suite
