package manifestcheck

import (
	"errors"
	"fmt"
	"io/fs"
	"path"
	"regexp"
	"slices"
	"strings"

	admissionv1 "k8s.io/api/admissionregistration/v1"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/cel"
	"github.com/quorate/quorate/cel/suite"
	"github.com/quorate/quorate/cel/suite/manifestfile"
	"github.com/quorate/quorate/cel/suite/standin"
	"github.com/quorate/quorate/cel/yamlfile"
)

// loadRules reads the rules that the options name, and reports whether all are usable. All paths
// form one library, as they would form one cluster.
func (c *checker) loadRules() (folders []*suite.Folder, ok bool) {
	ok = true
	for _, pattern := range c.Rules {
		found, err := c.loadPath(pattern)
		if err != nil {
			c.Problems(pattern, err)
			ok = false
		}
		folders = append(folders, found...)
	}
	for _, f := range folders {
		for _, m := range f.Library.Manifests {
			if !c.isGiven[m.Place()] {
				c.given, c.isGiven[m.Place()] = append(c.given, m), true
			}
		}
	}
	c.library = &standin.Library{Manifests: slices.Concat(c.inputs, c.given)}
	if len(c.Rules) > 0 { // A kustomization can list the manifests of another path.
		c.skipKustomizations(slices.Concat(c.kustomizations, c.given), newTree(c.library.Manifests), true)
	}
	if ok && len(c.Rules) > 0 && !c.hasRules(folders) {
		c.Problems(c.Rules[0], fmt.Errorf("%w: no file has an AdmissionRule, a policy, a binding or a CRD", suite.ErrNoFolder))
	}
	return folders, len(c.Review(c.library, c.given, func(manifestfile.Manifest) bool { return false })) == 0 && ok
}

func (c *checker) hasRules(folders []*suite.Folder) bool {
	return slices.ContainsFunc(folders, (*suite.Folder).HasRuleFiles) || slices.ContainsFunc(c.library.Manifests, func(m manifestfile.Manifest) bool {
		return slices.Contains([]string{standin.UserRuleKind, standin.PolicyKind, standin.BindingKind, standin.CRDKind}, m.Kind())
	})
}

func (c *checker) loadPath(pattern string) (folders []*suite.Folder, err error) {
	if !isDirectory(c.FS, pattern) {
		f, err := c.loadFile(pattern)
		if err != nil {
			return nil, err
		}
		return []*suite.Folder{f}, nil
	}
	dirs, links, err := directories(c.FS, pattern, hasNoRules)
	if err != nil {
		return nil, fmt.Errorf("read the rules: %w", err)
	}
	for _, link := range links {
		if !slices.Contains(c.Rules, link) && !slices.Contains(c.Rules, link+"/...") {
			c.skipFile(needsLink, link)
		}
	}
	for _, dir := range foldersOf(c.FS, dirs) {
		c.notePassedOver(dir)
		if f, problem := suite.LoadRules(c.FS, dir); problem == nil {
			folders = append(folders, f)
		} else if !errors.Is(problem, cel.ErrNoRules) {
			err = errors.Join(err, problem)
		}
	}
	if err == nil && len(folders) == 0 {
		err = fmt.Errorf("load rules from %s: %w", pattern, cel.ErrNoRules)
	}
	return folders, err
}

func hasNoRules(dir string) bool { return isDotted(dir) || dir == "testdata" }

// RuleDirectories expands DIR/... into the folders that can have rules. Any other path stands for its own folder.
func RuleDirectories(fsys fs.FS, pattern string) ([]string, error) {
	if _, isRecursive := suite.CutRecursion(pattern); !isRecursive {
		return foldersOf(fsys, []string{pattern}), nil
	}
	dirs, _, err := directories(fsys, pattern, hasNoRules)
	return foldersOf(fsys, dirs), err
}

// foldersOf returns the folders that the directories belong to, each once.
func foldersOf(fsys fs.FS, dirs []string) (folders []string) {
	isListed := map[string]bool{}
	for _, dir := range dirs {
		if folder := yamlfile.FolderOf(fsys, dir); !isListed[folder] {
			folders, isListed[folder] = append(folders, folder), true
		}
	}
	return folders
}

// loadFile reads one file of manifests as if it were a folder.
func (c *checker) loadFile(file string) (*suite.Folder, error) {
	manifests, err := manifestfile.ReadManifests(c.FS, file)
	if err != nil {
		return nil, err
	}
	if len(manifests) == 0 || manifests[0].Kind() == "" {
		return nil, fmt.Errorf("%w: the file has no manifest; for rule files, name their directory", suite.ErrNoFolder)
	}
	f := &suite.Folder{Library: &standin.Library{Manifests: manifests}}
	f.UserRules, err = suite.UserRules(f.Library, c.FS)
	return f, err
}

