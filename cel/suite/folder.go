package suite

import (
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"path"
	"slices"
	"strings"

	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/cel"
	"github.com/quorate/quorate/cel/generate"
	"github.com/quorate/quorate/cel/lint"
	"github.com/quorate/quorate/cel/resources"
	"github.com/quorate/quorate/cel/suite/casefile"
	"github.com/quorate/quorate/cel/suite/manifestfile"
	"github.com/quorate/quorate/cel/suite/results"
	"github.com/quorate/quorate/cel/suite/standin"
	"github.com/quorate/quorate/cel/yamlfile"
)

const caseSuffix = "_test.yaml"

// Folder is a folder of rules with all that judging them needs.
type Folder struct {
	Dir       string
	Policy    Policy
	Catalogue *cel.Catalogue
	// CRDs carry the folder's rules, whatever the files on disk carry.
	CRDs  []*apiextensionsv1.CustomResourceDefinition
	Files []*casefile.File
	// Problems are case files that cannot be used; the others can.
	Problems []results.Problem

	kinds     map[string]*standin.Kind
	source    manifestfile.Source // of policy.yaml
	Library   *standin.Library
	UserRules []*UserRule
}

// LoadFolder reads a folder's rules, CRDs and cases. An error means that nothing
// of the folder can be judged.
func LoadFolder(fsys fs.FS, dir string) (*Folder, error) {
	return LoadFolderWith(fsys, dir, nil)
}

// LoadFolderWith is LoadFolder with CRDs from elsewhere; nil means those that
// policy.yaml names.
func LoadFolderWith(fsys fs.FS, dir string, crds []*apiextensionsv1.CustomResourceDefinition) (*Folder, error) {
	f, err := loadRules(fsys, dir, crds)
	if err != nil {
		return nil, err
	}
	return f, f.loadCases(fsys)
}

// LoadRules is LoadFolder without the cases.
func LoadRules(fsys fs.FS, dir string) (*Folder, error) { return loadRules(fsys, dir, nil) }

func loadRules(fsys fs.FS, dir string, crds []*apiextensionsv1.CustomResourceDefinition) (*Folder, error) {
	dir = yamlfile.FolderOf(fsys, dir)
	f := &Folder{Dir: dir}
	var err error
	if f.Policy, f.source, err = readPolicy(fsys, dir); err != nil {
		return nil, err
	}
	if f.Library, err = readLibrary(fsys, dir, f.Policy, f.source); err != nil {
		return nil, err
	}
	if f.UserRules, err = UserRules(f.Library, fsys); err != nil {
		return nil, err
	}
	f.Catalogue, err = cel.Load(fsys, dir)
	if err != nil && !errors.Is(err, cel.ErrNoRules) {
		return nil, err
	}
	if crds == nil {
		if err := f.Library.AddCRDs(fsys, dir, f.Policy.CRDs); err != nil {
			return nil, err
		}
	}
	if err != nil {
		if len(f.Library.Manifests) == 0 {
			return nil, err
		}
		f.Catalogue = &cel.Catalogue{Group: cel.DefaultGroup}
	}
	if err := lint.Validate(f.Catalogue); err != nil {
		return nil, err
	}
	if crds == nil && needsCRDs(f.Catalogue) {
		if crds, err = f.readCRDs(fsys); err != nil {
			return nil, err
		}
	}
	if f.CRDs, err = generate.Inject(f.Catalogue, crds); err != nil {
		return nil, err
	}
	if f.kinds, err = standin.KindsOf(f.Catalogue.Group, f.CRDs); err != nil {
		return nil, err
	}
	return f, nil
}

// readCRDs returns the CRDs that policy.yaml names. Without any, rules for Quorate's kinds get
// those in this binary.
func (f *Folder) readCRDs(fsys fs.FS) ([]*apiextensionsv1.CustomResourceDefinition, error) {
	crds, err := standin.ReadCRDs(fsys, f.Dir, f.Policy.CRDs)
	if !errors.Is(err, standin.ErrNoCRDs) || f.Catalogue.Group != cel.DefaultGroup || !slices.Equal(f.Policy.CRDs, defaultCRDs) {
		return crds, err
	}
	for _, r := range f.Catalogue.Rules {
		if k, _ := f.Library.KindOf(v1alpha1.GroupVersion, r.Resource); k == nil && !strings.Contains(r.AppliesTo()[0], "/") {
			return nil, err
		}
	}
	return standin.QuorateCRDs()
}

// rule finds a rule file's rule or an AdmissionRule.
func (f *Folder) rule(id string) (*cel.Rule, bool) {
	return (&cel.Catalogue{Rules: slices.Concat(f.Catalogue.Rules, rulesOf(f.UserRules))}).Rule(id)
}

