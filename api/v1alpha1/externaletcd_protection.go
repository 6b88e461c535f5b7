package v1alpha1

// These are reasons of an ExternalEtcd's condition Protected, which is True with each of them.
const (
	// ReasonOverridden means that status.overrides lists objects that are not protected.
	ReasonOverridden = "Overridden"
	// ReasonPodsCounted means that the manager gets no member list, so admission counts the ready pods instead.
	ReasonPodsCounted = "PodsCounted"
)
