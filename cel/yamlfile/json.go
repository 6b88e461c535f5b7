package yamlfile

import (
	"encoding/json"
	"fmt"
	"strings"

	"go.yaml.in/yaml/v3"
)

// jsonDocuments reads a stream of JSON values. The YAML library refuses such a stream, and the
// escapes \/ and \ud83d\ude00.
func jsonDocuments(text string) (all []*yaml.Node, ok bool) {
	// Decoding the values first bounds their depth, and leaves the tokens without errors.
	count := 0
	for values := json.NewDecoder(strings.NewReader(text)); strings.TrimSpace(text[values.InputOffset():]) != ""; count++ {
		if values.Decode(new(json.RawMessage)) != nil {
			return nil, false
		}
	}
	r := &jsonReader{Decoder: json.NewDecoder(strings.NewReader(text)), text: text, line: 1, column: 1}
	r.UseNumber()
	for range count {
		if n := r.node(); n.ShortTag() != "!!null" {
			all = append(all, n)
		}
	}
	return all, true
}

// jsonReader turns valid JSON into nodes that have their place in the file.
type jsonReader struct {
	*json.Decoder
	text string
	// line and column are those of the byte at offset.
	offset, line, column int
}

func (r *jsonReader) node() *yaml.Node {
	start := len(r.text) - len(strings.TrimLeft(r.text[r.InputOffset():], " \t\n,:"))
	for _, letter := range r.text[r.offset:start] {
		if r.column++; letter == '\n' {
			r.line, r.column = r.line+1, 1
		}
	}
	r.offset = start
	n := &yaml.Node{Kind: yaml.ScalarNode, Line: r.line, Column: r.column}
	token, _ := r.Token()
	switch token := token.(type) {
	case json.Delim:
		n.Kind, n.Style = map[json.Delim]yaml.Kind{'{': yaml.MappingNode, '[': yaml.SequenceNode}[token], yaml.FlowStyle
		for r.More() {
			n.Content = append(n.Content, r.node())
		}
		_, _ = r.Token() // the closing bracket
	case string:
		n.Tag, n.Style, n.Value = "!!str", yaml.DoubleQuotedStyle, token
	case nil:
		n.Value = "null"
	default:
		n.Value = fmt.Sprint(token)
	}
	return n
}
