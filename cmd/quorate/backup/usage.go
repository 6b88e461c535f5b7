package backup

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"os"

	"github.com/spf13/cobra"

	"github.com/quorate/quorate/internal/base/format"
	"github.com/quorate/quorate/internal/snapshot"
	"github.com/quorate/quorate/internal/snapshot/diff"
)

func newUsageCommand(o *options) *cobra.Command {
	var s source
	q, byKind := snapshot.Query{AllVersions: true, KeysOnly: true}, false
	cmd := &cobra.Command{
		Use:   "usage BACKUP",
		Short: "Show which keys take the most space in a snapshot",
		Long: `Show the 50 largest groups of keys, by prefix or, for Kubernetes objects, by namespace and kind.
Sizes are those of keys and values. Old versions are the overwritten and deleted values, and
the deletions, that a compaction would remove. To look inside a prefix, pass it with --prefix.

` + sourceHelp,
		Example: `  quorate backup usage hourly -n shop
  quorate backup usage --file snapshot.db --by-kind`,
		RunE: func(cmd *cobra.Command, args []string) error {
			return o.read(cmd, s, args, func(ctx context.Context, f *opened) error {
				info, err := os.Stat(f.path)
				if err != nil {
					return err
				}
				u, err := diff.UsageOf(f.records(ctx, q), q.Prefix, byKind)
				if err != nil {
					return err
				}
				if o.output != "table" {
					return encodeUsage(newEncoder(cmd.OutOrStdout(), o.output), f, info.Size(), u)
				}
				return printUsage(cmd.OutOrStdout(), f, info.Size(), u)
			})
		},
	}
	cmd.Flags().StringVar(&q.Prefix, "prefix", "", prefixUsage)
	cmd.Flags().BoolVar(&byKind, "by-kind", false, "Add up the Kubernetes objects of each kind across all namespaces.")
	s.addFlags(cmd)
	o.addFlags(cmd)
	return cmd
}

func describeSize(s diff.Size) string {
	return fmt.Sprintf("%s in %s, and %s in %s", format.Bytes(s.Bytes), format.Count(int(s.Keys), "key", "keys"),
		format.Bytes(s.OldBytes), format.Count(int(s.OldVersions), "old version", "old versions"))
}

func printUsage(out io.Writer, f *opened, fileSize int64, u diff.Usage) error {
	_, err := fmt.Fprintf(out, "At revision %d: %s. The file has %s.\n", f.at(), describeSize(u.Total), format.Bytes(fileSize))
	if err != nil {
		return outputError(err)
	}
	const columns = "SIZE\tKEYS\tOLD SIZE\tOLD VERSIONS"
	objects, keys := newTable(out, "\nNAMESPACE", "KIND", columns), newTable(out, "\nPREFIX", columns)
	for _, g := range u.Groups {
		t, cells := keys, []any{cell(cmp.Or(g.Prefix, "(none)"))}
		if g.Kind != "" {
			t, cells = objects, []any{cell(cmp.Or(g.Namespace, "-")), cell(g.Kind)}
		}
		err = cmp.Or(err, t.add(append(cells, format.Bytes(g.Bytes), g.Keys, format.Bytes(g.OldBytes), g.OldVersions)...))
	}
	if err = cmp.Or(err, objects.flush(), keys.flush()); err != nil || u.Other == (diff.Size{}) {
		return err
	}
	_, err = fmt.Fprintf(out, "Elsewhere: %s.\n", describeSize(u.Other))
	return outputError(err)
}

func sizeFields(s diff.Size) []field {
	return []field{{"bytes", s.Bytes}, {"keys", s.Keys}, {"oldBytes", s.OldBytes}, {"oldVersions", s.OldVersions}}
}

func encodeUsage(e *encoder, f *opened, fileSize int64, u diff.Usage) error {
	e.member("snapshot")
	e.object(dataField("name", f.name), field{"revision", f.at()}, field{"fileBytes", fileSize})
	e.member("total")
	e.object(sizeFields(u.Total)...)
	e.member("groups")
	for _, g := range u.Groups {
		if err := e.item(append(present(dataField("prefix", g.Prefix), dataField("namespace", g.Namespace), dataField("kind", g.Kind)), sizeFields(g.Size)...)...); err != nil {
			return err
		}
	}
	e.endList()
	e.member("other")
	e.object(sizeFields(u.Other)...)
	return e.end()
}
