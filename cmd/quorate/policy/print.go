package policy

import (
	"bufio"
	"fmt"
	"io"
	"strings"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/cel"
	"github.com/quorate/quorate/cel/explain"
	"github.com/quorate/quorate/cel/suite"
	"github.com/quorate/quorate/internal/base/format"
	"github.com/quorate/quorate/internal/base/screen"
)

// page prints sections of text.
type page struct{ *bufio.Writer }

// line writes to a buffer, whose error Flush gives.
func (p page) line(format string, args ...any) { fmt.Fprintf(p, format+"\n", args...) }

// block prints a heading and a text that keeps its lines, moved to the right.
func (p page) block(heading, text string) {
	p.line("\n%s", heading)
	for _, line := range strings.Split(strings.TrimRight(text, "\n"), "\n") {
		p.line("  %s", line)
	}
}

func printExplanation(w io.Writer, group string, told explanation) error {
	p := page{bufio.NewWriter(w)}
	r := &told.Rule
	p.line("%s\n%s\n", r.ID, r.Doc)
	resource := strings.Join(r.AppliesTo(), ", ")
	if !strings.Contains(resource, "/") { // the name of a built-in resource has its group
		resource = strings.Join(r.AppliesTo(), "."+group+", ") + "." + group
	}
	if r.Path != "" {
		resource += ", path " + r.Path
	}
	p.line("Resource  %s", resource)
	p.line("Runs on   %s", judgedOn(r))
	p.line("Binds     %s", r.EffectiveBinding())
	if r.UserSpec != nil && r.UserSpec.NamespaceSelector != nil {
		p.line("Only in   namespaces with %s", metav1.FormatLabelSelector(r.UserSpec.NamespaceSelector.LabelSelector()))
	}
	switch {
	case r.Action == cel.ActionWarn, r.UserSpec != nil && r.UserSpec.Action == v1alpha1.RuleWarn:
		p.line("Result    a warning")
	case r.UserSpec != nil && r.UserSpec.Action == v1alpha1.RuleAudit:
		p.line("Result    an entry in the audit log")
	default:
		p.line("Result    %s at %s", r.Reason, strings.TrimPrefix(r.Path+r.FieldPath, "."))
	}
	for _, v := range r.Variables {
		p.block(v.Reference(), v.Expression)
	}
	p.block("Allowed when", r.Expression)
	p.block("Message", r.Message)
	if r.MessageExpression != "" {
		p.block("Message expression (takes precedence over the message)", r.MessageExpression)
	}
	if r.UserSpec != nil {
		for _, e := range r.UserSpec.Exceptions {
			p.block("Exception "+e.Name, describeException(e))
		}
	}
	p.layers(told.Layers)
	if told.Explained != nil {
		p.verdicts(told.Verdicts)
		p.line("\nDecided by")
		p.tree(told.Explanation, 0)
	}
	return p.Flush()
}

func describeException(e v1alpha1.RuleException) (text string) {
	for i, names := range [][]string{e.Users, e.Groups, e.Namespaces, e.Names} {
		if len(names) > 0 {
			text += []string{"users", "groups", "namespaces", "names"}[i] + " " + strings.Join(names, " ") + ", "
		}
	}
	return fmt.Sprintf("%suntil %s: %s", text, e.Expires.UTC().Format(time.RFC3339), e.Reason)
}

func (p page) layers(layers []layerNotes) {
	p.line("\nLayers")
	for _, l := range layers {
		enforced := "yes"
		if !l.Enforced {
			enforced = "no"
		}
		p.line("  %-8s %-4s %s", l.Layer, enforced, strings.Join(l.Notes, "; "))
	}
}

func (p page) verdicts(verdicts []suite.LayerVerdict) {
	p.line("\nVerdicts")
	for _, v := range verdicts {
		p.line("  %-8s %s", v.Layer, v.Verdict.Outcome)
		for _, f := range v.Verdict.Findings {
			p.line("           %s by %s: %s", f.Outcome, f.Rule, f.Message)
		}
		for _, warning := range v.Verdict.Warnings {
			p.line("           warning: %s", warning)
		}
		for _, f := range v.Verdict.Audited {
			p.line("           audited: %s", f.Message)
		}
		if v.Note != "" {
			p.line("           %s", v.Note)
		}
	}
}

// How much of a value a line of the tree shows, and of a source whose parts
// follow, in runes.
const (
	maxValue  = 40
	maxSource = 100
)

// tree prints a sub-expression a line, * before those that decided.
func (p page) tree(e *explain.Explanation, depth int) {
	mark := " "
	if e.Decided {
		mark = "*"
	}
	value := e.Value
	if value == "" {
		value = "not evaluated"
	}
	where := ""
	if e.Field != "" {
		where = " at " + e.Field
	}
	source := screen.Line(e.Source)
	if len(e.Children) > 0 {
		source = format.Abbreviate(source, maxSource)
	}
	p.line("%s %s%s = %s%s", mark, strings.Repeat("  ", depth), source, format.Abbreviate(screen.Line(value), maxValue), where)
	for _, child := range e.Children {
		p.tree(child, depth+1)
	}
}
