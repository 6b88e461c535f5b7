package console

import (
	"fmt"
	"html/template"
	"regexp"
	"strings"
	"time"

	"github.com/dustin/go-humanize"

	"github.com/quorate/quorate/internal/base/format"
)

// state is a word with its judgement, which is shown as a shape and a colour.
type state struct {
	Tone tone
	Word string
}

// tone orders states, the worst first. It prints as its class in the style sheet.
type tone int

const (
	bad  tone = iota // somebody has to act
	edgy             // somebody should look
	busy             // it is on its way
	well
	off // there is no judgement
)

func (t tone) String() string { return [...]string{"bad", "edgy", "busy", "well", "off"}[t] }

// now is the time of the wall clock alone: the monotonic one stands still while a laptop sleeps.
func now() time.Time { return time.Now().Round(0) }

var formats = template.FuncMap{
	"iso":     func(t time.Time) string { return t.UTC().Format(time.RFC3339) },
	"exactly": func(t time.Time) string { return t.UTC().Format(time.TimeOnly) },
	"clock":   clock,
	"age":     func(t time.Time) string { return span(now().Sub(t)) },
	"seconds": func(s int64) string { return span(time.Duration(s) * time.Second) },
	"bytes":   format.Bytes,
	"number":  func(n int64) string { return strings.ReplaceAll(humanize.Comma(n), ",", "\u00a0") },
	"count":   format.Count,
	"flags":   func(command string) []string { return strings.Split(command, " --") },
	"path":    pathOf,
}

// clock is a time in UTC, as snapshots are named, with as much of its date as differs from today's.
func clock(t time.Time) string {
	switch t, today := t.UTC(), now().UTC(); {
	case t.Year() != today.Year():
		return t.Format("2 Jan 2006 15:04")
	case t.YearDay() != today.YearDay():
		return t.Format("2 Jan 15:04")
	default:
		return t.Format("15:04")
	}
}

func span(d time.Duration) string {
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

// spaced makes words of a reason: "Node not ready" of NodeNotReady.
func spaced(reason string) string {
	return wordStart.ReplaceAllStringFunc(reason, func(start string) string { return " " + strings.ToLower(start) })
}
