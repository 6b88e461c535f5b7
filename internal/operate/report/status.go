package report

import (
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/internal/base/conditions"
)

// Status is what quorate status prints.
type Status struct {
	Manager Manager `json:"manager"`
	// Clusters has the most urgent cluster first.
	Clusters []Cluster `json:"clusters"`
	// DeniedKinds are the kinds of cluster that the user may not list.
	DeniedKinds []string `json:"deniedKinds,omitempty"`
	// Exceptions belong to no cluster, because AdmissionRules have no namespace.
	Exceptions []Exception `json:"exceptions,omitempty"`
}

// Cluster is a summary with states that say how far they can be trusted.
type Cluster struct {
	Summary
	// Label is the label of the state. Unless IsCurrent is set, the label says that it is unconfirmed or out of date.
	Label     string `json:"state"`
	IsCurrent bool   `json:"current"`
	// Protection says what admission does for an ExternalEtcd. It is empty unless admission is known to check its requests.
	Protection string `json:"protection,omitempty"`
	// MemberStates has no member's health or leadership once those are known to be out of date.
	MemberStates []MemberState `json:"members,omitempty"`
	Space        Space         `json:"space,omitzero"`
	RestorePoint RestorePoint  `json:"restorePoint,omitzero"`
	Running      []string      `json:"running,omitempty"`
	// Work has the texts and the commands of Running.
	Work []v1alpha1.ProblemStep `json:"-"`
}

// MemberState is a row in the table of members.
type MemberState struct {
	Name         string              `json:"name"`
	ID           v1alpha1.HexID      `json:"id"`
	State        string              `json:"state"`
	Role         v1alpha1.MemberRole `json:"role"`
	IsLeader     bool                `json:"leader,omitempty"`
	Version      v1alpha1.Release    `json:"version,omitempty"`
	DatabaseSize int64               `json:"databaseSize,omitempty"`
	Pod          string              `json:"pod,omitempty"`
}

// Space has the sizes of the largest database, in bytes. An unknown size is 0.
type Space struct {
	Size  int64 `json:"size,omitempty"`
	InUse int64 `json:"inUse,omitempty"`
	Quota int64 `json:"quota,omitempty"`
}

func bytesOf(q *resource.Quantity) int64 {
	if q == nil {
		return 0
	}
	return q.Value()
}

// StatusOf describes every cluster of an inventory.
func StatusOf(in *Inventory, manager Manager) Status {
	s := Status{Manager: manager, Clusters: []Cluster{}, DeniedKinds: in.deniedKinds(in.clusterLists()...)}
	for _, summary := range in.Summaries() {
		s.Clusters = append(s.Clusters, clusterOf(summary, manager))
	}
	return s
}

func clusterOf(s *Summary, manager Manager) Cluster {
	c := Cluster{Summary: *s, Label: s.State.Label, Space: s.space, RestorePoint: s.newestBackup().restorable}
	isConfirmed := manager.State == ManagerRunning && !s.isOutdated
	if isConfirmed { // A cluster whose state is unknown can still be protected, by counting its pods.
		c.Protection = s.protection
	}
	switch {
	case s.State == unknownState:
	case manager.State == ManagerAbsent:
		c.Label, c.Quorate, c.MayFail = "Unknown (was "+strings.ToLower(c.Label)+")", metav1.ConditionUnknown, nil
	case !isConfirmed:
		c.Label += " (unconfirmed)"
	default:
		c.IsCurrent = true
	}
	for _, m := range s.Members {
		if manager.State == ManagerAbsent {
			m.State = unknownState
		}
		isLeader := m.Leader && c.MayFail != nil
		c.MemberStates = append(c.MemberStates, MemberState{m.Name, m.ID, m.State.Label, m.Role, isLeader, m.Version, m.DatabaseSize, m.Pod})
	}
	if manager.State == ManagerAbsent {
		return c
	}
	for _, p := range append([]v1alpha1.Problem{conditions.Plain(s.Activity)}, s.work...) {
		if p.Message != "" {
			c.Running, c.Work = append(c.Running, p.Message), append(c.Work, partsOf(p)...)
		}
	}
	return c
}

// maxDetailBeforeSteps is about one row. A longer detail, such as a crash message, would push the steps down the screen.
const maxDetailBeforeSteps = 90

// partsOf separates the commands of a message from its text.
func partsOf(p v1alpha1.Problem) []v1alpha1.ProblemStep {
	if len(p.Steps) == 0 {
		return conditions.Do(p.Message)
	}
	lead, below := v1alpha1.Problem{Cause: p.Cause, Detail: p.Detail, Risk: p.Risk}, ""
	if len(p.Detail) > maxDetailBeforeSteps {
		lead.Detail, below = "", "Details: "+conditions.WithPeriod(p.Detail)
	}
	return slices.Concat(conditions.Do(conditions.Describe(lead)), p.Steps, conditions.Do(below))
}
