package backup

import (
	"context"
	"errors"
	"sync"
	"time"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/guard"
	"github.com/quorate/quorate/internal/backup"
	"github.com/quorate/quorate/internal/base/conditions"
	"github.com/quorate/quorate/internal/base/progress"
	"github.com/quorate/quorate/internal/etcd/login"
	"github.com/quorate/quorate/internal/snapshot"
	"github.com/quorate/quorate/internal/snapshot/stored"
)

// taker is the part of a reconcile that takes a snapshot.
type taker struct {
	*backupCycle
	continuous *recordingCycle
	safety     *safetyCycle
	due        dueSnapshot
}

// decide gathers the demands, and finds the snapshot that is due.
func (c *taker) decide(context.Context) error {
	now := c.Clock.Now()
	scheduled, err := snapshot.Due(c.backup.BackupSpec().Schedule, backup.Later(c.seen.LastScheduled(now), c.backup.GetCreationTimestamp().Time))
	if err != nil {
		return c.stop(trouble{v1alpha1.ReasonScheduleUnusable, conditions.Sentence(err) + " Use five cron fields (in UTC), @hourly, @daily or @weekly.", true})
	}
	c.dueAt = scheduled
	d := demands{scheduled: scheduled, etcd: c.subject.request(), firstPart: c.safety.firstPart, failures: c.memory.get().snapshots}
	d.hasUnsavedVersion = c.subject.unsavedVersion() != nil
	if newest := c.seen.Newest(now); newest != nil && newest.DataDisputed {
		cluster, _ := c.subject.watched()
		d.followsDispute = !cluster.disputed && !cluster.isOverwritten
	}
	d.isEtcdAnswered = d.etcd != nil && guard.Answered(d.etcd, c.seen.StatusSnapshots(), now)
	if request := c.userRequest(); request != c.backup.BackupStatus().ObservedBackupRequest {
		d.request, d.retries = request, c.memory.get().retries
	}
	if r := c.recording; r != nil {
		state := r.state()
		d.base = state.needsSnapshot()
		if d.base != noBaseNeeded {
			// A snapshot's time has to show that it follows a mismatch.
			d.baseAt = backup.Later(nextBase(d.base, c.seen.Past(now), now), state.mismatch.Add(time.Second))
		}
		r.locked(func() {
			r.baseAt = backup.Later(d.baseAt, d.failures.until())
			r.isBaseWithheld = d.withholdsBase()
		})
	}
	if c.seen.LacksCurrent() && kindOf(c.backup) == externalKind && c.backup.BackupSpec().Continuous == nil {
		d.base, d.baseAt = historyUnsaved, nextBase(historyUnsaved, c.seen.Past(now), now)
	}
	c.due = nextSnapshot(d, now)
	if d.etcd != nil && !d.etcd.InParts && now.Unix() <= d.etcd.Since.Unix() {
		c.AgainWithin(soonest) // Only a snapshot of a later second answers the request.
	}
	return nil
}

// snapshot takes one if it is due, and says so first: it may take minutes.
func (c *taker) snapshot(ctx context.Context) error {
	if c.due.isNone() {
		return nil
	}
	if wait := c.due.notBefore.Sub(c.Clock.Now()); wait > 0 {
		c.AgainWithin(wait)
		return nil
	}
	if now := c.Clock.Now(); c.seen.HasName(snapshot.SnapshotName(now)) {
		if c.seen.IsCrowded(now) {
			return c.stop(trouble{v1alpha1.ReasonStoreUnusable, "Cannot take a snapshot: every snapshot name for the next minute is taken by an object that Quorate did not write. Delete these objects from the store.", true})
		}
		c.awaitsFreeName = true
		c.AgainWithin(soonest) // names tell seconds apart
		return nil
	}
	c.subject.announce()
	if err := c.WriteStatus(ctx); err != nil {
		return err
	}
	began := c.Clock.Now()
	report, stopReports := c.progressWriter(ctx)
	meta, err := c.takeSnapshot(progress.WithReports(ctx, progress.Interval, report))
	stopReports()
	if err != nil && !isStoreFailure(err) && c.subject.isInTransition(ctx) {
		c.log.Info("the snapshot waits for the cluster to start", "why", conditions.Cut(err.Error(), maxLogged))
		return c.awaitTransition()
	}
	c.memory.update(func(r *remembered) {
		r.snapshots = r.snapshots.after(c.Clock.Now(), err == nil)
		if err != nil && c.due.request != "" {
			r.retries = r.retries.after(c.due.request, c.Clock.Now())
		}
	})
	if r := c.recording; r != nil {
		r.locked(func() { r.snapshotFailed = err != nil })
	}
	c.Metrics.took(c.backup, c.Clock.Since(began), err)
	if err != nil {
		c.AgainWithin(c.memory.get().snapshots.until().Sub(c.Clock.Now()))
		return c.notTaken(err)
	}
	c.log.Info("took a snapshot", "name", meta.Name, "revision", meta.Revision, "bytes", meta.Size, "why", c.due.why)
	if err := c.taken(ctx, meta); err != nil {
		return err
	}
	if err := c.readCatalog(ctx); err != nil {
		return c.failed(err)
	}
	c.continuous.surveyChanges(ctx)
	if c.subject.unsavedVersion() != nil {
		c.AgainWithin(soonest)
	}
	return nil
}

