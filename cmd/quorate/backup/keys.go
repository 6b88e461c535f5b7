package backup

import (
	"context"
	"errors"
	"fmt"
	"io"
	"strconv"

	"github.com/spf13/cobra"

	"github.com/quorate/quorate/cmd/quorate/cli"
	"github.com/quorate/quorate/internal/base/format"
	"github.com/quorate/quorate/internal/base/screen"
	"github.com/quorate/quorate/internal/snapshot"
)

const prefixUsage = "Select the keys that begin with this prefix."

func newKeysCommand(o *options) *cobra.Command {
	var s source
	q := snapshot.Query{KeysOnly: true}
	cmd := &cobra.Command{
		Use:   "keys BACKUP",
		Short: "List the keys in a snapshot",
		Long:  "List the keys in a snapshot, with their revisions, versions, sizes and leases.\n\n" + sourceHelp,
		Example: `  quorate backup keys hourly --prefix /orders/ -n shop
  quorate backup keys --file snapshot.db --revision 48100 -o json`,
		RunE: func(cmd *cobra.Command, args []string) error {
			return o.read(cmd, s, args, func(ctx context.Context, f *opened) error { return o.listRecords(ctx, cmd, f, q) })
		},
	}
	cmd.Flags().StringVar(&q.Prefix, "prefix", "", prefixUsage)
	s.addFlags(cmd)
	o.addFlags(cmd)
	return cmd
}

func newGetCommand(o *options) *cobra.Command {
	var s source
	var q snapshot.Query
	cmd := &cobra.Command{
		Use:   "get BACKUP KEY",
		Short: "Print the value of a key in a snapshot",
		Long: `Print the value of KEY, or with --prefix instead of KEY, the values of several keys.

The value of one key is written to a file or a pipe byte for byte. On a terminal and in
tables, control characters are escaped. In JSON and YAML, a binary key or value is in the
field keyBase64 or valueBase64. The exit code is 1 if KEY does not exist.

` + sourceHelp,
		Example: `  quorate backup get hourly /orders/17 --revision 48100 -n shop > order.json
  quorate backup get --file snapshot.db --prefix /orders/ -o json`,
		RunE: func(cmd *cobra.Command, args []string) error {
			if cmd.Flags().Changed("prefix") {
				return o.read(cmd, s, args, func(ctx context.Context, f *opened) error { return o.listRecords(ctx, cmd, f, q) })
			}
			args, q.Key = s.cutKey(args)
			if q.Key == "" && len(args) < 2 { // read explains a surplus argument.
				return cli.UsageError(errors.New("name a key, or select several with --prefix"))
			}
			return o.read(cmd, s, args, func(ctx context.Context, f *opened) error { return o.printValue(ctx, cmd.OutOrStdout(), f, q) })
		},
	}
	cmd.Flags().StringVar(&q.Prefix, "prefix", "", prefixUsage)
	s.addFlags(cmd)
	o.addFlags(cmd)
	return cmd
}

// cutKey takes a key off the end of the arguments, unless the last one is BACKUP. It leaves a snapshot's name there too, to be refused,
// because the search for such a key in another snapshot would look like a result.
func (s *source) cutKey(args []string) (rest []string, key string) {
	last := len(args) - 1
	if last < 0 || last == 0 && s.file == "" {
		return args, ""
	}
	if _, isSnapshot := snapshot.ParseName(args[last]); isSnapshot {
		return args, ""
	}
	return args[:last], args[last]
}

// leaseID is in hexadecimal, as etcdctl's lease commands take it.
func leaseID(id int64) string { return strconv.FormatInt(id, 16) }

func recordFields(r snapshot.Record, withValue bool) []field {
	fields := []field{dataField("key", string(r.Key)), {"createRevision", r.CreateRevision}, {"modRevision", r.ModRevision}, {"version", r.Version}, {"size", r.Size}}
	if r.Lease != 0 {
		fields = append(fields, field{"lease", leaseID(r.Lease)})
	}
	if withValue {
		fields = append(fields, dataField("value", string(r.Value)))
	}
	return fields
}

func (o *options) listRecords(ctx context.Context, cmd *cobra.Command, f *opened, q snapshot.Query) error {
	e, t := newEncoder(cmd.OutOrStdout(), o.output), newTable(cmd.OutOrStdout(), "KEY", "VALUE")
	if q.KeysOnly {
		t = newTable(cmd.OutOrStdout(), "KEY", "CREATED", "MODIFIED", "VERSION", "BYTES", "LEASE")
	}
	for r, err := range f.records(ctx, q) {
		switch {
		case err != nil:
		case o.output != "table":
			err = e.item(recordFields(r, !q.KeysOnly)...)
		case !q.KeysOnly:
			err = t.add(cell(string(r.Key)), cell(string(r.Value)))
		case r.Lease == 0:
			err = t.add(cell(string(r.Key)), r.CreateRevision, r.ModRevision, r.Version, r.Size, "-")
		default:
			err = t.add(cell(string(r.Key)), r.CreateRevision, r.ModRevision, r.Version, r.Size, leaseID(r.Lease))
		}
		if err != nil {
			return err
		}
	}
	if o.output != "table" {
		e.endList()
		return e.end()
	}
	if err := t.flush(); err != nil {
		return err
	}
	fmt.Fprintf(cmd.ErrOrStderr(), "%s at revision %d. The snapshot holds %s.\n", format.Count(t.rows, "key", "keys"), f.at(), f.held)
	return nil
}

func (o *options) printValue(ctx context.Context, w io.Writer, f *opened, q snapshot.Query) error {
	for r, err := range f.records(ctx, q) {
		switch {
		case err != nil:
			return err
		case o.output != "table":
			e := newEncoder(w, o.output)
			e.object(recordFields(r, true)...)
			return e.end()
		case cli.IsTerminal(w):
			_, err = fmt.Fprintf(w, "%s\n", forTerminal(r.Value))
		default:
			_, err = screen.Bare(w).Write(r.Value)
		}
		return outputError(err)
	}
	return explainMissing(ctx, f, q.Key)
}

// explainMissing says when a key was deleted, if the snapshot still knows.
func explainMissing(ctx context.Context, f *opened, key string) error {
	var last snapshot.Record
	for r, err := range f.records(ctx, snapshot.Query{Key: key, History: true, KeysOnly: true}) {
		if err != nil {
			return err
		}
		last = r
	}
	if !last.Deleted {
		return fmt.Errorf("key %s does not exist at revision %d; the snapshot holds %s", cell(key), f.at(), f.held)
	}
	if before := last.ModRevision - 1; f.held.Has(before) {
		return fmt.Errorf("key %s was deleted at revision %d; to read its last value, use --revision %d", cell(key), last.ModRevision, before)
	}
	return fmt.Errorf("key %s was deleted at revision %d; this snapshot no longer has its value, but an earlier one may", cell(key), last.ModRevision)
}
