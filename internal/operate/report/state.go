package report

import (
	"fmt"
	"regexp"
	"strings"
	"time"
)

// State is a label with a severity, which the console shows as a shape and a colour.
type State struct {
	Severity Severity
	Label    string
}

// Severity orders states, the worst first. It prints as its class in the console's style sheet.
type Severity int

// The severities.
const (
	Bad  Severity = iota // the user must act
	Warn                 // the user should check
	Busy                 // work is in progress
	Good
	Off // unknown, or stopped on purpose
)

func (t Severity) String() string { return [...]string{"bad", "warn", "busy", "good", "off"}[t] }

// Now returns the wall clock time without its monotonic reading, which does not advance while a laptop sleeps.
func Now() time.Time { return time.Now().Round(0) }

// FormatDuration rounds a duration down, to a text such as "2 h 5 min".
func FormatDuration(d time.Duration) string {
	switch {
	case d < time.Minute:
		return fmt.Sprintf("%d s", max(0, d/time.Second))
	case d < time.Hour:
		return fmt.Sprintf("%d min", d/time.Minute)
	case d < 48*time.Hour:
		return fmt.Sprintf("%d h %d min", d/time.Hour, d%time.Hour/time.Minute)
	}
	return fmt.Sprintf("%d days", d/(24*time.Hour))
}

var wordStart = regexp.MustCompile(`\B[A-Z][a-z]`)

// ReasonToWords turns a reason such as NodeNotReady into "Node not ready".
func ReasonToWords(reason string) string {
	return wordStart.ReplaceAllStringFunc(reason, func(start string) string { return " " + strings.ToLower(start) })
}

// State returns the state with this severity and a label.
func (t Severity) State(label string) State { return State{t, label} }

var unknownState = State{Off, "Unknown"}
