package backup

import (
	"math"
	"slices"
	"time"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/internal/snapshot"
	"github.com/quorate/quorate/internal/snapshot/changes"
)

// A safety snapshot in parts is a record in the store, which names a snapshot and segments. Only the store is
// consulted, because a Talos restore replaces the backup's status.

// firstPartLead is how long before a first part its own recording may have begun.
const firstPartLead = 5 * time.Minute

// addRecords lists the snapshots that exist only in parts.
func (c *Catalog) addRecords(records []changes.Parts) {
	c.Records = records
	for _, r := range records {
		if !slices.ContainsFunc(c.Taken, func(e Entry) bool { return e.Name == r.Name }) {
			c.Add(Entry{Meta: r.Meta()})
		}
	}
}

// IsMerged reports whether the store has an ordinary snapshot for a record.
func (c Catalog) IsMerged(r changes.Parts) bool {
	return slices.ContainsFunc(c.Taken, func(e Entry) bool { return e.Name == r.Name && e.UndoOf == r.UndoOf && !e.InParts })
}

// isPart reports whether a snapshot only serves a safety snapshot. status.snapshots omits it, or the data that
// a restore is meant to replace would become the default of the next attempt, or be taken for the whole undo.
func (c Catalog) isPart(e Entry) bool {
	return e.Kind() == snapshot.KindFirstPart || slices.ContainsFunc(c.Records, func(r changes.Parts) bool {
		return r.Base.Name == e.Name && r.UndoOf == e.UndoOf
	})
}

// SpentPart is a first part whose data, up to a revision, a later snapshot has.
type SpentPart struct {
	Entry
	until int64
}

// SpentParts returns the first parts that none of the records needs, oldest first. One of a restore that did not
// happen may be the cluster's last snapshot, and stays until there is a later one.
func (c Catalog) SpentParts(unmerged []changes.Parts) (out []SpentPart) {
	for i, e := range slices.Backward(c.Taken) {
		if !c.isPart(e) {
			continue
		}
		later := slices.IndexFunc(c.Taken[:i], func(l Entry) bool {
			return !l.InParts && !c.isPart(l) && l.Fresh() && !l.DataDisputed && l.EtcdClusterID == e.EtcdClusterID && l.Revision >= e.Revision
		})
		if later >= 0 && !needs(unmerged, e.Name) {
			out = append(out, SpentPart{e, max(c.Taken[later].Revision, 1)})
		}
	}
	return out
}

func needs(records []changes.Parts, name string) bool {
	return slices.ContainsFunc(records, func(r changes.Parts) bool { return r.Needs(name) })
}

// OwnSegments returns the segments of a first part's cluster, if all of them were recorded only for it.
func (p SpentPart) OwnSegments(all []changes.Segment, unmerged []changes.Parts) (own []changes.Segment, ok bool) {
	for _, s := range all {
		if !s.IsOf(changes.Source{EtcdUID: p.EtcdUID, EtcdClusterID: p.EtcdClusterID}) {
			continue
		}
		if s.From.Before(p.Time.Add(-firstPartLead)) || s.Last > p.until || needs(unmerged, s.Name) {
			return nil, false
		}
		own = append(own, s)
	}
	return own, true
}

// IsPromised reports whether a first part's segments are or were listed as restorable. Only the retention may then delete them.
func (c Catalog) IsPromised(part SpentPart, segments []changes.Segment, status *v1alpha1.ContinuousStatus) bool {
	isListed := status != nil && slices.ContainsFunc(status.Ranges, func(r v1alpha1.RestorableRange) bool { return endsIn(segments, r.ToRevision, r.To.Time) })
	return isListed || part.WhileContinuous || c.wasRecordedBefore(part, segments)
}

// endsIn reports whether a range with this end comes from these segments.
func endsIn(segments []changes.Segment, revision int64, at time.Time) bool {
	return slices.ContainsFunc(segments, func(s changes.Segment) bool { return s.Last == revision && !at.Before(s.From.Truncate(time.Second)) })
}

// WithoutSafetyRanges removes the ranges that a backup without spec.continuous records only for a safety snapshot,
// because the merge deletes their segments.
func (c Catalog) WithoutSafetyRanges(
	ranges []changes.Range, all []changes.Segment, status *v1alpha1.TalosEtcdBackupStatus,
) []changes.Range {
	if s := status.Safety; s != nil { // The recording begins before its first part exists.
		listedUntil := changes.RecordedOf(status.Continuous).Until
		ranges = slices.DeleteFunc(ranges, func(r changes.Range) bool { return !r.From.Before(s.Requested.Time) && r.From.After(listedUntil) })
	}
	for _, e := range c.Taken {
		if !c.isPart(e) {
			continue
		}
		part := SpentPart{Entry: e, until: math.MaxInt64}
		if own, ok := part.OwnSegments(all, nil); ok && !c.IsPromised(part, own, status.Continuous) {
			ranges = slices.DeleteFunc(ranges, func(r changes.Range) bool { return endsIn(own, r.ToRevision, r.To) })
		}
	}
	return ranges
}

// wasRecordedBefore reports whether a first part's segments also lead on from an older snapshot. A continuous backup
// has then listed them, even if it has been turned off since.
func (c Catalog) wasRecordedBefore(part SpentPart, segments []changes.Segment) bool {
	if len(segments) == 0 {
		return false
	}
	first := segments[0]
	// The recorder of a safety snapshot begins a chain of its own.
	hasEarlierChain := slices.ContainsFunc(segments[1:], changes.Segment.BeginsChain)
	return slices.ContainsFunc(c.Taken, func(e Entry) bool {
		isOlderBase := !e.isOfRestore() && e.EtcdClusterID == part.EtcdClusterID && e.Time.Before(part.Time)
		wasTakenWhileRecording := e.Verified != nil && !e.Verified.At.Before(first.From)
		leadsIntoChain := max(e.Revision, 1) >= first.After
		return isOlderBase && (wasTakenWhileRecording || hasEarlierChain && leadsIntoChain)
	})
}
