package engine

import (
	"cmp"
	"context"
	"errors"
	"sync"
	"time"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/guard"
	"github.com/quorate/quorate/internal/backup"
	"github.com/quorate/quorate/internal/base/conditions"
	"github.com/quorate/quorate/internal/base/pause"
	"github.com/quorate/quorate/internal/base/progress"
	"github.com/quorate/quorate/internal/etcd/login"
	"github.com/quorate/quorate/internal/snapshot"
	"github.com/quorate/quorate/internal/snapshot/changes"
	"github.com/quorate/quorate/internal/snapshot/timeline"
)

// takeTimeout bounds the time without progress. A snapshot may wait for those of other namespaces before it is verified.
const takeTimeout = 30 * time.Minute

// taker is the part of a cycle that takes a snapshot.
type taker struct {
	env        *Environment
	settings   *Settings
	host       Host
	source     Source
	operator   Operator
	memory     *memory
	out        *Outcome
	status     *Status
	contents   *contents
	continuous *continuous
	safety     *safety

	due dueSnapshot
}

// decide gathers the demands, and finds the snapshot that is due.
func (c *taker) decide(context.Context) error {
	now := c.env.Clock.Now()
	scheduled, err := c.settings.nextScheduled(c.contents.catalog.LastScheduled(now))
	if err != nil {
		return c.out.stop(Problem{
			Reason: v1alpha1.ReasonScheduleUnusable, Stalls: true,
			Text: c.settings.Names.Schedule + " " + conditions.Sentence(err) + " Use five cron fields (in UTC), @hourly, @daily or @weekly.",
		})
	}
	c.out.NextScheduled = scheduled
	cluster, _ := c.source.Cluster()
	// The failures before a restore or a replacement must not delay the first snapshot after it.
	if history := cluster.history(); c.memory.history != history {
		c.memory.history, c.memory.snapshots, c.memory.lastTaken = history, Backoff{}, nil
	}
	d := demands{scheduled: scheduled, etcd: c.operator.Request(), firstPart: c.safety.firstPart, failures: c.memory.snapshots}
	d.hasUnsavedVersion = c.operator.UnsavedVersion(c.contents.catalog) != nil
	if newest := c.contents.catalog.Newest(now); newest != nil && newest.DataDisputed {
		d.followsDispute = !cluster.IsDisputed && !cluster.IsOverwritten
	}
	d.isEtcdAnswered = d.etcd != nil && guard.Answered(d.etcd, c.contents.catalog.StatusSnapshots(), now)
	if request := c.settings.Request; request != c.status.ObservedBackupRequest {
		d.request, d.retries = request, c.memory.retries
	}
	d.base, d.baseAt = c.additionalSnapshot(cluster, now)
	if r := c.continuous.recording; r != nil {
		r.locked(func() {
			r.baseAt = timeline.Later(d.baseAt, d.failures.Until())
			r.isBaseWithheld = d.withholdsBase()
		})
	}
	c.due = nextSnapshot(d, now)
	c.out.IsRequested = c.due.request != ""
	if d.etcd != nil && !d.etcd.InParts && now.Unix() <= d.etcd.Since.Unix() {
		c.out.AgainWithin(Soonest) // Only a snapshot of a later second answers the request.
	}
	return nil
}

// firstBaseTime is how long a new continuous backup's first snapshot waits for the watch, which has to begin before its base.
const firstBaseTime = time.Minute

// nextScheduled takes the time of the last snapshot, or zero. A new backup's first snapshot is due at once.
func (s *Settings) nextScheduled(last time.Time) (time.Time, error) {
	next, err := snapshot.Due(s.Schedule, cmp.Or(last, s.Created))
	switch {
	case !last.IsZero() && (s.IsCommand || !last.Before(s.Created.Truncate(time.Second))):
		return next, err
	case s.Continuous != nil && !s.IsCommand:
		return s.Created.Add(firstBaseTime), err
	}
	return s.Created, err
}

// additionalSnapshot returns why a snapshot is needed that displaces no other, and when it may be taken.
func (c *taker) additionalSnapshot(cluster Cluster, now time.Time) (baseNeed, time.Time) {
	catalog, state := c.contents.catalog, cmp.Or(c.continuous.recording, &recording{}).state()
	need := state.needsSnapshot()
	if cluster.IsExternal && c.settings.Continuous == nil && catalog.LacksCurrent() {
		need = historyUnsaved
	}
	// A snapshot's time has to show that it follows a mismatch.
	earliest := state.mismatch.Add(time.Second)
	if catalog.AwaitsSnapshot {
		// A snapshot from before the watch could not be the recording's base.
		if need != noBaseNeeded || c.settings.Continuous == nil || !state.isStarting(now) {
			return cmp.Or(need, restoreUnsaved), earliest
		}
	}
	if need == noBaseNeeded {
		return need, time.Time{}
	}
	return need, timeline.Later(nextBase(need, catalog.Past(now), now), earliest)
}

