package suite

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"github.com/quorate/quorate/cel"
	"github.com/quorate/quorate/cel/suite/manifestfile"
	"github.com/quorate/quorate/cel/yamlfile"
)

// HostFS reads files of this machine by relative or absolute path, slashes
// between the parts. Unlike os.DirFS it follows "..", since a policy.yaml names
// its CRDs that way.
type HostFS struct{}

// Open opens the file for reading.
func (HostFS) Open(name string) (fs.File, error) { return os.Open(filepath.FromSlash(name)) }

// Target is a rule folder that was asked for; Files is nil for all of it.
type Target struct {
	Dir   string
	Files []string
}

// ErrNoFolder says that a path leads to no rules.
var ErrNoFolder = errors.New("no rules found")

// Find expands paths as Go does: a folder, a case file or rule file, or DIR/... for
// the folders with cases below it. Without a path it searches "./...". Below
// "..." folders named testdata or beginning with a dot or underscore are left out.
func Find(fsys fs.FS, paths []string) ([]Target, error) {
	if len(paths) == 0 {
		paths = []string{"./..."}
	}
	found := map[string]*Target{}
	for _, p := range paths {
		if err := find(fsys, filepath.ToSlash(p), found); err != nil {
			return nil, err
		}
	}
	var targets []Target
	for _, t := range found {
		slices.Sort(t.Files)
		targets = append(targets, Target{t.Dir, slices.Compact(t.Files)})
	}
	slices.SortFunc(targets, func(a, b Target) int { return strings.Compare(a.Dir, b.Dir) })
	return targets, nil
}

func find(fsys fs.FS, p string, found map[string]*Target) error {
	if root, ok := CutRecursion(p); ok {
		return findBelow(fsys, root, p, found)
	}
	p = path.Clean(p)
	info, err := fs.Stat(fsys, p)
	if err != nil {
		return fmt.Errorf("find rules: %w", err)
	}
	if info.IsDir() {
		return addDirectory(fsys, p, found)
	}
	return addFile(fsys, p, found)
}

// addDirectory adds a whole folder, or the cases in one of the subdirectories that a folder lists.
// It also adds the case files that the subdirectory's rules should have, so that a missing one is reported.
func addDirectory(fsys fs.FS, dir string, found map[string]*Target) error {
	if yamlfile.FolderOf(fsys, dir) == dir {
		found[dir] = &Target{Dir: dir}
		return nil
	}
	files, err := yamlfile.List(fsys, dir)
	for _, file := range files[yamlfile.Cases] {
		addCases(fsys, file, found)
	}
	for _, file := range slices.Concat(files[yamlfile.Rule], files[yamlfile.Manifest]) {
		addCases(fsys, caseFileOf(fsys, file), found)
	}
	return err
}

// CutRecursion returns the clean path without a final /..., and whether it had one.
func CutRecursion(p string) (root string, isRecursive bool) {
	if root, ok := strings.CutSuffix(p, "..."); ok && (root == "" || strings.HasSuffix(root, "/")) {
		return path.Clean(root), true
	}
	return path.Clean(p), false
}

func addFile(fsys fs.FS, p string, found map[string]*Target) error {
	switch yamlfile.RoleOf(fsys, p) {
	case yamlfile.Other, yamlfile.Settings:
		return fmt.Errorf("%w: %s is neither a case file nor a rule file", ErrNoFolder, p)
	case yamlfile.Rule, yamlfile.Manifest:
		p = caseFileOf(fsys, p)
	}
	if _, err := fs.Stat(fsys, p); err != nil {
		return fmt.Errorf("find the rule's test cases: %w", err)
	}
	addCases(fsys, p, found)
	return nil
}

func addCases(fsys fs.FS, file string, found map[string]*Target) {
	dir := path.Dir(file)
	if listed, ok := yamlfile.Listed(fsys, dir); ok {
		dir, file = path.Dir(listed), path.Join(listed, path.Base(file))
	}
	switch t, ok := found[dir]; {
	case !ok:
		found[dir] = &Target{Dir: dir, Files: []string{file}}
	case t.Files != nil: // nil already means the whole folder
		t.Files = append(t.Files, file)
	}
}

func findBelow(fsys fs.FS, root, pattern string, found map[string]*Target) error {
	var dirs []string
	err := fs.WalkDir(fsys, root, func(p string, d fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case d.IsDir() && p != root && hidden(d.Name()):
			return fs.SkipDir
		case !d.IsDir() && !slices.Contains(dirs, path.Dir(p)) && marksFolder(fsys, p):
			dirs = append(dirs, path.Dir(p))
			if path.Base(path.Dir(p)) == yamlfile.CasesDir && path.Dir(p) != root { // A rule without cases must be reported too.
				return addDirectory(fsys, yamlfile.FolderOf(fsys, path.Dir(p)), found)
			}
			return addDirectory(fsys, path.Dir(p), found)
		}
		return nil
	})
	if err != nil {
		return fmt.Errorf("search %s: %w", pattern, err)
	}
	if len(dirs) == 0 {
		return fmt.Errorf("%w: %s has no %s and no *%s next to a rule file", ErrNoFolder, pattern, cel.PolicyFile, caseSuffix)
	}
	return nil
}

func hidden(name string) bool {
	return name == "testdata" || strings.HasPrefix(name, ".") || strings.HasPrefix(name, "_")
}

// marksFolder tells policy.yaml, and a case file beside its rule, from files of
// other tools that are called alike.
func marksFolder(fsys fs.FS, p string) bool {
	if yamlfile.Stem(path.Base(p)) == yamlfile.Stem(cel.PolicyFile) {
		return yamlfile.RoleOf(fsys, p) == yamlfile.Settings && !IsManifest(fsys, p)
	}
	rule, ok := strings.CutSuffix(yamlfile.Stem(p), yamlfile.CasesSuffix)
	if !ok || yamlfile.RoleOf(fsys, p) != yamlfile.Cases {
		return false
	}
	if dir := path.Dir(p); path.Base(dir) == yamlfile.CasesDir && yamlfile.FolderOf(fsys, dir) != dir {
		rule = path.Join(path.Dir(dir), path.Base(rule))
	}
	_, found := yamlfile.Find(fsys, rule, yamlfile.Rule)
	return found || testsManifest(fsys, p, rule)
}

// testsManifest reports whether a case file is for a CRD, a policy or an AdmissionRule.
func testsManifest(fsys fs.FS, p, stem string) bool {
	data, _ := fs.ReadFile(fsys, p) // an unreadable file has no fields
	root := yamlfile.First(data)
	has := func(field string) bool { return !yamlfile.Field(root, field).IsZero() }
	_, beside := yamlfile.Find(fsys, stem, yamlfile.Manifest)
	return has("cases") && (beside || has("crd") || has("policy"))
}

func IsManifest(fsys fs.FS, p string) bool {
	data, err := fs.ReadFile(fsys, p)
	if err != nil {
		return false // reading it again says why
	}
	_, kind := manifestfile.Child(yamlfile.First(data), "kind")
	return kind != nil
}
