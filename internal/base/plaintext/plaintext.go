// Package plaintext turns the bytes that an editor or a shell has saved into text.
package plaintext

import (
	"strings"

	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"
)

// Decode removes a byte order mark, and converts to UTF-8 what the mark says is UTF-16, as PowerShell writes it.
// It leaves data without a mark as it is.
func Decode(data []byte) string {
	decoded, _, _ := transform.Bytes(unicode.BOMOverride(transform.Nop), data) // It replaces invalid UTF-16, and so cannot fail.
	return string(decoded)
}

// IsPlain reports whether a program that decodes nothing can read the text. It cannot read a byte order mark, or the zero bytes of UTF-16.
func IsPlain(text string) bool {
	return !strings.HasPrefix(text, "\ufeff") && !strings.Contains(text, "\x00")
}

// MayQuote reports whether a YAML parser's error may repeat a value, which must not be shown if the file is a secret.
// A syntax error begins with its line, and has a fixed text.
func MayQuote(err error) bool {
	return !strings.HasPrefix(err.Error(), "yaml: line ") && strings.ContainsAny(err.Error(), "'`\"")
}
