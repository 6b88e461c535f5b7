package restore

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
	"k8s.io/apimachinery/pkg/util/duration"
	"k8s.io/client-go/rest"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/cmd/quorate/cli"
	"github.com/quorate/quorate/cmd/quorate/operation"
	"github.com/quorate/quorate/internal/admission/doctor"
	"github.com/quorate/quorate/internal/base/pause"
	"github.com/quorate/quorate/internal/base/screen"
	"github.com/quorate/quorate/internal/operate"
	"github.com/quorate/quorate/internal/restore/plan"
)

const erasedHelp = `The restore reboots every control plane node and erases its EPHEMERAL partition (/var
and /opt): etcd's data, images, logs, and any local volumes, Longhorn replicas and Rook
monitors there. If it finds applications' data, it names that data and does not start
without --allow-application-data-loss. Volumes on their own partitions are kept.`

const talosHelp = `Restore the etcd of a Talos cluster whose Kubernetes API is available. All writes after
the snapshot are lost, and the Kubernetes API is down during the restore. NAME defaults
to the only TalosCluster in the namespace.

` + erasedHelp + `

The command prints a plan: what will be lost, the steps, and anything that blocks the
restore. It then asks for confirmation and for the name of the cluster, and creates a
TalosOperation, which the controller carries out. It requires --override and the RBAC
verb override on the TalosCluster, unless you only print the plan with --plan.

The plan decrypts the snapshot into the temporary directory, and writes and deletes a
small object in the store. It needs the ports of etcd and the Talos API, the Secrets of
the store and the bundle, and the cluster's Services and Nodes. Without that access, it
lists the checks that it could not make.

--follow keeps waiting while the Kubernetes API is down, and reconnects through any
control plane node that responds.

If the Kubernetes API is already down, use quorate restore talos-offline.

Exit codes:

  0  the plan was printed, the operation was created or, with --follow, it completed
  1  the restore was blocked, refused or declined, or it paused or failed
  2  usage error`

const talosExample = `  # Show what a restore of a continuous backup's latest state would lose
  quorate restore talos --latest --plan

  # Restore that state and wait until the restore ends
  quorate restore talos --latest --override --follow

  # Restore the newest snapshot of a backup that is not continuous
  quorate restore talos --override --follow

  # Restore the state at a time, from a continuous backup
  quorate restore talos --time 2030-01-02T15:04:05Z --override

  # Restore a specific snapshot
  quorate restore talos prod --backup nightly --snapshot etcd-20300102T150405Z.snapshot.age --override`

func newTalosCommand(version string) *cobra.Command {
	o := newOptions(version)
	cmd := &cobra.Command{
		Use:     "talos [NAME]",
		Short:   "Restore a Talos cluster whose Kubernetes API is available",
		Long:    talosHelp,
		Example: talosExample,
		Args:    cli.UsageArgs(cobra.MaximumNArgs(1)),
		RunE: func(cmd *cobra.Command, args []string) error {
			if slices.Contains(args, "") { // An unset variable in a script must not select the default.
				return cli.UsageError(errors.New("the name of the TalosCluster must not be empty"))
			}
			o.livePart.cluster = cmp.Or(args...)
			return o.checkAndRun(cmd, options.runLive)
		},
	}
	o.addFlags(cmd, "backup", "override", "follow", "allow-unsigned", "allow-unconditional-store", "installation",
		"without-undo", "write-stop-deadline", "allow-application-data-loss")
	o.addCompletion(cmd, &v1alpha1.TalosClusterList{}, &v1alpha1.TalosEtcdBackupList{})
	o.flags.AddFlags(cmd.Flags())
	return cmd
}

type liveOptions struct {
	version                   string
	cluster, backup, snapshot string
	override, follow, yes     bool
	confirm                   string
	withoutUndo, weakStore    bool
	allowUnsigned, planOnly   bool
	allowApplicationDataLoss  bool
	installation              string
	target                    *v1alpha1.RestoreTarget
	writeStopDeadline         time.Duration
}

