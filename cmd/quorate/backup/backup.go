// Package backup is the command that lists, requests, verifies and reads snapshots.
package backup

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"k8s.io/cli-runtime/pkg/genericclioptions"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/cmd/quorate/cli"
	"github.com/quorate/quorate/internal/backup/keyring"
	"github.com/quorate/quorate/internal/operate"
	"github.com/quorate/quorate/internal/snapshot"
	"github.com/quorate/quorate/internal/snapshot/stored"
	"github.com/quorate/quorate/internal/store"
)

// options are those that all commands on backups share.
type options struct {
	flags   *genericclioptions.ConfigFlags
	output  string
	offline offlineOptions
	stderr  func() io.Writer
	// client is made from flags, and stores of it; a test sets all of these.
	client    client.WithWatch
	stores    func(context.Context, *v1alpha1.TalosEtcdBackup) (store.Store, error)
	inspector stored.Inspector
	now       func() time.Time
}

func newOptions() *options {
	return &options{flags: cli.NewConfigFlags(), inspector: &snapshot.Worker{}, now: time.Now}
}

const backupHelp = `List, create, import, verify, read and save the snapshots of an etcd cluster.

An EtcdBackup, an ExternalEtcdBackup or a TalosEtcdBackup takes snapshots on a schedule. Each
snapshot is encrypted, uploaded, read back from the object store and verified before it is listed.
quorate backup run does the same without Kubernetes.

A compressed file that is passed with --file may unpack to 64 GiB. If unpacking it needs more than
128 MiB of memory, as after zstd --long=28, unpack it first.

If backups of several kinds have the same name, use KIND/NAME.`

// NewCommand returns quorate backup.
func NewCommand() *cobra.Command {
	return newBackupCommandOf(newOptions())
}

func newBackupCommandOf(o *options) *cobra.Command {
	cmd := &cobra.Command{
		Use:     "backup",
		Aliases: []string{"backups"},
		Short:   "List, create, import, verify, read and save etcd snapshots",
		Long:    backupHelp,
		Args:    cli.UsageArgs(cobra.NoArgs),
		RunE:    cli.ShowHelp,
	}
	o.stderr = cmd.ErrOrStderr
	cmd.AddCommand(newNowCommand(o), newImportCommand(o))
	for _, newReader := range []func(*options) *cobra.Command{
		newListCommand, newVerifyCommand, newKeysCommand, newGetCommand, newHistoryCommand, newDiffCommand, newExportCommand, newSaveCommand, newUsageCommand,
	} {
		cmd.AddCommand(o.offline.extend(newReader(o), "Permission to list and read is enough."))
	}
	cmd.AddCommand(o.offline.extend(newDeleteCommand(o), "They must allow deletions."))
	for _, takesBackup := range cmd.Commands() {
		o.addCompletion(takesBackup)
	}
	cmd.AddCommand(newKeygenCommand())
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
	o.stores = keyring.Personal.Stores(o.client)
	return namespace, nil
}

// get reads the backup that an argument names: KIND/NAME, or a name that one kind alone has.
func (o *options) get(ctx context.Context, namespace, arg string) (v1alpha1.Backup, error) {
	kind, name, qualified := strings.Cut(arg, "/")
	if !qualified {
		return o.getAny(ctx, namespace, arg)
	}
	var b v1alpha1.Backup
	switch cli.ParseKind(kind, "EtcdBackup", "TalosEtcdBackup", "ExternalEtcdBackup") {
	case "EtcdBackup":
		b = &v1alpha1.EtcdBackup{}
	case "TalosEtcdBackup":
		b = &v1alpha1.TalosEtcdBackup{}
	case "ExternalEtcdBackup":
		b = &v1alpha1.ExternalEtcdBackup{}
	default:
		return nil, cli.UsageError(fmt.Errorf("%q: expected NAME, etcdbackup/NAME, externaletcdbackup/NAME or talosetcdbackup/NAME; use -n for the namespace", arg))
	}
	ctx, cancel := context.WithTimeout(ctx, operate.RequestTimeout)
	defer cancel()
	if err := o.client.Get(ctx, client.ObjectKey{Namespace: namespace, Name: name}, b); err != nil {
		return nil, fmt.Errorf("get %s in %s: %w", arg, namespace, err)
	}
	return b, nil
}

// getAny reads the oldest kind first. A failure of a newer kind must not break a name that worked before that kind existed.
func (o *options) getAny(ctx context.Context, namespace, name string) (v1alpha1.Backup, error) {
	var found v1alpha1.Backup
	var names, failures []string
	for _, kind := range []string{"talosetcdbackup", "etcdbackup", "externaletcdbackup"} {
		switch b, err := o.get(ctx, namespace, kind+"/"+name); {
		case err == nil:
			found, names = b, append(names, kind+"/"+name)
		case operate.IsKindUnavailable(err):
			failures = append(failures, err.Error())
		case found == nil:
			return nil, err
		default:
			fmt.Fprintf(o.stderr(), "Warning: using %s, although another backup may have that name: %v\n", names[0], err)
		}
	}
	if len(names) > 1 {
		slices.Sort(names)
		return nil, cli.UsageError(errors.New("the name is ambiguous: use " + strings.Join(names, " or ")))
	}
	if found == nil {
		return nil, errors.New(strings.Join(failures, "; "))
	}
	return found, nil
}