func (f *Folder) loadCases(fsys fs.FS) error {
	files, err := yamlfile.List(fsys, f.Dir)
	if err != nil {
		return fmt.Errorf("find case files: %w", err)
	}
	for _, name := range files[yamlfile.Cases] {
		file, err := casefile.ReadFile(fsys, name)
		if err != nil {
			f.report(name, err)
			continue
		}
		if _, ok := f.Library.Find(file.Kind, file.Rule); file.Kind != "" && !ok {
			f.Problems = append(f.Problems, results.Problem{At: file.At, Kind: results.KindUnknownRule, Rule: file.Rule,
				Message: fmt.Sprintf("the directory has no %s %q; add its file, or name the file under manifests in %s", file.Kind, file.Rule, cel.PolicyFile)})
			continue
		}
		if _, ok := f.rule(file.Rule); file.Kind == "" && !ok {
			f.Problems = append(f.Problems, results.Problem{At: file.At, Kind: results.KindUnknownRule, Rule: file.Rule,
				Message: fmt.Sprintf("rule: the directory has no rule %q", file.Rule)})
			continue
		}
		f.Files = append(f.Files, file)
	}
	return nil
}

func (f *Folder) report(file string, err error) {
	for _, one := range manifestfile.Flatten(err) {
		at, message := manifestfile.PositionOf(one, manifestfile.Position{File: file})
		f.Problems = append(f.Problems, results.Problem{At: at, Kind: results.KindFile, Message: message})
	}
}

// kind gives what is known of a rule's resource.
func (f *Folder) kind(resource string) (*standin.Kind, error) {
	k, ok := f.kinds[resource]
	if !ok {
		return nil, fmt.Errorf("%w: %s.%s", standin.ErrNoSchema, resource, f.Catalogue.Group)
	}
	return k, nil
}

// checkResources returns an error for each resource of a rule that is not known. It begins with the rule's field.
func (f *Folder) checkResources(rule *cel.Rule) error {
	var problems []error
	check := func(field, resource string) {
		if _, err := f.kind(resource); err != nil {
			problems = append(problems, fmt.Errorf("%s: %w; check this name, and group and crds in %s", field, err, cel.PolicyFile))
		}
	}
	if len(rule.Resources) == 0 {
		check("resource", rule.Resource)
	}
	for i, resource := range rule.Resources {
		check(fmt.Sprintf("resources[%d]", i), resource)
	}
	for _, name := range slices.Sorted(maps.Keys(rule.Live)) {
		check("live."+name+".resource", rule.Live[name].Resource)
	}
	return errors.Join(problems...)
}

// caseFileOf is the file of a rule's cases, which need not be there.
func caseFileOf(fsys fs.FS, ruleFile string) string {
	dir, stem := path.Split(yamlfile.Stem(ruleFile) + yamlfile.CasesSuffix)
	file, isBeside := yamlfile.Find(fsys, dir+stem, yamlfile.Cases)
	if apart, ok := yamlfile.Find(fsys, path.Join(dir, yamlfile.CasesDir, stem), yamlfile.Cases); ok && !isBeside {
		return apart
	}
	return file
}

// PassedOver returns the files of a folder that are read neither as rules, nor as cases, nor as
// its settings. Hidden files, Markdown and Go are left out: nobody takes those for rules.
func PassedOver(fsys fs.FS, dir string) []string {
	files, _ := yamlfile.List(fsys, dir) // loading the folder tells why it cannot be listed
	return slices.DeleteFunc(files[yamlfile.Other], func(file string) bool {
		return strings.HasPrefix(path.Base(file), ".") || path.Ext(file) == ".md" || path.Ext(file) == ".go"
	})
}

// readLibrary reads the manifests in a folder, and those that its settings name.
func readLibrary(fsys fs.FS, dir string, policy Policy, settings manifestfile.Source) (*standin.Library, error) {
	listed, err := yamlfile.List(fsys, dir)
	if err != nil {
		return nil, fmt.Errorf("find manifests: %w", err)
	}
	files := listed[yamlfile.Manifest]
	for i, glob := range policy.Manifests {
		found, err := standin.GlobFiles(fsys, dir, glob)
		if err != nil || len(found) == 0 {
			return nil, settings.Errorf(settings.At("manifests", fmt.Sprint(i)), "manifests: no file matches %q", glob)
		}
		files = append(files, found...)
	}
	l := &standin.Library{}
	slices.Sort(files)
	for _, file := range slices.Compact(files) {
		found, err := manifestfile.ReadManifests(fsys, file)
		if err != nil {
			return nil, err
		}
		l.Manifests = append(l.Manifests, found...)
	}
	return l, nil
}

// needsCRDs reports whether a rule judges or reads a custom resource.
func needsCRDs(c *cel.Catalogue) bool {
	builtIns := resources.BuiltIns()
	for _, r := range c.Rules {
		resources := []string{r.AppliesTo()[0]}
		for _, read := range r.Live {
			resources = append(resources, read.Resource)
		}
		for _, resource := range resources {
			if _, ok := builtIns[resource]; !ok {
				return true
			}
		}
	}
	return false
}

func (f *Folder) HasRuleFiles() bool { return f.Catalogue != nil && len(f.Catalogue.Rules) > 0 }
