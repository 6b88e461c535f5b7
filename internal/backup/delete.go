package backup

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/quorate/quorate/internal/restore"
	"github.com/quorate/quorate/internal/snapshot"
	"github.com/quorate/quorate/internal/snapshot/changes"
	"github.com/quorate/quorate/internal/store"
)

// DeletePlan is what a user has asked to delete, beyond what the pruning would.
type DeletePlan struct {
	// Snapshots are sorted newest first.
	Snapshots []Entry
	// Objects are in the order of their deletion. The named snapshot is last, so that an interrupted deletion can be repeated.
	Objects  []string
	Segments int
	// Deleted is the period of the history, and Kept that of the current one. Both are zero for an import.
	Deleted, Kept changes.Period

	mayBeOriginal, isMissedPredecessor bool
}

// Risks says in complete sentences why the history may still be needed.
func (p DeletePlan) Risks(now time.Time) (all []string) {
	if p.mayBeOriginal {
		all = append(all, "The history began before another that ran at the same time, so it may be the original, and the other a copy.")
	}
	if p.isMissedPredecessor {
		all = append(all, "The current cluster has started without the data of this history.")
	}
	if now.Sub(p.Deleted.Until) < undoAge {
		all = append(all, "The history was written in the last week, so its cluster may still run, or you may need it to undo a restore.")
	}
	return all
}

// PlanDelete plans the deletion of an import or, with wholeHistory, of the earlier or concurrent history of a snapshot.
func (r Repository) PlanDelete(ctx context.Context, name string, wholeHistory bool) (DeletePlan, error) {
	err := store.CheckAbsent(ctx, r.Store, restore.MarkerName)
	if errors.Is(err, store.ErrExists) {
		err = errors.New("the store has the marker of an unfinished restore; wait until that restore has ended")
	}
	if err != nil {
		return DeletePlan{}, err
	}
	c, err := r.List(ctx)
	if err != nil {
		return DeletePlan{}, err
	}
	named, err := c.findNamed(name)
	if err != nil {
		return DeletePlan{}, err
	}
	var h changes.Histories
	timeline, isMissed := changes.TimelineOf(&named.Meta), false
	err = r.UseIndex(ctx, func(x *changes.Index) error {
		h = r.HistoriesIn(x)
		isMissed = named.Kind().IsTaken() && h.IsMissedPredecessor(x, timeline)
		return nil
	})
	if err != nil {
		return DeletePlan{}, err
	}
	segments, err := r.SegmentsOf(ctx, timeline)
	if err != nil {
		return DeletePlan{}, err
	}
	plan, err := c.planDelete(named, wholeHistory, h, segments)
	plan.isMissedPredecessor = isMissed
	return plan, err
}

func (c Catalog) planDelete(named Entry, wholeHistory bool, h changes.Histories, segments []string) (DeletePlan, error) {
	timeline := changes.TimelineOf(&named.Meta)
	switch {
	case named.Kind() == snapshot.KindImported:
		return DeletePlan{Snapshots: []Entry{named}, Objects: []string{named.MetaObject.Name, named.Name}}, nil
	case !named.Kind().IsTaken():
		return DeletePlan{}, fmt.Errorf("a restore has built %s, and the backup prunes it after a week", named.Name)
	case h.MayBeCurrent(timeline):
		return DeletePlan{}, fmt.Errorf("%s is of a history that is or may be the current one, which only the retention prunes", named.Name)
	case !wholeHistory:
		return DeletePlan{}, fmt.Errorf("%s is not an import; to delete it with its whole history, pass --history", named.Name)
	case c.RecordsErr != nil:
		return DeletePlan{}, fmt.Errorf("check what the safety snapshots need: %w", c.RecordsErr)
	}
	plan := DeletePlan{
		Segments: len(segments), Deleted: h.PeriodOf(timeline), Kept: h.PeriodOf(h.Current()), mayBeOriginal: h.MayBeOriginal(timeline),
	}
	for _, record := range c.Records {
		if changes.TimelineOf(&record.Base) != timeline && changes.TimelineOf(new(record.Meta())) != timeline {
			continue
		}
		if !c.IsMerged(record) {
			return DeletePlan{}, fmt.Errorf("safety snapshot %s is not merged yet, and needs this history", record.Name)
		}
		plan.Objects = append(plan.Objects, snapshot.PartsName(record.Name))
	}
	plan.Objects = append(plan.Objects, segments...)
	plan.Snapshots = slices.DeleteFunc(slices.Clone(c.Taken), func(e Entry) bool { return changes.TimelineOf(&e.Meta) != timeline })
	for _, e := range plan.Snapshots {
		if e.Name != named.Name { // Data without metadata is a leftover, which the backup prunes.
			plan.Objects = append(plan.Objects, e.MetaObject.Name, e.Name)
		}
	}
	plan.Objects = append(plan.Objects, named.MetaObject.Name, named.Name)
	return plan, nil
}

// DeletePlanned reports each object that it has deleted, and stops at the first failure.
func (r Repository) DeletePlanned(ctx context.Context, plan DeletePlan, deleted func(name string)) error {
	for _, name := range plan.Objects {
		if err := r.Store.Delete(ctx, name); err != nil {
			return err
		}
		deleted(name)
	}
	return nil
}
