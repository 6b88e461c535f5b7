package backup

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/go-logr/logr"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/internal/backup"
	"github.com/quorate/quorate/internal/base/conditions"
	"github.com/quorate/quorate/internal/snapshot"
	"github.com/quorate/quorate/internal/snapshot/changes"
	"github.com/quorate/quorate/internal/snapshot/stored"
	"github.com/quorate/quorate/internal/store"
	"github.com/quorate/quorate/reconcilers/cycle"
)

// backupCycle is what the parts of one reconcile share: what was read, and what is to be reported.
type backupCycle struct {
	*Reconciler
	frame
	log     logr.Logger
	backup  v1alpha1.Backup
	subject subject
	keys    backup.Keys
	memory  *memory

	store store.Store
	seen  *backup.Catalog // nil while the store was not read
	// vanished are snapshots that somebody else removed, left is the newest that was there then.
	vanished []string
	left     *backup.Entry
	// markerDoubt is why the marker in the store is not obeyed; nil if it is, or there is none.
	markerDoubt error
	// restoreOverdue is set if a Talos restore holds up the backups of a cluster that may be serving writes.
	restoreOverdue bool
	// earlierEtcds is status.earlierEtcds, which an older CRD drops at each write.
	earlierEtcds []v1alpha1.EarlierEtcd
	// dueAt is the time of the next scheduled snapshot.
	dueAt   time.Time
	trouble *trouble

	// inParts is the Etcd's request for a safety snapshot in two parts, if it is for this backup.
	inParts *v1alpha1.SnapshotRequest
	// took names the snapshot that this reconcile has taken.
	took string
	// listedSegments is the length of this reconcile's last listing.
	listedSegments int
	// awaitsFreeName is set if a snapshot only waits for the next second.
	awaitsFreeName bool

	// stored is the frame's copy of the backup as it was last read or written.
	stored v1alpha1.Backup
	// recording is nil if the backup neither records nor has recorded changes.
	recording *recording
}

// frame is a cycle.Frame of any kind of backup.
type frame interface {
	AgainWithin(time.Duration)
	Condition(kind string) *metav1.Condition
	SetCondition(kind string, is bool, reason, message string)
	SetConditionStatus(kind string, is metav1.ConditionStatus, reason, message string)
	Record(eventType, reason, text string)
	Warn(reason, text string)
	WriteStatus(context.Context) error
	Result(error) (reconcile.Result, error)
}

// subject is the part of a cycle that depends on what is backed up: an Etcd, a TalosCluster or an external cluster.
type subject interface {
	// observe reads the subject, and sets the cycle's store and keys.
	observe(context.Context) error
	// available ends the cycle while no snapshot may be taken or removed.
	available(context.Context) error
	// request returns the snapshot that the subject's own controller waits for, or nil.
	request() *v1alpha1.SnapshotRequest
	// safetyRequest returns that request if it is in parts and for this backup, or nil.
	safetyRequest(context.Context) (*v1alpha1.SnapshotRequest, error)
	// isRestoring reports whether a restore is in progress although the subject is available.
	isRestoring(context.Context) (bool, error)
	// isInTransition reports whether Quorate is starting or stopping the cluster, so that a snapshot may fail.
	isInTransition(context.Context) bool
	// announce says in the status that a snapshot is being taken.
	announce()
	// sources returns the members to ask, and notes in meta whose snapshot it is.
	sources(ctx context.Context, meta *snapshot.Meta) ([]stored.Source, error)
	// unsavedVersion returns the IDs of the members whose disputed data has no snapshot yet, or nil.
	unsavedVersion() []string
	// versionSources is sources for a snapshot of that data.
	versionSources(ctx context.Context, meta *snapshot.Meta) ([]stored.Source, error)
	// report sets the conditions that only this kind has.
	report()
	// pinned returns the names of the snapshots that stay, whatever the retention.
	pinned(context.Context) (map[string]bool, error)
	// watched describes the cluster to its recording. It returns false if the cluster does not exist.
	watched() (watched, bool)
	// isTargeted reports whether a restore may be reading the store for a time or a revision.
	isTargeted(context.Context) (bool, error)
}

