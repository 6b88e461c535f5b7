package v1alpha1

import (
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
)

// ExternalEtcd protects an etcd cluster that Quorate does not run, such as that
// of a Helm chart. Admission refuses the requests for its pods, volumes,
// StatefulSet and Nodes that would lose the quorum or data. Quorate changes
// neither etcd nor those objects. Deleting the ExternalEtcd ends the protection.
//
// +kubebuilder:object:root=true
// +kubebuilder:resource:path=externaletcds,singular=externaletcd,shortName=xe,categories=quorate,scope=Namespaced
// +kubebuilder:subresource:status
// +kubebuilder:printcolumn:name="Action",type=string,JSONPath=`.spec.action`,description="What happens to a dangerous request"
// +kubebuilder:printcolumn:name="Ready",type=string,JSONPath=`.status.conditions[?(@.type=="Ready")].status`,description="Whether the cluster is protected and all members are healthy"
// +kubebuilder:printcolumn:name="Quorate",type=string,JSONPath=`.status.conditions[?(@.type=="Quorate")].status`,description="Whether etcd has a quorum"
// +kubebuilder:printcolumn:name="Protected",type=string,JSONPath=`.status.conditions[?(@.type=="Protected")].status`,description="Whether admission checks the requests for the cluster's objects"
// +kubebuilder:printcolumn:name="Protection",type=string,JSONPath=`.status.conditions[?(@.type=="Protected")].reason`,description="Protected, or what limits the protection, such as Overridden"
// +kubebuilder:printcolumn:name="Message",type=string,priority=1,JSONPath=`.status.conditions[?(@.type=="Ready")].message`
// +kubebuilder:printcolumn:name="Age",type=date,JSONPath=`.metadata.creationTimestamp`
type ExternalEtcd struct {
	metav1.TypeMeta   `json:",inline"`
	metav1.ObjectMeta `json:"metadata,omitempty"`

	// spec says which cluster to protect.
	// +required
	Spec ExternalEtcdSpec `json:"spec"`

	// status is the observed state of the cluster. Read-only.
	// +optional
	// +kubebuilder:default={"observedGeneration":-1}
	Status ExternalEtcdStatus `json:"status,omitzero"`
}

// ExternalEtcdAction says what happens to a dangerous request.
// +kubebuilder:validation:Enum=Deny;Warn
type ExternalEtcdAction string

// The actions of an ExternalEtcd.
const (
	// ExternalDeny refuses the request.
	ExternalDeny ExternalEtcdAction = "Deny"
	// ExternalWarn admits the request with a warning, and records it.
	ExternalWarn ExternalEtcdAction = "Warn"
)

// ExternalEtcdSpec says which cluster an ExternalEtcd protects.
type ExternalEtcdSpec struct {
	// statefulSetRef names the StatefulSet whose pods are the etcd members.
	// Immutable.
	// +required
	StatefulSetRef LocalRef `json:"statefulSetRef"`

	// credentialsRef names a Secret with the CA of etcd's serving certificates
	// (ca.crt), a client certificate (tls.crt and tls.key), and a login (username
	// and password). Each of the three is optional, and username defaults to root.
	// Bitnami's keys etcd-root-password, cert.pem and key.pem are read too, so you
	// can name a chart's own Secret. If authentication is enabled, the user needs
	// the role root.
	// +optional
	CredentialsRef LocalRef `json:"credentialsRef,omitzero"`

	// caRef names a Secret whose ca.crt is the CA of etcd's serving certificates,
	// for a chart that keeps the CA apart from the client certificate. It replaces
	// the ca.crt of credentialsRef. No other key is used.
	// +optional
	CARef LocalRef `json:"caRef,omitzero"`

	// action is Deny, which refuses a dangerous request, or Warn, which admits it
	// with a warning and records it. Defaults to Deny.
	// +optional
	// +kubebuilder:default=Deny
	Action ExternalEtcdAction `json:"action,omitempty"`
}

