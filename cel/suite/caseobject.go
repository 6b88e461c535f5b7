package suite

import (
	"errors"
	"io/fs"
	"path"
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
