// Package listed answers from a backup's status what can be restored, so that a plan needs no access to the
// object store. The controllers check each answer again, against the store itself.
package listed

import (
	"fmt"
	"slices"

	"k8s.io/apimachinery/pkg/api/meta"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/internal/base/conditions"
	"github.com/quorate/quorate/internal/snapshot/changes"
	"github.com/quorate/quorate/internal/snapshot/stored"
	"github.com/quorate/quorate/internal/snapshot/timeline"
)

// View is the status of a backup.
type View struct {
	*v1alpha1.TalosEtcdBackupStatus
}

// Of returns the view of a backup.
func Of(b v1alpha1.Backup) View { return View{b.BackupStatus()} }

// Snapshot returns the named snapshot, or the default one if the name is empty.
func (v View) Snapshot(name string) (v1alpha1.Snapshot, bool) {
	if name == "" {
		return stored.DefaultSnapshot(v.Snapshots)
	}
	for _, s := range v.AllSnapshots() {
		if s.Name == name {
			return s, true
		}
	}
	return v1alpha1.Snapshot{}, false
}

// NewestRange returns the last range of recorded changes.
func (v View) NewestRange() (v1alpha1.RestorableRange, bool) {
	if v.Continuous == nil || len(v.Continuous.Ranges) == 0 {
		return v1alpha1.RestorableRange{}, false
	}
	return v.Continuous.Ranges[0], true
}

// LastRevision returns the highest revision that the backup has of the current cluster, or 0. The ranges need no ID, because a restore
// raises the revision above theirs, and those of a deleted Etcd are not listed.
func (v View) LastRevision(clusterID v1alpha1.HexID) int64 {
	last := changes.RecordedOf(v.Continuous).Revision
	for _, s := range v.Bases() {
		// A status from before an upgrade has no IDs.
		if isCurrent := s.ClusterID == string(clusterID) || s.ClusterID == "" && !s.OfEarlierEtcd; isCurrent && !s.DataDisputed {
			last = max(last, s.Revision)
		}
	}
	return last
}

// RangeAfter returns the newest range, and whether that has changes after a snapshot of the current cluster.
func (v View) RangeAfter(s v1alpha1.Snapshot) (v1alpha1.RestorableRange, bool) {
	newest, isRecorded := v.NewestRange()
	// An empty cluster is at revision 1, and its snapshot at 0.
	return newest, isRecorded && !s.OfEarlierEtcd && !s.Concurrent && newest.ToRevision != max(s.Revision, 1) && newest.To.After(s.Time.Time)
}

// EndsAtSafetySnapshot returns the newest snapshot, and whether that is a safety snapshot, or the first part
// of one, which no recorded change follows.
func (v View) EndsAtSafetySnapshot() (v1alpha1.Snapshot, bool) {
	bases := v.Bases()
	if len(bases) == 0 {
		return v1alpha1.Snapshot{}, false
	}
	s := bases[0]
	recorded, _ := v.NewestRange()
	// The controller may prefer an earlier state to a disputed snapshot, or to one without a quorum.
	return s, (s.UndoOf != "" || s.FirstPart) && !s.DataDisputed && !s.WithoutQuorum && recorded.ToRevision <= max(s.Revision, 1)
}

// WasAuthenticating reports whether the current cluster required authentication at its newest snapshot.
func (v View) WasAuthenticating() bool {
	bases := v.Bases()
	return len(bases) > 0 && bases[0].AuthenticationEnabled && !bases[0].OfEarlierEtcd
}

// Base returns the snapshot that a target is most likely built from, or zero.
func (v View) Base(t *v1alpha1.RestoreTarget) (base v1alpha1.Snapshot) {
	if t.BaseSnapshot != "" {
		base, _ = v.Snapshot(string(t.BaseSnapshot))
		return base
	}
	for _, s := range v.Bases() {
		if s.OfEarlierEtcd || s.DataDisputed {
			continue
		}
		if precedes(s, t) {
			isRewound := t.Revision > s.Revision && base.Name != "" && !slices.ContainsFunc(v.Spans(""), func(r Span) bool { return r.isRecorded && r.Has(t) })
			if !isRewound {
				base = s
			}
			break
		}
		base = s
	}
	return base
}

