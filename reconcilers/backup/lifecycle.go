package backup

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/internal/base/conditions"
	"github.com/quorate/quorate/internal/snapshot"
	"github.com/quorate/quorate/internal/snapshot/changes"
)

const (
	day = 24 * time.Hour
	// expiryNotice is how long before its expiry a snapshot is reported, unless that is more than half of its life.
	expiryNotice = 7 * day
	// expiryDelay is how long a store may take to apply its rule.
	expiryDelay = 7 * day
	// maxUnpruned snapshots leave some room in maxCatalog. It is enough for 90 days of hourly snapshots.
	maxUnpruned = 2_300
)

// lifecycle is the age at which a rule of the bucket deletes objects. It is 0 if Quorate prunes.
type lifecycle time.Duration

func lifecycleOf(spec v1alpha1.TalosEtcdBackupSpec) lifecycle {
	return lifecycle(time.Duration(spec.LifecycleExpirationDays) * day)
}

func (l lifecycle) isSet() bool { return l > 0 }

// expiry returns the earliest time at which the rule deletes an object. The store's clock may differ from the manager's.
func (l lifecycle) expiry(written time.Time) time.Time {
	return written.Add(time.Duration(l) - maxAhead)
}

// hasExpired reports whether the rule may have deleted an object.
func (l lifecycle) hasExpired(written, now time.Time) bool {
	return l.isSet() && !now.Before(l.expiry(written))
}

// conflict says why the rule does not fit the spec, or returns "". Admission refuses the same
// for simple schedules, but CEL cannot evaluate a cron expression. The schedule is followed from since on.
func (l lifecycle) conflict(spec v1alpha1.TalosEtcdBackupSpec, since time.Time, stored int) string {
	due, err := snapshot.ParseSchedule(spec.Schedule)
	if err != nil {
		return "" // Ready reports the schedule.
	}
	scheduled, longestGap := 0, time.Duration(0)
	for at := since; scheduled <= maxUnpruned; scheduled++ {
		next, err := due(at)
		if err != nil {
			return ""
		}
		longestGap, at = max(longestGap, next.Sub(at)), next
		if at.Sub(since) > time.Duration(l) {
			break
		}
	}
	const longerRule = "or raise the rule's age and spec.lifecycleExpirationDays."
	rule := fmt.Sprintf("The bucket's lifecycle rule deletes objects after %d days", spec.LifecycleExpirationDays)
	switch retained := max(spec.Retention, spec.Keep.Daily, spec.Keep.Weekly, spec.Keep.Monthly); {
	case max(scheduled, stored) > maxUnpruned:
		return fmt.Sprintf("%s, which lets more than %d snapshots accumulate, and backups stop if there are many more. The store has %d. "+
			"Check that the rule works. Take snapshots less often, or lower the rule's age and spec.lifecycleExpirationDays.", rule, maxUnpruned, stored)
	case scheduled < int(retained):
		return fmt.Sprintf("%s, which leaves %d of the %d snapshots to retain. Lower spec.retention and spec.keep, %s", rule, scheduled, retained, longerRule)
	case spec.Continuous != nil && windowOf(spec)+longestGap > time.Duration(l):
		return fmt.Sprintf("%s, but the window needs a snapshot from up to %s before its start. Shorten spec.continuous.window, %s", rule, longestGap, longerRule)
	}
	return ""
}

// overdue says that the rule does not work, or returns "".
func (l lifecycle) overdue(entries []Entry, now time.Time) string {
	for _, e := range slices.Backward(entries) {
		if written := e.MetaObject.Modified; !written.IsZero() && l.hasExpired(written, now.Add(-expiryDelay)) {
			return fmt.Sprintf("Snapshot %s is still in the store, more than a week after spec.lifecycleExpirationDays. "+
				"Check that the bucket has a lifecycle rule with that age for the backup's prefix.", e.Name)
		}
	}
	return ""
}

