package changes

import (
	"fmt"
	"slices"
	"time"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/internal/snapshot"
	"github.com/quorate/quorate/internal/snapshot/stored"
)

// fewWrites is how many revisions a new cluster can get from clients that merely reconnect.
const fewWrites = 1000

// LacksEarlierData reports whether an Etcd at a revision counts as the empty successor of one that had reached
// another revision. Users and roles take no revision, and any restore raises it far beyond the predecessor's. The
// predecessor's snapshots are never pruned, so an Etcd that was meant to start empty has to outgrow it instead.
func LacksEarlierData(earlier, revision int64) bool {
	return earlier > 1 && revision < WritesUpTo(earlier)+fewWrites
}

// WritesUpTo returns a revision without what restores have added to it, which no successor could reach by writing.
func WritesUpTo(revision int64) int64 { return revision % snapshot.RevisionBump }

// WithoutRecoveries returns the revision for LacksEarlierData. A quorum recovery raises the revision as a restore
// does, but brings no data. origin may be nil.
func WithoutRecoveries(origin *v1alpha1.DataOrigin, revision int64) int64 {
	if origin != nil && origin.Empty {
		return WritesUpTo(revision)
	}
	return revision
}

// IsLeftOut reports whether a rebuild has missed the last state of an earlier Etcd. origin may be nil.
func IsLeftOut(origin *v1alpha1.DataOrigin, at time.Time, revision int64) bool {
	if origin == nil || revision <= 1 {
		return false
	}
	return slices.ContainsFunc(origin.Rebuilds, func(r v1alpha1.Rebuild) bool {
		if at.Unix() == r.DataTime.Unix() { // A status has whole seconds.
			return revision > r.Revision
		}
		// An idle cluster has the restored revision at later times too. The source of a lost copy may have outlasted that copy.
		isLater := revision != r.Revision && r.DataTime.Unix() < at.Unix() || snapshot.IsRestoredSince(r.Revision, revision)
		return isLater && at.Unix() <= r.Time.Unix()
	})
}

// LacksStateOf reports whether the Etcd with an origin, at a revision, has not been restored with an earlier Etcd's last state.
func LacksStateOf(earlier v1alpha1.EarlierEtcd, origin *v1alpha1.DataOrigin, revision int64) bool {
	isRestored := snapshot.IsRestoredSince(earlier.Revision, WithoutRecoveries(origin, revision))
	return !isRestored || IsLeftOut(origin, earlier.Time.Time, earlier.Revision)
}

// SuccessorError refuses to choose the state of a cluster that has started empty, or with outdated data, in place of another one.
type SuccessorError struct {
	// Snapshot leads to the successor's Revision, and EarlierSnapshot to the predecessor's EarlierRevision.
	Snapshot, EarlierSnapshot string
	Revision, EarlierRevision int64
	// MayContinue is set if another writer may merely have continued to back up the same cluster.
	MayContinue bool
	// sharesSource is set if latest cannot tell the two apart even with a named base.
	sharesSource bool
}

func (e *SuccessorError) Error() string {
	earlier := e.EarlierSnapshot
	if e.sharesSource {
		earlier += fmt.Sprintf(" with --revision %d (target.revision) instead of latest", e.EarlierRevision)
	}
	const advice = "Name a snapshot with --snapshot, or in a manifest with target.baseSnapshot"
	if e.MayContinue {
		return fmt.Sprintf("the newest state, at revision %d, is from another writer than the backup up to revision %d. "+
			"%s: %s if etcd has kept its data, or %s only if etcd was emptied when the writer changed",
			e.Revision, e.EarlierRevision, advice, e.Snapshot, earlier)
	}
	return fmt.Sprintf("the newest state, at revision %d, is of a cluster that did not start with the data of its predecessor, "+
		"which reached revision %d. %s: %s for the predecessor's data, or %s to give that data up",
		e.Revision, e.EarlierRevision, advice, earlier, e.Snapshot)
}

// Is implements errors.Is.
func (e *SuccessorError) Is(target error) bool { return target == ErrTarget }

func (x *Index) checkSuccessor(p Point) error {
	origin := stored.OriginOf(p.Base)
	for _, s := range x.lastStatesBeside(p.Base) {
		if IsLeftOut(origin, s.Time, s.Revision) {
			return &SuccessorError{Snapshot: p.Base.Name, Revision: p.Revision, EarlierSnapshot: s.Base.Name, EarlierRevision: s.Revision}
		}
	}
	var doubt error
	for _, l := range slices.Backward(x.lives()) {
		earlier := l.newestBackup()
		if earlier == nil || !earlier.Time.Before(p.Base.Time) {
			continue
		}
		// An Etcd that has adopted its predecessor's volumes has the same cluster ID. An external cluster's ID shows nothing.
		isRecreated := earlier.EtcdUID != p.Base.EtcdUID && (earlier.EtcdClusterID != p.Base.EtcdClusterID || earlier.External != nil)
		// Talos has no UID, and keeps its cluster ID if it is bootstrapped again.
		isSetBack := WritesUpTo(earlier.revision) > p.Revision && (p.Base.EtcdUID == "" || earlier.EtcdUID != p.Base.EtcdUID)
		lacksData := isSetBack || isRecreated && LacksEarlierData(l.last, WithoutRecoveries(origin, p.Revision))
		if !lacksData {
			continue
		}
		refusal := &SuccessorError{
			Snapshot: p.Base.Name, Revision: p.Revision, EarlierSnapshot: earlier.Name, EarlierRevision: l.last,
			MayContinue: p.Revision >= l.last && differInWriter(*earlier.Meta, p.Base), sharesSource: earlier.source == sourceOf(&p.Base),
		}
		if !refusal.MayContinue {
			return refusal
		}
		if doubt == nil {
			doubt = refusal
		}
	}
	return doubt
}

// differInWriter reports whether two writers have taken snapshots of a cluster with the same ID.
func differInWriter(a, b snapshot.Meta) bool {
	return a.Writer != nil && b.Writer != nil && a.Writer.ID != b.Writer.ID && a.EtcdClusterID == b.EtcdClusterID
}

// lastStatesBeside returns EarlierEtcds as the backup of a snapshot's Etcd lists them, so that a plan comes to the same verdict.
func (x *Index) lastStatesBeside(m snapshot.Meta) []LastState {
	l := Listing{earlier: map[sourceID]extent{}}
	for _, n := range x.nodes {
		l.addEarlier(*n.Segment)
	}
	others := Index{snapshots: x.snapshots, uid: OwnerOf(m).uid(), earlier: l.earlier}
	return others.EarlierEtcds()
}