// snapshot takes the snapshot that is due. It announces that first, because it may take minutes.
func (c *taker) snapshot(ctx context.Context) error {
	if c.due.isNone() {
		return nil
	}
	if wait := c.due.notBefore.Sub(c.env.Clock.Now()); wait > 0 {
		c.out.AgainWithin(wait)
		return nil
	}
	if now := c.env.Clock.Now(); c.contents.catalog.HasName(snapshot.SnapshotName(now)) {
		if c.contents.catalog.IsCrowded(now) {
			return c.out.stop(Problem{
				Reason: v1alpha1.ReasonStoreUnusable, Stalls: true,
				Text: "Cannot take a snapshot: every snapshot name for the next minute is taken by an object that Quorate did not write. " +
					"Delete these objects from the store.",
			})
		}
		c.out.IsPostponed = true
		c.out.AgainWithin(Soonest) // A name has only the second.
		return nil
	}
	if err := c.host.Announce(ctx, ""); err != nil {
		return err
	}
	began, failuresBefore := c.env.Clock.Now(), c.memory.snapshots
	report, stopReports := c.progressWriter(ctx)
	meta, err := c.takeSnapshot(progress.WithReports(ctx, progress.Interval, report))
	stopReports()
	if err != nil && !IsStoreFailure(err) && c.operator.IsInTransition(ctx) {
		c.env.Log.Info("the snapshot waits for the cluster to start", "why", conditions.Cut(err.Error(), MaxLogged))
		return c.out.stop(InTransition)
	}
	if cluster, _ := c.source.Cluster(); errors.Is(err, timeline.ErrOtherData) && cluster.OnReplaced != nil {
		c.env.Log.Info("the cluster has other data than its backup, so a new timeline begins")
		cluster.OnReplaced()
		c.out.IsPostponed = true
		c.out.AgainWithin(Soonest)
		return errOver
	}
	c.memory.snapshots = c.memory.snapshots.After(c.env.Clock.Now(), err == nil)
	if err != nil && c.due.request != "" {
		c.memory.retries = c.memory.retries.after(c.due.request, c.env.Clock.Now())
	}
	if r := c.continuous.recording; r != nil {
		r.locked(func() { r.snapshotFailed = err != nil })
	}
	c.host.CountAttempt(c.env.Clock.Since(began), err)
	if err != nil {
		c.out.AgainWithin(c.memory.snapshots.Until().Sub(c.env.Clock.Now()))
		return c.failSnapshot(err)
	}
	c.env.Log.Info("took a snapshot", "name", meta.Name, "revision", max(meta.Revision, 1), "bytes", meta.Size, "why", c.due.why)
	if err := c.saveResult(ctx, meta); err != nil {
		return err
	}
	if err := c.contents.refresh(ctx); err != nil {
		return err
	}
	if meta.Name < c.contents.catalog.OmittedBefore { // The snapshot would be due again at once.
		c.memory.snapshots = failuresBefore.After(c.env.Clock.Now(), false)
		text := "The new snapshot cannot be listed, because too many objects have a later name. Delete them, or use another prefix."
		return c.out.stop(Problem{Reason: v1alpha1.ReasonStoreUnusable, Text: text, Stalls: true})
	}
	c.continuous.surveyChanges(ctx)
	if c.operator.UnsavedVersion(c.contents.catalog) != nil {
		c.out.AgainWithin(Soonest)
	}
	return nil
}

// progressWriter returns a function that adds the progress to the announcement of a snapshot. The goroutines of a
// transfer call it, and can outlast a failure, so the cycle must call stop before it uses the status again.
func (c *taker) progressWriter(ctx context.Context) (report func(progress.Report), stop func()) {
	var mu sync.Mutex
	isStopped := false
	report = func(r progress.Report) {
		mu.Lock()
		defer mu.Unlock()
		if isStopped {
			return
		}
		if err := c.host.Announce(ctx, r.String()); err != nil {
			c.env.Log.V(1).Info("cannot report the progress", "why", err.Error())
		}
	}
	stop = func() {
		mu.Lock()
		defer mu.Unlock()
		isStopped = true
	}
	return report, stop
}