func (o *liveOptions) addFlags(flags *pflag.FlagSet) {
	flags.StringVar(&o.backup, "backup", "", "Name of the backup that has the snapshot. Not needed if the cluster has only one backup.")
	flags.StringVar(&o.snapshot, "snapshot", "", "Name of the snapshot to restore. Defaults to the newest snapshot, "+
		"excluding safety snapshots, unless changes were recorded after it. With --time, --revision or --latest, it names the snapshot to "+
		"start from.")
	flags.BoolVar(&o.override, "override", false, "Confirm that you accept the data loss shown in the plan. Requires the RBAC verb override.")
	flags.BoolVar(&o.planOnly, "plan", false, "Print the plan and exit without changing anything.")
	flags.BoolVar(&o.follow, "follow", false, "Show progress until the restore ends.")
	flags.BoolVarP(&o.yes, "yes", "y", false, "Skip the yes/no prompt. You must still type the cluster name or pass --confirm.")
	flags.StringVar(&o.confirm, "confirm", "", "Name of the cluster, to confirm the restore without typing the name at the prompt.")
	flags.BoolVar(&o.withoutUndo, "without-undo", false, "Do not take a safety snapshot of the current data before the restore. When resuming an offline restore, do not complete the existing one.")
	flags.DurationVar(&o.writeStopDeadline, "write-stop-deadline", 0, "How long writes may be stopped before the point of no return, from 30s to 24h. After that, writes resume and the restore pauses. Defaults to 5m plus 2m per GiB.")
	flags.BoolVar(&o.weakStore, "allow-unconditional-store", false, "Allow an object store that ignores conditional writes.")
	flags.BoolVar(&o.allowUnsigned, "allow-unsigned", false, "Restore the snapshot named by --snapshot even if no valid signature shows that this cluster's controller took it.")
	flags.BoolVar(&o.allowApplicationDataLoss, "allow-application-data-loss", false,
		"Erase applications' data on the control plane nodes, such as local volumes, Longhorn replicas and Rook monitors. No snapshot "+
			"contains that data.")
	flags.StringVar(&o.installation, "installation", doctor.DefaultNames().Namespace, "Namespace that Quorate is installed in.")
}

var errNoOverride = errors.New("restoring a running cluster requires --override, because all writes after the snapshot will be lost. Use --plan to see what would be lost")

var errUnsignedUnnamed = errors.New("--allow-unsigned requires --snapshot: name the snapshot that you trust")

// live is one restore of a live cluster.
type live struct {
	liveOptions
	config  *rest.Config
	kube    client.Client
	person  *cli.Person
	stdout  io.Writer
	output  string
	request plan.Request
	plan    *plan.Plan
	now     func() time.Time
}

func (o options) runLive(cmd *cobra.Command, p *cli.Person) error {
	l := &live{liveOptions: o.livePart, person: p, stdout: cmd.OutOrStdout(), output: o.output, now: time.Now}
	if !l.override && !l.planOnly {
		return &cli.ExitError{Code: cli.ExitFailed, Err: errNoOverride}
	}
	if l.allowUnsigned && l.snapshot == "" {
		return cli.UsageError(errUnsignedUnnamed)
	}
	namespace, _, err := o.flags.ToRawKubeConfigLoader().Namespace()
	if err != nil {
		return fmt.Errorf("determine the namespace: %w", err)
	}
	if l.config, err = cli.RESTConfig(o.flags); err != nil {
		return err
	}
	if l.kube, err = operate.NewClient(l.config); err != nil {
		return err
	}
	return l.run(cmd.Context(), namespace)
}

func (l *live) run(ctx context.Context, namespace string) error {
	if err := l.makePlan(ctx, namespace); err != nil {
		return err
	}
	op, err := l.order(ctx)
	if op != nil {
		err = errors.Join(err, l.printResult(op))
	} else if l.output != "table" {
		err = errors.Join(err, cli.PrintData(l.stdout, operate.RestoreOutput{Plan: l.plan}, l.output))
	}
	return err
}

