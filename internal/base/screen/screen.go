// Package screen shows text to people. Much of it was written by others: names, messages in
// a status, answers of servers. A terminal obeys control characters in it, which can hide
// text, put other text in its place, or write to the clipboard.
package screen

import (
	"bytes"
	"fmt"
	"io"
	"os"
	"strconv"
	"strings"
	"sync"
	"unicode"
	"unicode/utf8"

	"golang.org/x/term"
	"golang.org/x/text/runes"
	"golang.org/x/text/transform"
)

// Screen writes text with a sign in place of each character that a terminal would obey.
type Screen struct {
	mutex sync.Mutex
	text  *transform.Writer
	bare  io.Writer
	// heartbeat is nil unless Heartbeat was called.
	heartbeat *heartbeat
}

// New gives what shows text to whoever reads w.
func New(w io.Writer) *Screen {
	return &Screen{text: transform.NewWriter(w, runes.Map(visible)), bare: w}
}

func (s *Screen) Write(text []byte) (int, error) {
	s.mutex.Lock()
	defer s.mutex.Unlock()
	s.heartbeat.note(!bytes.HasSuffix(text, []byte("\n")))
	return s.text.Write(text)
}

// Bare is what is behind a screen, and w itself if it is none. It is for data in a format
// that is to stay exact, and for what the program draws on a terminal.
func Bare(w io.Writer) io.Writer {
	if s, is := w.(*Screen); is {
		s.heartbeat.clear()
		return s.bare
	}
	return w
}

// File is the file behind a screen, and nil if there is none.
func File(w io.Writer) *os.File {
	file, _ := Bare(w).(*os.File)
	return file
}

// pictures are the signs that Unicode has for the control characters of ASCII.
const pictures = 0x2400

// visible leaves lines and columns as they are. Beside the control characters it shows those
// that turn the direction of writing: by them a line reads as another one.
func visible(r rune) rune {
	switch {
	case r == '\n' || r == '\t':
		return r
	case r < ' ':
		return pictures + r
	case r == 0x7f:
		return '␡'
	case unicode.IsControl(r), unicode.Is(unicode.Bidi_Control, r), r == '\u2028', r == '\u2029':
		return unicode.ReplacementChar
	}
	return r
}

// JSON writes the same value with escapes in place of what a terminal would obey, and a YAML
// parser refuse. Encoders leave some of it as it is, and it is in strings alone.
func JSON(text []byte) []byte {
	var out bytes.Buffer
	for _, r := range string(text) {
		if visible(r) == r {
			out.WriteRune(r)
		} else {
			fmt.Fprintf(&out, `\u%04x`, r)
		}
	}
	return out.Bytes()
}

// Line makes one line of a text, for a cell of a table or a place within a sentence.
func Line(text string) string { return strings.Join(strings.Fields(text), " ") }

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

// Key returns a key or a value as it is if that is unambiguous, and otherwise quoted as in Go.
func Key(text string) string {
	isPlain := text != "" && text[0] != '"' && text == strings.TrimSpace(text) && !strings.Contains(text, "  ") && utf8.ValidString(text) &&
		!strings.ContainsFunc(text, func(r rune) bool { return !strconv.IsPrint(r) })
	if isPlain {
		return text
	}
	return strconv.Quote(text)
}
