package restore

import (
	"context"
	"errors"
	"fmt"
	"io"
	"strings"
	"time"

	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/cmd/quorate/cli"
	"github.com/quorate/quorate/cmd/quorate/operation"
	"github.com/quorate/quorate/internal/operate"
)

// etcdResult is the output for programs.
type etcdResult struct {
	Plan      *operate.EtcdPlan       `json:"plan"`
	Operation *v1alpha1.EtcdOperation `json:"operation,omitempty"`
}

func (o options) checkEtcd() error {
	switch l := o.livePart; {
	case o.live || o.recover || l.cluster != "" || l.allowUnsigned || l.weakStore:
		return cli.UsageError(errors.New("--live, --recover-cluster, --cluster, --allow-unsigned and --allow-unconditional-store are for Talos clusters, and not for --etcd"))
	case o.recoverQuorum && (l.backup != "" || l.snapshot != "" || l.withoutUndo):
		return cli.UsageError(errors.New("--recover-quorum uses no snapshot; leave --backup, --snapshot and --without-undo out"))
	case !l.override && !l.planOnly:
		return errors.New("replacing the cluster of an Etcd is refused without --override, since writes may be lost. Give it if that is what you mean, or --plan to see what would be lost")
	}
	return nil
}

// runEtcd restores an Etcd or recovers its quorum.
func runEtcd(ctx context.Context, o options, person *cli.Person, stdout io.Writer) error {
	if err := o.checkEtcd(); err != nil {
		return err
	}
	kube, e, err := o.readEtcd(ctx)
	if err != nil {
		return err
	}
	l := o.livePart
	plan, err := operate.PlanEtcd(ctx, kube, e, operate.EtcdRequest{
		RecoverQuorum: o.recoverQuorum, Backup: l.backup, Snapshot: l.snapshot, WithoutUndo: l.withoutUndo, Without: o.recoverPart.without,
	})
	if err != nil {
		return err
	}
	text := stdout
	if o.output != "table" {
		text = person.Out
	}
	if err := plan.WriteText(text); err != nil {
		return err
	}
	op, err := orderEtcd(ctx, kube, plan, l, person)
	if o.output != "table" {
		return errors.Join(err, cli.PrintData(stdout, etcdResult{plan, op}, o.output))
	}
	if op != nil {
		fmt.Fprintf(stdout, "etcdoperation.quorate.dev/%s %s\n", op.Name, strings.ToLower(operate.EtcdPhase(op)))
	}
	return err
}

func (o options) readEtcd(ctx context.Context) (client.Client, *v1alpha1.Etcd, error) {
	namespace, _, err := o.flags.ToRawKubeConfigLoader().Namespace()
	if err != nil {
		return nil, nil, fmt.Errorf("find the namespace: %w", err)
	}
	config, err := cli.RESTConfig(o.flags)
	if err != nil {
		return nil, nil, err
	}
	kube, err := operate.NewClient(config)
	if err != nil {
		return nil, nil, err
	}
	e := &v1alpha1.Etcd{}
	if err := kube.Get(ctx, client.ObjectKey{Namespace: namespace, Name: o.etcd}, e); err != nil {
		return nil, nil, fmt.Errorf("get etcd/%s in %s: %w", o.etcd, namespace, err)
	}
	return kube, e, nil
}

// orderEtcd returns the operation as it was last seen, if it was created.
func orderEtcd(ctx context.Context, kube client.Client, plan *operate.EtcdPlan, l liveOptions, person *cli.Person) (*v1alpha1.EtcdOperation, error) {
	if plan.Blocked != "" {
		return nil, errors.New("it cannot begin, for the reason that the plan ends with")
	}
	if l.planOnly {
		return nil, nil
	}
	op, create := plan.Operation(time.Now())
	// Nobody is asked to confirm what admission would refuse.
	if err := create.Try(ctx, kube); err != nil {
		return nil, errors.New(strings.Join(operate.Reasons(err), " "))
	}
	if !l.yes {
		if err := person.Agree("\n" + plan.Title + "?"); err != nil {
			return nil, err
		}
	}
	if err := person.Confirm(op.Spec.Confirm, l.confirm, "The Etcd's name, to be sure: "); err != nil {
		return nil, err
	}
	if err := create.Send(ctx, kube); err != nil {
		return nil, fmt.Errorf("create the operation: %w", err)
	}
	if !l.follow {
		fmt.Fprintln(person.Out, "It is ordered. To see how far it is: "+operate.WatchCommand(op))
		return op, nil
	}
	return op, operate.FollowEtcd(ctx, kube, op, operation.NewProgress(person.Out, time.Now).Stream)
}
