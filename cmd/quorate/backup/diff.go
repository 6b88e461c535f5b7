package backup

import (
	"bufio"
	"cmp"
	"context"
	"encoding/gob"
	"errors"
	"fmt"
	"io"
	"iter"
	"os"
	"slices"

	"github.com/spf13/cobra"

	"github.com/quorate/quorate/cmd/quorate/cli"
	"github.com/quorate/quorate/internal/snapshot"
	"github.com/quorate/quorate/internal/snapshot/diff"
)

type diffOptions struct {
	from, to    source
	files       []string
	prefix      string
	summaryOnly bool
}

func newDiffCommand(o *options) *cobra.Command {
	var d diffOptions
	cmd := &cobra.Command{
		Use:   "diff BACKUP",
		Short: "Show which keys differ between two snapshots",
		Long: `Show which keys were deleted, changed or added between two states. The output begins with a
summary by prefix or, for Kubernetes objects, by namespace and kind. It has no values, and a key
that was rewritten with the same value has not changed. Differences do not affect the exit code.

--snapshot, --revision, --time and --latest select the first state. The flags that begin with
--to select the second, which defaults to the latest state. If --snapshot is the only named
snapshot and another of these flags is set, both states are read from that snapshot. Without
any of these flags, the two newest snapshots are compared.

With --file instead of BACKUP, once or twice, local snapshots are read, and no cluster is
needed. Otherwise you need the same access as for quorate backup keys.`,
		Example: `  quorate backup diff hourly -n shop
  quorate backup diff hourly --revision 48100 --to-revision 48101 -n shop
  quorate backup diff --file monday.db --file tuesday.db --summary`,
		RunE: func(cmd *cobra.Command, args []string) error {
			if err := d.setArgs(args); err != nil {
				return err
			}
			return o.inWorkspace(cmd, d.from.scratch, func(ctx context.Context, w *workspace) error { return w.diff(ctx, cmd.OutOrStdout(), d) })
		},
	}
	cmd.Flags().StringArrayVar(&d.files, "file", nil, "Read this snapshot file instead of a backup. Repeat the flag for the second file.")
	cmd.Flags().StringVar(&d.prefix, "prefix", "", prefixUsage)
	cmd.Flags().BoolVar(&d.summaryOnly, "summary", false, "Print only the summary.")
	cmd.Flags().StringVar(&d.from.snapshot, "snapshot", "", "Start from this snapshot.")
	cmd.Flags().StringVar(&d.to.snapshot, "to-snapshot", "", "Compare with this snapshot.")
	d.from.addScratchFlag(cmd)
	addSkipHashCheckFlag(cmd)
	d.from.addTargetFlags(cmd, "", "Start from")
	d.to.addTargetFlags(cmd, "to-", "Compare with")
	o.addFlags(cmd)
	return cmd
}

// setArgs takes the argument BACKUP, or none with --file.
func (d *diffOptions) setArgs(args []string) error {
	atEnds := d.from.isAtEnd() && d.to.isAtEnd()
	switch {
	case len(d.files) > 2:
		return cli.UsageError(errors.New("only two snapshots can be compared"))
	case len(d.files) == 1 && atEnds:
		return cli.UsageError(errors.New("pass a second --file, or an earlier revision of this one with --revision"))
	case len(args) == 1 && d.from.isAtEnd() && d.from.snapshot == "" && (!atEnds || d.to.snapshot != ""):
		return cli.UsageError(errors.New("select the first state too, with --snapshot, --revision or --time"))
	case len(d.files) > 0:
		d.from.file, d.to.file = d.files[0], d.files[len(d.files)-1]
	}
	if err := cmp.Or(d.from.setArgs(args), d.to.setArgs(args)); err != nil {
		return err
	}
	if !atEnds {
		d.to.snapshot = cmp.Or(d.to.snapshot, d.from.snapshot)
	}
	return nil
}

func (w *workspace) openBoth(ctx context.Context, from, to source) (a, b *opened, err error) {
	if from.file == "" && from.snapshot == "" && from.isAtEnd() {
		if from.snapshot, to.snapshot, err = w.newestTwo(ctx, from.backup); err != nil {
			return nil, nil, err
		}
	}
	if a, err = w.open(ctx, from); err != nil {
		return nil, nil, err
	}
	if b, err = w.open(ctx, to); errors.As(err, new(flagsError)) {
		err = fmt.Errorf("%w. For the second state, write these flags as --to-snapshot and --to-revision", err)
	}
	return a, b, err
}

func (w *workspace) newestTwo(ctx context.Context, name string) (older, newer string, _ error) {
	if err := w.connectTo(ctx, name); err != nil {
		return "", "", err
	}
	newest, err := w.repository.SelectNewest(ctx, 2)
	if err != nil {
		return "", "", w.explainRefusal(err)
	}
	if len(newest) < 2 {
		return "", "", fmt.Errorf("%s has fewer than two snapshots; to compare with an earlier revision, use --revision", name)
	}
	w.printWarnings(newest[0])
	return newest[1].Base.Name, newest[0].Base.Name, nil
}

