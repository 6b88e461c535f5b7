package restore

import (
	"context"
	"errors"
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
	"k8s.io/apimachinery/pkg/util/duration"
	"k8s.io/cli-runtime/pkg/genericclioptions"
	"k8s.io/client-go/rest"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/cmd/quorate/cli"
	"github.com/quorate/quorate/cmd/quorate/operation"
	"github.com/quorate/quorate/internal/doctor"
	"github.com/quorate/quorate/internal/operate"
	"github.com/quorate/quorate/internal/pause"
	"github.com/quorate/quorate/internal/restore/plan"
)

type liveOptions struct {
	version                   string
	cluster, backup, snapshot string
	override, follow, yes     bool
	confirm                   string
	withoutUndo, weakStore    bool
	allowUnsigned, planOnly   bool
	installation              string
}

func (o *liveOptions) addFlags(flags *pflag.FlagSet) {
	flags.StringVar(&o.cluster, "cluster", "", "TalosCluster to restore; default: the only one of the namespace")
	flags.StringVar(&o.backup, "backup", "", "backup that has the snapshot; default: the only one of the cluster")
	flags.StringVar(&o.snapshot, "snapshot", "", "the snapshot's name; default with --live or --etcd: the newest that is not from before a restore")
	flags.BoolVar(&o.override, "override", false, "say that losing all that came after the snapshot is meant; needs the verb override on the TalosCluster or the Etcd")
	flags.BoolVar(&o.planOnly, "plan", false, "show the plan and change nothing; needs neither --override nor its verb")
	flags.BoolVar(&o.follow, "follow", false, "show the restore until it ends")
	flags.BoolVar(&o.yes, "yes", false, "do not ask whether to go on; the cluster's name is wanted all the same")
	flags.StringVar(&o.confirm, "confirm", "", "the cluster's name, in place of typing it")
	flags.BoolVar(&o.withoutUndo, "without-undo", false, "take no snapshot of what is thrown away")
	flags.BoolVar(&o.weakStore, "allow-unconditional-store", false, "let an object store pass that ignores conditional writes")
	flags.BoolVar(&o.allowUnsigned, "allow-unsigned", false, "restore the snapshot named with --snapshot although nothing shows that the cluster's own controller took it")
	flags.StringVar(&o.installation, "installation", doctor.DefaultNames().Namespace, "namespace that Quorate is installed in")
}

var errNoOverride = errors.New("restoring a live cluster is refused without --override: everything that was written after the snapshot is lost. Give it if that is what you mean, or --plan to see what would be lost")

var errUnsignedUnnamed = errors.New("--allow-unsigned is for one snapshot that you know: name it with --snapshot")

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

func runLive(cmd *cobra.Command, flags *genericclioptions.ConfigFlags, o liveOptions, p *cli.Person, output string) error {
	if !o.override && !o.planOnly {
		return &cli.ExitError{Code: cli.ExitFailed, Err: errNoOverride}
	}
	if o.allowUnsigned && o.snapshot == "" {
		return cli.UsageError(errUnsignedUnnamed)
	}
	namespace, _, err := flags.ToRawKubeConfigLoader().Namespace()
	if err != nil {
		return fmt.Errorf("find the namespace: %w", err)
	}
	l := &live{liveOptions: o, person: p, stdout: cmd.OutOrStdout(), output: output, now: time.Now}
	if l.config, err = cli.RESTConfig(flags); err != nil {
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
		err = errors.Join(err, cli.PrintData(l.stdout, operate.Restored{Plan: l.plan}, l.output))
	}
	return err
}

// makePlan prints the plan where a person reads: beside the data, if data is wanted.
func (l *live) makePlan(ctx context.Context, namespace string) (err error) {
	if cli.IsTerminal(l.person.Out) {
		fmt.Fprintln(l.person.Out, "Comparing the snapshot with the cluster. Nothing is changed.")
	}
	l.request = plan.Request{
		Namespace: namespace, Cluster: l.cluster, Backup: l.backup, Snapshot: l.snapshot,
		WithoutUndo: l.withoutUndo, AllowUnconditionalStore: l.weakStore, AllowUnsigned: l.allowUnsigned, Installation: l.installation, Quorate: l.version,
	}
	l.plan, err = plan.Make(ctx, l.kube, plan.Reacher(l.kube), l.request, l.now())
	if errors.Is(err, plan.ErrChoice) {
		return cli.UsageError(err)
	}
	if err != nil {
		return operate.WithoutAPI(err)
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
	if err := operate.Unblocked(l.plan); err != nil || l.planOnly {
		return nil, err
	}
	if err := operate.MayOverride(ctx, l.kube, l.plan.Namespace, l.plan.Cluster); err != nil {
		return nil, err
	}
	if err := l.agree(); err != nil {
		return nil, err
	}
	op := operate.RestoreOf(l.request, l.plan, l.now())
	f, err := l.follower(ctx, op)
	if err != nil {
		return nil, err
	}
	if err := operate.Order(ctx, l.kube, op); err != nil {
		return nil, err
	}
	if f == nil {
		fmt.Fprintln(l.person.Out, "The restore is ordered. To see how far it is: "+operate.WatchCommand(op))
		return op, nil
	}
	f.Display.Say("operation " + op.Name + " is created")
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
	sources, err := operate.Gather(ctx, l.config, l.kube, op)
	if err != nil {
		return nil, err
	}
	progress := operation.NewProgress(l.person.Out, l.now)
	var urls []string
	for _, s := range sources.Ring {
		urls = append(urls, s.URL)
	}
	if sources.Alone != "" {
		progress.Say("API server " + urls[0] + " is asked alone: " + sources.Alone)
	} else {
		progress.Say("API servers that are asked, all at once while the first does not answer: " + strings.Join(urls, ", "))
	}
	return &operate.Follower{Sources: sources, Display: progress, Patience: operate.SilenceLimit, Now: l.now, Wait: pause.For}, nil
}

func (l *live) agree() error {
	if cli.IsTerminal(l.person.Out) { // the plan's beginning has left the screen
		fmt.Fprintf(l.person.Out, "\nAll that was written in the last %s will be lost.\n", duration.HumanDuration(time.Duration(l.plan.Lost.Seconds)*time.Second))
	}
	if !l.yes {
		if err := l.person.Agree(fmt.Sprintf("\nRestore etcd of cluster %s?", l.plan.ConfirmName)); err != nil {
			return err
		}
	}
	return l.person.Confirm(l.plan.ConfirmName, l.confirm, "The cluster's name, to be sure: ")
}

func (l *live) printResult(op *v1alpha1.TalosOperation) error {
	if l.output != "table" {
		return cli.PrintData(l.stdout, operate.Restored{Plan: l.plan, Operation: op}, l.output)
	}
	_, err := fmt.Fprintf(l.stdout, "talosoperation.quorate.dev/%s %s\n", op.Name, strings.ToLower(operate.Phase(op)))
	return err
}
