package state

import "time"

// Event is what the status needs of a Kubernetes event. It is zero if there is none.
type Event struct {
	Reason, Note string
	At           time.Time
}

// PodEvents are the newest events that explain a member's pod.
type PodEvents struct {
	// Obstacle keeps the containers of the current pod from being created, or its PVC from being bound.
	Obstacle Event
	// Disruption is the eviction or the preemption of this pod, or of an earlier one with its name.
	Disruption Event
}

// The reasons that the kubelet, the scheduler and the volume controllers give in events and in a pod's status.
const (
	ReasonFailedMount        = "FailedMount"
	ReasonFailedAttach       = "FailedAttachVolume"
	ReasonFailedSandbox      = "FailedCreatePodSandBox"
	ReasonProvisioningFailed = "ProvisioningFailed"
	ReasonEvicted            = "Evicted"
	ReasonPreempted          = "Preempted"
	// ReasonPreempting is the kubelet's own preemption, for a critical pod.
	ReasonPreempting = "Preempting"
)
