package backup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"iter"
	"os"
	"os/signal"
	"path/filepath"
	"syscall"
	"time"

	"github.com/spf13/cobra"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/cmd/quorate/cli"
	"github.com/quorate/quorate/guard/shell"
	"github.com/quorate/quorate/internal/backup"
	"github.com/quorate/quorate/internal/base/disk"
	"github.com/quorate/quorate/internal/base/progress"
	"github.com/quorate/quorate/internal/base/screen"
	"github.com/quorate/quorate/internal/snapshot"
	"github.com/quorate/quorate/internal/snapshot/changes"
	"github.com/quorate/quorate/internal/snapshot/stored"
)

const sourceHelp = `Without SNAPSHOT, the newest snapshot is read, or one that holds --revision. With a continuous
backup, --revision, --time and --latest also reach the changes that were recorded since.

` + accessHelp

const accessHelp = `You need permission to get the backup, the TalosCluster that it references, if any, and the
Secrets of both, and this machine must be able to reach the object store. The snapshot is
decrypted into a private temporary directory, which is deleted afterwards.

With --file instead of BACKUP, a local snapshot is read, and no cluster is needed.`

const (
	// downloadPatience is how long a download may go without progress.
	downloadPatience = 2 * time.Minute
	// pagerPatience is how long a worker waits for its output to be read, as by a person in a pager.
	pagerPatience = 24 * time.Hour
	// stopGrace is how long an interrupted command gets to end by itself. It may be blocked on its output.
	stopGrace = 2 * time.Second
)

// source selects a state of etcd: in a backup or in a file, at the last revision or at an earlier one.
type source struct {
	backup, snapshot, file string
	scratch                string
	// At most one of revision, time and latest is set. The names of their flags begin with flagPrefix.
	revision   int64
	time       *string
	latest     bool
	flagPrefix string
}

func (s *source) addFlags(cmd *cobra.Command) {
	cmd.Flags().StringVar(&s.file, "file", "", "Read this snapshot file instead of a backup. It may be compressed, or be a member's database file.")
	cmd.Flags().StringVar(&s.snapshot, "snapshot", "", "The same as the argument SNAPSHOT.")
	s.addScratchFlag(cmd)
	addSkipHashCheckFlag(cmd)
	s.addTargetFlags(cmd, "", "Read")
}

func (s *source) addTargetFlags(cmd *cobra.Command, prefix, verb string) {
	s.flagPrefix = prefix
	cmd.Flags().Int64Var(&s.revision, prefix+"revision", 0, verb+" the state at this etcd revision.")
	cmd.Flags().Func(prefix+"time", verb+" the state at this `time`, such as 2030-01-02T15:04:05Z. Requires a continuous backup.", func(value string) error {
		s.time = &value
		return nil
	})
	cmd.Flags().BoolVar(&s.latest, prefix+"latest", false, verb+" the newest state in the object store, including the changes that a continuous backup has recorded.")
}

func (s *source) addScratchFlag(cmd *cobra.Command) {
	cmd.Flags().StringVar(&s.scratch, "scratch", "", "Directory for temporary files, which are unencrypted. Defaults to the system's temporary directory.")
}

// setArgs takes the arguments BACKUP [SNAPSHOT], or none with --file.
func (s *source) setArgs(args []string) error {
	switch {
	case s.revision < 0:
		return cli.UsageError(fmt.Errorf("invalid revision %d; revisions begin at 1", s.revision))
	case s.revision > 0 && (s.time != nil || s.latest), s.time != nil && s.latest:
		return cli.UsageError(fmt.Errorf("use only one of --%[1]srevision, --%[1]stime and --%[1]slatest", s.flagPrefix))
	case s.file != "" && s.time != nil:
		return cli.UsageError(fmt.Errorf("a snapshot file has no times; use --%srevision, which quorate backup history shows", s.flagPrefix))
	case s.file != "" && len(args) > 0:
		return cli.UsageError(fmt.Errorf("unexpected argument %q: --file replaces BACKUP and SNAPSHOT", args[0]))
	case s.snapshot != "" && (s.file != "" || len(args) > 1):
		return cli.UsageError(errors.New("--snapshot cannot be combined with SNAPSHOT or --file"))
	case s.file != "":
		return nil
	case len(args) == 0:
		return cli.UsageError(errors.New("name a backup, or pass a snapshot file with --file"))
	case len(args) > 2:
		return cli.UsageError(fmt.Errorf("unexpected argument %q", args[2]))
	case len(args) == 2:
		s.snapshot = args[1]
	}
	if s.backup = args[0]; filepath.Ext(s.backup) == ".db" && isFile(s.backup) {
		return cli.UsageError(fmt.Errorf("%s is a file; pass it with --file", s.backup))
	}
	return nil
}

