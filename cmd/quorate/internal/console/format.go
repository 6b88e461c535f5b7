package console

import (
	"html/template"
	"strings"
	"time"

	"github.com/dustin/go-humanize"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/internal/base/conditions"
	"github.com/quorate/quorate/internal/base/format"
	"github.com/quorate/quorate/internal/operate"
	"github.com/quorate/quorate/internal/operate/report"
	"github.com/quorate/quorate/internal/restore/listed"
)

var formats = template.FuncMap{
	"iso":     func(t time.Time) string { return t.UTC().Format(time.RFC3339) },
	"exactly": func(t time.Time) string { return t.UTC().Format(time.TimeOnly) },
	"moment":  func(t time.Time) string { return t.UTC().Format(time.DateTime) },
	"between": func(from, to time.Time) string { return report.FormatDuration(to.Sub(from)) },
	"origin":  originOf,
	"clock":   formatTime,
	"age":     func(t time.Time) string { return report.FormatDuration(now().Sub(t)) },
	"seconds": func(s int64) string { return report.FormatDuration(time.Duration(s) * time.Second) },
	"bytes":   format.Bytes,
	"number":  func(n int64) string { return strings.ReplaceAll(humanize.Comma(n), ",", "\u00a0") },
	"count":   format.Count,
	"flags":   func(command string) []string { return strings.Split(command, " --") },
	"path":    pathOf,
	"phase":   operate.EtcdPhase,
	"earlier": listed.DescribeEarlier,
	"period":  conditions.WithPeriod,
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

func now() time.Time { return report.Now() }
