package manual

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func wordsBefore(t *testing.T, text, end string) int {
	t.Helper()
	before, _, found := strings.Cut(text, end)
	if !found {
		t.Errorf("the text lacks %q", end)
	}
	return len(strings.Fields(before))
}

// The reader starts at the top of the README, reads the emergency page's introduction, and follows its link to a section.
func TestEmergencyCommandsAreWithinReach(t *testing.T) {
	const path, maxWords = "docs/emergency.md", 250
	readme, err := os.ReadFile(filepath.Join(root, "README.md"))
	if err != nil {
		t.Fatal(err)
	}
	page, err := os.ReadFile(filepath.Join(root, path))
	if err != nil {
		t.Fatal(err)
	}
	introduction, _, _ := strings.Cut(string(page), "\n## ")
	common, sections := wordsBefore(t, string(readme), "("+path+")")+len(strings.Fields(introduction)), map[string]string{}
	for _, section := range strings.Split(string(page), "\n### ")[1:] { // A second-level heading names a kind of etcd.
		heading, body, _ := strings.Cut(section, "\n")
		sections[anchorOf(heading)], _, _ = strings.Cut(body, "\n## ")
	}
	for anchor, command := range map[string]string{
		"keys-were-deleted":          "quorate restore keys ",
		"the-quorum-is-lost":         "quorate restore etcd orders --recover-quorum ",
		"the-database-is-full":       "kubectl patch etcd ",
		"backups-fail":               "quorate backup now ",
		"talos-must-go-back-in-time": "quorate restore talos -n factory --time ",
	} {
		t.Run(anchor, func(t *testing.T) {
			if !strings.Contains(introduction, "(#"+anchor+")") {
				t.Error("the introduction has no link to the section")
			}
			words := common + len(strings.Split(anchor, "-")) + wordsBefore(t, sections[anchor], "\n"+command)
			if t.Logf("%d words precede the command", words); words > maxWords {
				t.Errorf("want at most %d", maxWords)
			}
		})
	}
}
