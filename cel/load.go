package cel

import (
	"errors"
	"fmt"
	"io/fs"
	"path"

	"k8s.io/apimachinery/pkg/runtime"

	"github.com/quorate/quorate/cel/resources"
	"github.com/quorate/quorate/cel/yamlfile"
)

// DefaultGroup is the API group of a folder whose policy.yaml names none.
const DefaultGroup = "quorate.dev"

// PolicyFile is the settings file of a rule folder. Load takes the fields group,
// match, shared and folders from it; the rest belongs to the policy suite.
const PolicyFile = "policy.yaml"

// ErrNoRules says that a folder holds no rule file: nothing would be refused.
var ErrNoRules = errors.New("no rule files")

// Load reads the rule files of a folder: *.yaml, except the cases (*_test.yaml)
// and policy.yaml, and those of *.yml and *.json that have a rule's fields.
// Parsing is strict. Problems are joined, one *SourceError with
// file, line and column each. The catalogue is not validated yet.
func Load(fsys fs.FS, dir string) (*Catalogue, error) {
	files, err := yamlfile.List(fsys, dir)
	if err != nil {
		return nil, fmt.Errorf("list rule directory %s: %w", dir, err)
	}
	catalogue := &Catalogue{Group: DefaultGroup}
	problems := []error{catalogue.loadSettings(fsys, yamlfile.SettingsOf(fsys, dir))}
	for _, file := range files[yamlfile.Rule] {
		if catalogue.Shared != nil && file == catalogue.Shared.File {
			continue
		}
		rule, err := loadRule(fsys, file)
		if err == nil && catalogue.Shared != nil {
			err = catalogue.Shared.addTo(rule)
		}
		problems = append(problems, err)
		if err == nil {
			catalogue.Rules = append(catalogue.Rules, rule)
		}
	}
	if err := errors.Join(problems...); err != nil {
		return nil, err
	}
	if len(catalogue.Rules) == 0 {
		return nil, fmt.Errorf("load rules from %s: %w", dir, ErrNoRules)
	}
	catalogue.Sort()
	return catalogue, nil
}

func loadRule(fsys fs.FS, file string) (*Rule, error) {
	data, err := fs.ReadFile(fsys, file)
	if err != nil {
		return nil, fmt.Errorf("read rule file: %w", err)
	}
	rule := &Rule{File: file}
	err = yamlfile.DecodeStrict(file, data, rule)
	// Programs that read Resource keep working when a rule is extended to another kind.
	if first := rule.AppliesTo()[0]; rule.Resource == "" && !resources.IsBuiltIn(first) {
		rule.Resource = first
	}
	return rule, err
}

func (c *Catalogue) loadSettings(fsys fs.FS, file string) error {
	data, err := fs.ReadFile(fsys, file)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return fmt.Errorf("read policy file: %w", err)
	}
	var settings map[string]any
	if err := yamlfile.DecodeStrict(file, data, &settings); err != nil {
		return err
	}
	if match := settings["match"]; match != nil {
		fields, isMap := match.(map[string]any)
		c.Match = &Match{}
		if !isMap || runtime.DefaultUnstructuredConverter.FromUnstructuredWithValidation(fields, c.Match, true) != nil {
			return &yamlfile.SourceError{File: file, Problem: "match: may contain only labels (a map of strings), " +
				"conditions (a list of {name, expression}) and resources (a map of further matches)"}
		}
	}
	// A command that is given a subdirectory looks for these settings only in its parent.
	for _, listed := range yamlfile.Dirs(fsys, path.Dir(file))[1:] {
		if path.Dir(listed) != path.Dir(file) {
			return &yamlfile.SourceError{File: file, Problem: "folders: " + listed + " is not a direct subdirectory"}
		}
	}
	if name, ok := settings["shared"].(string); ok {
		if c.Shared, err = loadShared(fsys, path.Join(path.Dir(file), name)); err != nil {
			return err
		}
	}
	group, isText := settings["group"].(string)
	switch {
	case settings["group"] == nil:
		return nil
	case !isText || group == "":
		return &yamlfile.SourceError{File: file, Problem: "group: must be the name of an API group"}
	}
	c.Group = group
	return nil
}
