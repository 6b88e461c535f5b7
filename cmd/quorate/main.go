// Command quorate is the manager and the command line of Quorate.
package main

import (
	"context"
	"fmt"
	"io"
	"os"
	"os/signal"
	"runtime/debug"
	"syscall"
	"time"

	"github.com/spf13/cobra"

	"github.com/quorate/quorate/cmd/quorate/backup"
	"github.com/quorate/quorate/cmd/quorate/cli"
	"github.com/quorate/quorate/cmd/quorate/doctor"
	"github.com/quorate/quorate/cmd/quorate/operation"
	"github.com/quorate/quorate/cmd/quorate/policy"
	"github.com/quorate/quorate/cmd/quorate/restore"
	"github.com/quorate/quorate/cmd/quorate/status"
	"github.com/quorate/quorate/internal/base/progress"
	"github.com/quorate/quorate/internal/base/screen"
	"github.com/quorate/quorate/internal/snapshot"
	"github.com/quorate/quorate/internal/snapshot/worker"
)

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	code := run(ctx, os.Args[1:], os.Stdout, os.Stderr)
	stop()
	os.Exit(code)
}

// run executes one command line and gives the exit code.
func run(ctx context.Context, args []string, stdout, stderr io.Writer) int {
	stdout, stderr = screen.New(stdout), screen.New(stderr)
	root := newRootCommand()
	root.SetArgs(args)
	root.SetIn(cli.Interruptible(ctx, os.Stdin))
	root.SetOut(stdout)
	root.SetErr(stderr)
	err := root.ExecuteContext(ctx)
	if err != nil {
		fmt.Fprintf(stderr, "quorate: %v\n", err)
	}
	return cli.ExitCode(err)
}

func newRootCommand() *cobra.Command {
	root := &cobra.Command{
		Use:           "quorate",
		Short:         "Operate etcd clusters on Kubernetes and Talos without losing quorum",
		SilenceUsage:  true,
		SilenceErrors: true,
		Args:          cli.UsageArgs(cobra.NoArgs),
		RunE:          cli.ShowHelp,
	}
	root.SetUsageFunc(cli.PrintUsage)
	root.SetFlagErrorFunc(func(_ *cobra.Command, err error) error { return cli.UsageError(err) })
	root.AddCommand(newManagerCommand(), policy.NewCommand(), newConsoleCommand(), newVersionCommand(), newSnapshotWorkerCommand())
	backups, built := backup.NewCommand(), buildVersion(version, debug.ReadBuildInfo)
	root.AddCommand(withHeartbeat(newWhyCommand(), doctor.NewCommand(), operation.NewCommand(), backups, restore.NewCommand(built))...)
	root.AddCommand(withHeartbeat(status.NewCommand())...)
	backups.AddCommand(backup.NewRunCommand(built)) // It has a log instead of a heartbeat.
	root.AddCommand(podCommands()...)
	return root
}

// withHeartbeat keeps commands that wait for a cluster from being silent, and their subcommands too.
func withHeartbeat(commands ...*cobra.Command) []*cobra.Command {
	for _, command := range commands {
		withHeartbeat(command.Commands()...)
		if run := command.RunE; run != nil {
			command.RunE = func(cmd *cobra.Command, args []string) error {
				defer screen.Heartbeat(cmd.OutOrStdout(), cmd.ErrOrStderr())()
				cmd.SetContext(progress.WithReports(cmd.Context(), time.Second, func(r progress.Report) { screen.Describe(cmd.ErrOrStderr(), r.String()) }))
				return run(cmd, args)
			}
		}
	}
	return commands
}

// version is set when a release is linked; without it, the build's own record.
var version = ""

func newVersionCommand() *cobra.Command {
	return &cobra.Command{
		Use:   "version",
		Short: "Print the version",
		Args:  cli.UsageArgs(cobra.NoArgs),
		RunE: func(cmd *cobra.Command, _ []string) error {
			_, err := fmt.Fprintln(cmd.OutOrStdout(), buildVersion(version, debug.ReadBuildInfo))
			return err
		},
	}
}

func buildVersion(linked string, read func() (*debug.BuildInfo, bool)) string {
	if linked != "" {
		return linked
	}
	if info, ok := read(); ok && info.Main.Version != "" {
		return info.Main.Version
	}
	return "unknown"
}

// newSnapshotWorkerCommand is the role of a child that opens a snapshot, for the manager
// and the command line alike. It is no command for people.
func newSnapshotWorkerCommand() *cobra.Command {
	return &cobra.Command{
		Use:    snapshot.Role,
		Short:  "Inspect a snapshot for another quorate process",
		Hidden: true,
		Args:   cli.UsageArgs(cobra.NoArgs),
		RunE: func(cmd *cobra.Command, _ []string) error {
			// Standard input and output themselves: they are pipes of the parent's.
			if code := worker.Serve(os.Stdin, os.Stdout); code != cli.ExitOK {
				return &cli.ExitError{Code: code, Err: fmt.Errorf("respond to the parent process: exit code %d", code)}
			}
			return nil
		},
	}
}