// expiring returns the snapshots that pruning would keep and that the rule deletes soon, oldest first. It needs only
// the status, so it also works while the store is unreachable. nextSnapshot is zero unless one can be expected.
func (l lifecycle) expiring(status *v1alpha1.TalosEtcdBackupStatus, nextSnapshot, now time.Time) (out []v1alpha1.Snapshot) {
	irreplaceable := map[string]bool{}
	for _, e := range status.EarlierEtcds {
		irreplaceable[string(e.Snapshot)] = true
	}
	isSound := func(s v1alpha1.Snapshot) bool { return s.Verified != nil && !s.DataDisputed && !s.WithoutQuorum }
	if i := slices.IndexFunc(status.Snapshots, isSound); i >= 0 {
		last := status.Snapshots[i]
		// If a newer snapshot is not sound, the next one may not be either.
		if i > 0 || nextSnapshot.IsZero() || nextSnapshot.After(l.expiry(last.Time.Time)) {
			irreplaceable[last.Name] = true
		}
	}
	soon := now.Add(min(expiryNotice, time.Duration(l)/2))
	for _, s := range status.AllSnapshots() {
		if (s.Imported || irreplaceable[s.Name]) && l.hasExpired(s.Time.Time, soon) {
			out = append(out, s)
		}
	}
	slices.SortFunc(out, func(a, b v1alpha1.Snapshot) int { return cmp.Compare(a.Name, b.Name) })
	return out
}

// unexplained returns the problems that the rule has not caused. A rule deletes in no particular order, which leaves holes.
func (l lifecycle) unexplained(all []changes.Problem, now time.Time) []changes.Problem {
	// A hole has the time of the segment after it, which an idle recording uploads some minutes later.
	return slices.DeleteFunc(all, func(p changes.Problem) bool { return l.hasExpired(p.Time, now.Add(time.Hour)) })
}

// lostWindowStart finds changes that were deleted before the stated age. They leave no hole if they were the oldest.
func (l lifecycle) lostWindowStart(listed *v1alpha1.ContinuousStatus, ranges []changes.Range, cutoff time.Time) []changes.Problem {
	if !l.isSet() || listed == nil || len(listed.Ranges) == 0 || len(ranges) == 0 {
		return nil
	}
	first := slices.MinFunc(ranges, func(a, b changes.Range) int { return a.From.Compare(b.From) })
	for _, r := range slices.Backward(listed.Ranges) {
		// The ranges of a deleted Etcd are no longer listed, and its successor's do not overlap them.
		if from := later(r.From.Time, cutoff); first.From.After(from) && !first.From.After(r.To.Time) {
			text := fmt.Sprintf("the changes from %s to %s, or their snapshot, were deleted", conditions.Time(from), conditions.Time(first.From))
			return []changes.Problem{{Time: first.From, Message: text}}
		}
	}
	return nil
}

// reportRetention sets the conditions RetentionFailed and SnapshotsExpiring.
func (c *summary) reportRetention() {
	spec, remembered := c.backup.BackupSpec(), c.memory.get()
	rule := lifecycleOf(spec)
	failure := cmp.Or(remembered.pruning.trouble, remembered.partDeletions.trouble)
	if rule.isSet() {
		seen := cmp.Or(c.seen, &Catalog{})
		conflict := rule.conflict(spec, c.backup.GetCreationTimestamp().Time, len(seen.Whole)+len(seen.NotTaken))
		failure = trouble{reason: v1alpha1.ReasonLifecycleRule, text: cmp.Or(conflict, rule.overdue(seen.Whole, c.Clock.Now()))}
		if seen.recordsErr != nil { // Without a rule, the pruning fails with it.
			failure = trouble{reason: v1alpha1.ReasonStoreUnusable, text: "Safety snapshots cannot be merged: " + conditions.Sentence(seen.recordsErr)}
		}
	}
	c.setWarning(v1alpha1.ConditionRetentionFailed, failure.reason, failure.text)

	var nextSnapshot time.Time
	if c.trouble == nil && remembered.snapshots.failures == 0 {
		nextSnapshot = c.dueAt
	}
	expiring := rule.expiring(c.backup.BackupStatus(), nextSnapshot, c.Clock.Now())
	text := rule.expiringText(expiring)
	if text == "" && rule.isSet() && len(c.backup.BackupStatus().Snapshots) == 0 && c.Condition(v1alpha1.ConditionSnapshotsExpiring) != nil {
		text = "No snapshot is left in the store. The condition Ready says when the next one is taken."
	}
	c.setWarning(v1alpha1.ConditionSnapshotsExpiring, v1alpha1.ReasonLifecycleRule, text)
}

func (l lifecycle) expiringText(expiring []v1alpha1.Snapshot) string {
	if len(expiring) == 0 {
		return ""
	}
	var names []string
	for _, s := range expiring {
		names = append(names, s.Name)
	}
	return fmt.Sprintf("From %s on, the bucket's lifecycle rule deletes %s, which no newer snapshot replaces. "+
		"If you need that data, copy the backup's prefix to a place that the rule does not cover.", conditions.Time(l.expiry(expiring[0].Time.Time)), some(names))
}
