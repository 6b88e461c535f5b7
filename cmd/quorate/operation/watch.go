package operation

import (
	"errors"
	"fmt"
	"time"

	"github.com/spf13/cobra"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/cmd/quorate/cli"
	"github.com/quorate/quorate/guard/shell"
	"github.com/quorate/quorate/internal/base/pause"
	"github.com/quorate/quorate/internal/operate"
)

// watchAway is for how long all API servers may be away: as long as a restore may take.
const watchAway = 150 * time.Minute

const watchHelp = `Watch an operation until it ends.

During the restore of a Talos cluster, the Kubernetes API is down, and afterwards the
TalosOperation is missing until the controller recreates it. The command waits through
both, and gives the API 150 minutes to return.

Progress is printed to standard error, and redrawn in place on a terminal. The
final state of the operation is printed to standard output.

Exit codes:

  0  the operation completed
  1  the operation is paused, held or missing, or it failed
  2  usage error`

func newWatchCommand(o *options) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "watch [KIND/]NAME",
		Short: "Watch an operation until it ends",
		Long:  watchHelp,
		Example: `  quorate operation watch rewind -n factory
  quorate operation watch rewind -o json 2>/dev/null | jq .status`,
		Args:              cli.UsageArgs(cobra.ExactArgs(1)),
		ValidArgsFunction: o.complete(false),
		RunE:              func(cmd *cobra.Command, args []string) error { return o.watch(cmd, args[0]) },
	}
	cli.AddOutputFlag(cmd, &o.output, cli.ListFormats)
	o.addFlags(cmd)
	return cmd
}

var (
	errPaused = errors.New("the operation is paused")
	errHeld   = errors.New("the operation is held")
)

func (o *options) watch(cmd *cobra.Command, arg string) error {
	if err := cli.CheckOutput(o.output, cli.ListFormats); err != nil {
		return err
	}
	namespace, err := o.connect()
	if err != nil {
		return err
	}
	found, err := o.operationOf(cmd.Context(), namespace, arg)
	if op, ok := found.(*v1alpha1.EtcdOperation); ok {
		err := operate.FollowEtcd(cmd.Context(), o.client, op, NewProgress(cmd.ErrOrStderr(), o.now).Stream)
		return errors.Join(err, printOperation(cmd.OutOrStdout(), op, o.output, o.now()))
	}
	op, _ := found.(*v1alpha1.TalosOperation)
	switch s, _ := subjectOf(arg); {
	case err == nil:
	case s.kind == "TalosOperation" && (operate.IsUnavailable(err) || apierrors.IsNotFound(err) && operate.RestoreInProgress(cmd.Context(), o.client, namespace) != ""):
		op = &v1alpha1.TalosOperation{ObjectMeta: metav1.ObjectMeta{Namespace: namespace, Name: s.name}}
	default:
		return err // a name that is wrong is told at once
	}
	sources, err := o.gather(cmd.Context(), op)
	if operate.IsUnavailable(err) { // the API has gone just now
		sources, err = o.gather(cmd.Context(), &v1alpha1.TalosOperation{})
	}
	if err != nil {
		return err
	}
	f := operate.Follower{Sources: sources, Display: NewProgress(cmd.ErrOrStderr(), o.now), Patience: watchAway, Now: o.now, Wait: pause.For}
	if op, err = f.Follow(cmd.Context(), op); err != nil {
		return err
	}
	if err := printOperation(cmd.OutOrStdout(), op, o.output, o.now()); err != nil {
		return err
	}
	return Ending(op)
}

// Ending is the error of an end that is no success.
func Ending(op *v1alpha1.TalosOperation) error {
	switch op.Status.Phase {
	case v1alpha1.PhasePaused:
		return &cli.ExitError{Code: cli.ExitFailed, Err: fmt.Errorf("%w: %s", errPaused, op.Status.FailureReason)}
	case v1alpha1.PhaseHeld:
		return &cli.ExitError{Code: cli.ExitFailed, Err: fmt.Errorf("%w after a restore: review what it would do, then release it with %s", errHeld, shell.Command("quorate", "operation", "release", op.Name, "-n", op.Namespace))}
	}
	return nil
}