// isAtEnd reports whether the source is simply the last revision of a snapshot.
func (s *source) isAtEnd() bool { return s.revision == 0 && s.time == nil && !s.latest }

// target is nil if the source isAtEnd.
func (s *source) target(now time.Time) (target *v1alpha1.RestoreTarget, err error) {
	if !s.isAtEnd() {
		target = &v1alpha1.RestoreTarget{Revision: s.revision, Latest: s.latest, BaseSnapshot: v1alpha1.SnapshotName(s.snapshot)}
	}
	if s.time != nil {
		target.Time = &metav1.Time{}
		target.Time.Time, err = cli.ParseTime("--"+s.flagPrefix+"time", *s.time, now)
	}
	return target, err
}

func isFile(path string) bool {
	info, err := os.Stat(path)
	return err == nil && info.Mode().IsRegular()
}

// opened is a source as a plain file.
type opened struct {
	// name is the snapshot's, or the path that the user gave.
	name, path string
	revision   int64
	// backup is nil for a file, and with --store.
	backup v1alpha1.Backup
	worker *snapshot.Worker
	// held is known once records has returned its first record, or has ended.
	held snapshot.Revisions
}

// records runs a query at the source's revision.
func (f *opened) records(ctx context.Context, q snapshot.Query) iter.Seq2[snapshot.Record, error] {
	q.Revision, q.Held = f.revision, &f.held
	return func(yield func(snapshot.Record, error) bool) {
		for r, err := range f.worker.Records(ctx, f.path, q) {
			if err != nil {
				err = fmt.Errorf("%s: %w", f.name, err)
			}
			if !yield(r, err) {
				return
			}
		}
	}
}

// at returns the revision that records has read.
func (f *opened) at() int64 { return cmp.Or(f.revision, f.held.Last) }

// read opens the source that the arguments BACKUP [SNAPSHOT] and the flags select, for the duration of use.
func (o *options) read(cmd *cobra.Command, s source, args []string, use func(context.Context, *opened) error) error {
	if err := s.setArgs(args); err != nil {
		return err
	}
	return o.inWorkspace(cmd, s.scratch, func(ctx context.Context, w *workspace) error {
		f, err := w.open(ctx, s)
		if err != nil {
			return err
		}
		return use(ctx, f)
	})
}

const workspacePrefix = "quorate-read-"

// workspace is a private directory, and what a command has opened in it.
type workspace struct {
	*options
	dir            string
	stderr         io.Writer
	worker         *snapshot.Worker
	skipsHashCheck bool
	// files are closed before the directory is removed, which Windows requires.
	files []func() error
	// paths has the plain file of each snapshot, so that none is downloaded or unpacked twice.
	paths map[string]string

	// The fields below are set by connectTo. With --store, backup is nil.
	backup     v1alpha1.Backup
	repository backup.Repository
	// ranges are those of the recorded changes, newest first.
	ranges []v1alpha1.RestorableRange
}

