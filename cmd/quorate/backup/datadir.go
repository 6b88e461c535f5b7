package backup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"go.etcd.io/etcd/client/pkg/v3/types"
	"go.etcd.io/etcd/server/v3/config"
	"go.etcd.io/etcd/server/v3/storage/datadir"

	"github.com/quorate/quorate/cmd/quorate/cli"
	"github.com/quorate/quorate/guard/rejoin"
	"github.com/quorate/quorate/guard/shell"
	"github.com/quorate/quorate/internal/base/disk"
	"github.com/quorate/quorate/internal/base/format"
	"github.com/quorate/quorate/internal/base/screen"
	"github.com/quorate/quorate/internal/snapshot"
)

const dataDirHelp = `With --file and --output-data-dir, write one member's data directory from a snapshot file, so
that etcdutl is not needed. Run this for each member, with the same file and the same
--initial-cluster, which may have new names and addresses. Only then do the members get the same
cluster ID. Alarms and a downgrade are cleared.

The revision is raised by a billion. If the cluster has had a higher revision than that, as after
an earlier restore, pass the same larger --bump-revision for each member.

The directory must be new, or empty apart from lost+found. When root runs the command, the data
belongs to the owner of the directory, or of its parent if the directory is new. The parent must
exist. After an interruption, repeat the command before you start etcd.`

// dataDirOptions are the flags with which save writes a member's data directory.
type dataDirOptions struct {
	file, dir, member, initialCluster string
	bump                              int64
}

var dataDirFlags = []string{"file", "output-data-dir", "name", "initial-cluster", "bump-revision"}

// writtenDataDir is the result of save with --output-data-dir.
type writtenDataDir struct {
	DataDir   string `json:"dataDir"`
	Member    string `json:"member"`
	ClusterID string `json:"clusterID"`
	Revision  int64  `json:"revision"`
	Keys      int64  `json:"keys"`
	// EtcdVersion is the minor version of the cluster that the data is from, such as 3.6.
	EtcdVersion string `json:"etcdVersion,omitempty"`
	// Owner is the ID of the user whom the data belongs to. It is absent on Windows.
	Owner *uint32 `json:"owner,omitempty"`
}

func (d *dataDirOptions) addFlags(cmd *cobra.Command) {
	flags := cmd.Flags()
	flags.StringVar(&d.dir, "output-data-dir", "", "Write a member's data directory to this path, instead of a snapshot file.")
	flags.StringVar(&d.file, "file", "", "With --output-data-dir: the snapshot file. It may be compressed, or be a member's database file.")
	flags.StringVar(&d.member, "name", "", "With --output-data-dir: the member's name in --initial-cluster.")
	flags.StringVar(&d.initialCluster, "initial-cluster", "", "With --output-data-dir: all members, as NAME=PEER_URL,NAME=PEER_URL.")
	flags.Int64Var(&d.bump, "bump-revision", snapshot.RevisionBump, "With --output-data-dir: how much to add to the file's revision.")
	addSkipHashCheckFlag(cmd)
}

func wantsDataDir(cmd *cobra.Command) bool {
	return slices.ContainsFunc(dataDirFlags, cmd.Flags().Changed)
}

func (d dataDirOptions) checkFlags(cmd *cobra.Command, args []string) error {
	if len(args) > 0 || d.file == "" {
		return errors.New("a data directory is written from --file, and not from a backup, because all members must get the same data; " +
			"write that file first with --output-file")
	}
	for _, name := range dataDirFlags {
		if cmd.Flag(name).Value.String() == "" {
			return fmt.Errorf("--%s is required to write a data directory from --file", name)
		}
	}
	if d.bump < 1 {
		return errors.New("--bump-revision must be at least 1")
	}
	for _, name := range []string{"output-file", "data-dir", "overwrite", "raw", "snapshot", "revision", "time", "latest"} {
		if cmd.Flags().Changed(name) {
			return fmt.Errorf("--%s cannot be combined with --output-data-dir", name)
		}
	}
	return nil
}

func (d dataDirOptions) parseCluster() (snapshot.InitialCluster, error) {
	members, err := types.NewURLsMap(d.initialCluster)
	switch {
	case err != nil:
		return nil, fmt.Errorf("--initial-cluster must have the form NAME=https://HOST:2380,NAME=https://HOST:2380: %w", err)
	case members[""] != nil:
		return nil, errors.New("--initial-cluster has a member without a name")
	case config.CheckDuplicateURL(members):
		return nil, errors.New("--initial-cluster has the same peer URL twice")
	case members[d.member] == nil:
		names := strings.Join(slices.Sorted(maps.Keys(members)), ", ")
		return nil, fmt.Errorf("--name %s is not in --initial-cluster, which has %s", d.member, names)
	}
	cluster := snapshot.InitialCluster{}
	for name, urls := range members {
		cluster[name] = urls.String()
	}
	return cluster, nil
}

