package backup

import (
	"context"
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/spf13/cobra"
	"k8s.io/apimachinery/pkg/api/meta"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/cmd/quorate/cli"
	"github.com/quorate/quorate/internal/base/progress"
	"github.com/quorate/quorate/internal/base/screen"
	"github.com/quorate/quorate/internal/operate"
)

// lookEvery is how often a request is looked at while one waits for it.
const lookEvery = time.Second

// stalledLooks is for how many looks in a row a backup may be stalled: the controller may not have
// seen yet that the cause is mended.
const stalledLooks = 15

var errStalled = errors.New("the backup is stalled; the snapshot remains requested and will be taken once the problem is fixed")

var errNotTaken = errors.New("timed out waiting for the snapshot; it remains requested")

func newNowCommand(o *options) *cobra.Command {
	wait, timeout := true, 15*time.Minute
	cmd := &cobra.Command{
		Use:   "now BACKUP",
		Short: "Take a snapshot now and wait until it is verified",
		Long: `Request a snapshot now, and wait until it is verified.

The controller takes the snapshot in the same way as a scheduled one. Progress is
printed to standard error.

Exit codes:

  0  the snapshot was taken and verified or, with --follow=false, requested
  1  the timeout expired, or the backup is stalled and needs your attention
  2  usage error`,
		Example: `  quorate backup now hourly -n factory`,
		Args:    cli.UsageArgs(cobra.ExactArgs(1)),
		RunE: func(cmd *cobra.Command, args []string) error {
			return o.takeNow(cmd, args[0], wait, timeout)
		},
	}
	cmd.Flags().BoolVar(&wait, "follow", wait, "Show progress until the snapshot is verified.")
	cmd.Flags().DurationVar(&timeout, "timeout", timeout, "How long to wait for the snapshot. Unless this flag is given, the time starts again whenever the backup reports progress.")
	o.addFlags(cmd)
	return cmd
}

func (o *options) takeNow(cmd *cobra.Command, name string, wait bool, timeout time.Duration) error {
	namespace, err := o.connect()
	if err != nil {
		return err
	}
	b, err := o.get(cmd.Context(), namespace, name)
	if err != nil {
		return err
	}
	take, asked := operate.TakeBackup(b, o.now())
	if err := take.Send(cmd.Context(), o.client); err != nil {
		return fmt.Errorf("request a snapshot: %w", err)
	}
	if !wait {
		fmt.Fprintf(cmd.ErrOrStderr(), "Requested a snapshot of cluster %s.\n", b.BackupSpec().ClusterRef.Name)
		return nil
	}
	b, err = o.await(cmd.Context(), cmd.ErrOrStderr(), b, asked, timeout, !cmd.Flags().Changed("timeout"))
	if err != nil {
		return err
	}
	if len(b.BackupStatus().Snapshots) == 0 {
		return errNotTaken
	}
	taken := operate.Snapshots(b)[:1]
	if o.output != "table" {
		return cli.PrintData(cmd.OutOrStdout(), taken[0], o.output)
	}
	return writeSnapshots(cmd.OutOrStdout(), taken, o.now())
}

// await looks until the request is echoed, and tells what it waits for when that changes.
func (o *options) await(ctx context.Context, w io.Writer, b v1alpha1.Backup, asked string, timeout time.Duration, extend bool) (v1alpha1.Backup, error) {
	// Not the context's deadline: the client would refuse the last request in words of its own.
	told, stalled, over := "", 0, time.After(timeout)
	every := time.NewTicker(lookEvery)
	defer every.Stop()
	for {
		now, err := o.get(ctx, b.GetNamespace(), operate.KindOf(b)+"/"+b.GetName())
		if err != nil && ctx.Err() == nil {
			return nil, err
		}
		if err == nil && now.BackupStatus().ObservedBackupRequest == asked {
			return now, nil
		}
		if text := operate.BackupProgress(now); err == nil && text != told {
			if screen.Waiting(w, text); !progress.IsSameStep(text, told) {
				fmt.Fprintln(w, text)
			}
			if told = text; extend {
				over = time.After(timeout)
			}
		}
		if stalled++; err != nil || !isStalled(now) {
			stalled = 0
		} else if stalled == stalledLooks {
			return nil, errStalled
		}
		select {
		case <-every.C:
		case <-over:
			return nil, errNotTaken
		case <-ctx.Done():
			return nil, errors.New("interrupted; the snapshot remains requested")
		}
	}
}

// isStalled reports whether a backup waits for a person, and no attempt is being made.
func isStalled(b v1alpha1.Backup) bool {
	return meta.IsStatusConditionTrue(b.BackupStatus().Conditions, v1alpha1.ConditionStalled) && !meta.IsStatusConditionTrue(b.BackupStatus().Conditions, v1alpha1.ConditionReconciling)
}
