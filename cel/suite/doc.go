// Package suite tests rules and checks manifests without a cluster.
//
// Run judges test cases in every layer that a rule is enforced in, measures which conditions the
// cases reach, and changes the rules to see whether a case notices. Check judges manifests as an
// API server would, and reports what it could not judge.
//
// docs/policy-cases.md describes case files and a folder's policy.yaml, and docs/policy-check.md
// what Check covers.
//
// # Files
//
// Running test cases starts in run.go:
//   - paths.go, folder.go, policy.go and crds.go find and load the folders of rules.
//   - case*.go and expect.go read the case files.
//   - request.go and live.go turn a case into an admission request.
//   - bench.go judges the request in each layer, and compare.go compares the verdicts with the expected ones.
//   - invalid.go runs the cases that the schema must refuse, and explain.go explains a single verdict.
//   - plain*.go test ordinary CRDs and ValidatingAdmissionPolicies, and own.go reads AdmissionRules.
//
// Measuring the cases starts in conditions.go for coverage, and in mutate.go for mutation:
//   - tree*.go and brackets.go parse an expression, and keep the position of each part.
//   - observe.go counts how often each condition is true and false.
//   - mutants*.go list the changes to an expression, and equivalents.go handles those declared to have no effect.
//
// Checking manifests starts in check.go:
//   - checkinput.go, checkold.go and checkload.go read the manifests, their earlier versions and the rules.
//   - checkrules.go and checkpolicy.go judge an object by rules and by policies.
//   - checkskip.go reports what could not be checked, and reads.go finds the inputs that an expression needs.
//
// Reporting starts in report.go:
//   - output.go selects the format, and writes JSON and GitHub annotations. table.go, junit.go and sarif.go write the rest.
//   - finding.go lists only the failures and warnings.
//   - fault.go, source.go and placer.go locate a problem in an object, a case file and a rule file.
//
// Cases and checks share the files that stand in for an API server:
//   - manifest.go and library.go read and look up Kubernetes objects.
//   - kind.go, builtin.go and resolve.go determine an object's kind.
//   - admit.go, typed.go and generation.go decode, validate and prepare an object before any rule runs.
//   - definitions.go and valid*.go validate the CRDs, policies and bindings themselves.
package suite
