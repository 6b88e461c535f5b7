package suite

import (
	"errors"
	"fmt"
	"io/fs"
	"path"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"
	"k8s.io/apimachinery/pkg/runtime/schema"
	utiljson "k8s.io/apimachinery/pkg/util/json"
	kubeyaml "sigs.k8s.io/yaml"

	"github.com/quorate/quorate/cel/yamlfile"
)

// manifest is one Kubernetes object in a file.
type manifest struct {
	file string
	node *yaml.Node
}

func readManifests(fsys fs.FS, file string) ([]manifest, error) {
	data, err := fs.ReadFile(fsys, file)
	if err != nil {
		return nil, fmt.Errorf("read manifest: %w", err)
	}
	return parseManifests(file, data)
}

// parseManifests returns the documents of a file, with the items of each list in its place.
func parseManifests(file string, data []byte) ([]manifest, error) {
	documents, problem := yamlfile.Documents(file, data)
	if problem != nil {
		return nil, (*yamlfile.SourceError)(problem)
	}
	return flattenLists(file, documents), nil
}

func flattenLists(file string, nodes []*yaml.Node) (all []manifest) {
	for _, n := range nodes {
		switch m, items := (manifest{file, n}), yamlfile.Field(n, "items"); {
		case n.Kind == yaml.SequenceNode:
			all = append(all, flattenLists(file, n.Content)...)
		case strings.HasSuffix(m.kind(), "List") && (items.Kind == yaml.SequenceNode || items.Kind == yaml.ScalarNode && items.ShortTag() == "!!null"):
			all = append(all, flattenLists(file, items.Content)...)
		default:
			all = append(all, m)
		}
	}
	return all
}

func (m manifest) kind() string       { return m.field("kind").Value }
func (m manifest) apiVersion() string { return m.field("apiVersion").Value }
func (m manifest) name() string       { return m.text("metadata", "name") }
func (m manifest) source() source     { return source{file: m.file, own: m.node} }

func (m manifest) is(apiVersion, kind string) bool {
	return m.kind() == kind && m.apiVersion() == apiVersion
}

// isSame reports whether both are at one place of one file. Several paths can lead to a file.
func (m manifest) isSame(other manifest) bool {
	return other.node.Line == m.node.Line && other.node.Column == m.node.Column && path.Clean(other.file) == path.Clean(m.file)
}

func (m manifest) group() string {
	return schema.FromAPIVersionAndKind(m.apiVersion(), "").Group
}

// text returns the scalar at a path. It is empty for null.
func (m manifest) text(path ...string) string {
	if n := m.field(path...); n.ShortTag() != "!!null" {
		return n.Value
	}
	return ""
}

// values returns the items of a list of strings.
func (m manifest) values(path ...string) (all []string) {
	for _, item := range m.field(path...).Content {
		all = append(all, item.Value)
	}
	return all
}

// field returns the value at a path, or an empty node.
func (m manifest) field(path ...string) *yaml.Node {
	n := m.node
	for _, step := range path {
		if _, n = child(n, step); n == nil {
			return &yaml.Node{}
		}
	}
	return n
}

// errorf returns an error at the position of a field.
func (m manifest) errorf(path []string, format string, args ...any) error {
	return m.source().errorf(m.source().at(path...), format, args...)
}

// object decodes with kubectl's library, so that each value means what it does to kubectl.
func (m manifest) object() (object map[string]any, _ error) {
	if key := yamlfile.Twice(m.node); key != nil {
		return nil, (*yamlfile.SourceError)(yamlfile.At(m.file, key, "duplicate field %q; remove one", key.Value))
	}
	text, err := yaml.Marshal(writable(m.node))
	if err == nil {
		text, err = kubeyaml.YAMLToJSON(text)
	}
	if err == nil {
		err = utiljson.Unmarshal(text, &object)
	}
	if err != nil {
		return nil, m.errorf(nil, "the manifest cannot be read: %v", err)
	}
	return object, nil
}

// decode fills in a Go type, and refuses unknown fields.
func (m manifest) decode(into any) error {
	object, err := m.object()
	if err != nil {
		return err
	}
	return m.faultsOf(decodeTyped(object, into, fieldPath{}))
}

func (m manifest) faultsOf(faults []fault) error {
	var problems []error
	for _, f := range faults {
		problems = append(problems, m.errorf(f.path, "%s", f.problem))
	}
	return errors.Join(problems...)
}

// writable returns a copy that the library writes as it has read it. It would change some blocks of
// text, and write a bare key in a flow mapping as an empty string. The original keeps its styles,
// which positions depend on.
func writable(n *yaml.Node) *yaml.Node {
	out := *n
	if n.Style&(yaml.LiteralStyle|yaml.FoldedStyle) != 0 {
		out.Style = yaml.DoubleQuotedStyle
	}
	if n.Kind == yaml.ScalarNode && n.Value == "" && n.ShortTag() == "!!null" {
		out.Value = "null"
	}
	out.Content = nil
	for _, child := range n.Content {
		out.Content = append(out.Content, writable(child))
	}
	return &out
}

// describe adds its line to each fault that is not at the case's position.
func (m manifest) describe(faults []fault, reported Position) (texts []string) {
	for _, f := range faults {
		if at := m.source().at(f.path...); at.Line != reported.Line {
			f.problem += fmt.Sprintf(" (line %d)", at.Line)
		}
		if !slices.Contains(texts, f.problem) {
			texts = append(texts, f.problem)
		}
	}
	return texts
}

func (m manifest) isKustomization() bool {
	return m.group() == "kustomize.config.k8s.io" || yamlfile.IsKustomization(m.file) && m.apiVersion() == ""
}
