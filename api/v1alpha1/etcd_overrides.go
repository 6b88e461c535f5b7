package v1alpha1

import metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

// EventCheckSkipped means that the controller has found an annotation that skips a check.
const EventCheckSkipped = "CheckSkipped"

// Override is an annotation that skips a check, on a cluster, on one of its objects
// or Nodes, or on the Secret with the key of its backup.
type Override struct {
	// kind is the kind of the annotated object, such as Pod.
	// +required
	// +kubebuilder:validation:MaxLength=63
	Kind string `json:"kind"`
	// name is the name of the annotated object.
	// +required
	// +kubebuilder:validation:MaxLength=253
	Name string `json:"name"`
	// uid tells the annotated object from an earlier one with the same name.
	// +optional
	// +kubebuilder:validation:MaxLength=63
	UID string `json:"uid,omitempty"`
	// annotation is quorate.dev/skip-protection or quorate.dev/skip-restart-check.
	// +required
	// +kubebuilder:validation:MaxLength=63
	Annotation string `json:"annotation"`
	// fieldManager has set the annotation, according to the object's managedFields.
	// A client chooses this name itself, so it does not identify a user.
	// +optional
	// +kubebuilder:validation:MaxLength=128
	FieldManager string `json:"fieldManager,omitempty"`
	// since is the earliest time at which the annotation is known to have been set.
	// +required
	Since metav1.Time `json:"since"`
}