// MaxExternalMembers is the most members and pods that the cluster of an ExternalEtcd can have.
const MaxExternalMembers = 20

// ExternalEtcdStatus is the observed state of an ExternalEtcd. Only the
// controller writes it.
type ExternalEtcdStatus struct {
	// observedGeneration is the metadata.generation that this status reflects.
	// A value below 1 means that the controller has not seen the object yet.
	// +optional
	// +kubebuilder:validation:Minimum=-1
	ObservedGeneration int64 `json:"observedGeneration,omitempty"`

	// conditions describe the state of the cluster. Quorate: enough voting
	// members are healthy to commit writes; Unknown if Quorate cannot ask.
	// Protected: admission checks the requests for the cluster's objects. Ready:
	// both are True, and every pod has a healthy member. The other conditions
	// are warnings, and are absent instead of False.
	// +optional
	// +listType=map
	// +listMapKey=type
	// +kubebuilder:validation:MaxItems=20
	Conditions []metav1.Condition `json:"conditions,omitempty"`

	// problems has the identity, the severity and the parts of the messages in
	// conditions, at most 16.
	// +optional
	// +listType=atomic
	// +kubebuilder:validation:MaxItems=16
	Problems []Problem `json:"problems,omitempty"`

	// clusterID is the ID of the etcd cluster that Quorate protects. It changes
	// only when every pod answers for one other cluster, as after a restore.
	// +optional
	ClusterID HexID `json:"clusterID,omitempty"`

	// revision is a revision that this cluster has reached, renewed every 30
	// seconds. An emptied cluster can have the same ID, but has a lower revision.
	// +optional
	// +kubebuilder:validation:Minimum=0
	Revision int64 `json:"revision,omitempty"`

	// members lists all members in etcd's member list, at most 20. Without a
	// quorum it is the last known list, in which no member is healthy.
	// +optional
	// +listType=map
	// +listMapKey=id
	// +kubebuilder:validation:MaxItems=20
	Members []ExternalEtcdMember `json:"members,omitempty"`

	// membersCheckedAt is when the manager last confirmed the members. It is
	// renewed every 30 seconds, and unset once etcd has given no member list for
	// ten seconds. Admission treats the members as unknown if it is unset or
	// older than a minute.
	// +optional
	MembersCheckedAt metav1.Time `json:"membersCheckedAt,omitzero"`

	// pods has what etcd in each pod last answered, at most 20.
	// +optional
	// +listType=map
	// +listMapKey=name
	// +kubebuilder:validation:MaxItems=20
	Pods []ExternalEtcdPod `json:"pods,omitempty"`

	// podsCheckedAt is when the manager last asked the pods. It is renewed every 30
	// seconds. Admission ignores the answers if it is older than a minute.
	// +optional
	PodsCheckedAt metav1.Time `json:"podsCheckedAt,omitzero"`

	// endpoints lists the client URLs of the members that have a pod.
	// +optional
	// +listType=atomic
	// +kubebuilder:validation:MaxItems=20
	Endpoints []URL `json:"endpoints,omitempty"`

	// statefulSet is what the controller last read from the StatefulSet. It stays
	// while the StatefulSet is missing, so that the volumes stay protected.
	// +optional
	StatefulSet *ExternalStatefulSet `json:"statefulSet,omitempty"`

	// notice describes a request for the StatefulSet that the webhook has seen
	// within the last minute.
	// +optional
	Notice *ExternalEtcdNotice `json:"notice,omitempty"`

	// overrides lists the annotations that skip a check on the cluster's objects,
	// on the Nodes of its pods, and on the keys of its backups, at most 64.
	// +optional
	// +listType=atomic
	// +kubebuilder:validation:MaxItems=64
	Overrides []Override `json:"overrides,omitempty"`
}

// PodAnswer is how etcd in a pod has answered the manager.
// +kubebuilder:validation:Enum=Member;NoLeader;Denied;None
type PodAnswer string

