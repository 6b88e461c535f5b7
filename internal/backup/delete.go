package backup

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/quorate/quorate/internal/snapshot"
	"github.com/quorate/quorate/internal/snapshot/timeline"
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
	Deleted, Kept timeline.Period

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
	if now.Sub(p.Deleted.Until) < timeline.UndoAge {
		all = append(all, "The history was written in the last week, so its cluster may still run, or you may need it to undo a restore.")
	}
	return all
}

// PlanDelete plans the deletion of an import or, with wholeHistory, of the earlier or concurrent history of a snapshot.
func (r Repository) PlanDelete(ctx context.Context, name string, wholeHistory bool) (DeletePlan, error) {
	err := store.CheckAbsent(ctx, r.Store, snapshot.MarkerName)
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
	preference, _, err := r.readPreference(ctx)
	if err != nil {
		return DeletePlan{}, err
	}
	segments, err := r.archive().SegmentsOf(ctx, timeline.IDOf(&named.Meta))
	if err != nil {
		return DeletePlan{}, err
	}
	return c.planDelete(named, wholeHistory, preference, segments)
}

func (c Catalog) planDelete(named Entry, wholeHistory bool, preference *timeline.Preference, segments []string) (DeletePlan, error) {
	id, deleted := timeline.IDOf(&named.Meta), preference.Of(named.Name)
	switch {
	case named.Kind() == snapshot.KindImported:
		return DeletePlan{Snapshots: []Entry{named}, Objects: []string{named.Name, named.MetaObject.Name}}, nil
	case !named.Kind().IsTaken():
		return DeletePlan{}, fmt.Errorf("a restore has built %s, and the backup prunes it after a week", named.Name)
	case deleted == nil, preference.MayBeCurrent(deleted):
		return DeletePlan{}, fmt.Errorf("%s is of a history that is or may be the current one, which only the retention prunes", named.Name)
	case !wholeHistory:
		return DeletePlan{}, fmt.Errorf("%s is not an import; to delete it with its whole history, pass --history", named.Name)
	case c.RecordsErr != nil:
		return DeletePlan{}, fmt.Errorf("check what the safety snapshots need: %w", c.RecordsErr)
	}
	plan := DeletePlan{Segments: len(segments), Deleted: preference.WithID(id)[0].Period, Kept: preference.Current().Period}
	for _, t := range preference.WithID(id) { // A segment does not show which of these it belongs to.
		plan.Deleted.Until = timeline.Later(plan.Deleted.Until, t.Until)
		plan.mayBeOriginal = plan.mayBeOriginal || t.MayBeOriginal()
		plan.isMissedPredecessor = plan.isMissedPredecessor || preference.IsMissedPredecessor(t)
	}
	for _, record := range c.Records {
		if timeline.IDOf(&record.Base) != id && timeline.IDOf(new(record.Meta())) != id {
			continue
		}
		if !c.IsMerged(record) {
			return DeletePlan{}, fmt.Errorf("safety snapshot %s is not merged yet, and needs this history", record.Name)
		}
		plan.Objects = append(plan.Objects, snapshot.PartsName(record.Name))
	}
	plan.Objects = append(plan.Objects, segments...)
	plan.Snapshots = slices.DeleteFunc(slices.Clone(c.Taken), func(e Entry) bool { return timeline.IDOf(&e.Meta) != id })
	for _, e := range plan.Snapshots {
		if e.Name != named.Name { // Metadata without data is a leftover, which the backup prunes.
			plan.Objects = append(plan.Objects, e.Name, e.MetaObject.Name)
		}
	}
	plan.Objects = append(plan.Objects, named.Name, named.MetaObject.Name)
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
