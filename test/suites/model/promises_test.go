package model

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	corev1 "k8s.io/api/core/v1"
)

// promise is a sentence that is true after any history.
type promise string

const (
	staysListed        promise = "a listed time or revision stays listed until the window ends"
	listedIsRead       promise = "what was listed can be read"
	listedIsRestored   promise = "what was listed can be restored"
	listedIsCloned     promise = "what was listed can be cloned"
	exactKeys          promise = "a restore gives the keys and values of its target"
	exactAccess        promise = "a restore gives the access of its target"
	exactLifetimes     promise = "a restore gives each lease its lifetime"
	followsSpec        promise = "the declared users follow the current spec"
	staysClosed        promise = "no restore opens a cluster unless its plan says so"
	noEmptySuccessor   promise = "no restore prefers an empty Etcd to its predecessor"
	predecessorIsNamed promise = "the list names the data of an earlier Etcd"
	deletionIsFound    promise = "the history has each deletion inside the window"
	neededStays        promise = "no snapshot is pruned that the retention keeps"
	unneededGoes       promise = "nothing stays that neither the retention nor the window needs"
	noFalseAlarm       promise = "no alarm is false"
	noSilentGap        promise = "no gap is silent"
	listedIsSaved      promise = "what was listed can be saved"
	revisionRises      promise = "a saved file starts compacted, above every revision so far"
	replacedIsExact    promise = "each restore or wipe of an external cluster is reported, and nothing else"
	undoHasEveryWrite  promise = "a safety snapshot has every write that the old cluster acknowledged"
	newWritesStay      promise = "every write stays that is acknowledged once the restored cluster serves"
	memberIsReplaced   promise = "a member that loses its volume is replaced by a voter with every key"
	recoveryKeepsAll   promise = "a quorum recovery keeps all that the surviving member had"
	noStaleTime        promise = "no time is listed at which the watch was far behind"
	slowWatchHasNoGap  promise = "a slow watch loses no revision"
	defaultIsRestored  promise = "after a restore, the default is an additional snapshot, and not the rejected data"
	foreignStays       promise = "no object of another cluster or of a previous prefix is changed"
	ownIsChosen        promise = "no other cluster's data is chosen, or listed as the backup's own"
	copyIsReported     promise = "a restored copy in the prefix is reported, and nothing else"
	putBackStays       promise = "a snapshot that is put back is listed, and kept for a week"
	moveLosesNothing   promise = "after a change of the prefix, both prefixes have the last state"
	rebuildHasNewest   promise = "a rebuild has the newest data, or waits and names it"
	omissionIsNamed    promise = "a rebuild from a named snapshot says which changes it leaves out"
	outdatedIsReported promise = "outdated data, and no other, has a lasting warning and is restored only by name"
	stopLosesNothing   promise = "after SIGTERM, the store has every acknowledged write"
	diskIsSpared       promise = "the command leaves the last tenth of its disk free, creates no directory, and cleans up after a kill"
	metricsAreTrue     promise = "the command's metrics show a failure, and its end"
)

// settling is how long a status may take to show a change, including a new manager's election.
const settling = 45 * time.Second

// check gives a promise some time to hold, unless it is known to be broken.
func (h *history) check(p promise, limit time.Duration, holds func() error) {
	h.t.Helper()
	if h.broken[p] {
		return
	}
	if err := h.eventually(limit, "the promise", func(context.Context) error { return holds() }); err != nil {
		h.fail(p, "%v", err)
	}
}

func (h *history) checkPromises() {
	h.checkLiveState()
	// Waiting after every step would hide the faults of steps that follow each other closely.
	if h.oneIn(4) {
		h.awaitRecording()
	}
	h.checkList()
	h.checkContents()
	h.checkAlarms()
	h.checkForeign()
	if h.external != nil {
		h.check(replacedIsExact, settling, h.checkReplacements)
	} else {
		h.check(outdatedIsReported, 2*settling, h.checkOutdated) // The condition can take half a minute to follow the backup.
	}
}

