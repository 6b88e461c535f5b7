package restore

import (
	"errors"
	"time"
	"unicode/utf8"

	"github.com/spf13/cobra"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/cmd/quorate/cli"
	"github.com/quorate/quorate/cmd/quorate/operation"
	"github.com/quorate/quorate/internal/operate"
)

const keysHelp = `Write earlier keys back into a running Etcd. Nothing stops, and no key is deleted.

With only --revision, the keys are read from the history of the running cluster. With
--backup, --snapshot, --time or --latest, they are read from an EtcdBackup. Without any
of these, they are read from the newest snapshot. If changes were recorded after that
snapshot, or if it may have the wrong version of disputed data, the command asks for
--snapshot, --time or --latest instead.

By default, only missing keys are created, and keys that had a lease are skipped. A key
that is written or deleted after the plan was made is left alone. The exception is
a key that a client creates and deletes between Quorate's check and its write.

Even --overwrite never replaces a key that has a lease, because the key would stop
expiring. A value within about a key's length of max-request-bytes is skipped, and the
operation then ends as Paused. Raise that option, and repeat the command.

Reading millions of keys from the running cluster delays its clients, which --backup
avoids. The manager keeps the selected keys unencrypted in its scratch space until the
operation ends. One key restore runs in a namespace at a time.

The command prints a plan, asks for confirmation and for the name of the Etcd, and
creates an EtcdOperation, which the controller carries out. To stop it, delete the
operation. To continue, run the command again. The plan's counts come from a dry run in
the controller, so even --plan requires the RBAC verb override on the Etcd.

Exit codes:

  0  the plan was printed, no key needs to be written, the operation was created or,
     with --follow, it completed
  1  the restore was blocked, refused or declined, or it paused or failed
  2  usage error`

const keysExample = `  # Show which keys of revision 48100 are missing
  quorate restore keys orders --prefix /orders/ --revision 48100 --plan

  # Bring them back, and wait until that is done
  quorate restore keys orders --prefix /orders/ --revision 48100 --override --follow

  # Write the operation to a file, to review it and apply it with kubectl
  quorate restore keys orders --prefix /orders/ --revision 48100 --manifest > undelete.yaml

  # Also reset changed keys to their values in a snapshot
  quorate restore keys orders --prefix /config/ --snapshot etcd-20300102T150405Z.snapshot.age --overwrite --override`

type keysOptions struct {
	*options
	request        operate.KeysRequest
	printsManifest bool
}

func newKeysCommand(version string) *cobra.Command {
	o := &keysOptions{options: newOptions(version)}
	cmd := &cobra.Command{
		Use:     "keys NAME --prefix PREFIX",
		Short:   "Write deleted or changed keys back into a running Etcd",
		Long:    keysHelp,
		Example: keysExample,
		Args:    cli.UsageArgs(cobra.ExactArgs(1)),
		RunE: func(cmd *cobra.Command, args []string) error {
			o.etcd = args[0]
			if err := o.complete(cmd); err != nil {
				return err
			}
			return o.run(cmd)
		},
	}
	flags := cmd.Flags()
	flags.StringVar(&o.request.Prefix, "prefix", "", `Restore the keys that begin with this text. Required. "" selects all keys.`)
	flags.BoolVar(&o.request.Overwrite, "overwrite", false, "Also replace the values of existing keys.")
	flags.BoolVar(&o.request.IncludeLeased, "include-leased", false, "Also restore keys whose lease still exists, with that lease.")
	flags.BoolVar(&o.printsManifest, "manifest", false, "Print the EtcdOperation for kubectl apply instead of creating it. Implies --plan.")
	o.addFlags(cmd, "backup", "override", "follow")
	o.addCompletion(cmd, &v1alpha1.EtcdList{}, &v1alpha1.EtcdBackupList{})
	cmd.Flag("revision").Usage = "Read the keys as they were at this etcd revision."
	cmd.Flag("time").Usage = "Read the keys as they were at a time, such as 2030-01-02T15:04:05Z. Requires a continuous backup."
	cmd.Flag("latest").Usage = "Read the keys from the newest state in the object store, including the recorded changes."
	cmd.Flag("backup").Usage = "Name of the EtcdBackup to read the keys from."
	cmd.Flag("snapshot").Usage = "Name of the snapshot to read the keys from."
	cmd.Flag("override").Usage = "Confirm that you accept the writes shown in the plan. Requires the RBAC verb override."
	o.flags.AddFlags(flags)
	return cmd
}

// complete checks the flags, and fills in the request. An empty source flag is an error, so that an unset
// variable in a script does not select another source.
func (o *keysOptions) complete(cmd *cobra.Command) (err error) {
	isSet, l := cmd.Flags().Changed, o.livePart
	switch {
	case o.etcd == "":
		return cli.UsageError(errors.New("the name of the Etcd must not be empty"))
	case !isSet("prefix"):
		return cli.UsageError(errors.New(`--prefix is required; --prefix "" selects all keys`))
	case !utf8.ValidString(o.request.Prefix):
		return cli.UsageError(errors.New("--prefix must be UTF-8 text; use the text that precedes the binary part"))
	case isSet("backup") && l.backup == "", isSet("snapshot") && l.snapshot == "":
		return cli.UsageError(errors.New("--backup and --snapshot must not be empty"))
	}
	if o.request.Target, err = o.target.Target(time.Now()); err != nil {
		return err
	}
	o.request.Backup, o.request.Snapshot = l.backup, l.snapshot
	if err := cli.CheckOutput(o.output, cli.ListFormats); err != nil {
		return err
	}
	if !l.override && !l.planOnly && !o.printsManifest {
		return errors.New("restoring keys requires --override, because it writes to the running cluster. Use --plan to see what would be written")
	}
	return nil
}

func (o *keysOptions) run(cmd *cobra.Command) error {
	ctx, stdout, person := cmd.Context(), cmd.OutOrStdout(), cli.NewPerson(cmd.InOrStdin(), cmd.ErrOrStderr())
	kube, e, err := o.readEtcd(ctx)
	if err != nil {
		return err
	}
	plan, err := operate.PlanKeys(ctx, kube, e, o.request, operation.NewProgress(person.Out, time.Now).Stream)
	if err != nil {
		return err
	}
	if o.printsManifest {
		return o.printManifest(cmd, plan)
	}
	o.livePart.planOnly = o.livePart.planOnly || !plan.HasWrites()
	return o.showAndSubmit(ctx, kube, plan, plan.EtcdPlan(), person, stdout)
}

// printManifest prints the plan on standard error, and the operation on standard output unless it would write no key.
func (o *keysOptions) printManifest(cmd *cobra.Command, plan *operate.KeysPlan) error {
	switch err := plan.WriteText(cmd.ErrOrStderr()); {
	case err != nil:
		return err
	case plan.Blocked != "":
		return errBlocked
	case !plan.HasWrites():
		return nil
	}
	output := o.output
	if output == "table" {
		output = "yaml"
	}
	op, _ := plan.EtcdPlan().Operation(time.Now())
	return cli.PrintData(cmd.OutOrStdout(), operate.ForOutput(op), output)
}
