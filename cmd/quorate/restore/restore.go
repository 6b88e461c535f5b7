// Package restore is the command that restores a cluster's etcd, with its API or without.
package restore

import (
	"errors"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
	"k8s.io/cli-runtime/pkg/genericclioptions"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/cmd/quorate/cli"
	"github.com/quorate/quorate/internal/restore"
)

type options struct {
	flags          *genericclioptions.ConfigFlags
	etcd           string
	recoverQuorum  bool
	allowOutdated  bool
	withoutForeign []v1alpha1.HexID
	allowUnchecked bool
	livePart       liveOptions
	recoverPart    recoverOptions
	target         *cli.TargetFlags
	output         string

	allowDisablingAuthentication bool

	// restoreFlags defines the flags of all three kinds of restore. Each subcommand picks its own.
	restoreFlags *pflag.FlagSet
}

const restoreHelp = `Restore etcd from a snapshot, or to a time or a revision. All later writes are lost.

Choose the subcommand for what you need to restore:

  etcd NAME       an Etcd resource
  talos [NAME]    a Talos cluster whose Kubernetes API is available
  talos-offline   a Talos cluster whose Kubernetes API is down

To bring back deleted keys of an Etcd and lose no other write, use the subcommand keys.

Each subcommand prints a plan and asks for confirmation before it changes anything.`

const restoreExample = `  quorate restore etcd orders --latest --plan
  quorate restore keys orders --prefix /orders/ --revision 48100 --plan
  quorate restore talos --latest --plan
  quorate restore talos-offline --bundle secrets.yaml --store s3://backups/prod --latest --plan \
    --node-endpoint 192.0.2.11 --node-endpoint 192.0.2.12 --node-endpoint 192.0.2.13`

// NewCommand returns quorate restore. version is the program's.
func NewCommand(version string) *cobra.Command {
	cmd := &cobra.Command{
		Use:     "restore",
		Short:   "Restore an Etcd or the etcd of a Talos cluster",
		Long:    restoreHelp,
		Example: restoreExample,
		Args:    cli.UsageArgs(cobra.NoArgs),
		RunE:    func(*cobra.Command, []string) error { return cli.UsageError(errWhichRestore) },
	}
	cmd.AddCommand(newEtcdCommand(version), newKeysCommand(version), newTalosCommand(version), newTalosOfflineCommand(version))
	return cmd
}

// newOptions returns the options of one command, with every default set.
func newOptions(version string) *options {
	o := &options{flags: cli.NewConfigFlags(), target: &cli.TargetFlags{}, restoreFlags: pflag.NewFlagSet("restore", pflag.ContinueOnError)}
	o.livePart.version, o.recoverPart.version = version, version
	o.flags.ClusterName = nil // --cluster could be mistaken for the name of a TalosCluster.
	o.restoreFlags.BoolVar(&o.recoverQuorum, "recover-quorum", false, "Rebuild the cluster from the most up-to-date surviving member instead of a snapshot.")
	o.restoreFlags.BoolVar(&o.allowOutdated, "allow-outdated", false,
		"With --recover-quorum, give up the writes that the backup has and the surviving member lacks.")
	o.livePart.addFlags(o.restoreFlags)
	o.recoverPart.addFlags(o.restoreFlags)
	o.target.AddFlags(o.restoreFlags)
	return o
}

// addFlags gives a subcommand the flags that every restore has, and the named ones.
func (o *options) addFlags(cmd *cobra.Command, names ...string) {
	names = append(names, "snapshot", "time", "revision", "latest", "plan", "yes", "confirm")
	for _, name := range names {
		cmd.Flags().AddFlag(o.restoreFlags.Lookup(name))
	}
	cli.AddOutputFlag(cmd, &o.output, cli.ListFormats)
}

var errWhichRestore = errors.New("specify what to restore: quorate restore etcd NAME for an Etcd, quorate restore talos for a Talos cluster whose Kubernetes API is available, or quorate restore talos-offline if the API is down")

// checkAndRun checks the flags that the three kinds of restore share, and runs one of them.
func (o options) checkAndRun(cmd *cobra.Command, restoreWith func(options, *cobra.Command, *cli.Person) error) (err error) {
	if err := cli.CheckOutput(o.output, cli.ListFormats); err != nil {
		return err
	}
	if o.livePart.target, err = o.target.Target(time.Now()); err != nil {
		return err
	}
	if o.livePart.target != nil && o.livePart.allowUnsigned {
		return cli.UsageError(errors.New("--allow-unsigned cannot be combined with --time, --revision or --latest, which use only verified snapshots"))
	}
	deadline := o.livePart.writeStopDeadline
	isInRange := deadline >= restore.MinWriteStop && deadline <= restore.MaxWriteStop
	if cmd.Flags().Changed("write-stop-deadline") && !isInRange {
		return cli.UsageError(errors.New("--write-stop-deadline must be between 30s and 24h"))
	}
	if o.allowOutdated && !o.recoverQuorum {
		return cli.UsageError(errors.New("--allow-outdated requires --recover-quorum"))
	}
	return restoreWith(o, cmd, cli.NewPerson(cmd.InOrStdin(), cmd.ErrOrStderr()))
}
