package v1alpha1

import "k8s.io/apimachinery/pkg/api/resource"

// The modes of AutoCompaction.
const (
	CompactionPeriodic = "Periodic"
	CompactionRevision = "Revision"
	CompactionNever    = "Never"
)

// AutoCompaction configures how much key history etcd keeps.
type AutoCompaction struct {
	// mode is Periodic, Revision or Never. With Never, the controller does not
	// compact the history even if the database is full.
	// +required
	// +kubebuilder:validation:Enum=Periodic;Revision;Never
	Mode string `json:"mode"`

	// retention is a duration for Periodic, such as 30m or 1h, or a number of
	// revisions for Revision, such as "10000". It must be unset for Never.
	// +optional
	// +kubebuilder:validation:MaxLength=16
	Retention string `json:"retention,omitempty"`
}

// The modes of Defragmentation.
const (
	DefragmentationAutomatic = "Automatic"
	DefragmentationNever     = "Never"
)

// Defragmentation configures when the controller defragments the members.
type Defragmentation struct {
	// mode is Automatic or Never. Defaults to Automatic. With Never, the
	// controller does not defragment even if the database is full.
	// +optional
	// +kubebuilder:validation:Enum=Automatic;Never
	Mode string `json:"mode,omitempty"`

	// window is the time of day, in UTC, in which defragmentation may start,
	// such as 22:00-04:30. Defaults to any time. A full database is defragmented
	// at once, because it accepts no writes.
	// +optional
	// +kubebuilder:validation:MaxLength=11
	// +kubebuilder:validation:Pattern=`^([01][0-9]|2[0-3]):[0-5][0-9]-([01][0-9]|2[0-3]):[0-5][0-9]$`
	Window string `json:"window,omitempty"`
}

// The values of spec.storage.onResize.
const (
	ResizeKeep    = "Keep"
	ResizeReplace = "Replace"
)

// EtcdSpace reports the space usage of an Etcd. size and inUse are rounded
// up to MiB, and are updated when they change by more than 5%.
type EtcdSpace struct {
	// size is the size of the largest database file of any member. The quota
	// applies to this size.
	// +optional
	// +kubebuilder:validation:XIntOrString
	// +kubebuilder:validation:MaxLength=32
	Size *resource.Quantity `json:"size,omitempty"`

	// inUse is the part of the database file that defragmentation would not
	// free.
	// +optional
	// +kubebuilder:validation:XIntOrString
	// +kubebuilder:validation:MaxLength=32
	InUse *resource.Quantity `json:"inUse,omitempty"`

	// quota is the database size at which etcd rejects writes.
	// +optional
	// +kubebuilder:validation:XIntOrString
	// +kubebuilder:validation:MaxLength=32
	Quota *resource.Quantity `json:"quota,omitempty"`

	// volume is the capacity of the smallest member volume.
	// +optional
	// +kubebuilder:validation:XIntOrString
	// +kubebuilder:validation:MaxLength=32
	Volume *resource.Quantity `json:"volume,omitempty"`

	// requested is the last spec.storage.size that the controller has seen.
	// +optional
	// +kubebuilder:validation:XIntOrString
	// +kubebuilder:validation:MaxLength=32
	Requested *resource.Quantity `json:"requested,omitempty"`

	// shrinking has the UIDs of the PVCs that have yet to be replaced, because
	// spec.storage.size was lowered. At most 9.
	// +optional
	// +listType=atomic
	// +kubebuilder:validation:MaxItems=9
	// +kubebuilder:validation:items:MaxLength=64
	Shrinking []string `json:"shrinking,omitempty"`

	// free is the least space that a restore can use on any member's volume. It
	// is measured every five minutes while all members are ready.
	// +optional
	// +kubebuilder:validation:XIntOrString
	// +kubebuilder:validation:MaxLength=32
	Free *resource.Quantity `json:"free,omitempty"`

	// singlePod is true if a member's PVC has the access mode ReadWriteOncePod,
	// so that a restore cannot use the volume while the member runs.
	// +optional
	SinglePod bool `json:"singlePod,omitempty"`
}
