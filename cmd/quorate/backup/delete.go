package backup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"

	"github.com/spf13/cobra"

	"github.com/quorate/quorate/cmd/quorate/cli"
	"github.com/quorate/quorate/internal/backup"
	"github.com/quorate/quorate/internal/backup/standalone"
	"github.com/quorate/quorate/internal/base/format"
	"github.com/quorate/quorate/internal/operate"
)

const deleteHelp = `Delete what the retention never prunes: an imported snapshot or, with --history, all snapshots
and recorded changes of the earlier or concurrent history that --snapshot belongs to.

The command prints a plan, and asks for confirmation and for the name of the cluster. It refuses
the current history, objects that the backup's key does not verify, and any deletion during a
restore. You need the same access as for quorate backup keys, and permission to list the
operations and the Etcds in the backup's namespace.

Without --force, it also refuses a history that was written in the last week, that began before a
concurrent one, or whose data the current cluster has started without.

If the command is interrupted, run it again.`

type deleteOptions struct {
	snapshot, confirm             string
	history, force, planOnly, yes bool
}

func newDeleteCommand(o *options) *cobra.Command {
	var d deleteOptions
	cmd := &cobra.Command{
		Use:     "delete BACKUP --snapshot SNAPSHOT",
		Short:   "Delete an imported snapshot, or an earlier or concurrent history",
		Long:    deleteHelp,
		Example: `  quorate backup delete hourly --snapshot etcd-20300102T150405Z.snapshot.age --history --plan -n shop`,
		Args:    cli.UsageArgs(cobra.MaximumNArgs(1)),
		RunE: func(cmd *cobra.Command, args []string) error {
			if len(args) == 0 || d.snapshot == "" {
				return cli.UsageError(errors.New("name a backup or pass --store, and name the snapshot to delete with --snapshot"))
			}
			w := &workspace{options: o, stderr: cmd.ErrOrStderr()}
			if err := w.connectTo(cmd.Context(), args[0]); err != nil {
				return err
			}
			return w.deleteSnapshots(cmd, d)
		},
	}
	flags := cmd.Flags()
	flags.StringVar(&d.snapshot, "snapshot", "", "Name of the snapshot to delete. Required.")
	flags.BoolVar(&d.history, "history", false, "Delete all snapshots and recorded changes of the snapshot's history.")
	flags.BoolVar(&d.force, "force", false, "Delete a history although the plan warns that it may still be needed.")
	flags.BoolVar(&d.planOnly, "plan", false, "Print the plan and exit without changing anything.")
	flags.BoolVarP(&d.yes, "yes", "y", false, "Skip the yes/no prompt. You must still type the cluster name or pass --confirm.")
	flags.StringVar(&d.confirm, "confirm", "", "Name of the cluster, to confirm the deletion without typing the name at the prompt.")
	o.flags.AddFlags(flags)
	return cmd
}

func (w *workspace) planDelete(ctx context.Context, d deleteOptions) (backup.DeletePlan, error) {
	plan, err := w.repository.PlanDelete(ctx, d.snapshot, d.history)
	if w.backup != nil {
		if err := operate.CheckNoRestore(ctx, w.client, w.backup, plan.Objects); err != nil {
			return backup.DeletePlan{}, err
		}
	}
	return plan, w.explainRefusal(err)
}

func (w *workspace) deleteSnapshots(cmd *cobra.Command, d deleteOptions) error {
	ctx, out, cluster := cmd.Context(), cmd.OutOrStdout(), w.repository.Owner.Cluster
	plan, err := w.planDelete(ctx, d)
	if err != nil {
		return err
	}
	printDeletePlan(out, cluster, plan)
	risks := plan.Risks(w.now())
	for _, risk := range risks {
		fmt.Fprintln(out, "Warning:", risk)
	}
	if len(risks) > 0 && !d.force {
		return errors.New("the history may still be needed, so nothing was deleted; to delete it despite the warnings, pass --force")
	}
	if d.planOnly {
		return nil
	}
	if w.repository.Owner == standalone.OwnerOf(d.confirm) { // quorate backup list shows such a backup under its --name.
		d.confirm = cluster
	}
	if err := cli.NewPerson(cmd.InOrStdin(), w.stderr).Confirm(cli.Confirmation{
		Question: "\nDelete this data?", NameRequest: "Type the cluster name to confirm: ", Name: cluster, IsAgreed: d.yes, GivenName: d.confirm,
	}); err != nil {
		return err
	}
	// A restore may have begun while the prompt waited.
	if again, err := w.planDelete(ctx, d); err != nil || !slices.Equal(again.Objects, plan.Objects) {
		return cmp.Or(err, errors.New("the history has changed since the plan, so its cluster may still run; nothing was deleted"))
	}
	err = w.repository.DeletePlanned(ctx, plan, func(name string) { fmt.Fprintln(out, "Deleted", name) })
	if w.backup != nil {
		if err := operate.ListAgain(w.backup, w.now()).Send(ctx, w.client); err != nil {
			fmt.Fprintf(w.stderr, "Warning: the backup may list the deleted snapshots for another 30 minutes: %v.\n", err)
		}
	}
	return err
}

func printDeletePlan(out io.Writer, cluster string, plan backup.DeletePlan) {
	fmt.Fprintf(out, "Delete %s and %s of recorded changes of cluster %s:\n",
		format.Count(len(plan.Snapshots), "snapshot", "snapshots"), format.Count(plan.Segments, "segment", "segments"), cluster)
	for _, e := range plan.Snapshots {
		note := ""
		if e.UndoOf != "" {
			note = ", safety snapshot of restore " + e.UndoOf
		}
		fmt.Fprintf(out, "  %s (revision %d, %s%s)\n", e.Name, e.Revision, format.Bytes(e.Size), note)
	}
	if !plan.Deleted.Until.IsZero() {
		fmt.Fprintf(out, "Deleted history: %s\nKept history:    %s\n", plan.Deleted, plan.Kept)
		fmt.Fprintln(out, "The backup may report SnapshotsVanished for a day.")
	}
	fmt.Fprintln(out, "This cannot be undone. Make sure that no restore and no manifest's restoreFrom needs this data.")
}
