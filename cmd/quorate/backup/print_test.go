package backup

import (
	"bytes"
	"encoding/base64"
	"math/rand/v2"
	"strings"
	"testing"
	"unicode"

	"github.com/quorate/quorate/internal/base/screen"
)

// The output is buffered, so a character may reach the screen in two writes.
func TestLongTextPassesTheScreen(t *testing.T) {
	var out bytes.Buffer
	value := strings.Repeat("é€😀", 100_000)
	e := newEncoder(screen.New(&out), "json")
	e.object(dataField("value", value))
	check(t, e.end())
	var got struct{ Value string }
	if decode(t, "json", out.Bytes(), &got); got.Value != value {
		t.Error("the value has changed")
	}
}

// Any bytes come back from JSON and YAML, and none that a terminal would obey is printed.
func TestOutputKeepsBytes(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 2))
	parts := []string{"a", " ", "\n", "\t", "\r", "\x00", "\x1b", "\x7f", "\u0085", "\u009b", "\u00a0", "\u2028", "\u202e", "\ufeff", "\ufffd", "\uffff", "😀", "\xff", "\xc2", `"`, `\`, ": ", "#", "null"}
	values := make([]string, 2000)
	for i := range values {
		for range r.IntN(5) {
			values[i] += parts[r.IntN(len(parts))]
		}
	}
	isSafe := func(text string) bool {
		return strings.ToValidUTF8(text, "") == text && !strings.ContainsFunc(text, func(r rune) bool { return r != '\n' && r != '\t' && !unicode.IsPrint(r) })
	}
	for _, value := range values {
		if c := cell(value); !isSafe(c) || strings.ContainsAny(c, "\n\t") || !isSafe(string(forTerminal([]byte(value)))) {
			t.Errorf("%q is shown as %q and %q", value, c, forTerminal([]byte(value)))
		}
	}
	for _, output := range []string{"json", "yaml"} {
		var out bytes.Buffer
		e := newEncoder(&out, output)
		for _, value := range values {
			check(t, e.item(dataField("value", value)))
		}
		e.endList()
		check(t, e.end())
		var got []struct{ Value, ValueBase64 string }
		if decode(t, output, out.Bytes(), &got); !isSafe(out.String()) {
			t.Errorf("%s has control characters", output)
		}
		for i, value := range values {
			binary, err := base64.StdEncoding.DecodeString(got[i].ValueBase64)
			if check(t, err); got[i].Value+string(binary) != value {
				t.Errorf("%s: %q came back as %+v", output, value, got[i])
			}
		}
	}
}
