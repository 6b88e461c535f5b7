package model

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"strings"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/quorate/quorate/test/harness/etcdcluster"
)

const (
	externalUser     = "backup"
	externalPassword = "correct-horse"
)

// newCluster returns a cluster outside Kubernetes, without members.
func (h *history) newCluster() *etcdcluster.Cluster {
	releases, err := etcdcluster.Releases(h.t.Context(), h.version[:strings.LastIndex(h.version, ".")], os.Stderr)
	h.must(err)
	o := etcdcluster.Options{Dir: h.t.TempDir(), Release: releases[0], Token: "model", Flags: append([]string{"--bcrypt-cost=4"}, h.etcdFlags...)}
	if h.security == byPassword {
		o.User, o.Password = externalUser, externalPassword
	}
	c, err := etcdcluster.New(o)
	h.must(err)
	h.t.Cleanup(func() {
		if err := c.Close(); err != nil {
			h.t.Error(err)
		}
	})
	return c
}

func (h *history) connectExternal(c *etcdcluster.Cluster) *clientv3.Client {
	// The context bounds the login, and has to outlast it.
	ctx, cancel := context.WithCancel(h.t.Context())
	defer time.AfterFunc(patience, cancel).Stop()
	client, err := c.Client(ctx)
	h.must(err)
	return client
}

func clientURLs(members []*etcdcluster.Member) (urls []string) {
	for _, m := range members {
		urls = append(urls, m.ClientURL)
	}
	return urls
}

func (h *history) applyPassword(password string) {
	h.applySecret("login", fmt.Sprintf("username: %s, password: %s", externalUser, password))
}

func (h *history) createExternal() {
	h.external = h.newCluster()
	h.external.DialOptions = h.ownCalls.dialOptions()
	var founders []*etcdcluster.Member
	for i := range h.replicas {
		founders = append(founders, h.external.Member(fmt.Sprint("founder-", i)))
	}
	h.startExternal(founders, "")
	if h.security == byPassword {
		if h.command == nil {
			h.applyPassword(externalPassword)
		}
		h.addAdministrators()
		h.toggleAuthentication()
	}
}

func (h *history) startExternal(founders []*etcdcluster.Member, file string, flags ...string) {
	began := time.Now()
	h.found(h.external, founders, file, flags...)
	h.reconnect()
	e := h.readEpoch(h.client, len(h.timeline), began)
	h.timeline = append(h.timeline, e)
	h.noteEventless()
	h.note("the cluster has %d keys at revision %d, and the access %+v", len(e.initial), e.first, e.access())
}

// refound replaces the data with that of a file, or with nothing. The addresses stay the same, and with etcdutl the cluster ID.
func (h *history) refound(file string, flags ...string) {
	_, before := h.readKeys(h.client)
	founders := h.external.Running()
	h.disturbed.begin()
	h.overtaken.begin()
	h.must(h.external.Close())
	h.watchListFor(time.Second) // Only the time tells the list's equal revisions apart, and it is in whole seconds.
	h.startExternal(founders, file, flags...)
	_, after := h.readKeys(h.client)
	h.must(require(h.command != nil || before.Header.ClusterId == after.Header.ClusterId, "the cluster ID has changed"))
}

func (h *history) killExternalLeader() {
	leader, err := h.external.Leader(h.t.Context())
	h.must(err)
	h.note("the leader %s is killed", leader.Name)
	h.must(leader.Kill())
	h.must(leader.Restart())
	h.must(h.external.Healthy(h.t.Context()))
	h.reconnect()
}

func (h *history) restoreSaved() bool {
	if h.command != nil && h.timeline.current().first == 1 { // A later wipe brings this cluster ID back.
		h.holdElections()
		h.takeSnapshot()
	}
	h.list()
	t := h.anyListed()
	if t == nil {
		return false
	}
	if file, shown := h.save(t, ""); file != "" {
		seen := h.highestRevision()
		h.note("restore that file in place")
		h.replace(true, func() {
			h.refound(file)
			h.checkSaved(t, h.client, h.timeline.current(), seen, shown)
		})
	}
	return true
}

// restoreRaw is a restore from somebody's own backup, after which the revisions can repeat with other data.
func (h *history) restoreRaw() bool {
	if h.listedSnapshot() == nil {
		h.takeSnapshot()
	}
	t := h.listedSnapshot()
	if t == nil {
		return false
	}
	h.restoreRawSnapshot(t, true)
	return true
}

