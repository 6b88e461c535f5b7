package suite

import (
	"fmt"
	"io/fs"
	"path"
	"slices"
	"strings"

	"github.com/quorate/quorate/cel"
	"github.com/quorate/quorate/cel/internal/yamlfile"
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
			if !entry.IsDir() && isYAML(file) && (!strings.HasSuffix(yamlfile.Stem(file), yamlfile.CasesSuffix) || isManifest(fsys, file)) {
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
	root, isRecursive := cutRecursion(pattern)
	info, err := fs.Stat(fsys, root)
	return isRecursive || err == nil && info.IsDir()
}

// directories expands DIR or DIR/... . It follows no link to a directory, which could form a cycle.
func directories(fsys fs.FS, pattern string, isIgnored func(name string) bool) (read, unread []string, _ error) {
	root, isRecursive := cutRecursion(pattern)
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
			case isDirectory(fsys, dir) && mayHaveYAML(fsys, dir):
				unread = append(unread, dir)
			}
		}
	}
	return read, unread, nil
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
func (c *checker) readInputs(inputs []Input) (all []manifest) {
	for _, in := range inputs {
		documents, problem := yamlfile.Documents(in.Name, in.Data)
		found := flattenLists(in.Name, documents)
		switch {
		case problem != nil:
			c.problems(in.Name, (*cel.SourceError)(problem))
		case len(documents) == 0: // That is all that a pipe shows of a command that has failed.
			c.problems(in.Name, &cel.SourceError{File: in.Name, Problem: "the file has no manifest"})
		case len(found) == 0:
			c.warn(source{file: in.Name}.position(documents[0]), "the list has no manifest")
		}
		for _, m := range found {
			if m.isKustomization() {
				c.skipKustomization(m, inputs)
				continue
			}
			if c.AllowDuplicateKeys {
				for _, key := range yamlfile.KeepLast(m.node) {
					c.warn(m.source().position(key), fmt.Sprintf("duplicate field %q; the last value is used", key.Value))
				}
			}
			all = append(all, m)
		}
	}
	return all
}

func (m manifest) isKustomization() bool {
	return m.group() == "kustomize.config.k8s.io" || yamlfile.IsKustomization(m.file) && m.apiVersion() == ""
}

// skipKustomization lets a strict check pass only if Kustomize would print the inputs as they are.
func (c *checker) skipKustomization(m manifest, inputs []Input) {
	onlyLists := true
	for pair := range slices.Chunk(m.node.Content, 2) {
		onlyLists = onlyLists && slices.Contains([]string{"apiVersion", "kind", "metadata", "resources"}, pair[0].Value)
	}
	for _, resource := range m.values("resources") {
		resource = path.Join(path.Dir(m.file), resource)
		onlyLists = onlyLists && slices.ContainsFunc(inputs, func(in Input) bool { return path.Clean(in.Name) == resource || path.Dir(in.Name) == resource })
	}
	if onlyLists {
		c.noteSkip(need{what: needsKustomize.what}, m.file)
	} else {
		c.skipAt(m.source().at(), needsKustomize, m.file)
	}
}
