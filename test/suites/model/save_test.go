package model

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"time"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/quorate/quorate/test/harness/etcdcluster"
)

// revisionBump is what the manual says that a saved file adds to the revision.
const revisionBump = 1_000_000_000

// save writes a target to a file, through Kubernetes or with only the store. file is empty after a refusal or a failure.
func (h *history) save(t *target, flags string) (file string, shown output) {
	file = filepath.Join(h.t.TempDir(), "etcd.db")
	flags = t.flags() + " " + flags
	isRecorded := h.checkRecorded(h.list()) == nil
	var err error
	if h.oneIn(2) {
		h.note("save %s", flags)
		shown, err = h.quorate("backup save %s %s --output-file %s", backupName, flags, file)
	} else {
		shown, err = h.saveOffline(t, flags, file)
	}
	switch {
	case err == nil && t.isImplicit() && h.isEmptySuccessor():
		h.fail(noEmptySuccessor, "the file was saved: %s%s", shown.stdout, shown.stderr)
	case err == nil:
		return file, shown
	case t.isImplicit() && h.isRefusedAsSuccessor(shown):
	case t.latest && !isRecorded && shown.says("no unbroken recording"):
		h.note("refused, because the newest state has no snapshot yet")
	default:
		h.fail(listedIsSaved, "%v", err)
	}
	return "", shown
}

// isRefusedAsSuccessor accepts that refusal only for a cluster that may lack the data of an earlier one.
func (h *history) isRefusedAsSuccessor(shown output) bool {
	e := h.timeline.current()
	isUnproven := e.etcd > 0 && e.first < revisionBump || e.isFromRawSnapshot
	isRefused := (isUnproven || e.mayLackEarlierData()) && shown.says(predecessorRefusal)
	if isRefused {
		h.note("refused, because the cluster lacks its predecessor's data")
	}
	return isRefused
}

func (h *history) saveOffline(t *target, flags, file string) (shown output, err error) {
	h.note("save %s with only the store", flags)
	run := func(context.Context) error {
		shown, err = h.quorateOffline(h.prefix, "backup save %s --output-file %s", flags, file)
		return err
	}
	if run(h.t.Context()) != nil && time.Since(t.time) < storeLag {
		h.write() // The next upload ends the lag, so that the history need not wait for it.
		err = h.eventually(settling, "the store to have the time", run)
	}
	return shown, err
}

// saveAndCompare starts a saved file as a cluster of its own.
func (h *history) saveAndCompare(choose func() *target) bool {
	h.list()
	t := choose()
	if t == nil {
		return false
	}
	seen := h.highestRevision()
	file, shown := h.save(t, "")
	if file == "" {
		return true
	}
	restored := h.newCluster()
	h.found(restored, []*etcdcluster.Member{restored.Member("restored")}, file)
	c := h.connectExternal(restored)
	h.checkSaved(t, c, h.readEpoch(c, 0, time.Now()), seen, shown)
	_ = c.Close() // Closing writes nothing.
	h.must(errors.Join(restored.Close(), os.RemoveAll(restored.Dir)))
	return true
}

// found starts a new cluster from a file, or empty. The user of the command has no etcdutl.
func (h *history) found(c *etcdcluster.Cluster, founders []*etcdcluster.Member, file string, flags ...string) {
	if h.command == nil || file == "" {
		h.must(c.Refound(h.t.Context(), founders, file, flags...))
		return
	}
	var peers []string
	for _, m := range founders {
		peers = append(peers, m.Name+"="+m.PeerURL)
	}
	h.note("write the data directories of %d members", len(founders))
	for _, m := range founders {
		h.must(os.RemoveAll(m.DataDir))
		h.must(errorOf(h.runCommand("backup save", nil,
			"--file", file, "--output-data-dir", m.DataDir, "--name", m.Name, "--initial-cluster", strings.Join(peers, ","))))
	}
	h.must(c.Form(h.t.Context(), founders, nil))
}

// highestRevision returns the last revision that clients have seen of any cluster that the store must have.
func (h *history) highestRevision() (highest int64) {
	for _, s := range h.ledger.snapshots {
		if s.isRetained() || s.epoch == h.timeline.current() {
			highest = max(highest, s.epoch.revision())
		}
	}
	return highest
}

// checkSaved compares a cluster that has started from a saved file with its target.
func (h *history) checkSaved(t *target, c *clientv3.Client, got *epoch, seen int64, shown output) {
	h.tally.restores++
	h.checkRestored(t, got, shown)
	if got.first <= seen {
		h.fail(revisionRises, "the revision went from %d to %d", seen, got.first)
	}
	h.check(revisionRises, settling, func() error {
		ctx, cancel := context.WithTimeout(h.t.Context(), settling)
		defer cancel()
		_, err := c.Get(ctx, "/", clientv3.WithRev(got.first-1))
		return require(errors.Is(err, rpctypes.ErrCompacted), "a read of revision %d has the error %v", got.first-1, err)
	})
}