// checkLiveState finds keys that vanish after a restore, and refused operations that have changed something.
func (h *history) checkLiveState() {
	e := h.timeline.current()
	got, response := h.readKeys(h.client)
	if !maps.Equal(got, e.keys()) || response.Header.Revision != e.revision() {
		h.must(fmt.Errorf("the cluster has changed by itself: revision %d, want %d; %s", response.Header.Revision, e.revision(), difference(got, e.keys())))
	}
	found := h.readAccess(h.client)
	h.must(require(found.equal(e.access()), "the access has changed by itself from %+v to %+v", e.access(), found))
}

// list reads the backup's status, and enters everything that it lists into the ledger.
func (h *history) list() status {
	b := h.backup()
	for i := range b.Status.Snapshots {
		s := &b.Status.Snapshots[i]
		h.must(require(!h.isForeign(s.Name), "%s: status.snapshots has %s", ownIsChosen, s.Name))
		s.Revision = max(s.Revision, 1) // That of an empty cluster is left out.
		s.epoch = h.timeline.find(s.Revision, s.Time)
		h.must(require(s.epoch != nil, "no cluster had revision %d of snapshot %s", s.Revision, s.Name))
		h.ledger.addSnapshot(*s)
	}
	for i := range slices.Backward(b.Status.Continuous.Ranges) {
		s := &b.Status.Continuous.Ranges[i]
		s.epoch = h.timeline.find(s.ToRevision, s.From)
		h.must(require(s.epoch != nil && s.FromRevision >= s.epoch.first, "no cluster had the range %v", s))
		h.ledger.addSpan(*s)
	}
	h.ledger.expire(h.settings, h.timeline.current().etcd, time.Now())
	return b.Status
}

func (h *history) checkList() {
	h.check(staysListed, settling, func() error {
		listed := h.list().Continuous.Ranges
		for _, s := range h.ledger.promised(0) {
			// The ranges of an earlier Etcd leave the list. checkContents still reads them.
			if err := covers(listed, s); err != nil && s.epoch.etcd == h.timeline.current().etcd {
				return err
			}
		}
		return nil
	})
	h.check(neededStays, settling, func() error {
		listed, files := h.list().Snapshots, h.files()
		for _, s := range h.ledger.snapshots {
			if s.isRetained() && !hasSnapshot(listed, s.Name) {
				return fmt.Errorf("%s is no longer listed", s.Name)
			}
		}
		for _, s := range listed {
			if files[s.Name].IsZero() && !s.InParts {
				return fmt.Errorf("%s is listed, and is not in the bucket", s.Name)
			}
		}
		return nil
	})
}

// checkContents reads one listed state. That resolves and replays a target, in a fraction of the time of a restore.
func (h *history) checkContents() {
	if t := h.anyListed(); t != nil {
		h.readAndCompare(exactKeys, t)
	}
}

const allKeys = "--prefix / -o json"

// readAndCompare breaks a promise unless the backup has the keys of a target.
func (h *history) readAndCompare(p promise, t *target) output {
	out, err := h.quorate("backup get %s %s %s", backupName, t.flags(), allKeys)
	h.compareOutput(p, t, out, err)
	return out
}

// compareOutput takes the result of quorate backup get.
func (h *history) compareOutput(p promise, t *target, out output, err error) {
	if t.isImplicit() && h.isRefusedAsSuccessor(out) {
		return
	}
	if err != nil {
		h.fail(listedIsRead, "%v", err)
		return
	}
	var records []struct{ Key, Value, Lease string }
	h.must(json.Unmarshal([]byte(out.stdout), &records))
	got := keys{}
	for _, r := range records {
		lease, err := strconv.ParseInt(cmp.Or(r.Lease, "0"), 16, 64)
		h.must(err)
		got[r.Key] = entry{r.Value, lease}
	}
	h.matching(p, t, got, moment.keys)
}

