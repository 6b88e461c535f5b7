package conditions

import (
	"fmt"
	"strings"

	"github.com/quorate/quorate/api/v1alpha1"
)

// Describe joins the parts of a problem into one message. A cause without a period leads into its detail with a colon.
// No period follows a command at the end, because it would be pasted with the command.
func Describe(p v1alpha1.Problem) string {
	if p.Detail == "" && p.Risk == "" && len(p.Steps) == 0 {
		return p.Cause
	}
	parts := []string{p.Cause, p.Risk, p.Detail}
	if p.Detail != "" && !strings.HasSuffix(p.Cause, ".") {
		parts = []string{p.Cause + ": " + p.Detail, p.Risk}
	}
	var last string
	for i, step := range p.Steps {
		text := step.Text
		if len(p.Steps) > 1 {
			text = fmt.Sprintf("(%d) %s", i+1, text)
		}
		switch {
		case step.Command == "":
			parts = append(parts, text)
		case i < len(p.Steps)-1:
			parts = append(parts, text+" ("+step.Command+")")
		default:
			last = " " + text + ": " + step.Command
		}
	}
	return Sentences(parts...) + last
}

// Plain returns a problem whose message has no parts.
func Plain(message string) v1alpha1.Problem { return WithMessage(v1alpha1.Problem{Cause: message}) }

// Quote returns a problem whose detail is a finished message. That may end with a command, so it gets no period.
func Quote(cause, message string) v1alpha1.Problem {
	lead := cause + ": "
	if strings.HasSuffix(cause, ".") {
		lead = cause + " "
	}
	message = Cut(WithoutRPC(message), MaxMessage-len(lead))
	return v1alpha1.Problem{Message: lead + message, Cause: cause, Detail: message}
}

// WithMessage sets the message of a problem. If that is too long for a condition, the detail and then the cause are
// shortened, so that the steps stay whole.
func WithMessage(p v1alpha1.Problem) v1alpha1.Problem {
	p.Cause, p.Detail = WithoutRPC(p.Cause), WithoutRPC(p.Detail)
	for _, text := range []*string{&p.Detail, &p.Cause} {
		if excess := len(Describe(p)) - MaxMessage; excess > 0 {
			*text = WithPeriod(Cut(*text, max(0, len(*text)-excess-1)))
		}
	}
	p.Message = Cut(Describe(p), MaxMessage) // The steps alone can be too long, and the whole status would then be refused.
	return p
}

// Do returns a step without a command for each text that is not empty.
func Do(texts ...string) (steps []v1alpha1.ProblemStep) {
	for _, text := range texts {
		if text != "" {
			steps = append(steps, v1alpha1.ProblemStep{Text: text})
		}
	}
	return steps
}

// Run returns one step with a command.
func Run(text, command string) []v1alpha1.ProblemStep {
	return []v1alpha1.ProblemStep{{Text: text, Command: command}}
}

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
