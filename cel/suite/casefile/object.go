package casefile

import (
	"errors"
	"fmt"
	"io/fs"
	"path"

	"github.com/quorate/quorate/cel"
	"github.com/quorate/quorate/cel/suite/manifestfile"
)

// objectFiles maps the fields of a case that hold an object to those that name its file.
var objectFiles = map[string]string{"old": "oldFile", "new": "newFile"}

// readObjectFiles puts the object of each file that a case or the defaults name below the fields
// that they spell out. It returns the files' manifests by those fields.
func readObjectFiles(fsys fs.FS, fields map[string]any, src manifestfile.Source) (files map[string]manifestfile.Manifest, err error) {
	files = map[string]manifestfile.Manifest{}
	for _, field := range []string{"old", "new"} {
		name := manifestfile.Text(fields[objectFiles[field]])
		if name == "" {
			continue
		}
		m, problem := readObjectFile(fsys, name, objectFiles[field], src)
		var object map[string]any
		if problem == nil {
			object, problem = m.Object()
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

func readObjectFile(fsys fs.FS, name, field string, src manifestfile.Source) (manifestfile.Manifest, error) {
	if !path.IsAbs(name) {
		name = path.Join(path.Dir(src.File), name)
	}
	data, err := fs.ReadFile(fsys, name)
	if err != nil {
		return manifestfile.Manifest{}, src.Errorf(src.At(field), "%s: %v", field, err)
	}
	found, err := manifestfile.ParseManifests(name, data)
	if err != nil {
		return manifestfile.Manifest{}, err
	}
	if len(found) != 1 {
		return manifestfile.Manifest{}, src.Errorf(src.At(field), "%s: %s must have one object, but has %d", field, name, len(found))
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
	c := &Case{Name: file, At: manifestfile.Position{File: file}, Old: before, New: after, User: DefaultUser, Source: manifestfile.Source{File: file}}
	c.IsOnlyObjects = true
	if after == nil {
		c.Operation = cel.Delete
	}
	c.Operation = operationOf(c)
	return c
}