// checkRecorded returns an error unless the backup is healthy, and lists the cluster's current revision.
func (h *history) checkRecorded(s status) error {
	e, ranges := h.timeline.current(), s.Continuous.Ranges
	isListed := len(ranges) > 0 && ranges[0].epoch == e && ranges[0].ToRevision == e.revision()
	isListed = isListed || h.command != nil && h.hasSegments(e, e.revision(), e.revision())
	isHealthy := s.condition("Recording").Status == "True" && s.condition("Ready").Status == "True" && s.condition("RestoreReady").Status != "False"
	return require(isListed && isHealthy, "at revision %d, the backup lists %v. Recording: %s Ready: %s", e.revision(), ranges, s.condition("Recording").Message, s.condition("Ready").Message)
}

// putOff is in the message of a recording whose snapshot has to wait.
const putOff = "That waits until"

// awaitRecording waits until the backup has caught up. If its snapshot is put off, the user takes one, as the status advises.
func (h *history) awaitRecording() {
	if h.settings.window == 0 {
		return
	}
	h.check(noFalseAlarm, patience, func() error {
		s := h.list()
		if strings.Contains(s.condition("Recording").Message, putOff) {
			h.takeSnapshot()
		}
		return h.checkRecorded(s)
	})
	h.overtaken.end()
	if h.timeline.current().revision() != h.eventlessAt {
		h.eventless.end()
	}
	h.disturbed.end()
	h.check(noSilentGap, settling, h.checkGapsAreReported)
}

func (h *history) checkGapsAreReported() error {
	ranges := h.list().Continuous.Ranges
	for i := 1; i < len(ranges); i++ {
		before, after := ranges[i], ranges[i-1]
		isGap := before.epoch == after.epoch && before.ToRevision+1 < after.FromRevision && before.To.After(h.recordedSince)
		isGap = isGap && (h.command == nil || !h.hasSegments(before.epoch, before.ToRevision, after.FromRevision))
		reportsIt := func(e corev1.Event) bool { return e.Reason == "RecordingGap" && !lastSeen(e).Before(before.To) }
		if isGap && !slices.ContainsFunc(h.events(backupName), reportsIt) {
			return fmt.Errorf("no event reports the gap between %v and %v", before, after)
		}
	}
	return nil
}

func (h *history) checkAlarms() {
	for _, e := range h.events(backupName) {
		var isTrue bool
		switch e.Reason {
		case "ChangesDamaged", "SnapshotsUnproved", "SnapshotsVanished", "MarkerUnproved": // No history damages the backup.
		case "ClusterReplaced":
			isTrue = h.external != nil && h.timeline.current().etcd > 0
		case "ConcurrentHistory":
			isTrue = h.copied.covers(lastSeen(e))
		case "RecordingGap":
			isUnchecked := h.eventless.covers(lastSeen(e)) && strings.Contains(e.Message, "has no recorded event")
			isTrue = isUnchecked || h.overtaken.covers(lastSeen(e))
		default:
			// Histories need additional snapshots so often that Quorate puts them off, and says so.
			isPutOff := strings.Contains(e.Message, putOff)
			isTrue = e.Type == corev1.EventTypeNormal || isPutOff || h.disturbed.covers(lastSeen(e))
		}
		if !isTrue {
			h.fail(noFalseAlarm, "%s at %s: %s", e.Reason, clock(lastSeen(e)), e.Message)
		}
	}
}

func lastSeen(e corev1.Event) time.Time {
	if e.Series != nil {
		return e.Series.LastObservedTime.Time
	}
	return cmp.Or(e.LastTimestamp.Time, e.EventTime.Time)
}

