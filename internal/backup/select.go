package backup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/internal/snapshot"
	"github.com/quorate/quorate/internal/snapshot/changes"
	"github.com/quorate/quorate/internal/snapshot/stored"
	"github.com/quorate/quorate/internal/snapshot/timeline"
	"github.com/quorate/quorate/internal/store"
)

// ErrNoSnapshot means that the store has no snapshot for a request.
var ErrNoSnapshot = errors.New("the store has no complete snapshot of the cluster")

// Purpose says what the selected data is for.
type Purpose int

const (
	// ToRead takes the newest cluster if several in turn had the target. The newest state of a cluster that lacks its
	// predecessor's data has to be named.
	ToRead Purpose = iota
	// ToSave is for a file that will replace a cluster's data. A safety snapshot has to be named too.
	ToSave
	// ToRestore is like ToSave, but also refuses a target that several clusters had.
	ToRestore
)

// Request asks for a state of the cluster. Without Snapshot and Target, it asks for the default snapshot.
type Request struct {
	Purpose Purpose
	// Snapshot is ignored if there is a Target, which names its own base.
	Snapshot string
	Target   *v1alpha1.RestoreTarget
	// StartRevision is a revision that the cluster has had since its last restore, or 0 if none is known.
	StartRevision int64
	// AllowUndo is for a caller that learns StartRevision only later, and then calls Point.CheckUndo.
	AllowUndo bool
	// AllowOutdated accepts the state of a cluster that lacks its predecessor's data.
	AllowOutdated bool
}

// NamedSnapshot returns the snapshot or the base that the request names, or "".
func (q Request) NamedSnapshot() string {
	if q.Target != nil {
		return string(q.Target.BaseSnapshot)
	}
	return q.Snapshot
}

// Selection is the answer to a Request.
type Selection struct {
	changes.Point
	// WasAmbiguous is set if an earlier cluster of the same name had the target too.
	WasAmbiguous bool
}

// UndoError refuses a latest state that is a safety snapshot.
type UndoError struct{ error }

func (e UndoError) Unwrap() error { return e.error }

// UnusableError refuses a named snapshot that is missing, or is not trusted.
type UnusableError struct{ error }

func (e UnusableError) Unwrap() error { return e.error }

// Select decides which data a request means. With an UndoError, or the doubt about a successor, it also returns the refused state.
func (r Repository) Select(ctx context.Context, q Request) (Selection, error) {
	if q.NamedSnapshot() != "" {
		p, err := r.selectNamed(ctx, q)
		return Selection{Point: p}, err
	}
	s, err := r.selectUnnamed(ctx, q)
	isSuccessor := timeline.IsSuccessor(err)
	if q.Purpose == ToRead || q.AllowUndo || q.Target == nil || err != nil && !isSuccessor {
		return s, err
	}
	// If the cluster is known, its predecessor's data is the more useful advice.
	if undo := s.CheckUndo(*q.Target, q.StartRevision); undo != nil && (!isSuccessor || q.StartRevision == 0) {
		return s, UndoError{undo}
	}
	return s, err
}

func (r Repository) selectNamed(ctx context.Context, q Request) (changes.Point, error) {
	if q.Target != nil && q.Purpose == ToRestore { // A restore also needs the warnings about the target's users.
		return r.archive().Resolve(ctx, *q.Target)
	}
	m, err := r.describeNamed(ctx, q.NamedSnapshot())
	switch {
	case err != nil:
		return changes.Point{}, err
	case q.Target == nil:
		return changes.PointOf(m), nil
	case q.Target.Revision > 0 && q.Target.Revision <= m.Revision:
		return changes.Point{Base: m, Revision: q.Target.Revision}, nil
	}
	return r.archive().Resolve(ctx, *q.Target)
}

func (r Repository) describeNamed(ctx context.Context, name string) (snapshot.Meta, error) {
	if m, err := r.archive().Describe(ctx, name); err == nil && r.manages(m) || errors.Is(err, store.ErrUnreachable) {
		return m, err
	}
	// The catalog says why the snapshot cannot be used.
	c, err := r.List(ctx)
	if err != nil {
		return snapshot.Meta{}, err
	}
	e, err := c.findNamed(name)
	return e.Meta, err
}

func (r Repository) selectUnnamed(ctx context.Context, q Request) (s Selection, err error) {
	checksSuccessor := !q.AllowOutdated && (q.Target == nil || q.Target.Latest)
	switch {
	case q.Target == nil:
		s.Point, err = r.selectDefault(ctx, q.Purpose)
	case q.Purpose != ToRestore:
		s, err = r.resolvePreferringNewest(ctx, *q.Target)
	case checksSuccessor && r.Owner.EtcdUID == "": // One listing serves the check too.
		err = r.archive().UseIndex(ctx, func(x *changes.Index) (err error) {
			s.Point, err = r.archive().ResolveIn(ctx, x, *q.Target)
			if err != nil {
				return err
			}
			return r.archive().CheckSuccessorIn(ctx, x, s.Point)
		})
		return s, err
	default:
		s.Point, err = r.archive().Resolve(ctx, *q.Target)
	}
	if err != nil || !checksSuccessor {
		return s, err
	}
	r.Owner.EtcdUID = ""
	return s, r.archive().UseIndex(ctx, func(x *changes.Index) error { return r.archive().CheckSuccessorIn(ctx, x, s.Point) })
}

