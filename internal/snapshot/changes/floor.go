package changes

import (
	"cmp"
	"context"
	"errors"
	"io"
	"slices"
	"sync"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/internal/snapshot"
	"github.com/quorate/quorate/internal/snapshot/stored"
	"github.com/quorate/quorate/internal/store"
)

// Snapshots is what a store shows of its snapshots, even if it refuses to give some of their metadata.
type Snapshots struct {
	// Trusted are sorted, oldest first.
	Trusted []snapshot.Meta
	// Unreadable names the snapshots whose metadata the store has refused, oldest first. They may be any owner's.
	Unreadable []string
	// Rejected describes the newest snapshots that are not trusted, or are omitted.
	Rejected []Problem

	// damaged is the trusted metadata of snapshots that are missing or resized.
	damaged []snapshot.Meta
}

// skippingUnreadable notes the snapshots whose metadata the store refuses to give, as from an archive tier, and
// reports that metadata as missing. One such snapshot must not prevent the restore of another.
type skippingUnreadable struct {
	store.Store

	mu      sync.Mutex
	skipped []string
}

func (s *skippingUnreadable) Get(ctx context.Context, name string) (io.ReadCloser, store.Info, error) {
	object, info, err := s.Store.Get(ctx, name)
	if err == nil || ctx.Err() != nil || errors.Is(err, store.ErrUnreachable) || errors.Is(err, store.ErrNotFound) {
		return object, info, err
	}
	described, isMeta := snapshot.OfMeta(name)
	if !isMeta {
		described, _ = snapshot.OfParts(name)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.skipped = append(s.skipped, described)
	return nil, info, store.ErrNotFound
}

// AllSnapshots returns the snapshots of every owner, for a caller that has to choose one.
func (a Archive) AllSnapshots(ctx context.Context) (Snapshots, error) {
	return a.readableSnapshots(ctx, func(snapshot.Meta) bool { return true })
}

// OwnSnapshots returns the owner's snapshots, including those of earlier Etcds.
func (a Archive) OwnSnapshots(ctx context.Context) (Snapshots, error) {
	return a.readableSnapshots(ctx, a.Owner.Owns)
}

func (a Archive) readableSnapshots(ctx context.Context, owns func(snapshot.Meta) bool) (Snapshots, error) {
	var l Listing
	skipping := &skippingUnreadable{Store: a.Store}
	a.Store = skipping
	damaged, err := a.listSnapshotsOf(ctx, &l, owns)
	slices.Sort(skipping.skipped)
	for _, c := range l.claims {
		l.Rejected = newestProblems(append(l.Rejected, c.problems...))
	}
	return Snapshots{Trusted: l.Snapshots, Unreadable: skipping.skipped, Rejected: l.Rejected, damaged: damaged}, err
}

// raisesFloor reports whether clients have seen the revision of such a snapshot. An import has another cluster's.
func raisesFloor(k snapshot.Kind) bool { return k != snapshot.KindImported }

// RevisionFloor returns the highest revision that the store shows the owner's clients to have seen, including those of
// earlier Etcds. A restored cluster must start above it. With an error, it returns what it has found.
func (a Archive) RevisionFloor(ctx context.Context) (int64, error) {
	found, snapshotsErr := a.OwnSnapshots(ctx)
	floor, segmentsErr := a.RevisionFloorWith(ctx, found)
	return floor, cmp.Or(snapshotsErr, segmentsErr)
}

// RevisionFloorWith is RevisionFloor for a caller that has read the snapshots already.
func (a Archive) RevisionFloorWith(ctx context.Context, found Snapshots) (floor int64, _ error) {
	for _, m := range slices.Concat(found.Trusted, found.damaged) {
		if a.Owner.Owns(m) && raisesFloor(m.Kind()) {
			floor = max(floor, m.Revision)
		}
	}
	err := a.eachTrustedSegment(ctx, func(s Segment) { floor = max(floor, s.Last) })
	return floor, err
}

// ListedFloor is RevisionFloor by a backup's status.
func ListedFloor(status *v1alpha1.TalosEtcdBackupStatus) (floor int64) {
	for _, s := range status.AllSnapshots() {
		if raisesFloor(stored.KindOf(s)) {
			floor = max(floor, s.Revision)
		}
	}
	for _, earlier := range status.EarlierEtcds {
		floor = max(floor, earlier.Revision)
	}
	if status.Continuous != nil {
		for _, r := range status.Continuous.Ranges {
			floor = max(floor, r.ToRevision)
		}
	}
	return floor
}
