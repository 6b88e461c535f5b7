package model

import (
	"context"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
	"time"
)

const confirmed = "--override --yes --follow --confirm " + etcdName

// predecessorRefusal is in the refusal of a state whose cluster has started empty, or with outdated data.
const predecessorRefusal = "the data of its predecessor"

// advisedTarget finds the target in the command that a paused operation prints.
var advisedTarget = regexp.MustCompile(`--snapshot etcd-\w+\.snapshot\.age( --revision \d+)?`)

func (h *history) restore(choose func() *target) bool {
	h.awaitReady()
	h.list()
	t := choose()
	if t == nil {
		return false
	}
	undo := pick(h, "--without-undo", "", "", "")
	old, began := h.timeline.current(), time.Now()
	isRecorded := h.checkRecorded(h.list()) == nil
	out, err := h.restoreTarget(t, undo)
	if err != nil {
		h.checkRefusal(t, isRecorded, out, err)
		return true
	}
	h.reconnect()
	h.addRestored(t, h.readEpoch(h.client, old.etcd, began), out)
	if undo == "" {
		h.undo = &target{snapshot: h.awaitSafetySnapshot(), moments: []moment{{old, old.revision(), period{began, began}}}}
	} else {
		h.spare(old)
	}
	return true
}

// restoreTarget follows the advice of a plan that is blocked, or an operation that is paused, because of authentication.
func (h *history) restoreTarget(t *target, flags string) (output, error) {
	const consent = " --allow-disabling-authentication"
	selection := t.flags()
	out, err := h.runRestore(selection + " " + flags)
	if err != nil && out.says("would disable authentication") && h.timeline.current().wasEverClosed() {
		h.note("paused, because the plan did not know of the authentication")
		_, advice, _ := strings.Cut(out.stderr, "would disable authentication")
		return h.runRestore(advisedTarget.FindString(advice) + " " + flags + consent)
	}
	if err != nil && out.says("Authentication may be disabled") {
		return h.runRestore(selection + " " + flags + consent)
	}
	return out, err
}

// addRestored checks the cluster that a restore has started, and makes that cluster the current one.
func (h *history) addRestored(t *target, restored *epoch, out output) {
	h.tally.restores++
	old := h.timeline.current()
	isEarlierState := slices.ContainsFunc(t.moments, func(m moment) bool {
		return m.etcd < old.etcd && maps.Equal(m.keys(), restored.initial)
	})
	if t.isImplicit() && !isEarlierState && h.isEmptySuccessor() {
		h.fail(noEmptySuccessor, "the restore has completed with %d keys of the new Etcd", len(restored.initial))
	}
	if old.access().closed && !restored.access().closed && !out.says("Authentication may be disabled") {
		h.fail(staysClosed, "authentication is off, and the plan has not said so")
	}
	restored.isOutdated = !slices.ContainsFunc(t.moments, func(m moment) bool { return !m.isOutdated })
	if t.isImplicit() && restored.isOutdated {
		h.fail(outdatedIsReported, "the restore has chosen the outdated data")
	}
	h.addSuccessor(restored, 0)
	h.checkRestored(t, restored, out)
	h.checkDeclaredUsers(h.client)
	h.sometimesCheckDefault()
}

// sometimesCheckDefault may let the next step come before the snapshot, if the recording needs that snapshot anyway.
func (h *history) sometimesCheckDefault() {
	if h.settings.window == 0 || !h.isBrief && h.oneIn(2) {
		h.checkDefault()
	}
}

// checkDefault waits for the snapshot that follows a restore, and wants a plan to choose it.
func (h *history) checkDefault() {
	e := h.timeline.current()
	h.check(defaultIsRestored, patience, func() error {
		listed := h.list().Snapshots
		if len(listed) == 0 || listed[0].epoch != e {
			return fmt.Errorf("none of the %d snapshots is of the new cluster", len(listed))
		}
		s := listed[0]
		if !s.Additional && h.settings.schedule != everyMinute {
			return fmt.Errorf("%s counts for the retention", s.Name)
		}
		out, err := h.quorate("restore etcd %s --plan --allow-disabling-authentication", etcdName)
		if e.isOutdated || h.isEmptySuccessor() {
			return require(err != nil && out.says(predecessorRefusal), "the plan is not refused: %s%s", out.stdout, out.stderr)
		}
		return require(out.says(s.Name), "the plan does not name %s: %s%s", s.Name, out.stdout, out.stderr)
	})
}

// addSuccessor continues the timeline after a restore or a quorum recovery, neither of which may repeat a revision
// of the Etcd with the number firstEtcd, or of a later one.
func (h *history) addSuccessor(restored *epoch, firstEtcd int) {
	old := h.timeline.current()
	h.note("the cluster has %d keys at revision %d, and the access %+v", len(restored.initial), restored.first, restored.access())
	h.must(require(restored.first > old.revision(), "the revision went from %d to %d", old.revision(), restored.first))
	for _, s := range h.ledger.snapshots {
		isKnown := s.isRetained() && s.epoch.etcd >= firstEtcd
		h.must(require(restored.first > s.Revision || !isKnown, "snapshot %s already has revision %d", s.Name, s.Revision))
	}
	h.timeline = append(h.timeline, restored)
}

