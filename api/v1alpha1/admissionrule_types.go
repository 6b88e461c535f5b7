package v1alpha1

import (
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// AdmissionRule is a rule of your own that Quorate's webhook enforces on one of
// Quorate's kinds. It can only add refusals, and never applies to the
// controller. Its name is its ID, which ends each of its messages.
//
// +kubebuilder:object:root=true
// +kubebuilder:resource:path=admissionrules,singular=admissionrule,shortName=qrule,scope=Cluster
// +kubebuilder:subresource:status
// +kubebuilder:printcolumn:name="Resource",type=string,JSONPath=`.spec.resource`,description="The resource that the rule applies to"
// +kubebuilder:printcolumn:name="Action",type=string,JSONPath=`.spec.action`,description="What happens to a request that violates the rule"
// +kubebuilder:printcolumn:name="Ready",type=string,JSONPath=`.status.conditions[?(@.type=="Ready")].status`,description="Whether every replica of the webhook enforces the rule"
// +kubebuilder:printcolumn:name="Violations",type=integer,JSONPath=`.status.totalViolations`,description="The number of existing objects that violate the rule"
// +kubebuilder:printcolumn:name="Age",type=date,JSONPath=`.metadata.creationTimestamp`
type AdmissionRule struct {
	metav1.TypeMeta   `json:",inline"`
	metav1.ObjectMeta `json:"metadata,omitempty"`

	// spec is the rule.
	// +required
	Spec AdmissionRuleSpec `json:"spec"`

	// status reports where the rule is enforced, and which objects violate it.
	// Read-only.
	// +optional
	// +kubebuilder:default={"observedGeneration":-1}
	Status AdmissionRuleStatus `json:"status,omitzero"`
}

// RuleAction is what happens to a request that violates an AdmissionRule.
// +kubebuilder:validation:Enum=Deny;Warn;Audit
type RuleAction string

const (
	// RuleDeny refuses the request.
	RuleDeny RuleAction = "Deny"
	// RuleWarn admits the request, returns the rule's message as a warning, and records the user.
	RuleWarn RuleAction = "Warn"
	// RuleAudit admits the request, and records it in the audit log, the webhook's log and its metrics.
	RuleAudit RuleAction = "Audit"
)

// RuleResource is the plural name of a kind that an AdmissionRule can apply to or read.
// +kubebuilder:validation:Enum=etcds;etcdbackups;etcdoperations;talosclusters;talosmachines;talosetcdbackups;talosoperations;externaletcds;externaletcdbackups
type RuleResource string

// AdmissionRuleSpec has the fields of a rule file that apply to the webhook.
type AdmissionRuleSpec struct {
	// doc describes the rule in one line.
	// +optional
	// +kubebuilder:validation:MaxLength=1024
	Doc string `json:"doc,omitempty"`

	// resource is the plural name of the kind that the rule applies to.
	// +required
	Resource RuleResource `json:"resource"`

	// operations lists the operations that the rule applies to. Defaults to
	// UPDATE if the expression mentions oldSelf, and otherwise to CREATE and
	// UPDATE. An UPDATE includes a request to the scale subresource.
	// +optional
	// +listType=set
	// +kubebuilder:validation:MaxItems=3
	// +kubebuilder:validation:items:Enum=CREATE;UPDATE;DELETE
	Operations []string `json:"operations,omitempty"`

	// namespaceSelector limits the rule to the namespaces with matching labels.
	// By default the rule applies in all namespaces.
	// +optional
	NamespaceSelector *NamespaceSelector `json:"namespaceSelector,omitempty"`

	// action is Deny, Warn or Audit. Defaults to Deny.
	// +optional
	// +kubebuilder:default=Deny
	Action RuleAction `json:"action,omitempty"`

	// live names other objects in the request's namespace that the expression
	// reads as live.NAME, at most 8.
	// +optional
	// +kubebuilder:validation:MaxProperties=8
	Live map[string]RuleLiveRead `json:"live,omitempty"`

	// variables name parts of expression and messageExpression, which read them as
	// variables.NAME. A variable can read those before it, and is evaluated only
	// when it is first read. Its cost counts once towards the rule's limit. The
	// names and selectors of live cannot read variables. At most 32.
	// +optional
	// +listType=atomic
	// +kubebuilder:validation:MaxItems=32
	Variables []RuleVariable `json:"variables,omitempty"`

	// expression is a CEL expression that is true if the request is allowed. It
	// can read self, oldSelf, request, authorizer, live, facts, now and variables.
	// +required
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=8192
	Expression string `json:"expression"`

	// message tells the user what was refused and what to do, in one line.
	// +required
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=1024
	Message string `json:"message"`

	// messageExpression is a CEL expression that returns a more specific message.
	// If it fails, message is used.
	// +optional
	// +kubebuilder:validation:MaxLength=8192
	MessageExpression string `json:"messageExpression,omitempty"`

	// reason is the type of the field error. Defaults to FieldValueForbidden.
	// +optional
	// +kubebuilder:validation:Enum=FieldValueInvalid;FieldValueForbidden;FieldValueRequired
	Reason string `json:"reason,omitempty"`

	// fieldPath is the field that a refusal names. Defaults to .spec.
	// +optional
	// +kubebuilder:validation:MaxLength=256
	FieldPath string `json:"fieldPath,omitempty"`

	// exceptions let some requests pass this rule for a limited time. They have no
	// effect on other rules. At most 32.
	// +optional
	// +listType=map
	// +listMapKey=name
	// +kubebuilder:validation:MaxItems=32
	Exceptions []RuleException `json:"exceptions,omitempty"`
}

// RuleException lets requests pass an AdmissionRule until it expires. It needs at
// least one of users, groups, namespaces and names. A request must match each list
// that is set, except that a match in either users or groups is enough.
type RuleException struct {
	// name identifies the exception in events, logs and audit annotations.
	// +required
	// +kubebuilder:validation:MaxLength=63
	// +kubebuilder:validation:Pattern=`^[a-z0-9]([-a-z0-9]*[a-z0-9])?$`
	Name string `json:"name"`
	// reason says why the exception was granted, in one line.
	// +required
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=256
	Reason string `json:"reason"`
	// expires is the time from which the exception has no effect, such as
	// 2030-01-07T08:00:00+01:00.
	// +required
	// +kubebuilder:validation:Type=string
	// +kubebuilder:validation:Format=date-time
	// +kubebuilder:validation:Pattern=`^\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d(\.\d+)?(Z|[+-](0\d|1\d|2[0-3]):[0-5]\d)$`
	Expires metav1.Time `json:"expires"`
	// users are exact user names, such as system:serviceaccount:shop:deployer.
	// +optional
	// +listType=atomic
	// +kubebuilder:validation:MinItems=1
	// +kubebuilder:validation:MaxItems=16
	// +kubebuilder:validation:items:MinLength=1
	// +kubebuilder:validation:items:MaxLength=340
	Users []string `json:"users,omitempty"`
	// groups are exact names of the user's groups.
	// +optional
	// +listType=atomic
	// +kubebuilder:validation:MinItems=1
	// +kubebuilder:validation:MaxItems=16
	// +kubebuilder:validation:items:MinLength=1
	// +kubebuilder:validation:items:MaxLength=340
	Groups []string `json:"groups,omitempty"`
	// namespaces are exact names of the object's namespace.
	// +optional
	// +listType=atomic
	// +kubebuilder:validation:MinItems=1
	// +kubebuilder:validation:MaxItems=16
	// +kubebuilder:validation:items:MaxLength=63
	Namespaces []string `json:"namespaces,omitempty"`
	// names are exact names of the object. Without namespaces, they match in every namespace.
	// +optional
	// +listType=atomic
	// +kubebuilder:validation:MinItems=1
	// +kubebuilder:validation:MaxItems=16
	// +kubebuilder:validation:items:MaxLength=253
	Names []string `json:"names,omitempty"`
}

// IsInForce reports whether the exception has not expired at a time. It is false for the zero time, which stands for an unknown one.
func (e *RuleException) IsInForce(now time.Time) bool {
	return !now.IsZero() && now.Before(e.Expires.Time)
}

// RuleVariable is a named expression of an AdmissionRule.
type RuleVariable struct {
	// name is a CEL identifier, such as healthyVoters.
	// +required
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=63
	Name string `json:"name"`
	// expression is a CEL expression of any type.
	// +required
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=2048
	Expression string `json:"expression"`
}

// NamespaceSelector is a Kubernetes label selector with limited sizes. A namespace must meet all requirements.
type NamespaceSelector struct {
	// matchLabels are labels that the namespace must have, at most 32.
	// +optional
	// +kubebuilder:validation:MaxProperties=32
	MatchLabels map[string]LabelValue `json:"matchLabels,omitempty"`
	// matchExpressions lists at most 32 further requirements.
	// +optional
	// +listType=atomic
	// +kubebuilder:validation:MaxItems=32
	MatchExpressions []NamespaceRequirement `json:"matchExpressions,omitempty"`
}

// NamespaceRequirement is a requirement on one label of a namespace.
type NamespaceRequirement struct {
	// key is the label.
	// +required
	// +kubebuilder:validation:MaxLength=316
	Key string `json:"key"`
	// operator is In, NotIn, Exists or DoesNotExist.
	// +required
	// +kubebuilder:validation:Enum=In;NotIn;Exists;DoesNotExist
	Operator metav1.LabelSelectorOperator `json:"operator"`
	// values are what the operator compares the label with. At most 256.
	// +optional
	// +listType=atomic
	// +kubebuilder:validation:MaxItems=256
	// +kubebuilder:validation:items:MaxLength=63
	Values []string `json:"values,omitempty"`
}

// LabelSelector converts the selector. It returns nil for nil.
func (s *NamespaceSelector) LabelSelector() *metav1.LabelSelector {
	if s == nil {
		return nil
	}
	converted := &metav1.LabelSelector{}
	for key, value := range s.MatchLabels {
		metav1.AddLabelToSelector(converted, key, string(value))
	}
	for _, requirement := range s.MatchExpressions {
		converted.MatchExpressions = append(converted.MatchExpressions, metav1.LabelSelectorRequirement(requirement))
	}
	return converted
}

// RuleLiveRead is one object, or a list of objects, that a rule reads from the API server.
type RuleLiveRead struct {
	// resource is the plural name of the kind to read.
	// +required
	Resource RuleResource `json:"resource"`
	// name is a CEL expression that returns the name of one object. The variable
	// is null if that object does not exist. Without a name, the variable is a list.
	// +optional
	// +kubebuilder:validation:MaxLength=1024
	Name string `json:"name,omitempty"`
	// selector is a CEL expression that returns a label selector for the list.
	// +optional
	// +kubebuilder:validation:MaxLength=1024
	Selector string `json:"selector,omitempty"`
}

// AdmissionRuleStatus is the observed state of an AdmissionRule.
type AdmissionRuleStatus struct {
	// observedGeneration is the metadata.generation that the conditions and the
	// violations reflect. A value below 1 means that the manager has not seen the
	// rule yet.
	// +optional
	// +kubebuilder:validation:Minimum=-1
	ObservedGeneration int64 `json:"observedGeneration,omitempty"`
	// conditions describe the state of the rule. Ready: every replica of the
	// webhook enforces it. Audited: the existing objects were checked.
	// +optional
	// +listType=map
	// +listMapKey=type
	// +kubebuilder:validation:MaxItems=16
	Conditions []metav1.Condition `json:"conditions,omitempty"`
	// replicas has one entry from each replica of the webhook.
	// +optional
	// +listType=map
	// +listMapKey=name
	// +kubebuilder:validation:MaxItems=64
	Replicas []RuleReplica `json:"replicas,omitempty"`
	// totalViolations is the number of existing objects that violate the rule. It
	// is updated every minute.
	// +optional
	// +kubebuilder:validation:Minimum=0
	TotalViolations *int32 `json:"totalViolations,omitempty"`
	// violations lists the first 50 of those objects.
	// +optional
	// +listType=atomic
	// +kubebuilder:validation:MaxItems=50
	Violations []RuleViolation `json:"violations,omitempty"`
	// exceptions lists those of spec.exceptions that have not expired. It is
	// updated every five seconds.
	// +optional
	// +listType=map
	// +listMapKey=name
	// +kubebuilder:validation:MaxItems=32
	Exceptions []RuleException `json:"exceptions,omitempty"`
}

// RuleReplica reports whether one replica of the webhook enforces a rule.
type RuleReplica struct {
	// name is the name of the replica's pod.
	// +required
	// +kubebuilder:validation:MaxLength=253
	Name string `json:"name"`
	// observedGeneration is the generation of the rule that the replica has loaded.
	// +required
	// +kubebuilder:validation:Minimum=0
	ObservedGeneration int64 `json:"observedGeneration"`
	// enforced is false if the replica could not compile the rule. The replica then
	// treats each request for the rule's resource as a violation.
	// +required
	Enforced bool `json:"enforced"`
	// message is the compiler's error.
	// +optional
	// +kubebuilder:validation:MaxLength=1024
	Message string `json:"message,omitempty"`
}

// RuleViolation is an existing object that violates a rule.
type RuleViolation struct {
	// namespace is the object's namespace.
	// +required
	// +kubebuilder:validation:MaxLength=63
	Namespace string `json:"namespace"`
	// name is the object's name.
	// +required
	// +kubebuilder:validation:MaxLength=253
	Name string `json:"name"`
	// message is the rule's message, or the error of its evaluation.
	// +required
	// +kubebuilder:validation:MaxLength=1024
	Message string `json:"message"`
}

// ConditionAudited is True if the existing objects were checked against an AdmissionRule.
const ConditionAudited = "Audited"

// ConditionRulesViolated is on an object that violates AdmissionRules, with the reason ReasonViolated. Operations never have it.
const ConditionRulesViolated, ReasonViolated = "RulesViolated", "Violated"

// AdmissionRuleList is a list of AdmissionRule.
//
// +kubebuilder:object:root=true
type AdmissionRuleList struct {
	metav1.TypeMeta `json:",inline"`
	metav1.ListMeta `json:"metadata,omitempty"`
	Items           []AdmissionRule `json:"items"`
}
