package screen_test

import (
	"bytes"
	"fmt"
	"testing"

	"github.com/quorate/quorate/internal/base/screen"
)

func TestScreen(t *testing.T) {
	for _, tt := range []struct{ name, text, want string }{
		{"lines and columns", "a\tb\nc\n", "a\tb\nc\n"},
		{"other languages and signs", "Größe ▸ ✓ 日本", "Größe ▸ ✓ 日本"},
		{"a colour", "\x1b[31mred", "␛[31mred"},
		{"the clipboard", "\x1b]52;c;cm0gLXJm\a", "␛]52;c;cm0gLXJm␇"},
		{"a line written over", "refused\rallowed", "refused␍allowed"},
		{"letters taken back", "no\b\bok\x7f", "no␈␈ok␡"},
		{"a sequence of one character", "\u009b31mred", "�31mred"},
		{"a byte that is no text, which some terminals take for that one", "\x9b31mred", "�31mred"},
		{"writing from right to left", "a\u202eb\u2066c", "a�b�c"},
	} {
		var whole, bytewise bytes.Buffer
		fmt.Fprint(screen.New(&whole), tt.text)
		one := screen.New(&bytewise)
		for i := range len(tt.text) {
			if n, err := one.Write([]byte{tt.text[i]}); n != 1 || err != nil {
				t.Fatalf("%s: wrote %d bytes of 1: %v", tt.name, n, err)
			}
		}
		if whole.String() != tt.want || bytewise.String() != tt.want {
			t.Errorf("%s: %q, and byte by byte %q; want %q", tt.name, whole.String(), bytewise.String(), tt.want)
		}
	}
}

func TestBare(t *testing.T) {
	var out bytes.Buffer
	if s := screen.New(&out); screen.Bare(s) != &out || screen.Bare(&out) != &out || screen.File(s) != nil {
		t.Error("what is behind the screen is not what it was made of")
	}
}
