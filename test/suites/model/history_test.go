package model

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/quorate/quorate/test/harness/cluster"
	"github.com/quorate/quorate/test/harness/etcdcluster"
	"github.com/quorate/quorate/test/harness/s3"
)

// action is one step of a history. take reports whether the step was possible.
type action struct {
	name   string
	weight int
	take   func(*history) bool
}

// clientActions also happen while the manager or the store is away.
func clientActions() []action {
	return []action{
		{"write", 14, (*history).write},
		{"delete", 7, (*history).deleteKeys},
		{"compact", 5, (*history).compact},
		{"idle", 5, (*history).idle},
		{"one lease", 3, func(h *history) bool { return h.grantLeases(1) }},
		{"many leases", 2, func(h *history) bool { return h.grantLeases(1000 + h.random.IntN(500)) }},
		{"revoke", 2, (*history).revokeLease},
		{"change a user", 3, (*history).changeUser},
		{"switch authentication", 4, (*history).switchAuthentication},
		{"change the leader", 2, (*history).changeLeader},
	}
}

// backupKind is the kind of a history's backup.
type backupKind struct{ name, resource, seedPrefix string }

var (
	etcdBackup     = backupKind{"EtcdBackup", "etcdbackups", ""}
	externalBackup = backupKind{"ExternalEtcdBackup", "externaletcdbackups", "x"}
	commandBackup  = backupKind{seedPrefix: "c"}
)

func actionsOf(kind backupKind, s security) []action {
	switch {
	case kind == commandBackup:
		return commandActions()
	case kind == externalBackup:
		return externalActions()
	case s == plain: // A saved file runs without TLS, so no certificate could log in.
		return append(etcdActions(), action{"save", 4, func(h *history) bool { return h.saveAndCompare(h.anyListed) }})
	}
	return etcdActions()
}

// companyActions let others use the backup's store.
func companyActions() []action {
	return []action{
		{"second cluster", 2, (*history).addNeighbour},
		{"restored copy", 2, (*history).runCopy},
		{"put back", 1, (*history).putBack},
		{"change the prefix", 1, (*history).changePrefix},
	}
}

func externalActions() []action {
	return slices.Concat(clientActions(), companyActions(), []action{
		{"manager away", 3, (*history).withoutManager},
		{"store away", 2, (*history).withoutStore},
		{"snapshot", 6, (*history).takeSnapshot},
		{"prune", 1, (*history).prune},
		{"save", 12, func(h *history) bool { return h.saveAndCompare(h.anyListed) }},
		{"save the latest", 5, func(h *history) bool { return h.saveAndCompare(h.latest) }},
		{"save the default", 3, func(h *history) bool { return h.saveAndCompare(h.defaultState) }},
		{"restore a saved file", 4, (*history).restoreSaved},
		{"restore a raw snapshot", 5, (*history).restoreRaw},
		{"wipe", 4, (*history).wipe},
		{"slow watch", 2, (*history).slowDownWatch},
		{"search the history", 3, (*history).searchHistory},
		{"recreate the backup", 2, (*history).recreateBackup},
		{"edit the backup", 3, (*history).editBackup},
	})
}

func etcdActions() []action {
	return slices.Concat(clientActions(), companyActions(), []action{
		{"manager away", 3, (*history).withoutManager},
		{"store away", 2, (*history).withoutStore},
		{"snapshot", 6, (*history).takeSnapshot},
		{"prune", 1, (*history).prune},
		{"restore a time", 5, func(h *history) bool { return h.restore(h.listedTime) }},
		{"restore a revision", 4, func(h *history) bool { return h.restore(h.listedRevision) }},
		{"restore a snapshot", 2, func(h *history) bool { return h.restore(h.listedSnapshot) }},
		{"restore the latest", 4, func(h *history) bool { return h.restore(h.latest) }},
		{"restore the default", 2, func(h *history) bool { return h.restore(h.defaultSnapshot) }},
		{"undo", 3, func(h *history) bool { return h.restore(func() *target { return h.undo }) }},
		{"write during a restore", 4, (*history).restoreWhileWriting},
		{"lose one volume", 3, (*history).loseOneVolume},
		{"lose most volumes", 3, (*history).loseMostVolumes},
		{"lose all volumes", 2, (*history).loseAllVolumes},
		{"restore keys", 3, (*history).restoreKeys},
		{"clone", 3, (*history).clone},
		{"search the history", 5, (*history).searchHistory},
		{"hibernate", 2, (*history).hibernate},
		{"edit the declared users", 4, (*history).editDeclaredUsers},
		{"recreate the Etcd", 2, (*history).recreateEtcd},
		{"rebuild", 2, (*history).rebuild},
		{"rebuild from a snapshot", 1, (*history).rebuildFromSnapshot},
		{"rebuild after a move", 1, (*history).rebuildAfterMove},
		{"rebuild before the backup", 1, (*history).rebuildBeforeBackup},
		{"recreate the backup", 2, (*history).recreateBackup},
		{"edit the backup", 3, (*history).editBackup},
	})
}

