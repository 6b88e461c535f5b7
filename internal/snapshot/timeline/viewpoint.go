package timeline

import (
	"cmp"
	"slices"
	"time"

	"github.com/quorate/quorate/internal/snapshot"
)

const (
	// MaxAhead is how far the clock of an earlier process may have been ahead.
	MaxAhead = 10 * time.Minute
	// UndoAge is how long the data from before a restore is kept, whatever the retention.
	UndoAge = 7 * 24 * time.Hour
	// EmptiedAge is how long the data from before a mass deletion or an empty start is kept, even if the cluster has filled up again.
	EmptiedAge = 4 * UndoAge
)

// Restore describes a cluster's last restore or recovery, as far as it is known. The zero value means none.
type Restore struct {
	// Began is in Unix milliseconds.
	Began int64
	// Revision is the first one of the restored cluster.
	Revision int64
}

// Viewpoint is what a backup knows about its own cluster. A restore of Kubernetes may have reverted most of it.
type Viewpoint struct {
	// EtcdUID and EtcdClusterID are spelled as in snapshot.Meta. Either may be unknown.
	EtcdUID, EtcdClusterID string
	// IsConfirmed is set if a member has just shown that this cluster runs.
	IsConfirmed bool
	LastRestore Restore
	// IsResultOf reports whether the restore that a snapshot's UndoOf names has produced this cluster, or an earlier state of it.
	IsResultOf func(restore string) bool
	// LastTaken is a snapshot that this process has taken since that restore, or nil.
	LastTaken *snapshot.Meta
	Status    Attribution
}

func (v Viewpoint) matches(m *snapshot.Meta) bool {
	agree := func(a, b string) bool { return a == b || a == "" || b == "" }
	return agree(m.EtcdUID, v.EtcdUID) && agree(m.EtcdClusterID, v.EtcdClusterID)
}

// Ownership says what a backup may count and prune.
type Ownership struct {
	// AwaitsSnapshot is set after a restore, and while it is unclear which snapshots are the backup's own.
	AwaitsSnapshot bool
	// Concurrent has the clusters that have run beside the backup's own. Spared has further ones of which nothing is deleted.
	Concurrent, Spared map[ID]bool
	// Kept names single snapshots that stay.
	Kept map[string]bool
}

// SeenBy decides which timelines are those of a backup's own cluster. snapshots are those of the set, newest first.
// If the cluster is known to run, every timeline that has begun since becomes its rival.
func (s *Set) SeenBy(v Viewpoint, snapshots []*snapshot.Meta, now time.Time) Ownership {
	o := Ownership{Concurrent: map[ID]bool{}, Spared: map[ID]bool{}, Kept: map[string]bool{}}
	for _, name := range v.Status.Concurrent { // A copy stays one after the original has been restored.
		if t := s.Of(name); t != nil {
			o.Concurrent[t.ID] = true
		}
	}
	own, isInDoubt := s.ownTimeline(v, o.Concurrent, snapshots, now)
	// A TalosCluster's status can lag behind etcd, which the snapshot has asked.
	hasTaken := v.LastTaken != nil && (v.LastTaken.EtcdUID == "" || v.matches(v.LastTaken))
	if hasTaken {
		own, isInDoubt = s.Newest(IDOf(v.LastTaken)), false
	}
	o.AwaitsSnapshot = v.LastTaken == nil && (isInDoubt || s.lacksSnapshotAfter(v.LastRestore, own, snapshots))
	if own != nil && (hasTaken || v.IsConfirmed) {
		own.isRunning = true
		s.arrange()
	}
	for _, t := range s.all { // Nothing shows which of two rivals a later cluster comes from.
		o.Spared[t.ID] = o.Spared[t.ID] || len(t.Rivals) > 0
		o.Concurrent[t.ID] = o.Concurrent[t.ID] || own != nil && !isInDoubt && slices.Contains(own.Rivals, t)
	}
	needsWitness := false
	for _, t := range s.recentlyEnded(v, snapshots, now) {
		if own == nil || !own.sharesClusterWith(t) {
			o.Spared[t.ID], needsWitness = true, true
		}
	}
	if own == nil {
		return o
	}
	delete(o.Spared, own.ID)
	delete(o.Concurrent, own.ID)
	for _, t := range s.WithLastStateKept(own, now) {
		o.Kept[t.Last.Base.Name] = true
	}
	// Without the oldest own snapshot, a predecessor's week would never end, and an earlier release would take a copy for one.
	for _, m := range slices.Backward(snapshots) {
		if t := s.Of(m.Name); t != nil && t.ID == own.ID {
			o.Kept[m.Name] = needsWitness || slices.ContainsFunc(s.all, func(t *Timeline) bool { return o.Concurrent[t.ID] }) || o.Kept[m.Name]
			break
		}
	}
	return o
}

