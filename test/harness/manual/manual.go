// Package manual parses the project's Markdown pages for the tests that check them.
package manual

import (
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"strings"

	"github.com/yuin/goldmark"
	"github.com/yuin/goldmark/ast"
	"github.com/yuin/goldmark/extension"
	"github.com/yuin/goldmark/text"
)

// Page is one Markdown file.
type Page struct {
	// Path is relative to the repository's root.
	Path string
	// Blocks are the code blocks in order.
	Blocks []Block
	// Links are the destinations of links and images, as written.
	Links []string
	// Anchors are the fragments that GitHub gives to the headings.
	Anchors map[string]bool
}

// Block is a code block. An indented block has no language.
type Block struct {
	Language, Text string
	// Section is the anchor of the last heading before the block.
	Section string
}

// Commands returns the lines of the sh blocks under the heading that has this anchor.
func (p *Page) Commands(section string) (lines []string) {
	for _, block := range p.Blocks {
		if block.Language == "sh" && block.Section == section {
			lines = append(lines, strings.Split(strings.TrimSpace(block.Text), "\n")...)
		}
	}
	return lines
}

// Example returns the blocks of one language under a heading, after replacing pairs of old and new text. It fails if the page no
// longer has such a block, or an old text.
func (p *Page) Example(section, language string, changes ...string) (code string, _ error) {
	for _, block := range p.Blocks {
		if block.Language == language && block.Section == section {
			code += block.Text
		}
	}
	if code == "" {
		return "", fmt.Errorf("%s#%s has no %s block", p.Path, section, language)
	}
	for i := 0; i < len(changes); i += 2 {
		if !strings.Contains(code, changes[i]) {
			return "", fmt.Errorf("the example in %s#%s lacks %q", p.Path, section, changes[i])
		}
	}
	return strings.NewReplacer(changes...).Replace(code), nil
}

// ReadAll reads the pages under docs, and those at the top of the repository and of test.
func ReadAll(root string) ([]Page, error) {
	paths := []string{"README.md", "CHANGELOG.md", "CONTRIBUTING.md", "SECURITY.md", "test/README.md"}
	err := fs.WalkDir(os.DirFS(root), "docs", func(path string, _ fs.DirEntry, err error) error {
		if strings.HasSuffix(path, ".md") {
			paths = append(paths, path)
		}
		return err
	})
	if err != nil {
		return nil, err
	}
	pages := make([]Page, len(paths))
	for i, path := range paths {
		if pages[i], err = Read(root, path); err != nil {
			return nil, err
		}
	}
	return pages, nil
}

// Read reads one page.
func Read(root, path string) (Page, error) {
	source, err := os.ReadFile(filepath.Join(root, path))
	if err != nil {
		return Page{}, err
	}
	page := Page{Path: path, Anchors: map[string]bool{}}
	document := goldmark.New(goldmark.WithExtensions(extension.Table)).Parser().Parse(text.NewReader(source))
	var section string
	err = ast.Walk(document, func(node ast.Node, entering bool) (ast.WalkStatus, error) {
		if !entering {
			return ast.WalkContinue, nil
		}
		switch n := node.(type) {
		case *ast.Heading:
			section = page.addAnchor(string(n.Lines().Value(source)))
		case *ast.Link:
			page.Links = append(page.Links, string(n.Destination))
		case *ast.Image:
			page.Links = append(page.Links, string(n.Destination))
		case *ast.FencedCodeBlock:
			page.Blocks = append(page.Blocks, Block{string(n.Language(source)), string(n.Lines().Value(source)), section})
		case *ast.CodeBlock:
			page.Blocks = append(page.Blocks, Block{Text: string(n.Lines().Value(source)), Section: section})
		}
		return ast.WalkContinue, nil
	})
	return page, err
}

var notInAnchor = regexp.MustCompile(`[^\pL\pN_ -]`)

func anchorOf(heading string) string {
	return strings.ReplaceAll(notInAnchor.ReplaceAllString(strings.ToLower(heading), ""), " ", "-")
}

func (p *Page) addAnchor(heading string) string {
	base := anchorOf(heading)
	anchor := base
	for n := 1; p.Anchors[anchor]; n++ {
		anchor = fmt.Sprintf("%s-%d", base, n)
	}
	p.Anchors[anchor] = true
	return anchor
}