// saveResult saves the status at once, so that no later failure makes the snapshot due again.
func (c *taker) saveResult(ctx context.Context, meta snapshot.Meta) error {
	c.out.Taken = meta.Name
	if meta.Kind().MayBeDefault() {
		c.memory.lastTaken = &meta
	}
	c.contents.catalog.Add(backup.Entry{Meta: meta})
	c.contents.updateStatus()
	if c.due.request != "" {
		c.status.ObservedBackupRequest = c.due.request
	}
	return c.host.SaveStatus(ctx)
}

// failSnapshot ends the cycle, so that nothing is pruned without a newer snapshot.
func (c *taker) failSnapshot(err error) error {
	if problem, ok := c.out.diagnose(err); ok {
		if c.contents.catalog.AwaitsSnapshot && IsStoreFailure(err) {
			problem = problem.withStep("Nothing is pruned until a snapshot succeeds, so raise the quota of a bucket that is full")
		}
		return c.out.stop(problem)
	}
	if cluster, _ := c.source.Cluster(); cluster.IsExternal && login.IsDenied(err) {
		return c.out.stop(AccessDenied)
	}
	return c.out.stop(Problem{Reason: v1alpha1.ReasonSnapshotFailed}.Because("Failed to take a snapshot", err))
}

func (c *taker) takeSnapshot(ctx context.Context) (_ snapshot.Meta, err error) {
	a := backup.Addition{Meta: snapshot.Meta{Quorate: c.env.Version}, Inspector: c.env.Inspector, Now: c.env.Clock.Now}
	c.due.describe(&a.Meta)
	cluster, _ := c.source.Cluster()
	a.Recording = c.continuous.known(cluster.Source)
	if last := c.memory.lastTaken; last != nil {
		a.Recording.LastTaken = last.Name
	}
	if c.settings.IsCommand || c.settings.HasSibling { // Any other resource can be renamed, and still prunes its snapshots.
		a.Meta.Writer = c.settings.Policy.Writer(c.settings.Writer)
	}
	// The restore of a control plane can bring back an older manager, which must be able to undo it.
	undoesTalosRestore := c.env.Pool == snapshot.Talos && c.due.kind == snapshot.KindSafety
	a.Meta.Compressed = c.settings.Compresses() && !undoesTalosRestore
	a.NeedsQuorum = undoesTalosRestore
	a.Meta.WhileContinuous = c.due.kind == snapshot.KindFirstPart && c.settings.Continuous != nil
	if c.due.isVersion {
		a.Members, err = c.operator.VersionMembers(ctx, c.operator.UnsavedVersion(c.contents.catalog), &a.Meta)
	} else {
		a.Members, err = c.source.Members(ctx, &a.Meta)
	}
	if err != nil {
		return a.Meta, err
	}
	ctx, cancel := progress.WithTimeout(ctx, takeTimeout)
	defer cancel()
	if !undoesTalosRestore { // The restore of a control plane waits for no backup.
		var done func()
		ctx, done = snapshot.WithShare(ctx, c.env.Pool, c.settings.Namespace)
		defer done()
	}
	taken, err := c.contents.repository().Add(ctx, *c.contents.catalog, a)
	if err != nil && errors.Is(context.Cause(ctx), snapshot.ErrRestoreNeedsRoom) {
		err = snapshot.ErrRestoreNeedsRoom
	}
	return taken, progress.Explain(ctx, err)
}

// TakeSafetySnapshot takes the snapshot that can undo a restore, outside any cycle. It saves no status.
func TakeSafetySnapshot(ctx context.Context, in Input, restore string) (snapshot.Meta, error) {
	c := new(Engine).newCycle(&in)
	if err := run(ctx, step{"open", c.open}, step{"list", c.contents.refresh}); errors.Is(err, errOver) {
		return snapshot.Meta{}, *c.out.Problem
	} else if err != nil {
		return snapshot.Meta{}, err
	}
	for c.contents.catalog.HasName(snapshot.SnapshotName(in.Clock.Now())) {
		if err := pause.For(ctx, Soonest); err != nil {
			return snapshot.Meta{}, err
		}
	}
	if l, err := c.contents.archive().ListSegments(ctx); err == nil {
		c.continuous.timelines, c.continuous.end = c.contents.catalog.Index(c.contents.archive().Owner, l, changes.Recorded{}).Timelines(), l.End
	} else {
		c.continuous.listErr = err
	}
	c.taker.due = dueSnapshot{kind: snapshot.KindSafety, restore: restore}
	return c.taker.takeSnapshot(ctx)
}
