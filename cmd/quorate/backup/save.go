package backup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/quorate/quorate/cmd/quorate/cli"
	"github.com/quorate/quorate/guard/shell"
	"github.com/quorate/quorate/internal/backup"
	"github.com/quorate/quorate/internal/base/disk"
	"github.com/quorate/quorate/internal/base/progress"
	"github.com/quorate/quorate/internal/base/screen"
	"github.com/quorate/quorate/internal/snapshot"
	"github.com/quorate/quorate/internal/snapshot/changes"
)

const saveHelp = `Write a snapshot, a time or a revision as an ordinary snapshot file, and print the
commands that restore it on each member. Without --snapshot, --time or --revision, the
latest state is saved, with all recorded changes. The command changes no cluster.

The file's revision is raised above all that the object store has, and is marked as compacted,
so that no client sees the revision go back. Alarms and a downgrade are cleared. --raw does
none of this, and keeps the history.

The file is not encrypted, and only you can read it. Temporary files are written beside it,
so its directory needs room for up to two copies. You need the same access as for quorate backup keys.
If that directory cannot edit files, as on a mounted bucket, the file is built in $TMPDIR and copied.

` + dataDirHelp

type saveOptions struct {
	source
	path, dataDir  string
	raw, overwrite bool
}

// saved is the result of save.
type saved struct {
	File     string `json:"file"`
	Snapshot string `json:"snapshot"`
	// Revision is the file's, and DataRevision is the one at which the cluster had this data.
	Revision     int64           `json:"revision"`
	DataRevision int64           `json:"dataRevision"`
	Commands     []memberCommand `json:"commands"`
}

type memberCommand struct {
	Member  string `json:"member,omitempty"`
	Command string `json:"command"`
	// DataDirCommand needs no etcdutl. A raw file has none, because its revision may have to be raised by more than a billion.
	DataDirCommand string `json:"dataDirCommand,omitempty"`
}

func newSaveCommand(o *options) *cobra.Command {
	var s saveOptions
	var d dataDirOptions
	cmd := &cobra.Command{
		Use:   "save BACKUP --output-file FILE",
		Short: "Write a snapshot file, or a member's data directory",
		Long:  saveHelp,
		Example: `  quorate backup save hourly -n shop --time 2030-01-02T15:04:05Z --output-file etcd.db
  quorate backup save --store s3://backups/prod --identity identity.txt --latest --output-file etcd.db
  quorate backup save --file etcd.db --output-data-dir /var/lib/etcd --name a --initial-cluster a=https://192.0.2.10:2380`,
		Args: cli.UsageArgs(func(cmd *cobra.Command, args []string) error {
			if wantsDataDir(cmd) {
				return nil // saveDataDir explains why it takes none.
			}
			return cobra.ExactArgs(1)(cmd, args)
		}),
		RunE: func(cmd *cobra.Command, args []string) error {
			if wantsDataDir(cmd) {
				return o.saveDataDir(cmd, d, args)
			}
			if err := cmp.Or(s.setArgs(args), s.checkFlags(cmd), s.checkPath()); err != nil {
				return err
			}
			return o.inWorkspace(cmd, s.scratch(), func(ctx context.Context, w *workspace) error {
				ctx, cancel := progress.WithTimeout(ctx, snapshot.DefaultTime)
				defer cancel()
				result, err := w.save(ctx, s)
				if err != nil {
					return progress.Explain(ctx, err)
				}
				return result.print(cmd.OutOrStdout(), o.output)
			})
		},
	}
	flags := cmd.Flags()
	flags.StringVar(&s.path, "output-file", "", "Path of the snapshot file to write. Required, except with --output-data-dir.")
	flags.BoolVar(&s.overwrite, "overwrite", false, "Replace the file if it exists.")
	flags.BoolVar(&s.raw, "raw", false, "Write the snapshot unchanged, with its revision, history and alarms.")
	flags.StringVar(&s.dataDir, "data-dir", "", "Data directory in the printed commands. Defaults to MEMBER.etcd.")
	flags.StringVar(&s.snapshot, "snapshot", "", "Name of the snapshot to save or, with --time, --revision or --latest, to start from.")
	s.addTargetFlags(cmd, "", "Save")
	d.addFlags(cmd)
	o.addFlags(cmd)
	return cmd
}

// checkFlags keeps an unset variable in a script from selecting the latest state.
func (s saveOptions) checkFlags(cmd *cobra.Command) error {
	switch flags := cmd.Flags(); {
	case s.path == "" || s.path == "-":
		return cli.UsageError(errors.New("--output-file is required: pass the path of the snapshot file to write"))
	case flags.Changed("revision") && s.revision == 0:
		return cli.UsageError(errors.New("--revision must be at least 1"))
	case flags.Changed("snapshot") && s.snapshot == "", slices.Contains(flags.Args(), ""):
		return cli.UsageError(errors.New("the name of the backup or the snapshot is empty"))
	}
	return nil
}

func (s saveOptions) checkPath() error {
	switch info, err := os.Lstat(s.path); {
	case errors.Is(err, fs.ErrNotExist):
		return nil
	case err != nil:
		return err
	case !info.Mode().IsRegular():
		return fmt.Errorf("%s exists and is not a regular file; choose another --output-file", s.path)
	case !s.overwrite:
		return fmt.Errorf("%s already exists; choose another --output-file, or pass --overwrite", s.path)
	}
	return nil
}

