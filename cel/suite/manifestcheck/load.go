package manifestcheck

import (
	"errors"
	"fmt"
	"io/fs"
	"path"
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
func (c *checker) loadRules(inputs []manifestfile.Manifest) (folders []*suite.Folder, ok bool) {
	ok = true
	var unread []string
	for _, pattern := range c.Rules {
		found, left, err := c.loadPath(pattern)
		if err != nil {
			c.Problems(pattern, err)
			ok = false
		}
		folders, unread = append(folders, found...), append(unread, left...)
	}
	for _, f := range folders {
		for _, m := range f.Library.Manifests {
			if !c.isGiven(m) {
				c.given = append(c.given, m)
			}
		}
	}
	for _, dir := range unread {
		isNamed := slices.Contains(c.Rules, dir) || slices.Contains(c.Rules, dir+"/...")
		if !isNamed && mayHaveFile(c.FS, dir, func(file string) bool { return c.isLeftOut(file, folders) }) {
			c.skipFile(needsRecursion, dir)
		}
	}
	c.library = &standin.Library{Manifests: slices.Concat(inputs, c.given)}
	c.skipRuleKustomizations()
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

// isGiven reports whether the rules have this manifest.
func (c *checker) isGiven(m manifestfile.Manifest) bool {
	return slices.ContainsFunc(c.given, m.IsSame)
}

// isLeftOut reports whether a file could have rules that were not read. A path can name a single
// file of a directory, and a folder takes only the CRDs from its directory crds.
func (c *checker) isLeftOut(file string, folders []*suite.Folder) bool {
	isItsFolder := func(f *suite.Folder) bool { return f.Dir == yamlfile.FolderOf(c.FS, path.Dir(file)) }
	if !isYAML(file) || yamlfile.RoleOf(c.FS, file) == yamlfile.Cases || slices.ContainsFunc(folders, isItsFolder) {
		return false
	}
	manifests, err := manifestfile.ReadManifests(c.FS, file)
	return err != nil || slices.ContainsFunc(manifests, func(m manifestfile.Manifest) bool { return !c.isGiven(m) })
}

// skipRuleKustomizations needs all manifests, because a kustomization can list those of another path.
func (c *checker) skipRuleKustomizations() {
	var read []string
	for _, m := range c.library.Manifests {
		read = append(read, m.File)
	}
	for _, m := range slices.Concat(c.kustomizations, c.given) {
		if m.IsKustomization() {
			c.skipKustomization(m, read)
		}
	}
}

func (c *checker) loadPath(pattern string) (folders []*suite.Folder, unread []string, err error) {
	if !isDirectory(c.FS, pattern) {
		f, err := c.loadFile(pattern)
		if err != nil {
			return nil, nil, err
		}
		return []*suite.Folder{f}, nil, nil
	}
	dirs, unread, err := directories(c.FS, pattern, hasNoRules)
	if err != nil {
		return nil, nil, fmt.Errorf("read the rules: %w", err)
	}
	for _, dir := range foldersOf(c.FS, dirs) {
		c.notePassedOver(dir)
		if f, problem := suite.LoadFolder(c.FS, dir); problem == nil {
			folders = append(folders, f)
		} else if !errors.Is(problem, cel.ErrNoRules) {
			err = errors.Join(err, problem)
		}
	}
	if err == nil && len(folders) == 0 {
		err = fmt.Errorf("load rules from %s: %w", pattern, cel.ErrNoRules)
	}
	return folders, unread, err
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
	for _, dir := range dirs {
		if folder := yamlfile.FolderOf(fsys, dir); !slices.Contains(folders, folder) {
			folders = append(folders, folder)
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
		case !isDirectory(c.FS, file):
			c.Warn(manifestfile.Position{File: file}, "the file was skipped: it is not a rule or a manifest in YAML or JSON")
		}
	}
}

// addJudges compiles the built-in rules, those of the options, and those among the valid inputs.
func (c *checker) addJudges(folders []*suite.Folder, subjects []*subject) {
	valid := slices.DeleteFunc(slices.Clone(subjects), func(s *subject) bool { return !s.reachesAdmission() })
	c.addNamespaces(valid)
	// Compiling the built-in rules takes most of the time of a small check.
	if slices.ContainsFunc(valid, func(s *subject) bool { return s.Group() == v1alpha1.Group }) {
		if err := c.addBuiltInRules(); err != nil {
			c.Problems("", err)
		}
	}
	for _, f := range folders {
		if err := c.addCatalogue(f); err != nil {
			c.Problems(f.Dir, err)
		}
	}
	definitions := slices.Clone(c.given)
	valid = slices.DeleteFunc(valid, (*subject).isDeletion)
	for _, s := range valid {
		if !c.isGiven(s.Manifest) {
			c.WarnOfNoEffect(c.library, s.Manifest)
			definitions = append(definitions, s.Manifest)
		}
	}
	for _, m := range definitions {
		switch {
		case m.Is(v1alpha1.GroupVersion.String(), standin.UserRuleKind):
			if own, err := suite.ReadUserRule(c.library, c.FS, m); err == nil { // Its folder or its own case reports the error.
				c.addUserRule(own)
			}
		case m.Group() != admissionv1.GroupName:
		case m.Kind() == standin.PolicyKind:
			if err := c.addPolicy(m, definitions, valid); err != nil {
				c.Problems(m.File, err)
			}
		case c.library.LacksPolicy(m):
			c.skipAt(m.Source().At("spec", "policyName"), needsPolicy, m.Field("spec", "policyName").Value)
		case !strings.HasSuffix(m.Kind(), "Binding"):
			c.noteSkip(needsAdmission, m.Kind()+" "+m.Name())
		}
	}
}

// addNamespaces prefers an input to a Namespace among the rules, because it will replace that.
func (c *checker) addNamespaces(valid []*subject) {
	objects, err := c.library.ReadByPolicy(c.given, nil)
	if err != nil {
		c.Problems("", err)
	}
	for _, s := range valid {
		if s.Is("v1", "Namespace") {
			objects = append(objects, s.judged())
		}
	}
	c.namespaces = map[string]map[string]any{}
	for _, object := range objects {
		_, name := standin.Identity(object, nil)
		c.namespaces[name] = object
	}
}
