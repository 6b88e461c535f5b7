// Package operation is the command that shows, follows and releases operations.
package operation

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"k8s.io/cli-runtime/pkg/genericclioptions"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/cmd/quorate/cli"
	"github.com/quorate/quorate/internal/operate"
)

// options are those that all commands on operations share.
type options struct {
	flags  *genericclioptions.ConfigFlags
	output string
	// client and gather are made from flags; a test sets them.
	client client.Client
	gather func(context.Context, *v1alpha1.TalosOperation) (operate.Sources, error)
	now    func() time.Time
}

func newOptions() *options {
	return &options{flags: cli.NewConfigFlags(), now: time.Now}
}

const operationHelp = `List and watch EtcdOperations and TalosOperations, and release objects that are held
after a restore.

Restoring a Talos cluster brings back work that was in progress when the snapshot was
taken: unfinished operations, TalosMachines that were being deleted, and Etcds with a
different size. Quorate holds these objects and does not act on them until you release
them.`

// NewCommand returns quorate operation.
func NewCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:     "operation",
		Aliases: []string{"operations", "op"},
		Short:   "List and watch operations, and release objects that are held after a restore",
		Long:    operationHelp,
		Args:    cli.UsageArgs(cobra.NoArgs),
		RunE:    cli.ShowHelp,
	}
	o := newOptions()
	cmd.AddCommand(newListCommand(o), newGetCommand(o), newWatchCommand(o), newReleaseCommand(o))
	return cmd
}

// addFlags gives a command kubectl's flags.
func (o *options) addFlags(cmd *cobra.Command) { o.flags.AddFlags(cmd.Flags()) }

// connect makes the client, and finds the namespace.
func (o *options) connect() (namespace string, err error) {
	namespace, _, err = o.flags.ToRawKubeConfigLoader().Namespace()
	if err != nil {
		return "", fmt.Errorf("determine the namespace: %w", err)
	}
	if o.client != nil {
		return namespace, nil
	}
	config, err := cli.RESTConfig(o.flags)
	if err != nil {
		return "", err
	}
	o.client, err = operate.NewClient(config)
	o.gather = func(ctx context.Context, op *v1alpha1.TalosOperation) (operate.Sources, error) {
		return operate.FindSources(ctx, config, o.client, op)
	}
	return namespace, err
}

// subject is an object that a command line names.
type subject struct{ kind, name string }

// aliases are what people also call the kinds.
var aliases = map[string]string{"operation": "TalosOperation", "machine": "TalosMachine"}

var errSubject = errors.New("expected the NAME of an operation, or KIND/NAME where KIND is etcdoperation, talosoperation, talosmachine or etcd")

// subjectOf reads NAME, which is an operation's, or KIND/NAME.
func subjectOf(arg string) (subject, error) {
	kind, name, ok := strings.Cut(arg, "/")
	if !ok {
		kind, name = "talosoperation", arg
	}
	full := cmp.Or(cli.ParseKind(kind, "TalosOperation", "TalosMachine", "EtcdOperation", "Etcd"), aliases[strings.ToLower(kind)])
	if full == "" || name == "" || strings.Contains(name, "/") {
		return subject{}, cli.UsageError(fmt.Errorf("%q: %w", arg, errSubject))
	}
	return subject{full, name}, nil
}

func (s subject) String() string { return strings.ToLower(s.kind) + "/" + s.name }

func (s subject) object() client.Object {
	switch s.kind {
	case "TalosMachine":
		return &v1alpha1.TalosMachine{}
	case "EtcdOperation":
		return &v1alpha1.EtcdOperation{}
	case "Etcd":
		return &v1alpha1.Etcd{}
	}
	return &v1alpha1.TalosOperation{}
}

// read gets the object.
func (o *options) read(ctx context.Context, namespace string, s subject) (client.Object, error) {
	ctx, cancel := context.WithTimeout(ctx, operate.RequestTimeout)
	defer cancel()
	out := s.object()
	if err := o.client.Get(ctx, client.ObjectKey{Namespace: namespace, Name: s.name}, out); err != nil {
		return nil, fmt.Errorf("get %s in %s: %w", s, namespace, err)
	}
	return out, nil
}

// find reads the object that an argument names. A name alone is an operation of either kind.
func (o *options) find(ctx context.Context, namespace, arg string) (client.Object, error) {
	s, err := subjectOf(arg)
	if err != nil {
		return nil, err
	}
	found, err := o.read(ctx, namespace, s)
	if s.name != arg || err != nil && !operate.IsKindUnavailable(err) {
		return found, err
	}
	switch other, missing := o.read(ctx, namespace, subject{"EtcdOperation", arg}); {
	case err == nil && missing == nil:
		return nil, cli.UsageError(fmt.Errorf("the name is ambiguous: use etcdoperation/%s or talosoperation/%[1]s", arg))
	case missing == nil:
		return other, nil
	}
	return found, err
}

// operationOf reads the TalosOperation or the EtcdOperation that an argument names.
func (o *options) operationOf(ctx context.Context, namespace, arg string) (client.Object, error) {
	found, err := o.find(ctx, namespace, arg)
	if err == nil && !strings.HasSuffix(operate.KindOf(found), "Operation") {
		return nil, cli.UsageError(fmt.Errorf("%s is not a TalosOperation or an EtcdOperation", subject{operate.KindOf(found), found.GetName()}))
	}
	return found, err
}

// complete offers the first argument: operations, or only what can be released.
func (o *options) complete(held bool) cobra.CompletionFunc {
	return cli.Complete(func(ctx context.Context, args []string) ([]string, error) {
		namespace, err := o.connect()
		if err != nil || len(args) > 0 {
			return nil, err
		}
		found, err := operate.Find(ctx, o.client, namespace)
		return argumentsOf(found, held), err
	})
}

// argumentsOf are arguments by which what was found can be told.
func argumentsOf(f operate.Findings, held bool) (out []string) {
	if !held {
		for _, op := range f.Operations {
			out = append(out, op.Name)
		}
		for _, op := range f.EtcdOperations {
			out = append(out, op.Name)
		}
		return out
	}
	for i := range f.Operations {
		if op := &f.Operations[i]; op.Status.Phase == v1alpha1.PhasePaused && operate.Step(op) != "" {
			out = append(out, subject{"TalosOperation", op.Name}.String())
		}
	}
	for _, h := range f.Held {
		out = append(out, subject{h.Kind, h.Name}.String())
	}
	return out
}