func (h *history) restoreRawSnapshot(t *target, mayBump bool) {
	file, shown := h.save(t, "--raw")
	if file == "" {
		return
	}
	mayCompact := h.leaveTrace()
	var flags []string
	want := t.moments[0].revision
	if mayBump && mayCompact && want > 1 && h.oneIn(2) {
		flags = []string{"--bump-revision=2000", "--mark-compacted"}
	}
	h.note("restore that file in place, with the flags %v", flags)
	h.replace(mayCompact, func() {
		h.refound(file, flags...)
		h.tally.restores++
		restored := h.timeline.current()
		restored.isFromRawSnapshot = true
		h.checkRestored(t, restored, shown)
		if flags == nil && restored.first != want {
			h.fail(exactKeys, "the raw snapshot has revision %d, want %d", restored.first, want)
		}
	})
}

func (h *history) wipe() bool {
	mayCompact := h.leaveTrace()
	h.note("wipe the cluster")
	h.replace(mayCompact, func() { h.refound("") })
	h.saveAndCompare(pick(h, h.latest, h.defaultState))
	return true
}

// leaveTrace gives the store one of the traces that a cluster leaves in use: a recorded change, Raft entries without a
// revision, or elections. Without any, a successor with the same ID and a higher revision looks like the same cluster.
// leaveTrace reports whether the trace outlasts a compaction of the successor.
func (h *history) leaveTrace() bool {
	switch {
	case h.settings.window > 0 && h.oneIn(2):
		h.awaitRecording()
		h.write()
		h.awaitRecording()
		return false
	case h.timeline.current().first == 1 && h.oneIn(2):
		h.grantLeases(300)
	default:
		h.holdElections()
	}
	h.takeSnapshot()
	return true
}

// usedTerm is higher than the Raft term of a cluster that has just formed.
const usedTerm = 6

func (h *history) holdElections() {
	h.note("move the leadership until the term is %d", usedTerm)
	h.disturbed.begin()
	h.await("the elections", func(ctx context.Context) error {
		leader, err := h.external.Leader(ctx)
		if err != nil {
			return err
		}
		c, err := h.external.Client(ctx, leader)
		if err != nil {
			return err
		}
		defer func() { _ = c.Close() }()
		list, err := c.MemberList(ctx)
		if err != nil || list.Header.RaftTerm >= usedTerm {
			return err
		}
		next := list.Members[0].ID
		if next == list.Header.MemberId {
			next = list.Members[1].ID
		}
		return cmp.Or(errorOf(c.MoveLeader(ctx, next)), fmt.Errorf("the term was %d", list.Header.RaftTerm))
	})
}

// maxCatchUp is how many revisions a successor writes to pass its predecessor.
const maxCatchUp = 500

// replace calls refound, sometimes while the manager is away. Clients may then hide that the revision has fallen.
func (h *history) replace(mayCompact bool, refound func()) {
	reached, isAway := h.timeline.current().revision(), h.oneIn(2)
	if isAway {
		h.stopManager()
	}
	refound()
	if reached-h.timeline.current().first < maxCatchUp && !h.oneIn(3) {
		h.writeBeyond(reached)
		if mayCompact && h.oneIn(2) {
			h.compact()
		}
	}
	if isAway {
		h.startManager()
		h.note("the manager is back")
	}
	h.awaitReplaced(patience)
}

func (h *history) writeBeyond(revision int64) {
	for h.timeline.current().revision() < revision {
		h.put(keys{"/orders/0": {value: h.newValue()}})
	}
	h.write()
}

// awaitReplaced waits until the backup reports a replacement, and has a snapshot of the successor.
func (h *history) awaitReplaced(limit time.Duration) {
	h.must(h.eventually(limit, "the promise that "+string(replacedIsExact), func(context.Context) error {
		replaced := h.list().condition("ClusterReplaced")
		if replaced.Status != "True" || replaced.Message == h.replacedCondition {
			return fmt.Errorf("ClusterReplaced is still %q", replaced.Message)
		}
		h.replacedCondition = replaced.Message
		return nil
	}))
	h.note("the replacement is reported")
	e, listed := h.timeline.current(), h.list().Snapshots
	// The manager may have taken and pruned the predecessor's snapshots until now.
	h.ledger.expire(h.settings, e.etcd-1, time.Now())
	for i, s := range h.ledger.snapshots {
		if s.epoch != e && hasSnapshot(listed, s.Name) {
			h.ledger.snapshots[i].pinned = true
		}
	}
	h.awaitRecording()
	if h.ledger.snapshots[0].epoch != e { // Without a recording, no condition says that the snapshot is put off.
		h.takeSnapshot()
	}
}

func (h *history) checkReplacements() error {
	listed := h.list()
	for _, s := range listed.Snapshots {
		if s.OfEarlierEtcd == (s.epoch == h.timeline.current()) {
			return fmt.Errorf("%s has ofEarlierEtcd: %t", s.Name, s.OfEarlierEtcd)
		}
	}
	got := listed.condition("ClusterReplaced").Message
	return require(got == h.replacedCondition, "ClusterReplaced is %q, want %q", got, h.replacedCondition)
}