// security is how an Etcd is protected.
type security string

const (
	plain    security = "no TLS"
	byHand   security = "TLS, and authentication by hand"
	declared security = "TLS and spec.etcd.auth"
	// byPassword is for an external cluster.
	byPassword security = "a password, and authentication by hand"
)

// tally counts what histories have done.
type tally struct {
	actions  map[string]int
	restores int
	// uncertain counts the restores and clones that had another access than their target, and warned of that.
	uncertain int
	// These count the objects that have left the bucket during the action "prune".
	prunedSnapshots, prunedSegments int
}

// history is one user with one cluster, in a namespace and a store of their own.
type history struct {
	// etcdFlags are further flags of an external cluster's members.
	etcdFlags []string

	t     *testing.T
	tally *tally
	// random is replaced at each step, so that a choice which depends on timing does not change the later steps.
	random *rand.Rand
	seed   uint64
	step   int
	broken map[promise]bool
	// taken has the names of the actions so far.
	taken map[string]bool
	// isBrief is set if the actions are given. It leaves out the long waits, and none of the parts of an action.
	isBrief bool
	// sharesManager is set if histories run side by side. Their test then starts and stops the manager.
	sharesManager bool

	kind               backupKind
	binary             string
	namespace, version string
	security           security
	replicas           int
	// declaredVersion is part of the root password, and of the declared user's prefix.
	declaredVersion int
	settings        settings
	compresses      bool
	store           *s3.Server
	proxy           *s3.Proxy
	client          *clientv3.Client
	identity        string
	identityFile    string
	prefix          string
	// source is the cluster's NAMESPACE/NAME, once the store has another cluster.
	source string
	// foreign has the modification time of each object of another cluster or of a previous prefix, by its path.
	foreign map[string]time.Time
	// archive has the objects of the snapshots that the user has taken.
	archive map[string][]byte
	// command is nil unless quorate backup run takes the place of the manager and the resource.
	command *command
	// external is nil if the cluster is an Etcd.
	external *etcdcluster.Cluster
	ownCalls callCounter
	// proxyURLs replace the external cluster's URLs in the backup's spec during a slow watch.
	proxyURLs []string
	// replacedCondition is the message of ClusterReplaced after the last replacement.
	replacedCondition string

	timeline timeline
	ledger   ledger
	// undo is the safety snapshot of the last restore that has one.
	undo *target
	// overtaken excuses a gap, because a compaction or a member's death may have come before the recording.
	overtaken excuse
	// eventless is open while an external cluster's recording may end with a revision without an event, which is that of a restore
	// or of a compaction. A recorder that reconnects has nothing to compare then, and reports a gap. eventlessAt is that revision.
	eventless   excuse
	eventlessAt int64
	// disturbed excuses a failed snapshot and its leftovers, because the manager, the store or the cluster was away.
	disturbed excuse
	// copied is open while the prefix has the history of a restored copy.
	copied excuse
	// outageEnded is when the manager or the store last came back.
	outageEnded time.Time
	// recordedSince is when the user last created the backup or turned the recording on.
	recordedSince time.Time
}

var versions = []string{"3.5.35", "3.6.16", "3.7.3"}

// newHistory gives consecutive seeds different versions of etcd.
func newHistory(t *testing.T, kind backupKind, seed uint64, total *tally) *history {
	h := &history{
		t: t, kind: kind, tally: total, seed: seed, random: rand.New(rand.NewPCG(seed, 0)),
		broken: map[promise]bool{}, taken: map[string]bool{}, foreign: map[string]time.Time{}, archive: map[string][]byte{},
		version:  versions[seed%3],
		security: []security{plain, byHand, declared}[seed/3%3],
		// On fake nodes, peers connect from an address that Quorate's certificates do not name.
		replicas: []int{3, 1, 1}[seed/3%3],
	}
	if kind != etcdBackup {
		h.security, h.replicas = []security{plain, byPassword}[seed/3%2], 3
	}
	return h
}

