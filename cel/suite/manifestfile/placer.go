package manifestfile

import (
	"io/fs"
	"strings"

	"go.yaml.in/yaml/v3"

	"github.com/quorate/quorate/cel/yamlfile"
)

// Placer turns a place in a rule's expression into one in the rule's file.
type Placer struct {
	File string
	node *yaml.Node // the expression's value
	// lines are the file's, for a block; indent is that of the block's text.
	lines  []string
	indent int
}

// Placers returns the placer of the expression at a path in a rule, such as variables, 0, expression.
type Placers func(path ...string) *Placer

func PlacersOf(fsys fs.FS, file string) Placers {
	data, _ := fs.ReadFile(fsys, file) // without the file, positions are its first line
	root := yamlfile.First(data)
	return func(path ...string) *Placer {
		node := root
		for _, step := range path {
			_, node = Child(node, step)
		}
		return NewPlacerAt(fsys, file, node)
	}
}

// NewPlacerAt is for the expression that is the value of a node, which may be nil.
func NewPlacerAt(fsys fs.FS, file string, node *yaml.Node) *Placer {
	p := &Placer{File: file, node: node}
	if node == nil || !p.isBlock() {
		return p
	}
	data, err := fs.ReadFile(fsys, file)
	if err != nil {
		return p
	}
	lines := strings.Split(yamlfile.Text(data), "\n")
	p.lines = lines[min(p.node.Line, len(lines)):]
	for _, line := range p.lines {
		if text := strings.TrimLeft(line, " "); text != "" {
			p.indent = len(line) - len(text)
			break
		}
	}
	return p
}

func (p *Placer) isBlock() bool {
	return p.node.Style == yaml.LiteralStyle || p.node.Style == yaml.FoldedStyle
}

// Position takes line and column in the expression. It is exact for blocks and
// for text on one line.
func (p *Placer) Position(line, column int) Position {
	switch {
	case p.node == nil:
		return Position{File: p.File, Line: 1, Column: 1}
	case p.node.Style == yaml.FoldedStyle:
		line, column = p.unfold(line, column)
		fallthrough
	case p.isBlock():
		return Position{File: p.File, Line: p.node.Line + line, Column: p.indent + column}
	case p.node.Style == yaml.SingleQuotedStyle || p.node.Style == yaml.DoubleQuotedStyle:
		column++
	}
	return Position{File: p.File, Line: p.node.Line, Column: p.node.Column + column - 1}
}

// unfold finds the line of the file that holds a column of a folded block, whose
// lines were joined by one space each.
func (p *Placer) unfold(line, column int) (int, int) {
	if line > 1 { // an empty line or a deeper indent kept a line break
		return 0, p.node.Column - p.indent
	}
	for i, text := range p.lines {
		width := len([]rune(text)) - p.indent
		if column <= width {
			return i + 1, column
		}
		column -= width + 1
	}
	return 0, p.node.Column - p.indent
}
