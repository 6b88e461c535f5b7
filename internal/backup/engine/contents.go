package engine

import (
	"cmp"
	"context"
	"slices"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/internal/backup"
	"github.com/quorate/quorate/internal/snapshot/changes"
	"github.com/quorate/quorate/internal/snapshot/timeline"
)

// contents is the part of a cycle that lists the repository, and compares the result with the status.
type contents struct {
	env           *Environment
	settings      *Settings
	host          Host
	source        Source
	memory        *memory
	out           *Outcome
	status, saved *Status
	// catalog is nil until the store was read.
	catalog *backup.Catalog
}

// read is the cycle's first listing.
func (c *contents) read(ctx context.Context) error {
	if err := c.refresh(ctx); err != nil {
		return err
	}
	c.findVanished()
	c.recallAnswer()
	return nil
}

// refresh lists the snapshots again.
func (c *contents) refresh(ctx context.Context) error {
	catalog, err := c.env.Cache.List(ctx, c.settings.ID, c.host.Repository())
	if err != nil {
		return c.out.fail(err)
	}
	cluster, exists := c.source.Cluster()
	now := c.env.Clock.Now()
	viewpoint := timeline.Viewpoint{
		EtcdUID: cluster.Source.EtcdUID, EtcdClusterID: cluster.Source.EtcdClusterID, IsConfirmed: cluster.IsConfirmed,
		LastRestore: cluster.LastRestore, IsResultOf: cluster.isResultOf, Status: timeline.AttributionOf(c.status),
	}
	if exists && cluster.history() == c.memory.history {
		viewpoint.LastTaken = c.memory.lastTaken
	}
	if c.memory.seen == nil {
		c.memory.seen = backup.SeenIn(c.status, now)
	}
	if !c.settings.Lifecycle().IsSet() { // The bucket's rule would not respect keptUntil.
		c.memory.seen = catalog.NotePutBack(c.memory.seen, c.out.Taken, now)
		if c.settings.IsCommand {
			catalog.NoteLateArrivals(now)
		}
	}
	if c.settings.IsCommand {
		catalog.NoteOtherCommands(c.settings.Writer, c.settings.Policy, c.settings.OverridesRetention)
	} else {
		catalog.NoteOtherResources(c.settings.Writer, c.settings.HasSibling)
	}
	catalog = catalog.SeenBy(viewpoint, now)
	c.catalog = &catalog
	return nil
}

// repository must be called after Host.Open has succeeded.
func (c *contents) repository() backup.Repository {
	r := c.host.Repository()
	cluster, _ := c.source.Cluster()
	r.Scratch, r.Owner.EtcdUID, r.Recorded = c.env.Scratch, cluster.Source.EtcdUID, changes.RecordedOf(c.status.Continuous)
	r.Worker = c.env.Inspector
	if c.mayBeOtherStore() {
		r.Recorded = changes.Recorded{}
	}
	return r
}

// archive returns the repository's objects, for the steps that write, verify and delete segments.
func (c *contents) archive() changes.Archive { return changes.Archive(c.repository()) }

// deleter returns the archive with a store that logs each deletion.
func (c *contents) deleter(why string) changes.Archive {
	r := c.archive()
	r.Store = loggingStore{r.Store, c.env.Log.WithValues("why", why)}
	return r
}

// mayBeOtherStore reports whether the settings have changed since the status listed the store, and so may name another one.
func (c *contents) mayBeOtherStore() bool {
	return c.memory.isStoreUnread || c.saved.ObservedGeneration != c.settings.Generation
}

// findVanished notes which snapshots are gone since the status was written.
func (c *contents) findVanished() {
	if c.mayBeOtherStore() {
		return
	}
	known, now := append(c.status.AllSnapshots(), c.memory.unlisted...), c.env.Clock.Now()
	isUnknown := c.settings.HasSibling && c.memory.ofSibling == nil // After a restart, nothing says whose a missing snapshot was.
	known = slices.DeleteFunc(known, func(s v1alpha1.Snapshot) bool { return isUnknown || c.memory.ofSibling[s.Name] })
	c.out.Vanished = c.catalog.Vanished(known, c.settings.Policy, now)
	c.out.Remaining = c.catalog.Newest(now)
}

// recallAnswer finds the snapshot for a request that the status does not know to be answered. That status was
// never written, or a restore has reverted it: a requested snapshot contains its own open request.
func (c *contents) recallAnswer() {
	request := c.settings.Request
	if request != "" && slices.ContainsFunc(c.catalog.Taken, func(e backup.Entry) bool {
		hasName := func(s v1alpha1.Snapshot) bool { return s.Name == e.Name }
		return e.Request == request && !slices.ContainsFunc(c.status.Snapshots, hasName) && !e.Time.Before(c.settings.Created)
	}) {
		c.status.ObservedBackupRequest = request
	}
}

// updateStatus lists the catalog in the status.
func (c *contents) updateStatus() {
	s, now := c.status, c.env.Clock.Now()
	fitting, unlisted := c.catalog.FitStatus(c.settings.Policy, now)
	c.memory.unlisted, c.memory.ofSibling = unlisted, map[string]bool{}
	for _, e := range c.catalog.Taken {
		if c.settings.HasSibling && e.IsOfOtherWriter && e.Writer != nil {
			c.memory.ofSibling[e.Name] = true
		}
	}
	s.Snapshots, s.OtherSnapshots, s.EarlierEtcds = fitting.StatusSnapshots(), c.catalog.StatusOtherSnapshots(), c.out.EarlierEtcds
	if s.SignedSince == nil && slices.ContainsFunc(s.Snapshots, func(s v1alpha1.Snapshot) bool { return s.Signed }) {
		s.SignedSince = new(metav1.NewTime(now))
	}
}

// report passes the outcome so far to the host. hasListedSegments is false if that listing has failed.
func (c *contents) report(ctx context.Context, hasListedSegments bool) error {
	isRead, out := c.catalog != nil && hasListedSegments, c.out
	if !isRead && c.mayBeOtherStore() {
		c.memory.isStoreUnread = true
	}
	c.status.ObservedGeneration = c.settings.Generation
	if c.catalog != nil {
		c.updateStatus()
	}
	cluster, _ := c.source.Cluster()
	out.Catalog, out.RetryAt, out.HasV2Keys = c.catalog, c.memory.snapshots.Until(), cluster.HasV2Keys
	out.DeletionFailure = cmp.Or(c.memory.pruning.problem, c.memory.partDeletions.problem)
	out.AgainWithin(RelistEvery)
	if next := out.ExpectedSnapshot(); !next.IsZero() {
		out.AgainWithin(next.Sub(c.env.Clock.Now()))
	}
	if forbidsDeletions(c.source) {
		out.Poll(ProblemRetry)
	}
	if err := c.host.Report(ctx, out); err != nil {
		return err
	}
	out.Vanished = nil // A cycle may report more than once.
	if isRead {
		c.memory.isStoreUnread = false
	}
	return nil
}
