package report

import (
	"cmp"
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

// Cluster is a summary with every problem, and with states that say how far they can be trusted.
type Cluster struct {
	Summary
	// Label is the label of the state. Unless IsCurrent is set, the label says that it is unconfirmed or out of date.
	Label     string `json:"state"`
	IsCurrent bool   `json:"current"`
	// MemberStates has no member's health or leadership once those are known to be out of date.
	MemberStates []MemberState `json:"members,omitempty"`
	Space        Space         `json:"space,omitzero"`
	RestorePoint RestorePoint  `json:"restorePoint,omitzero"`
	Running      []string      `json:"running,omitempty"`
	Problems     []Problem     `json:"problems"`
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
	slices.SortStableFunc(s.Clusters, func(a, b Cluster) int {
		return cmp.Or(cmp.Compare(a.worstSeverity(), b.worstSeverity()), cmp.Compare(a.State.Severity, b.State.Severity))
	})
	return s
}

func (c *Cluster) worstSeverity() Severity {
	switch {
	case len(c.Problems) > 0:
		return min(c.State.Severity, Warn)
	case len(c.Running) > 0:
		return min(c.State.Severity, Busy)
	}
	return c.State.Severity
}

func clusterOf(s *Summary, manager Manager) Cluster {
	c := Cluster{
		Summary: *s, Label: s.State.Label, Space: s.space, RestorePoint: s.newestBackup().restorable, Problems: s.Problems(manager.doctor),
	}
	switch {
	case s.State == unknownState:
	case manager.State == ManagerAbsent:
		c.Label, c.Quorate, c.MayFail = "Unknown (was "+strings.ToLower(c.Label)+")", metav1.ConditionUnknown, nil
	case manager.State != ManagerRunning || s.isOutdated:
		c.Label += " (unconfirmed)"
	default:
		c.IsCurrent = true
	}
	for _, m := range s.Members {
		if manager.State == ManagerAbsent {
			m.State = unknownState
		}
		isLeader := m.Leader && c.MayFail != nil
		c.MemberStates = append(c.MemberStates, MemberState{m.Name, m.ID, m.State.Label, m.Role, isLeader, m.Version, m.DatabaseSize})
	}
	work := append(conditions.Do(s.Activity), s.work...)
	for _, step := range work {
		text := describeStep(step)
		isRepeated := slices.Contains(c.Running, text) || slices.ContainsFunc(c.Problems, func(p Problem) bool { return p.Reports(text) }) ||
			slices.ContainsFunc(work, func(other v1alpha1.ProblemStep) bool {
				return len(other.Text) > len(text) && includes(other.Text, text)
			})
		if !isRepeated && manager.State != ManagerAbsent {
			c.Running, c.Work = append(c.Running, text), append(c.Work, s.partsOf(step)...)
		}
	}
	return c
}

// maxDetailBeforeSteps is about one row. A longer detail, such as a crash message, would push the steps down the screen.
const maxDetailBeforeSteps = 90

// partsOf separates the commands of a message from its text, if the status has the message's parts.
func (c *Summary) partsOf(step v1alpha1.ProblemStep) []v1alpha1.ProblemStep {
	p := conditions.FindProblem(problemsOf(c.object), step.Text)
	if len(p.Steps) == 0 {
		return []v1alpha1.ProblemStep{step}
	}
	lead, below := v1alpha1.Problem{Cause: p.Cause, Detail: p.Detail, Risk: p.Risk}, ""
	if len(p.Detail) > maxDetailBeforeSteps {
		lead.Detail, below = "", "Details: "+conditions.WithPeriod(p.Detail)
	}
	return slices.Concat(conditions.Do(conditions.Describe(lead)), p.Steps, conditions.Do(below))
}
