package main

import (
	"errors"
	"os/exec"
	"regexp"
	"strings"
	"testing"
)

// releasedManual is the commit of release 0.7, whose manual must keep working.
const releasedManual = "f23834e8"

var (
	// commandLine captures the arguments of a quorate command, up to the shell's next operator or comment.
	commandLine = regexp.MustCompile(`(?:^ *|\$ |\| |/bin/|\.example\.com |=\w+ )quorate ([a-z].*?)(?: +(?:[|>#]|2>|&&).*)?$`)
	// shellWord matches an argument, which may have spaces between double quotes.
	shellWord = regexp.MustCompile(`"[^"]*"|\S+`)
)

// releasedCodeLines returns the lines of the code blocks in the released manual's user pages, with continued lines joined.
func releasedCodeLines(t *testing.T) (lines []string) {
	t.Helper()
	grep := exec.CommandContext(t.Context(), "git", "grep", "-hI", "", releasedManual, "--", "README.md", "docs", ":!docs/development")
	grep.Dir = "../.."
	pages, err := grep.Output()
	if err != nil {
		t.Skipf("NOT TESTED: the manual of %s, which this clone does not have; git fetch --unshallow brings it: %v", releasedManual, err)
	}
	isOpen, isProse := false, false
	for line := range strings.SplitSeq(strings.ReplaceAll(string(pages), "\\\n", ""), "\n") {
		if language, isFence := strings.CutPrefix(strings.TrimSpace(line), "```"); isFence {
			isOpen, isProse = !isOpen, language == "text"
		} else if isOpen && !isProse {
			lines = append(lines, line)
		}
	}
	return lines
}

// parseCommandLine checks a command line as cobra does before it runs the command.
func parseCommandLine(args []string) error {
	command, rest, err := newRootCommand().Find(args)
	if err != nil {
		return err
	}
	if err := command.ParseFlags(rest); err != nil {
		return err
	}
	return errors.Join(command.ValidateArgs(command.Flags().Args()), command.ValidateRequiredFlags(), command.ValidateFlagGroups())
}

func TestCommandLinesOfTheReleasedManualParse(t *testing.T) {
	count := 0
	for _, line := range releasedCodeLines(t) {
		found := commandLine.FindStringSubmatch(line)
		if found == nil || strings.Contains(line, "[flags]") { // A synopsis is not an example.
			continue
		}
		count++
		args := shellWord.FindAllString(strings.ReplaceAll(found[1], "%%", "%"), -1) // A systemd unit doubles the percent sign.
		for i := range args {
			args[i] = strings.Trim(args[i], `"`)
		}
		if err := parseCommandLine(args); err != nil {
			t.Errorf("quorate %s: %v", found[1], err)
		}
	}
	if want := 194; count != want {
		t.Errorf("found %d command lines, want %d", count, want)
	}
}
