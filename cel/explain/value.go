package explain

import (
	"strings"

	"github.com/google/cel-go/common/types/ref"

	"github.com/quorate/quorate/cel/internal/expr"
)

// maxShown is how much of a value's text is shown, in bytes.
const maxShown = 200

// shownValue spells a value, cut where it is long.
func shownValue(v ref.Val) string {
	text := expr.ValueText(v)
	if len(text) > maxShown {
		text = strings.ToValidUTF8(text[:maxShown], "") + "…"
	}
	return text
}
