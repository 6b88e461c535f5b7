package casefile

import (
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"slices"

	"go.yaml.in/yaml/v3"
	authenticationv1 "k8s.io/api/authentication/v1"

	"github.com/quorate/quorate/cel"
	"github.com/quorate/quorate/cel/suite/manifestfile"
	"github.com/quorate/quorate/cel/suite/standin"
	"github.com/quorate/quorate/cel/yamlfile"
)

// DefaultUser makes the requests of cases that name no user.
var DefaultUser = authenticationv1.UserInfo{Username: "alice@example.com", Groups: []string{"system:authenticated"}}

// caseForm is a case as it is written; it serves the strict check of names and
// types. The values are read a second time, as maps, so that null and absent
// stay apart.
type caseForm struct {
	Name             string             `json:"name"`
	Doc              string             `json:"doc"`
	Old              *map[string]any    `json:"old"`
	New              *map[string]any    `json:"new"`
	OldFile          string             `json:"oldFile"`
	NewFile          string             `json:"newFile"`
	Patch            *map[string]any    `json:"patch"`
	Operation        string             `json:"operation"`
	Subresource      string             `json:"subresource"`
	Resource         string             `json:"resource"`
	Options          *map[string]any    `json:"options"`
	User             *userForm          `json:"user"`
	Controller       bool               `json:"controller"`
	DryRun           bool               `json:"dryRun"`
	Raw              bool               `json:"raw"`
	Live             *map[string]any    `json:"live"`
	Reservations     []cel.Reservation  `json:"reservations"`
	Now              any                `json:"now"`
	Facts            *factsForm         `json:"facts"`
	NamespaceLabels  *map[string]any    `json:"namespaceLabels"`
	Params           *[]map[string]any  `json:"params"`
	Allow            []Grant            `json:"allow"`
	Expect           any                `json:"expect"`
	Message          string             `json:"message"`
	MessageContains  string             `json:"messageContains"`
	AuditAnnotations *map[string]string `json:"auditAnnotations"`
	Warnings         []string           `json:"warnings"`
	Fires            *bool              `json:"fires"`
}

type userForm struct {
	Name   string              `json:"name"`
	Groups []string            `json:"groups"`
	UID    string              `json:"uid"`
	Extra  map[string][]string `json:"extra"`
}

type fileForm struct {
	Rule     string     `json:"rule"`
	CRD      string     `json:"crd"`
	Version  string     `json:"version"`
	Policy   string     `json:"policy"`
	Defaults *caseForm  `json:"defaults"`
	Cases    []caseForm `json:"cases"`
}

// looseFile is the second reading of the file.
type looseFile struct {
	Rule     string           `json:"rule"`
	CRD      string           `json:"crd"`
	Version  string           `json:"version"`
	Policy   string           `json:"policy"`
	Defaults map[string]any   `json:"defaults"`
	Cases    []map[string]any `json:"cases"`
}

// ReadFile reads a case file. Problems are joined, each a *yamlfile.SourceError.
func ReadFile(fsys fs.FS, name string) (*File, error) {
	data, err := fs.ReadFile(fsys, name)
	if err != nil {
		return nil, fmt.Errorf("read case file: %w", err)
	}
	return ParseFile(fsys, name, data)
}

func ParseFile(fsys fs.FS, name string, data []byte) (*File, error) {
	var form fileForm
	if err := yamlfile.DecodeStrict(name, data, &form); err != nil {
		return nil, err
	}
	var loose looseFile
	if err := yamlfile.DecodeStrict(name, data, &loose); err != nil {
		return nil, err
	}
	root := yamlfile.First(data)
	whole := manifestfile.Source{File: name, Own: root}
	file := &File{Path: name, Rule: form.Rule, At: whole.At("rule"), Version: form.Version}
	if form.CRD != "" {
		file.Rule, file.Kind, file.At = form.CRD, standin.CRDKind, whole.At("crd")
	} else if form.Policy != "" {
		file.Rule, file.Kind, file.At = form.Policy, standin.PolicyKind, whole.At("policy")
	}
	if err := checkFile(form, whole); err != nil {
		return nil, err
	}
	defaults := defaultsNode(whole)
	_, list := manifestfile.Child(root, "cases")
	defaultFiles, err := readObjectFiles(fsys, loose.Defaults, manifestfile.Source{File: name, Own: defaults})
	problems := []error{err}
	for i := range form.Cases {
		src := manifestfile.Source{File: name, Own: list.Content[i], Defaulted: defaults, Objects: maps.Clone(defaultFiles)}
		files, unread := readObjectFiles(fsys, loose.Cases[i], src)
		maps.Copy(src.Objects, files)
		c, err := buildCase(form.Cases[i], loose.Defaults, loose.Cases[i], src, file)
		file.Cases = append(file.Cases, c)
		problems = append(problems, unread, err)
	}
	problems = append(problems, uniqueNames(file.Cases))
	return file, errors.Join(problems...)
}

func checkFile(form fileForm, src manifestfile.Source) error {
	var problems []error
	switch len(slices.DeleteFunc([]string{form.Rule, form.CRD, form.Policy}, func(name string) bool { return name == "" })) {
	case 0:
		problems = append(problems, src.Errorf(src.At("rule"), "rule: the rule's ID is missing"))
	case 1:
	default:
		problems = append(problems, src.Errorf(src.At(), "only one of rule, crd and policy can be set"))
	}
	if form.Version != "" && form.CRD == "" {
		problems = append(problems, src.Errorf(src.At("version"), "version: can be set only together with crd"))
	}
	if len(form.Cases) == 0 {
		problems = append(problems, src.Errorf(src.At("cases"), "cases: the list is empty"))
	}
	if form.Defaults != nil {
		for _, field := range []string{"name", "doc", "fires"} {
			if _, value := manifestfile.Child(defaultsNode(src), field); value != nil {
				problems = append(problems, src.Errorf(src.At("defaults", field), "defaults.%s: can be set only in a case", field))
			}
		}
	}
	return errors.Join(problems...)
}

func uniqueNames(cases []*Case) error {
	var problems []error
	seen := map[string]bool{}
	for _, c := range cases {
		if c.Name != "" && seen[c.Name] {
			problems = append(problems, c.Source.Errorf(c.Source.At("name"), "name: duplicate case name %q", c.Name))
		}
		seen[c.Name] = true
	}
	return errors.Join(problems...)
}

func defaultsNode(src manifestfile.Source) *yaml.Node {
	_, node := manifestfile.Child(src.Own, "defaults")
	return node
}