// play runs the history of a seed.
func play(t *testing.T, kind backupKind, seed uint64, total *tally, continues func(step int) bool) {
	t.Run(fmt.Sprint(kind.seedPrefix, seed), func(t *testing.T) {
		h := newHistory(t, kind, seed, total)
		defer func() {
			if t.Failed() {
				t.Logf("To repeat: QUORATE_MODEL_SEEDS=%s%d go test -v -timeout 0 -run TestFixedSeeds ./suites/model", kind.seedPrefix, seed)
			}
		}()
		h.setUp()
		h.applyBackup()
		h.awaitRecording()
		for h.step = 1; continues(h.step); h.step++ {
			h.random = rand.New(rand.NewPCG(seed, uint64(h.step)))
			h.takeOneOf(actionsOf(kind, h.security))
			h.checkPromises()
		}
	})
}

// playActions runs a history with one step for each named action. The seed draws only the details of the steps.
func playActions(t *testing.T, kind backupKind, seed uint64, names ...string) (total tally) {
	startBrief(t, kind, seed, &total).takeSteps(names...)
	return total
}

func startBrief(t *testing.T, kind backupKind, seed uint64, total *tally) *history {
	h := newHistory(t, kind, seed, total)
	h.isBrief = true
	h.setUp()
	h.settings.window = time.Hour // Otherwise, the speed of the machine would decide what expires.
	h.applyBackup()
	h.awaitRecording()
	return h
}

func (h *history) takeSteps(names ...string) {
	for _, name := range names {
		h.step++
		h.random = rand.New(rand.NewPCG(h.seed, uint64(h.step)))
		h.takeNamed(name)
		h.checkPromises()
	}
}

// takeNamed repeats an action until it is possible. The action may need other draws, or a change that is not listed yet.
func (h *history) takeNamed(name string) {
	actions := actionsOf(h.kind, h.security)
	i := slices.IndexFunc(actions, func(a action) bool { return a.name == name })
	h.must(require(i >= 0, "there is no action %q", name))
	for attempt := 1; !actions[i].take(h); attempt++ {
		h.must(require(attempt < 50, "the action %q is not possible", name))
		h.awaitRecording()
	}
}

func (h *history) takeOneOf(actions []action) {
	var lots []action
	for _, a := range actions {
		weight := a.weight
		if h.step > fullLength/2 && !h.taken[a.name] { // Otherwise, a whole hour can pass without a rare action.
			weight *= 10
		}
		lots = append(lots, slices.Repeat([]action{a}, weight)...)
	}
	if h.tally.actions == nil {
		h.tally.actions = map[string]int{}
	}
	for {
		if a := pick(h, lots...); a.take(h) {
			h.tally.actions[a.name]++
			h.taken[a.name] = true
			return
		}
	}
}

func pick[T any](h *history, from ...T) T { return from[h.random.IntN(len(from))] }

func (h *history) oneIn(n int) bool { return h.random.IntN(n) == 0 }

// note adds a line to the history that a failure prints.
func (h *history) note(format string, args ...any) {
	_, _ = fmt.Fprintf(h.t.Output(), "%s %2d  %s\n", time.Now().UTC().Format("15:04:05.0"), h.step, fmt.Sprintf(format, args...))
}

// fail reports the first breach of a promise. The history continues, so that a frequent fault does not hide a rare one.
func (h *history) fail(p promise, format string, args ...any) {
	h.t.Helper()
	if !h.broken[p] {
		h.broken[p] = true
		h.t.Errorf("BROKEN: %s: %s\n%s", p, strings.TrimSpace(fmt.Sprintf(format, args...)), h.saveEvidence())
	}
}

// must ends the history, because the model no longer knows the state.
func (h *history) must(err error) {
	h.t.Helper()
	if err != nil {
		h.t.Fatalf("STUCK: %v\n%s", err, h.saveEvidence())
	}
}

// patience bounds one command or one wait. A backup pauses for a minute or two after its store has failed.
const patience = 4 * time.Minute

// eventually returns the last error of a check that has not passed within a limit.
func (h *history) eventually(limit time.Duration, what string, check func(context.Context) error) error {
	ctx, cancel := context.WithTimeout(h.t.Context(), limit)
	defer cancel()
	return cluster.UntilStable(ctx, what, func(context.Context) error {
		attempt, cancel := context.WithTimeout(h.t.Context(), 20*time.Second)
		defer cancel()
		return check(attempt)
	})
}

func (h *history) await(what string, check func(context.Context) error) {
	h.t.Helper()
	h.must(h.eventually(patience, what, check))
}
