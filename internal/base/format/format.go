// Package format formats values for messages. It imports nothing of this module, so every layer may import it.
package format

import (
	"fmt"

	"github.com/dustin/go-humanize"
)

// Bytes returns a size in binary units, such as "1.5 GiB". A negative size counts as zero.
func Bytes(n int64) string { return humanize.IBytes(uint64(max(0, n))) }

// Count returns a number with the words that agree with it, such as "1 case" or "2 cases".
func Count(n int, singular, plural string) string {
	if n == 1 {
		return "1 " + singular
	}
	return fmt.Sprintf("%d %s", n, plural)
}

// Abbreviate shortens a text to at most width characters, of which the last is then an ellipsis.
func Abbreviate(text string, width int) string {
	runes := []rune(text)
	if len(runes) <= width {
		return text
	}
	return string(runes[:width-1]) + "…"
}
