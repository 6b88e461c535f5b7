package model

import (
	"bytes"
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"
	"time"
)

func metadataOf(snapshot string) string { return strings.TrimSuffix(snapshot, ".age") + ".json" }

func isAccessNote(name string) bool { return strings.HasPrefix(name, "access-") }

// addForeign notes objects of the current prefix that the backup must leave alone from now on.
func (h *history) addForeign(names ...string) {
	files := h.files()
	for _, name := range names {
		if modified, exists := files[name]; exists && !h.isForeign(name) {
			h.foreign[h.pathOf(name)] = modified
		}
	}
}

func (h *history) isForeign(name string) bool { return !h.foreign[h.pathOf(name)].IsZero() }

func (h *history) checkForeign() {
	for path, modified := range h.foreign {
		if info, err := os.Stat(path); err != nil {
			h.fail(foreignStays, "%v", err)
		} else if !info.ModTime().Equal(modified) {
			h.fail(foreignStays, "%s was written again at %s", path, clock(info.ModTime()))
		}
	}
}

// newest is the target latest, for a backup that is known to have every write.
func (h *history) newest() *target {
	e := h.timeline.current()
	return &target{latest: true, moments: []moment{e.at(e.revision())}}
}

// writeAndStore leaves a new state in the store. If the backup records, that state is ahead of the snapshot.
func (h *history) writeAndStore() *target {
	h.awaitRecording()
	h.write()
	h.takeSnapshot()
	if h.settings.window > 0 {
		h.write()
		h.awaitRecording()
	}
	return h.newest()
}

// addNeighbour backs up a cluster with another name into the prefix. Its objects stay for the rest of the history.
func (h *history) addNeighbour() bool {
	t := h.writeAndStore()
	own := h.readOwner()
	h.source = own.Namespace + "/" + own.Cluster
	name := fmt.Sprint("neighbour-", h.step)
	neighbour := pick(h, owner{own.Namespace, name, name}, owner{name, own.Cluster, name})
	identity := pick(h, h.identity, h.newIdentity())
	h.note("back up %s/%s into the prefix (same identity: %t)", neighbour.Namespace, neighbour.Cluster, identity == h.identity)
	h.startGuest(neighbour, identity, "").stop()
	h.readAndCompare(ownIsChosen, t)
	h.takeSnapshot()
	return true
}

const concurrentWarning = "ran at the same time"

// runCopy is a drill in which a restored copy keeps the backup's name, keys and prefix. The user then cleans up as the manual says.
func (h *history) runCopy() bool {
	e := h.timeline.current()
	if e.access().closed { // The guest does not log in.
		return false
	}
	state := h.writeAndStore()
	file, _ := h.save(&target{revision: e.revision(), moments: state.moments}, "")
	if file == "" {
		return true
	}
	copied, others := h.readOwner(), maps.Clone(h.foreign)
	if h.external != nil || h.oneIn(2) { // Only a restore of Kubernetes keeps an Etcd's UID.
		copied.EtcdUID = fmt.Sprint("copy-", h.step)
	}
	h.note("a restored copy with the UID %s records into the prefix", copied.EtcdUID)
	h.copied.begin()
	g := h.startGuest(copied, h.identity, file)
	for len(g.snapshots) < h.settings.retention { // They would displace all of the original's.
		g.takeSnapshot()
	}
	h.write()
	h.takeSnapshot()
	h.checkCopyIsReported(g.snapshots)
	if h.isBrief || h.oneIn(3) { // The new manager finds that the copy has written last.
		g.takeSnapshot()
		g.write()
		h.withoutManager()
		h.takeSnapshot()
		h.checkCopyIsReported(g.snapshots)
	}

	g.takeSnapshot()
	g.write()
	for _, t := range []*target{h.newest(), {moments: h.newest().moments}} {
		switch shown := h.readAndCompare(ownIsChosen, t); {
		case shown.says(predecessorRefusal):
			if slices.ContainsFunc(g.snapshots, shown.says) {
				h.fail(ownIsChosen, "backup get %s offers the copy: %s", t.flags(), shown.stderr)
			}
		case h.isEmptySuccessor():
			h.fail(noEmptySuccessor, "backup get %s is not refused: %s", t.flags(), shown.stderr)
		case !shown.says(concurrentWarning):
			h.fail(copyIsReported, "backup get %s has no warning: %s", t.flags(), shown.stderr)
		}
	}
	g.stop()

	h.write()
	h.takeSnapshot()
	h.checkList()
	if h.isBrief || h.oneIn(2) {
		h.prune()
	}
	if out, err := h.quorateOffline(h.prefix, "backup get --latest %s", allKeys); err == nil || !out.says(concurrentWarning) {
		h.compareOutput(ownIsChosen, h.newest(), out, err)
	}
	h.checkForeign()
	h.deleteCopy(copied, g.snapshots[0])
	h.foreign = others
	return true
}

