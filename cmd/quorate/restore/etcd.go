package restore

import (
	"context"
	"errors"
	"fmt"
	"io"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/cmd/quorate/cli"
	"github.com/quorate/quorate/cmd/quorate/operation"
	"github.com/quorate/quorate/internal/operate"
)

const etcdHelp = `Restore an Etcd from a snapshot of its EtcdBackup. All writes after the snapshot are lost.

With --time, --revision or --latest, the controller first builds a snapshot
with that state, while the members keep running. If changes were recorded after
the newest snapshot, or if that snapshot may have the wrong version of disputed
data, one of these flags or --snapshot is required.

With --recover-quorum, no snapshot is used. An Etcd that has lost quorum is rebuilt
from its most up-to-date surviving member. Use --without for each member whose node
will stay powered off. If that member is unreachable, its PVC is deleted, and its volume
is retained for a week. The recovery is paused if a backup has later writes.

If the other side of a migration is lost, give its members up with --without-foreign.
The Etcd's Quorate condition has the complete command.

The command prints a plan, asks for confirmation and for the name of the Etcd, and
creates an EtcdOperation, which the controller carries out. It requires --override
and the RBAC verb override on the Etcd, unless you only print the plan with --plan.

Exit codes:

  0  the plan was printed, the operation was created or, with --follow, it completed
  1  the restore was blocked, refused or declined, or it paused or failed
  2  usage error`

const etcdExample = `  # Show what a restore of the newest state would lose
  quorate restore etcd orders --latest --plan

  # Restore the newest state, with all recorded changes, and wait until the restore ends
  quorate restore etcd orders --latest --override --follow

  # Restore the state of twenty minutes ago, from a continuous backup
  quorate restore etcd orders --time 20m --override --follow

  # Restore the newest snapshot of a backup that is not continuous
  quorate restore etcd orders --override --follow

  # Recover from a lost quorum, without two members whose nodes are gone
  quorate restore etcd orders --recover-quorum --without orders-1 --without orders-2 --override`

func newEtcdCommand(version string) *cobra.Command {
	o := newOptions(version)
	cmd := &cobra.Command{
		Use:     "etcd NAME",
		Short:   "Restore an Etcd from a snapshot, or recover its quorum",
		Long:    etcdHelp,
		Example: etcdExample,
		Args:    cli.UsageArgs(cobra.ExactArgs(1)),
		RunE: func(cmd *cobra.Command, args []string) error {
			o.etcd = args[0]
			if o.etcd == "" {
				return cli.UsageError(errors.New("the name of the Etcd must not be empty"))
			}
			return o.checkAndRun(cmd, options.runEtcd)
		},
	}
	o.addFlags(cmd, "backup", "recover-quorum", "allow-outdated", "without", "override", "follow", "without-undo", "write-stop-deadline")
	o.addCompletion(cmd, &v1alpha1.EtcdList{}, &v1alpha1.EtcdBackupList{})
	cmd.Flag("without").Usage = "Name of a member of this Etcd that is permanently lost. Its node must stay powered off. " +
		"If the member is unreachable, its PVC is deleted. Can be repeated."
	cmd.Flags().Func("without-foreign", "The `IDs` of all members on the lost side of a shared cluster, separated by commas. "+
		"They must stay powered off. Can be repeated.", o.addForeignIDs)
	cmd.Flags().BoolVar(&o.allowUnchecked, "allow-unchecked-foreign", false,
		"Let --without-foreign give up members that no agent could check. Check yourself that they are powered off.")
	cmd.Flags().BoolVar(&o.allowDisablingAuthentication, "allow-disabling-authentication", false,
		"Restore data that may have authentication disabled into a cluster that requires it.")
	o.flags.AddFlags(cmd.Flags())
	return cmd
}

func (o *options) addForeignIDs(list string) error {
	for text := range strings.SplitSeq(list, ",") {
		number, err := strconv.ParseUint(strings.TrimSpace(text), 16, 64)
		if err != nil || number == 0 {
			return fmt.Errorf("%q is not a member ID; the Etcd's status.foreignMembers lists the IDs", text)
		}
		o.withoutForeign = append(o.withoutForeign, v1alpha1.HexID(strconv.FormatUint(number, 16)))
	}
	return nil
}

// etcdResult is the JSON and YAML output.
type etcdResult struct {
	Plan      shownPlan               `json:"plan"`
	Operation *v1alpha1.EtcdOperation `json:"operation,omitempty"`
}

