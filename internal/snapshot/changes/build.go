package changes

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"time"

	"github.com/quorate/quorate/internal/snapshot"
	"github.com/quorate/quorate/internal/snapshot/stored"
)

// File is an unencrypted snapshot in scratch space.
type File struct {
	Path string
	snapshot.Inspection
	// Erase removes the file.
	Erase func() error
}

// Build downloads what a point needs, checks all of it, and makes an ordinary snapshot for a restore. That may lack
// the history before the point; see Open. It fails with ErrBroken, ErrTarget and the errors of the store and the worker.
func (a Archive) Build(ctx context.Context, p Point) (File, error) {
	if p.Parts != nil {
		p = PointOf(p.Meta())
	}
	f, err := a.replayInRounds(ctx, p)
	if err != nil || p.IsSnapshot() {
		return f, err
	}
	if f, err = a.withLeases(ctx, p, f); err != nil {
		return File{}, err
	}
	return a.shrink(ctx, f, p.Base.PlainSize)
}

// BuildWithHistory is like Build, but keeps every revision from the base's oldest on.
func (a Archive) BuildWithHistory(ctx context.Context, p Point) (File, error) {
	f, err := a.buildHistory(ctx, p)
	if err != nil || p.Parts != nil {
		return f, err
	}
	return a.withLeases(ctx, p, f)
}

// withLeases looks for the lifetimes of leases that a replay lacked. After a failure, the file is erased.
func (a Archive) withLeases(ctx context.Context, p Point, f File) (_ File, err error) {
	if f.UnknownLeases > 0 && !p.isAtBase() { // The record of a safety snapshot has every lease that existed.
		f.Inspection, err = a.completeLeases(ctx, p, f)
		if err != nil {
			return File{}, errors.Join(err, f.Erase())
		}
	}
	return f, nil
}

// buildHistory makes a snapshot for reading, with every revision from the base's oldest to the point's.
func (a Archive) buildHistory(ctx context.Context, p Point) (File, error) {
	if p.Parts != nil {
		p = PointOf(p.Meta())
	}
	return a.build(ctx, p, 0)
}

// build reserves room for the file to grow by so many more bytes.
func (a Archive) build(ctx context.Context, p Point, growth int64) (f File, err error) {
	if p.Base.InParts && p.isAtBase() {
		return a.assemble(ctx, p.Base, growth)
	}
	growth += snapshot.ReplayGrowth * sizeOf(p.Segments)
	if p.Base.InParts {
		f, err = a.assemble(ctx, p.Base, growth)
	} else {
		f.Path, f.Erase, err = snapshot.SpillEditable(ctx, a.Scratch, p.Base.PlainSize+growth, func(w io.Writer) error {
			return stored.WriteDescribed(ctx, a.Store, a.Key, p.Base, w)
		})
	}
	if err != nil {
		return File{}, fmt.Errorf("%s: %w", p.Base.Name, err)
	}
	return a.advance(ctx, f, p)
}

// advance moves a file from a point's base to its revision. After a failure, the file is erased.
func (a Archive) advance(ctx context.Context, f File, p Point) (_ File, err error) {
	entries := ""
	if len(p.Segments) > 0 || p.Parts != nil {
		var erase func() error
		entries, erase, err = snapshot.Spill(ctx, a.Scratch, sizeOf(p.Segments), func(w io.Writer) error { return a.extract(ctx, p, w) })
		if err != nil {
			return File{}, errors.Join(err, f.Erase())
		}
		defer func() { _ = erase() }() // The next Spill removes what is left.
	}
	if p.IsSnapshot() && entries == "" {
		f.Inspection, err = a.Worker.Inspect(ctx, f.Path)
	} else {
		f.Inspection, err = a.Worker.Rebuild(ctx, f.Path, entries, p.Revision)
	}
	switch {
	case err == nil && max(f.Revision, 1) == p.Revision:
		return f, nil
	case err == nil:
		err = fmt.Errorf("%w: snapshot %s leads to revision %d instead of %d", ErrBroken, p.Base.Name, f.Revision, p.Revision)
	case errors.Is(err, snapshot.ErrRevision):
		err = TargetError{fmt.Errorf("%s: %w", p.Base.Name, err)}
	case errors.Is(err, snapshot.ErrDiverged):
		err = fmt.Errorf("%w: %s: %w", ErrBroken, p.Base.Name, err)
	}
	return File{}, errors.Join(err, f.Erase())
}

