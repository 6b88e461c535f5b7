package changes

import (
	"context"
	"errors"

	"go.etcd.io/etcd/api/v3/mvccpb"
	"google.golang.org/protobuf/proto"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/internal/base/progress"
	"github.com/quorate/quorate/internal/snapshot"
	"github.com/quorate/quorate/internal/snapshot/timeline"
)

// This file applies the verdicts of package timeline to a target.

// PreferIn returns which timelines of an index may be chosen without being named. The result stays valid without the index.
func (a Archive) PreferIn(x *Index) *timeline.Preference {
	return x.timelines.Prefer(x.uid, a.Attribution)
}

// findAmongTimelines is findPoint, with a refusal or a warning if another cluster ran at the same time.
func (a Archive) findAmongTimelines(ctx context.Context, x *Index, target v1alpha1.RestoreTarget) (Point, error) {
	f, err := x.search(target)
	if err != nil {
		return Point{}, err
	}
	preference := a.PreferIn(x)
	if !x.timelines.HasRivals() {
		return a.findPoint(ctx, x, target)
	}
	preferred := x.only(func(t *timeline.Timeline) bool { return !preference.IsSetAside(t) })
	var p Point
	switch {
	case f.named != nil && f.named.timeline != nil && !preference.IsSetAside(f.named.timeline):
		p, err = a.findPoint(ctx, preferred, target)
	case f.named != nil:
		p, err = a.findPoint(ctx, x, target)
	case target.Latest && preference.CheckNewest() != nil:
		return Point{}, a.Refuse(ctx, x, preference.CheckNewest())
	default:
		p, err = a.findPoint(ctx, preferred, target)
		isRefused := errors.Is(err, ErrTarget) && !target.Latest
		// A revision that only one of the rivals has selects that cluster.
		if rivals := preference.Contesting(target); rivals != nil && (target.Time != nil || isRefused) {
			return Point{}, a.refuseRivals(ctx, x, target, rivals)
		}
		if isRefused {
			p, err = a.findSetAside(ctx, x, target, err)
		}
	}
	p.Rivals = x.timelines.Of(p.Base.Name).Warning()
	return p, err
}

// findSetAside looks for a target that the preferred timelines lack. A gap in those must not lead to another cluster's data.
func (a Archive) findSetAside(ctx context.Context, x *Index, target v1alpha1.RestoreTarget, refusal error) (Point, error) {
	p, err := a.findPoint(ctx, x, target)
	if err != nil {
		return Point{}, refusal
	}
	if rivals := x.timelines.Of(p.Base.Name).Sharing(target); rivals != nil {
		return Point{}, a.refuseRivals(ctx, x, target, rivals)
	}
	return p, nil
}

// refuseRivals returns a refusal with the state that a target selects in each rival, or else the store's error.
func (a Archive) refuseRivals(ctx context.Context, x *Index, target v1alpha1.RestoreTarget, rivals []*timeline.Timeline) error {
	var failure error
	doubt := timeline.RivalsError(rivals, func(t *timeline.Timeline) (timeline.State, bool) {
		p, err := a.findPoint(ctx, x.alone(t), target)
		if err != nil && !errors.Is(err, ErrTarget) {
			failure = err
		}
		return p.State(), err == nil
	})
	if failure != nil {
		return failure
	}
	return a.Refuse(ctx, x, doubt)
}

// alone returns the index of one timeline. What the status remembers may be of another one.
func (x *Index) alone(t *timeline.Timeline) *Index {
	without := *x
	without.recorded = Recorded{}
	return without.only(func(other *timeline.Timeline) bool { return other == t })
}

// Refuse turns a timeline.DoubtError into an ErrTarget, and counts the keys of its candidates. It returns any other error unchanged.
func (a Archive) Refuse(ctx context.Context, x *Index, err error) error {
	doubt, is := errors.AsType[*timeline.DoubtError](err)
	if !is {
		return err
	}
	budget := int64(maxReplay)
	for i, c := range doubt.Candidates {
		if c.KeysAt == 0 || c.KeysAt >= c.Revision {
			continue
		}
		f, err := x.search(v1alpha1.RestoreTarget{Revision: c.Revision, BaseSnapshot: v1alpha1.SnapshotName(c.Base.Name)})
		if err != nil {
			continue
		}
		p, err := f.atRevision(c.Revision)
		if budget -= sizeOf(p.Segments); err != nil || budget < 0 {
			continue
		}
		// After a failure, the refusal has the keys of the base, and says so.
		if added, err := a.countAddedKeys(ctx, p); err == nil {
			doubt.Candidates[i].Keys, doubt.Candidates[i].KeysAt = c.Keys+added, c.Revision
		}
	}
	return TargetError{doubt}
}

// countAddedKeys returns how many more keys a point has than its base.
func (a Archive) countAddedKeys(ctx context.Context, p Point) (added int64, _ error) {
	meter := progress.Start(ctx, downloading, sizeOf(p.Segments))
	for _, s := range p.Segments {
		err := a.read(ctx, s, meter, func(e snapshot.Entry) error {
			var kv mvccpb.KeyValue
			switch {
			case !e.IsEvent() || e.Number <= revisionOf(&p.Base) || e.Number > p.Revision:
			case e.Kind == snapshot.EntryDelete:
				added--
			case proto.Unmarshal(e.Data, &kv) != nil:
				return snapshot.ErrDamaged
			case kv.Version == 1:
				added++
			}
			return nil
		})
		if err != nil {
			return 0, err
		}
	}
	return added, nil
}

// CheckSuccessorIn fails with ErrTarget and a timeline.DoubtError if a point may be of an empty or outdated successor.
// The index must have every Etcd of the name.
func (a Archive) CheckSuccessorIn(ctx context.Context, x *Index, p Point) error {
	return a.Refuse(ctx, x, a.PreferIn(x).CheckSuccessor(p.State()))
}
