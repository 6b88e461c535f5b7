package operation

import (
	"fmt"

	"github.com/spf13/cobra"

	"github.com/quorate/quorate/cmd/quorate/cli"
	"github.com/quorate/quorate/internal/operate"
)

const releaseHelp = `Let go what a restore holds, or an operation that is paused, after saying what will
run then.

An operation is released by its name, a machine and an Etcd by kind and name. What
runs after that may not be undone; nothing runs before.

Exit codes: 0 released, 1 neither held nor paused, refused or failed, 2 usage.`

func newReleaseCommand(o *options) *cobra.Command {
	yes := false
	cmd := &cobra.Command{
		Use:   "release [KIND/]NAME",
		Short: "Let an operation, a machine or an Etcd that a restore holds go on",
		Long:  releaseHelp,
		Example: `  quorate operation release rewind
  quorate operation release talosmachine/cp-3 -n factory
  quorate operation release etcd/orders --yes`,
		Args:              cli.UsageArgs(cobra.ExactArgs(1)),
		ValidArgsFunction: o.complete(true),
		RunE:              func(cmd *cobra.Command, args []string) error { return o.release(cmd, args[0], yes) },
	}
	cmd.Flags().BoolVarP(&yes, "yes", "y", false, "release it without being asked")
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