// inWorkspace calls use with a new workspace, and removes it on every exit that a process can handle.
func (o *options) inWorkspace(cmd *cobra.Command, scratch string, use func(context.Context, *workspace) error) (err error) {
	if err := cli.CheckOutput(cmp.Or(o.output, "table"), cli.ListFormats); err != nil {
		return err
	}
	readsFile := cmd.Flags().Changed("file")
	if skipsHashCheck(cmd) && !readsFile {
		return cli.UsageError(errors.New("--skip-hash-check applies only to --file"))
	}
	ctx, stop := withHangups(cmd.Context())
	defer stop()
	dir, remove, err := disk.TempDir(cmp.Or(scratch, os.TempDir()), workspacePrefix)
	if err != nil && cmd.Flag("scratch") == nil {
		return fmt.Errorf("write to directory %s: %w", scratch, err)
	}
	if err != nil {
		return fmt.Errorf("create a temporary directory: %w; choose another with --scratch", err)
	}
	defer func() { err = errors.Join(err, remove()) }()
	w := &workspace{options: o, dir: dir, paths: map[string]string{}, stderr: cmd.ErrOrStderr(), worker: &snapshot.Worker{SortDir: dir, Limits: snapshot.Limits{Time: pagerPatience}}}
	w.skipsHashCheck = skipsHashCheck(cmd)
	done := make(chan error, 1)
	go func() {
		err := use(ctx, w)
		for _, closeFile := range w.files {
			_ = closeFile() // Removing the directory reports what is left.
		}
		done <- err
	}()
	select {
	case err = <-done:
	case <-ctx.Done():
		select {
		case <-done:
		case <-time.After(stopGrace):
		}
	}
	switch {
	case ctx.Err() != nil:
		return errors.New("interrupted")
	case errors.Is(err, errOutputClosed):
		return nil
	case readsFile:
		return explainChecksum(err)
	}
	return err
}

// withHangups keeps signals from ending the process before it has cleaned up. A write to a closed pipe
// then fails instead. The caller's context covers SIGINT and SIGTERM.
func withHangups(ctx context.Context) (_ context.Context, stop func()) {
	pipes, ending := make(chan os.Signal, 1), []os.Signal{syscall.SIGQUIT}
	signal.Notify(pipes, syscall.SIGPIPE)
	if !signal.Ignored(syscall.SIGHUP) { // as under nohup
		ending = append(ending, syscall.SIGHUP)
	}
	ctx, cancel := signal.NotifyContext(ctx, ending...)
	return ctx, func() { cancel(); signal.Stop(pipes) }
}

// open makes a plain file of a source.
func (w *workspace) open(ctx context.Context, s source) (f *opened, err error) {
	f = &opened{revision: s.revision, worker: w.worker}
	if s.file != "" {
		err = w.openFile(ctx, s.file, f)
	} else {
		err = w.openStored(ctx, s, f)
	}
	screen.Waiting(w.stderr, "Waiting for the snapshot to be read")
	return f, err
}

func (w *workspace) openFile(ctx context.Context, path string, f *opened) error {
	if f.name, f.path = path, w.paths[path]; f.path != "" {
		return nil
	}
	screen.Waiting(w.stderr, "Waiting for "+path+" to be opened")
	file, err := stored.OpenFile(ctx, path, stored.FileOptions{Scratch: w.dir, MemberDatabase: true, SkipHashCheck: w.skipsHashCheck})
	if err != nil {
		return err
	}
	warnOfFile(w.stderr, file)
	f.path, w.paths[path], w.files = file.Path, file.Path, append(w.files, file.Close)
	return nil
}

// connectTo finds a backup, its store and its keys.
func (w *workspace) connectTo(ctx context.Context, name string) error {
	if w.repository.Store != nil {
		return nil
	}
	if w.offline.isSet() {
		_, err := w.connectToStore(ctx)
		return err
	}
	namespace, err := w.connect()
	if err != nil {
		return err
	}
	if w.backup, err = w.get(ctx, namespace, name); err != nil {
		return err
	}
	objects, keys, err := w.options.open(ctx, w.backup)
	if err != nil {
		return err
	}
	w.repository = backup.OpenFor(w.backup, backup.ReadMetadataOnce(objects), keys)
	w.repository.Scratch = w.dir
	if continuous := w.backup.BackupStatus().Continuous; continuous != nil {
		w.ranges = continuous.Ranges
	}
	screen.Waiting(w.stderr, "Waiting for the object store")
	return nil
}

