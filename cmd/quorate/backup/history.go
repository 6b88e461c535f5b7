package backup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/cmd/quorate/cli"
	"github.com/quorate/quorate/guard/shell"
	"github.com/quorate/quorate/internal/base/conditions"
	"github.com/quorate/quorate/internal/base/format"
	"github.com/quorate/quorate/internal/snapshot"
	"github.com/quorate/quorate/internal/snapshot/changes"
)

// maxRowsPerRevision is how many changes of one revision a table lists. More are counted in one row.
const maxRowsPerRevision = 10

type historyOptions struct {
	query                      snapshot.Query
	deleted, expand, showTimes bool
	period                     time.Duration
}

func newHistoryCommand(o *options) *cobra.Command {
	var s source
	h := historyOptions{query: snapshot.Query{History: true, KeysOnly: true}}
	cmd := &cobra.Command{
		Use:   "history BACKUP [KEY]",
		Short: "Show the revisions at which keys were written or deleted",
		Long: `Show the writes and deletions of KEY, of the keys under --prefix, or of all keys, oldest
first. --revision or --time ends the history there.

Without --snapshot, all snapshots and recorded changes of the last --period are searched, and
the revisions that none of them has are reported on standard error. Recorded changes have a
time. With --snapshot or --file, the history begins at that snapshot's last compaction.
The data from before a restore, and that of earlier Etcds of the same name, is searched too.
Keys that a restore removed are not listed as deleted.

The column UNDO WITH has the flags that read a deleted or overwritten value.
A table has one row for a revision that changed more than ten keys, unless --expand is set.

` + accessHelp,
		Example: `  quorate backup history hourly --prefix /orders/ --deleted -n shop
  quorate backup history --file snapshot.db /orders/17`,
		RunE: func(cmd *cobra.Command, args []string) error {
			args, h.query.Key = s.cutKey(args)
			if h.query.Key != "" && h.query.Prefix != "" {
				return cli.UsageError(errors.New("a key cannot be combined with --prefix"))
			}
			if err := s.setArgs(args); err != nil {
				return err
			}
			history := (*workspace).historyOfBackup
			switch isOneSnapshot := s.file != "" || s.snapshot != ""; {
			case h.period < 0:
				return cli.UsageError(errors.New("--period must be positive"))
			case isOneSnapshot && h.period > 0:
				return cli.UsageError(errors.New("--period cannot be combined with --snapshot or --file"))
			case isOneSnapshot:
				history = (*workspace).historyOfSnapshot
			}
			return o.inWorkspace(cmd, s.scratch, func(ctx context.Context, w *workspace) error { return history(w, ctx, cmd.OutOrStdout(), s, h) })
		},
	}
	cmd.Flags().StringVar(&h.query.Prefix, "prefix", "", prefixUsage)
	cmd.Flags().BoolVar(&h.deleted, "deleted", false, "Show only deletions.")
	cmd.Flags().BoolVar(&h.expand, "expand", false, "List every key of a revision that changed many.")
	cmd.Flags().DurationVar(&h.period, "period", 0, "How far to search back from the end of the history. Defaults to the window of a continuous backup, at least 24h, and all that the newest snapshot has.")
	cmd.Flags().BoolVar(&h.showTimes, "show-times", false, "Add the column TIME to the table.")
	s.addFlags(cmd)
	o.addFlags(cmd)
	return cmd
}

func (w *workspace) historyOfSnapshot(ctx context.Context, out io.Writer, s source, h historyOptions) error {
	f, err := w.open(ctx, s)
	if err != nil {
		return err
	}
	t := newHistoryPrinter(out, w.output, h)
	for r, err := range f.records(ctx, h.query) {
		if err == nil {
			err = t.addChange(changes.Change{Record: r, CanUndo: f.held.Has(r.ModRevision - 1)})
		}
		if err != nil {
			return err
		}
	}
	if err := t.end(w.stderr); err != nil || w.output != "table" {
		return err
	}
	fmt.Fprintf(w.stderr, "The snapshot holds %s.", f.held)
	if f.held.First > 1 {
		fmt.Fprint(w.stderr, " Earlier changes were compacted, and may be missing.")
	}
	fmt.Fprintln(w.stderr)
	t.summarize(w.stderr)
	return nil
}

