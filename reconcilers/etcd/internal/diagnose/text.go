package diagnose

import (
	"strconv"
	"strings"
)

// WithPeriod ends a text with a period.
func WithPeriod(text string) string {
	if text == "" || strings.HasSuffix(text, ".") {
		return text
	}
	return text + "."
}

// Sentences joins the texts that are not empty, and ends each with a period.
func Sentences(texts ...string) string {
	var out []string
	for _, text := range texts {
		if text != "" {
			out = append(out, WithPeriod(text))
		}
	}
	return strings.Join(out, " ")
}

// Count returns a number with its noun, such as "1 member" or "3 members".
func Count[N int | int32](n N, noun string) string {
	if n != 1 {
		noun += "s"
	}
	return strconv.Itoa(int(n)) + " " + noun
}
