package engine

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/go-logr/logr"
	"k8s.io/utils/clock"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/guard"
	"github.com/quorate/quorate/internal/backup"
	"github.com/quorate/quorate/internal/snapshot"
	"github.com/quorate/quorate/internal/snapshot/changes"
	"github.com/quorate/quorate/internal/snapshot/recorder"
	"github.com/quorate/quorate/internal/snapshot/stored"
	"github.com/quorate/quorate/internal/snapshot/timeline"
	"github.com/quorate/quorate/internal/store"
)

// Status is the state of a backup that its host may keep across restarts. The engine sets no conditions.
type Status = v1alpha1.TalosEtcdBackupStatus

// Input is all that one cycle needs.
type Input struct {
	Environment
	Settings Settings
	Source   Source
	Host     Host
	Listener Listener
	// Status is changed by the cycle. The host keeps Saved equal to what it has last saved. Both may be one empty status.
	Status, Saved *Status
}

// Environment is what the backups of a process share.
type Environment struct {
	Clock     clock.PassiveClock
	Log       logr.Logger
	Inspector changes.Rebuilder
	// Scratch is the directory for unencrypted snapshots, and Pool divides its space.
	Scratch string
	Pool    *snapshot.Pool
	Budget  *recorder.Budget
	Cache   *backup.Cache
	// ClockOffset is that of recorder.Config, and may be nil.
	ClockOffset func() time.Duration
	// Version is Quorate's.
	Version string
}

// Settings describe one backup.
type Settings struct {
	backup.Policy
	// Names are those of the settings, for messages.
	Names backup.Names
	// ID is the backup's key in the cache. The backups of one Namespace share their part of the pool.
	ID, Namespace string
	// Generation changes with the settings. The schedule begins at Created.
	Generation int64
	Created    time.Time
	// Writer tells the backup's snapshots from those of other backups with the same name and keys.
	Writer string
	// IsCommand is set if a restart loses the status. Only the store then tells which snapshots are the backup's own, when one is due,
	// and which were put back. OverridesRetention includes those that the writer has taken with another policy.
	IsCommand, OverridesRetention bool
	// HasSibling is set if another resource backs up the same cluster into the same place.
	HasSibling bool
	// Request asks for a snapshot, unless the status has it as ObservedBackupRequest.
	Request string
	// Store describes the store in messages. A change of Destination, such as another prefix, restarts the recorder.
	Store, Destination string
	// SnapshotCommand requests a snapshot, and may be empty. RestoreCommand returns a command for a predecessor's data.
	SnapshotCommand string
	RestoreCommand  func(timeline.State) string
}

// Host is the caller of a cycle.
type Host interface {
	// Open prepares the repository and the source. Repository may be called once it has succeeded.
	Open(context.Context) error
	Repository() backup.Repository
	// SaveStatus saves Input.Status. Announce does so with the news that a snapshot is being taken; progress may be empty.
	SaveStatus(context.Context) error
	Announce(ctx context.Context, progress string) error
	// Report saves Input.Status, and publishes the outcome. It is called before long work, and at the end.
	Report(context.Context, *Outcome) error
	// CountAttempt is called after each attempt to take a snapshot.
	CountAttempt(took time.Duration, err error)
	// WatchForWork returns a function that reports whether the input has changed since, so that long work has to give way.
	WatchForWork() func(context.Context) bool
}

// Listener gets the news of a recording and of the store, also between cycles and concurrently with them.
type Listener interface {
	// RequestCycle asks for a Run within a time.
	RequestCycle(within time.Duration)
	// RecordingChanged is called after each upload, and regularly while one hangs; see Engine.DescribeRecording.
	RecordingChanged(context.Context)
	// ReportGaps reports changes that were missed or damaged. reason and action are those of an event.
	ReportGaps(reason, action string, gaps int, text string)
	// SecondPartIsReady is called when Engine.SecondPart has a new result.
	SecondPartIsReady()
	// CurrentKey returns the key that a cycle would use now.
	CurrentKey(context.Context) (*snapshot.Key, error)
}

