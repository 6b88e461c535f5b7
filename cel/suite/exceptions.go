package suite

import (
	"fmt"
	"time"

	"github.com/quorate/quorate/cel"
)

// isExcepted reports whether an exception covers the case. It then passes whatever the expression says, so it shows nothing about that.
func (t *trial) isExcepted() bool { return t.rule != nil && t.rule.ExceptionFor(t.request) != nil }

// UsedExceptions describes the exceptions that a verdict depends on.
func UsedExceptions(v cel.Verdict) (texts []string) {
	for _, b := range v.Bypasses {
		if e := b.Exception; e != nil {
			texts = append(texts, fmt.Sprintf("the exception %s of rule %s admits this request until %s: %s",
				e.Name, b.Rule, e.Expires.UTC().Format(time.RFC3339), e.Reason))
		}
	}
	return texts
}
