package terminal

import (
	"io"
	"regexp"
	"strings"
	"unicode/utf8"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/internal/base/screen"
)

var (
	// arguments matches one argument as shell.Command writes it.
	arguments = regexp.MustCompile(`(?:\\'|'[^']*'|[^ '])+`)
	// invocation matches the word in which a command with a flag begins.
	invocation = regexp.MustCompile(`[^ ]*\b(?:kubectl|quorate|talosctl|etcdctl)(?: [^ ]*[^ .,;])* -`)
)

// glue stands for a space at which no row may end. The screen never shows this character, so a sanitized text has none.
const glue = "\x00"

// Wrap breaks a step into rows of at most width characters. Its command, if it has one, gets rows of its own, which
// backslashes continue. No word is broken.
func Wrap(step v1alpha1.ProblemStep, width int) []string {
	if step.Command == "" {
		return wrapText(step.Text, width)
	}
	return append(wrapText(step.Text+":", width), wrapCommand(sanitize(step.Command), width)...)
}

// wrapText is for a text that may have a command but no parts, such as a message of an older manager, or the failure in a
// restore's marker. A plain line break would make a pasted command do something else, so none follows the command's start.
func wrapText(text string, width int) []string {
	text = sanitize(text)
	at := invocation.FindStringIndex(text)
	if at == nil || utf8.RuneCountInString(text) <= width {
		return screen.Wrap(text, "", width)
	}
	before, rest := strings.TrimSpace(text[:at[0]]), text[at[0]:]
	switch {
	case before == "":
		return []string{rest}
	case strings.HasSuffix(before, ":") && !strings.HasSuffix(rest, ".") && strings.Join(arguments.FindAllString(rest, -1), " ") == rest:
		return append(screen.Wrap(before, "", width), wrapCommand(rest, width)...)
	}
	return append(screen.Wrap(before, "", width), rest)
}

// wrapCommand indents a command, and breaks it between its arguments, but not between a flag and its value.
func wrapCommand(command string, width int) []string {
	const continuation = ` \`
	if utf8.RuneCountInString(indent+command) <= width {
		return []string{indent + command}
	}
	line, previous := indent, ""
	for i, arg := range arguments.FindAllString(command, -1) {
		if strings.HasPrefix(previous, "-") && arg[0] != '-' && len(previous+arg) < width*3/4 {
			line += glue
		} else if i > 0 {
			line += " "
		}
		line, previous = line+strings.ReplaceAll(arg, " ", glue), arg
	}
	rows := screen.Wrap(line, indent+indent, width-len(continuation))
	for i, row := range rows {
		if rows[i] = strings.ReplaceAll(row, glue, " "); i < len(rows)-1 {
			rows[i] += continuation
		}
	}
	return rows
}

// sanitize returns a text from an object as one line without control characters, so that it cannot pose as other rows or cells.
func sanitize(text string) string {
	var out strings.Builder
	_, _ = io.WriteString(screen.New(&out), screen.Line(text))
	return out.String()
}