// WithLastStateKept returns the predecessors of a timeline whose last state must not be pruned. These are the ones that it may lack,
// and those that a Talos cluster has left recently without a restore. An empty Kubernetes outgrows a small predecessor within hours.
func (s *Set) WithLastStateKept(own *Timeline, now time.Time) []*Timeline {
	kept := s.MissedBy(own.Last)
	for i, t := range s.all {
		if t == own || t.UID != unknown.UID || t.Last.Base.Name == "" || s.continues(own, t) {
			continue
		}
		later := s.all[i+1:]
		if j := slices.IndexFunc(later, (*Timeline).isShownNew); j >= 0 {
			next := later[j]
			if next.epoch <= t.epoch && !next.IsOneClusterWith(t) && now.Sub(next.start.Time) < EmptiedAge {
				kept = append(kept, t)
			}
		}
	}
	return kept
}

// ownTimeline returns the most likely timeline of the backup's cluster, or nil. It is in doubt if another cluster has
// written last, or if a copy of a Talos cluster has the same source.
func (s *Set) ownTimeline(v Viewpoint, concurrent map[ID]bool, snapshots []*snapshot.Meta, now time.Time) (own *Timeline, isInDoubt bool) {
	var newest *Timeline
	candidates := map[*Timeline]bool{}
	for _, m := range snapshots {
		t := s.Of(m.Name)
		if t == nil || m.Lineage == nil && m.Time.After(now.Add(MaxAhead)) || concurrent[t.ID] && !v.IsConfirmed {
			continue
		}
		t = s.Newest(t.ID)
		newest = cmp.Or(newest, t)
		if !v.matches(m) || v.LastRestore.Began != 0 && t.From.UnixMilli() < v.LastRestore.Began {
			continue
		}
		if len(candidates) == 0 || len(v.Status.Own) > 0 && m.Name == v.Status.Own[0] {
			own = t
		}
		candidates[t] = true
	}
	for t := range candidates {
		isInDoubt = isInDoubt || own != newest || slices.Contains(own.Rivals, t)
	}
	return own, isInDoubt && !v.IsConfirmed
}

// lacksSnapshotAfter reports whether the default snapshot would still have the data that a restore has replaced.
func (s *Set) lacksSnapshotAfter(r Restore, own *Timeline, snapshots []*snapshot.Meta) bool {
	return r != Restore{} && !slices.ContainsFunc(snapshots, func(m *snapshot.Meta) bool {
		return own != nil && m.Kind().MayBeDefault() && m.Revision >= r.Revision && s.Of(m.Name) == own
	})
}

// recentlyEnded returns the timelines that another has followed in the last week, unless a known restore has replaced them
// after a safety snapshot. Such a cluster may still run: to a restored copy, the original looks like a predecessor until its next
// snapshot. A safety snapshot alone shows nothing, because its restore may have been canceled.
func (s *Set) recentlyEnded(v Viewpoint, snapshots []*snapshot.Meta, now time.Time) (ended []*Timeline) {
	seen, followedAt := map[*Timeline]bool{nil: true}, now
	for _, m := range snapshots {
		if now.Sub(followedAt) >= UndoAge {
			break
		}
		t := s.Of(m.Name)
		isOfEarlierEtcd, isReplaced := v.EtcdUID != "" && m.EtcdUID != v.EtcdUID, m.UndoOf != "" && v.IsResultOf(m.UndoOf)
		if !seen[t] && !isReplaced && !isOfEarlierEtcd {
			ended = append(ended, t)
		}
		seen[t], followedAt = true, m.Time
	}
	return ended
}
