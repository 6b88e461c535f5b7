package backup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/cel/pasted"
	"github.com/quorate/quorate/cmd/quorate/cli"
	"github.com/quorate/quorate/guard/shell"
	"github.com/quorate/quorate/internal/base/format"
	"github.com/quorate/quorate/internal/base/progress"
	"github.com/quorate/quorate/internal/base/screen"
	"github.com/quorate/quorate/internal/restore/listed"
	"github.com/quorate/quorate/internal/snapshot"
	"github.com/quorate/quorate/internal/snapshot/changes"
	"github.com/quorate/quorate/internal/snapshot/stored"
	"github.com/quorate/quorate/reconcilers/backup"
)

const offlineHelp = `With --store instead of BACKUP, and --identity or --bundle, Kubernetes is not needed.
` + cli.StoreCredentialsHelp + ` Permission to list and read is enough.`

const (
	// unnamed is the name of a backup that is known only from its store. It is no valid name in Kubernetes.
	unnamed = "-"
	// maxKeyFile is the limit of a Secret, in bytes.
	maxKeyFile = 1 << 20
)

func isFromStore(b v1alpha1.Backup) bool { return b.GetName() == unnamed }

// offlineOptions find a backup without Kubernetes.
type offlineOptions struct {
	store                    cli.StoreFlags
	identity, bundle, source string
	// given has the flags as they were passed, for the commands that are suggested.
	given []string
	// keyFiles has the content of each path, which may be a pipe that can be read only once.
	keyFiles map[string][]byte
}

func (o *offlineOptions) isSet() bool { return o.store.Location != "" }

// extend lets --store take the place of a command's first argument, BACKUP.
func (o *offlineOptions) extend(cmd *cobra.Command) *cobra.Command {
	flags := pflag.NewFlagSet("offline", pflag.ContinueOnError)
	o.store.AddFlags(flags, "Replaces BACKUP.")
	flags.StringVar(&o.identity, "identity", "", "With --store: the file with the backup's age identity.")
	flags.StringVar(&o.source, "source", "", "With --store: the cluster to read, as NAMESPACE/NAME, if the store has several.")
	if cmd.Flag("bundle") == nil { // export also takes a bundle without --store.
		flags.StringVar(&o.bundle, "bundle", "", "With --store: the file with the Talos secrets bundle.")
	}
	cmd.Flags().AddFlagSet(flags)
	cmd.Long += "\n\n" + offlineHelp
	run, checkArgs := cmd.RunE, cmd.Args
	withBackup := func(args []string) []string {
		if o.isSet() {
			return append([]string{"the store"}, args...)
		}
		return args
	}
	cmd.Args = func(cmd *cobra.Command, args []string) error {
		if err := o.check(cmd, flags); err != nil {
			return cli.UsageError(err)
		}
		if checkArgs == nil {
			return nil
		}
		err := checkArgs(cmd, withBackup(args))
		if err != nil && o.isSet() {
			return cli.UsageError(errors.New("too many arguments: --store replaces BACKUP"))
		}
		return err
	}
	cmd.RunE = func(cmd *cobra.Command, args []string) error { return run(cmd, withBackup(args)) }
	return cmd
}

func (o *offlineOptions) check(cmd *cobra.Command, own *pflag.FlagSet) error {
	own.VisitAll(func(f *pflag.Flag) {
		if f.Changed {
			o.given = append(o.given, "--"+f.Name+"="+f.Value.String())
		}
	})
	if len(o.given) == 0 {
		return nil
	}
	for _, other := range []string{"file", "all-namespaces"} {
		if cmd.Flags().Changed(other) {
			return fmt.Errorf("--%s cannot be combined with %s", other, o.given[0])
		}
	}
	if err := o.store.Check(); err != nil {
		return err
	}
	if o.identity == "" && o.bundle == "" || o.identity != "" && own.Changed("bundle") {
		return errors.New("--store needs either --identity with the backup's age identity, or --bundle with the Talos secrets bundle")
	}
	return nil
}

