package etcd

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/guard"
	"github.com/quorate/quorate/internal/snapshot"
	"github.com/quorate/quorate/internal/snapshot/stored"
	"github.com/quorate/quorate/internal/store"
	"github.com/quorate/quorate/reconcilers/cycle"
)

// Members returns the members of an Etcd as sources of a snapshot: healthy ones first, and of
// those the leader last.
func (r *Reconciler) Members(ctx context.Context, e *v1alpha1.Etcd) ([]stored.Source, error) {
	c := r.newCycle(e)
	if err := c.readPods(ctx, r.Client); err != nil {
		return nil, err
	}
	o, err := c.clientOptions(ctx)
	if err != nil {
		return nil, err
	}
	var followers, leader, ill []stored.Source
	for _, place := range c.names.places(int(e.Status.Replicas)) {
		o.Endpoints = []string{c.clientURLOf(place)}
		source := stored.MemberAt("member "+place.Name, o)
		switch i := slices.IndexFunc(e.Status.Members, func(m v1alpha1.EtcdMember) bool { return m.Name == place.Name && m.Healthy }); {
		case i < 0:
			ill = append(ill, source)
		case e.Status.Members[i].Leader:
			leader = append(leader, source)
		default:
			followers = append(followers, source)
		}
	}
	return slices.Concat(followers, leader, ill), nil
}

// Store opens the object store of a backup.
func (r *Reconciler) Store(ctx context.Context, b *v1alpha1.EtcdBackup) (store.Store, error) {
	return store.Lender(r.Lend).FromBackup(ctx, r.Live, b)
}

func (c *etcdCycle) backups(ctx context.Context) ([]v1alpha1.EtcdBackup, error) {
	var all v1alpha1.EtcdBackupList
	if err := c.Live.List(ctx, &all, client.InNamespace(c.etcd.Namespace)); err != nil {
		return nil, fmt.Errorf("list the EtcdBackups: %w", err)
	}
	return slices.DeleteFunc(all.Items, func(b v1alpha1.EtcdBackup) bool {
		return b.Spec.EtcdRef.Name != c.etcd.Name || !b.DeletionTimestamp.IsZero()
	}), nil
}

// snapshot holds sleep, a scale-in and a new release back until each backup has a snapshot.
func (c *etcdCycle) snapshot(ctx context.Context) error {
	if c.changesHeld { // An operation is at work, and may have a request of its own.
		return nil
	}
	var backups []v1alpha1.EtcdBackup
	change := c.riskyChange()
	if change != "" {
		var err error
		if backups, err = c.backups(ctx); err != nil {
			return err
		}
	}
	if len(backups) == 0 {
		c.etcd.Status.SnapshotRequest = nil
		return nil
	}
	request := c.requestSnapshot(change, "")
	if request.Done {
		return nil
	}
	var skipped []string
	for _, b := range backups {
		switch why := guard.SnapshotFailure(&b, c.Clock.Since(request.Since.Time), c.deadline()); {
		case guard.Answered(request, b.Status.Snapshots, c.Clock.Now()):
		case why == "":
			c.holdChanges(v1alpha1.ReasonTakingSnapshot, fmt.Sprintf("EtcdBackup %s takes a snapshot before %s.", b.Name, change))
		case b.Spec.HoldChanges:
			c.holdChanges(v1alpha1.ReasonTakingSnapshot, fmt.Sprintf("To go on without it, unset spec.holdChanges of EtcdBackup %s.", b.Name))
			c.fail(v1alpha1.ErrSnapshotBefore, fmt.Sprintf("The snapshot before %s is still missing. %s", change, why))
		default:
			skipped = append(skipped, why)
		}
	}
	if request.Done = !c.changesHeld; request.Done && len(skipped) > 0 {
		c.Warn(v1alpha1.EventSnapshotSkipped, fmt.Sprintf("No snapshot was taken before %s, which goes on. %s", change, strings.Join(skipped, " ")))
	}
	return c.WriteStatus(ctx)
}

// holdChanges keeps size and release as they are in this cycle, and says why.
func (c *etcdCycle) holdChanges(reason, text string) {
	c.changesHeld, c.waiting, c.doing = true, wait{reason, text}, text
	c.AgainWithin(busy)
}

