package backup

import (
	"errors"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/cmd/quorate/cli"
	"github.com/quorate/quorate/internal/base/progress"
	"github.com/quorate/quorate/internal/base/screen"
	"github.com/quorate/quorate/internal/snapshot"
	"github.com/quorate/quorate/internal/snapshot/stored"
)

// importPatience is how long an import may go without progress.
const importPatience = 10 * time.Minute

func newImportCommand(o *options) *cobra.Command {
	var scratch string
	cmd := &cobra.Command{
		Use:   "import BACKUP FILE",
		Short: "Store a file from etcdctl snapshot save so that an Etcd can be restored from it",
		Long: `Check a file that etcdctl snapshot save has written, encrypt it, and upload it to the object
store of an EtcdBackup. The snapshot is then read back and verified like any other, and its
name is printed. Use that name in spec.etcd.restoreFrom, or with quorate restore.

The EtcdBackup's Etcd does not have to exist yet. You need permission to get the EtcdBackup
and its Secrets, and this machine must be able to reach the object store.`,
		Example: `  quorate backup import orders-hourly snapshot.db -n shop`,
		Args:    cli.UsageArgs(cobra.ExactArgs(2)),
		RunE:    func(cmd *cobra.Command, args []string) error { return o.importFile(cmd, args[0], args[1], scratch) },
	}
	cmd.Flags().StringVar(&scratch, "scratch", "", "Directory for a temporary copy of the snapshot. Defaults to the system's temporary directory.")
	o.addFlags(cmd)
	return cmd
}

func (o *options) importFile(cmd *cobra.Command, name, path, scratch string) error {
	namespace, err := o.connect()
	if err != nil {
		return err
	}
	found, err := o.get(cmd.Context(), namespace, name)
	if err != nil {
		return err
	}
	b, ok := found.(*v1alpha1.EtcdBackup)
	if !ok {
		return cli.UsageError(errors.New("a snapshot can be imported only into an EtcdBackup"))
	}
	s, keys, err := o.open(cmd.Context(), b)
	if err != nil {
		return err
	}
	screen.Waiting(cmd.ErrOrStderr(), "Waiting for the snapshot to be checked, stored and verified")
	ctx, cancel := progress.WithTimeout(cmd.Context(), importPatience)
	defer cancel()
	now := o.now().UTC().Truncate(time.Second)
	meta, err := stored.Taking{Store: s, Key: keys.Key, Inspector: o.inspector, Scratch: scratch, Now: o.now}.Import(ctx, snapshot.Meta{
		Name: snapshot.SnapshotName(now), Time: now, Namespace: namespace, Cluster: b.Spec.EtcdRef.Name, KeyFingerprint: keys.Key.Fingerprint(),
	}, path)
	if err != nil {
		return progress.Explain(ctx, err)
	}
	if o.output != "table" {
		return cli.PrintData(cmd.OutOrStdout(), proof{Snapshot: meta.Name, Good: true, Revision: meta.Revision, Keys: meta.Keys}, o.output)
	}
	fmt.Fprintf(cmd.ErrOrStderr(), "Imported and verified %d keys at revision %d.\n", meta.Keys, meta.Revision)
	_, err = fmt.Fprintln(cmd.OutOrStdout(), meta.Name)
	return err
}
