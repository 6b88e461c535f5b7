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
	"github.com/quorate/quorate/internal/snapshot/timeline"
)

const (
	// expiryNotice is how long before its expiry a snapshot is reported, unless that is more than half of its life.
	expiryNotice = 7 * day
	// expiryDelay is how long a store may take to apply its rule.
	expiryDelay = 7 * day
	// maxUnpruned snapshots leave some room in maxCatalog. It is enough for a year of hourly snapshots.
	maxUnpruned = 10_000
)

// Lifecycle is the age at which a rule of the bucket deletes objects. It is 0 if Quorate prunes.
type Lifecycle time.Duration

// IsSet reports whether the bucket deletes old objects instead of Quorate.
func (l Lifecycle) IsSet() bool { return l > 0 }

// Expiry returns the earliest time at which the rule deletes an object. The store's clock may differ from the manager's.
func (l Lifecycle) Expiry(written time.Time) time.Time {
	return written.Add(time.Duration(l) - timeline.MaxAhead)
}

// HasExpired reports whether the rule may have deleted an object.
func (l Lifecycle) HasExpired(written, now time.Time) bool {
	return l.IsSet() && !now.Before(l.Expiry(written))
}

// Conflict says why the rule does not fit the spec, or is zero. Admission refuses the same
// for simple schedules, but CEL cannot evaluate a cron expression. The schedule is followed from since on.
func (l Lifecycle) Conflict(policy Policy, since time.Time, stored int, names Names) (none v1alpha1.Problem) {
	due, err := snapshot.ParseSchedule(policy.Schedule)
	if err != nil {
		return none // Ready reports the schedule.
	}
	scheduled, longestGap := 0, time.Duration(0)
	for at := since; scheduled <= maxUnpruned; scheduled++ {
		next, err := due(at)
		if err != nil {
			return none
		}
		longestGap, at = max(longestGap, next.Sub(at)), next
		if at.Sub(since) > time.Duration(l) {
			break
		}
	}
	longerRule := "or raise the rule's age and " + names.LifecycleDays
	rule := fmt.Sprintf("The bucket's lifecycle rule deletes objects after %d days", policy.LifecycleExpirationDays)
	switch retained := max(policy.Retention, policy.Keep.Daily, policy.Keep.Weekly, policy.Keep.Monthly); {
	case max(scheduled, stored) > maxUnpruned:
		return v1alpha1.Problem{
			Cause: fmt.Sprintf("%s, which lets more than %d snapshots accumulate, so that the oldest may not be listed. The store has %d.",
				rule, maxUnpruned, stored),
			Steps: conditions.Do("Check that the rule works", "Take snapshots less often, or lower the rule's age and "+names.LifecycleDays),
		}
	case scheduled < int(retained):
		return v1alpha1.Problem{
			Cause: fmt.Sprintf("%s, which leaves %d of the %d snapshots to retain.", rule, scheduled, retained),
			Steps: conditions.Do(fmt.Sprintf("Lower %s and %s, %s", names.Retention, names.Keep, longerRule)),
		}
	case policy.Continuous != nil && policy.window()+longestGap > time.Duration(l):
		return v1alpha1.Problem{
			Cause: fmt.Sprintf("%s, but the window needs a snapshot from up to %s before its start.", rule, longestGap),
			Steps: conditions.Do(fmt.Sprintf("Shorten %s, %s", names.Window, longerRule)),
		}
	}
	return none
}

// Overdue says that the rule does not work, or is zero.
func (l Lifecycle) Overdue(entries []Entry, now time.Time, names Names) (none v1alpha1.Problem) {
	for _, e := range slices.Backward(entries) {
		if written := e.MetaObject.Modified; !written.IsZero() && l.HasExpired(written, now.Add(-expiryDelay)) {
			return v1alpha1.Problem{
				Cause: fmt.Sprintf("Snapshot %s is still in the store, more than a week after %s.", e.Name, names.LifecycleDays),
				Steps: conditions.Do("Check that the bucket has a lifecycle rule with that age for the backup's prefix"),
			}
		}
	}
	return none
}

// Expiring returns the snapshots that pruning would keep and that the rule deletes soon, oldest first. It needs only
// the status, so it also works while the store is unreachable. nextSnapshot is zero unless one can be expected.
func (l Lifecycle) Expiring(status *v1alpha1.TalosEtcdBackupStatus, nextSnapshot, now time.Time) (out []v1alpha1.Snapshot) {
	irreplaceable := map[string]bool{}
	for _, e := range status.EarlierEtcds {
		irreplaceable[string(e.Snapshot)] = true
	}
	isSound := func(s v1alpha1.Snapshot) bool { return s.Verified != nil && !s.DataDisputed && !s.WithoutQuorum }
	if i := slices.IndexFunc(status.Snapshots, isSound); i >= 0 {
		last := status.Snapshots[i]
		// If a newer snapshot is not sound, the next one may not be either.
		if i > 0 || nextSnapshot.IsZero() || nextSnapshot.After(l.Expiry(last.Time.Time)) {
			irreplaceable[last.Name] = true
		}
	}
	soon := now.Add(min(expiryNotice, time.Duration(l)/2))
	for _, s := range status.AllSnapshots() {
		if (s.Imported || irreplaceable[s.Name]) && l.HasExpired(s.Time.Time, soon) {
			out = append(out, s)
		}
	}
	slices.SortFunc(out, func(a, b v1alpha1.Snapshot) int { return cmp.Compare(a.Name, b.Name) })
	return out
}

// Unexplained returns the problems that the rule has not caused. A rule deletes in no particular order, which leaves holes.
func (l Lifecycle) Unexplained(all []changes.Problem, now time.Time) []changes.Problem {
	// A hole has the time of the segment after it, which an idle recording uploads some minutes later.
	return slices.DeleteFunc(all, func(p changes.Problem) bool { return l.HasExpired(p.Time, now.Add(time.Hour)) })
}

// LostWindowStart finds changes that were deleted before the stated age. They leave no hole if they were the oldest.
func (l Lifecycle) LostWindowStart(listed *v1alpha1.ContinuousStatus, ranges []changes.Range, cutoff time.Time) []changes.Problem {
	if !l.IsSet() || listed == nil || len(listed.Ranges) == 0 || len(ranges) == 0 {
		return nil
	}
	first := slices.MinFunc(ranges, func(a, b changes.Range) int { return a.From.Compare(b.From) })
	for _, r := range slices.Backward(listed.Ranges) {
		// The ranges of a deleted Etcd are no longer listed, and its successor's do not overlap them.
		if from := timeline.Later(r.From.Time, cutoff); first.From.After(from) && !first.From.After(r.To.Time) {
			text := fmt.Sprintf("the changes from %s to %s, or their snapshot, were deleted", conditions.Time(from), conditions.Time(first.From))
			return []changes.Problem{{Time: first.From, Message: text}}
		}
	}
	return nil
}
