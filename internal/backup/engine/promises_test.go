package engine

import (
	"errors"
	"fmt"
	"slices"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/internal/backup"
	"github.com/quorate/quorate/internal/restore/listed"
	"github.com/quorate/quorate/internal/snapshot"
	"github.com/quorate/quorate/internal/snapshot/changes"
	"github.com/quorate/quorate/internal/snapshot/timeline"
)

// TestGeneratedStores judges the pruning and the selection by what the generator knows, and never by a listing of the product.
// To repeat one seed, add its number to the test's name, as in -run 'TestGeneratedStores/^7$'.
func TestGeneratedStores(t *testing.T) {
	const steps = 30
	seeds := 120
	if testing.Short() {
		seeds = 12
	}
	clusters := []snapshot.Meta{
		{Namespace: "shop", Cluster: "orders", EtcdClusterID: "c0", EtcdUID: "etcd"},
		{Namespace: "shop", Cluster: "mill", EtcdClusterID: "c0", TalosClusterID: "talos"},
		{Namespace: "shop", Cluster: "external:nightly", EtcdClusterID: "c0", EtcdUID: "external", External: &snapshot.External{}},
	}
	counts := map[string]int{}
	for seed := range seeds {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			g := newGenerator(t, uint64(seed), clusters[seed%len(clusters)], counts)
			copyFrom := g.random.IntN(steps)
			copyUntil := copyFrom + g.random.IntN(steps)
			for i := range steps {
				if i == copyFrom && seed%2 == 1 {
					g.startCopy()
				}
				if g.restoredCopy != nil && i < copyUntil {
					pick(g, g.write, g.takeSnapshot, g.runCycle)(g.restoredCopy)
				}
				g.step()
				if i%5 == 4 {
					pick(g, g.checkDefault, g.checkLatest, g.checkTime)()
				}
			}
			counts["seed"]++
		})
	}
	t.Log(counts)
	if counts["seed"] < seeds { // Some have failed, or were not selected.
		return
	}
	wanted := []string{
		"gap", "restore", "recreate", "returned snapshot", "pruned snapshot", "pruned segment",
		"chosen default", "chosen latest", "chosen time", "chosen beside a copy", "refused",
	}
	for kind := range snapshot.KindImported + 1 {
		wanted = append(wanted, fmt.Sprint("kind ", kind))
	}
	for _, what := range wanted {
		if counts[what] < seeds/4 {
			t.Errorf("%d seeds have only %d cases of %q", seeds, counts[what], what)
		}
	}
}

// storedSnapshots returns a history's complete snapshots of some kinds, oldest first.
func (g *generator) storedSnapshots(h *history, kinds ...snapshot.Kind) []knownSnapshot {
	return slices.DeleteFunc(slices.Clone(h.snapshots), func(s knownSnapshot) bool {
		return !slices.Contains(kinds, s.kind) || !g.store.Has(s.name) || !g.store.Has(snapshot.MetaName(s.name))
	})
}

var (
	defaultKinds = []snapshot.Kind{snapshot.KindOrdinary, snapshot.KindRecordingBase}
	listedKinds  = []snapshot.Kind{snapshot.KindOrdinary, snapshot.KindRecordingBase, snapshot.KindSafety}
	takenKinds   = []snapshot.Kind{snapshot.KindOrdinary, snapshot.KindRecordingBase, snapshot.KindSafety, snapshot.KindFirstPart}
)

// newestSnapshot returns the zero value if the current cluster has no snapshot of these kinds.
func (g *generator) newestSnapshot(kinds []snapshot.Kind) knownSnapshot {
	if all := g.storedSnapshots(g.current, kinds...); len(all) > 0 {
		return all[len(all)-1]
	}
	return knownSnapshot{}
}

// newestRestorable returns the highest revision to which a stored snapshot and the stored segments lead.
func (g *generator) newestRestorable(h *history) (revision int64) {
	for _, s := range g.storedSnapshots(h, takenKinds...) {
		if !s.isDisputed {
			revision = s.revision
		}
	}
	for _, s := range h.segments {
		if s.After == revision && g.store.Has(s.Name) {
			revision = s.Last
		}
	}
	return revision
}