func (w *workspace) openStored(ctx context.Context, s source, f *opened) error {
	target, err := s.target(w.now())
	if err == nil {
		err = w.connectTo(ctx, s.backup)
	}
	if err != nil {
		return err
	}
	limited, cancel := progress.WithTimeout(ctx, downloadPatience)
	defer cancel()
	p, err := w.choose(limited, backup.Request{Snapshot: s.snapshot, Target: target})
	if err != nil {
		return progress.Explain(limited, err)
	}
	if f.name, f.backup = p.Base.Name, w.backup; target != nil {
		f.revision = p.Revision
	}
	w.printWarnings(p)
	what := p.Base.Name
	if len(p.Segments) > 0 {
		what, f.name = p.String(), f.name+" with recorded changes"
	}
	if f.path = w.paths[what]; f.path == "" {
		fmt.Fprintf(w.stderr, "Reading %s.\n", what)
	}
	w.suggestLatest(s, p.Base)
	if f.path != "" {
		return nil
	}
	path, erase, err := w.download(ctx, p)
	if err != nil {
		return fmt.Errorf("%s: %w", f.name, err)
	}
	f.path, w.paths[what], w.files = path, path, append(w.files, erase)
	return nil
}

// suggestLatest says so if the default snapshot is not the newest state.
func (w *workspace) suggestLatest(s source, m snapshot.Meta) {
	if s.isAtEnd() && s.snapshot == "" && len(w.ranges) > 0 && w.ranges[0].ToRevision > m.Revision {
		fmt.Fprintf(w.stderr, "It ends at revision %d. To include the recorded changes up to revision %d, use --%slatest.\n",
			m.Revision, w.ranges[0].ToRevision, s.flagPrefix)
	}
}

func (w *workspace) download(ctx context.Context, p changes.Point) (path string, erase func() error, err error) {
	patience := downloadPatience
	if len(p.Segments) > 0 || p.Base.InParts { // A replay reports no progress for a while, so it gets more time than a download.
		patience = snapshot.DefaultTime
	}
	ctx, cancel := progress.WithTimeout(ctx, patience)
	defer cancel()
	path, erase, err = w.repository.Open(ctx, p)
	return path, erase, progress.Explain(ctx, err)
}

// choose asks the repository, and explains its answer in terms of the command's flags.
func (w *workspace) choose(ctx context.Context, q backup.Request) (changes.Point, error) {
	s, err := w.repository.Select(ctx, q)
	if s.WasAmbiguous {
		fmt.Fprintf(w.stderr, "Warning: several clusters of this name had %s. "+
			"Using the newest; for an earlier one, name one of its snapshots.\n", q.Target)
	}
	if errors.As(err, new(backup.UndoError)) {
		return s.Point, fmt.Errorf("the latest state is a safety snapshot, which has the data from before restore %s. "+
			"To save it, replace --latest with --snapshot %s", s.Base.UndoOf, s.Base.Name)
	}
	return s.Point, w.explainRefusal(err)
}

func (w *workspace) explainRefusal(err error) error {
	if e, is := errors.AsType[*changes.ConcurrentError](err); is {
		return errors.New(e.Explain("--revision") + ". For verify and diff, pass the snapshot as an argument instead")
	}
	if e, is := errors.AsType[*changes.SuccessorError](err); is {
		if e.MayContinue {
			return fmt.Errorf("the newest state is from another writer, such as a renamed machine. If etcd has kept its data, use "+
				"--snapshot %s --revision %d. Only if etcd was emptied at that time, use --snapshot %s --revision %d",
				e.Snapshot, e.Revision, e.EarlierSnapshot, e.EarlierRevision)
		}
		return fmt.Errorf("the newest state is of a cluster that did not start with the data of its predecessor. "+
			"For the predecessor's data, use --snapshot %s --revision %d. For the newest state, use --snapshot %s --revision %d",
			e.EarlierSnapshot, e.EarlierRevision, e.Snapshot, e.Revision)
	}
	isUnknownName := errors.As(err, new(backup.UnusableError)) && errors.Is(err, backup.ErrNoSnapshot)
	switch {
	case !isUnknownName:
		return err
	case w.backup == nil:
		return fmt.Errorf("%w; --store replaces the argument BACKUP, and quorate backup list with the same flags lists the snapshots", err)
	}
	return fmt.Errorf("%w; to list the snapshots, run: %s", err, shell.Command("quorate", "backup", "list", w.backup.GetName()))
}

func (w *workspace) printWarnings(p changes.Point) {
	for _, warning := range p.Warnings() {
		fmt.Fprintln(w.stderr, warning)
	}
}
