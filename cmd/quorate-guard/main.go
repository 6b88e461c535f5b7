// Command quorate-guard runs beside an etcd member: it decides how the member may
// start, promotes it, and answers its readiness probe. It never removes a member.
package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/signal"
	"syscall"

	"github.com/spf13/cobra"

	"github.com/quorate/quorate/internal/base/screen"
	"github.com/quorate/quorate/internal/member/agent"
)

const rootHelp = `quorate-guard runs in the pod of each etcd member. It checks that the member may
start, promotes it from learner to voter, and reports its readiness. It keeps a
removed member from rejoining, and never removes a member itself.

Exit codes:
   0  the member may start
   1  an unexpected error occurred
   2  the command line or the configuration is invalid; nothing was changed
  10  ErrMemberPermanentlyRemoved: the disk belongs to a removed member
  11  ErrMembershipCheckFailed: cannot determine whether the member was removed
  12  ErrOtherCluster: the cluster ID does not match
  13  ErrCopiedVolume: the disk's member runs under another name
  14  ErrDiskLost: the cluster lists the member, but its WAL is missing
  15  ErrBeyondReplicas: the replica is not needed, and its disk is empty
  16  ErrVolumeNotWritable: the volume belongs to another user
  17  ErrOldEntries: this etcd version would crash on log entries from etcd 3.5
  18  ErrOtherProtocol: an adopted volume needs peer TLS turned on or off
  20  ErrWaited: timed out; try again
Codes 10 to 18 repeat until their cause is fixed, and the message says how.
Transient failures, such as an unreachable cluster, are retried for --patience.`

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	code := run(ctx, os.Args[1:], os.Stdout, os.Stderr)
	stop()
	os.Exit(code)
}

// usage marks a command line that cannot be used.
func usage(err error) error { return fmt.Errorf("%w: %w", errUsage, err) }

var errUsage = errors.New("usage")

// run executes one command line and gives the exit code. The last line on stderr
// is the reason.
func run(ctx context.Context, args []string, stdout, stderr io.Writer) int {
	stdout, stderr = screen.New(stdout), screen.New(stderr)
	root := newRootCommand()
	root.SetArgs(args)
	root.SetOut(stdout)
	root.SetErr(stderr)
	err := root.ExecuteContext(ctx)
	if errors.Is(err, errUsage) {
		fmt.Fprintf(stderr, "quorate-guard: %v\n", err)
		return agent.ExitUsage
	}
	if err != nil {
		fmt.Fprintln(stderr, agent.Reason(err))
	}
	return agent.Code(err)
}

func newRootCommand() *cobra.Command {
	root := &cobra.Command{
		Use:           "quorate-guard",
		Short:         "Run the agent of an etcd member",
		Long:          rootHelp,
		SilenceUsage:  true,
		SilenceErrors: true,
		Args:          noArgs,
		RunE:          func(cmd *cobra.Command, _ []string) error { return cmd.Help() },
	}
	root.SetFlagErrorFunc(func(_ *cobra.Command, err error) error { return usage(err) })
	root.AddCommand(newPrepareCommand(), newServeCommand(), newCheckCommand())
	return root
}

func noArgs(cmd *cobra.Command, args []string) error {
	if err := cobra.NoArgs(cmd, args); err != nil {
		return usage(err)
	}
	return nil
}
