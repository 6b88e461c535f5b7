package v1alpha1

import "k8s.io/apimachinery/pkg/api/resource"

// The modes of AutoCompaction.
const (
	CompactionPeriodic = "Periodic"
	CompactionRevision = "Revision"
	CompactionNever    = "Never"
)

// AutoCompaction says how much of the history of keys etcd keeps.
type AutoCompaction struct {
	// mode is Periodic, Revision or Never. With Never the controller does not
	// compact either when the database is full.
	// +required
	// +kubebuilder:validation:Enum=Periodic;Revision;Never
	Mode string `json:"mode"`

	// retention is a time with its unit for Periodic, such as 30m or 1h, and a
	// number of revisions for Revision, such as "10000". Never has none.
	// +optional
	// +kubebuilder:validation:MaxLength=16
	Retention string `json:"retention,omitempty"`
}

// The values of spec.storage.onResize.
const (
	ResizeKeep    = "Keep"
	ResizeReplace = "Replace"
)

// EtcdSpace says how full an Etcd is. size and inUse are rounded up to MiB, and
// follow changes of more than a twentieth.
type EtcdSpace struct {
	// size is that of the largest member's database file, which the quota counts.
	// +optional
	// +kubebuilder:validation:XIntOrString
	// +kubebuilder:validation:MaxLength=32
	Size *resource.Quantity `json:"size,omitempty"`

	// inUse is the part of that file which defragmenting would not free.
	// +optional
	// +kubebuilder:validation:XIntOrString
	// +kubebuilder:validation:MaxLength=32
	InUse *resource.Quantity `json:"inUse,omitempty"`

	// quota is the size at which etcd takes no more writes.
	// +optional
	// +kubebuilder:validation:XIntOrString
	// +kubebuilder:validation:MaxLength=32
	Quota *resource.Quantity `json:"quota,omitempty"`

	// volume is the capacity of the smallest member's volume.
	// +optional
	// +kubebuilder:validation:XIntOrString
	// +kubebuilder:validation:MaxLength=32
	Volume *resource.Quantity `json:"volume,omitempty"`
}
