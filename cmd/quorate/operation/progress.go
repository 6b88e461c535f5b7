package operation

import (
	"cmp"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"
	"unicode/utf8"

	"k8s.io/apimachinery/pkg/util/duration"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/cmd/quorate/cli"
	"github.com/quorate/quorate/internal/base/progress"
	"github.com/quorate/quorate/internal/base/screen"
	"github.com/quorate/quorate/internal/operate"
	"github.com/quorate/quorate/internal/restore"
)

// Progress shows how far an operation is: on a terminal in place, elsewhere a line for
// each change.
type Progress struct {
	w      io.Writer
	redraw bool
	width  int
	now    func() time.Time

	drawn int       // lines to draw over
	last  string    // the last line of a stream
	began time.Time // when the stream began
	steps map[v1alpha1.RestoreStep]time.Time
}

// anyWidth is that of a terminal which does not tell.
const anyWidth = 80

// NewProgress shows an operation on out, and redraws it if that is a terminal.
func NewProgress(w io.Writer, now func() time.Time) *Progress {
	return &Progress{w: w, now: now, redraw: cli.IsTerminal(w), width: cmp.Or(screen.Width(w), anyWidth), steps: map[v1alpha1.RestoreStep]time.Time{}}
}

// Show takes a look in. aside is said besides; it may be empty.
func (p *Progress) Show(op *v1alpha1.TalosOperation, aside string) {
	step := v1alpha1.RestoreStep(operate.Step(op))
	if _, known := p.steps[step]; !known && step != "" {
		p.steps[step] = p.now()
	}
	if p.redraw {
		screen.Waiting(p.w, "Waiting for the next report of the restore")
		p.draw(p.block(op, aside))
		return
	}
	p.Stream(strings.TrimSpace(operate.Phase(op)+" "+operate.Step(op)) + ": " + cmp.Or(operate.Message(op), "waiting for the controller") + " " + aside)
}

// Unseen says why an operation cannot be seen, and nothing of how it was: that is over by now.
func (p *Progress) Unseen(op *v1alpha1.TalosOperation, why string) {
	if p.redraw {
		p.draw([]string{subject{"TalosOperation", op.Name}.String(), "  " + screen.Line(why)})
		return
	}
	p.Stream(why)
}

// Stream shows the current step. A terminal has one line for all steps. A log gets a line with the time
// for each step, and the heartbeat repeats that line with the latest figures if the step takes long.
func (p *Progress) Stream(text string) {
	text = screen.Line(text)
	screen.Waiting(p.w, text)
	if p.last == "" {
		p.began = p.now()
	}
	if p.redraw {
		p.draw([]string{fmt.Sprintf("%s (%s)", strings.TrimSuffix(text, "."), duration.HumanDuration(p.now().Sub(p.began)))})
	} else if !progress.IsSameStep(text, p.last) {
		fmt.Fprintf(p.w, "%s %s\n", p.now().Format(time.TimeOnly), text)
	}
	p.last = text
}

// Away says that no API server has answered for some time. A stream has the time on each line,
// and would get a new one at each look.
func (p *Progress) Away(since time.Time) string {
	sofar := ""
	if p.redraw {
		sofar = " (" + duration.HumanDuration(p.now().Sub(since)) + " so far)"
	}
	return operate.OutageMessage(p.now().Sub(since), sofar)
}

// block is the whole picture: a headline, a line for each step, and what is waited for.
func (p *Progress) block(op *v1alpha1.TalosOperation, aside string) []string {
	out := []string{fmt.Sprintf("%s  %s  %s", subject{"TalosOperation", op.Name}, operate.Phase(op), duration.HumanDuration(p.now().Sub(operate.RequestedAt(op))))}
	if op.Spec.EtcdRestore != nil {
		at := slices.Index(restore.Steps, v1alpha1.RestoreStep(operate.Step(op)))
		for i, s := range restore.Steps {
			mark, since := " ", ""
			switch {
			case i < at || op.Status.Phase == v1alpha1.PhaseCompleted:
				mark = "✓"
			case i == at:
				mark = "▸"
			}
			if began, ok := p.steps[s]; ok {
				since = "since " + began.Format(time.TimeOnly)
			}
			out = append(out, strings.TrimRight(fmt.Sprintf("  %s %-12s %s", mark, s, since), " "))
		}
	}
	for _, text := range []string{operate.Message(op), aside} {
		if text != "" {
			out = append(out, "  "+screen.Line(text))
		}
	}
	return out
}

// draw writes lines over those that were drawn before. It breaks them into rows by itself, so
// that it is known how many there are.
func (p *Progress) draw(lines []string) {
	if p.drawn > 0 {
		fmt.Fprintf(screen.Bare(p.w), "\x1b[%dA\x1b[J", p.drawn)
	}
	var b strings.Builder
	p.drawn = 0
	for _, line := range lines {
		for _, row := range screen.Wrap(line, "  ", p.width-1) {
			b.WriteString(row + "\n")
			p.drawn += 1 + (utf8.RuneCountInString(row)-1)/p.width
		}
	}
	_, _ = io.WriteString(p.w, b.String()) // a terminal that is gone sees nothing
}

// Say prints a line that stays. The picture, which would be out of date, makes room for it.
func (p *Progress) Say(line string) {
	if !p.redraw {
		fmt.Fprintln(p.w, line)
		return
	}
	p.draw([]string{line})
	p.drawn = 0
}
