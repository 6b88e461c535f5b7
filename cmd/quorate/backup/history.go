package backup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"

	"github.com/spf13/cobra"

	"github.com/quorate/quorate/cmd/quorate/cli"
	"github.com/quorate/quorate/internal/base/format"
	"github.com/quorate/quorate/internal/snapshot"
)

// maxRowsPerRevision is how many changes of one revision a table lists. More are counted in one row.
const maxRowsPerRevision = 10

type historyOptions struct {
	query           snapshot.Query
	deleted, expand bool
}

func newHistoryCommand(o *options) *cobra.Command {
	var s source
	h := historyOptions{query: snapshot.Query{History: true, KeysOnly: true}}
	cmd := &cobra.Command{
		Use:   "history BACKUP [SNAPSHOT] [KEY]",
		Short: "Show the revisions at which keys were written or deleted",
		Long: `Show the writes and deletions of KEY, of the keys under --prefix, or of all keys, oldest
first. A snapshot has every change since etcd's last compaction. --revision ends the history
at that revision.

The column UNDO WITH has the revision at which a deleted or overwritten value can be read.
A table has one row for a revision that changed more than ten keys, unless --expand is set.

` + sourceHelp,
		Example: `  quorate backup history hourly --prefix /orders/ --deleted -n shop
  quorate backup history --file snapshot.db /orders/17`,
		RunE: func(cmd *cobra.Command, args []string) error {
			if args, h.query.Key = s.cutKey(args); h.query.Key != "" && h.query.Prefix != "" {
				return cli.UsageError(errors.New("a key cannot be combined with --prefix"))
			}
			return o.read(cmd, s, args, func(ctx context.Context, f *opened) error { return o.history(ctx, cmd, f, h) })
		},
	}
	cmd.Flags().StringVar(&h.query.Prefix, "prefix", "", prefixUsage)
	cmd.Flags().BoolVar(&h.deleted, "deleted", false, "Show only deletions.")
	cmd.Flags().BoolVar(&h.expand, "expand", false, "List every key of a revision that changed many.")
	s.addFlags(cmd)
	o.addFlags(cmd)
	return cmd
}

func (o *options) history(ctx context.Context, cmd *cobra.Command, f *opened, h historyOptions) error {
	e := newEncoder(cmd.OutOrStdout(), o.output)
	t := &historyTable{table: newTable(cmd.OutOrStdout(), "REVISION", "CHANGE", "UNDO WITH", "KEY"), held: &f.held, expand: h.expand}
	for r, err := range f.records(ctx, h.query) {
		switch {
		case err != nil, h.deleted && !r.Deleted:
		case o.output == "table":
			err = t.addChange(r)
		default:
			err = e.item(changeFields(r, f.held)...)
		}
		if err != nil {
			return err
		}
	}
	if o.output != "table" {
		e.endList()
		return e.end()
	}
	if err := errors.Join(t.endRevision(), t.flush()); err != nil {
		return err
	}
	t.summarize(cmd.ErrOrStderr())
	return nil
}

const (
	created = "created"
	updated = "updated"
	deleted = "deleted"
)

func changeOf(r snapshot.Record) string {
	switch {
	case r.Deleted:
		return deleted
	case r.Version == 1:
		return created
	}
	return updated
}

func changeFields(r snapshot.Record, held snapshot.Revisions) []field {
	fields := []field{{"revision", r.ModRevision}, {"change", changeOf(r)}, dataField("key", string(r.Key))}
	if !r.Deleted {
		fields = append(fields, field{"version", r.Version}, field{"size", r.Size})
	}
	if r.Lease != 0 {
		fields = append(fields, field{"lease", leaseID(r.Lease)})
	}
	if changeOf(r) != created && held.Has(r.ModRevision-1) {
		fields = append(fields, field{"undoRevision", r.ModRevision - 1})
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

// historyTable gathers the changes of one revision before it prints them.
type historyTable struct {
	*table
	held   *snapshot.Revisions
	expand bool

	revision int64
	// pending has the first changes of the revision, and spans has all of them by their kind.
	pending []snapshot.Record
	spans   map[string]span

	// These describe the deletions: how many keys, the first and the last revision, and the one that deleted the most.
	deletedKeys, largestKeys int
	first, last, largest     int64
}

func (t *historyTable) addChange(r snapshot.Record) error {
	if r.ModRevision != t.revision {
		if err := t.endRevision(); err != nil {
			return err
		}
		t.revision, t.pending, t.spans = r.ModRevision, t.pending[:0], map[string]span{}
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

func (t *historyTable) endRevision() (err error) {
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

func (t *historyTable) addRow(change, keys string) error {
	undo := fmt.Sprintf("--revision %d", t.revision-1)
	if change == created {
		undo = "-"
	} else if !t.held.Has(t.revision - 1) {
		undo = "(compacted)"
	}
	return t.add(t.revision, change, undo, keys)
}

// summarize comes last, where a long table does not push it off the screen.
func (t *historyTable) summarize(w io.Writer) {
	if t.rows == 0 {
		fmt.Fprint(w, "No changes found. ")
	}
	fmt.Fprintf(w, "The snapshot holds %s.", t.held)
	if t.held.First > 1 {
		fmt.Fprint(w, " Earlier changes were compacted, and may be missing.")
	}
	fmt.Fprintln(w)
	were := func(keys int) string { return format.Count(keys, "key was", "keys were") }
	if t.first != t.last {
		fmt.Fprintf(w, "%s deleted in revisions %d to %d. %s\n", were(t.deletedKeys), t.first, t.last, t.howToUndo(t.first, "the first deletion"))
	}
	if t.first != t.last && t.largestKeys > 1 {
		fmt.Fprintf(w, "The largest deletion removed %d keys at revision %d. %s\n", t.largestKeys, t.largest, t.howToUndo(t.largest, "it"))
	} else if t.first == t.last && t.deletedKeys > 0 {
		fmt.Fprintf(w, "%s deleted at revision %d. %s\n", were(t.deletedKeys), t.first, t.howToUndo(t.first, "the deletion"))
	}
}

func (t *historyTable) howToUndo(revision int64, what string) string {
	if !t.held.Has(revision - 1) {
		return fmt.Sprintf("The state before %s was compacted; an earlier snapshot may have it.", what)
	}
	return fmt.Sprintf("For the state before %s, use --revision %d.", what, revision-1)
}