func (w *workspace) historyOfBackup(ctx context.Context, out io.Writer, s source, h historyOptions) error {
	target, err := s.target(w.now())
	if err == nil {
		err = w.connectTo(ctx, s.backup)
	}
	if err != nil {
		return err
	}
	t := newHistoryPrinter(out, w.output, h)
	covered, err := w.searchBackup(ctx, target, h, t.addChange)
	if err == nil {
		err = t.end(w.stderr)
	}
	if err != nil {
		return err
	}
	describeCoverage(w.stderr, covered, w.backup, target == nil || target.Latest, w.now())
	t.summarize(w.stderr)
	if b, isEtcd := w.backup.(*v1alpha1.EtcdBackup); isEtcd {
		t.suggestRestore(w.stderr, b)
	}
	return nil
}

const (
	created = "created"
	updated = "updated"
	deleted = "deleted"
)

func changeOf(r changes.Change) string {
	switch {
	case r.Deleted:
		return deleted
	case r.Version == 1:
		return created
	}
	return updated
}

func changeFields(r changes.Change) []field {
	fields := []field{{"revision", r.ModRevision}, {"change", changeOf(r)}, dataField("key", string(r.Key))}
	if !r.Deleted {
		fields = append(fields, field{"version", r.Version}, field{"size", r.Size})
	}
	if r.Lease != 0 {
		fields = append(fields, field{"lease", leaseID(r.Lease)})
	}
	if changeOf(r) != created && r.CanUndo {
		fields = append(fields, field{"undoRevision", r.ModRevision - 1})
		if r.UndoSnapshot != "" {
			fields = append(fields, field{"undoSnapshot", r.UndoSnapshot})
		}
	}
	if !r.Time.IsZero() {
		fields = append(fields, field{"time", conditions.Time(r.Time)})
	}
	return fields
}

// span is a number of keys, with the lowest and the highest one.
type span struct {
	keys        int
	first, last string
}

func (s span) with(key string) span {
	return span{s.keys + 1, min(cmp.Or(s.first, key), key), max(s.last, key)}
}

func (s span) String() string {
	if s.keys == 1 {
		return cell(s.first)
	}
	return fmt.Sprintf("%d keys, from %s to %s", s.keys, cell(s.first), cell(s.last))
}

// revision is what all changes of one revision have in common.
type revision struct {
	number       int64
	time         time.Time
	canUndo      bool
	undoSnapshot string
}

func (r revision) String() string {
	if r.time.IsZero() {
		return strconv.FormatInt(r.number, 10)
	}
	return fmt.Sprintf("%d (%s)", r.number, conditions.Time(r.time))
}

func (r revision) undoFlags() []string {
	flags := []string{"--revision", strconv.FormatInt(r.number-1, 10)}
	if r.undoSnapshot != "" {
		flags = append(flags, "--snapshot", r.undoSnapshot)
	}
	return flags
}

// historyPrinter prints changes. For a table, it gathers those of one revision first.
type historyPrinter struct {
	*table
	historyOptions
	// encoder is nil for a table.
	encoder *encoder

	revision revision
	// pending has the first changes of the revision, and spans has all of them by their kind.
	pending []changes.Change
	spans   map[string]span

	// These describe the deletions: how many keys, the first and the last revision, and the one that deleted the most.
	deletedKeys, largestKeys int
	first, last, largest     revision
}

func newHistoryPrinter(out io.Writer, output string, h historyOptions) *historyPrinter {
	if output != "table" {
		return &historyPrinter{historyOptions: h, encoder: newEncoder(out, output)}
	}
	header := []string{"REVISION", "CHANGE", "UNDO WITH", "KEY"}
	if h.showTimes {
		header = append(header, "TIME")
	}
	return &historyPrinter{historyOptions: h, table: newTable(out, header...)}
}

func (t *historyPrinter) addChange(r changes.Change) error {
	if t.deleted && !r.Deleted {
		return nil
	}
	if t.encoder != nil {
		return t.encoder.item(changeFields(r)...)
	}
	if at := (revision{r.ModRevision, r.Time, r.CanUndo, r.UndoSnapshot}); at != t.revision {
		if err := t.endRevision(); err != nil {
			return err
		}
		t.revision, t.pending, t.spans = at, t.pending[:0], map[string]span{}
	}
	t.spans[changeOf(r)] = t.spans[changeOf(r)].with(string(r.Key))
	if t.expand {
		return t.addRow(changeOf(r), cell(string(r.Key)))
	}
	if len(t.pending) <= maxRowsPerRevision {
		t.pending = append(t.pending, r)
	}
	return nil
}

