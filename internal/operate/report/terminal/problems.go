package terminal

import (
	"fmt"
	"slices"
	"strings"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/internal/base/conditions"
	"github.com/quorate/quorate/internal/base/format"
	"github.com/quorate/quorate/internal/base/screen"
	"github.com/quorate/quorate/internal/operate/report"
)

// maxLead is the most rows, with the heading, that a problem should take before its first step.
const maxLead = 3

// indent begins the rows below a heading.
const indent = "  "

func problemRows(c report.Cluster, width int) (rows []string) {
	switch {
	case len(c.Problems) > 0 || !c.IsCurrent:
	case c.ProtectionGap() != "":
		return []string{"", "No problems, but the cluster is " + strings.ToLower(c.ProtectionGap()) + "."}
	case len(c.Overrides) > 0:
		return []string{"", "No problems, but " + format.Count(len(c.Overrides), "override is", "overrides are") + " in force."}
	default:
		return []string{"", "No problems."}
	}
	isInspected := map[string]bool{}
	for i, p := range c.Problems {
		if slices.ContainsFunc(c.Problems[:i], func(earlier report.Problem) bool { return hasStepsOf(earlier, p) }) {
			p.Steps = []v1alpha1.ProblemStep{{Text: "Follow the steps above"}}
		}
		// A detail may have to follow the steps, so a problem with a detail needs one.
		if !hasCommand(p) && (!isInspected[p.Object] || len(p.Steps) == 0 && p.Detail != "") {
			isInspected[p.Object] = true
			p.Steps = append(slices.Clone(p.Steps), v1alpha1.ProblemStep{Text: "To see more, run", Command: p.Inspect})
		}
		title := screen.Wrap(sanitize(heading(p)), indent, width)
		rows = append(append(rows, ""), title...)
		for _, row := range problemBody(p.Problem, maxLead-len(title), width-len(indent)) {
			rows = append(rows, indent+row)
		}
	}
	return rows
}

// hasStepsOf requires all steps, because any of them may say when a command is unsafe.
func hasStepsOf(earlier, p report.Problem) bool {
	isNew := func(step v1alpha1.ProblemStep) bool { return !slices.Contains(earlier.Steps, step) }
	return earlier.Object == p.Object && len(p.Steps) > 0 && !slices.ContainsFunc(p.Steps, isNew)
}

func hasCommand(p report.Problem) bool {
	_, isInCause := wrapMessage(p.Cause, Width)
	return isInCause || p.HasCommand()
}

// problemBody returns the cause and the numbered steps. The detail and the risk accompany the
// cause if they fit into the rows that may precede the first step, and otherwise follow the steps.
func problemBody(p v1alpha1.Problem, lead, width int) []string {
	above := v1alpha1.Problem{Cause: p.Cause, Detail: p.Detail}
	fits := func() bool { return len(WrapMessage(conditions.Describe(above), width)) <= lead }
	var below []string
	if p.Detail != "" && !fits() {
		above.Cause, above.Detail = conditions.WithPeriod(p.Cause), ""
		below = WrapMessage("Details: "+conditions.WithPeriod(p.Detail), width)
	}
	if above.Risk = p.Risk; p.Risk != "" && !fits() {
		above.Risk, below = "", append(below, screen.Wrap(sanitize("At risk: "+p.Risk), "", width)...)
	}
	rows := WrapMessage(conditions.Describe(above), width)
	for i, step := range p.Steps {
		label := fmt.Sprintf("%d. ", i+1)
		if step.Command == "" {
			step.Text = conditions.WithPeriod(step.Text)
		}
		for _, row := range wrapStep(step, width-len(label)) {
			rows, label = append(rows, label+row), strings.Repeat(" ", len(label))
		}
	}
	return append(rows, below...)
}

func heading(p report.Problem) string {
	var notes []string
	if !p.Since.IsZero() {
		notes = append(notes, "began "+age(p.Since)+" ago")
	}
	for _, code := range p.Codes {
		if string(code) != p.Title {
			notes = append(notes, string(code))
		}
	}
	if len(notes) == 0 {
		return "Problem: " + p.Title
	}
	return "Problem: " + p.Title + " (" + strings.Join(notes, ", ") + ")"
}