func (o *offlineOptions) readKeyFile(path string) ([]byte, error) {
	if data, isRead := o.keyFiles[path]; isRead {
		return data, nil
	}
	if strings.Contains(path, "AGE-SECRET-KEY-") { // The error of Open would quote the key.
		return nil, errors.New("expected the path of a file, not the key itself")
	}
	file, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer func() { _ = file.Close() }() // It is only read.
	data, err := io.ReadAll(io.LimitReader(file, maxKeyFile+1))
	if len(data) > maxKeyFile {
		return nil, fmt.Errorf("%s has more than %s, so it is not a file of keys", path, format.Bytes(maxKeyFile))
	}
	o.keyFiles = map[string][]byte{path: data}
	return data, err
}

func (o *offlineOptions) keyFlag() string {
	if o.identity != "" {
		return "--identity"
	}
	return "--bundle"
}

func (o *offlineOptions) readKeys() (keys backup.Keys, _ error) {
	data, err := o.readKeyFile(cmp.Or(o.identity, o.bundle))
	if err != nil {
		return keys, err
	}
	if o.identity != "" {
		keys.Key, err = snapshot.ParseKey(data)
		return keys, err
	}
	if keys.Key, err = snapshot.DeriveKey(data); err != nil {
		return keys, pasted.Explain(data, err)
	}
	keys.ClusterID, err = snapshot.ClusterID(data)
	return keys, err
}

// connectToStore makes up the backup, with its status, from what the store has.
func (w *workspace) connectToStore(ctx context.Context) (err error) {
	if err := cli.CheckOutput(w.output, cli.ListFormats); err != nil {
		return err
	}
	if w.keys, err = w.offline.readKeys(); err != nil {
		return cli.UsageError(fmt.Errorf("%s: %w", w.offline.keyFlag(), err))
	}
	if w.store, err = w.offline.store.Open(); err != nil {
		return err
	}
	screen.Waiting(w.stderr, "Waiting for the object store")
	ctx, cancel := progress.WithTimeout(ctx, snapshot.DefaultTime)
	defer cancel()
	snapshots, err := w.snapshotsOfSource(ctx)
	if err != nil {
		return progress.Explain(ctx, err)
	}
	w.backup = backupOf(snapshots)
	return progress.Explain(ctx, w.archive().UseIndex(ctx, func(index *changes.Index) error {
		if ranges := index.StatusRanges(); len(ranges) > 0 {
			w.backup.BackupStatus().Continuous = &v1alpha1.ContinuousStatus{Ranges: ranges}
		}
		// There is no condition to report these, and the newest snapshot may be among them.
		warnOfProblems(w.stderr, index)
		return nil
	}))
}

// snapshotsOfSource returns the trusted snapshots of one cluster, oldest first. There is at least one.
func (w *workspace) snapshotsOfSource(ctx context.Context) ([]snapshot.Meta, error) {
	// Only a Talos cluster can have snapshots from before there were signatures.
	found, err := changes.Archive{Store: w.store, Key: w.keys.Key, Known: snapshot.Known{Signed: w.keys.ClusterID == ""}}.AllSnapshots(ctx)
	if err != nil {
		return nil, err
	}
	clusters := map[string][]snapshot.Meta{}
	for _, m := range found.Trusted {
		if name := m.Namespace + "/" + m.Cluster; m.TalosClusterID == w.keys.ClusterID {
			clusters[name] = append(clusters[name], m)
		}
	}
	names, wanted := slices.Sorted(maps.Keys(clusters)), w.offline.source
	choices := "--source " + strings.Join(names, " or --source ")
	switch {
	case len(names) == 0 && len(found.Unreadable) > 0:
		return nil, fmt.Errorf("the store refuses to give the metadata of %s; check that the credentials may read objects", found.Unreadable[0])
	case len(names) == 0:
		return nil, w.explainNoSnapshots(ctx)
	case wanted == "" && len(names) > 1:
		return nil, cli.UsageError(fmt.Errorf("the store has snapshots of %d clusters; choose one with %s", len(names), choices))
	case wanted != "" && clusters[wanted] == nil:
		return nil, cli.UsageError(fmt.Errorf("the store has no snapshot of %s for this %s; use %s", wanted, w.offline.keyFlag(), choices))
	}
	return clusters[cmp.Or(wanted, names[0])], nil
}