func (w *workspace) diff(ctx context.Context, out io.Writer, d diffOptions) error {
	a, b, err := w.openBoth(ctx, d.from, d.to)
	if err != nil {
		return err
	}
	// The summary comes first, so the changes wait in a file.
	summarizer := diff.Summarizer{Prefix: d.prefix}
	path, erase, err := snapshot.Spill(ctx, w.dir, 0, func(file io.Writer) error {
		spool := gob.NewEncoder(file)
		for c, err := range diff.Snapshots(ctx, w.worker, a.side(), b.side(), d.prefix) {
			if err == nil && !d.summaryOnly {
				err = spool.Encode(c)
			}
			if err != nil {
				return err
			}
			summarizer.Add(c)
		}
		return nil
	})
	if err != nil {
		return err
	}
	w.files = append(w.files, erase)
	summary := summarizer.Summary()
	if w.output != "table" {
		return encodeDiff(newEncoder(out, w.output), a, b, summary, spooled(ctx, path), d.summaryOnly)
	}
	t := summary.Total
	if _, err := fmt.Fprintf(out, "From %s to %s: %d deleted, %d changed, %d added.\n", a.describe(), b.describe(), t.Deleted, t.Changed, t.Added); err != nil || t.Sum() == 0 {
		return outputError(err)
	}
	if err := printSummary(out, summary); err != nil || d.summaryOnly {
		return err
	}
	return printChanges(out, spooled(ctx, path))
}

func (f *opened) side() diff.Side { return diff.Side{Name: f.name, Path: f.path, Revision: f.revision} }

func (f *opened) describe() string {
	if f.revision == 0 {
		return cell(f.name)
	}
	return fmt.Sprintf("%s at revision %d", cell(f.name), f.revision)
}

func spooled(ctx context.Context, path string) iter.Seq2[diff.Change, error] {
	return func(yield func(diff.Change, error) bool) {
		file, err := os.Open(path)
		if err != nil {
			yield(diff.Change{}, err)
			return
		}
		defer func() { _ = file.Close() }() // It is only read.
		for spool := gob.NewDecoder(bufio.NewReader(file)); ; {
			var c diff.Change
			if err := cmp.Or(ctx.Err(), spool.Decode(&c)); errors.Is(err, io.EOF) || !yield(c, err) || err != nil {
				return
			}
		}
	}
}

// printSummary has a table for Kubernetes objects, and one for other keys.
func printSummary(out io.Writer, s diff.Summary) (err error) {
	objects, keys := newTable(out, "\nNAMESPACE", "KIND", "DELETED", "CHANGED", "ADDED"), newTable(out, "\nPREFIX", "DELETED", "CHANGED", "ADDED")
	for _, g := range s.Groups {
		if g.Kind != "" {
			err = cmp.Or(err, objects.add(cell(cmp.Or(g.Namespace, "-")), cell(g.Kind), g.Deleted, g.Changed, g.Added))
		} else {
			err = cmp.Or(err, keys.add(cell(cmp.Or(g.Prefix, "(none)")), g.Deleted, g.Changed, g.Added))
		}
	}
	if err = cmp.Or(err, objects.flush(), keys.flush()); err == nil && s.Other.Sum() > 0 {
		_, err = fmt.Fprintf(out, "Elsewhere: %d deleted, %d changed, %d added.\n", s.Other.Deleted, s.Other.Changed, s.Other.Added)
		return outputError(err)
	}
	return err
}

func printChanges(out io.Writer, changes iter.Seq2[diff.Change, error]) error {
	t := newTable(out, "\nCHANGE", "KEY")
	for c, err := range changes {
		if err == nil {
			err = t.add(c.Action, cell(c.Key))
		}
		if err != nil {
			return err
		}
	}
	return t.flush()
}

// present drops the fields that have a zero value.
func present(fields ...field) []field {
	return slices.DeleteFunc(fields, func(f field) bool { return f.value == "" || f.value == int64(0) })
}

func countFields(c diff.Counts) []field {
	return []field{{"deleted", c.Deleted}, {"changed", c.Changed}, {"added", c.Added}}
}

func encodeDiff(e *encoder, a, b *opened, s diff.Summary, changes iter.Seq2[diff.Change, error], summaryOnly bool) error {
	e.member("from")
	e.object(present(dataField("snapshot", a.name), field{"revision", a.revision})...)
	e.member("to")
	e.object(present(dataField("snapshot", b.name), field{"revision", b.revision})...)
	e.member("total")
	e.object(countFields(s.Total)...)
	e.member("groups")
	for _, g := range s.Groups {
		if err := e.item(append(present(dataField("prefix", g.Prefix), dataField("namespace", g.Namespace), dataField("kind", g.Kind)), countFields(g.Counts)...)...); err != nil {
			return err
		}
	}
	e.endList()
	e.member("other")
	if e.object(countFields(s.Other)...); summaryOnly {
		return e.end()
	}
	e.member("changes")
	for c, err := range changes {
		if err == nil {
			err = e.item(present(dataField("key", c.Key), field{"change", string(c.Action)}, field{"fromModRevision", c.Before}, field{"toModRevision", c.After})...)
		}
		if err != nil {
			return err
		}
	}
	e.endList()
	return e.end()
}
