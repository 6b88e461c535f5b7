package v1alpha1

// KeysRestore selects keys that are written back into the running cluster.
type KeysRestore struct {
	// prefix selects the keys that begin with it. An empty prefix selects all
	// keys.
	// +required
	// +kubebuilder:validation:MaxLength=4096
	Prefix string `json:"prefix"`

	// backupRef names the EtcdBackup to read from. If unset, the keys are read
	// from the running cluster at target.revision.
	// +optional
	BackupRef LocalRef `json:"backupRef,omitzero"`

	// snapshot is the name of the snapshot to read. Set either snapshot or
	// target.
	// +optional
	Snapshot SnapshotName `json:"snapshot,omitempty"`

	// target selects the state to read by time or revision.
	// +optional
	Target *RestoreTarget `json:"target,omitempty"`

	// overwrite also replaces keys that exist with another value, unless they
	// changed after plannedRevision. Defaults to false, which only creates
	// missing keys.
	// +optional
	Overwrite bool `json:"overwrite,omitempty"`

	// plannedRevision is the cluster's revision when the plan was made. A key
	// that changed after it is never overwritten. It is required with overwrite.
	// +optional
	// +kubebuilder:validation:Minimum=1
	PlannedRevision int64 `json:"plannedRevision,omitempty"`

	// includeLeased also restores keys that had a lease. Defaults to false,
	// because such keys are usually locks or registrations of their owners.
	// +optional
	IncludeLeased bool `json:"includeLeased,omitempty"`
}

// KeyCounts counts the selected keys by what happened to them.
type KeyCounts struct {
	// created is the number of missing keys that were written.
	// +optional
	Created int64 `json:"created,omitempty"`

	// overwritten is the number of existing keys whose value was replaced.
	// +optional
	Overwritten int64 `json:"overwritten,omitempty"`

	// identical is the number of keys that already had the value.
	// +optional
	Identical int64 `json:"identical,omitempty"`

	// kept is the number of keys that have another value and were left alone.
	// +optional
	Kept int64 `json:"kept,omitempty"`

	// leased is the number of keys that were skipped because they had a lease.
	// +optional
	Leased int64 `json:"leased,omitempty"`
}
