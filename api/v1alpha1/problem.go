package v1alpha1

// Problem has the parts of a message, so that a program can present them
// without parsing the message.
type Problem struct {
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
