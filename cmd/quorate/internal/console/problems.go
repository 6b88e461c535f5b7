package console

import (
	"slices"
	"strings"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/internal/base/conditions"
	"github.com/quorate/quorate/internal/operate/report"
)

// showProblemsOnce puts the problems that quorate status lists at the top of a cluster's page. The conditions, backups and
// operations stay listed, and refer to the problem that has their message.
func (d *details) showProblemsOnce() {
	problems := d.Problems("quorate doctor")
	for i, p := range problems {
		item := withLink(p.Item)
		if item.Steps = p.Steps; len(p.Steps) > 0 {
			item.Text = conditions.Describe(v1alpha1.Problem{Cause: p.Cause, Detail: p.Detail, Risk: p.Risk})
		}
		if i == 0 && d.Down() {
			d.Outage, problems[i].Title = item, d.Name+" is not quorate"
		} else {
			d.Attention = append(d.Attention, item)
		}
	}
	refer := func(text *string) {
		if i := slices.IndexFunc(problems, func(p report.Problem) bool { return p.Reports(*text) }); i >= 0 {
			*text = "See “" + problems[i].Title + "” above."
		}
	}
	for _, item := range slices.Concat(d.Summary.Conditions, d.Summary.Attention) {
		refer(&item.Text)
		d.Conditions = append(d.Conditions, statusItem{State: item.State, Text: item.Text, Since: item.Since})
	}
	refer(&d.ActivityDetail)
	for i := range d.Backups {
		refer(&d.Backups[i].Note)
	}
	for i := range d.Restores {
		refer(&d.Restores[i].Text)
	}
	d.Events = slices.DeleteFunc(d.Events, func(e entry) bool {
		return e.Warning && slices.ContainsFunc(problems, func(p report.Problem) bool {
			// An event has an error code or an object's name before the message.
			return p.Reports(e.Text) || p.Message != "" && strings.HasSuffix(e.Text, p.Message)
		})
	})
}
