package backup

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/internal/base/conditions"
	"github.com/quorate/quorate/internal/snapshot"
)

const (
	// vanishedFor is how long a condition tells of snapshots that were gone.
	vanishedFor = 24 * time.Hour
	// maxNamed is how many snapshots a message names.
	maxNamed = 5
)

// vanished are the snapshots that were listed and are not whole any more, although Quorate had no reason to
// delete them. A Talos restore brings back a list from before such deletions. Untrusted snapshots are reported as that.
func (c Catalog) vanished(listed []v1alpha1.Snapshot, spec v1alpha1.TalosEtcdBackupSpec, now time.Time) (names []string) {
	rule := lifecycleOf(spec)
	for _, s := range listed {
		newer, found := slices.BinarySearchFunc(c.Whole, s.Name, func(e Entry, name string) int { return cmp.Compare(name, e.Name) })
		if found || slices.ContainsFunc(c.Unproved, func(u Unproved) bool { return u.Name == s.Name }) {
			continue
		}
		var isLost bool
		switch {
		case s.UndoOf != "" && slices.ContainsFunc(c.Whole[:newer], func(e Entry) bool { return e.UndoOf == s.UndoOf }):
			// The same restore has replaced its safety snapshot.
		case !s.IsTaken(): // Without a lifecycle rule, imports are for the user to delete.
			isLost = s.Imported && rule.isSet() && !rule.hasExpired(s.Time.Time, now) && !slices.Contains(c.Foreign, s.Name) &&
				!slices.ContainsFunc(c.NotTaken, func(e Entry) bool { return e.Name == s.Name })
		case rule.isSet():
			isLost = !rule.hasExpired(s.Time.Time, now)
		case s.Additional:
			isLost = newer < int(spec.Retention) && (newer == 0 || s.Time.After(c.cutoff(spec, now)))
		default:
			isLost = newer < int(spec.Retention) || wasKeptByAge(s, c.Whole[:newer], spec.Keep)
		}
		if isLost {
			names = append(names, s.Name)
		}
	}
	return names
}

// wasKeptByAge reports whether spec.keep would retain a listed snapshot beside the newer ones.
func wasKeptByAge(s v1alpha1.Snapshot, newer []Entry, keep v1alpha1.KeepPolicy) bool {
	missing := Entry{Meta: snapshot.Meta{Name: s.Name, Time: s.Time.Time, UndoOf: s.UndoOf, DataDisputed: s.DataDisputed}}
	return !s.WithoutQuorum && keptByAge(append(slices.Clip(newer), missing), keep)[s.Name]
}

// altered sets the conditions about what others did in the store.
func (c *summary) altered() {
	all := &c.backup.BackupStatus().Conditions
	if c.seen != nil {
		c.changedInStore(v1alpha1.ConditionSnapshotsUnproved, unprovedText(c.seen.Unproved, kindOf(c.backup)))
		c.changedInStore(v1alpha1.ConditionMarkerUnproved, markerText(c.markerDoubt))
	}
	if len(c.vanished) > 0 {
		meta.RemoveStatusCondition(all, v1alpha1.ConditionSnapshotsVanished) // its time begins anew
		c.SetCondition(v1alpha1.ConditionSnapshotsVanished, true, v1alpha1.ReasonRemovedFromStore, vanishedText(c.vanished, c.left))
	} else if was := meta.FindStatusCondition(*all, v1alpha1.ConditionSnapshotsVanished); was != nil && c.Clock.Since(was.LastTransitionTime.Time) >= vanishedFor {
		meta.RemoveStatusCondition(all, v1alpha1.ConditionSnapshotsVanished)
	}
}

// changedInStore sets a condition, or removes it where there is nothing to say.
func (c *summary) changedInStore(kind, text string) {
	if text == "" {
		meta.RemoveStatusCondition(&c.backup.BackupStatus().Conditions, kind)
		return
	}
	c.SetCondition(kind, true, v1alpha1.ReasonChangedInStore, text)
}

func markerText(doubt error) string {
	if doubt == nil {
		return ""
	}
	return "Snapshots are still taken, but none are deleted and no restore can start: " + conditions.OneLine(doubt) + "."
}

func unprovedText(all []Unproved, kind string) string {
	if len(all) == 0 {
		return ""
	}
	var names []string
	for _, u := range slices.Backward(all) {
		names = append(names, u.Name)
	}
	last, otherwise := all[len(all)-1], "put the earlier secrets bundle back if you have replaced it, or restore a snapshot that you trust by name with --allow-unsigned"
	check := "Check"
	if kind != talosKind {
		check = "If another cluster with this name uses the prefix, keep them, and give each backup its own prefix. Otherwise, check"
		otherwise = "add the age identity that they were taken with to the Secret, below the current identity"
	}
	return fmt.Sprintf("The store contains untrusted %s, which Quorate does not list, count or delete (%s: %s). "+
		"%s who has write access to the store and delete them, or %s.", some(names), last.Name, conditions.OneLine(last.Why), check, otherwise)
}

func vanishedText(names []string, left *Entry) string {
	newest := "no snapshot remains"
	if left != nil {
		newest = "the latest remaining snapshot is " + left.Name
	}
	return fmt.Sprintf("The store has lost %s, which Quorate did not delete; %s. Check the bucket's lifecycle rules and who has write access.", some(names), newest)
}

// some names the first few and counts the others.
func some(names []string) string { return "snapshots " + conditions.List(names, maxNamed) }

// warnOfAltered warns of what the conditions say anew.
func (c *summary) warnOfAltered(was []metav1.Condition) {
	for _, kind := range []string{v1alpha1.ConditionSnapshotsUnproved, v1alpha1.ConditionMarkerUnproved, v1alpha1.ConditionSnapshotsVanished} {
		before, is := meta.FindStatusCondition(was, kind), c.Condition(kind)
		if is == nil || before != nil && before.Message == is.Message {
			continue
		}
		c.Warn(kind, is.Message)
	}
}