// checkPruned looks for leftovers after a snapshot, which is followed by a pruning.
func (h *history) checkPruned(since time.Time) {
	if h.settings.window == 0 {
		return
	}
	etcd, cutoff := h.timeline.current().etcd, since.Add(-h.settings.window-2*h.settings.interval)
	if at := h.ledger.oldestPutBack(); !at.IsZero() && at.Before(cutoff) {
		cutoff = at
	}
	created := h.timeline[slices.IndexFunc(h.timeline, func(e *epoch) bool { return e.etcd == etcd })].began
	h.check(unneededGoes, patience, func() error {
		listed := h.list()
		// The window needs the newest snapshot before it, and the changes since that snapshot.
		var base time.Time
		ordinary := 0
		for _, s := range listed.Snapshots {
			if s.isOrdinary() {
				ordinary++
			}
			isKept := s.epoch.etcd != etcd || s.UndoOf != "" || s.isOrdinary() && ordinary <= h.settings.retention
			isProtected := h.isSpared(s.epoch) || h.showsOverlap(s, listed.Snapshots)
			precedesEmptying := h.external != nil && len(s.moment().keys()) > 10*len(listed.Snapshots[0].moment().keys())
			if !isKept && !isProtected && !precedesEmptying && !base.IsZero() {
				return fmt.Errorf("%s is still listed, although the window begins after %s", s.Name, clock(cutoff))
			}
			if base.IsZero() && s.Time.Before(cutoff) && !s.InParts {
				base = s.Time
			}
		}
		var expired []string
		for name, modified := range h.files() {
			if h.isForeign(name) {
				continue
			}
			isUnlisted := strings.HasSuffix(name, ".snapshot.age") && !hasSnapshot(slices.Concat(listed.Snapshots, listed.OtherSnapshots), name)
			if isUnlisted && modified.Before(cutoff) && !h.disturbed.covers(modified) {
				return fmt.Errorf("%s is in the bucket, and is not listed", name)
			}
			isOld := isSegment(name) && modified.After(created) && modified.Before(base)
			if isOld && !h.isSpared(h.timeline.find(h.lastRevisionOf(name), modified)) {
				expired = append(expired, name)
			}
		}
		// One earlier segment shows when an idle period began.
		return require(len(expired) <= 1, "%d segments are older than the window's snapshot of %s", len(expired), clock(base))
	})
}

// searchHistory wants each deletion of the current Etcd that a listed range has, and none that did not happen.
func (h *history) searchHistory() bool {
	type deletion struct {
		Revision int64
		Key      string
	}
	isPromised, spans := map[deletion]bool{}, h.ledger.promised(margin)
	for _, e := range h.timeline {
		for i, c := range e.changes {
			revision := e.first + int64(i) + 1
			isListed := slices.ContainsFunc(spans, func(s span) bool { return s.epoch == e && s.hasRevision(revision-1) && s.hasRevision(revision) })
			for key, written := range c.written {
				if written == (entry{}) {
					isPromised[deletion{revision, key}] = isListed && e.etcd == h.timeline.current().etcd
				}
			}
		}
	}
	if !slices.Contains(slices.Collect(maps.Values(isPromised)), true) {
		return false
	}
	h.note("search the history for deletions")
	out, err := h.quorate("backup history %s --deleted -o json", backupName)
	if h.isRefusedAsSuccessor(out) {
		return true
	}
	if err != nil {
		h.fail(deletionIsFound, "%v", err)
		return true
	}
	var found []deletion
	h.must(json.Unmarshal([]byte(out.stdout), &found))
	for _, d := range found {
		if _, happened := isPromised[d]; !happened {
			h.fail(deletionIsFound, "%+v did not happen", d)
		}
	}
	for d, promised := range isPromised {
		if promised && !slices.Contains(found, d) {
			h.fail(deletionIsFound, "%+v is not among the %d deletions; the newest snapshot has revision %d", d, len(found), h.ledger.snapshots[0].Revision)
		}
	}
	return true
}

func (h *history) checkDeclaredUsers(c *clientv3.Client) {
	if h.security != declared {
		return
	}
	h.check(followsSpec, settling, func() error {
		ctx, cancel := context.WithTimeout(h.t.Context(), settling)
		defer cancel()
		if _, err := c.Authenticate(ctx, "root", h.rootPassword()); err != nil {
			return fmt.Errorf("log in with the current root password: %w", err)
		}
		list, err := c.RoleList(ctx)
		if err != nil {
			return err
		}
		var granted []string
		for _, name := range slices.DeleteFunc(list.Roles, func(name string) bool { return !strings.Contains(name, declaredUser) }) {
			role, err := c.RoleGet(ctx, name)
			if err != nil {
				return err
			}
			for _, permission := range role.Perm {
				granted = append(granted, string(permission.Key))
			}
		}
		return require(slices.Equal(granted, []string{h.declaredPrefix()}), "the user can access %q, want %s", granted, h.declaredPrefix())
	})
}