// runRestore sometimes restarts the manager while the command runs.
func (h *history) runRestore(flags string) (out output, err error) {
	h.note("restore etcd %s", flags)
	done := make(chan struct{})
	go func() {
		defer close(done)
		out, err = h.quorate("restore etcd %s %s %s", etcdName, flags, confirmed)
	}()
	if h.oneIn(6) {
		select {
		case <-done:
		case <-time.After(time.Duration(h.random.IntN(10_000)) * time.Millisecond):
		}
		h.stopManager()
		h.startManager()
	}
	<-done
	return out, err
}

// checkRefusal accepts the refusals that the manual describes. Nothing that was listed may be refused.
func (h *history) checkRefusal(t *target, isRecorded bool, out output, err error) {
	isNewEtcd := slices.ContainsFunc(t.moments, func(m moment) bool { return m.etcd > 0 && m.startedEmpty })
	switch {
	case t.isImplicit() && slices.ContainsFunc(t.moments, moment.mayLackEarlierData) && out.says(predecessorRefusal):
		h.note("refused, because the Etcd lacks its predecessor's data")
	case t.latest && !isRecorded && (isNewEtcd || out.says("is safety snapshot") || out.says("no unbroken recording")):
		h.note("refused, because the newest state has no snapshot yet")
	case t.isImplicit() && !t.latest && len(h.list().Continuous.Ranges) > 0 && out.says("choose the state to restore"):
		h.note("refused, because changes were recorded after the newest snapshot")
	default:
		h.fail(listedIsRestored, "%v", err)
	}
}

// isEmptySuccessor reports whether the Etcd was never restored since it replaced one whose keys are in the backup.
func (h *history) isEmptySuccessor() bool {
	e := h.timeline.current()
	hasEarlierKeys := func(m moment) bool { return m.etcd < e.etcd && len(m.keys()) > 0 }
	return e.startedEmpty && e.revision()%revisionBump <= 1000 &&
		(slices.ContainsFunc(h.ledger.snapshots, func(s snapshot) bool { return s.isRetained() && hasEarlierKeys(s.moment()) }) ||
			slices.ContainsFunc(h.ledger.promised(0), func(s span) bool { return hasEarlierKeys(s.epoch.at(s.ToRevision)) }))
}

func (h *history) awaitSafetySnapshot() (name string) {
	operation := h.lastOperation().Metadata.Name
	h.await("the safety snapshot of "+operation, func(context.Context) error {
		for _, s := range h.list().Snapshots {
			if strings.HasSuffix(s.UndoOf, operation) {
				name = s.Name
				break
			}
		}
		return require(name != "", "it is not listed")
	})
	return name
}

// matching returns the moments of a target that have the given keys, and reports if there are none.
func (h *history) matching(p promise, t *target, got keys, want func(moment) keys) []moment {
	found := slices.DeleteFunc(slices.Clone(t.moments), func(m moment) bool { return !maps.Equal(got, want(m)) })
	if last := t.moments[len(t.moments)-1]; len(found) == 0 {
		h.fail(p, "%s, compared with revision %d: %s", t.flags(), last.revision, difference(got, want(last)))
	}
	return found
}

// checkRestored compares a new cluster with its target. shown is all that the user was shown about the restore.
func (h *history) checkRestored(t *target, got *epoch, shown output) {
	moments := h.matching(exactKeys, t, got.initial, moment.keys)
	if len(moments) == 0 {
		return
	}
	var possible []access
	for _, m := range moments {
		possible = append(possible, m.possibleAccess()...)
	}
	switch {
	case slices.ContainsFunc(possible, got.access().equal):
	case shown.says("users or authentication may differ") && slices.ContainsFunc(moments, func(m moment) bool { return h.mayHaveEarlierAccess(m, got.access()) }):
		h.note("the access is that of another moment, with a warning")
		h.tally.uncertain++
	default:
		h.fail(exactAccess, "got %+v, want one of %+v", got.access(), possible)
	}
	if !slices.ContainsFunc(moments, func(m moment) bool { return h.compareLifetimes(m.epoch, got, shown) == nil }) {
		h.fail(exactLifetimes, "%v", h.compareLifetimes(moments[0].epoch, got, shown))
	}
}

// mayHaveEarlierAccess reports whether the cluster has had an access since its last snapshot before a moment. No watch shows users.
func (h *history) mayHaveEarlierAccess(m moment, got access) bool {
	since := m.began
	if i := slices.IndexFunc(h.ledger.snapshots, func(s snapshot) bool { return s.epoch == m.epoch && s.moment().to.Before(m.from) }); i >= 0 {
		since = h.ledger.snapshots[i].Time
	}
	m.from = since
	return slices.ContainsFunc(m.possibleAccess(), got.equal)
}

