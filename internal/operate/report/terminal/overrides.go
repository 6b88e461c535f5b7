package terminal

import (
	"strings"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/internal/base/screen"
	"github.com/quorate/quorate/internal/operate/report"
)

// Exceptions describes exceptions of AdmissionRules, each after an empty line.
func Exceptions(exceptions []report.Exception, width int) string {
	var out strings.Builder
	for _, e := range exceptions {
		out.WriteString(strings.Join(removableRows("Exception: "+e.Title(), e.Details(), e.Remove, width), "\n") + "\n")
	}
	return out.String()
}

func overrideRows(c report.Cluster, width int) (rows []string) {
	for _, o := range c.Overrides {
		rows = append(rows, removableRows("Override: "+o.Title(), o.Details(), o.Remove, width)...)
	}
	return rows
}

func removableRows(heading, details, command string, width int) []string {
	rows := append([]string{""}, screen.Wrap(sanitize(heading), indent, width)...)
	for _, row := range Wrap(v1alpha1.ProblemStep{Text: details + " To remove it, run", Command: command}, width-len(indent)) {
		rows = append(rows, indent+row)
	}
	return rows
}