// restorableInWindow returns the revisions of the window's writes to which an earlier snapshot and the stored segments lead.
func (g *generator) restorableInWindow(h *history) (revisions []int64) {
	continuous, isReached := h.host.Settings.Continuous, map[int64]bool{}
	for _, s := range g.storedSnapshots(h, takenKinds...) {
		isReached[s.revision] = isReached[s.revision] || !s.isDisputed
	}
	for _, s := range h.segments {
		if !isReached[s.After] || !g.store.Has(s.Name) {
			continue
		}
		isReached[s.Last] = true
		if continuous != nil && g.clock.Since(s.Until) < continuous.Window.Duration {
			revisions = append(revisions, s.Last)
		}
	}
	return revisions
}

// runCycle runs a cluster's backup, and checks what that has deleted.
func (g *generator) runCycle(own *history) {
	g.advance()
	before, newest, window := g.store.All(), g.newestRestorable(own), g.restorableInWindow(own)
	noError(g.t, own.host.runCycle(g.t.Context()))
	if name := own.host.taken; name != "" {
		own.snapshots, newest = append(own.snapshots, knownSnapshot{name: name, revision: own.Revision}), own.Revision
		g.logf("  %s has taken a snapshot", own)
	}
	checkObject := func(name, what string, mayBePruned bool) {
		if after, _ := g.store.Find(name); after.Info == before[name].Info {
			return
		}
		g.logf("  %s has pruned %s", own, name)
		// Only a backup that has missed an undeleted object can know that it has returned.
		hasReturned := g.clock.Since(g.copiedBack[name]) < week || g.clock.Since(g.undeleted[name]) < week && g.restoredCopy == nil
		switch {
		case !mayBePruned || g.store.Has(name):
			g.t.Fatalf("%s has changed %s, which is not its own to prune", own, name)
		case hasReturned && own.host.Settings.Created.Before(timeline.Later(g.copiedBack[name], g.undeleted[name])):
			g.t.Fatalf("%s has pruned %s, which was put back", own, name)
		}
		g.deleted[name] = before[name]
		g.counts["pruned "+what]++
	}
	view := listed.View{TalosEtcdBackupStatus: own.host.Status}
	for _, h := range g.histories {
		isNamesake := h.owner() == own.owner()
		isOwn := h == own || isNamesake && h.isReplaced && h.EtcdUID == own.EtcdUID
		for _, s := range h.snapshots {
			if _, isListed := view.Snapshot(s.name); isListed && !isNamesake {
				g.t.Fatalf("%s lists %s of %s", own, s.name, h)
			}
			// A derived snapshot is only a restore's working copy.
			mayBePruned := isOwn && s.kind != snapshot.KindImported || isNamesake && s.kind == snapshot.KindDerived
			if s.name != own.host.taken {
				checkObject(s.name, "snapshot", mayBePruned)
				checkObject(snapshot.MetaName(s.name), "metadata", mayBePruned)
			}
		}
		for _, s := range h.segments {
			checkObject(s.Name, "segment", isOwn)
		}
	}
	if left := g.newestRestorable(own); left != newest || left == 0 {
		g.t.Fatalf("%s could be restored to revision %d, and after its cycle to %d", own, newest, left)
	}
	if left := g.restorableInWindow(own); !slices.Equal(left, window) {
		g.t.Fatalf("the window of %s had the revisions %v, and has %v after its cycle", own, window, left)
	}
}

// expectation is the only state that a caller may choose. An empty snapshot stands for any of the current cluster.
type expectation struct {
	snapshot              string
	revision              int64
	mayRefuse, mustRefuse bool
}

func (g *generator) checkChoice(question, caller string, want expectation, base string, revision int64, refusal error) {
	if refusal != nil {
		if !want.mayRefuse && !want.mustRefuse {
			g.t.Fatalf("%s refuses the %s, want %+v: %v", caller, question, want, refusal)
		}
		g.counts["refused"]++
		return
	}
	isOwn := slices.ContainsFunc(g.storedSnapshots(g.current, takenKinds...), func(s knownSnapshot) bool { return s.name == base })
	if want.mustRefuse || !isOwn || revision != want.revision || want.snapshot != "" && base != want.snapshot {
		g.t.Fatalf("%s chooses revision %d from %s as the %s, want %+v", caller, revision, base, question, want)
	}
	g.counts["chosen "+question]++
	if g.restoredCopy != nil {
		g.counts["chosen beside a copy"]++
	}
}

