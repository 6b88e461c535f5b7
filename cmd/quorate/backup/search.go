package backup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"iter"
	"time"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/guard/shell"
	"github.com/quorate/quorate/internal/backup"
	"github.com/quorate/quorate/internal/base/conditions"
	"github.com/quorate/quorate/internal/base/progress"
	"github.com/quorate/quorate/internal/snapshot"
	"github.com/quorate/quorate/internal/snapshot/changes"
	"github.com/quorate/quorate/internal/snapshot/timeline"
	"github.com/quorate/quorate/internal/store"
)

// searchBackup passes on the changes in all snapshots and segments of the period.
func (w *workspace) searchBackup(ctx context.Context, target *v1alpha1.RestoreTarget, h historyOptions, found func(changes.Change) error) (changes.Coverage, error) {
	reader := &snapshotReader{workspace: w}
	defer reader.close()
	search := changes.History{
		Key: h.query.Key, Prefix: h.query.Prefix, Period: cmp.Or(h.period, defaultPeriod(w.backup)),
		WithLastSnapshot: h.period == 0, Patience: downloadPatience, Records: reader.records, Found: found,
	}
	listing, cancel := progress.WithTimeout(ctx, snapshot.DefaultTime)
	defer cancel()
	if target != nil && !target.Latest {
		end, err := w.choose(listing, backup.Request{Target: target})
		if err != nil {
			return changes.Coverage{}, progress.Explain(listing, err)
		}
		search.End = &end
	} else {
		// The search copes with any other obstacle to the latest state, such as a gap.
		_, err := w.repository.Select(listing, backup.Request{Target: &v1alpha1.RestoreTarget{Latest: true}})
		if timeline.IsSuccessor(err) || errors.Is(err, store.ErrUnreachable) {
			return changes.Coverage{}, progress.Explain(listing, w.explainRefusal(err))
		}
	}
	isListed := false
	covered, err := w.repository.Search(ctx, listing, search, func(recorded backup.Recorded) {
		isListed = true
		if w.backup != nil { // connectToStore has reported them.
			warnOfProblems(w.stderr, recorded)
		}
	})
	if !isListed {
		return changes.Coverage{}, progress.Explain(listing, err)
	}
	if err == nil && covered.Revision == 0 {
		err = backup.ErrNoSnapshot
	}
	return covered, w.explainRefusal(err)
}

func warnOfProblems(w io.Writer, recorded backup.Recorded) {
	for _, problem := range recorded.Problems {
		fmt.Fprintf(w, "Warning: %s.\n", problem.Message)
	}
	if until := recorded.NamesakeUntil; !until.IsZero() {
		fmt.Fprintf(w, "Warning: the prefix has data, up to %s, of a cluster with this name and another identity.\n", conditions.Time(until))
	}
}

// defaultPeriod keeps a search from downloading every snapshot of a long retention.
func defaultPeriod(b v1alpha1.Backup) time.Duration {
	if b == nil || b.BackupSpec().Continuous == nil {
		return v1alpha1.DefaultContinuousWindow
	}
	return max(b.BackupSpec().Continuous.Window.Duration, v1alpha1.DefaultContinuousWindow)
}

// snapshotReader keeps only the last snapshot on disk.
type snapshotReader struct {
	*workspace
	name, path string
	erase      func() error
}

func (r *snapshotReader) records(ctx context.Context, m snapshot.Meta, q snapshot.Query) iter.Seq2[snapshot.Record, error] {
	if r.name != m.Name {
		r.close()
		fmt.Fprintf(r.stderr, "Reading %s.\n", m.Name)
		path, erase, err := r.download(ctx, changes.PointOf(m))
		if err != nil {
			return func(yield func(snapshot.Record, error) bool) {
				yield(snapshot.Record{}, fmt.Errorf("%s: %w", m.Name, err))
			}
		}
		r.name, r.path, r.erase = m.Name, path, erase
	}
	return r.worker.Records(ctx, r.path, q)
}

func (r *snapshotReader) close() {
	if r.name != "" {
		_ = r.erase() // Removing the workspace reports what is left.
	}
	r.name = ""
}

// describeCoverage says what a search may have missed, so that an empty result is not taken for proof.
func describeCoverage(w io.Writer, c changes.Coverage, b v1alpha1.Backup, reachesEnd bool, now time.Time) {
	fmt.Fprintf(w, "Searched up to revision %d", c.Revision)
	if !c.Time.IsZero() {
		fmt.Fprintf(w, " (%s)", conditions.Time(c.Time))
	}
	fmt.Fprint(w, ".")
	if reachesEnd && b != nil {
		fmt.Fprint(w, " To include later changes, first run: "+shell.Command("quorate", "backup", "now", b.GetName(), "-n", b.GetNamespace()))
	}
	fmt.Fprintln(w)
	if !c.Oldest.IsZero() {
		fmt.Fprintf(w, "The store also has older data, back to %s. To search it, use --period %dh.\n", conditions.Time(c.Oldest), int(now.Sub(c.Oldest).Hours())+1)
	}
	if c.Concurrent != "" {
		fmt.Fprintln(w, "Warning:", c.Concurrent)
	}
	for _, err := range c.Unreadable {
		fmt.Fprintf(w, "Warning: %s.\n", err)
	}
	for _, gap := range c.Gaps {
		when := "before " + conditions.Time(gap.To)
		if !gap.From.IsZero() {
			when = "between " + conditions.Time(gap.From) + " and " + conditions.Time(gap.To)
		}
		why := "no snapshot or recording has all of their changes"
		if snapshot.IsRestoredSince(gap.First, gap.Last) {
			why = "a restore has skipped all or most of them, and the keys that it removed are not listed"
		}
		fmt.Fprintf(w, "Could not search revisions %d to %d, %s: %s.\n", gap.First, gap.Last, when, why)
	}
}
