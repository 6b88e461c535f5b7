package v1alpha1

import (
	"fmt"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// Defaults of ContinuousBackup.
const (
	DefaultContinuousInterval = 30 * time.Second
	DefaultContinuousWindow   = 24 * time.Hour
)

// ContinuousBackup records every change between snapshots, so that a restore
// can return to any second or revision.
type ContinuousBackup struct {
	// interval is how often recorded changes are uploaded, from 5s to 10m.
	// Losing all volumes loses about this much time of writes. Defaults to 30s.
	// +optional
	// +kubebuilder:default="30s"
	// +kubebuilder:validation:Type=string
	// +kubebuilder:validation:MaxLength=18
	// +kubebuilder:validation:Pattern=`^([0-9]{1,5}[hms]){1,3}$`
	Interval metav1.Duration `json:"interval,omitzero"`

	// window is how long recorded changes are kept, such as 72h. It may span at
	// most 20,000 intervals. Defaults to 24h.
	// +optional
	// +kubebuilder:default="24h"
	// +kubebuilder:validation:Type=string
	// +kubebuilder:validation:MaxLength=18
	// +kubebuilder:validation:Pattern=`^([0-9]{1,5}[hms]){1,3}$`
	Window metav1.Duration `json:"window,omitzero"`
}

// ContinuousStatus reports what a continuous backup has recorded.
type ContinuousStatus struct {
	// ranges lists what can be restored, newest first, at most 50. Between two
	// ranges is a gap, in which only snapshots can be restored.
	// +optional
	// +listType=atomic
	// +kubebuilder:validation:MaxItems=50
	Ranges []RestorableRange `json:"ranges,omitempty"`

	// recordedUntil is the last time at which the object store was known to have
	// every change. Its age is how far the recording is behind.
	// +optional
	RecordedUntil *metav1.Time `json:"recordedUntil,omitempty"`

	// verified is when the recorded changes were last replayed from one snapshot
	// to the next, with an equal result.
	// +optional
	Verified *metav1.Time `json:"verified,omitempty"`
}

// RestorableRange is a period without a gap. Every revision in it can be
// restored. Both ends are included.
type RestorableRange struct {
	// from is the earliest time that can be restored.
	// +required
	From metav1.Time `json:"from"`

	// to is the latest time that can be restored.
	// +required
	To metav1.Time `json:"to"`

	// fromRevision is the earliest revision that can be restored.
	// +required
	// +kubebuilder:validation:Minimum=0
	FromRevision int64 `json:"fromRevision"`

	// toRevision is the latest revision that can be restored.
	// +required
	// +kubebuilder:validation:Minimum=0
	ToRevision int64 `json:"toRevision"`
}

// RestoreTarget selects a state by time or revision. It replaces the name of
// a snapshot, which older releases require, so they refuse a target instead of
// ignoring it. Set exactly one of time, revision and latest.
type RestoreTarget struct {
	// time selects the state after the last change that the manager had received
	// by then, such as 2030-01-02T15:04:05Z. It needs a continuous backup.
	// +optional
	// +kubebuilder:validation:Type=string
	// +kubebuilder:validation:Format=date-time
	// +kubebuilder:validation:MaxLength=25
	// +kubebuilder:validation:Pattern=`^2[0-9]{3}-[0-9]{2}-[0-9]{2}T[0-9]{2}:[0-9]{2}:[0-9]{2}(Z|[+-]([01][0-9]|2[0-3]):[0-5][0-9])$`
	Time *metav1.Time `json:"time,omitempty"` // The format alone admits spellings that Go cannot decode, which would fail every list.

	// revision selects the state at an etcd revision, from a continuous backup
	// or from the history inside a snapshot.
	// +optional
	// +kubebuilder:validation:Minimum=1
	Revision int64 `json:"revision,omitempty"`

	// latest selects the newest state in the object store, whether it is in a
	// snapshot or in recorded changes. Unless baseSnapshot is set, it is refused if
	// that state is the safety snapshot of a restore that may have happened, or is
	// of a recreated Etcd that lacks its predecessor's data.
	// +optional
	Latest bool `json:"latest,omitempty"`

	// baseSnapshot names the snapshot to start from. By default, Quorate chooses
	// one, and never an imported one.
	// +optional
	BaseSnapshot SnapshotName `json:"baseSnapshot,omitempty"`
}

// String returns a phrase such as "revision 48100". It does not name the base snapshot.
func (t RestoreTarget) String() string {
	switch {
	case t.Time != nil:
		return "the state at " + t.Time.UTC().Format(time.RFC3339)
	case t.Revision > 0:
		return fmt.Sprintf("revision %d", t.Revision)
	}
	return "the latest state"
}

// ResolvedTarget is the state that a RestoreTarget has selected.
type ResolvedTarget struct {
	// revision is the revision that the data has.
	// +required
	// +kubebuilder:validation:Minimum=0
	Revision int64 `json:"revision"`

	// time is when the cluster had that revision. It is unset for a revision
	// from the history inside a snapshot, because etcd stores no times.
	// +optional
	Time *metav1.Time `json:"time,omitempty"`

	// baseSnapshot is the snapshot that the state is built from. Users and roles
	// are those of this snapshot.
	// +required
	BaseSnapshot SnapshotName `json:"baseSnapshot"`

	// snapshot is the snapshot that has the state. It is unset until Quorate has
	// built it.
	// +optional
	Snapshot SnapshotName `json:"snapshot,omitempty"`

	// unknownLeases is the number of leases whose lifetime was not recorded. They
	// get the longest lifetime that is known for the cluster, and at least an hour.
	// +optional
	// +kubebuilder:validation:Minimum=0
	UnknownLeases int64 `json:"unknownLeases,omitempty"`

	// warning says why the result may differ from what the cluster had, as when
	// its users were changed close to the target.
	// +optional
	// +kubebuilder:validation:MaxLength=2048
	Warning string `json:"warning,omitempty"`
}

// String returns a phrase such as "revision 48100 (2030-01-02T15:04:05Z)".
func (t ResolvedTarget) String() string {
	if t.Time == nil {
		return fmt.Sprintf("revision %d", t.Revision)
	}
	return fmt.Sprintf("revision %d (%s)", t.Revision, t.Time.UTC().Format(time.RFC3339))
}

// Reasons of the condition Recording, besides those of Ready, and of a continuous backup's events.
const (
	// ReasonRecording means that every change is recorded and uploaded.
	ReasonRecording = "Recording"
	// ReasonAwaitingSnapshot means that changes are recorded, but cannot be restored until a
	// snapshot has been taken.
	ReasonAwaitingSnapshot = "AwaitingSnapshot"
	// ReasonWatchFailed means that no member sends its changes.
	ReasonWatchFailed = "WatchFailed"
	// ReasonRecordingLimit means that the manager has no room for another recording.
	ReasonRecordingLimit = "RecordingLimit"
	// ReasonRecordingHeld means that nothing is recorded while the members have different data.
	ReasonRecordingHeld = "RecordingHeld"
	// ReasonNotRecording is the reason of Ready if snapshots work and the recording does not.
	ReasonNotRecording = "NotRecording"
	// EventRecordingGap means that some changes were not recorded.
	EventRecordingGap = "RecordingGap"
	// EventChangesDamaged means that recorded changes are missing or altered, or do not lead to
	// the next snapshot.
	EventChangesDamaged = "ChangesDamaged"
)