// The answers of a pod.
const (
	// AnswerMember means that the pod's member has a leader, and has said which member it is.
	AnswerMember PodAnswer = "Member"
	// AnswerNoLeader means that the pod's member reports no leader.
	AnswerNoLeader PodAnswer = "NoLeader"
	// AnswerDenied means that the pod's member has a leader, but refuses the manager's credentials.
	AnswerDenied PodAnswer = "Denied"
	// AnswerNone means that the manager knows nothing of the pod's member. It may be serving.
	AnswerNone PodAnswer = "None"
)

// ExternalEtcdPod is what etcd in one pod has answered.
type ExternalEtcdPod struct {
	// name is the pod's name.
	// +required
	// +kubebuilder:validation:MaxLength=253
	Name string `json:"name"`

	// uid is the UID of the pod that was asked. It is unset while the pod is missing.
	// +optional
	// +kubebuilder:validation:Type=string
	// +kubebuilder:validation:MaxLength=64
	UID types.UID `json:"uid,omitempty"`

	// restarts is how often the pod's containers had restarted. Admission ignores
	// the answer after another restart.
	// +optional
	// +kubebuilder:validation:Minimum=0
	Restarts int32 `json:"restarts,omitempty"`

	// answer is Member if etcd has a leader, NoLeader if it reports none, Denied if
	// it has a leader but refuses the credentials, and None otherwise.
	// +required
	Answer PodAnswer `json:"answer"`

	// untrusted is true if the answer is None because the TLS handshake fails.
	// +optional
	Untrusted bool `json:"untrusted,omitempty"`

	// since is when the manager first got this answer from this run of the pod.
	// +optional
	Since metav1.Time `json:"since,omitzero"`

	// steady is true once the answer has lasted for longer than an election, or than
	// the temporary etcd of a start script.
	// +optional
	Steady bool `json:"steady,omitempty"`

	// dataUID is the UID of the pod's newest PVC, or of the pod if its data is
	// ephemeral. The fields below are forgotten when it changes.
	// +optional
	// +kubebuilder:validation:Type=string
	// +kubebuilder:validation:MaxLength=64
	DataUID types.UID `json:"dataUID,omitempty"`

	// clusterID is the cluster that the pod last answered for.
	// +optional
	ClusterID HexID `json:"clusterID,omitempty"`

	// memberID is the member that the pod last answered as.
	// +optional
	MemberID HexID `json:"memberID,omitempty"`

	// revision is the revision that the pod last reported, renewed every 30 seconds.
	// +optional
	// +kubebuilder:validation:Minimum=0
	Revision int64 `json:"revision,omitempty"`

	// diverged is true if the pod has other data than the protected cluster: it has
	// another cluster ID, or its cluster has gone back to a lower revision. Its
	// volume cannot be deleted, and no other can while the StatefulSet wants the pod.
	// +optional
	Diverged bool `json:"diverged,omitempty"`
}

// ExternalEtcdNotice describes a request for an ExternalEtcd's StatefulSet. Helm
// sends its next request at once, so the webhook holds the request until the
// status has its notice.
type ExternalEtcdNotice struct {
	// id tells one notice from the next.
	// +required
	// +kubebuilder:validation:MaxLength=64
	ID string `json:"id"`

	// at is when the webhook saw the request.
	// +required
	At metav1.Time `json:"at"`

	// dropped lists the dependencies that the new pod template does not need, at
	// most 64. They can be deleted.
	// +optional
	// +listType=atomic
	// +kubebuilder:validation:MaxItems=64
	// +kubebuilder:validation:items:MaxLength=300
	Dropped []string `json:"dropped,omitempty"`

	// deletionRefused is true if the StatefulSet's deletion was refused. Its
	// companions then cannot be deleted either.
	// +optional
	DeletionRefused bool `json:"deletionRefused,omitempty"`

	// checked is true once the members have been checked after the request.
	// +optional
	Checked bool `json:"checked,omitempty"`
}

