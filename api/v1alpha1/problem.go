package v1alpha1

// ProblemSeverity says how urgently a problem needs a person.
// +kubebuilder:validation:Enum=Critical;Warning;Info
type ProblemSeverity string

// The severities of a problem.
const (
	// SeverityCritical means that the cluster accepts no writes.
	SeverityCritical ProblemSeverity = "Critical"
	// SeverityWarning means that a person should check the problem.
	SeverityWarning ProblemSeverity = "Warning"
	// SeverityInfo means that work is in progress, and needs nobody.
	SeverityInfo ProblemSeverity = "Info"
)

// Problem is something that is wrong or in progress. It has the parts of a
// message, so that a program can present them without parsing the message.
type Problem struct {
	// id identifies the problem within one object. It is usually an error code,
	// the type of a warning condition, or the reason of any other condition.
	// Entries with the same id describe the same problem in different words.
	// +optional
	// +kubebuilder:validation:MaxLength=1024
	ID string `json:"id,omitempty"`
	// severity is Critical if the cluster accepts no writes, Warning if a person
	// should check the problem, and Info for work in progress.
	// +optional
	Severity ProblemSeverity `json:"severity,omitempty"`
	// conditions are the types of the conditions that have this message.
	// +optional
	// +listType=atomic
	// +kubebuilder:validation:MaxItems=20
	// +kubebuilder:validation:items:MaxLength=316
	Conditions []string `json:"conditions,omitempty"`
	// code is that of the entry of an Etcd's lastErrors that has this message.
	// +optional
	Code ErrorCode `json:"code,omitempty"`
	// lastOperation is true if an Etcd's lastOperation has this message for the
	// work in progress.
	// +optional
	LastOperation bool `json:"lastOperation,omitempty"`
	// message is the text with which the conditions and the rest of the status
	// report this problem. It joins the other fields.
	// +required
	// +kubebuilder:validation:MaxLength=4096
	Message string `json:"message"`
	// cause says briefly what is wrong.
	// +required
	// +kubebuilder:validation:MaxLength=4096
	Cause string `json:"cause"`
	// detail is the evidence for the cause, such as what Kubernetes reports about
	// each pod.
	// +optional
	// +kubebuilder:validation:MaxLength=4096
	Detail string `json:"detail,omitempty"`
	// risk says what fails, or can be lost, while the problem lasts.
	// +optional
	// +kubebuilder:validation:MaxLength=4096
	Risk string `json:"risk,omitempty"`
	// steps say what to do, in order, at most 32. Stop when the problem is gone,
	// because a later step may give up data.
	// +optional
	// +listType=atomic
	// +kubebuilder:validation:MaxItems=32
	Steps []ProblemStep `json:"steps,omitempty"`
}

// ProblemStep is one step towards the resolution of a problem.
type ProblemStep struct {
	// text says what to do, and under which conditions.
	// +required
	// +kubebuilder:validation:MaxLength=4096
	Text string `json:"text"`
	// command carries out the step in a POSIX shell. Run it only under the
	// conditions that the text names.
	// +optional
	// +kubebuilder:validation:MaxLength=4096
	Command string `json:"command,omitempty"`
}