// checkSelect asks for each purpose as the commands do with and without the status, and as an Etcd's operation does.
func (g *generator) checkSelect(question string, target *v1alpha1.RestoreTarget, toRead, toRestore expectation) {
	withStore := g.current.host.Repository()
	withStatus := backup.OpenFor(&v1alpha1.TalosEtcdBackup{Status: *g.current.host.Status}, g.store, backup.Keys{Key: g.current.key})
	withStatus.Owner = withStore.Owner
	check := func(caller string, r backup.Repository, purpose backup.Purpose, want expectation) {
		s, err := r.Select(g.t.Context(), backup.Request{Purpose: purpose, Target: target})
		if doubt, is := errors.AsType[*timeline.DoubtError](err); is && doubt.AreRivals && g.restoredCopy != nil {
			want.mayRefuse = want.mayRefuse || len(r.Attribution.Own) == 0
		}
		g.checkChoice(question, caller, want, s.Base.Name, s.Revision, err)
	}
	for name, r := range map[string]backup.Repository{"only the store": withStore, "the status": withStatus} {
		check("reading with "+name, r, backup.ToRead, toRead)
		check("saving with "+name, r, backup.ToSave, toRestore)
		check("restoring with "+name, r, backup.ToRestore, toRestore)
	}
	if target != nil {
		withStatus.Owner.EtcdUID = g.current.EtcdUID
		check("an operation", withStatus, backup.ToRestore, toRestore)
	}
}

func (g *generator) checkDefault() {
	newest, restorable := g.newestSnapshot(listedKinds), g.newestSnapshot(defaultKinds)
	want := expectation{
		snapshot: restorable.name, revision: restorable.revision, mustRefuse: g.current.isEmptySuccessor || restorable.name == "",
	}
	g.checkSelect("default", nil, expectation{snapshot: newest.name, revision: newest.revision, mustRefuse: g.current.isEmptySuccessor}, want)

	view := listed.View{TalosEtcdBackupStatus: g.current.host.Status}
	s, exists := view.Snapshot("")
	refusal := backup.ErrNoSnapshot
	if exists {
		refusal = view.CheckSuccessor(s, s.Revision)
	}
	g.checkChoice("default", "a plan", want, s.Name, s.Revision, refusal)
}

func (g *generator) checkLatest() {
	target, revision, newest := &v1alpha1.RestoreTarget{Latest: true}, g.newestRestorable(g.current), g.newestSnapshot(takenKinds)
	precedesGap := slices.ContainsFunc(g.current.segments, func(s changes.Segment) bool { return s.Last > revision })
	mayUndo := newest.kind == snapshot.KindSafety && newest.revision == revision
	g.checkSelect("latest", target, expectation{revision: revision, mustRefuse: precedesGap || g.current.isEmptySuccessor},
		expectation{revision: revision, mustRefuse: precedesGap || mayUndo || g.current.isEmptySuccessor})

	view := listed.View{TalosEtcdBackupStatus: g.current.host.Status}
	base, last := view.Base(target), slices.MaxFunc(view.Spans(""), func(a, b listed.Span) int { return a.To.Compare(b.To.Time) })
	want := expectation{revision: revision, mustRefuse: g.current.isEmptySuccessor}
	g.checkChoice("latest", "a plan", want, base.Name, last.ToRevision, view.CheckSuccessor(base, last.ToRevision))
}

// checkTime asks for the time of a recent write. No caller may refuse a time that a plan offers.
func (g *generator) checkTime() {
	segments := g.current.segments
	if len(segments) == 0 {
		g.checkLatest()
		return
	}
	s, view := pick(g, segments[max(0, len(segments)-3):]...), listed.View{TalosEtcdBackupStatus: g.current.host.Status}
	target := &v1alpha1.RestoreTarget{Time: new(metav1.NewTime(s.Until))}
	isOffered := slices.ContainsFunc(view.Spans(""), func(span listed.Span) bool { return span.Has(target) })
	want := expectation{revision: s.Last, mayRefuse: !isOffered}
	g.checkSelect("time", target, want, want)
}