// makePlan prints the plan where a person reads: beside the data, if data is wanted.
func (l *live) makePlan(ctx context.Context, namespace string) (err error) {
	if cli.IsTerminal(l.person.Out) {
		fmt.Fprintln(l.person.Out, "Comparing the snapshot with the cluster. This changes nothing in the cluster.")
	}
	screen.Waiting(l.person.Out, "Waiting for the object store, the Talos nodes and the Kubernetes API, to make the plan")
	defer screen.Waiting(l.person.Out, screen.WaitingForAPI)
	l.request = plan.Request{
		Namespace: namespace, Cluster: l.cluster, Backup: l.backup, Snapshot: l.snapshot, Target: l.target,
		WithoutUndo: l.withoutUndo, AllowUnconditionalStore: l.weakStore, AllowUnsigned: l.allowUnsigned, Installation: l.installation, Quorate: l.version,
		WriteStopDeadlineSeconds: int32(l.writeStopDeadline.Seconds()), AllowApplicationDataLoss: l.allowApplicationDataLoss,
	}
	l.plan, err = plan.Make(ctx, l.kube, plan.Reacher(l.kube), l.request, l.now())
	if errors.Is(err, plan.ErrChoice) {
		return cli.UsageError(err)
	}
	if err != nil {
		return operate.WithOutageAdvice(err)
	}
	if ctx.Err() != nil {
		return cli.ErrStopped // the plan would blame what it could not ask
	}
	w := l.stdout
	if l.output != "table" {
		w = l.person.Out
	}
	return l.plan.WriteText(w)
}

// order prints what blocks the restore, asks for confirmation, and creates the TalosOperation. It
// returns the operation as it was last seen, if it was created.
func (l *live) order(ctx context.Context) (*v1alpha1.TalosOperation, error) {
	if err := operate.CheckNotBlocked(l.plan); err != nil || l.planOnly {
		return nil, err
	}
	if err := operate.CheckOverride(ctx, l.kube, l.plan.Namespace, l.plan.Cluster); err != nil {
		return nil, err
	}
	if err := l.agree(); err != nil {
		return nil, err
	}
	op := operate.NewRestore(l.request, l.plan, l.now())
	f, err := l.follower(ctx, op)
	if err != nil {
		return nil, err
	}
	if err := operate.CreateOperation(ctx, l.kube, op); err != nil {
		return nil, err
	}
	if f == nil {
		fmt.Fprintln(l.person.Out, "Restore requested. To follow its progress, run: "+operate.WatchCommand(op))
		return op, nil
	}
	f.Display.Say("operation " + op.Name + " created")
	ended, err := f.Follow(ctx, op)
	if ended == nil {
		return op, err
	}
	return ended, errors.Join(err, operation.Ending(ended))
}

// follower is nil if nobody wants one. Whom it will ask is said now, while all answer.
func (l *live) follower(ctx context.Context, op *v1alpha1.TalosOperation) (*operate.Follower, error) {
	if !l.follow {
		return nil, nil
	}
	sources, err := operate.FindSources(ctx, l.config, l.kube, op)
	if err != nil {
		return nil, err
	}
	progress := operation.NewProgress(l.person.Out, l.now)
	var urls []string
	for _, s := range sources.Servers {
		urls = append(urls, s.URL)
	}
	if sources.NoFallbackReason != "" {
		progress.Say("Following the restore only through API server " + urls[0] + ": " + sources.NoFallbackReason)
	} else {
		progress.Say("Following the restore through the first of these API servers, or through any of them while the first is unreachable: " + strings.Join(urls, ", "))
	}
	return &operate.Follower{Sources: sources, Display: progress, Patience: operate.SilenceLimit, Now: l.now, Wait: pause.For}, nil
}

func (l *live) agree() error {
	switch t := l.plan.ResolvedTarget; { // On a terminal, the plan's beginning has left the screen.
	case !cli.IsTerminal(l.person.Out):
	case l.target != nil && (t == nil || t.Time == nil):
		fmt.Fprintf(l.person.Out, "\nAll writes after %s will be lost.\n", l.target)
	default:
		fmt.Fprintf(l.person.Out, "\nAll writes from the last %s will be lost.\n", duration.HumanDuration(time.Duration(l.plan.Lost.Seconds)*time.Second))
	}
	return l.person.Confirm(cli.Confirmation{
		Question: fmt.Sprintf("\nRestore etcd of cluster %s?", l.plan.ConfirmName), NameRequest: "Type the cluster name to confirm: ",
		Name: l.plan.ConfirmName, IsAgreed: l.yes, GivenName: l.confirm,
	})
}

func (l *live) printResult(op *v1alpha1.TalosOperation) error {
	if l.output != "table" {
		return cli.PrintData(l.stdout, operate.RestoreOutput{Plan: l.plan, Operation: op}, l.output)
	}
	_, err := fmt.Fprintf(l.stdout, "talosoperation.quorate.dev/%s %s\n", op.Name, strings.ToLower(operate.Phase(op)))
	return err
}
