package suite

import (
	"errors"
	"fmt"
	"io/fs"

	"github.com/quorate/quorate/cel"
	"github.com/quorate/quorate/cel/suite/manifestfile"
	"github.com/quorate/quorate/cel/yamlfile"
)

// Policy is a folder's policy.yaml.
type Policy struct {
	Version string `json:"version"`
	// Group is the API group of the rules' resources.
	Group string `json:"group"`
	// CRDs are globs, relative to the folder.
	CRDs []string `json:"crds"`
	// Manifests are globs of further manifests: policies, bindings, parameters and AdmissionRules.
	Manifests []string `json:"manifests,omitempty"`
	// Controller is the user name of the rules' own controller.
	Controller string       `json:"controller"`
	Equivalent []Equivalent `json:"equivalent"`
	// Match limits the requests that generated policies apply to.
	Match *cel.Match `json:"match,omitempty"`
	// Shared names the file with the variables that several rules read.
	Shared string `json:"shared,omitempty"`
	// Folders are the subdirectories whose rules and cases belong to this folder.
	Folders []string `json:"folders,omitempty"`
}

// Equivalent is a mutant that a person has proved to change nothing.
type Equivalent struct {
	Rule   string `json:"rule"`
	Mutant string `json:"mutant"`
	Proof  string `json:"proof"`
}

// policyVersion is the only version of policy.yaml so far.
const policyVersion = "v1"

var defaultCRDs = []string{"crds/*.yaml", "crds/*.yml", "crds/*.json"}

// ReadPolicy reads a folder's policy.yaml; a folder without one has the defaults.
func ReadPolicy(fsys fs.FS, dir string) (Policy, error) {
	policy, _, err := readPolicy(fsys, dir)
	return policy, err
}

// readPolicy reads policy.yaml; a folder without one has the defaults.
func readPolicy(fsys fs.FS, dir string) (Policy, manifestfile.Source, error) {
	name := yamlfile.SettingsOf(fsys, dir)
	policy := Policy{CRDs: defaultCRDs}
	src := manifestfile.Source{File: name}
	data, err := fs.ReadFile(fsys, name)
	if errors.Is(err, fs.ErrNotExist) {
		return policy, src, nil
	}
	if err != nil {
		return policy, src, fmt.Errorf("read policy file: %w", err)
	}
	policy.CRDs = nil
	if err := yamlfile.DecodeStrict(name, data, &policy); err != nil {
		return policy, src, err
	}
	src.Own = yamlfile.First(data)
	if policy.CRDs == nil {
		policy.CRDs = defaultCRDs
	}
	if policy.Version != "" && policy.Version != policyVersion {
		return policy, src, src.Errorf(src.At("version"), "version: %q is unknown; must be %s", policy.Version, policyVersion)
	}
	return policy, src, nil
}