// progressWriter returns a function that adds the progress to the announcement of a snapshot. The goroutines of a
// transfer call it, and can outlast a failure, so the reconcile must call stop before it uses the status again.
func (c *taker) progressWriter(ctx context.Context) (report func(progress.Report), stop func()) {
	announced := *c.Condition(v1alpha1.ConditionReconciling)
	var mu sync.Mutex
	isStopped := false
	report = func(r progress.Report) {
		mu.Lock()
		defer mu.Unlock()
		if isStopped {
			return
		}
		c.SetCondition(announced.Type, true, announced.Reason, announced.Message+" Quorate is "+r.String()+".")
		if err := c.WriteStatus(ctx); err != nil {
			c.log.V(1).Info("cannot report the progress", "why", err.Error())
		}
	}
	stop = func() {
		mu.Lock()
		defer mu.Unlock()
		isStopped = true
	}
	return report, stop
}

// taken says at once that a snapshot was taken, and which request it answers: whatever
// fails afterwards, it is not taken again.
func (c *taker) taken(ctx context.Context, meta snapshot.Meta) error {
	c.took = meta.Name
	c.seen.Add(backup.Entry{Meta: meta})
	c.remember()
	if c.due.request != "" {
		c.backup.BackupStatus().ObservedBackupRequest = c.due.request
	}
	return c.WriteStatus(ctx)
}

// notTaken notes why; nothing is pruned for want of a newer one.
func (c *taker) notTaken(err error) error {
	if t, ok := c.judge(err); ok {
		return c.stop(t)
	}
	if kindOf(c.backup) == externalKind && login.IsDenied(err) {
		return c.stop(accessDenied)
	}
	return c.stop(trouble{v1alpha1.ReasonSnapshotFailed, "Failed to take a snapshot: " + conditions.Sentence(err), false})
}

// takeSnapshot stores a snapshot of the first member that gives one of now, and proves it.
// The way back from a restore is taken without a quorum too: the lack of one is why etcd is
// restored.
func (c *taker) takeSnapshot(ctx context.Context) (snapshot.Meta, error) {
	now := c.Clock.Now().UTC()
	meta := snapshot.Meta{
		Name: snapshot.SnapshotName(now), Time: now.Truncate(1e9), Namespace: c.backup.GetNamespace(), Cluster: c.backup.BackupSpec().ClusterRef.Name,
		KeyFingerprint: c.keys.Key.Fingerprint(), Quorate: c.Version,
	}
	c.due.describe(&meta)
	meta.WhileContinuous = c.due.kind == snapshot.KindFirstPart && c.backup.BackupSpec().Continuous != nil
	isSafety := c.due.kind == snapshot.KindSafety
	sources := c.subject.sources
	if c.due.isVersion {
		sources = c.subject.versionSources
	}
	from, err := sources(ctx, &meta)
	if err != nil {
		return meta, err
	}
	taking := stored.Taking{
		Store: c.store, Key: c.keys.Key, Inspector: c.Inspector, Scratch: c.Scratch, Now: c.Clock.Now,
		Earlier: c.seen.Past(now), WithoutQuorum: isSafety,
	}
	ctx, cancel := progress.WithTimeout(ctx, takeTimeout)
	defer cancel()
	pool := poolOf(c.backup)
	if pool != snapshot.Talos || !isSafety { // The restore of a control plane waits for no backup.
		var done func()
		ctx, done = snapshot.WithShare(ctx, pool, c.backup.GetNamespace())
		defer done()
	}
	if meta, err = taking.Take(ctx, meta, from); err != nil && errors.Is(context.Cause(ctx), snapshot.ErrRestoreNeedsRoom) {
		err = snapshot.ErrRestoreNeedsRoom
	}
	return meta, progress.Explain(ctx, err)
}

func poolOf(b v1alpha1.Backup) *snapshot.Pool {
	if kindOf(b) == talosKind {
		return snapshot.Talos
	}
	return snapshot.Etcds
}
