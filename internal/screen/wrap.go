package screen

import (
	"io"
	"strings"
	"unicode/utf8"

	"golang.org/x/term"
)

// Wrap breaks a line between its words into rows of at most width letters. The later rows begin
// with indent. A word that is longer than a row, such as a name to copy, stays whole.
func Wrap(line, indent string, width int) []string {
	if utf8.RuneCountInString(line) <= width {
		return []string{line}
	}
	var rows []string
	row := line[:len(line)-len(strings.TrimLeft(line, " "))]
	for i, word := range strings.Fields(line) {
		switch {
		case i == 0:
			row += word
		case utf8.RuneCountInString(row+" "+word) <= width:
			row += " " + word
		default:
			rows, row = append(rows, row), indent+word
		}
	}
	return append(rows, row)
}

// Width returns the columns of the terminal that w writes to, or 0 if it is none.
func Width(w io.Writer) int {
	file := File(w)
	if file == nil {
		return 0
	}
	width, _, _ := term.GetSize(int(file.Fd())) // 0 for what is no terminal
	return max(width, 0)
}
