package terminal

import (
	"io"
	"regexp"
	"strings"
	"unicode/utf8"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/internal/base/screen"
)

// argument matches one argument as shell.Command writes it. A plain argument does not end with the punctuation of its sentence.
const argument = `(?:[\w@%+=:,./-]*[\w@%+=/-]|'[^']*'(?:\\''[^']*')*|&&)`

var (
	// arguments splits a command whose end is known, so an argument keeps the punctuation at its end.
	arguments = regexp.MustCompile(`(?:\\'|'[^']*'|[^ '])+`)
	// clause matches from the name of a program to the end of its clause, with the brackets or quotes around it and the punctuation after it.
	clause = regexp.MustCompile("(?:^| )([(\"`]?)((?:kubectl|quorate|talosctl|etcdctl)(?: " + argument + ")+)([)\"`]?)[.,;]?")
	// prose matches the words with which a sentence goes on after a command that nothing delimits.
	prose = regexp.MustCompile(` (and|or|to|if|for|with|then|before|after|again|instead|shows|lists|names|on|in|as|is)( |$)`)
)

// glue stands for a space at which no row may end. The screen never shows this character, so a sanitized text has none.
const glue = "\x00"

// Wrap breaks a text into rows of at most width characters. Its command, if it has one, gets rows of its own, which
// backslashes continue. No word is broken.
func Wrap(step v1alpha1.ProblemStep, width int) []string {
	if step.Command == "" {
		return screen.Wrap(sanitize(step.Text), "", width)
	}
	return append(screen.Wrap(sanitize(step.Text+":"), "", width), wrapCommand(sanitize(step.Command), width)...)
}

// wrapStep is Wrap for a step whose text may be from a status.
func wrapStep(step v1alpha1.ProblemStep, width int) []string {
	if step.Command == "" {
		return WrapMessage(step.Text, width)
	}
	return Wrap(step, width)
}

// WrapMessage is Wrap for a text from a status that does not say what its commands are, such as any message of an older manager.
// A line break would make a pasted command do something else, so it finds them. A complete command gets rows of its own, and
// any other stays on one row of its sentence.
func WrapMessage(message string, width int) []string {
	rows, _ := wrapMessage(message, width)
	return rows
}

// wrapMessage also reports whether the message has a complete command.
func wrapMessage(message string, width int) (rows []string, hasCommand bool) {
	var text string
	flush := func() {
		if text = strings.TrimSpace(text); text != "" {
			for _, row := range screen.Wrap(text, "", width) {
				rows = append(rows, strings.ReplaceAll(row, glue, " "))
			}
		}
		text = ""
	}
	for rest := sanitize(message); rest != ""; {
		at := clause.FindStringSubmatchIndex(rest)
		if at == nil {
			text += rest
			break
		}
		before, command, after := rest[:at[0]], rest[at[4]:at[5]], rest[at[1]:]
		isOpened, isClosed := at[2] < at[3], at[6] < at[7]
		isDelimited := isOpened == isClosed && (after == "" || after[0] == ' ' && at[5] < at[1])
		// A command with a namespace or a node was written for this cluster. Any other may only be mentioned.
		isMeant := isOpened || strings.HasSuffix(before, ":") || strings.Contains(command, " -n ")
		if end := proseAfter(command); end < len(command) || !isDelimited || !isMeant {
			text += rest[:at[4]] + strings.ReplaceAll(command[:end], " ", glue)
			rest = rest[at[4]+end:]
			continue
		}
		if text += strings.TrimSuffix(before, ":"); text != "" {
			text += ":"
		}
		flush()
		rows, hasCommand, rest = append(rows, wrapCommand(command, width)...), true, after
	}
	flush()
	return rows, hasCommand
}

// proseAfter returns where a command ends and its sentence goes on. The search begins after the namespace and the last quoted
// argument, because a name may be any word.
func proseAfter(command string) int {
	start := max(0, strings.LastIndex(command, "'"))
	if i := strings.Index(command, " -n "); i >= 0 {
		start = max(start, i+len(" -n "))
	}
	if at := prose.FindStringIndex(command[start:]); at != nil {
		return start + at[0]
	}
	return len(command)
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