// riskyChange names what is about to happen that a snapshot should precede, or nothing.
func (c *etcdCycle) riskyChange() string {
	if !c.Recovery || c.etcd.Status.ClusterID == "" || c.recorded().StatefulSet == 0 || c.gone() {
		return ""
	}
	asked, release := c.askedImage()
	changes := asked != etcdImageOf(c.set) && (!release.Known() || release != releaseOf(c.set))
	switch op := c.etcd.Status.ScaleOperation; {
	case c.replicas() == 0:
		return "sleep"
	case changes && !c.releaseHeld && c.running().Reaches(release) == nil:
		// A downgrade gets two snapshots, since only the second one restores into the older minor.
		if c.running().Downgrades(release) {
			return "the downgrade for " + asked
		}
		return "the change to " + asked
	case op != nil && op.Type == v1alpha1.ScaleIn:
		return fmt.Sprintf("the scale-in to %d members", op.To)
	}
	return ""
}

// requestSnapshot returns the request in the status, and makes it if it is for another change.
func (c *etcdCycle) requestSnapshot(before, undoOf string) *v1alpha1.SnapshotRequest {
	s := &c.etcd.Status
	if s.SnapshotRequest == nil || s.SnapshotRequest.Before != before {
		s.SnapshotRequest = &v1alpha1.SnapshotRequest{Before: before, Since: c.now(), UndoOf: undoOf}
	}
	return s.SnapshotRequest
}

// chosenSnapshot is one whose metadata has the signature of the backup's identity.
type chosenSnapshot struct {
	snapshot.Meta
	backup *v1alpha1.EtcdBackup
	store  store.Store
}

// storeTimeout leaves a cycle the time to say that a store does not answer.
const storeTimeout = 45 * time.Second

// chooseSnapshot checks the snapshot of the operation, or that of restoreFrom if there is none.
func (c *etcdCycle) chooseSnapshot(ctx context.Context) (s chosenSnapshot, err error) {
	ctx, cancel := context.WithTimeout(ctx, storeTimeout)
	defer cancel()
	var name v1alpha1.SnapshotName
	if s.backup, name, err = c.snapshotSource(ctx); err != nil {
		return s, err
	}
	key, err := stored.KeyOf(ctx, c.Live, s.backup)
	if err != nil {
		return s, err
	}
	if s.store, err = c.Store(ctx, s.backup); err != nil {
		return s, err
	}
	s.Meta, err = (&stored.Beside{Store: s.store, Key: key, Known: stored.KnownOf(s.backup)}).Meta(ctx, string(name))
	_, release := c.image()
	switch needs := guard.ReleaseOf(s.ClusterVersion); {
	case errors.Is(err, store.ErrNotFound):
		return s, fmt.Errorf("there is no whole snapshot %s in %s", name, s.store.Place())
	case errors.Is(err, snapshot.ErrUnproved):
		return s, fmt.Errorf("snapshot %s was taken with another identity than that of Secret %s, or its metadata was changed", name, s.backup.Spec.IdentityRef.Name)
	case err != nil:
		return s, err
	case c.operation != nil && (s.Namespace != c.etcd.Namespace || s.Cluster != c.etcd.Name):
		return s, fmt.Errorf("snapshot %s is of Etcd %s/%s; create a new Etcd from it with spec.etcd.restoreFrom", name, s.Namespace, s.Cluster)
	case release.Known() && needs.Minor > release.Minor:
		return s, fmt.Errorf("snapshot %s is of etcd %s, and %s does not start on it; raise %s", name, needs, release, c.releaseField())
	}
	_, err = s.store.Stat(ctx, s.Name)
	return s, err
}

func (c *etcdCycle) snapshotSource(ctx context.Context) (*v1alpha1.EtcdBackup, v1alpha1.SnapshotName, error) {
	if c.operation == nil {
		from := c.names.settings().RestoreFrom
		return &v1alpha1.EtcdBackup{ObjectMeta: c.meta("of restoreFrom"), Spec: v1alpha1.EtcdBackupSpec{ObjectStore: from.ObjectStore, IdentityRef: from.IdentityRef}}, from.Snapshot, nil
	}
	choice := c.operation.Spec.Restore
	b, err := cycle.Get[v1alpha1.EtcdBackup](ctx, c.Live, client.ObjectKey{Namespace: c.etcd.Namespace, Name: choice.BackupRef.Name})
	if err == nil && (b == nil || b.Spec.EtcdRef.Name != c.etcd.Name) {
		err = fmt.Errorf("there is no EtcdBackup %s of this Etcd", choice.BackupRef.Name)
	}
	return b, choice.Snapshot, err
}
