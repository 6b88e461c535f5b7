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

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/cmd/quorate/cli"
	"github.com/quorate/quorate/guard/shell"
	"github.com/quorate/quorate/internal/backup"
	"github.com/quorate/quorate/internal/backup/standalone"
	"github.com/quorate/quorate/internal/base/format"
	"github.com/quorate/quorate/internal/base/progress"
	"github.com/quorate/quorate/internal/base/screen"
	"github.com/quorate/quorate/internal/snapshot"
	"github.com/quorate/quorate/internal/snapshot/changes"
	"github.com/quorate/quorate/internal/snapshot/timeline"
)

const offlineHelp = `With --store instead of BACKUP, and --identity or --bundle, Kubernetes is not needed.
` + cli.CredentialSourcesHelp

const (
	// unnamed is the name of a backup that is known only from its store. It is no valid name in Kubernetes.
	unnamed = "-"
	// maxKeyFile is the limit of a Secret, in bytes.
	maxKeyFile = 1 << 20
)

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
func (o *offlineOptions) extend(cmd *cobra.Command, permissions string) *cobra.Command {
	flags := pflag.NewFlagSet("offline", pflag.ContinueOnError)
	o.store.AddFlags(flags, "Replaces BACKUP.")
	flags.StringVar(&o.identity, "identity", "", "With --store: the file with the backup's age identity.")
	flags.StringVar(&o.source, "source", "",
		"With --store: the cluster to read, if the store has several: NAMESPACE/NAME, or the --name of quorate backup run.")
	if cmd.Flag("bundle") == nil { // export also takes a bundle without --store.
		flags.StringVar(&o.bundle, "bundle", "", "With --store: the file with the Talos secrets bundle.")
	}
	cmd.Flags().AddFlagSet(flags)
	cmd.Long += "\n\n" + offlineHelp + " " + permissions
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
		return keys, err
	}
	keys.ClusterID, err = snapshot.ClusterID(data)
	return keys, err
}

// connectToStore finds the cluster that the flags mean.
func (w *workspace) connectToStore(ctx context.Context) (*backup.Cluster, error) {
	if err := cli.CheckOutput(w.output, cli.ListFormats); err != nil {
		return nil, err
	}
	keys, err := w.offline.readKeys()
	if err != nil {
		return nil, cli.UsageError(fmt.Errorf("%s: %w", w.offline.keyFlag(), err))
	}
	objects, err := w.offline.store.Open()
	if err != nil {
		return nil, err
	}
	screen.Waiting(w.stderr, "Waiting for the object store")
	ctx, cancel := progress.WithTimeout(ctx, snapshot.DefaultTime)
	defer cancel()
	clusters, err := backup.Discover(ctx, backup.ReadMetadataOnce(objects), keys)
	if err != nil {
		return nil, progress.Explain(ctx, w.offline.explainNoCluster(err))
	}
	cluster, err := w.offline.sourceAmong(clusters)
	if err != nil {
		return nil, err
	}
	w.repository = cluster.Repository
	w.repository.Scratch = w.dir
	recorded, err := cluster.ListRecorded(ctx)
	w.ranges = changes.StatusRanges(recorded.Ranges)
	// There is no condition to report these, and the newest snapshot may be among them.
	warnOfProblems(w.stderr, recorded)
	return cluster, progress.Explain(ctx, err)
}

func (o *offlineOptions) sourceAmong(clusters map[string]*backup.Cluster) (*backup.Cluster, error) {
	if owner := standalone.OwnerOf(o.source); clusters[owner.Namespace+"/"+owner.Cluster] != nil {
		return clusters[owner.Namespace+"/"+owner.Cluster], nil
	}
	names := slices.Sorted(maps.Keys(clusters))
	choices := "--source " + strings.Join(names, " or --source ")
	choices = strings.ReplaceAll(choices, " "+standalone.Namespace+"/"+v1alpha1.ExternalClusterPrefix, " ")
	switch {
	case o.source == "" && len(names) > 1:
		return nil, cli.UsageError(fmt.Errorf("the store has snapshots of %d clusters; choose one with %s", len(names), choices))
	case o.source != "" && clusters[o.source] == nil:
		return nil, cli.UsageError(fmt.Errorf("the store has no snapshot of %s for this %s; use %s", o.source, o.keyFlag(), choices))
	}
	return clusters[cmp.Or(o.source, names[0])], nil
}

// explainNoCluster tells a wrong prefix from a wrong key.
func (o *offlineOptions) explainNoCluster(err error) error {
	none, is := errors.AsType[backup.NoClusterError](err)
	switch {
	case !is:
		return err
	case none.Snapshots == 0:
		return fmt.Errorf("%s has no snapshots with their metadata; check that --store ends with the backup's prefix", o.store.Location)
	}
	count := format.Count(none.Snapshots, "snapshot", "snapshots")
	return fmt.Errorf("the store has %s, but none that is complete and was written with this %s", count, o.keyFlag())
}

func (o *offlineOptions) saveCommand(last timeline.State) string {
	return shell.Command(slices.Concat([]string{"quorate", "backup", "save"}, o.given,
		[]string{"--snapshot", last.Base.Name, "--revision", fmt.Sprint(last.Revision), "--output-file", "etcd.db"})...)
}
