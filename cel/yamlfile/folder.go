package yamlfile

import (
	"io/fs"
	"os"
	"path"
	"regexp"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"
)

// Endings are those of the files that are read, the usual one first.
var Endings = []string{".yaml", ".yml", ".json"}

// Role is what a file is to its folder.
type Role int

// The roles.
const (
	Other Role = iota
	Rule
	Cases
	Settings
	// Manifest is a file of Kubernetes objects.
	Manifest
)

// CasesSuffix ends the name of a file of cases, before its ending.
const CasesSuffix = "_test"

// CasesDir is a subdirectory for a folder's cases. kubectl apply -f DIR does not read it, and would refuse them.
const CasesDir = "tests"

// Stem is a file's name without its ending.
func Stem(file string) string { return strings.TrimSuffix(file, path.Ext(file)) }

// telling are fields that a file in a role has.
var telling = map[Role][]string{
	Rule:     {"expression", "layers", "binds"},
	Cases:    {"rule", "cases"},
	Settings: {"group", "crds", "controller", "equivalent", "manifests"},
}

// RoleOf tells what a file is. One that ends in .yaml is ours by its name, unless it is a manifest. Other tools keep
// their .yml and .json files in the same folders, so those have to look like ours too.
func RoleOf(fsys fs.FS, file string) Role {
	role, name := Rule, path.Base(file)
	switch {
	case !slices.Contains(Endings, strings.ToLower(path.Ext(name))), strings.HasPrefix(name, "._"): // macOS keeps attributes there
		return Other
	case strings.HasSuffix(Stem(name), CasesSuffix):
		role = Cases
	case IsKustomization(name):
		name = "" // Only a rule's fields make it ours.
	case isManifest(fsys, file):
		return Manifest
	case Stem(name) == "policy":
		role = Settings
	}
	if path.Ext(name) == Endings[0] {
		return role
	}
	// Who cannot read it here is told why when they read it in its role.
	if data, err := fs.ReadFile(fsys, file); err == nil && !hasAny(data, telling[role]) {
		return Other
	}
	return role
}

// IsKustomization reports whether a file has the name that Kustomize reads. It need not have a kind.
func IsKustomization(file string) bool { return Stem(path.Base(file)) == "kustomization" }

func isManifest(fsys fs.FS, file string) bool {
	data, err := fs.ReadFile(fsys, file)
	// Searching the text first saves parsing each rule file twice.
	if err != nil || !strings.Contains(Text(data), "apiVersion") {
		return false
	}
	first := First(data)
	if first.Kind == yaml.SequenceNode && len(first.Content) > 0 {
		first = first.Content[0]
	}
	return !Field(first, "kind").IsZero()
}

// hasAny reports whether a file has one of these fields, or seems to where it is broken.
func hasAny(data []byte, fields []string) bool {
	if root := First(data); !root.IsZero() {
		return slices.ContainsFunc(fields, func(name string) bool { return !Field(root, name).IsZero() })
	}
	return regexp.MustCompile(`\b(` + strings.Join(fields, "|") + `)\W?\s*:`).MatchString(Text(data))
}

// Find returns the file with a stem and a role. Without one it returns the usual name.
func Find(fsys fs.FS, stem string, role Role) (file string, found bool) {
	for _, ending := range Endings {
		if _, err := fs.Stat(fsys, stem+ending); err == nil && RoleOf(fsys, stem+ending) == role {
			return stem + ending, true
		}
	}
	return stem + Endings[0], false
}

// SettingsOf returns the name of a folder's settings, which need not be there.
func SettingsOf(fsys fs.FS, dir string) string {
	stem := path.Join(dir, "policy")
	file, found := Find(fsys, stem, Settings)
	// A ValidatingAdmissionPolicy is often saved as policy.yaml.
	for i := 1; !found && i < len(Endings) && isManifest(fsys, file); i++ {
		file = stem + Endings[i]
	}
	return file
}

// Dirs returns the directories that have a folder's files: its own, the subdirectories that its settings list under folders,
// and CasesDir if that has only cases.
func Dirs(fsys fs.FS, dir string) []string {
	data, _ := fs.ReadFile(fsys, SettingsOf(fsys, dir)) // Loading the settings reports why they cannot be read.
	dirs := []string{dir}
	for _, name := range Field(First(data), "folders").Content {
		dirs = append(dirs, path.Join(dir, name.Value))
	}
	if cases := path.Join(dir, CasesDir); !slices.Contains(dirs, cases) && hasOnlyCases(fsys, cases) {
		dirs = append(dirs, cases)
	}
	return dirs
}

// hasOnlyCases is false for a directory with rules or manifests, which is a folder of its own.
func hasOnlyCases(fsys fs.FS, dir string) (found bool) {
	entries, _ := fs.ReadDir(fsys, dir) // Most folders have no such directory.
	for _, entry := range entries {
		switch RoleOf(fsys, path.Join(dir, entry.Name())) {
		case Cases:
			found = true
		case Rule, Settings, Manifest:
			return false
		}
	}
	return found
}

// FolderOf returns the folder that a directory's files belong to: the parent if its settings list the directory, or else dir itself.
func FolderOf(fsys fs.FS, dir string) string {
	if listed, ok := Listed(fsys, dir); ok {
		return path.Dir(listed)
	}
	return dir
}

// Listed returns the entry for a directory in its parent's Dirs. For the working directory, that is ../NAME.
func Listed(fsys fs.FS, dir string) (listed string, ok bool) {
	self, _ := fs.Stat(fsys, dir) // Reading the directory reports why it is missing.
	for _, listed := range Dirs(fsys, path.Join(dir, ".."))[1:] {
		if info, _ := fs.Stat(fsys, listed); listed == path.Clean(dir) || os.SameFile(self, info) {
			return listed, true
		}
	}
	return "", false
}

// List returns the files of a folder by their roles, sorted within each of its Dirs.
func List(fsys fs.FS, folder string) (map[Role][]string, error) {
	files := map[Role][]string{}
	for _, dir := range Dirs(fsys, folder) {
		entries, err := fs.ReadDir(fsys, dir)
		if err != nil {
			return files, err
		}
		for _, entry := range entries {
			if entry.IsDir() {
				continue
			}
			file := path.Join(dir, entry.Name())
			role := RoleOf(fsys, file)
			if role == Settings && file != SettingsOf(fsys, folder) {
				role = Other
			}
			files[role] = append(files[role], file)
		}
	}
	return files, nil
}
