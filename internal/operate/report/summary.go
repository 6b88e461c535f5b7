// Package report describes clusters from the statuses of their objects, for the console and for quorate status.
package report

import (
	"cmp"
	"slices"
	"time"

	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/guard"
	"github.com/quorate/quorate/internal/operate"
)

// Summary describes a cluster of any kind. Its JSON form is released, and may only gain fields.
type Summary struct {
	Kind      string `json:"kind"`
	Namespace string `json:"namespace"`
	Name      string `json:"name"`
	// Quorate is the status of the Quorate condition, and Why is its message.
	Quorate metav1.ConditionStatus `json:"quorate"`
	Why     string                 `json:"message,omitempty"`
	// MayFail is how many more voters may fail, although one node may have several. It is nil without a known quorum.
	MayFail    *int      `json:"mayFail,omitempty"`
	Activity   string    `json:"onItsWay,omitempty"`
	LastBackup time.Time `json:"lastProvedBackup,omitzero"`
	BackupLate bool      `json:"backupLate,omitempty"`
	// Overrides are the annotations that skip a check, on the cluster and on its objects.
	Overrides []Override `json:"overrides,omitempty"`
	// Connection says how a client connects to an Etcd.
	Connection *v1alpha1.Connection `json:"connection,omitempty"`
	// Problems has each problem of the cluster and of its objects once, the worst first.
	Problems []Problem `json:"problems"`

	State State     `json:"-"`
	Since time.Time `json:"-"`
	// Protected is the state of an ExternalEtcd's protection. It has no label for other clusters.
	Protected State `json:"-"`
	// NoBackup is the text to show if LastBackup is zero.
	NoBackup string      `json:"-"`
	Count    guard.Count `json:"-"`
	Learners int         `json:"-"`
	// IsExternal is set for the cluster of an ExternalEtcdBackup, whose quorum is always unknown.
	IsExternal bool `json:"-"`
	// ExternalEtcd is the name in the spec.externalEtcdRef of such a backup.
	ExternalEtcd string `json:"-"`

	Members []Member `json:"-"`
	Backups []Backup `json:"-"`
	// Operations are an Etcd's operations that have not ended.
	Operations []*v1alpha1.EtcdOperation `json:"-"`
	// OfflineCommand restores a TalosCluster, or resumes its paused restore, without the Kubernetes API.
	OfflineCommand string `json:"-"`

	object     client.Object
	space      Space
	conditions []metav1.Condition
	// reported has every description of a problem or of work in progress. listProblems turns it into Problems and work.
	reported []Problem
	work     []v1alpha1.Problem
	// protection says what admission does for an ExternalEtcd. It is empty unless the condition Protected is True.
	protection string
	// gap is the result of ProtectionGap.
	gap string
	// deniedKinds are the kinds of the cluster's objects that the user may not list.
	deniedKinds []string
	// isOutdated is set if the manager has not checked the cluster with its current spec, or has failed to.
	isOutdated bool
	// isRestoring is set while a restore or a quorum recovery is pending or running.
	isRestoring bool
}

// Down reports whether the cluster has lost its quorum unexpectedly.
func (c *Summary) Down() bool { return c.State.Severity == Bad }

// HasLostQuorum reports whether the cluster is down, has had a quorum, and has no operation that may bring the quorum back.
func (c *Summary) HasLostQuorum() bool {
	e, isEtcd := c.object.(*v1alpha1.Etcd)
	return c.Down() && !c.isRestoring && (!isEtcd || e.Status.ClusterID != "")
}

// Urgency returns the worst severity among the cluster's state, problems and activity.
func (c *Summary) Urgency() Severity {
	switch {
	case len(c.Problems) > 0:
		return min(c.State.Severity, Warn)
	case c.Activity != "" || len(c.work) > 0:
		return min(c.State.Severity, Busy)
	}
	return c.State.Severity
}

// BeingRestored is the state of a cluster that is down because of a requested restore, unless the restore has stalled.
var BeingRestored = State{Busy, "Being restored"}

// atRisk is the state of a cluster that should tolerate a failure, but does not.
var atRisk = State{Warn, "Quorate, at risk"}

// These are the states of an Etcd whose members are starting, and have no quorum yet.
var forming, resuming = State{Busy, "Forming"}, State{Busy, "Resuming"}

// compareUrgency orders clusters, the most urgent first.
func compareUrgency(a, b *Summary) int {
	return cmp.Or(cmp.Compare(a.Urgency(), b.Urgency()), cmp.Compare(a.State.Severity, b.State.Severity))
}

func summarize(o client.Object, conditions []metav1.Condition, members []v1alpha1.EtcdMember) *Summary {
	quorate := cmp.Or(meta.FindStatusCondition(conditions, v1alpha1.ConditionQuorate), &metav1.Condition{
		Status: metav1.ConditionUnknown, Message: "The controller has not reported yet.",
	})
	c := &Summary{
		Kind: operate.KindOf(o), Namespace: o.GetNamespace(), Name: o.GetName(), NoBackup: "No backup", object: o,
		isOutdated: isOutdated(o, quorate),
		Quorate:    quorate.Status, Why: quorate.Message, Since: quorate.LastTransitionTime.Time, conditions: conditions,
	}
	var listed []guard.Member
	for _, m := range members {
		listed = append(listed, guard.Member{Learner: m.Role == v1alpha1.RoleLearner, Started: m.Started, Healthy: m.Healthy})
	}
	c.Count = guard.CountOf(listed)
	c.Learners = len(members) - c.Count.Voters
	switch {
	case quorate.Reason == v1alpha1.ReasonHibernated:
		c.State = State{Off, "Hibernated"}
	case c.Quorate == metav1.ConditionUnknown:
		c.State = unknownState
	case c.Quorate == metav1.ConditionFalse:
		c.State = State{Bad, "Not quorate"}
	case c.Count.Margin() == 0 && c.Count.Voters > 1:
		c.State = atRisk
	default:
		c.State = State{Good, "Quorate"}
	}
	if c.Quorate == metav1.ConditionTrue && c.Count.Quorate() {
		c.MayFail = new(c.Count.Margin())
	}
	if !o.GetDeletionTimestamp().IsZero() {
		c.Activity = "Being deleted"
	}
	return c
}

func isOutdated(o client.Object, c *metav1.Condition) bool {
	return c.ObservedGeneration > 0 && c.ObservedGeneration < o.GetGeneration()
}

// Member is an etcd member with its state.
type Member struct {
	v1alpha1.EtcdMember
	State State
	// Pod is set only for a member of an ExternalEtcd.
	Pod string
}

// addMembers lists the worst members first. It needs the cluster's final state.
func (c *Summary) addMembers(members []v1alpha1.EtcdMember) {
	for _, m := range members {
		c.Members = append(c.Members, Member{EtcdMember: m, State: memberState(c, m)})
	}
	slices.SortFunc(c.Members, func(a, b Member) int {
		return cmp.Or(cmp.Compare(a.State.Severity, b.State.Severity), cmp.Compare(a.Name, b.Name))
	})
}

func memberState(c *Summary, m v1alpha1.EtcdMember) State {
	switch {
	case c.State.Severity == Off:
		return c.State
	case c.Count.Healthy == 0:
		return unknownState // Without quorum etcd returns no member list, so no member was checked.
	case !m.Started, !m.Healthy && (c.State == BeingRestored || c.State == resuming):
		return State{Busy, "Starting"}
	case !m.Healthy:
		return State{Bad, "Unhealthy"}
	case m.Role == v1alpha1.RoleLearner:
		return State{Busy, "Catching up"}
	}
	return State{Good, "Healthy"}
}
