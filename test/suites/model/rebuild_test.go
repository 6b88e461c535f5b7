package model

import (
	"context"
	"fmt"
	"time"
)

// restoreFrom returns that field for applyEtcd.
func (h *history) restoreFrom(prefix string, t *target) string {
	fields := h.storeFields(prefix) + ", " + t.fields()
	if h.source != "" {
		fields += ", sourceEtcd: " + h.source
	}
	return ", restoreFrom: {" + fields + "}"
}

// loseEtcd deletes the Etcd and its PVCs, and applies a manifest with restoreFrom. It returns a time between the two.
func (h *history) loseEtcd(prefix string, t *target) (began time.Time) {
	h.note("delete the Etcd and its PVCs, and apply a manifest with %s from the prefix %q", t.fields(), prefix)
	h.disturbed.begin()
	h.deleteEtcd(etcdName)
	began = time.Now()
	h.applyEtcd(etcdName, h.replicas, h.restoreFrom(prefix, t))
	return began
}

// addRebuilt waits for the new Etcd, and breaks a promise unless that Etcd has the keys of a target.
func (h *history) addRebuilt(p promise, t *target, began time.Time) {
	h.awaitReady()
	h.reconnect()
	rebuilt := h.readEpoch(h.client, h.timeline.current().etcd+1, began)
	h.tally.restores++
	h.addSuccessor(rebuilt, 0)
	if len(h.matching(p, t, rebuilt.initial, moment.keys)) > 0 {
		h.checkRestored(t, rebuilt, output{})
	}
	h.checkDeclaredUsers(h.client)
}

// awaitRebuiltBackup waits for the new Etcd's first snapshot.
func (h *history) awaitRebuiltBackup() {
	h.checkDefault()
	// The manager may have taken and pruned the predecessor's snapshots since the last listing.
	h.ledger.expire(h.settings, h.timeline.current().etcd-1, time.Now())
}

func (h *history) rebuildFrom(p promise, prefix string, t *target) {
	h.addRebuilt(p, t, h.loseEtcd(prefix, t))
	h.awaitRebuiltBackup()
}

// rebuild uses the manifest that the manual advises, which must have no effect on the running Etcd.
func (h *history) rebuild() bool {
	if h.timeline.current().mayLackEarlierData() {
		return false
	}
	h.awaitReady()
	h.applyEtcd(etcdName, h.replicas, h.restoreFrom(h.prefix, h.newest()))
	h.awaitReady()
	h.checkLiveState()
	h.rebuildFrom(rebuildHasNewest, h.prefix, h.writeAndStore())
	return true
}

// rebuildFromSnapshot names a snapshot that recorded changes follow.
func (h *history) rebuildFromSnapshot() bool {
	old := h.timeline.current()
	if old.mayLackEarlierData() || h.settings.window == 0 || h.settings.schedule == everyMinute {
		return false
	}
	h.awaitRecording()
	h.write()
	h.takeSnapshot()
	s := h.ledger.newestOrdinary()
	h.write()
	h.awaitRecording()
	h.rebuildFrom(exactKeys, h.prefix, s.target())
	h.check(omissionIsNamed, settling, func() error {
		want := fmt.Sprintf("after revision %d, although the store has data up to revision %d ", s.Revision, old.revision())
		return require(h.eventMessages(etcdName).says(want), "no event says %q", want)
	})
	return true
}

// rebuildAfterMove uses a manifest that still names the backup's previous prefix.
func (h *history) rebuildAfterMove() bool {
	if h.timeline.current().mayLackEarlierData() {
		return false
	}
	previous := h.prefix
	h.changePrefix()
	if h.isBrief || h.oneIn(2) { // The manifest is right for now. The newer data is then of an Etcd that the previous prefix lacks.
		h.rebuildFrom(rebuildHasNewest, previous, h.newest())
	}
	t := h.writeAndStore()
	began := h.loseEtcd(previous, t)
	h.await("the promise that "+string(rebuildHasNewest), func(context.Context) error {
		err := h.checkReady(etcdName)
		h.must(require(err != nil, "%s: the Etcd has started from the previous prefix", rebuildHasNewest))
		want := fmt.Sprintf("EtcdBackup %s has data up to revision %d ", backupName, t.moments[0].revision)
		return require(output{stdout: err.Error()}.says(want), "the status does not say %q: %w", want, err)
	})
	h.note("the Etcd waits; correct the manifest")
	h.applyEtcd(etcdName, h.replicas, h.restoreFrom(h.prefix, t))
	h.addRebuilt(rebuildHasNewest, t, began)
	h.awaitRebuiltBackup()
	return true
}

// rebuildBeforeBackup applies the backup only after the Etcd has started from the previous prefix.
// The history goes on with the outdated data.
func (h *history) rebuildBeforeBackup() bool {
	if h.timeline.current().mayLackEarlierData() {
		return false
	}
	previous := h.prefix
	h.changePrefix()
	outdated := h.newest()
	h.writeAndStore()
	h.deleteBackup()
	h.addRebuilt(exactKeys, outdated, h.loseEtcd(previous, outdated))
	h.timeline.current().isOutdated = true
	h.recordedSince = time.Now()
	h.applyBackup()
	h.awaitRebuiltBackup()
	if out, err := h.quorate("restore etcd %s --latest --plan", etcdName); err == nil || !out.says(predecessorRefusal) {
		h.fail(outdatedIsReported, "the latest state is not refused: %s%s", out.stdout, out.stderr)
	}
	return true
}

func (h *history) checkOutdated() error {
	c, want := h.etcd(etcdName).Status.condition("DataOutdated"), h.timeline.current().isOutdated
	return require((c.Status == "True") == want, "DataOutdated is %q, want %t: %s", c.Status, want, c.Message)
}
