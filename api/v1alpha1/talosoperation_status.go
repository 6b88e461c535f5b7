package v1alpha1

import (
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// OperationPhase is the lifecycle phase of an operation.
// +kubebuilder:validation:Enum=Pending;Running;Paused;Held;Completed
type OperationPhase string

const (
	// PhasePending means that the operation was accepted and has not started.
	PhasePending OperationPhase = "Pending"
	// PhaseRunning means that the operation is in progress.
	PhaseRunning OperationPhase = "Running"
	// PhasePaused means that a failure stopped the operation. The status gives the cause and
	// what to do.
	PhasePaused OperationPhase = "Paused"
	// PhaseHeld means that a restore brought the operation back unfinished, and that a user
	// must release it.
	PhaseHeld OperationPhase = "Held"
	// PhaseCompleted means that the operation succeeded. In any other phase, a TalosOperation
	// counts as unfinished.
	PhaseCompleted OperationPhase = "Completed"
)

// TalosOperationStatus is the progress of a TalosOperation. Only the
// controller writes it.
type TalosOperationStatus struct {
	// observedGeneration is the metadata.generation that this status reflects.
	// +optional
	// +kubebuilder:validation:Minimum=0
	ObservedGeneration int64 `json:"observedGeneration,omitempty"`
	// phase is Pending, Running, Paused, Held or Completed.
	// +optional
	Phase OperationPhase `json:"phase,omitempty"`
	// failureReason explains why the operation is paused and how to continue.
	// +optional
	// +kubebuilder:validation:MaxLength=4096
	FailureReason string `json:"failureReason,omitempty"`
	// etcdRestore is the progress of an etcd-restore operation.
	// +optional
	EtcdRestore *EtcdRestoreStatus `json:"etcdRestore,omitempty"`
	// conditions describe the state of the operation. Ready: the operation has
	// completed. Reconciling and Stalled are present only while True.
	// +optional
	// +listType=map
	// +listMapKey=type
	// +kubebuilder:validation:MaxItems=16
	Conditions []metav1.Condition `json:"conditions,omitempty"`
	// problems has the identity, the severity and the parts of the messages in
	// conditions, at most 16. A message without an entry is complete in itself.
	// +optional
	// +listType=atomic
	// +kubebuilder:validation:MaxItems=16
	Problems []Problem `json:"problems,omitempty"`
}

// RestoreStep is a step of an etcd restore.
// +kubebuilder:validation:Enum=Wiping;Recovering;Rejoining;Reconciling
type RestoreStep string

const (
	// StepWiping erases the etcd data of every control plane node. It cannot be undone.
	StepWiping RestoreStep = "Wiping"
	// StepRecovering starts etcd from the snapshot on one control plane node.
	StepRecovering RestoreStep = "Recovering"
	// StepRejoining waits for the other control plane nodes to join.
	StepRejoining RestoreStep = "Rejoining"
	// StepReconciling reconciles every machine against the restored state.
	StepReconciling RestoreStep = "Reconciling"
)

// EtcdRestoreStatus is the progress of an etcd restore.
type EtcdRestoreStatus struct {
	// step is Wiping, Recovering, Rejoining or Reconciling. It is empty before
	// the first step, while nothing has been changed.
	// +optional
	Step RestoreStep `json:"step,omitempty"`
	// target names the TalosMachine on which etcd is started from the snapshot.
	// +optional
	// +kubebuilder:validation:MaxLength=253
	Target string `json:"target,omitempty"`
	// snapshotTime is when the snapshot was taken.
	// +optional
	SnapshotTime *metav1.Time `json:"snapshotTime,omitempty"`
	// requestedAt is when the restore was requested.
	// +optional
	RequestedAt *metav1.Time `json:"requestedAt,omitempty"`
	// reconcileRequest is the value that every machine must report in
	// status.observedReconcileRequest before the restore completes.
	// +optional
	// +kubebuilder:validation:MaxLength=253
	ReconcileRequest string `json:"reconcileRequest,omitempty"`
	// message reports what the restore is doing or waiting for.
	// +optional
	// +kubebuilder:validation:MaxLength=4096
	Message string `json:"message,omitempty"`
}
