// Package restore is the command that restores a cluster's etcd, with its API or without.
package restore

import (
	"errors"

	"github.com/spf13/cobra"
	"k8s.io/cli-runtime/pkg/genericclioptions"

	"github.com/quorate/quorate/cmd/quorate/cli"
)

type options struct {
	flags         *genericclioptions.ConfigFlags
	live, recover bool
	etcd          string
	recoverQuorum bool
	livePart      liveOptions
	recoverPart   recoverOptions
	output        string
}

const restoreHelp = `Restore a cluster's etcd from a snapshot. Everything written after it is lost.

--etcd restores an Etcd from a snapshot of its EtcdBackup. With --recover-quorum it
needs no snapshot, and goes on with the best member that survived a lost quorum. The
plan comes first, and the name is typed. A member whose node stays off is given up with
--without.

--live restores a Talos cluster whose API answers. The plan comes first: what is lost, what
happens in which order, what stands in the way. Then it asks, and wants the
cluster's name typed. The controller does the work; --follow shows it, over the time
without an API and through whichever control plane answers.

--recover-cluster needs no Kubernetes: this process wipes and recovers the control
planes itself, from the secrets bundle and the object store. It goes on with a restore
that has stopped half-way, and begins one for a cluster that is lost. A control plane
that stays off is left out with --without. AWS_ACCESS_KEY_ID, AWS_SECRET_ACCESS_KEY and,
for credentials that last for a time, AWS_SESSION_TOKEN are the store's.

Exit codes: 0 restored (with --live or --etcd and without --follow: ordered), 1 refused, declined,
paused or failed, 2 usage.`

const restoreExample = `  quorate restore --etcd orders --override --follow
  quorate restore --etcd orders --recover-quorum --plan
  quorate restore --live --plan
  quorate restore --live --override --follow
  quorate restore --live --cluster prod --backup nightly --snapshot etcd-20300102T150405Z.snapshot.age --override
  quorate restore --recover-cluster --bundle secrets.yaml --store s3://backups/prod --s3-endpoint https://s3.example.com \
    --snapshot etcd-20300102T150405Z.snapshot.age --node-endpoint 192.0.2.11 --node-endpoint 192.0.2.12 --node-endpoint 192.0.2.13`

// NewCommand returns quorate restore. version is the program's.
func NewCommand(version string) *cobra.Command {
	o := options{flags: cli.NewConfigFlags()}
	o.livePart.version, o.recoverPart.version = version, version
	o.flags.ClusterName = nil // --cluster is the TalosCluster
	cmd := &cobra.Command{
		Use:     "restore (--etcd NAME | --live | --recover-cluster)",
		Short:   "Restore a cluster's etcd from a snapshot, with its API or without",
		Long:    restoreHelp,
		Example: restoreExample,
		Args:    cli.UsageArgs(cobra.NoArgs),
		RunE:    func(cmd *cobra.Command, _ []string) error { return runRestore(cmd, o) },
	}
	flags := cmd.Flags()
	flags.BoolVar(&o.live, "live", false, "restore a cluster whose API answers")
	flags.BoolVar(&o.recover, "recover-cluster", false, "recover a cluster without its API, or go on with a restore that has stopped")
	flags.StringVar(&o.etcd, "etcd", "", "Etcd to restore")
	flags.BoolVar(&o.recoverQuorum, "recover-quorum", false, "with --etcd: go on with what the best surviving member has")
	o.livePart.addFlags(flags)
	o.recoverPart.addFlags(flags)
	cli.AddOutputFlag(cmd, &o.output, cli.ListFormats)
	o.flags.AddFlags(flags)
	return cmd
}

var errWhichRestore = errors.New("which restore? Give --live for a cluster whose API answers, or --recover-cluster for one without; for an Etcd, give --etcd NAME")

func runRestore(cmd *cobra.Command, o options) error {
	if err := cli.CheckOutput(o.output, cli.ListFormats); err != nil {
		return err
	}
	p := cli.NewPerson(cmd.InOrStdin(), cmd.ErrOrStderr())
	if o.etcd != "" {
		return runEtcd(cmd.Context(), o, p, cmd.OutOrStdout())
	}
	if o.live == o.recover || o.recoverQuorum {
		return cli.UsageError(errWhichRestore)
	}
	if o.recover {
		return runRecover(cmd, o.recoverPart, o.livePart, p, o.output)
	}
	return runLive(cmd, o.flags, o.livePart, p, o.output)
}
