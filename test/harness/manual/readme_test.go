package manual

import (
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// refusalPattern captures the field, the message and the rule of a refusal that kubectl prints.
var refusalPattern = regexp.MustCompile(` is invalid: (\S+): Forbidden: (.* \(([a-z-]+)\))$`)

func readFile(t *testing.T, path string) string {
	t.Helper()
	text, err := os.ReadFile(filepath.Join(root, path))
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

// findRule returns the path of a built-in rule's file, without its ending.
func findRule(t *testing.T, id string) string {
	t.Helper()
	files, err := fs.Glob(os.DirFS(root), "cel/rules/*/"+id+".yaml")
	if len(files) != 1 {
		t.Fatalf("the rule %s has the files %q, want one (%v)", id, files, err)
	}
	return strings.TrimSuffix(files[0], ".yaml")
}

// readmeBlocks returns the README's code blocks in one language, of which there must be some.
func readmeBlocks(t *testing.T, language string) []Block {
	t.Helper()
	blocks := slices.DeleteFunc(readPages(t)["README.md"].Blocks, func(block Block) bool { return block.Language != language })
	if len(blocks) == 0 {
		t.Fatalf("README.md has no %s block", language)
	}
	return blocks
}

func TestREADMERefusalsAreThoseOfTheRulesCases(t *testing.T) {
	for _, block := range readmeBlocks(t, "console") {
		refusal := refusalPattern.FindStringSubmatch(strings.Join(strings.Fields(block.Text), " "))
		if refusal == nil {
			t.Errorf("this block does not end with a refusal, so no test checks its output:\n%s", block.Text)
			continue
		}
		field, message, rule := refusal[1], refusal[2], findRule(t, refusal[3])
		if !strings.Contains(readFile(t, rule+".yaml"), "\nfieldPath: ."+field+"\n") {
			t.Errorf("%s.yaml does not have the fieldPath .%s", rule, field)
		}
		if !strings.Contains(readFile(t, rule+"_test.yaml"), "message: '"+message+"'\n") {
			t.Errorf("no case in %s_test.yaml expects the message %q", rule, message)
		}
	}
}

// A YAML block names a file in its first line, and quotes some of that file's lines in order. It may add a comment to a line.
func TestREADMEQuotesItsFiles(t *testing.T) {
	for _, block := range readmeBlocks(t, "yaml") {
		heading, quoted, _ := strings.Cut(block.Text, "\n")
		path := strings.TrimPrefix(heading, "# ")
		remaining := strings.Split(readFile(t, path), "\n")
		for line := range strings.Lines(quoted) {
			line, _, _ = strings.Cut(strings.TrimSuffix(line, "\n"), "  # ")
			at := slices.Index(remaining, line)
			if at < 0 {
				t.Errorf("%s lacks this line, or has it earlier: %s", path, line)
			}
			remaining = remaining[at+1:]
		}
	}
}

// TestPageOnPolicies runs the commands of that page, and compares their output.
func TestREADMERunsARulesCasesAsThePageOnPolicies(t *testing.T) {
	readme, page := readPages(t)["README.md"], readPages(t)["docs/gate/rules.md"]
	for i, language := range []string{"sh", "text"} {
		shown, err := readme.Example("write-and-test-your-own-rule", language)
		if err != nil {
			t.Fatal(err)
		}
		if tested := page.Blocks[i].Text; !strings.HasSuffix(shown, tested) && !strings.HasSuffix(tested, shown) {
			t.Errorf("README.md has:\n%s\nbut %s has:\n%s", shown, page.Path, tested)
		}
	}
}
