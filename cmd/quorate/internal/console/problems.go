package console

import (
	"slices"
	"strings"

	"github.com/quorate/quorate/internal/operate/report"
)

// showProblemsOnce moves each problem to the top of a cluster's page. Controllers report one
// problem in several conditions, in status.lastErrors and in events. The conditions stay listed,
// and refer to the first place that shows the message.
func (d *details) showProblemsOnce() {
	var shown messages
	switch {
	case d.Down():
		shown.add(quote(d.Name+" is not quorate"), d.Why)
	case d.MayFail == nil:
		shown.add(quote(d.State.Label), d.Why)
	}
	for i := range d.Attention {
		n := &d.Attention[i]
		n.Text = shown.add(quote(n.Label), n.Text)
	}
	if d.Activity != "" {
		d.ActivityDetail = shown.add(quote(d.Activity), d.ActivityDetail)
	}
	raise := func(n statusItem) {
		if _, repeats := shown.shorten(n.Text); !repeats && n.Text != "" && !d.IsStopped() {
			shown.add("the warning "+quote(n.Label), n.Text)
			d.Warnings = append(d.Warnings, n)
		}
	}
	for _, c := range d.Conditions {
		if c.Severity <= report.Warn && c.State != d.State { // the heading already shows the quorum
			raise(c)
		}
	}
	for _, b := range d.Backups {
		raise(statusItem{State: report.Warn.State("Backup " + b.Object.GetName() + " is failing"), Text: b.Failure})
	}
	for i := range d.Conditions {
		c := &d.Conditions[i]
		c.Text = shown.add(quote(c.Label), c.Text)
	}
	for i := range d.Backups {
		d.Backups[i].Note, _ = shown.shorten(d.Backups[i].Note)
	}
	for i := range d.Restores {
		d.Restores[i].Text, _ = shown.shorten(d.Restores[i].Text)
	}
	var events []entry
	for _, e := range d.Events {
		if e.Warning {
			if shown.containing(e.Text) != nil {
				continue
			}
			e.Text = shown.add("the event at "+formatTime(e.At), e.Text)
		}
		events = append(events, e)
	}
	d.Events = events
}

func quote(heading string) string { return "“" + heading + "”" }

// messages are the texts that a page already shows.
type messages []message

// message is a normalized text, and the name by which other places refer to it.
type message struct{ label, text string }

// add records a text, and returns it without the parts that are already shown.
func (m *messages) add(label, text string) string {
	short, _ := m.shorten(text)
	if text = report.Normalize(text); text != "" && m.containing(text) == nil {
		*m = append(*m, message{label, text})
	}
	return short
}

// containing returns the first message that contains the text as whole clauses, or nil.
func (m *messages) containing(text string) *message {
	text = report.Normalize(text)
	if i := slices.IndexFunc(*m, func(shown message) bool { return report.IndexClause(shown.text, text) >= 0 }); i >= 0 {
		return &(*m)[i]
	}
	return nil
}

// shorten replaces the part of a text that is already shown with a reference to it.
func (m *messages) shorten(text string) (_ string, repeats bool) {
	if shown := m.containing(text); shown != nil {
		return "See " + shown.label + " above.", true
	}
	normal := report.Normalize(text)
	for _, shown := range *m {
		// The first sentence states the problem. The advice after it may differ between conditions.
		first, _, _ := strings.Cut(shown.text, ". ")
		for _, part := range []string{shown.text, first} {
			i := report.IndexClause(normal, part)
			if i < 0 {
				continue
			}
			see := "see "
			if i == 0 || normal[i-2] == '.' {
				see = "See "
			}
			return normal[:i] + see + shown.label + " above" + normal[i+len(part):] + ".", true
		}
	}
	return text, false
}