func (w *workspace) save(ctx context.Context, s saveOptions) (saved, error) {
	q, err := w.request(ctx, s.source)
	if err != nil {
		return saved{}, err
	}
	q.Purpose = backup.ToSave
	p, err := w.choose(ctx, q)
	if err != nil {
		return saved{}, err
	}
	fmt.Fprintf(w.stderr, "Saving %s.\n", p)
	screen.Waiting(w.stderr, "Waiting for the snapshot to be written")
	how := backup.SaveOptions{Raw: s.raw, Worker: w.worker, Publish: s.deliver}
	if w.backup != nil {
		how.Floor = changes.ListedFloor(w.backup.BackupStatus())
	}
	f, err := w.repository.Save(ctx, p, how)
	if err != nil {
		return saved{}, err
	}
	for _, warning := range append(f.Warnings, memberWarnings(f.Content.Members)...) {
		fmt.Fprintln(w.stderr, "Warning:", warning)
	}
	fmt.Fprintf(w.stderr, "Wrote %s at revision %d. The file is not encrypted.\n", s.path, f.Revision)
	commands := s.restoreCommands(f.Content, f.StartRevision)
	if w.output == "table" && !s.raw {
		fmt.Fprintln(w.stderr, "To restore the file without etcdutl, copy it to each member, and run that member's command:")
		for _, c := range commands {
			fmt.Fprintln(w.stderr, " ", c.DataDirCommand)
		}
	}
	return saved{File: s.path, Snapshot: p.Base.Name, Revision: f.Revision, DataRevision: p.Revision, Commands: commands}, nil
}

// publish gives a complete file its name, once the file is on disk.
func (s saveOptions) publish(path string) error {
	file, err := os.OpenFile(path, os.O_WRONLY, 0)
	if err == nil {
		err = errors.Join(file.Sync(), file.Close())
	}
	if err != nil {
		return fmt.Errorf("write %s: %w", s.path, err)
	}
	// A link never replaces a file that has appeared meanwhile, but not every file system has links.
	if os.Link(path, s.path) == nil {
		return disk.SyncFolder(filepath.Dir(s.path))
	}
	if err := s.checkPath(); err != nil {
		return err
	}
	return disk.Replace(path, s.path)
}

// restoreCommands returns a command for each voter of a snapshot. The new cluster starts at raised or above.
func (s saveOptions) restoreCommands(found snapshot.Inspection, raised int64) (all []memberCommand) {
	path := s.path
	if strings.HasPrefix(path, "-") {
		path = "./" + path
	}
	// A new token gives a new cluster ID, which keeps out members with other data.
	shared := []string{"--initial-cluster-token", fmt.Sprintf("quorate-%d-%d", found.Revision, raised)}
	if s.raw {
		bump := raised - found.Revision
		if found.Compacted >= found.Revision { // etcdutl counts from the last record, which the compaction may have removed.
			bump = raised
		}
		shared = append(shared, "--bump-revision", fmt.Sprint(bump), "--mark-compacted")
	}
	command := func(name string, flags ...string) string {
		return shell.Command(slices.Concat([]string{"etcdutl", "snapshot", "restore", path, "--data-dir", cmp.Or(s.dataDir, name+".etcd")}, flags, shared)...)
	}
	dataDirCommand := func(name, cluster string) string {
		if s.raw {
			return ""
		}
		return shell.Command("quorate", "backup", "save", "--file", path, "--output-data-dir", cmp.Or(s.dataDir, name+".etcd"),
			"--name", name, "--initial-cluster", cluster)
	}
	voters, cluster := initialCluster(found.Members)
	if len(voters) == 0 {
		return []memberCommand{{Command: command("default"), DataDirCommand: dataDirCommand("default", "default=http://localhost:2380")}}
	}
	for _, m := range voters {
		flags := []string{"--name", m.Name, "--initial-advertise-peer-urls", strings.Join(m.PeerURLs, ","), "--initial-cluster", cluster}
		all = append(all, memberCommand{Member: m.Name, Command: command(m.Name, flags...), DataDirCommand: dataDirCommand(m.Name, cluster)})
	}
	return all
}

// memberName makes up a name for a member without one. etcd replaces the name with its own --name when it starts.
func memberName(m snapshot.Member) string { return cmp.Or(m.Name, "member-"+m.ID) }

// memberWarnings names the members about which initialCluster may be wrong. The database of an older etcd 3.5 can list a
// running voter as a learner, or without its name.
func memberWarnings(members []snapshot.Member) (all []string) {
	for _, m := range members {
		member := memberName(m) + " at " + strings.Join(m.PeerURLs, ",")
		if m.Learner {
			all = append(all, "The commands leave out "+member+", which is listed as a learner. If it was a voter, add it to all commands.")
		} else if m.Name == "" {
			all = append(all, "The commands include "+member+", which is listed without a name. If it will not run, remove it from all commands.")
		}
	}
	return all
}

// initialCluster leaves out learners.
func initialCluster(members []snapshot.Member) (voters []snapshot.Member, flag string) {
	var peers []string
	for _, m := range members {
		if m.Learner {
			continue
		}
		m.Name = memberName(m)
		// etcdutl would take two members of one name for a single member.
		if slices.ContainsFunc(voters, func(other snapshot.Member) bool { return other.Name == m.Name }) {
			m.Name += "-" + m.ID
		}
		voters = append(voters, m)
		for _, url := range m.PeerURLs {
			peers = append(peers, m.Name+"="+url)
		}
	}
	return voters, strings.Join(peers, ",")
}

func (s saved) print(w io.Writer, output string) error {
	if output != "table" {
		return cli.PrintData(w, s, output)
	}
	text := "# The snapshot lists no members, so this command restores a single member on localhost.\n"
	if s.Commands[0].Member != "" {
		text = "# Run each command on its member with this same file. When all have succeeded, stop all members, and start them on the new data.\n" +
			"# The members are those of " + s.Snapshot + ". If they have changed since, edit the commands.\n"
	}
	for _, c := range s.Commands {
		text += c.Command + "\n"
	}
	_, err := io.WriteString(w, text)
	return outputError(err)
}
