// Package yamlfile reads the files of a policy folder as people and their tools save them.
package yamlfile

import (
	"errors"
	"fmt"
	"io"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"

	"go.yaml.in/yaml/v3"

	"github.com/quorate/quorate/internal/base/plaintext"
)

// At is a problem with a node.
func At(file string, n *yaml.Node, format string, args ...any) *SourceError {
	return &SourceError{file, n.Line, n.Column, fmt.Sprintf(format, args...)}
}

// Text returns a file's text, with \n at the end of each line.
func Text(data []byte) string { return lineEnds.Replace(plaintext.Decode(data)) }

var lineEnds = strings.NewReplacer("\r\n", "\n", "\r", "\n")

// Documents returns those documents of a file in YAML or JSON that have content. Aliases and
// merge keys are resolved, so a node can have several parents. Each node has its place in the file.
func Documents(file string, data []byte) (all []*yaml.Node, _ *SourceError) {
	text := Text(data)
	lines := strings.Split(text, "\n")
	for i, line := range lines {
		if !utf8.ValidString(line) {
			return nil, atLine(file, lines, i+1, "the line is not valid UTF-8; save the file as UTF-8")
		}
		if !plaintext.IsPlain(line) {
			return nil, atLine(file, lines, i+1, "the line is UTF-16 or begins with a byte order mark; save the file as plain UTF-8")
		}
	}
	r := newResolver(file, len(text))
	for decoder := yaml.NewDecoder(strings.NewReader(text)); ; {
		var doc yaml.Node
		switch err := decoder.Decode(&doc); {
		case errors.Is(err, io.EOF):
			return all, nil
		case err != nil:
			if values, ok := jsonDocuments(text); ok {
				return values, nil
			}
			return nil, syntax(file, lines, err)
		}
		root, _ := r.resolve(doc.Content[0])
		if r.problem != nil {
			return nil, r.problem
		}
		if root.ShortTag() != "!!null" {
			all = append(all, root)
		}
	}
}

// First returns the first document, or an empty node for a file that has none or cannot be read.
func First(data []byte) *yaml.Node {
	if all, _ := Documents("", data); len(all) > 0 {
		return all[0]
	}
	return &yaml.Node{}
}

// Field returns the value of a mapping's field, or an empty node.
func Field(n *yaml.Node, name string) *yaml.Node {
	for i := 0; n.Kind == yaml.MappingNode && i < len(n.Content); i += 2 {
		if n.Content[i].Value == name {
			return n.Content[i+1]
		}
	}
	return &yaml.Node{}
}

// The YAML library gives a syntax error's line in its text alone, and none for the first line.
var syntaxLine = regexp.MustCompile(`^yaml: (?:line (\d+): )?`)

const unrendered = "the file is a Helm template; render it first, with helm template"

var templateAction = regexp.MustCompile(`^\s*(- +)?([\w./-]+: +)?\{\{`)

func syntax(file string, lines []string, err error) *SourceError {
	if i := slices.IndexFunc(lines, templateAction.MatchString); i >= 0 {
		return atLine(file, lines, i+1, unrendered)
	}
	text, line := err.Error(), 1
	if match := syntaxLine.FindStringSubmatch(text); match != nil {
		line, _ = strconv.Atoi(match[1])
		text = text[len(match[0]):]
	}
	return atLine(file, lines, max(line, 1), text)
}

// atLine is a problem where the text of a line begins.
func atLine(file string, lines []string, line int, problem string) *SourceError {
	column := 1
	if line <= len(lines) {
		column += len(lines[line-1]) - len(strings.TrimLeft(lines[line-1], " \t"))
	}
	return &SourceError{file, line, column, problem}
}
