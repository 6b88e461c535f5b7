package model

import (
	"fmt"
	"slices"
	"time"
)

// margin keeps the targets away from the end of the window, which moves while a command runs.
const margin = time.Minute

// target is what a user asks for, with the states that would be a right answer. A nil target means that nothing of its kind is listed.
type target struct {
	time     time.Time
	revision int64
	latest   bool
	// hasNoFlag leaves out --latest, for a command whose default that is.
	hasNoFlag bool
	// snapshot is the target itself, or the base of a time or a revision.
	snapshot string

	moments []moment
}

// isImplicit reports whether the user leaves the choice to Quorate.
func (t *target) isImplicit() bool { return t.time.IsZero() && t.revision == 0 && t.snapshot == "" }

// flags returns the target for a command.
func (t *target) flags() (flags string) {
	switch {
	case t.hasNoFlag:
	case t.latest:
		flags = "--latest"
	case t.revision != 0:
		flags = fmt.Sprintf("--revision %d", t.revision)
	case !t.time.IsZero():
		flags = "--time " + t.time.UTC().Format(time.RFC3339)
	}
	if t.snapshot != "" {
		flags += " --snapshot " + t.snapshot
	}
	return flags
}

// fields returns the target or the snapshot for restoreFrom.
func (t *target) fields() string {
	base := ""
	if t.snapshot != "" {
		base = ", baseSnapshot: " + t.snapshot
	}
	switch {
	case t.latest:
		return "target: {latest: true}"
	case t.revision != 0:
		return fmt.Sprintf("target: {revision: %d%s}", t.revision, base)
	case !t.time.IsZero():
		return fmt.Sprintf("target: {time: %q%s}", t.time.UTC().Format(time.RFC3339), base)
	}
	return "snapshot: " + t.snapshot
}

// between favours the ends of a range, where most faults are.
func (h *history) between(first, last int64) int64 {
	return pick(h, first, last, first+h.random.Int64N(last-first+1))
}

func (h *history) anyListed() *target {
	return pick(h, h.listedTime, h.listedTime, h.listedRevision, h.listedSnapshot)()
}

func (h *history) listedTime() *target {
	spans := h.ledger.promised(margin)
	if len(spans) == 0 {
		return nil
	}
	s := pick(h, append(spans, spans[len(spans)-1])...)
	at := time.Unix(h.between(s.From.Unix(), s.To.Unix()), 0)
	return h.withBaseIfEarlier(timeTarget(s.epoch, at))
}

func timeTarget(e *epoch, at time.Time) *target {
	return &target{time: at, moments: e.during(period{at.Add(-arrival), at})}
}

func (h *history) listedRevision() *target {
	spans := h.ledger.promised(margin)
	if len(spans) == 0 {
		return nil
	}
	s := pick(h, append(spans, spans[len(spans)-1])...)
	revision := h.between(s.FromRevision, s.ToRevision)
	return h.withBaseIfEarlier(&target{revision: revision, moments: []moment{s.epoch.at(revision)}})
}

// withBaseIfEarlier names a base for the data of an earlier Etcd, as the manual asks.
func (h *history) withBaseIfEarlier(t *target) *target {
	if t.moments[0].etcd == h.timeline.current().etcd {
		return t
	}
	return h.withBase(t)
}

// withBase names the newest snapshot before a time or a revision. It returns nil if their order is not certain.
func (h *history) withBase(t *target) *target {
	first, last := t.moments[0], t.moments[len(t.moments)-1]
	listed := h.listBases()
	i := slices.IndexFunc(listed, func(s snapshot) bool {
		return s.epoch == last.epoch && s.Revision <= last.revision && !s.Time.After(last.to)
	})
	if i < 0 || listed[i].Revision > first.revision || h.mayBeDisplacedSoon(listed[i]) {
		return nil
	}
	t.snapshot = listed[i].Name
	return t
}

// listBases returns the snapshots and the first parts that begin a range, newest first. A merge may delete other first parts at any time.
func (h *history) listBases() []snapshot {
	listed := h.list()
	bases := listed.Snapshots
	for _, s := range listed.OtherSnapshots {
		s.Revision = max(s.Revision, 1)
		s.epoch = h.timeline.find(s.Revision, s.Time)
		beginsAtIt := func(r span) bool { return r.epoch == s.epoch && r.FromRevision == s.Revision && !r.From.Before(s.Time) }
		if s.FirstPart && slices.ContainsFunc(h.ledger.spans, beginsAtIt) {
			bases = append(bases, s)
		}
	}
	slices.SortFunc(bases, func(a, b snapshot) int { return b.Time.Compare(a.Time) })
	return bases
}

func (h *history) mayBeDisplacedSoon(s snapshot) bool {
	isRetained := slices.ContainsFunc(h.ledger.snapshots, func(known snapshot) bool { return known.Name == s.Name && known.isRetained() })
	return s.isOrdinary() && s.epoch.etcd == h.timeline.current().etcd && (h.settings.schedule == everyMinute || !isRetained)
}

func (h *history) listedSnapshot() *target {
	retained := slices.DeleteFunc(slices.Clone(h.ledger.snapshots), func(s snapshot) bool {
		return !s.isRetained() || h.mayBeDisplacedSoon(s)
	})
	if len(retained) == 0 {
		return nil
	}
	s := pick(h, retained...)
	return s.target()
}

// latest may be any state from the newest listed one on, because the store can be ahead of the list.
func (h *history) latest() *target {
	if h.oneIn(2) {
		h.awaitRecording()
	}
	newest := h.ledger.snapshots[0].moment()
	for _, s := range h.ledger.promised(0) {
		if s.To.Add(-arrival).After(newest.from) || s.epoch == newest.epoch && s.ToRevision > newest.revision {
			newest = moment{s.epoch, s.ToRevision, period{s.To.Add(-arrival), s.To}}
		}
	}
	return &target{latest: true, moments: h.timeline.since(newest)}
}

// defaultState is what a command that reads or saves takes without a flag.
func (h *history) defaultState() *target {
	if h.settings.window == 0 && len(h.list().Continuous.Ranges) == 0 {
		return h.defaultSnapshot()
	}
	t := h.latest()
	t.hasNoFlag = true
	return t
}

// defaultSnapshot is the newest one that is no safety snapshot. Another one may be listed before the command runs.
func (h *history) defaultSnapshot() *target {
	listed := h.list()
	unlisted := period{time.Now().Add(-arrival), time.Now()}
	if c := listed.condition("Reconciling"); c.Reason == "TakingSnapshot" && c.LastTransitionTime.Time.Before(unlisted.from) {
		unlisted.from = c.LastTransitionTime.Time
	}
	for _, s := range listed.Snapshots {
		if s.UndoOf == "" {
			return &target{moments: append(h.timeline.current().during(unlisted), s.moment())}
		}
	}
	return nil
}
