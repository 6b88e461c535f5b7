package manifestcheck

import (
	"fmt"
	"io/fs"
	"os"
	"path"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"

	"github.com/quorate/quorate/cel/suite"
	"github.com/quorate/quorate/cel/suite/manifestfile"
	"github.com/quorate/quorate/cel/yamlfile"
)

// ManifestFiles expands a file, or a directory with all below it, into files of manifests. It leaves out hidden files and
// test cases. links has the links to other directories with such files.
func ManifestFiles(fsys fs.FS, pattern string) (files, links []string, _ error) {
	if !isDirectory(fsys, pattern) {
		return []string{pattern}, nil, nil // Reading the file reports what is wrong with it.
	}
	dirs, links, err := directories(fsys, pattern, isDotted)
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
	return files, links, nil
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

// directories expands DIR or DIR/... into DIR and all below it. It follows no link, which could lead anywhere, and returns
// those to other directories that may have manifests.
func directories(fsys fs.FS, pattern string, isIgnored func(name string) bool) (read, links []string, _ error) {
	root, _ := suite.CutRecursion(pattern)
	read = []string{root}
	var infos []fs.FileInfo
	for i := 0; i < len(read); i++ {
		entries, err := fs.ReadDir(fsys, read[i])
		if err != nil {
			return nil, nil, err
		}
		info, _ := fs.Stat(fsys, read[i]) // Without it, a link to this directory is reported.
		infos = append(infos, info)
		for _, entry := range entries {
			switch dir := path.Join(read[i], entry.Name()); {
			case isIgnored(entry.Name()) || entry.Type().IsRegular():
			case entry.IsDir():
				read = append(read, dir)
			case isDirectory(fsys, dir) && mayHaveYAML(fsys, dir):
				links = append(links, dir)
			}
		}
	}
	return read, slices.DeleteFunc(links, func(link string) bool {
		target, _ := fs.Stat(fsys, link)
		return slices.ContainsFunc(infos, func(info fs.FileInfo) bool { return os.SameFile(info, target) })
	}), nil
}

func mayHaveYAML(fsys fs.FS, dir string) (found bool) {
	_ = fs.WalkDir(fsys, dir, func(file string, _ fs.DirEntry, err error) error { // The function returns no error.
		if found = err != nil || isYAML(file); found {
			return fs.SkipAll
		}
		return nil
	})
	return found
}

// readInputs returns the manifests to check.
func (c *checker) readInputs(inputs []Input) (all []manifestfile.Manifest) {
	documentsOf := make([][]*yaml.Node, len(inputs))
	for i, in := range inputs {
		documents, problem := in.documents()
		found := manifestfile.FlattenLists(in.Name, documents)
		switch {
		case problem != nil:
			c.Problems(in.Name, problem)
		case len(documents) == 0: // That is all that a pipe shows of a command that has failed.
			c.Problems(in.Name, &yamlfile.SourceError{File: in.Name, Problem: "the file has no manifest"})
		case len(found) == 0:
			c.Warn(manifestfile.Source{File: in.Name}.Position(documents[0]), "the list has no manifest")
		}
		documentsOf[i] = documents
		for _, m := range found {
			if c.AllowDuplicateKeys && !m.IsKustomization() {
				for _, key := range yamlfile.KeepLast(m.Node) {
					c.Warn(m.Source().Position(key), fmt.Sprintf("duplicate field %q; the last value is used", key.Value))
				}
			}
			all = append(all, m)
		}
	}
	read := newTree(all)
	for i, in := range inputs {
		if !read.isPart[path.Clean(in.Name)] {
			c.refuseBareLists(in.Name, documentsOf[i])
		}
	}
	c.skipKustomizations(all, read, false)
	return slices.DeleteFunc(all, func(m manifestfile.Manifest) bool { return m.IsKustomization() || read.isForKustomize(m) })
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