func precedes(s v1alpha1.Snapshot, t *v1alpha1.RestoreTarget) bool {
	return t.Latest || t.Time != nil && !t.Time.Before(&s.Time) || t.Revision > 0 && s.Revision <= t.Revision
}

// Bases returns the snapshots that were taken from the cluster, newest first. Unlike status.snapshots, they include first
// parts: after a gap or a paused restore, a first part may be all that shows the cluster's state.
func (v View) Bases() []v1alpha1.Snapshot {
	bases := slices.DeleteFunc(slices.Clone(v.Snapshots), func(s v1alpha1.Snapshot) bool { return !isBase(s) })
	for _, other := range v.OtherSnapshots {
		if !isBase(other) {
			continue
		}
		position := slices.IndexFunc(bases, func(s v1alpha1.Snapshot) bool { return s.Time.Before(&other.Time) })
		if position < 0 {
			position = len(bases)
		}
		bases = slices.Insert(bases, position, other)
	}
	return bases
}

func isBase(s v1alpha1.Snapshot) bool { return stored.KindOf(s).IsTaken() && !s.Concurrent }

// EarlierBase returns a snapshot of an earlier Etcd that may lead to a target.
func (v View) EarlierBase(t *v1alpha1.RestoreTarget) (v1alpha1.Snapshot, bool) {
	isReached := t.Revision == 0 || slices.ContainsFunc(v.EarlierEtcds, func(e v1alpha1.EarlierEtcd) bool { return t.Revision <= e.Revision })
	for _, s := range v.Bases() {
		switch holds := t.Revision > 0 && s.OldestRevision <= t.Revision; {
		case s.OfEarlierEtcd && isReached && (holds || precedes(s, t)):
			return s, true
		case t.Time != nil && precedes(s, t): // The current Etcd existed by then.
			return v1alpha1.Snapshot{}, false
		}
	}
	return v1alpha1.Snapshot{}, false
}

// CheckSuccessor fails if the state at a revision, which a snapshot leads to, is of
// a cluster that has started empty, or with outdated data, in place of another one.
func (v View) CheckSuccessor(s v1alpha1.Snapshot, revision int64) error {
	if revision <= 1 && slices.ContainsFunc(v.EarlierEtcds, func(e v1alpha1.EarlierEtcd) bool { return string(e.Snapshot) == s.Name }) {
		return fmt.Errorf("this Etcd has no snapshot yet, and the data of its predecessor was recorded after the empty snapshot %s. "+
			"Name that snapshot together with a target", s.Name)
	}
	bases := slices.DeleteFunc(v.Bases(), func(other v1alpha1.Snapshot) bool {
		// A fall of the revision then shows nothing.
		isUnreliable := revision == 0 && s.OldestRevision == 0 || s.WithoutQuorum || s.DataDisputed || v.isClockSetBack()
		return isUnreliable && other.Name != s.Name
	})
	if !slices.ContainsFunc(bases, func(other v1alpha1.Snapshot) bool { return other.Name == s.Name }) {
		bases = slices.Insert(bases, 0, s)
	}
	chosen := timeline.StateOfListed(s)
	if chosen.Revision = max(revision, 1); revision > s.Revision {
		recorded, _ := v.NewestRange()
		chosen.Time = timeline.Later(chosen.Time, recorded.To.Time)
	}
	return timeline.FromStatus(bases, v.EarlierEtcds).Prefer("", timeline.Attribution{}).CheckSuccessor(chosen)
}

// isClockSetBack reports whether the snapshots may be out of order, and the ranges lack the newest revisions.
func (v View) isClockSetBack() bool {
	c := meta.FindStatusCondition(v.Conditions, v1alpha1.ConditionRecording)
	return c != nil && c.Reason == changes.ReasonClockSetBack
}

// DescribeEarlier introduces the restoreCommand of an earlier Etcd.
func DescribeEarlier(e v1alpha1.EarlierEtcd) string {
	return fmt.Sprintf("The object store has data of an earlier Etcd with this name, up to %s (revision %d). "+
		"Restoring it discards all writes of the current Etcd. To plan its restore, run:", conditions.Time(e.Time.Time), e.Revision)
}
