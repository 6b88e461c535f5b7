package backup

import (
	"cmp"
	"context"
	"fmt"
	"iter"
	"time"

	"github.com/spf13/cobra"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/internal/base/progress"
	"github.com/quorate/quorate/internal/base/screen"
	"github.com/quorate/quorate/internal/snapshot"
	"github.com/quorate/quorate/internal/snapshot/changes"
	"github.com/quorate/quorate/internal/snapshot/stored"
)

// downloadPatience is how long a download may go without progress.
const downloadPatience = 2 * time.Minute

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
	f.name, f.path = path, w.paths[path]
	if f.path != "" {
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

func (w *workspace) openStored(ctx context.Context, s source, f *opened) error {
	q, err := w.request(ctx, s)
	if err != nil {
		return err
	}
	limited, cancel := progress.WithTimeout(ctx, downloadPatience)
	defer cancel()
	p, err := w.choose(limited, q)
	if err != nil {
		return progress.Explain(limited, err)
	}
	f.name, f.backup = p.Base.Name, w.backup
	if q.Target != nil {
		f.revision = p.Revision
	}
	w.printWarnings(p)
	what := p.Base.Name
	if len(p.Segments) > 0 {
		what, f.name = p.String(), f.name+" with recorded changes"
	}
	if f.path = w.paths[what]; f.path != "" {
		return nil
	}
	fmt.Fprintf(w.stderr, "Reading %s.\n", what)
	path, erase, err := w.download(ctx, p)
	if err != nil {
		return fmt.Errorf("%s: %w", f.name, err)
	}
	f.path, w.paths[what], w.files = path, path, append(w.files, erase)
	return nil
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
