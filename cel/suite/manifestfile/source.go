package manifestfile

import (
	"errors"
	"fmt"
	"io/fs"
	"path"
	"regexp"
	"strconv"
	"strings"

	"go.yaml.in/yaml/v3"

	"github.com/quorate/quorate/cel/yamlfile"
)

// Source finds the place of a field in a case file: in the case itself, else in
// the file's defaults.
type Source struct {
	File           string
	Own, Defaulted *yaml.Node
	// Objects are the files that a case takes old and new from.
	Objects map[string]Manifest
}

// At gives the place of the deepest part of the path that the file spells out.
func (s Source) At(path ...string) Position {
	node, depth := Descend(s.Own, path)
	if other, deeper := Descend(s.Defaulted, path); deeper > depth {
		node = other
	}
	return s.Position(node)
}

func (s Source) Position(node *yaml.Node) Position {
	if node == nil {
		return Position{File: s.File}
	}
	return Position{File: s.File, Line: node.Line, Column: node.Column}
}

func (s Source) Errorf(at Position, format string, args ...any) error {
	return &yamlfile.SourceError{File: at.File, Line: at.Line, Column: at.Column, Problem: fmt.Sprintf(format, args...)}
}

// Descend follows the path as far as it goes. It gives the last key (or list
// item) that it found, and how many steps that took.
func Descend(node *yaml.Node, path []string) (*yaml.Node, int) {
	found := node
	for depth, step := range path {
		key, value := Child(node, step)
		if value == nil {
			return found, depth
		}
		found, node = key, value
	}
	return found, len(path)
}

func Child(node *yaml.Node, step string) (key, value *yaml.Node) {
	if node == nil {
		return nil, nil
	}
	switch node.Kind {
	case yaml.MappingNode:
		for i := 0; i+1 < len(node.Content); i += 2 {
			if node.Content[i].Value == step {
				return node.Content[i], node.Content[i+1]
			}
		}
	case yaml.SequenceNode:
		if i, err := strconv.Atoi(step); err == nil && i >= 0 && i < len(node.Content) {
			return node.Content[i], node.Content[i]
		}
	}
	return nil, nil
}

var pathStep = regexp.MustCompile(`\[[^]]*]|[^.[]+`)

// SplitPath turns spec.tags[1].name into its steps. A key in brackets can contain dots.
func SplitPath(path string) []string {
	steps := pathStep.FindAllString(path, -1)
	for i, step := range steps {
		steps[i] = strings.Trim(step, "[]")
	}
	return steps
}

var (
	leadingField  = regexp.MustCompile(`^[\w.]+(\[\d+][\w.]*)?`)
	namedVariable = regexp.MustCompile(`: variables\[(\d+)] `)
	namedRule     = regexp.MustCompile(`\brule ([a-z0-9-]+)`)
)

// Locate adds the line to a problem with a whole file or folder. Package cel works on rules that
// have no positions, but its errors begin with a field or name the rule.
func Locate(fsys fs.FS, at Position, problem string) Position {
	steps := SplitPath(leadingField.FindString(problem))
	if match := namedRule.FindStringSubmatch(problem); match != nil {
		for _, dir := range yamlfile.Dirs(fsys, at.File) {
			if file, ok := yamlfile.Find(fsys, path.Join(dir, match[1]), yamlfile.Rule); ok {
				at.File = file
			}
		}
		switch variable := namedVariable.FindStringSubmatch(problem); {
		case yamlfile.Stem(path.Base(at.File)) != match[1]:
		case strings.HasPrefix(problem, "inject "):
			steps = []string{"resource"}
		case variable != nil:
			steps = []string{"variables", variable[1], "expression"}
		case strings.Contains(problem, "messageExpression"):
			steps = []string{"messageExpression"}
		default:
			steps = []string{"expression"}
		}
	}
	data, _ := fs.ReadFile(fsys, at.File) // An unreadable file has no fields.
	if node, depth := Descend(yamlfile.First(data), steps); depth > 0 {
		return Source{File: at.File}.Position(node)
	}
	return at
}

// PositionOf gives an error's place, where it has one, and its text without it.
func PositionOf(err error, fallback Position) (Position, string) {
	var source *yamlfile.SourceError
	if !errors.As(err, &source) {
		return fallback, err.Error()
	}
	return Position{File: source.File, Line: source.Line, Column: source.Column}, source.Problem
}

// Position is a place in a file; Line and Column count from 1.
type Position struct {
	File   string `json:"file"`
	Line   int    `json:"line"`
	Column int    `json:"column"`
}

// String prints FILE:LINE:COLUMN, as far as it is known.
func (p Position) String() string {
	if p.Line == 0 {
		return p.File
	}
	return fmt.Sprintf("%s:%d:%d", p.File, p.Line, p.Column)
}

// InObject finds a field of the object before (old) or after (new, patch, old).
func (s Source) InObject(path []string, field string) Position {
	roots := []string{"old"}
	if field != "old" {
		roots = []string{"patch", "new", "old"}
	}
	for _, root := range roots {
		whole, file := append([]string{root}, path...), s.Objects[root]
		if _, depth := Descend(s.Own, whole); depth == len(whole) {
			return s.At(whole...)
		}
		if _, depth := Descend(file.Node, path); file.Node != nil && depth == len(path) {
			return file.Source().At(path...)
		}
		if _, depth := Descend(s.Defaulted, whole); depth == len(whole) {
			return s.At(whole...)
		}
	}
	return s.At(append([]string{roots[0]}, path...)...)
}

// Flatten lists the errors that were joined.
func Flatten(err error) []error {
	many, ok := err.(interface{ Unwrap() []error })
	if !ok {
		return []error{err}
	}
	var out []error
	for _, e := range many.Unwrap() {
		out = append(out, Flatten(e)...)
	}
	return out
}
