// Package manifestfile reads Kubernetes objects from YAML files, and gives each fault its position in the file.
package manifestfile

import (
	"errors"
	"fmt"
	"io/fs"
	"path"
	"slices"
	"strconv"
	"strings"

	"go.yaml.in/yaml/v3"
	"k8s.io/apimachinery/pkg/runtime/schema"
	utiljson "k8s.io/apimachinery/pkg/util/json"
	kubeyaml "sigs.k8s.io/yaml"

	"github.com/quorate/quorate/cel/yamlfile"
)

// Manifest is one Kubernetes object in a file.
type Manifest struct {
	File string
	Node *yaml.Node
}

func ReadManifests(fsys fs.FS, file string) ([]Manifest, error) {
	data, err := fs.ReadFile(fsys, file)
	if err != nil {
		return nil, fmt.Errorf("read manifest: %w", err)
	}
	return ParseManifests(file, data)
}

// ParseManifests returns the documents of a file, with the items of each list in its place.
func ParseManifests(file string, data []byte) ([]Manifest, error) {
	documents, problem := yamlfile.Documents(file, data)
	if problem != nil {
		return nil, problem
	}
	return FlattenLists(file, documents), nil
}

func FlattenLists(file string, nodes []*yaml.Node) (all []Manifest) {
	for _, n := range nodes {
		switch m, items := (Manifest{file, n}), yamlfile.Field(n, "items"); {
		case n.Kind == yaml.SequenceNode:
			all = append(all, FlattenLists(file, n.Content)...)
		case strings.HasSuffix(m.Kind(), "List") && (items.Kind == yaml.SequenceNode || items.Kind == yaml.ScalarNode && items.ShortTag() == "!!null"):
			all = append(all, FlattenLists(file, items.Content)...)
		default:
			all = append(all, m)
		}
	}
	return all
}

func (m Manifest) Kind() string       { return m.Field("kind").Value }
func (m Manifest) APIVersion() string { return m.Field("apiVersion").Value }
func (m Manifest) Name() string       { return m.Text("metadata", "name") }
func (m Manifest) Source() Source     { return Source{File: m.File, Own: m.Node} }

func (m Manifest) Is(apiVersion, kind string) bool {
	return m.Kind() == kind && m.APIVersion() == apiVersion
}

// Place identifies a manifest, although several paths can lead to its file.
func (m Manifest) Place() Position { return Position{path.Clean(m.File), m.Node.Line, m.Node.Column} }

// IsSame reports whether both are at one place of one file.
func (m Manifest) IsSame(other Manifest) bool { return m.Place() == other.Place() }

func (m Manifest) Group() string {
	return schema.FromAPIVersionAndKind(m.APIVersion(), "").Group
}

// Text returns the scalar at a path. It is empty for null.
func (m Manifest) Text(path ...string) string {
	if n := m.Field(path...); n.ShortTag() != "!!null" {
		return n.Value
	}
	return ""
}

// Values returns the items of a list of strings.
func (m Manifest) Values(path ...string) (all []string) {
	for _, item := range m.Field(path...).Content {
		all = append(all, item.Value)
	}
	return all
}

// Field returns the value at a path, or an empty node.
func (m Manifest) Field(path ...string) *yaml.Node {
	n := m.Node
	for _, step := range path {
		if _, n = Child(n, step); n == nil {
			return &yaml.Node{}
		}
	}
	return n
}

// Errorf returns an error at the position of a field.
func (m Manifest) Errorf(path []string, format string, args ...any) error {
	return m.Source().Errorf(m.Source().At(path...), format, args...)
}

