package console

import (
	"fmt"
	"html/template"
	"regexp"
	"strings"
	"time"

	"github.com/dustin/go-humanize"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/internal/base/format"
	"github.com/quorate/quorate/internal/restore/listed"
)

// state is a label with a severity, which the page shows as a shape and a colour.
type state struct {
	Severity severity
	Label    string
}

// severity orders states, the worst first. It prints as its class in the style sheet.
type severity int

const (
	bad  severity = iota // the user must act
	warn                 // the user should check
	busy                 // work is in progress
	good
	off // unknown, or stopped on purpose
)

func (t severity) String() string { return [...]string{"bad", "warn", "busy", "good", "off"}[t] }

// now returns the wall clock time without its monotonic reading, which does not advance while a laptop sleeps.
func now() time.Time { return time.Now().Round(0) }

var formats = template.FuncMap{
	"iso":     func(t time.Time) string { return t.UTC().Format(time.RFC3339) },
	"exactly": func(t time.Time) string { return t.UTC().Format(time.TimeOnly) },
	"moment":  func(t time.Time) string { return t.UTC().Format(time.DateTime) },
	"between": func(from, to time.Time) string { return formatDuration(to.Sub(from)) },
	"origin":  originOf,
	"clock":   formatTime,
	"age":     func(t time.Time) string { return formatDuration(now().Sub(t)) },
	"seconds": func(s int64) string { return formatDuration(time.Duration(s) * time.Second) },
	"bytes":   format.Bytes,
	"number":  func(n int64) string { return strings.ReplaceAll(humanize.Comma(n), ",", "\u00a0") },
	"count":   format.Count,
	"flags":   func(command string) []string { return strings.Split(command, " --") },
	"path":    pathOf,
	"earlier": listed.DescribeEarlier,
}

// originOf marks a snapshot that is not an ordinary one.
func originOf(s v1alpha1.Snapshot) string {
	switch {
	case s.Concurrent:
		return "of a concurrent history"
	case s.Imported:
		return "imported"
	case s.DerivedFrom != "":
		return "built by a restore"
	case s.FirstPart:
		return "first part of a safety snapshot"
	case s.OfEarlierEtcd:
		return "of an earlier Etcd"
	case s.UndoOf != "":
		return "before a restore"
	}
	return ""
}

// formatTime formats a time in UTC, which the names of snapshots also use. It omits the date if that is today,
// and the year if that is this year.
func formatTime(t time.Time) string {
	switch t, today := t.UTC(), now().UTC(); {
	case t.Year() != today.Year():
		return t.Format("2 Jan 2006 15:04")
	case t.YearDay() != today.YearDay():
		return t.Format("2 Jan 15:04")
	default:
		return t.Format("15:04")
	}
}

func formatDuration(d time.Duration) string {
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

// reasonToWords turns a reason such as NodeNotReady into "Node not ready".
func reasonToWords(reason string) string {
	return wordStart.ReplaceAllStringFunc(reason, func(start string) string { return " " + strings.ToLower(start) })
}