func (o options) checkEtcd() error {
	switch l := o.livePart; {
	case o.recoverQuorum && (l.backup != "" || l.snapshot != "" || l.withoutUndo):
		return cli.UsageError(errors.New("--recover-quorum does not use a snapshot and cannot be combined with --backup, --snapshot or --without-undo"))
	case o.recoverQuorum && l.target != nil:
		return cli.UsageError(errors.New("--recover-quorum keeps all data of a member and cannot be combined with --time, --revision or --latest"))
	case o.recoverQuorum && l.writeStopDeadline > 0:
		return cli.UsageError(errors.New("--recover-quorum is for a cluster that accepts no writes and cannot be combined with --write-stop-deadline"))
	case !l.override && !l.planOnly:
		return errors.New("restoring an Etcd or recovering its quorum requires --override, because writes may be lost. Use --plan to see what would be lost")
	}
	return nil
}

// runEtcd restores an Etcd or recovers its quorum.
func (o options) runEtcd(cmd *cobra.Command, person *cli.Person) error {
	ctx := cmd.Context()
	if err := o.checkEtcd(); err != nil {
		return err
	}
	kube, e, err := o.readEtcd(ctx)
	if err != nil {
		return err
	}
	l := o.livePart
	plan, err := operate.PlanEtcd(ctx, kube, e, operate.EtcdRequest{
		RecoverQuorum: o.recoverQuorum, Backup: l.backup, Snapshot: l.snapshot, Target: l.target, WithoutUndo: l.withoutUndo, Without: o.recoverPart.without,
		WithoutForeign: o.withoutForeign, AllowUncheckedForeign: o.allowUnchecked, WriteStopDeadline: l.writeStopDeadline,
		AllowDisablingAuthentication: o.allowDisablingAuthentication, AllowOutdated: o.allowOutdated,
	})
	if err != nil {
		return err
	}
	return o.showAndSubmit(ctx, kube, plan, plan, person, cmd.OutOrStdout())
}

// shownPlan is a plan as the user sees it, in text or as data.
type shownPlan interface{ WriteText(io.Writer) error }

// showAndSubmit prints a plan, creates its operation unless only the plan is wanted, and prints the result.
func (o options) showAndSubmit(ctx context.Context, kube client.Client, shown shownPlan, plan *operate.EtcdPlan, person *cli.Person, stdout io.Writer) error {
	text := stdout
	if o.output != "table" {
		text = person.Out
	}
	if err := shown.WriteText(text); err != nil {
		return err
	}
	op, err := submitEtcdPlan(ctx, kube, plan, o.livePart, person)
	if o.output != "table" {
		return errors.Join(err, cli.PrintData(stdout, etcdResult{shown, op}, o.output))
	}
	if op != nil {
		fmt.Fprintf(stdout, "etcdoperation.quorate.dev/%s %s\n", op.Name, strings.ToLower(operate.EtcdPhase(op)))
	}
	return err
}

func (o options) readEtcd(ctx context.Context) (client.Client, *v1alpha1.Etcd, error) {
	kube, namespace, err := cli.Connect(o.flags)
	if err != nil {
		return nil, nil, err
	}
	e := &v1alpha1.Etcd{}
	if err := kube.Get(ctx, client.ObjectKey{Namespace: namespace, Name: o.etcd}, e); err != nil {
		return nil, nil, fmt.Errorf("get etcd/%s in %s: %w", o.etcd, namespace, err)
	}
	return kube, e, nil
}

var errBlocked = errors.New("the operation is blocked; see the reason at the end of the plan")

// submitEtcdPlan asks for confirmation and creates the operation. It returns the operation as last read, or nil
// if none was created.
func submitEtcdPlan(ctx context.Context, kube client.Client, plan *operate.EtcdPlan, l liveOptions, person *cli.Person) (*v1alpha1.EtcdOperation, error) {
	if plan.Blocked != "" {
		return nil, errBlocked
	}
	if l.planOnly {
		return nil, nil
	}
	op, create := plan.Operation(time.Now())
	// The dry run comes first, so that the user is not asked to confirm what admission would refuse.
	if err := create.DryRun(ctx, kube); err != nil {
		return nil, errors.New(strings.Join(operate.Reasons(err), " "))
	}
	if err := person.Confirm(cli.Confirmation{
		Question: "\n" + plan.Title + "?", NameRequest: "Type the name of the Etcd to confirm: ", Name: op.Spec.Confirm,
		IsAgreed: l.yes, GivenName: l.confirm,
	}); err != nil {
		return nil, err
	}
	if err := create.Send(ctx, kube); err != nil {
		return nil, fmt.Errorf("create the operation: %w", err)
	}
	if !l.follow {
		fmt.Fprintln(person.Out, "Operation created. To follow its progress, run: "+operate.WatchCommand(op))
		return op, nil
	}
	return op, operate.FollowEtcd(ctx, kube, op, operation.NewProgress(person.Out, time.Now).Stream)
}
