package backup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/signal"
	"syscall"
	"time"

	"github.com/spf13/cobra"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/cmd/quorate/cli"
	"github.com/quorate/quorate/guard/shell"
	"github.com/quorate/quorate/internal/backup"
	"github.com/quorate/quorate/internal/base/disk"
	"github.com/quorate/quorate/internal/base/screen"
	"github.com/quorate/quorate/internal/snapshot"
	"github.com/quorate/quorate/internal/store"
)

const (
	workspacePrefix = "quorate-read-"
	// pagerPatience is how long a worker waits for its output to be read, as by a person in a pager.
	pagerPatience = 24 * time.Hour
	// stopGrace is how long an interrupted command gets to end by itself. It may be blocked on its output.
	stopGrace = 2 * time.Second
)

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
		case err = <-done:
		case <-time.After(stopGrace):
		}
	}
	if errors.Is(err, snapshot.ErrDamaged) { // bbolt's errors do not show that the file system has refused a call.
		err = cmp.Or(checkEditable(dir), err)
	}
	switch {
	case ctx.Err() != nil:
		return errors.New("interrupted")
	case errors.Is(err, errOutputClosed):
		return nil
	case readsFile:
		return explainChecksum(err)
	}
	return w.explainUnreachable(err)
}

// explainUnreachable adds the advice for a store whose address works only inside the cluster.
func (w *workspace) explainUnreachable(err error) error {
	b := w.backup
	if b == nil || !errors.Is(err, store.ErrUnreachable) {
		return err
	}
	advice := "If only the cluster can reach the store, run kubectl port-forward for it, and replace the backup's name with --store " +
		store.Location(b.BackupSpec().ObjectStore) + " --s3-endpoint http://127.0.0.1:PORT --identity FILE, or the other flags in --help"
	if own, isEtcd := b.(*v1alpha1.EtcdBackup); isEtcd && own.Spec.Continuous != nil {
		advice += ". To get deleted keys back, this machine need not reach the store: " +
			shell.Command("quorate", "restore", "keys", own.Spec.EtcdRef.Name, "-n", own.Namespace, "--prefix", "PREFIX", "--time", "20m", "--plan")
	}
	return fmt.Errorf("%w. %s", err, advice)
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
