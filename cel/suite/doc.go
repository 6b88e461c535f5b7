// Package suite tests rules and checks manifests without a cluster.
//
// Run judges test cases in every layer that a rule is enforced in, measures which conditions the
// cases reach, and changes the rules to see whether a case notices. Check judges manifests as an
// API server would, and reports what it could not judge.
//
// docs/policy-cases.md describes case files and a folder's policy.yaml, and docs/policy-check.md
// what Check covers.
package suite
