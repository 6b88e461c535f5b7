package recorder

import (
	"errors"
	"fmt"
	"os"
	"time"

	"go.etcd.io/etcd/api/v3/mvccpb"

	"github.com/quorate/quorate/internal/base/disk"
	"github.com/quorate/quorate/internal/etcd"
	"github.com/quorate/quorate/internal/snapshot"
	"github.com/quorate/quorate/internal/snapshot/changes"
)

const (
	filePrefix = "quorate-changes-"
	// maxSegment is the size at which a segment ends before its interval does.
	maxSegment = 32 << 20
	// maxQueue bounds the open files of a recording.
	maxQueue = 32
	// reservation is how much scratch space is reserved at a time, and entryOverhead what an event takes besides its key and value.
	reservation   = 256 << 10
	entryOverhead = 128
	// unreserved is how much a recording can write to each of two segments when others have used up the budget.
	unreserved = 1 << 20
	// idleUpload is how often an idle cluster gets an empty segment. With the time for a check and an upload, a
	// restore that has only the store is at most five minutes behind the status.
	idleUpload = 270 * time.Second
)

// spool has the segments that are not uploaded yet. It is guarded by the recorder's lock, which the methods in this file need.
type spool struct {
	source changes.Source
	// end is the position after the last ended segment. Its revision is 0 while there is no chain.
	end changes.Position
	// endedAt is the end of that segment. It is zero if an idle period cannot follow it, as after a catch-up.
	endedAt time.Time
	// notBefore is the end of the earlier chains.
	notBefore time.Time
	// steppedTo is the time that the clock was set to, until a segment says so.
	steppedTo time.Time
	// leasesLost is the revision up to which lifetimes may be neither recorded nor queued, or 0.
	leasesLost int64
	bases      changes.Bases
	// continuesTail is set until the chain of Config.Tail has ended.
	continuesTail bool
	// tailUsed is set once Config.Tail has no use any more.
	tailUsed bool
	open     *file
	queue    []*file
	notes    []note
	// accessChecked is where etcd was at the last checkAccess of this chain.
	accessChecked changes.Position

	// partial is set while the open segment may lack some events of its last revision, and cutDue if it should end after them.
	partial, cutDue bool
	// catchUpTo is the last revision that arrives too late for its time to mean anything.
	catchUpTo int64
	// current is the last time at which etcd had no revision beyond those received, and confirmed the same for those uploaded.
	current, confirmed time.Time
}

// file is a segment in scratch space.
type file struct {
	*os.File
	// writer is nil once the segment has ended.
	writer *changes.Writer
	// used is how many bytes need a reservation.
	used, reserved int64
	hasLeases      bool

	segment changes.Segment
	source  changes.Source
	// extends is set if the segment continues its predecessor's range.
	extends bool
	// current is the last time at which etcd had no revision beyond the segment.
	current time.Time
}

// last returns the last whole revision that was received.
func (s *spool) last() int64 {
	if s.open != nil {
		return s.open.writer.Revision()
	}
	return s.end.Revision
}

func (s *spool) hasChain() bool { return s.end.Revision != 0 && s.source != (changes.Source{}) }

func (s *spool) isBehind() bool { return s.last() < s.catchUpTo }

// reserve opens a segment if there is none, and makes room in it.
func (r *Recorder) reserve(bytes int) error {
	a := r.config.Archive
	if r.open == nil {
		temp, err := disk.Temp(a.Scratch, filePrefix)
		if err != nil {
			return fmt.Errorf("%w: %w", ErrNoScratch, err)
		}
		f := &file{File: temp, source: r.source}
		if len(r.queue) < 2 {
			f.used = -unreserved
		}
		newWriter := changes.NewWriter
		if r.config.Compress {
			newWriter = changes.NewCompressingWriter
		}
		f.writer, err = newWriter(temp, a.Key, a.Owner, r.source, r.end)
		if err != nil {
			r.erase(f)
			return fmt.Errorf("%w: %w", ErrNoScratch, err)
		}
		r.open = f
	}
	f := r.open
	f.used += int64(bytes) + entryOverhead
	if f.used <= f.reserved {
		return nil
	}
	more := max(reservation, f.used-f.reserved)
	if err := r.config.Budget.takeDisk(a.Owner.Namespace, a.Scratch, more); err != nil {
		return err
	}
	f.reserved += more
	return nil
}

func (r *Recorder) erase(f *file) {
	_, _ = f.Close(), os.Remove(f.Name()) // The next recorder removes what is left.
	r.config.Budget.releaseDisk(r.config.Archive.Owner.Namespace, f.reserved)
}

func (r *Recorder) eraseAll() {
	r.discard()
	for _, f := range r.queue {
		r.erase(f)
	}
	r.queue = nil
}

