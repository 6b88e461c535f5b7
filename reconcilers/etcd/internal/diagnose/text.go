package diagnose

import (
	"slices"
	"strconv"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/internal/base/conditions"
)

// WithPeriod ends a text with a period.
func WithPeriod(text string) string { return conditions.WithPeriod(text) }

// Sentences joins the texts that are not empty, and ends each with a period.
func Sentences(texts ...string) string { return conditions.Sentences(texts...) }

// Count returns a number with its noun, such as "1 member" or "3 members".
func Count[N int | int32](n N, noun string) string {
	if n != 1 {
		noun += "s"
	}
	return strconv.Itoa(int(n)) + " " + noun
}

type steps = []v1alpha1.ProblemStep

// do returns a step without a command for each text that is not empty.
func do(texts ...string) steps { return conditions.Do(texts...) }

// appendNew appends the steps that a list does not have yet.
func appendNew(all, more steps) steps {
	for _, step := range more {
		if !slices.Contains(all, step) {
			all = append(all, step)
		}
	}
	return all
}
