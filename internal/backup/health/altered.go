package health

import (
	"fmt"
	"slices"
	"time"

	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/internal/backup"
	"github.com/quorate/quorate/internal/base/conditions"
)

const (
	// vanishedFor is how long a condition tells of snapshots that were gone.
	vanishedFor = 24 * time.Hour
	// maxNamed is how many snapshots a message names.
	maxNamed = 5
)

// reportAlterations sets the conditions about what others did in the store.
func (c *summary) reportAlterations() {
	all := &c.Status.Conditions
	if c.out.Catalog != nil {
		if untrusted := c.untrustedProblem(c.out.Catalog.Untrusted); untrusted.Cause != "" {
			SetChangedInStore(c, v1alpha1.ConditionSnapshotsUnproved, untrusted)
		} else {
			unattributed := unattributedProblem(c.out.Catalog.Unattributed(c.Clock.Now()))
			SetWarning(c, v1alpha1.ConditionSnapshotsUnproved, v1alpha1.ReasonMetadataMissing, unattributed)
		}
		copied := c.copyProblem(c.out.Catalog.ActiveCopy(c.Clock.Now()))
		SetWarning(c, v1alpha1.ConditionConcurrentHistory, v1alpha1.ReasonChangedInStore, copied)
	}
	if len(c.out.Vanished) > 0 {
		meta.RemoveStatusCondition(all, v1alpha1.ConditionSnapshotsVanished) // its time begins anew
		p := vanishedProblem(c.out.Vanished, c.out.Remaining)
		c.Report(v1alpha1.ConditionSnapshotsVanished, metav1.ConditionTrue, v1alpha1.ReasonRemovedFromStore, p)
	} else if was := meta.FindStatusCondition(*all, v1alpha1.ConditionSnapshotsVanished); was != nil &&
		c.Clock.Since(was.LastTransitionTime.Time) >= vanishedFor {
		meta.RemoveStatusCondition(all, v1alpha1.ConditionSnapshotsVanished)
	}
}

func (c *summary) copyProblem(newest *backup.Entry) v1alpha1.Problem {
	if newest == nil {
		return v1alpha1.Problem{}
	}
	return v1alpha1.Problem{
		Cause:  "Another cluster with this backup's name and keys has written into the same prefix, most recently snapshot " + newest.Name + ".",
		Detail: "One of the two may be a restored copy of the other",
		Risk:   "Quorate neither counts nor deletes the other cluster's snapshots.",
		Steps:  conditions.Do("In the copy, " + c.Names.SeparateCopy),
	}
}

func (c *summary) untrustedProblem(all []backup.Untrusted) v1alpha1.Problem {
	if len(all) == 0 {
		return v1alpha1.Problem{}
	}
	var names []string
	for _, u := range slices.Backward(all) {
		names = append(names, u.Name)
	}
	last := all[len(all)-1]
	p := v1alpha1.Problem{
		Cause:  "The store contains untrusted snapshots, which Quorate does not list, count or delete",
		Detail: fmt.Sprintf("%s (%s: %s)", conditions.List(names, maxNamed), last.Name, conditions.OneLine(last.Why)),
		Steps: conditions.Do("If you have replaced the secrets bundle, put the earlier secrets bundle back",
			"If you need a snapshot that you trust, restore it by name with --allow-unsigned"),
	}
	if c.Kind != TalosKind {
		p.Steps = conditions.Do("If another cluster with this name uses the prefix, keep them, and give each backup its own prefix",
			"If they are this backup's, add the age identity that they were taken with to "+c.Names.Identities+", below the current identity")
	}
	p.Steps = append(p.Steps, conditions.Do("Otherwise, check who has write access to the store and delete them")...)
	return p
}

func unattributedProblem(names []string) v1alpha1.Problem {
	if len(names) == 0 {
		return v1alpha1.Problem{}
	}
	return v1alpha1.Problem{
		Cause:  "The store contains snapshots without metadata, which Quorate does not list, count or delete",
		Detail: conditions.List(names, maxNamed),
		Steps: conditions.Do("If you need one, put its .snapshot.json back, or decrypt it with age -d",
			"Otherwise, delete them. A backup that is killed during a snapshot can leave one behind"),
	}
}

func vanishedProblem(names []string, left *backup.Entry) v1alpha1.Problem {
	risk := "No snapshot remains."
	if left != nil {
		risk = "The latest remaining snapshot is " + left.Name + "."
	}
	return v1alpha1.Problem{
		Cause: "The store has lost snapshots that Quorate did not delete", Detail: conditions.List(names, maxNamed), Risk: risk,
		Steps: conditions.Do("Check the bucket's lifecycle rules and who has write access"),
	}
}

// warnOfAltered records an event for each of these conditions whose message is new.
func (c *summary) warnOfAltered(was []metav1.Condition) {
	for _, kind := range []string{v1alpha1.ConditionSnapshotsUnproved, v1alpha1.ConditionMarkerUnproved, v1alpha1.ConditionSnapshotsVanished} {
		before, is := meta.FindStatusCondition(was, kind), c.Condition(kind)
		if is == nil || before != nil && before.Message == is.Message {
			continue
		}
		c.Warn(kind, is.Message)
	}
}

// SetChangedInStore sets a condition, or removes it if the problem has no cause.
func SetChangedInStore(f Conditions, kind string, p v1alpha1.Problem) {
	if p.Cause == "" {
		f.RemoveConditions(kind)
		return
	}
	f.Report(kind, metav1.ConditionTrue, v1alpha1.ReasonChangedInStore, p)
}