// readPreference also returns the refusal if nothing shows which of several clusters has the newest state.
func (r Repository) readPreference(ctx context.Context) (p *timeline.Preference, doubt, err error) {
	err = r.archive().UseIndex(ctx, func(x *changes.Index) error {
		p = r.archive().PreferIn(x)
		doubt = r.archive().Refuse(ctx, x, p.CheckNewest())
		return nil
	})
	return p, doubt, err
}

// preferred is a catalog without the snapshots of concurrent clusters.
type preferred struct {
	Catalog
	// preference is nil if all snapshots are of one cluster.
	preference *timeline.Preference
}

// listPreferred fails if the newest cluster is in doubt. It lists the segments only if there are snapshots of several clusters.
func (r Repository) listPreferred(ctx context.Context) (preferred, error) {
	c, err := r.List(ctx)
	isOfOtherCluster := func(e Entry) bool { return timeline.IDOf(&e.Meta) != timeline.IDOf(&c.Taken[0].Meta) }
	if err != nil || !slices.ContainsFunc(c.Taken, isOfOtherCluster) {
		return preferred{Catalog: c}, err
	}
	p, doubt, err := r.readPreference(ctx)
	if err := cmp.Or(err, doubt); err != nil {
		return preferred{}, err
	}
	c.Taken = slices.DeleteFunc(c.Taken, func(e Entry) bool { return p.IsSetAside(p.Of(e.Name)) })
	return preferred{c, p}, nil
}

// pointOf returns the state of a snapshot, with the warnings about what may be newer.
func (c preferred) pointOf(e Entry) changes.Point {
	p := changes.PointOf(e.Meta)
	if c.preference != nil {
		p.Rivals = c.preference.Of(e.Name).Warning()
	}
	skipped := ""
	for _, u := range c.Untrusted {
		skipped = max(skipped, u.Name)
	}
	for _, object := range c.Incomplete {
		name, _ := snapshot.OfMeta(object.Name)
		if _, isData := snapshot.ParseName(object.Name); isData {
			name = object.Name
		}
		skipped = max(skipped, name)
	}
	if skipped > e.Name && !has(c.Taken, skipped) {
		p.Skipped = skipped
	}
	return p
}

func (r Repository) selectDefault(ctx context.Context, purpose Purpose) (changes.Point, error) {
	c, err := r.listPreferred(ctx)
	if err != nil {
		return changes.Point{}, err
	}
	e, err := c.findDefault(purpose)
	return c.pointOf(e), err
}

// resolvePreferringNewest gives the answer that a restore of the newest Etcd would get, if several of one name had the target.
func (r Repository) resolvePreferringNewest(ctx context.Context, target v1alpha1.RestoreTarget) (Selection, error) {
	p, refusal := r.archive().Resolve(ctx, target)
	if !errors.Is(refusal, changes.ErrTarget) || errors.As(refusal, new(*timeline.DoubtError)) {
		return Selection{Point: p}, refusal
	}
	c, err := r.listPreferred(ctx)
	if err != nil || len(c.Taken) == 0 || c.Taken[0].EtcdUID == "" {
		return Selection{}, refusal
	}
	r.Owner.EtcdUID = c.Taken[0].EtcdUID
	p, err = r.archive().Resolve(ctx, target)
	if errors.Is(err, changes.ErrTarget) { // Only the first refusal describes every history.
		return Selection{}, refusal
	}
	return Selection{Point: p, WasAmbiguous: err == nil && !target.Latest}, err
}

// SelectNewest returns the cluster's newest snapshots for reading, newest first. There may be fewer than count.
func (r Repository) SelectNewest(ctx context.Context, count int) (newest []changes.Point, _ error) {
	c, err := r.listPreferred(ctx)
	entries := c.Listed()
	for _, e := range entries[:min(count, len(entries))] {
		newest = append(newest, c.pointOf(e))
	}
	return newest, err
}

// SelectAll returns every snapshot that can be named, in the order of a status. There is at least one.
func (r Repository) SelectAll(ctx context.Context) (all []snapshot.Meta, _ error) {
	c, err := r.List(ctx)
	for _, e := range c.nameable() {
		all = append(all, e.Meta)
	}
	if err == nil && len(all) == 0 {
		err = ErrNoSnapshot
	}
	return all, err
}

func (c Catalog) nameable() []Entry { return slices.Concat(c.Listed(), c.Others()) }

func (c Catalog) findNamed(name string) (Entry, error) {
	for _, u := range c.Untrusted {
		if u.Name == name {
			return Entry{}, UnusableError{fmt.Errorf("the metadata of snapshot %s cannot be trusted: %w", name, u.Why)}
		}
	}
	for _, e := range c.nameable() {
		if e.Name == name {
			return e, nil
		}
	}
	return Entry{}, UnusableError{fmt.Errorf("%w named %s", ErrNoSnapshot, name)}
}

func (c Catalog) findDefault(purpose Purpose) (Entry, error) {
	taken, all := c.Listed(), c.nameable()
	switch {
	case len(all) == 0:
		return Entry{}, ErrNoSnapshot
	case purpose == ToRead && len(taken) == 0:
		return Entry{}, fmt.Errorf("%w; an imported or derived snapshot or a first part has to be named, such as %s", ErrNoSnapshot, all[0].Name)
	case purpose == ToRead:
		return taken[0], nil
	}
	// The plans make the same choice from the backup's status.
	if s, ok := stored.DefaultSnapshot(c.StatusSnapshots()); ok {
		return c.findNamed(s.Name)
	}
	return Entry{}, fmt.Errorf("the store has only snapshots that have to be named, such as %s", all[0].Name)
}
