package report

import (
	"regexp"
	"slices"
	"strings"

	"github.com/quorate/quorate/internal/base/screen"
)

// Normalize returns a message as one line without its final period.
func Normalize(text string) string { return strings.TrimSuffix(screen.Line(text), ".") }

// IndexClause returns where part occurs in text as whole clauses, or -1. It ignores case, because
// a message is capitalized only where it begins a sentence.
func IndexClause(text, part string) int {
	isBreak := func(i int) bool {
		return i >= 0 && i+1 < len(text) && text[i+1] == ' ' && strings.IndexByte(".:;", text[i]) >= 0
	}
	for start, end := 0, len(part); part != "" && end <= len(text); start, end = start+1, end+1 {
		if (start == 0 || isBreak(start-2)) && (end == len(text) || isBreak(end)) && strings.EqualFold(text[start:end], part) {
			return start
		}
	}
	return -1
}

var commandStart = regexp.MustCompile(`\b(kubectl|quorate|talosctl|etcdctl) [a-z-]`)

// MentionsCommand reports whether a text has a command, complete or not.
func MentionsCommand(text string) bool { return commandStart.MatchString(text) }

// Shown has the normalized messages that a reader has seen. Controllers repeat the sentences of one problem in several places.
type Shown []string

// maxRepeated is the length of the longest sentence, such as "Renew it", that is repeated after a new cause.
const maxRepeated = 60

// Add records a message, and returns it without the sentences that the reader has seen. A message with a new command stays
// whole, because any of its sentences may say when the command is unsafe.
func (s *Shown) Add(message string) string {
	kept := s.unseen(message)
	if MentionsCommand(kept) {
		kept = screen.Line(message)
	}
	*s = append(*s, Normalize(message))
	return kept
}

func (s *Shown) unseen(message string) string {
	var kept strings.Builder
	followsNew := false
	for _, sentence := range strings.SplitAfter(screen.Line(message), ". ") {
		normal := Normalize(sentence)
		isNew := !slices.ContainsFunc(*s, func(shown string) bool { return IndexClause(shown, normal) >= 0 })
		if isNew || followsNew && len(normal) <= maxRepeated {
			kept.WriteString(sentence)
		}
		followsNew = isNew
	}
	return strings.TrimSpace(kept.String())
}