// leaseReading is how long a working recording may take to store the lifetimes of new leases.
const leaseReading = 25 * time.Second

// compareLifetimes accepts another lifetime only if the store may lack the right one, it is the longest, and the user is warned.
func (h *history) compareLifetimes(want, got *epoch, shown output) error {
	var saved []int64
	for _, s := range h.ledger.snapshots {
		if s.epoch == want && s.isRetained() {
			saved = append(saved, leasesOf(s.moment().keys())...)
		}
	}
	for _, s := range h.ledger.promised(0) {
		if before := s.To.Add(-leaseReading); s.epoch == want && s.hasTime(before) {
			earlier, later := leasesOf(want.during(period{before, before})[0].keys()), leasesOf(want.at(s.ToRevision).keys())
			saved = append(saved, slices.DeleteFunc(earlier, func(id int64) bool { return !slices.Contains(later, id) })...)
		}
	}
	longest := slices.Max(slices.AppendSeq([]int64{3600}, maps.Values(got.lifetimes)))
	isWarned := shown.says("lifetime was not recorded") || shown.says("of the leases is unknown")
	for id, lifetime := range got.lifetimes {
		if lifetime == want.lifetimes[id] {
			continue
		}
		if lifetime < longest || !isWarned || slices.Contains(saved, id) {
			return fmt.Errorf("lease %x has %d s, want %d s (known to be in the store: %t)", id, lifetime, want.lifetimes[id], slices.Contains(saved, id))
		}
	}
	return nil
}

func (h *history) restoreKeys() bool {
	h.awaitReady()
	h.list()
	t := h.anyListed()
	if t == nil {
		return false
	}
	prefix, overwrite := pick(h, append(prefixes, "/")...), h.oneIn(2)
	flags := fmt.Sprintf("--prefix %s --overwrite=%t %s", prefix, overwrite, t.flags())
	h.note("restore keys %s", flags)
	e, began := h.timeline.current(), time.Now()
	if _, err := h.quorate("restore keys %s --backup %s %s %s", etcdName, backupName, flags, confirmed); err != nil {
		h.fail(listedIsRestored, "%v", err)
		return true
	}
	got, response := h.readKeys(h.client)
	h.matching(exactKeys, t, got, func(m moment) keys { return withRestoredKeys(e.keys(), m.keys(), prefix, overwrite) })
	// How the operation divides the keys into transactions is its own choice.
	for e.revision() < response.Header.Revision {
		written := keys{}
		for _, kv := range response.Kvs {
			if kv.ModRevision == e.revision()+1 {
				written[string(kv.Key)] = got[string(kv.Key)]
			}
		}
		e.changes = append(e.changes, change{period{began, time.Now()}, written})
	}
	return true
}

// withRestoredKeys leaves keys with a lease alone, on either side.
func withRestoredKeys(live, source keys, prefix string, overwrite bool) keys {
	for key, earlier := range source {
		current, exists := live[key]
		if strings.HasPrefix(key, prefix) && earlier.lease == 0 && (!exists || overwrite && current.lease == 0) {
			live[key] = earlier
		}
	}
	return live
}

// storeLag is how far a route that has only the store may be behind the list.
const storeLag = 5 * time.Minute

func (h *history) clone() bool {
	t := h.anyListed()
	if t != nil && t.snapshot == "" && h.timeline.current().etcd > 0 {
		t = h.withBase(t) // The store does not say which of the Etcds is meant.
	}
	if t == nil {
		return false
	}
	limit := 2 * time.Minute
	switch {
	case time.Since(t.time) > storeLag:
	case h.settings.window > 2*storeLag && !h.isBrief && h.oneIn(4):
		limit += storeLag
	default:
		h.write() // The next upload ends the lag, so that the history need not wait for it.
	}
	name := fmt.Sprint("copy-", h.step)
	h.note("create Etcd %s from %s", name, t.fields())
	h.applyEtcd(name, 1, h.restoreFrom(h.prefix, t))
	var isRefused bool
	err := h.eventually(limit, "the clone", func(context.Context) error {
		err := h.checkReady(name)
		isRefused = strings.Contains(fmt.Sprint(err), "would disable authentication") && t.moments[0].wasEverClosed()
		return require(err == nil || isRefused, "%w", err)
	})
	switch {
	case err != nil:
		h.fail(listedIsCloned, "%v", err)
	case isRefused:
		h.note("refused, because the source may have had authentication at the target")
	default:
		h.checkClone(name, t)
	}
	h.deleteEtcd(name)
	return true
}

func (h *history) checkClone(name string, t *target) {
	c := h.connect(name, name)
	defer func() { _ = c.Close() }()
	got := h.readEpoch(c, 0, time.Now())
	h.checkRestored(t, got, h.eventMessages(name))
	h.checkDeclaredUsers(c)
}
