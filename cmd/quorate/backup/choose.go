package backup

import (
	"context"
	"errors"
	"fmt"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/guard/shell"
	"github.com/quorate/quorate/internal/backup"
	"github.com/quorate/quorate/internal/snapshot/changes"
	"github.com/quorate/quorate/internal/snapshot/timeline"
)

// choose asks the repository, and explains its answer in terms of the command's flags.
func (w *workspace) choose(ctx context.Context, q backup.Request) (changes.Point, error) {
	s, err := w.repository.Select(ctx, q)
	if s.WasAmbiguous {
		fmt.Fprintf(w.stderr, "Warning: several clusters of this name had %s. "+
			"Using the newest; for an earlier one, name one of its snapshots.\n", q.Target)
	}
	if errors.As(err, new(backup.UndoError)) {
		return s.Point, fmt.Errorf("the latest state is a safety snapshot, which has the data from before restore %s. "+
			"To save it, use --snapshot %s without --latest", s.Base.UndoOf, s.Base.Name)
	}
	return s.Point, w.explainRefusal(err)
}

// flagsError is a refusal that lists the flags for each choice.
type flagsError string

func (e flagsError) Error() string { return string(e) }

func (w *workspace) explainRefusal(err error) error {
	if doubt, is := errors.AsType[*timeline.DoubtError](err); is {
		return flagsError(doubt.Explain())
	}
	isUnknownName := errors.As(err, new(backup.UnusableError)) && errors.Is(err, backup.ErrNoSnapshot)
	switch {
	case !isUnknownName:
		return err
	case w.backup == nil:
		return fmt.Errorf("%w; quorate backup list with the same flags lists the snapshots", err)
	}
	return fmt.Errorf("%w; to list the snapshots, run: %s", err, shell.Command("quorate", "backup", "list", w.backup.GetName()))
}

func (w *workspace) printWarnings(p changes.Point) {
	for _, warning := range p.Warnings() {
		fmt.Fprintln(w.stderr, warning)
	}
}

// request connects to the backup, and returns what a source asks of it. One that names nothing gets the recorded changes too.
func (w *workspace) request(ctx context.Context, s source) (backup.Request, error) {
	target, err := s.target(w.now())
	if err == nil {
		err = w.connectTo(ctx, s.backup)
	}
	// The status of a recreated backup lists the changes only after a while.
	isUnlisted := w.backup != nil && w.backup.BackupSpec().Continuous != nil && w.backup.BackupStatus().Continuous == nil
	if target == nil && s.snapshot == "" && (len(w.ranges) > 0 || isUnlisted) {
		target = &v1alpha1.RestoreTarget{Latest: true}
	}
	return backup.Request{Snapshot: s.snapshot, Target: target}, err
}
