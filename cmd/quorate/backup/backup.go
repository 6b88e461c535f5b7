// Package backup is the command that lists, requests, verifies and reads snapshots.
package backup

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"k8s.io/cli-runtime/pkg/genericclioptions"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/cmd/quorate/cli"
	"github.com/quorate/quorate/internal/operate"
	"github.com/quorate/quorate/internal/snapshot"
	"github.com/quorate/quorate/internal/snapshot/stored"
	"github.com/quorate/quorate/internal/store"
	"github.com/quorate/quorate/reconcilers/backup"
)

// options are those that all commands on backups share.
type options struct {
	flags  *genericclioptions.ConfigFlags
	output string
	// client is made from flags, and stores of it; a test sets all of these.
	client    client.WithWatch
	stores    backup.Stores
	inspector stored.Inspector
	now       func() time.Time
}

func newOptions() *options {
	return &options{flags: cli.NewConfigFlags(), inspector: &snapshot.Worker{}, now: time.Now}
}

const backupHelp = `List, create, import, verify and read the snapshots of an Etcd or a Talos cluster.

An EtcdBackup or a TalosEtcdBackup takes snapshots on a schedule. Each snapshot is
encrypted, uploaded, read back from the object store and verified before it is listed.

If an EtcdBackup and a TalosEtcdBackup have the same name, use KIND/NAME.`

// NewCommand returns quorate backup.
func NewCommand() *cobra.Command {
	return newBackupCommandOf(newOptions())
}

func newBackupCommandOf(o *options) *cobra.Command {
	cmd := &cobra.Command{
		Use:     "backup",
		Aliases: []string{"backups"},
		Short:   "List, create, import, verify and read etcd snapshots",
		Long:    backupHelp,
		Args:    cli.UsageArgs(cobra.NoArgs),
		RunE:    cli.ShowHelp,
	}
	cmd.AddCommand(newListCommand(o), newNowCommand(o), newVerifyCommand(o), newImportCommand(o))
	cmd.AddCommand(newKeysCommand(o), newGetCommand(o), newHistoryCommand(o), newDiffCommand(o), newExportCommand(o))
	return cmd
}

// addFlags gives a command kubectl's flags.
func (o *options) addFlags(cmd *cobra.Command) {
	o.flags.AddFlags(cmd.Flags())
	cli.AddOutputFlag(cmd, &o.output, cli.ListFormats)
}

// connect makes the client, and finds the namespace.
func (o *options) connect() (namespace string, err error) {
	if err := cli.CheckOutput(o.output, cli.ListFormats); err != nil {
		return "", err
	}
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
	if o.client, err = client.NewWithWatch(config, client.Options{Scheme: operate.Scheme()}); err != nil {
		return "", fmt.Errorf("create the Kubernetes client: %w", err)
	}
	o.stores = store.Personal.Stores(o.client)
	return namespace, nil
}

// get reads the backup that an argument names: KIND/NAME, or a name that one kind alone has.
func (o *options) get(ctx context.Context, namespace, arg string) (v1alpha1.Backup, error) {
	kind, name, qualified := strings.Cut(arg, "/")
	if !qualified {
		return o.getEither(ctx, namespace, arg)
	}
	var b v1alpha1.Backup
	switch strings.TrimSuffix(strings.ToLower(kind), "."+v1alpha1.Group) {
	case "etcdbackup", "etcdbackups", "qeb":
		b = &v1alpha1.EtcdBackup{}
	case "talosetcdbackup", "talosetcdbackups", "teb":
		b = &v1alpha1.TalosEtcdBackup{}
	default:
		return nil, cli.UsageError(fmt.Errorf("%q: expected NAME, etcdbackup/NAME or talosetcdbackup/NAME; use -n for the namespace", arg))
	}
	ctx, cancel := context.WithTimeout(ctx, operate.RequestTimeout)
	defer cancel()
	if err := o.client.Get(ctx, client.ObjectKey{Namespace: namespace, Name: name}, b); err != nil {
		return nil, fmt.Errorf("get %s in %s: %w", arg, namespace, err)
	}
	return b, nil
}

func (o *options) getEither(ctx context.Context, namespace, name string) (v1alpha1.Backup, error) {
	talos, err := o.get(ctx, namespace, "talosetcdbackup/"+name)
	if err != nil && !operate.IsKindUnavailable(err) {
		return nil, err
	}
	switch etcd, missing := o.get(ctx, namespace, "etcdbackup/"+name); {
	case err == nil && missing == nil:
		return nil, cli.UsageError(fmt.Errorf("the name is ambiguous: use etcdbackup/%s or talosetcdbackup/%[1]s", name))
	case missing == nil:
		return etcd, nil
	case err != nil:
		return nil, fmt.Errorf("%w; %w", err, missing)
	}
	return talos, nil
}
