package console

import (
	"html/template"
	"slices"
	"time"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/internal/operate/report"
)

// summary adds what only a page needs to the summary of a cluster.
type summary struct{ *report.Summary }

// statusItem is a state with an explanation and an optional link, such as a condition or a problem that needs the user.
type statusItem struct {
	report.State
	Codes        []v1alpha1.ErrorCode
	Text, Detail string
	Steps        []v1alpha1.ProblemStep
	Since        time.Time
	Action       link
}

func (c *summary) Path() string { return pathTo(c.Kind, c.Namespace, c.Name) }

// Conditions describes the cluster's conditions. That of Protected alone does not say how far the protection goes.
func (c *summary) Conditions() []report.Condition {
	rows := c.Summary.Conditions()
	if i := slices.IndexFunc(rows, func(row report.Condition) bool { return row.Label == v1alpha1.ConditionProtected }); i >= 0 {
		rows[i].State = c.Protected
	}
	return rows
}

// UnlistedGap returns the ProtectionGap, unless it is the title of a problem.
func (c *summary) UnlistedGap() string {
	if slices.ContainsFunc(c.Problems, func(p report.Problem) bool { return p.Title == c.ProtectionGap() }) {
		return ""
	}
	return c.ProtectionGap()
}

// QuorumBars draws a bar for each voter, the healthy ones first, with a line where the quorum is reached.
func (c *summary) QuorumBars() template.HTML {
	var bars template.HTML
	for i := range c.Count.Voters {
		if i < c.Count.Healthy && c.State.Severity != report.Off {
			bars += "<i></i>"
		} else {
			bars += `<i class="down"></i>`
		}
		if i+1 == c.Count.Quorum {
			bars += "<b></b>"
		}
	}
	for range c.Learners {
		bars += `<i class="learner"></i>`
	}
	return bars
}

func heldItem(name, path, then string) statusItem {
	held := report.HeldProblem(name, then)
	return statusItem{State: report.Warn.State(held.Title), Text: held.Cause, Action: releaseLink(name, path)}
}

func releaseLink(name, path string) link { return link{"Release " + name + "…", path + "/release"} }
