package console

import (
	"slices"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/internal/base/conditions"
	"github.com/quorate/quorate/internal/operate/report"
)

// showProblems puts the cluster's problems at the top of its page. Its backups and operations refer to the problem that has their message.
func (d *details) showProblems() {
	for _, p := range d.Problems {
		if d.Down() && p.Has(v1alpha1.ConditionQuorate) {
			d.Outage = itemOf(p)
		} else {
			d.Attention = append(d.Attention, itemOf(p))
		}
	}
	for i, b := range d.Backups {
		if p := d.ProblemOf(b.Object, v1alpha1.ConditionReady); p != nil && b.IsRequested {
			d.Backups[i].Note = "A snapshot has been requested. " + p.Reference()
		} else if p != nil {
			d.Backups[i].Note = p.Reference()
		}
		if p := d.ProblemOf(b.Object, v1alpha1.ConditionRecording); p != nil && b.Recording != nil {
			b.Recording.Message = p.Reference()
		}
	}
}

// itemOf shows a problem with a command, and with a link to the page on which the user can act on it, if there is one.
func itemOf(p report.Problem) statusItem {
	n := statusItem{State: report.Warn.State(p.Title), Codes: p.Codes, Text: p.Message, Steps: p.Steps, Since: p.Since}
	if len(p.Steps) > 0 {
		n.Text, n.Detail = conditions.Describe(v1alpha1.Problem{Cause: conditions.WithPeriod(p.Cause), Risk: p.Risk}), p.Detail
	}
	if !p.HasCommand() {
		n.Steps = slices.Concat(p.Steps, conditions.Run("To see more, run", p.Inspect))
	}
	if p.IsHeld {
		n.Action = releaseLink(p.On.GetName(), pathOf(p.On))
	} else if op, ok := p.On.(*v1alpha1.TalosOperation); ok {
		n.Action = link{"Open the restore", pathOf(op)}
	}
	return n
}
