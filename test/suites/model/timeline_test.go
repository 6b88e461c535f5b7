package model

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"
)

// arrival is how long a change may take to reach the manager, whose clock gives the change its time.
const arrival = 3 * time.Second

// entry is the value of a key. The zero entry stands for a deletion.
type entry struct {
	value string
	lease int64
}

type keys map[string]entry

// difference describes how two sets of keys differ.
func difference(got, want keys) string {
	all := maps.Clone(want)
	maps.Copy(all, got)
	var wrong []string
	for _, key := range slices.Sorted(maps.Keys(all)) {
		if got[key] != want[key] {
			wrong = append(wrong, fmt.Sprintf("%s is %+v, want %+v", key, got[key], want[key]))
		}
	}
	return fmt.Sprintf("%d keys, want %d; %d differ: %s", len(got), len(want), len(wrong), strings.Join(wrong[:min(len(wrong), 3)], "; "))
}

// access is who can use a cluster, apart from the users that the spec declares.
type access struct {
	closed bool
	// users has the roles of each user, separated by commas.
	users map[string]string
}

func (a access) equal(b access) bool { return a.closed == b.closed && maps.Equal(a.users, b.users) }

// period is a closed interval of time. For a change, it lasts from the request to the response.
type period struct{ from, to time.Time }

type change struct {
	period
	written keys
}

type accessChange struct {
	period
	access
}

// epoch is the life of one cluster, from the creation of an Etcd or a restore to the next one.
type epoch struct {
	// etcd counts the recreations of the Etcd, or the restores and wipes of an external cluster, before this epoch.
	etcd int
	// began is a time at which the cluster did not exist yet.
	began time.Time
	// initial is the data at the revision first. Each change raises the revision by one.
	first   int64
	initial keys
	changes []change
	// accesses begins with the access that the cluster started with.
	accesses []accessChange
	// lifetimes has the seconds that each lease was granted for.
	lifetimes map[int64]int64
	// startedEmpty outlasts a quorum recovery, which brings no data.
	startedEmpty bool
	// isEmptyOnPurpose is set if the user has confirmed the empty start. Only the low revision then shows it.
	isEmptyOnPurpose bool
	// isOutdated is set if the data comes from a rebuild that has missed newer data in the backup.
	isOutdated bool
	// isFromRawSnapshot is needed because such a snapshot keeps its revision, which an earlier restore may have raised.
	isFromRawSnapshot bool
}

// mayLackEarlierData reports whether Quorate may refuse to choose this cluster's state without a snapshot's name.
func (e *epoch) mayLackEarlierData() bool { return e.etcd > 0 && e.startedEmpty || e.isOutdated }

func (e *epoch) revision() int64 { return e.first + int64(len(e.changes)) }

func (e *epoch) access() access { return e.accesses[len(e.accesses)-1].access }

func (e *epoch) keys() keys { return e.at(e.revision()).keys() }

func (e *epoch) wasEverClosed() bool {
	return slices.ContainsFunc(e.accesses, func(c accessChange) bool { return c.closed })
}

// moment is a state of a cluster, and when the cluster may have had it.
type moment struct {
	*epoch
	revision int64
	period
}

// at returns the moment of a revision, which lasts until the next revision.
func (e *epoch) at(revision int64) moment {
	m := moment{e, revision, period{e.began, time.Now()}}
	if revision > e.first {
		m.from = e.changes[revision-e.first-1].from
	}
	if revision < e.revision() {
		m.to = e.changes[revision-e.first].to
	}
	return m
}

// during returns the moments that overlap a period, narrowed to that period.
func (e *epoch) during(p period) (moments []moment) {
	for revision := e.first; revision <= e.revision(); revision++ {
		if m := e.at(revision); !m.from.After(p.to) && !m.to.Before(p.from) {
			m.period = p
			moments = append(moments, m)
		}
	}
	return moments
}

func (m moment) keys() keys {
	all := maps.Clone(m.initial)
	for _, c := range m.changes[:m.revision-m.first] {
		maps.Copy(all, c.written)
	}
	maps.DeleteFunc(all, func(_ string, e entry) bool { return e == entry{} })
	return all
}

// possibleAccess returns each access that the cluster had during the moment. A change of access makes no revision.
func (m moment) possibleAccess() (all []access) {
	for i, a := range m.accesses {
		wasReplaced := i+1 < len(m.accesses) && m.accesses[i+1].to.Before(m.from)
		if !a.from.After(m.to) && !wasReplaced {
			all = append(all, a.access)
		}
	}
	return all
}

// timeline has every epoch of a history, oldest first.
type timeline []*epoch

func (t timeline) current() *epoch { return t[len(t)-1] }

// find returns the epoch that had a revision by a time, or nil. The time tells recreated Etcds apart, whose revisions repeat.
func (t timeline) find(revision int64, by time.Time) *epoch {
	for _, e := range slices.Backward(t) {
		if !e.began.Truncate(time.Second).After(by) && e.first <= revision && revision <= e.revision() {
			return e
		}
	}
	return nil
}

// since returns a moment and all later ones.
func (t timeline) since(m moment) (moments []moment) {
	for _, e := range t[slices.Index(t, m.epoch):] {
		for _, later := range e.during(period{m.from, time.Now()}) {
			if e != m.epoch || later.revision >= m.revision {
				moments = append(moments, later)
			}
		}
	}
	return moments
}