func (t *historyPrinter) endRevision() (err error) {
	if keys := t.spans[deleted].keys; keys > 0 {
		t.deletedKeys, t.first, t.last = t.deletedKeys+keys, cmp.Or(t.first, t.revision), t.revision
		if keys >= t.largestKeys {
			t.largestKeys, t.largest = keys, t.revision
		}
	}
	if len(t.pending) <= maxRowsPerRevision {
		for _, r := range t.pending {
			err = cmp.Or(err, t.addRow(changeOf(r), cell(string(r.Key))))
		}
		return err
	}
	for _, change := range []string{created, updated, deleted} {
		if s, found := t.spans[change]; found {
			err = cmp.Or(err, t.addRow(change, s.String()))
		}
	}
	return err
}

func (t *historyPrinter) addRow(change, keys string) error {
	undo := strings.Join(t.revision.undoFlags(), " ")
	if change == created {
		undo = "-"
	} else if !t.revision.canUndo {
		undo = "(compacted)"
	}
	switch {
	case !t.showTimes:
		return t.add(t.revision.number, change, undo, keys)
	case t.revision.time.IsZero():
		return t.add(t.revision.number, change, undo, keys, "-")
	}
	return t.add(t.revision.number, change, undo, keys, conditions.Time(t.revision.time))
}

func (t *historyPrinter) end(notes io.Writer) error {
	if t.encoder != nil {
		t.encoder.endList()
		return t.encoder.end()
	}
	err := errors.Join(t.endRevision(), t.flush())
	if t.rows == 0 {
		fmt.Fprint(notes, "No changes found. ")
	}
	return err
}

// summarize describes the deletions in a table. It comes last, where a long table does not push it off the screen.
func (t *historyPrinter) summarize(w io.Writer) {
	were := func(keys int) string { return format.Count(keys, "key was", "keys were") }
	if t.first != t.last {
		fmt.Fprintf(w, "%s deleted in revisions %s to %s. %s\n", were(t.deletedKeys), t.first, t.last, t.first.howToUndo("the first deletion"))
	}
	if t.first != t.last && t.largestKeys > 1 {
		fmt.Fprintf(w, "The largest deletion removed %d keys at revision %s. %s\n", t.largestKeys, t.largest, t.largest.howToUndo("it"))
	} else if t.first == t.last && t.deletedKeys > 0 {
		fmt.Fprintf(w, "%s deleted at revision %s. %s\n", were(t.deletedKeys), t.first, t.first.howToUndo("the deletion"))
	}
}

func (r revision) howToUndo(what string) string {
	if !r.canUndo {
		return fmt.Sprintf("The state before %s was compacted; an earlier snapshot may have it.", what)
	}
	return fmt.Sprintf("For the state before %s, use %s.", what, strings.Join(r.undoFlags(), " "))
}

// suggestRestore prints a command for each deletion that the summary names. Only the user knows whether several
// deletions were one accident.
func (t *historyPrinter) suggestRestore(w io.Writer, b *v1alpha1.EtcdBackup) {
	prefix := cmp.Or(t.query.Key, t.query.Prefix)
	suggest := func(r revision, which string) {
		if prefix != "" && r.canUndo {
			args := []string{"quorate", "restore", "keys", b.Spec.EtcdRef.Name, "-n", b.Namespace, "--backup", b.Name, "--prefix", prefix}
			fmt.Fprintf(w, "To plan the restore of all keys with this prefix from before %s, run: %s --plan\n", which, shell.Command(append(args, r.undoFlags()...)...))
		}
	}
	if t.first == t.last {
		suggest(t.first, "the deletion")
		return
	}
	fmt.Fprintln(w, "Choose the deletion at which the accident began. An earlier revision has older values, and lacks the keys that were created since.")
	suggest(t.first, "the first deletion")
	if t.largestKeys > 1 && t.largest != t.first {
		suggest(t.largest, "the largest deletion")
	}
}