// notePassedOver names the files among the rules that are not read, but seem to be for Kubernetes.
func (c *checker) notePassedOver(dir string) {
	for _, file := range suite.PassedOver(c.FS, dir) {
		data, err := fs.ReadFile(c.FS, file)
		switch {
		case yamlfile.IsKustomization(file):
			found, problem := manifestfile.ParseManifests(file, data)
			c.kustomizations = append(c.kustomizations, found...)
			if err != nil || problem != nil {
				c.skipFile(needsKustomize, file)
			}
		case isYAML(file) && (err != nil || strings.Contains(yamlfile.Text(data), "apiVersion")):
			c.skipFile(needsValidFile, file)
		case path.Ext(file) == ".rego":
			c.skipFile(needsOwnEngine, file)
		case !isDirectory(c.FS, file):
			c.Warn(manifestfile.Position{File: file}, "the file was skipped: it is not a rule or a manifest in YAML or JSON")
		}
	}
}

// addJudges compiles the built-in rules, those of the options, and those among the valid inputs.
func (c *checker) addJudges(folders []*suite.Folder) {
	c.addNamespaces()
	c.judges = append(c.judges, c.judgeByBuiltInRules)
	userRules := map[manifestfile.Position]*suite.UserRule{}
	for _, f := range folders {
		if err := c.addCatalogue(f); err != nil {
			c.Problems(f.Dir, err)
		}
		for _, own := range f.UserRules {
			userRules[own.Manifest.Place()] = own
		}
	}
	c.skipOtherEngines()
	definitions := slices.Clone(c.given)
	isDefinition := func(s *subject) bool { return s.Group() == admissionv1.GroupName || s.Kind() == standin.UserRuleKind }
	for _, s := range c.validSubjects(isDefinition) {
		if !s.isDeletion() && !c.isGiven[s.Place()] {
			c.WarnOfNoEffect(c.library, s.Manifest)
			definitions = append(definitions, s.Manifest)
		}
	}
	for _, m := range definitions {
		switch {
		case userRules[m.Place()] != nil:
			c.addUserRule(userRules[m.Place()])
		case m.Is(v1alpha1.GroupVersion.String(), standin.UserRuleKind):
			if own, err := suite.ReadUserRule(c.library, c.FS, m); err != nil {
				c.invalidRules[m.Place()] = err
			} else {
				c.addUserRule(own)
			}
		case m.Group() != admissionv1.GroupName:
		case m.Kind() == standin.PolicyKind:
			if err := c.addPolicy(m, definitions); err != nil {
				c.Problems(m.File, err)
			}
		case c.library.LacksPolicy(m):
			c.skipAt(m.Source().At("spec", "policyName"), needsPolicy, m.Field("spec", "policyName").Value)
		case m.Kind() == "MutatingAdmissionPolicy" && c.isGiven[m.Place()]:
			c.skipAt(m.Source().At(), needsOwnEngine, m.Kind()+" "+m.Name())
		case !strings.HasSuffix(m.Kind(), "Binding"):
			c.noteSkip(needsAdmission, m.Kind()+" "+m.Name())
		}
	}
}

// skipOtherEngines reports the custom resources among the rules that may be policies: each that is no policy's parameter, and
// either has no CRD or is called a policy or a constraint.
func (c *checker) skipOtherEngines() {
	isParam := map[[2]string]bool{}
	for _, policy := range c.library.All(standin.PolicyKind) {
		isParam[[2]string{policy.Text("spec", "paramKind", "apiVersion"), policy.Text("spec", "paramKind", "kind")}] = true
	}
	for _, m := range c.given {
		k, err := c.library.Resolve(m)
		if err == nil && k.BuiltIn != nil || m.IsKustomization() || isParam[[2]string{m.APIVersion(), m.Kind()}] ||
			m.Group() == v1alpha1.Group || m.Group() == standin.APIService.Group {
			continue
		}
		if err != nil || k.CRD == nil || policyName.MatchString(m.Kind()+"."+m.Group()) {
			c.skipAt(m.Source().At(), needsOwnEngine, m.Kind()+" "+m.Name())
		}
	}
}

var policyName = regexp.MustCompile(`(?i)polic(y|ies)|constraint`)

// addNamespaces prefers an input to a Namespace among the rules, because it will replace that.
func (c *checker) addNamespaces() {
	objects, err := c.library.ReadByPolicy(c.given, nil)
	if err != nil {
		c.Problems("", err)
	}
	for _, s := range c.validSubjects(func(s *subject) bool { return s.Is("v1", "Namespace") }) {
		objects = append(objects, s.judged())
	}
	c.namespaces = map[string]map[string]any{}
	for _, object := range objects {
		_, name := standin.Identity(object, nil)
		c.namespaces[name] = object
	}
}
