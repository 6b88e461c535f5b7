package suite

import (
	"errors"
	"fmt"
	"io/fs"
	"path"

	"github.com/quorate/quorate/cel"
)

// objectFiles maps the fields of a case that hold an object to those that name its file.
var objectFiles = map[string]string{"old": "oldFile", "new": "newFile"}

// readObjectFiles puts the object of each file that a case or the defaults name below the fields
// that they spell out. It returns the files' manifests by those fields.
func readObjectFiles(fsys fs.FS, fields map[string]any, src source) (files map[string]manifest, err error) {
	files = map[string]manifest{}
	for _, field := range []string{"old", "new"} {
		name := text(fields[objectFiles[field]])
		if name == "" {
			continue
		}
		m, problem := readObjectFile(fsys, name, objectFiles[field], src)
		var object map[string]any
		if problem == nil {
			object, problem = m.object()
		}
		if problem != nil {
			err = errors.Join(err, problem)
			object = map[string]any{}
		}
		spelt, _ := fields[field].(map[string]any)
		files[field], fields[field] = m, mergePatch(object, spelt)
	}
	return files, err
}

func readObjectFile(fsys fs.FS, name, field string, src source) (manifest, error) {
	if !path.IsAbs(name) {
		name = path.Join(path.Dir(src.file), name)
	}
	data, err := fs.ReadFile(fsys, name)
	if err != nil {
		return manifest{}, src.errorf(src.at(field), "%s: %v", field, err)
	}
	found, err := parseManifests(name, data)
	if err != nil {
		return manifest{}, err
	}
	if len(found) != 1 {
		return manifest{}, src.errorf(src.at(field), "%s: %s must have one object, but has %d", field, name, len(found))
	}
	return found[0], nil
}

// Errors of Explain.
var (
	ErrNoRule = errors.New("no such rule")
	ErrNoCase = errors.New("no such case")
)

// Case finds a case by its name.
func (f *File) Case(name string) (*Case, error) {
	for _, c := range f.Cases {
		if c.Name == name {
			return c, nil
		}
	}
	return nil, fmt.Errorf("%w: %q in %s", ErrNoCase, name, f.Path)
}

// ObjectsCase makes a case of two objects, as from files; file is named in
// errors. Without a new object it is a deletion, without an old one a creation.
func ObjectsCase(file string, before, after map[string]any) *Case {
	c := &Case{Name: file, At: Position{File: file}, Old: before, New: after, User: DefaultUser, source: source{file: file}}
	c.isOnlyObjects = true
	if after == nil {
		c.Operation = cel.Delete
	}
	c.Operation = operationOf(c)
	return c
}
