package plan

import (
	"bufio"
	"cmp"
	"fmt"
	"io"
	"math"
	"strings"
	"time"

	"github.com/dustin/go-humanize/english"

	"github.com/quorate/quorate/internal/base/screen"
)

// maxLines is how many groups of a difference are printed.
const maxLines = 20

// WriteText prints the plan for a person.
func (p *Plan) WriteText(w io.Writer) error {
	t := text{bufio.NewWriter(w), cmp.Or(screen.Width(w), math.MaxInt) - 1}
	t.line("Restore plan for etcd of cluster %s/%s from backup %s", p.Namespace, p.Cluster, p.Backup)
	switch {
	case p.ResolvedTarget != nil:
		t.line("Target: %s, built from snapshot %s", p.ResolvedTarget, p.Snapshot)
	case p.RequestedTarget != nil:
		t.line("Target: %s", p.RequestedTarget)
	default:
		t.line("Snapshot %s, taken %s%s", p.Snapshot, p.SnapshotTime.Format(time.RFC3339), revision(p.SnapshotRevision))
	}
	if p.RequestedTarget != nil {
		t.differences(p.Objects, "the target")
	} else {
		t.differences(p.Objects, "the snapshot")
	}
	t.listed("Warnings", p.Warnings)
	t.numbered("Steps", p.Steps)
	t.listed("Incomplete checks", p.Unknown)
	if len(p.Blocked) > 0 {
		t.line("\nBlocking problems")
		for _, b := range p.Blocked {
			t.line("  - %s (%s)", b.Message, b.Reason)
		}
	}
	t.line("\nIf the restore stops after the wipe has started, resume it from any machine that can reach the nodes:")
	fmt.Fprintf(t, "  %s\n", p.RecoverCommand) // in one piece, to be copied
	return t.Flush()
}

func revision(r int64) string {
	if r == 0 {
		return ""
	}
	return fmt.Sprintf(", at revision %d", r)
}

// text writes to a buffer, whose error Flush gives.
type text struct {
	*bufio.Writer
	width int
}

func (t text) line(format string, args ...any) {
	for line := range strings.SplitSeq(fmt.Sprintf(format, args...), "\n") {
		fmt.Fprintln(t, strings.Join(screen.Wrap(line, "    ", t.width), "\n"))
	}
}

func (t text) numbered(heading string, items []string) {
	t.line("\n%s", heading)
	for i, item := range items {
		t.line("  %d. %s", i+1, item)
	}
}

func (t text) listed(heading string, items []string) {
	if len(items) == 0 {
		return
	}
	t.line("\n%s", heading)
	for _, item := range items {
		t.line("  - %s", item)
	}
}

func (t text) differences(d *Differences, since string) {
	if d == nil {
		return
	}
	t.tally("Created since "+since+" (will be lost)", d.Vanish)
	if d.Changed.Objects > 0 {
		t.tally("Changed since "+since+" (will be reverted)", d.Changed)
	}
	t.tally("Deleted since "+since+" (will be restored)", d.Return)
}

func (t text) tally(heading string, y Tally) {
	t.line("\n%s: %d %s", heading, y.Objects, english.PluralWord(y.Objects, "object", "objects"))
	y = y.Cut()
	for _, g := range y.Groups {
		t.line("  %s", g)
	}
	if more, rest := y.MoreGroups, y.MoreObjects; more > 0 {
		t.line("  and %d %s in %d more %s", rest, english.PluralWord(rest, "object", "objects"), more, english.PluralWord(more, "group", "groups"))
	}
}

// Cut returns the tally with as many groups as a person reads.
func (t Tally) Cut() Tally {
	shown := t.Groups[:min(len(t.Groups), maxLines)]
	cut := Tally{Objects: t.Objects, Groups: shown, MoreGroups: t.MoreGroups + len(t.Groups) - len(shown), MoreObjects: t.Objects}
	for _, g := range shown {
		cut.MoreObjects -= g.Objects
	}
	return cut
}

// String is the group in one line, its names cut with a count.
func (g Group) String() string {
	where := ""
	if g.Namespace != "" {
		where = " in " + g.Namespace
	}
	names := strings.Join(g.Names, ", ")
	if more := g.Objects - len(g.Names); more > 0 {
		names += fmt.Sprintf(" and %d more", more)
	}
	return fmt.Sprintf("%d %s%s: %s", g.Objects, g.Kind, where, names)
}