// withoutEtcd has the methods of a subject that only an Etcd's controller gives a meaning to. A Talos restore saves
// its own safety snapshot, and its marker makes the subject unavailable until the cluster serves again.
type withoutEtcd struct{}

func (withoutEtcd) request() *v1alpha1.SnapshotRequest                               { return nil }
func (withoutEtcd) safetyRequest(context.Context) (*v1alpha1.SnapshotRequest, error) { return nil, nil }
func (withoutEtcd) isRestoring(context.Context) (bool, error)                        { return false, nil }
func (withoutEtcd) isInTransition(context.Context) bool                              { return false }
func (withoutEtcd) unsavedVersion() []string                                         { return nil }

func (withoutEtcd) versionSources(context.Context, *snapshot.Meta) ([]stored.Source, error) {
	return nil, errors.ErrUnsupported
}

func (r *Reconciler) newCycle(backup v1alpha1.Backup) *backupCycle {
	c := &backupCycle{Reconciler: r, backup: backup, memory: r.memories.of(backup), log: r.Log.WithValues(kindOf(backup), client.ObjectKeyFromObject(backup).String())}
	c.earlierEtcds = backup.BackupStatus().EarlierEtcds
	o := cycle.Options{Client: r.Client, Events: r.Events, Clock: r.Clock, Log: c.log, Action: "Reconcile", Soonest: soonest}
	switch b := backup.(type) {
	case *v1alpha1.EtcdBackup:
		f := cycle.New(b, o)
		c.frame, c.stored, c.subject = &f, f.Stored, &etcdSubject{backupCycle: c, object: b}
	case *v1alpha1.TalosEtcdBackup:
		f := cycle.New(b, o)
		c.frame, c.stored, c.subject = &f, f.Stored, &talosSubject{backupCycle: c, object: b}
	case *v1alpha1.ExternalEtcdBackup:
		f := cycle.New(b, o)
		c.frame, c.stored, c.subject = &f, f.Stored, &externalSubject{backupCycle: c, object: b}
	}
	return c
}

// The kinds of backups, as logs and metrics name them.
const (
	etcdKind     = "etcdbackup"
	talosKind    = "talosetcdbackup"
	externalKind = "externaletcdbackup"
)

func kindOf(b v1alpha1.Backup) string {
	switch b.(type) {
	case *v1alpha1.EtcdBackup:
		return etcdKind
	case *v1alpha1.ExternalEtcdBackup:
		return externalKind
	}
	return talosKind
}

// trouble is what stands in the way. What is for a person to heal stalls the backup.
type trouble struct {
	reason, text string
	stalls       bool
}

// stop notes what stands in the way, and ends the steps.
func (c *backupCycle) stop(t trouble) error {
	c.trouble = &t
	if t.reason == v1alpha1.ReasonScheduleUnusable { // It lasts until somebody edits the spec.
		c.poll(unwell)
	} else {
		c.AgainWithin(unwell)
	}
	return cycle.ErrOver
}

// poll asks for another reconcile while something may last for days. Each reconcile lists all segments, and
// stores charge for that, so the pause grows with their number.
func (c *backupCycle) poll(pause time.Duration) {
	c.AgainWithin(max(pause, time.Duration(c.listedSegments)*pollPausePerSegment))
}

// failed notes an error that has a reason, and gives back one that has none.
func (c *backupCycle) failed(err error) error {
	if t, ok := c.judge(err); ok {
		return c.stop(t)
	}
	return err
}

// catalog reads what is in the store. While a restore's marker is there, nothing is
// written: etcd may be away, or be another one soon.
func (c *backupCycle) catalog(ctx context.Context) error {
	if err := c.readCatalog(ctx); err != nil {
		return c.failed(err)
	}
	c.compare()
	c.recallAnswer()
	isInherited := c.mayListOtherStore() && len(c.seen.Taken) > 0
	if isInherited || c.seen.MayHaveSegments() {
		c.ensureRecording()
	} else {
		c.earlierEtcds = nil
	}
	return c.subject.available(ctx)
}