// Object decodes a manifest so that each value means what it does to kubectl. kubectl's library decides for all but the plain values.
func (m Manifest) Object() (object map[string]any, _ error) {
	if key := yamlfile.Twice(m.Node); key != nil {
		return nil, yamlfile.At(m.File, key, "duplicate field %q; remove one", key.Value)
	}
	if value, ok := plainValue(m.Node); ok && m.Node.Kind == yaml.MappingNode {
		return value.(map[string]any), nil
	}
	text, err := yaml.Marshal(Writable(m.Node))
	if err == nil {
		text, err = kubeyaml.YAMLToJSON(text)
	}
	if err == nil {
		err = utiljson.Unmarshal(text, &object)
	}
	if err != nil {
		return nil, m.Errorf(nil, "the manifest cannot be read: %v", err)
	}
	return object, nil
}

// oldBooleans are strings in YAML 1.2, but kubectl reads YAML 1.1.
var oldBooleans = strings.Fields("y Y yes Yes YES n N no No NO on On ON off Off OFF")

// plainValue converts a node that has only strings, decimal integers, true, false and null, which all versions of YAML agree on.
// Writing it and reading it again would take most of the time of a check.
func plainValue(n *yaml.Node) (_ any, ok bool) {
	switch tag := n.ShortTag(); {
	case n.Style&yaml.TaggedStyle != 0:
	case n.Kind == yaml.MappingNode:
		fields := make(map[string]any, len(n.Content)/2)
		for pair := range slices.Chunk(n.Content, 2) {
			if fields[pair[0].Value], ok = plainValue(pair[1]); !ok || !isPlainString(pair[0]) {
				return nil, false
			}
		}
		return fields, true
	case n.Kind == yaml.SequenceNode:
		items := make([]any, len(n.Content))
		for i, item := range n.Content {
			if items[i], ok = plainValue(item); !ok {
				return nil, false
			}
		}
		return items, true
	case tag == "!!int":
		number, err := strconv.ParseInt(n.Value, 10, 64)
		return number, err == nil && strconv.FormatInt(number, 10) == n.Value
	case tag == "!!bool":
		return strings.EqualFold(n.Value, "true"), true
	case tag == "!!null":
		return nil, true
	}
	return n.Value, isPlainString(n)
}

func isPlainString(n *yaml.Node) bool {
	return n.ShortTag() == "!!str" && n.Style&yaml.TaggedStyle == 0 && (n.Style != 0 || !slices.Contains(oldBooleans, n.Value))
}

// Decode fills in a Go type, and refuses unknown fields.
func (m Manifest) Decode(into any) error {
	object, err := m.Object()
	if err != nil {
		return err
	}
	return m.FaultsOf(DecodeTyped(object, into, FieldPath{}))
}

func (m Manifest) FaultsOf(faults []Fault) error {
	var problems []error
	for _, f := range faults {
		problems = append(problems, m.Errorf(f.Path, "%s", f.Problem))
	}
	return errors.Join(problems...)
}

// Writable returns a copy that the library writes as it has read it. It would change some blocks of
// text, and write a bare key in a flow mapping as an empty string. The original keeps its styles,
// which positions depend on.
func Writable(n *yaml.Node) *yaml.Node {
	out := *n
	if n.Style&(yaml.LiteralStyle|yaml.FoldedStyle) != 0 {
		out.Style = yaml.DoubleQuotedStyle
	}
	if n.Kind == yaml.ScalarNode && n.Value == "" && n.ShortTag() == "!!null" {
		out.Value = "null"
	}
	out.Content = nil
	for _, child := range n.Content {
		out.Content = append(out.Content, Writable(child))
	}
	return &out
}

// Describe adds its line to each fault that is not at the case's position.
func (m Manifest) Describe(faults []Fault, reported Position) (texts []string) {
	isListed := map[string]bool{}
	for _, f := range faults {
		if at := m.Source().At(f.Path...); at.Line != reported.Line {
			f.Problem += fmt.Sprintf(" (line %d)", at.Line)
		}
		if !isListed[f.Problem] {
			texts, isListed[f.Problem] = append(texts, f.Problem), true
		}
	}
	return texts
}

func (m Manifest) IsKustomization() bool {
	return m.Group() == "kustomize.config.k8s.io" || yamlfile.IsKustomization(m.File) && m.APIVersion() == ""
}