// discard drops the open segment. The next watch asks for its revisions again.
func (r *Recorder) discard() {
	if r.open != nil {
		r.erase(r.open)
		if r.open.hasLeases {
			r.leasesLost = r.end.Revision
		}
	}
	r.open, r.partial, r.cutDue, r.current = nil, false, false, time.Time{}
}

func protoOf(e etcd.Event) *mvccpb.Event {
	event := &mvccpb.Event{Kv: &mvccpb.KeyValue{Key: e.Key, Value: e.Value, CreateRevision: e.CreateRevision, ModRevision: e.ModRevision, Version: e.Version, Lease: e.Lease}}
	if e.Deleted {
		event.Type = mvccpb.Event_DELETE
	}
	return event
}

// add appends an event, or only ends a response if e is nil.
func (r *Recorder) add(e *etcd.Event, arrival changes.Arrival) error {
	var events []*mvccpb.Event
	if e != nil {
		if err := r.reserve(len(e.Key) + len(e.Value)); err != nil {
			return err
		}
		events = append(events, protoOf(*e))
	}
	if r.open == nil {
		return nil
	}
	r.partial = arrival.Partial
	return r.written(r.open.writer.Add(events, arrival))
}

func (r *Recorder) addLease(id, ttl int64) error {
	if err := r.reserve(0); err != nil {
		return err
	}
	r.open.hasLeases = true
	return r.written(r.open.writer.Lease(id, ttl))
}

// written drops the open segment after its file has failed.
func (r *Recorder) written(err error) error {
	if err == nil || errors.Is(err, changes.ErrBroken) {
		return err
	}
	r.discard()
	return fmt.Errorf("%w: %w", ErrNoScratch, err)
}

// cutIfDue ends the open segment between two revisions, if it is large or its interval is over.
func (r *Recorder) cutIfDue() {
	if r.open != nil && !r.partial && (r.cutDue || r.open.used >= maxSegment) && len(r.queue) < maxQueue {
		r.cut()
	}
}

// cut ends the open segment, without an incomplete revision, and queues it.
func (r *Recorder) cut() {
	if f := r.open; f != nil && f.writer.Revision() == r.end.Revision && (r.partial || !f.hasLeases) {
		r.discard()
	} else if f != nil {
		r.enqueue()
	}
}

func (r *Recorder) enqueue() {
	f, current, behind := r.open, r.current, r.isBehind()
	if behind {
		current = time.Time{}
	} else if current.IsZero() {
		current = r.end.Time
	}
	segment, end, err := f.writer.Close(current)
	if err := r.written(err); err != nil {
		r.disconnect(err)
		return
	}
	f.writer, f.segment, f.current, f.extends = nil, segment, r.current, !r.endedAt.IsZero() && segment.Exact.Equal(segment.From)
	r.queue, r.open, r.partial, r.cutDue, r.end, r.endedAt = append(r.queue, f), nil, false, false, end, end.Time
	if segment.Exact.After(segment.Until) {
		r.endedAt = time.Time{}
	}
	r.upload.send()
}

// reached notes that etcd had no further revision at a time.
func (r *Recorder) reached(at time.Time) {
	flushing := r.current.Before(r.flushFrom) && !at.Before(r.flushFrom)
	r.current = at
	switch {
	case r.open != nil:
	case len(r.queue) < maxQueue && (r.endedAt.IsZero() || at.Sub(r.endedAt) >= idleUpload):
		if err := r.reserve(0); err != nil {
			r.disconnect(err)
			return
		}
		r.enqueue()
	default:
		if at.After(r.end.Time) {
			r.end.Time = at
		}
		if n := len(r.queue); n > 0 {
			r.queue[n-1].current = at
		} else {
			r.confirmed = at
			r.confirm()
		}
	}
	if flushing {
		r.cutDue = r.open != nil
		r.cutIfDue()
		r.upload.send()
	}
}

// storeIdlePeriod queues an empty segment for the time since the last one, which only the status has listed so far.
// No segment may be open.
func (r *Recorder) storeIdlePeriod() {
	if r.endedAt.IsZero() || !r.end.Time.After(r.endedAt) {
		return
	}
	if err := r.reserve(0); err == nil {
		r.enqueue()
	}
}

// endChain makes the next watch begin at etcd's current revision. why is nil if no change is lost.
func (r *Recorder) endChain(why error) {
	r.cut()
	r.storeIdlePeriod()
	if r.end.Time.After(r.notBefore) {
		r.notBefore = r.end.Time
	}
	// The next chain gets a new base, and may be of a cluster with lower revisions.
	r.state.Access, r.accessChecked = snapshot.Access{}, changes.Position{}
	r.state.LeasesMissed, r.leasesLost, r.bases, r.continuesTail = 0, 0, changes.Bases{}, false
	r.end, r.endedAt, r.tailUsed, r.catchUpTo, r.current = changes.Position{}, time.Time{}, true, 0, time.Time{}
	if why != nil {
		r.state.Gaps++
		r.state.Gap, r.state.GapFound = why, r.now()
		r.changed.send()
	}
}