// Derivation says for whom and when a snapshot is derived.
type Derivation struct {
	// Token identifies the operation and its target, such as by the operation's UID.
	Token string
	// Version is Quorate's.
	Version string
	Now     func() time.Time
}

// Derive returns a snapshot in the store that has a point's state: its base, or else one that it builds and
// stores. It does not look for an earlier result; call Find before resolving the target again.
func (a Archive) Derive(ctx context.Context, p Point, d Derivation) (_ snapshot.Meta, err error) {
	if p.IsSnapshot() {
		return p.Base, nil
	}
	f, err := a.Build(ctx, p)
	if err != nil {
		return snapshot.Meta{}, err
	}
	defer func() { err = errors.Join(err, f.Erase()) }()
	return a.Save(ctx, p, f, d)
}

// Save stores a file that Build made of a point as a derived snapshot, and verifies it.
func (a Archive) Save(ctx context.Context, p Point, f File, d Derivation) (snapshot.Meta, error) {
	// A later name would be that of the next backup.
	at, err := stored.FreeSecond(ctx, a.Store, d.Now().UTC().Truncate(time.Second).Add(-time.Second), -time.Second)
	if err != nil {
		return snapshot.Meta{}, err
	}
	b := p.Base
	return stored.Taking{Store: a.Store, Key: a.Key, Inspected: &f.Inspection, Now: d.Now}.StoreFile(ctx, snapshot.Meta{
		Name: snapshot.SnapshotName(at), Time: at, KeyFingerprint: a.Key.Fingerprint(), Quorate: d.Version,
		Namespace: b.Namespace, Cluster: b.Cluster, TalosClusterID: b.TalosClusterID, Authorities: b.Authorities, Protocols: b.Protocols,
		EtcdUID: b.EtcdUID, EtcdClusterID: b.EtcdClusterID, DataDisputed: b.DataDisputed, Origin: b.Origin, Compressed: b.Compressed,
		Derived: &snapshot.Derived{From: b.Name, Token: d.Token, Time: p.Time, UnknownLeases: f.UnknownLeases, UnknownLeaseTTL: f.UnknownLeaseTTL},
	}, f.Path)
}

// Find returns the newest snapshot that was derived with a token, or false.
func (a Archive) Find(ctx context.Context, token string) (snapshot.Meta, bool, error) {
	var l Listing
	if err := a.listSnapshots(ctx, &l); err != nil {
		return snapshot.Meta{}, false, err
	}
	for _, m := range slices.Backward(l.Snapshots) {
		if m.Derived != nil && token != "" && m.Derived.Token == token {
			return m, true, nil
		}
	}
	return snapshot.Meta{}, false, nil
}

// Check is a replay from one snapshot that must give the live records of a later one.
type Check struct {
	Point
	Against snapshot.Meta
}

// NextCheck returns the check of the newest snapshot that recorded changes lead to, or false if there is none.
func (x *Index) NextCheck() (Check, bool) {
	// An idle cluster has thousands of empty segments, and of snapshots with one revision.
	changed := slices.DeleteFunc(slices.Clone(x.nodes), func(n *node) bool { return n.After == n.Last })
	for _, to := range slices.Backward(x.snapshots) {
		// A safety snapshot may have been merged from the same segments, and would then confirm nothing.
		if to.Digest == "" || to.UndoOf != "" || !to.eligible {
			continue
		}
		for _, n := range slices.Backward(changed) {
			if n.After >= to.revision || !n.canStartFrom(to, n.Last) {
				continue
			}
			if base := n.newestBase(to.revision-1, func(*candidate) bool { return true }); base != nil {
				return Check{x.replay(n, base, to.revision, false), *to.Meta}, true
			}
		}
	}
	return Check{}, false
}

// Verify runs a check. It fails with ErrBroken if the result differs.
func (a Archive) Verify(ctx context.Context, c Check) error {
	f, err := a.replayInRounds(ctx, c.Point)
	if err != nil {
		return err
	}
	if f.Digest != c.Against.Digest {
		err = fmt.Errorf("%w: replaying them from snapshot %s gives other data than snapshot %s has", ErrBroken, c.Base.Name, c.Against.Name)
	}
	return cmp.Or(err, f.Erase())
}
