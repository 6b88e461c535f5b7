package backup

import (
	"context"
	"errors"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/internal/base/conditions"
	"github.com/quorate/quorate/internal/base/progress"
	"github.com/quorate/quorate/internal/snapshot"
	"github.com/quorate/quorate/internal/snapshot/stored"
)

// snapshot takes one if it is due, and says so first: it may take minutes.
func (c *backupCycle) snapshot(ctx context.Context) error {
	if !c.wanted {
		return nil
	}
	if wait := c.waits(c.backup.GetUID()).until().Sub(c.Clock.Now()); wait > 0 && !c.urgent {
		c.AgainWithin(wait)
		return nil
	}
	if now := c.Clock.Now(); c.seen.has(snapshot.SnapshotName(now)) {
		if c.seen.crowded(now) {
			return c.stop(trouble{v1alpha1.ReasonStoreUnusable, "Cannot take a snapshot: every snapshot name for the next minute is taken by an object that Quorate did not write. Delete these objects from the store.", true})
		}
		c.AgainWithin(soonest) // names tell seconds apart
		return nil
	}
	c.subject.announce()
	if err := c.WriteStatus(ctx); err != nil {
		return err
	}
	began := c.Clock.Now()
	meta, err := c.takeSnapshot(progress.WithReports(ctx, progress.Interval, c.progressWriter(ctx)))
	c.tried(c.backup.GetUID(), c.Clock.Now(), err)
	c.Metrics.took(c.backup, c.Clock.Since(began), err)
	if err != nil {
		c.AgainWithin(c.waits(c.backup.GetUID()).until().Sub(c.Clock.Now()))
		return c.notTaken(err)
	}
	c.log.Info("took a snapshot", "name", meta.Name, "revision", meta.Revision, "bytes", meta.Size)
	if err := c.taken(ctx, meta); err != nil {
		return err
	}
	if err := c.readCatalog(ctx); err != nil {
		return c.failed(err)
	}
	c.surveyChanges(ctx)
	return nil
}

// progressWriter returns a function that adds the progress to the announcement of a snapshot.
func (c *backupCycle) progressWriter(ctx context.Context) func(progress.Report) {
	announced := *c.Condition(v1alpha1.ConditionReconciling)
	return func(r progress.Report) {
		c.SetCondition(announced.Type, true, announced.Reason, announced.Message+" Quorate is "+r.String()+".")
		if err := c.WriteStatus(ctx); err != nil {
			c.log.V(1).Info("cannot report the progress", "why", err.Error())
		}
	}
}

// taken says at once that a snapshot was taken, and which request it answers: whatever
// fails afterwards, it is not taken again.
func (c *backupCycle) taken(ctx context.Context, meta snapshot.Meta) error {
	c.took = meta.Name
	c.seen.add(Entry{Meta: meta})
	c.remember()
	if c.requested != "" {
		c.backup.BackupStatus().ObservedBackupRequest = c.requested
	}
	return c.WriteStatus(ctx)
}

func (c *backupCycle) failedOrNil(err error) error {
	if err == nil {
		return nil
	}
	return c.failed(err)
}

// notTaken notes why; nothing is pruned for want of a newer one.
func (c *backupCycle) notTaken(err error) error {
	if t, ok := c.judge(err); ok {
		return c.stop(t)
	}
	return c.stop(trouble{v1alpha1.ReasonSnapshotFailed, "Failed to take a snapshot: " + conditions.Sentence(err), false})
}

// judge is what an error means to whoever reads the status; false for one of the API
// server.
func (c *backupCycle) judge(err error) (trouble, bool) {
	if t, ok := c.diagnoseStore("", err); ok {
		return t, true
	}
	for _, known := range judgements {
		if errors.Is(err, known.is) {
			return trouble{known.reason, known.begins + conditions.Sentence(err) + known.way, known.stalls}, true
		}
	}
	return trouble{}, false
}

var judgements = []struct {
	is          error
	reason      string
	begins, way string
	stalls      bool
}{
	{errBundle, v1alpha1.ReasonBundleUnusable, "Cannot encrypt snapshots: ", "", true},
	{snapshot.ErrIdentity, v1alpha1.ReasonIdentityUnusable, "Cannot encrypt snapshots: ", "", true},
	{snapshot.ErrDamaged, v1alpha1.ReasonSnapshotDamaged, "A snapshot failed verification and is not listed: ", " Quorate will take another snapshot.", false},
	{errNobody, v1alpha1.ReasonSnapshotFailed, "Failed to take a snapshot: ", "", true},
}

// takeSnapshot stores a snapshot of the first member that gives one of now, and proves it.
// The way back from a restore is taken without a quorum too: the lack of one is why etcd is
// restored.
func (c *backupCycle) takeSnapshot(ctx context.Context) (snapshot.Meta, error) {
	now := c.Clock.Now().UTC()
	meta := snapshot.Meta{
		Name: snapshot.SnapshotName(now), Time: now.Truncate(1e9), Namespace: c.backup.GetNamespace(), Cluster: c.backup.BackupSpec().ClusterRef.Name,
		KeyFingerprint: c.keys.Key.Fingerprint(), Quorate: c.Version, UndoOf: c.undoOf, Request: c.requested, ForRecording: c.forRecording,
	}
	if c.firstPartOf != "" {
		meta.MarkFirstPart(c.firstPartOf)
	}
	from, err := c.subject.sources(ctx, &meta)
	if err != nil {
		return meta, err
	}
	taking := stored.Taking{
		Store: c.store, Key: c.keys.Key, Inspector: c.Inspector, Scratch: c.Scratch, Now: c.Clock.Now,
		Earlier: c.seen.earlier(now), WithoutQuorum: c.undoOf != "",
	}
	ctx, cancel := progress.WithTimeout(ctx, takeTimeout)
	defer cancel()
	pool := poolOf(c.backup)
	if pool != snapshot.Talos || c.undoOf == "" { // The restore of a control plane waits for no backup.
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
