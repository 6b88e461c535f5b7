package v1alpha1

// RestoreKeysMarker is the only entry that spec.without may have in a restore-keys operation. It is optional. The managers of 0.2
// and 0.3 would take that kind for a quorum recovery, but they refuse to exclude a member that does not exist.
const RestoreKeysMarker = "restore-keys needs a newer Quorate"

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
	// that was written or deleted after it is left alone, so a recreated
	// operation undoes no later deletion. It is required unless dryRun is set,
	// and a dry run reports it in status.keys.plannedRevision.
	// +optional
	// +kubebuilder:validation:Minimum=1
	PlannedRevision int64 `json:"plannedRevision,omitempty"`

	// includeLeased also restores keys whose lease still exists, with that
	// lease. Defaults to false, because such keys are usually locks or
	// registrations. A key whose lease has ended is never restored.
	// +optional
	IncludeLeased bool `json:"includeLeased,omitempty"`

	// dryRun only counts the keys, and writes nothing. Defaults to false.
	// +optional
	DryRun bool `json:"dryRun,omitempty"`
}

// KeysStatus is the progress of a restore-keys operation.
type KeysStatus struct {
	// revision is the revision at which the source is read.
	// +optional
	// +kubebuilder:validation:Minimum=0
	Revision int64 `json:"revision,omitempty"`

	// plannedRevision is that of the spec, or the cluster's revision when a dry
	// run began.
	// +optional
	// +kubebuilder:validation:Minimum=0
	PlannedRevision int64 `json:"plannedRevision,omitempty"`

	KeyCounts `json:",inline"`
}

// KeyCounts counts the selected keys by what happened to them, or would happen
// to them after a dry run.
type KeyCounts struct {
	// created is the number of missing keys that were written.
	// +optional
	// +kubebuilder:validation:Minimum=0
	Created int64 `json:"created,omitempty"`

	// overwritten is the number of existing keys whose value was replaced.
	// +optional
	// +kubebuilder:validation:Minimum=0
	Overwritten int64 `json:"overwritten,omitempty"`

	// identical is the number of keys that already had the value.
	// +optional
	// +kubebuilder:validation:Minimum=0
	Identical int64 `json:"identical,omitempty"`

	// kept is the number of keys that have another value and were left alone,
	// because overwrite is not set.
	// +optional
	// +kubebuilder:validation:Minimum=0
	Kept int64 `json:"kept,omitempty"`

	// changed is the number of keys that were left alone, because they were
	// written or deleted after plannedRevision.
	// +optional
	// +kubebuilder:validation:Minimum=0
	Changed int64 `json:"changed,omitempty"`

	// leased is the number of keys that were skipped because of a lease.
	// +optional
	// +kubebuilder:validation:Minimum=0
	Leased int64 `json:"leased,omitempty"`

	// tooLarge is the number of keys that could not be written within etcd's
	// max-request-bytes.
	// +optional
	// +kubebuilder:validation:Minimum=0
	TooLarge int64 `json:"tooLarge,omitempty"`

	// bytes is the size of the created and overwritten keys and their values.
	// +optional
	// +kubebuilder:validation:Minimum=0
	Bytes int64 `json:"bytes,omitempty"`
}
