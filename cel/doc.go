// Package cel is the rule engine. A rule is one file, and has one meaning in three layers: CRD validation, the webhook and a
// ValidatingAdmissionPolicy.
//
// Load reads a folder of rules into a Catalogue, and New compiles it into an Engine, which gives a Verdict on a Request. The
// package does no I/O beyond the file system that it is given, and has no Kubernetes client.
//
// The other jobs have packages of their own:
//   - rules has the built-in rules.
//   - generate writes rules into CRDs, policies and the match conditions of webhooks.
//   - lint finds the mistakes in a rule, and explain shows which part of a rule has decided.
//   - apiserver judges with the API server's own validators, for comparison.
//   - suite has the policy tools.
//   - resources resolves the names of resources, and yamlfile reads files.
//   - internal/crdwalk evaluates the rules of a CRD, internal/expr a single expression, and internal/crdschema searches schemas.
package cel
