package operation

import (
	"fmt"

	"github.com/spf13/cobra"

	"github.com/quorate/quorate/cmd/quorate/cli"
	"github.com/quorate/quorate/internal/operate"
)

const releaseHelp = `Release an object that is held after a restore, or resume a paused TalosOperation.

The command prints what will happen and asks for confirmation. Quorate does not act on
the object before it is released, and what it does afterwards may be irreversible.

Specify an operation by NAME, and a TalosMachine or an Etcd by KIND/NAME.

Exit codes:

  0  the object was released
  1  the object is neither held nor paused, or the release was refused or failed
  2  usage error`

func newReleaseCommand(o *options) *cobra.Command {
	yes := false
	cmd := &cobra.Command{
		Use:   "release [KIND/]NAME",
		Short: "Release an object that is held after a restore, or resume a paused operation",
		Long:  releaseHelp,
		Example: `  quorate operation release rewind
  quorate operation release talosmachine/cp-3 -n factory
  quorate operation release etcd/orders --yes`,
		Args:              cli.UsageArgs(cobra.ExactArgs(1)),
		ValidArgsFunction: o.complete(true),
		RunE:              func(cmd *cobra.Command, args []string) error { return o.release(cmd, args[0], yes) },
	}
	cmd.Flags().BoolVarP(&yes, "yes", "y", false, "Do not ask for confirmation.")
	o.addFlags(cmd)
	return cmd
}

func (o *options) release(cmd *cobra.Command, arg string, yes bool) error {
	s, err := subjectOf(arg)
	if err != nil {
		return err
	}
	namespace, err := o.connect()
	if err != nil {
		return err
	}
	found, err := o.find(cmd.Context(), namespace, arg)
	if err != nil {
		return err
	}
	release, err := operate.Release(found)
	if err != nil {
		return err
	}
	fmt.Fprintln(cmd.ErrOrStderr(), release.Effect)
	if !yes {
		if err := cli.NewPerson(cmd.InOrStdin(), cmd.ErrOrStderr()).Agree("Release it?"); err != nil {
			return err
		}
	}
	if err := release.Send(cmd.Context(), o.client); err != nil {
		return fmt.Errorf("release %s in %s: %w", s, namespace, err)
	}
	fmt.Fprintf(cmd.OutOrStdout(), "%s released\n", s)
	return nil
}
