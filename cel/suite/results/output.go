package results

import (
	"bufio"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"strings"

	"sigs.k8s.io/yaml"
)

// Style says how a table looks.
type Style struct {
	// Color allows terminal colors.
	Color bool
	// Verbose lists cases that passed and rules that are covered too.
	Verbose bool
	// Version is this program's, for outputs that name the tool.
	Version string
}

// Formats lists what Write knows.
var Formats = []string{"table", "json", "yaml", "junit", "sarif", "github"}

// ErrFormat says that an output format is unknown.
var ErrFormat = errors.New("unknown output format")

// Write prints the report. The same report gives the same bytes.
func (r *Report) Write(w io.Writer, format string, style Style) error {
	switch format {
	case "table":
		return writeTable(w, r, style)
	case "json":
		return writeJSON(w, r)
	case "yaml":
		data, err := yaml.Marshal(r)
		if err != nil {
			return fmt.Errorf("encode the report: %w", err)
		}
		_, err = w.Write(data)
		return err
	case "junit":
		return writeJUnit(w, r)
	case "sarif":
		return writeJSON(w, newSARIF(r, style.Version))
	case "github":
		return writeGitHub(w, r, style)
	}
	return fmt.Errorf("%w: %q; must be one of %v", ErrFormat, format, Formats)
}

func writeJSON(w io.Writer, value any) error {
	encoder := json.NewEncoder(w)
	encoder.SetEscapeHTML(false)
	encoder.SetIndent("", "  ")
	if err := encoder.Encode(value); err != nil {
		return fmt.Errorf("encode the report: %w", err)
	}
	return nil
}

// writeGitHub prints a workflow command for each finding, which GitHub shows at
// its line, and the totals for the log.
func writeGitHub(w io.Writer, r *Report, style Style) error {
	out := bufio.NewWriter(w)
	for _, f := range r.findings() {
		fmt.Fprintln(out, workflowCommand("error", f))
	}
	for _, n := range r.Notes {
		level := map[string]string{KindWarning: "warning", KindNotJudged: "notice"}[n.Kind]
		fmt.Fprintln(out, workflowCommand(level, finding{n.Kind, n.Rule, n.At, n.text(style)}))
	}
	fmt.Fprintln(out, r.Summary.counts())
	return out.Flush()
}

func workflowCommand(level string, f finding) string {
	var place []string
	if f.at.File != "" {
		place = append(place, "file="+escapeProperty(f.at.File))
	}
	if f.at.Line > 0 {
		place = append(place, fmt.Sprintf("line=%d,col=%d", f.at.Line, f.at.Column))
	}
	title := f.kind
	if f.rule != "" {
		title += " " + f.rule
	}
	place = append(place, "title="+escapeProperty(title))
	return fmt.Sprintf("::%s %s::%s", level, strings.Join(place, ","), escapeMessage(f.text))
}

var (
	messageEscapes  = strings.NewReplacer("%", "%25", "\r", "%0D", "\n", "%0A")
	propertyEscapes = strings.NewReplacer("%", "%25", "\r", "%0D", "\n", "%0A", ":", "%3A", ",", "%2C")
)

func escapeMessage(s string) string  { return messageEscapes.Replace(s) }
func escapeProperty(s string) string { return propertyEscapes.Replace(s) }