func (c *backupCycle) readCatalog(ctx context.Context) error {
	seen, err := c.metadata.List(ctx, string(c.backup.GetUID()), backup.OpenFor(c.backup, c.store, c.keys))
	if err != nil {
		return err
	}
	w, _ := c.subject.watched()
	seen.Current = w.source
	c.seen = &seen
	return nil
}

func (c *backupCycle) userRequest() string {
	return conditions.Request(c.backup, v1alpha1.AnnotationBackupRequested)
}

// recallAnswer finds the snapshot for a request that the status does not know to be answered. That status was
// never written, or a restore has reverted it: a requested snapshot contains its own open request.
func (c *backupCycle) recallAnswer() {
	status, asked := c.backup.BackupStatus(), c.userRequest()
	if asked != "" && slices.ContainsFunc(c.seen.Taken, func(e backup.Entry) bool {
		listed := slices.ContainsFunc(status.Snapshots, func(s v1alpha1.Snapshot) bool { return s.Name == e.Name })
		return e.Request == asked && !listed && !e.Time.Before(c.backup.GetCreationTimestamp().Time)
	}) {
		status.ObservedBackupRequest = asked
	}
}

func (c *backupCycle) ensureRecording() {
	c.recording = c.recordings.get(kindOf(c.backup), client.ObjectKeyFromObject(c.backup), c.backup.GetUID())
}

// archive must be called after observe has succeeded.
func (c *backupCycle) archive() changes.Archive {
	a := changes.ArchiveOf(c.backup, c.store, c.keys.Key, c.keys.ClusterID)
	w, _ := c.subject.watched()
	a.Scratch, a.Owner.EtcdUID = c.Scratch, w.source.EtcdUID
	if worker, ok := c.Inspector.(changes.Rebuilder); ok {
		a.Worker = worker
	}
	if c.mayListOtherStore() {
		a.Recorded = changes.Recorded{}
	}
	return a
}

// compare notes which snapshots are gone since the status was written.
func (c *backupCycle) compare() {
	if !c.mayListOtherStore() {
		known := append(c.backup.BackupStatus().AllSnapshots(), c.memory.get().unlisted...)
		c.vanished = c.seen.Vanished(known, backup.PolicyOf(c.backup), c.Clock.Now())
		c.left = c.seen.Newest(c.Clock.Now())
	}
}

// remember writes down what is in the store, for what becomes of it there.
func (c *backupCycle) remember() {
	s := c.backup.BackupStatus()
	fitting, unlisted := c.seen.FitStatus(backup.PolicyOf(c.backup), c.Clock.Now())
	c.memory.update(func(r *remembered) { r.unlisted = unlisted })
	s.Snapshots, s.OtherSnapshots = fitting.StatusSnapshots(), c.seen.StatusOtherSnapshots()
	s.EarlierEtcds = c.earlierEtcds
	if s.SignedSince == nil && slices.ContainsFunc(s.Snapshots, func(s v1alpha1.Snapshot) bool { return s.Signed }) {
		now := metav1.NewTime(c.Clock.Now())
		s.SignedSince = &now
	}
}

// isSaving reports whether a safety snapshot needs the changes to be recorded.
func (c *backupCycle) isSaving() bool {
	s := c.backup.BackupStatus().Safety
	return s != nil && s.Failure == ""
}

func (c *backupCycle) failedOrNil(err error) error {
	if err == nil {
		return nil
	}
	return c.failed(err)
}

// mayListOtherStore reports whether the spec has changed since the status listed the store, and so may name another one.
func (c *backupCycle) mayListOtherStore() bool {
	return c.memory.get().isStoreUnread || c.stored.BackupStatus().ObservedGeneration != c.backup.GetGeneration()
}
