package login

import (
	"fmt"
	"strings"
	"testing"
)

func TestCheckPassword(t *testing.T) {
	for password, want := range map[string]string{
		"correct horse: ü": "<nil>", "": "empty", "secret\n": "line break", "secret\r\n": "line break",
		"\ufeffsecret": "byte order mark", "\xff\xfes\x00": "UTF-8", strings.Repeat("x", 73): "72 bytes",
	} {
		if got := fmt.Sprint(CheckPassword(password)); !strings.Contains(got, want) {
			t.Errorf("%q: got %s, want %s", password, got, want)
		}
	}
}
