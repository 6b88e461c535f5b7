// Package rules holds the product's rule files, each with its cases beside it.
// A rule's name is its file's name. policy.yaml lists the folders, and what the rules in each protect.
package rules

import "embed"

// Components is the folder of FS with the rules for the objects that an Etcd or an ExternalEtcd is made of.
const Components = "components"

// FS holds the rule files, the cases and the suite's settings.
//
//go:embed *.yaml */*.yaml
var FS embed.FS

// Samples holds AdmissionRules for users to adapt, as samples/NAME.yaml and samples/NAME_test.yaml.
//
//go:embed samples/*.yaml
var Samples embed.FS
