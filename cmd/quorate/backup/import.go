package backup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"time"

	"github.com/spf13/cobra"
	"k8s.io/apimachinery/pkg/util/wait"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/cmd/quorate/cli"
	"github.com/quorate/quorate/internal/base/progress"
	"github.com/quorate/quorate/internal/base/screen"
	"github.com/quorate/quorate/internal/operate"
	"github.com/quorate/quorate/internal/snapshot"
	"github.com/quorate/quorate/internal/snapshot/stored"
)

const (
	// importPatience is how long an import may go without progress.
	importPatience = 10 * time.Minute
	// listingPatience is how long the controller has to list an import.
	listingPatience = 30 * time.Second
)

const memberDatabaseWarning = "Warning: a member's database file has no checksum, and may lack the cluster's last writes: " +
	"those that were only in the member's write-ahead log, and those that the member had not received."

func warnOfFile(stderr io.Writer, file *stored.File) {
	if file.MemberDatabase {
		fmt.Fprintln(stderr, memberDatabaseWarning)
	}
	if file.HadWrongChecksum {
		fmt.Fprintln(stderr, wrongChecksumWarning)
	}
}

func newImportCommand(o *options) *cobra.Command {
	var file stored.FileOptions
	cmd := &cobra.Command{
		Use:   "import BACKUP FILE",
		Short: "Store a file from etcdctl snapshot save so that an Etcd can be restored from it",
		Long: `Check a file that etcdctl snapshot save has written, encrypt it, and upload it to the object
store of an EtcdBackup. The snapshot is then read back and verified like any other, and its
name is printed. Use that name in spec.etcd.restoreFrom, or with quorate restore etcd
--snapshot. An imported snapshot is restored only by name, and is never deleted by Quorate.

An ExternalEtcdBackup accepts a file too, for quorate backup save.

The file may be compressed with gzip or zstd, or be the only file in a ZIP archive. It is
unpacked under --scratch, up to 64 GiB. Nothing is uploaded unless the file is whole.

A stopped member's database has no checksum, and lacks the writes that were only in the
member's write-ahead log or that the member had not received. If several members are left,
import each, and use the one with the highest revision.

The snapshot is named after the time of the import, although its data is older. The backup
lists it in status.otherSnapshots.

The EtcdBackup's Etcd does not have to exist yet. You need permission to get the EtcdBackup
and its Secrets, and this machine must be able to reach the object store. With permission to
patch the EtcdBackup, the snapshot is listed at once, and otherwise within 30 minutes.`,
		Example: `  quorate backup import orders-hourly snapshot.db -n shop
  quorate backup import orders-hourly /var/lib/etcd/member/snap/db --member-database -n shop`,
		Args: cli.UsageArgs(cobra.ExactArgs(2)),
		RunE: func(cmd *cobra.Command, args []string) error { return o.importFile(cmd, args[0], args[1], file) },
	}
	cmd.Flags().BoolVar(&file.MemberDatabase, "member-database", false, "Accept the database file of a stopped member (member/snap/db), which may lack the last writes.")
	cmd.Flags().StringVar(&file.Scratch, "scratch", "", "Directory for a temporary copy of the snapshot. Defaults to the system's temporary directory.")
	o.addFlags(cmd)
	return cmd
}

func (o *options) importFile(cmd *cobra.Command, name, path string, how stored.FileOptions) (err error) {
	namespace, err := o.connect()
	if err != nil {
		return err
	}
	found, err := o.get(cmd.Context(), namespace, name)
	if err != nil {
		return err
	}
	b, ok := found.(v1alpha1.BackupWithIdentity)
	if !ok {
		return cli.UsageError(errors.New("a snapshot can be imported only into an EtcdBackup or an ExternalEtcdBackup"))
	}
	s, keys, err := o.open(cmd.Context(), b)
	if err != nil {
		return err
	}
	screen.Waiting(cmd.ErrOrStderr(), "Waiting for the snapshot to be checked, stored and verified")
	ctx, cancel := progress.WithTimeout(cmd.Context(), importPatience)
	defer cancel()
	file, err := stored.OpenFile(ctx, path, how)
	if errors.Is(err, stored.ErrNoChecksum) {
		return fmt.Errorf("%w; to import a member's database file, pass --member-database", err)
	} else if err != nil {
		return progress.Explain(ctx, err)
	}
	defer func() { err = errors.Join(err, file.Close()) }()
	warnOfFile(cmd.ErrOrStderr(), file)
	if w, is := o.inspector.(*snapshot.Worker); is {
		w.SortDir = cmp.Or(how.Scratch, os.TempDir()) // The file's own directory may be read-only.
	}
	now := o.now().UTC().Truncate(time.Second)
	meta, err := stored.Taking{Store: s, Key: keys.Key, Inspector: o.inspector, Scratch: how.Scratch, Now: o.now}.Import(ctx, snapshot.Meta{
		Name: snapshot.SnapshotName(now), Time: now, Namespace: namespace, Cluster: b.BackupSpec().ClusterRef.Name, KeyFingerprint: keys.Key.Fingerprint(),
		Compressed: b.BackupSpec().Compression == v1alpha1.CompressionZstd,
	}, file.Path)
	if err != nil {
		return fmt.Errorf("import %s: %w", path, progress.Explain(ctx, err))
	}
	screen.Waiting(cmd.ErrOrStderr(), "Waiting for the snapshot to be listed")
	if err := o.awaitListing(cmd.Context(), b, meta.Name); err != nil && isExternal(b) {
		fmt.Fprintf(cmd.ErrOrStderr(), "Warning: the snapshot is stored, but ExternalEtcdBackup %s does not list it yet: %v.\n", b.GetName(), err)
	} else if err != nil {
		fmt.Fprintf(cmd.ErrOrStderr(), "Warning: the snapshot is stored, but EtcdBackup %s does not list it yet: %v. "+
			"spec.etcd.restoreFrom can use it now. quorate restore etcd finds it after the controller's next listing, within 30 minutes.\n", b.GetName(), err)
	}
	if o.output != "table" {
		return cli.PrintData(cmd.OutOrStdout(), proof{Snapshot: meta.Name, Good: true, Revision: meta.Revision, Keys: meta.Keys}, o.output)
	}
	fmt.Fprintf(cmd.ErrOrStderr(), "Imported and verified %d keys at revision %d.\n", meta.Keys, meta.Revision)
	_, err = fmt.Fprintln(cmd.OutOrStdout(), meta.Name)
	return err
}

// awaitListing has the controller list the store, and waits until the backup's status has a snapshot.
func (o *options) awaitListing(ctx context.Context, b v1alpha1.Backup, name string) error {
	if err := operate.ListAgain(b, o.now()).Send(ctx, o.client); err != nil {
		return fmt.Errorf("request a listing: %w", err)
	}
	err := wait.PollUntilContextTimeout(ctx, lookEvery, listingPatience, true, func(context.Context) (bool, error) {
		now, err := o.get(ctx, b.GetNamespace(), operate.KindOf(b)+"/"+b.GetName())
		return err == nil && slices.ContainsFunc(now.BackupStatus().OtherSnapshots, func(s v1alpha1.Snapshot) bool { return s.Name == name }), err
	})
	if wait.Interrupted(err) {
		return errors.New("the controller has not answered")
	}
	return err
}