// Source is the cluster that is backed up.
type Source interface {
	Operator
	// Cluster returns false if the cluster does not exist, or Host.Open has not found it.
	Cluster() (Cluster, bool)
	// CheckAvailable returns a Problem while no snapshot may be taken or deleted.
	CheckAvailable(context.Context) error
	// Members returns the members to take a snapshot from, and notes in meta whose snapshot it is.
	Members(ctx context.Context, meta *snapshot.Meta) ([]stored.Source, error)
	// Pinned returns the names of the snapshots that stay, whatever the retention.
	Pinned(context.Context, *backup.Catalog) (map[string]bool, error)
	// IsTargeted reports whether a restore may be reading the store for a time or a revision.
	IsTargeted(context.Context) (bool, error)
}

// DefaultQuota is etcd's, in bytes.
const DefaultQuota = 2 << 30

// ErrRestoring is the result of Cluster.MayWrite while a restore uses the store.
var ErrRestoring = errors.New("a restore is in progress")

// Cluster describes a Source. Its functions outlive the cycle, and must refer to nothing of it.
type Cluster struct {
	Source changes.Source
	// IsConfirmed is set if a member has shown in this cycle that Source runs.
	IsConfirmed bool
	// Identity changes when the recorder must start again.
	Identity   string
	IsExternal bool
	Quota      int64
	// IsDisputed is set while the members have different data, and IsOverwritten until a user acknowledges that one version was lost.
	IsDisputed, IsOverwritten bool
	LastRestore               timeline.Restore
	// CompletedOperations has the guard.Fingerprint of each operation that has replaced the cluster.
	CompletedOperations []string
	// Mismatch is when a member was last found with wrong data.
	Mismatch time.Time
	// ForbidsDeletions is set if the last CheckAvailable has found a restore's marker that cannot be verified, and while an Etcd is
	// held by a restore of Kubernetes, which has also reverted the backup's retention and window.
	ForbidsDeletions bool
	// HasV2Keys is set if the cluster may have keys in etcd's v2 store, which no snapshot contains.
	HasV2Keys bool

	// The fields below are those of recorder.Config.
	Members     func(context.Context) ([]recorder.Source, error)
	MaxResponse int
	MayWrite    func(context.Context, store.Store) error
	OnReplaced  func()
}

// history changes when the cluster is restored or replaced.
func (c Cluster) history() string { return fmt.Sprint(c.Source, c.LastRestore) }

func (c Cluster) isResultOf(restore string) bool {
	return slices.Contains(c.CompletedOperations, guard.Fingerprint(restore))
}

func forbidsDeletions(s Source) bool {
	cluster, _ := s.Cluster()
	return cluster.ForbidsDeletions
}

// Operator is the controller that asks a Source for snapshots, as that of an Etcd does.
type Operator interface {
	// Request returns the snapshot that the controller waits for, or nil.
	Request() *v1alpha1.SnapshotRequest
	// SafetyRequest returns that request if it is in parts and for this backup, or nil.
	SafetyRequest(context.Context) (*v1alpha1.SnapshotRequest, error)
	// IsRestoring reports whether a restore is in progress although the cluster is available.
	IsRestoring(context.Context) (bool, error)
	// IsInTransition reports whether the controller is starting or stopping the cluster, so that a snapshot may fail.
	IsInTransition(context.Context) bool
	// UnsavedVersion returns the IDs of the members whose disputed data has no snapshot yet, or nil.
	UnsavedVersion(*backup.Catalog) []string
	// VersionMembers is Source.Members for a snapshot of that data.
	VersionMembers(ctx context.Context, ids []string, meta *snapshot.Meta) ([]stored.Source, error)
}

// NoOperator is the Operator of a Source that has no such controller.
type NoOperator struct{}

func (NoOperator) Request() *v1alpha1.SnapshotRequest                               { return nil }
func (NoOperator) SafetyRequest(context.Context) (*v1alpha1.SnapshotRequest, error) { return nil, nil }
func (NoOperator) IsRestoring(context.Context) (bool, error)                        { return false, nil }
func (NoOperator) IsInTransition(context.Context) bool                              { return false }
func (NoOperator) UnsavedVersion(*backup.Catalog) []string                          { return nil }
func (NoOperator) VersionMembers(context.Context, []string, *snapshot.Meta) ([]stored.Source, error) {
	return nil, errors.ErrUnsupported
}