// explainNoSnapshots tells a wrong prefix from a wrong key.
func (w *workspace) explainNoSnapshots(ctx context.Context) error {
	objects, err := stored.ListObjects(ctx, w.store)
	if err != nil {
		return err
	}
	count := min(len(objects.Metas), len(objects.Snapshots))
	if count == 0 {
		return fmt.Errorf("%s has no snapshots with their metadata; check that --store ends with the backup's prefix", w.offline.store.Location)
	}
	return fmt.Errorf("the store has %s, but none that is complete and was written with this %s", format.Count(count, "snapshot", "snapshots"), w.offline.keyFlag())
}

// backupOf returns a backup that lists a cluster's snapshots. An external cluster is stored like an Etcd.
func backupOf(snapshots []snapshot.Meta) v1alpha1.Backup {
	name, cluster := metav1.ObjectMeta{Namespace: snapshots[0].Namespace, Name: unnamed}, v1alpha1.LocalRef{Name: snapshots[0].Cluster}
	var b v1alpha1.Backup = &v1alpha1.EtcdBackup{ObjectMeta: name, Spec: v1alpha1.EtcdBackupSpec{EtcdRef: cluster}}
	if snapshots[0].TalosClusterID != "" {
		b = &v1alpha1.TalosEtcdBackup{ObjectMeta: name, Spec: v1alpha1.TalosEtcdBackupSpec{ClusterRef: cluster}}
	}
	status, currentUID := b.BackupStatus(), ""
	for _, m := range slices.Backward(snapshots) {
		s := stored.Listed(m)
		if m.Kind().IsTaken() {
			currentUID = cmp.Or(currentUID, m.EtcdUID)
			s.OfEarlierEtcd = m.EtcdUID != currentUID
		}
		if m.Kind().IsTaken() && !s.FirstPart {
			status.Snapshots = append(status.Snapshots, s)
		} else {
			status.OtherSnapshots = append(status.OtherSnapshots, s)
		}
	}
	return b
}

// findEarlierHistories sets status.earlierEtcds of a backup that connectToStore has made up.
func (w *workspace) findEarlierHistories(ctx context.Context) error {
	archive, status := w.archive(), w.backup.BackupStatus()
	bases := listed.Of(w.backup).Bases()
	if !slices.ContainsFunc(bases, func(s v1alpha1.Snapshot) bool { return s.OfEarlierEtcd }) {
		return nil
	}
	ctx, cancel := progress.WithTimeout(ctx, snapshot.DefaultTime)
	defer cancel()
	newest, err := archive.Named(ctx, bases[0].Name)
	if err != nil {
		return err
	}
	archive.Owner.EtcdUID = newest.Base.EtcdUID
	return archive.UseIndex(ctx, func(index *changes.Index) error {
		for _, last := range index.EarlierEtcds() {
			command := slices.Concat([]string{"quorate", "backup", "save"}, w.offline.given,
				[]string{"--snapshot", last.Base.Name, "--revision", fmt.Sprint(last.Revision), "--output-file", "etcd.db"})
			status.EarlierEtcds = append(status.EarlierEtcds, v1alpha1.EarlierEtcd{Time: metav1.NewTime(last.Time), Revision: last.Revision, RestoreCommand: shell.Command(command...)})
		}
		return nil
	})
}
