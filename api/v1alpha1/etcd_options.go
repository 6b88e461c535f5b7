package v1alpha1

import "encoding/json"

// EtcdOptions are at most 32 of etcd's options, by their names.
// +kubebuilder:validation:MaxProperties=32
type EtcdOptions map[string]OptionValue

// OptionValue is the value of an etcd option, written as a string or as an integer.
// +kubebuilder:validation:Type=""
// +kubebuilder:validation:XIntOrString
// +kubebuilder:validation:MaxLength=1024
type OptionValue string

// UnmarshalJSON keeps an integer as its digits. intstr.IntOrString would fail on more than 32 bits, and
// one such Etcd would then keep the controller from listing any.
func (v *OptionValue) UnmarshalJSON(data []byte) error {
	if len(data) > 0 && data[0] == '"' {
		return json.Unmarshal(data, (*string)(v))
	}
	*v = OptionValue(data)
	return nil
}

// OptionsStatus reports how far spec.etcd.options have been rolled out.
type OptionsStatus struct {
	// verified are the last options with which a member has become ready.
	// +optional
	// +kubebuilder:validation:MaxProperties=32
	Verified map[string]OptionValue `json:"verified,omitempty"`
	// rejected is a hash of the spec's options if a member has crashed with them.
	// The members then run with the verified options.
	// +optional
	// +kubebuilder:validation:MaxLength=16
	Rejected string `json:"rejected,omitempty"`
	// message describes that crash.
	// +optional
	// +kubebuilder:validation:MaxLength=1024
	Message string `json:"message,omitempty"`
}
