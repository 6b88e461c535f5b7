package manifestcheck

import (
	"fmt"
	"io/fs"
	"path"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"

	"github.com/quorate/quorate/cel/suite"
	"github.com/quorate/quorate/cel/suite/manifestfile"
	"github.com/quorate/quorate/cel/yamlfile"
)

// ManifestFiles expands a file, a directory or DIR/... into files of manifests. It leaves out hidden
// files and test cases. unread has the subdirectories with such files that the path does not cover.
func ManifestFiles(fsys fs.FS, pattern string) (files, unread []string, _ error) {
	if !isDirectory(fsys, pattern) {
		return []string{pattern}, nil, nil // Reading the file reports what is wrong with it.
	}
	dirs, unread, err := directories(fsys, pattern, isDotted)
	if err != nil {
		return nil, nil, fmt.Errorf("list the manifests: %w", err)
	}
	for _, dir := range dirs {
		entries, err := fs.ReadDir(fsys, dir)
		if err != nil {
			return nil, nil, fmt.Errorf("list the manifests: %w", err)
		}
		for _, entry := range entries {
			file := path.Join(dir, entry.Name())
			if !entry.IsDir() && isYAML(file) && (!strings.HasSuffix(yamlfile.Stem(file), yamlfile.CasesSuffix) || suite.IsManifest(fsys, file)) {
				files = append(files, file)
			}
		}
	}
	return files, unread, nil
}

func isDotted(name string) bool { return strings.HasPrefix(name, ".") }

func isYAML(file string) bool {
	return slices.Contains(yamlfile.Endings, strings.ToLower(path.Ext(file))) && !isDotted(path.Base(file))
}

// isDirectory is also true for DIR/... .
func isDirectory(fsys fs.FS, pattern string) bool {
	root, isRecursive := suite.CutRecursion(pattern)
	info, err := fs.Stat(fsys, root)
	return isRecursive || err == nil && info.IsDir()
}

// directories expands DIR or DIR/... . It follows no link to a directory, which could form a cycle.
func directories(fsys fs.FS, pattern string, isIgnored func(name string) bool) (read, unread []string, _ error) {
	root, isRecursive := suite.CutRecursion(pattern)
	read = []string{root}
	for i := 0; i < len(read); i++ {
		entries, err := fs.ReadDir(fsys, read[i])
		if err != nil {
			return nil, nil, err
		}
		for _, entry := range entries {
			switch dir := path.Join(read[i], entry.Name()); {
			case isIgnored(entry.Name()) || entry.Type().IsRegular():
			case isRecursive && entry.IsDir():
				read = append(read, dir)
			case isDirectory(fsys, dir) && mayHaveFile(fsys, dir, isYAML):
				unread = append(unread, dir)
			}
		}
	}
	return read, unread, nil
}

func mayHaveFile(fsys fs.FS, dir string, matches func(file string) bool) (found bool) {
	_ = fs.WalkDir(fsys, dir, func(file string, _ fs.DirEntry, err error) error { // The function returns no error.
		if found = err != nil || matches(file); found {
			return fs.SkipAll
		}
		return nil
	})
	return found
}

// readInputs returns the manifests to check.
func (c *checker) readInputs(inputs []Input) (all []manifestfile.Manifest) {
	for _, in := range inputs {
		documents, problem := yamlfile.Documents(in.Name, in.Data)
		found := manifestfile.FlattenLists(in.Name, documents)
		switch {
		case problem != nil:
			c.Problems(in.Name, problem)
		case len(documents) == 0: // That is all that a pipe shows of a command that has failed.
			c.Problems(in.Name, &yamlfile.SourceError{File: in.Name, Problem: "the file has no manifest"})
		case len(found) == 0:
			c.Warn(manifestfile.Source{File: in.Name}.Position(documents[0]), "the list has no manifest")
		}
		c.refuseBareLists(in.Name, documents)
		for _, m := range found {
			if m.IsKustomization() {
				c.skipKustomization(m, namesOf(inputs))
				continue
			}
			if c.AllowDuplicateKeys {
				for _, key := range yamlfile.KeepLast(m.Node) {
					c.Warn(m.Source().Position(key), fmt.Sprintf("duplicate field %q; the last value is used", key.Value))
				}
			}
			all = append(all, m)
		}
	}
	return all
}

func namesOf(inputs []Input) (names []string) {
	for _, in := range inputs {
		names = append(names, in.Name)
	}
	return names
}

// refuseBareLists only warns unless the check is strict, because other tools apply such a list.
func (c *checker) refuseBareLists(file string, nodes []*yaml.Node) {
	const problem = "kubectl refuses a bare list of manifests; use separate documents, or the items of a List"
	for _, n := range nodes {
		switch m := (manifestfile.Manifest{File: file, Node: n}); {
		case n.Kind == yaml.SequenceNode && c.Strict:
			c.Problems(file, m.Errorf(nil, problem))
		case n.Kind == yaml.SequenceNode:
			c.Warn(m.Source().At(), problem)
		case strings.HasSuffix(m.Kind(), "List"):
			c.refuseBareLists(file, m.Field("items").Content)
		}
	}
}

// skipKustomization lets a strict check pass only if Kustomize would print the files that were read as they are.
func (c *checker) skipKustomization(m manifestfile.Manifest, read []string) {
	onlyLists := true
	for pair := range slices.Chunk(m.Node.Content, 2) {
		onlyLists = onlyLists && slices.Contains([]string{"apiVersion", "kind", "metadata", "resources"}, pair[0].Value)
	}
	for _, resource := range m.Values("resources") {
		resource = path.Join(path.Dir(m.File), resource)
		onlyLists = onlyLists && slices.ContainsFunc(read, func(file string) bool { return path.Clean(file) == resource || path.Dir(file) == resource })
	}
	if onlyLists {
		c.noteSkip(need{what: needsKustomize.what}, m.File)
	} else {
		c.skipAt(m.Source().At(), needsKustomize, m.File)
	}
}