// checkCopyIsReported wants exactly these snapshots to be listed as concurrent.
func (h *history) checkCopyIsReported(want []string) {
	h.check(copyIsReported, settling, func() error {
		listed := h.list()
		var got []string
		for _, s := range slices.Backward(listed.OtherSnapshots) {
			if s.Concurrent {
				got = append(got, s.Name)
			}
		}
		isReported := listed.condition("ConcurrentHistory").Status == "True"
		return require(slices.Equal(got, want) && isReported == (len(want) > 0),
			"the concurrent snapshots are %v, want %v; ConcurrentHistory: %t", got, want, isReported)
	})
}

func (h *history) deleteCopy(copied owner, snapshot string) {
	h.note("delete the copy's history")
	h.must(errorOf(h.quorate("backup delete %s --snapshot %s --history --force --yes --confirm %s", backupName, snapshot, copied.Cluster)))
	h.copied.end()
	h.takeSnapshot()
	h.checkCopyIsReported(nil)
}

// archiveSnapshot keeps a snapshot's two objects outside the bucket, unless a scheduled snapshot has already displaced it.
func (h *history) archiveSnapshot(name string) {
	data, dataErr := os.ReadFile(h.pathOf(name))
	metadata, metadataErr := os.ReadFile(h.pathOf(metadataOf(name)))
	if dataErr == nil && metadataErr == nil {
		h.archive[name], h.archive[metadataOf(name)] = data, metadata
	}
}

// prunedSnapshots returns the ledger's indexes of the archived snapshots that the retention has deleted.
func (h *history) prunedSnapshots() (indexes []int) {
	listed, files := h.list().Snapshots, h.files()
	for i, s := range h.ledger.snapshots {
		if s.displaced && h.archive[s.Name] != nil && files[s.Name].IsZero() && !hasSnapshot(listed, s.Name) {
			indexes = append(indexes, i)
		}
	}
	return indexes
}

const week = 7 * 24 * time.Hour

// putBack copies a pruned snapshot from the archive into the bucket. The ledger then retains that snapshot.
func (h *history) putBack() bool {
	if len(h.prunedSnapshots()) == 0 {
		h.prune()
	}
	pruned := h.prunedSnapshots()
	if len(pruned) == 0 {
		return false
	}
	i := pick(h, pruned...)
	h.ledger.snapshots[i].isPutBack = true
	s, began := h.ledger.snapshots[i], time.Now().Truncate(time.Second)
	h.note("put snapshot %s back", s.Name)
	bucket := h.openStore(h.store.Endpoint)
	for _, name := range []string{s.Name, metadataOf(s.Name)} {
		h.must(errorOf(bucket.Put(h.t.Context(), name, bytes.NewReader(h.archive[name]))))
	}
	h.takeSnapshot()
	h.check(putBackStays, settling, func() error {
		isKept := func(listed snapshot) bool { return listed.Name == s.Name && listed.KeptUntil.Sub(began) >= week }
		return require(slices.ContainsFunc(h.list().Snapshots, isKept), "%s is not listed with a keptUntil in a week", s.Name)
	})
	h.readAndCompare(putBackStays, s.target())
	return true
}

// changePrefix moves the backup to an empty prefix, where its promises begin anew. Both prefixes then have the current state.
func (h *history) changePrefix() bool {
	if h.timeline.current().isOutdated { // The warning would outlast the move, and the refusals would not.
		return false
	}
	t := h.writeAndStore()
	old := h.prefix
	h.prefix = fmt.Sprint("moved-", h.step)
	h.note("move the backup to the prefix %s", h.prefix)
	h.applyBackup()
	for name, modified := range h.filesIn(old) {
		if path := h.pathIn(old, name); h.foreign[path].IsZero() && (strings.HasPrefix(name, "etcd-") || isSegment(name)) {
			h.foreign[path] = modified
		}
	}
	h.ledger, h.undo, h.recordedSince = ledger{}, nil, time.Now()
	h.replacedCondition = "" // The new prefix has no predecessor's data.
	h.awaitRecording()
	h.takeSnapshot()
	h.readAndCompare(moveLosesNothing, t)
	out, err := h.quorateOffline(old, "backup get --latest %s", allKeys)
	h.compareOutput(moveLosesNothing, t, out, err)
	return true
}