// ExternalEtcdMember is a member of an ExternalEtcd's cluster, with its pod.
type ExternalEtcdMember struct {
	EtcdMember `json:",inline"`

	// pod is the name of the member's pod. It is unset for a member outside the
	// StatefulSet.
	// +optional
	// +kubebuilder:validation:MaxLength=253
	Pod string `json:"pod,omitempty"`

	// podUID is the UID of the pod in which the member was found healthy.
	// Admission does not count on a pod that has replaced it.
	// +optional
	// +kubebuilder:validation:Type=string
	// +kubebuilder:validation:MaxLength=64
	PodUID types.UID `json:"podUID,omitempty"`

	// pvcs names the PVCs of the member's pod.
	// +optional
	// +listType=atomic
	// +kubebuilder:validation:MaxItems=4
	// +kubebuilder:validation:items:MaxLength=320
	PVCs []string `json:"pvcs,omitempty"`
}

// ExternalStatefulSet has the parts of a StatefulSet that identify its objects.
type ExternalStatefulSet struct {
	// replicas is the StatefulSet's spec.replicas.
	// +required
	// +kubebuilder:validation:Minimum=0
	Replicas int32 `json:"replicas"`

	// selector is the label selector of the pods, as a string.
	// +required
	// +kubebuilder:validation:MaxLength=4096
	Selector string `json:"selector"`

	// claimTemplates names the volumeClaimTemplates, at most 4.
	// +optional
	// +listType=atomic
	// +kubebuilder:validation:MaxItems=4
	// +kubebuilder:validation:items:MaxLength=253
	ClaimTemplates []string `json:"claimTemplates,omitempty"`

	// ephemeral is true if etcd's data directory is neither on a PVC nor on a
	// hostPath volume, so that a member loses its data with its pod.
	// +optional
	Ephemeral bool `json:"ephemeral,omitempty"`

	// dependencies lists the other objects that the pods or their clients need, at
	// most 64, such as services/etcd and secrets/etcd. They cannot be deleted.
	// +optional
	// +listType=atomic
	// +kubebuilder:validation:MaxItems=64
	// +kubebuilder:validation:items:MaxLength=300
	Dependencies []string `json:"dependencies,omitempty"`

	// companions lists the PodDisruptionBudgets and the NetworkPolicies that select
	// the pods, at most 64. An upgrade can delete them, but an uninstallation that
	// was refused cannot.
	// +optional
	// +listType=atomic
	// +kubebuilder:validation:MaxItems=64
	// +kubebuilder:validation:items:MaxLength=300
	Companions []string `json:"companions,omitempty"`
}

// ExternalEtcdList is a list of ExternalEtcd.
//
// +kubebuilder:object:root=true
type ExternalEtcdList struct {
	metav1.TypeMeta `json:",inline"`
	metav1.ListMeta `json:"metadata,omitempty"`
	Items           []ExternalEtcd `json:"items"`
}

// Conditions of an ExternalEtcd.
const (
	// ConditionProtected is True while the API server asks the webhook about the cluster's objects.
	ConditionProtected = "Protected"
	// ConditionMembersUnmatched is True while etcd lists a member that belongs to no pod of the StatefulSet, and absent otherwise.
	ConditionMembersUnmatched = "MembersUnmatched"
)

// Reasons of an ExternalEtcd's conditions.
const (
	// ReasonProtected means that dangerous requests are refused.
	ReasonProtected = "Protected"
	// ReasonOnlyWarning means that dangerous requests are admitted with a warning.
	ReasonOnlyWarning = "OnlyWarning"
	// ReasonNotRouted means that the API server does not ask the webhook about the cluster's objects.
	ReasonNotRouted = "NotRouted"
	// ReasonMembersUnknown means that etcd gives no member list, and is not known to have lost its quorum.
	ReasonMembersUnknown = "MembersUnknown"
	// ReasonStatefulSetUnusable means that the StatefulSet is missing, or cannot be protected.
	ReasonStatefulSetUnusable = "StatefulSetUnusable"
)