func (o *options) saveDataDir(cmd *cobra.Command, d dataDirOptions, args []string) (err error) {
	cluster, err := d.parseCluster()
	if err := cmp.Or(d.checkFlags(cmd, args), err); err != nil {
		return cli.UsageError(err)
	}
	d.dir = filepath.Clean(d.dir)
	if err := checkUnused(d.dir); err != nil {
		return err
	}
	if err = os.Mkdir(d.dir, 0o700); err == nil {
		defer func() {
			if err != nil {
				_ = os.Remove(d.dir) // This removes only an empty directory.
			}
		}()
		err = errors.Join(copyOwner(filepath.Dir(d.dir), d.dir), disk.SyncFolder(filepath.Dir(d.dir)))
	}
	if errors.Is(err, fs.ErrNotExist) { // A missing parent may be an unmounted disk.
		return fmt.Errorf("create --output-data-dir: %w; create or mount %s first", err, filepath.Dir(d.dir))
	}
	if err != nil && !errors.Is(err, fs.ErrExist) {
		return fmt.Errorf("create --output-data-dir: %w", err)
	}
	// The workspace is inside the directory, which may be a mount point.
	return o.inWorkspace(cmd, d.dir, func(ctx context.Context, w *workspace) error {
		written, err := w.writeDataDir(ctx, d, cluster)
		if err != nil {
			return err
		}
		return written.print(cmd.OutOrStdout(), o.output)
	})
}

// checkUnused accepts what a new file system has, and the workspace of a killed command, which the next workspace removes.
func checkUnused(dir string) error {
	entries, err := os.ReadDir(dir)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("read --output-data-dir: %w", err)
	}
	for _, entry := range entries {
		if name := entry.Name(); name != "lost+found" && !strings.HasPrefix(name, workspacePrefix) {
			return fmt.Errorf("%s already exists, and is never overwritten; choose a new or empty --output-data-dir", filepath.Join(dir, name))
		}
	}
	return nil
}

func (w *workspace) writeDataDir(ctx context.Context, d dataDirOptions, cluster snapshot.InitialCluster) (writtenDataDir, error) {
	file, err := w.open(ctx, source{file: d.file})
	if err != nil {
		return writtenDataDir{}, err
	}
	screen.Waiting(w.stderr, "Waiting for the data directory to be written")
	built := filepath.Join(w.dir, "built")
	found, err := (&snapshot.Worker{SortDir: w.dir}).BuildDataDir(ctx, file.path, built, d.member, cluster, d.bump)
	if err != nil {
		return writtenDataDir{}, fmt.Errorf("%s: %w", d.file, err)
	}
	wal := rejoin.ReadDisk(built)
	if wal.State != rejoin.HasWAL {
		return writtenDataDir{}, fmt.Errorf("the WAL that was written in %s cannot be read back", d.dir)
	}
	if err := publishMember(built, d.dir); err != nil {
		return writtenDataDir{}, fmt.Errorf("write %s: %w", d.dir, err)
	}
	return writtenDataDir{
		DataDir: d.dir, Member: d.member, ClusterID: wal.ClusterID.String(), Revision: found.Revision, Keys: found.Keys,
		EtcdVersion: strings.TrimSuffix(found.ClusterVersion, ".0"), Owner: ownerOf(datadir.ToMemberDir(d.dir)),
	}, nil
}

// publishMember moves the directory "member" into place once all of it is on disk. etcd's packages have flushed the files.
// The move fails if etcd has created its own directory meanwhile.
func publishMember(built, dataDir string) error {
	member := datadir.ToMemberDir(built)
	err := filepath.WalkDir(member, func(path string, entry fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		if err := copyOwner(dataDir, path); err != nil || !entry.IsDir() {
			return err
		}
		return disk.SyncFolder(path)
	})
	if err != nil {
		return err
	}
	return disk.Replace(member, datadir.ToMemberDir(dataDir))
}

func (d writtenDataDir) print(w io.Writer, output string) error {
	if output != "table" {
		return cli.PrintData(w, d, output)
	}
	keys := format.Count(int(d.Keys), "key", "keys")
	text := fmt.Sprintf("Wrote %s for member %s, with %s at revision %d.\n", d.DataDir, d.Member, keys, d.Revision)
	if d.Owner != nil {
		text += fmt.Sprintf("It belongs to user ID %d. If etcd runs as another user, run: %s\n",
			*d.Owner, shell.Command("chown", "-R", "USER:", d.DataDir))
	}
	if d.EtcdVersion != "" {
		text += "The data is for etcd " + d.EtcdVersion + ".\n"
	}
	_, err := io.WriteString(w, text+"The cluster ID is "+d.ClusterID+". It must be the same on all members.\n")
	return outputError(err)
}
