package suite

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
	"github.com/quorate/quorate/cel/yamlfile"
)

// loadRules reads the rules that the options name, and reports whether all are usable. All paths
// form one library, as they would form one cluster.
func (c *checker) loadRules(inputs []manifest) (folders []*Folder, ok bool) {
	ok = true
	var unread []string
	for _, pattern := range c.Rules {
		found, left, err := c.loadPath(pattern)
		if err != nil {
			c.problems(pattern, err)
			ok = false
		}
		folders, unread = append(folders, found...), append(unread, left...)
	}
	for _, f := range folders {
		for _, m := range f.library.manifests {
			if !c.isGiven(m) {
				c.given = append(c.given, m)
			}
		}
	}
	for _, dir := range unread {
		isNamed := slices.Contains(c.Rules, dir) || slices.Contains(c.Rules, dir+"/...")
		if !isNamed && mayHaveFile(c.fsys, dir, func(file string) bool { return c.isLeftOut(file, folders) }) {
			c.skipFile(needsRecursion, dir)
		}
	}
	c.library = &library{manifests: slices.Concat(inputs, c.given)}
	c.skipRuleKustomizations()
	if ok && len(c.Rules) > 0 && !c.hasRules(folders) {
		c.problems(c.Rules[0], fmt.Errorf("%w: no file has an AdmissionRule, a policy, a binding or a CRD", ErrNoFolder))
	}
	return folders, len(c.review(c.library, c.given, func(manifest) bool { return false })) == 0 && ok
}

func (c *checker) hasRules(folders []*Folder) bool {
	return slices.ContainsFunc(folders, (*Folder).hasRuleFiles) || slices.ContainsFunc(c.library.manifests, func(m manifest) bool {
		return slices.Contains([]string{ownRuleKind, policyKind, bindingKind, crdKind}, m.kind())
	})
}

// isGiven reports whether the rules have this manifest.
func (c *checker) isGiven(m manifest) bool { return slices.ContainsFunc(c.given, m.isSame) }

// isLeftOut reports whether a file could have rules that were not read. A path can name a single
// file of a directory, and a folder takes only the CRDs from its directory crds.
func (c *checker) isLeftOut(file string, folders []*Folder) bool {
	isItsFolder := func(f *Folder) bool { return f.Dir == yamlfile.FolderOf(c.fsys, path.Dir(file)) }
	if !isYAML(file) || yamlfile.RoleOf(c.fsys, file) == yamlfile.Cases || slices.ContainsFunc(folders, isItsFolder) {
		return false
	}
	manifests, err := readManifests(c.fsys, file)
	return err != nil || slices.ContainsFunc(manifests, func(m manifest) bool { return !c.isGiven(m) })
}

// skipRuleKustomizations needs all manifests, because a kustomization can list those of another path.
func (c *checker) skipRuleKustomizations() {
	var read []string
	for _, m := range c.library.manifests {
		read = append(read, m.file)
	}
	for _, m := range slices.Concat(c.kustomizations, c.given) {
		if m.isKustomization() {
			c.skipKustomization(m, read)
		}
	}
}

func (c *checker) loadPath(pattern string) (folders []*Folder, unread []string, err error) {
	if !isDirectory(c.fsys, pattern) {
		f, err := c.loadFile(pattern)
		if err != nil {
			return nil, nil, err
		}
		return []*Folder{f}, nil, nil
	}
	dirs, unread, err := directories(c.fsys, pattern, hasNoRules)
	if err != nil {
		return nil, nil, fmt.Errorf("read the rules: %w", err)
	}
	for _, dir := range foldersOf(c.fsys, dirs) {
		c.notePassedOver(dir)
		if f, problem := LoadFolder(c.fsys, dir); problem == nil {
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
	if _, isRecursive := cutRecursion(pattern); !isRecursive {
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
func (c *checker) loadFile(file string) (*Folder, error) {
	manifests, err := readManifests(c.fsys, file)
	if err != nil {
		return nil, err
	}
	if len(manifests) == 0 || manifests[0].kind() == "" {
		return nil, fmt.Errorf("%w: the file has no manifest; for rule files, name their directory", ErrNoFolder)
	}
	f := &Folder{library: &library{manifests: manifests}}
	f.own, err = ownRules(f.library, c.fsys)
	return f, err
}

// notePassedOver names the files among the rules that are not read, but seem to be for Kubernetes.
func (c *checker) notePassedOver(dir string) {
	for _, file := range PassedOver(c.fsys, dir) {
		data, err := fs.ReadFile(c.fsys, file)
		switch {
		case yamlfile.IsKustomization(file):
			found, problem := parseManifests(file, data)
			c.kustomizations = append(c.kustomizations, found...)
			if err != nil || problem != nil {
				c.skipFile(needsKustomize, file)
			}
		case isYAML(file) && (err != nil || strings.Contains(yamlfile.Text(data), "apiVersion")):
			c.skipFile(needsValidFile, file)
		case !isDirectory(c.fsys, file):
			c.warn(Position{File: file}, "the file was skipped: it is not a rule or a manifest in YAML or JSON")
		}
	}
}

// addJudges compiles the built-in rules, those of the options, and those among the valid inputs.
func (c *checker) addJudges(folders []*Folder, subjects []*subject) {
	valid := slices.DeleteFunc(slices.Clone(subjects), func(s *subject) bool { return !s.reachesAdmission() })
	c.addNamespaces(valid)
	// Compiling the built-in rules takes most of the time of a small check.
	if slices.ContainsFunc(valid, func(s *subject) bool { return s.group() == v1alpha1.Group }) {
		if err := c.addBuiltInRules(); err != nil {
			c.problems("", err)
		}
	}
	for _, f := range folders {
		if err := c.addCatalogue(f); err != nil {
			c.problems(f.Dir, err)
		}
	}
	definitions := slices.Clone(c.given)
	valid = slices.DeleteFunc(valid, (*subject).isDeletion)
	for _, s := range valid {
		if !c.isGiven(s.manifest) {
			c.warnOfNoEffect(c.library, s.manifest)
			definitions = append(definitions, s.manifest)
		}
	}
	for _, m := range definitions {
		switch {
		case m.is(v1alpha1.GroupVersion.String(), ownRuleKind):
			if own, err := readOwnRule(c.library, c.fsys, m); err == nil { // Its folder or its own case reports the error.
				c.addOwnRule(own)
			}
		case m.group() != admissionv1.GroupName:
		case m.kind() == policyKind:
			if err := c.addPolicy(m, definitions, valid); err != nil {
				c.problems(m.file, err)
			}
		case c.library.lacksPolicy(m):
			c.skipAt(m.source().at("spec", "policyName"), needsPolicy, m.field("spec", "policyName").Value)
		case !strings.HasSuffix(m.kind(), "Binding"):
			c.noteSkip(needsAdmission, m.kind()+" "+m.name())
		}
	}
}

// addNamespaces prefers an input to a Namespace among the rules, because it will replace that.
func (c *checker) addNamespaces(valid []*subject) {
	objects, err := c.library.readByPolicy(c.given, nil)
	if err != nil {
		c.problems("", err)
	}
	for _, s := range valid {
		if s.is("v1", "Namespace") {
			objects = append(objects, s.judged())
		}
	}
	c.namespaces = map[string]map[string]any{}
	for _, object := range objects {
		_, name := identity(object, nil)
		c.namespaces[name] = object
	}
}
