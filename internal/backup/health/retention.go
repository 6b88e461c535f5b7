package health

import (
	"cmp"
	"fmt"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/internal/backup"
	"github.com/quorate/quorate/internal/base/conditions"
)

// reportRetention sets the conditions RetentionFailed and SnapshotsExpiring.
func (c *summary) reportRetention() {
	spec := c.Policy
	rule := spec.Lifecycle()
	reason, failure := c.out.DeletionFailure.Reason, c.out.DeletionFailure.Described()
	if rule.IsSet() {
		seen := cmp.Or(c.out.Catalog, &backup.Catalog{})
		reason = v1alpha1.ReasonLifecycleRule
		if failure = rule.Conflict(spec, c.Created, len(seen.Taken)+len(seen.NotTaken)+len(seen.Concurrent), c.Names); failure.Cause == "" {
			failure = rule.Overdue(seen.Taken, c.Clock.Now(), c.Names)
		}
		if seen.RecordsErr != nil { // Without a rule, the pruning fails with it.
			reason = v1alpha1.ReasonStoreUnusable
			failure = v1alpha1.Problem{Cause: "Safety snapshots cannot be merged", Detail: conditions.OneLine(seen.RecordsErr)}
		}
	}
	if catalog := c.out.Catalog; failure.Cause == "" && catalog != nil && catalog.OmittedBefore != "" {
		reason, failure = v1alpha1.ReasonStoreUnusable, v1alpha1.Problem{
			Cause: "The prefix has too many snapshots, so those before " + catalog.OmittedBefore + " are not listed, and no recorded " +
				"changes are deleted. Backups continue.",
			Steps: conditions.Do("If the pruning does not end this, delete old snapshots, or give the backup a new prefix"),
		}
	}
	SetWarning(c, v1alpha1.ConditionRetentionFailed, reason, failure)

	expiring := expiringProblem(rule, rule.Expiring(c.Status, c.out.ExpectedSnapshot(), c.Clock.Now()))
	if expiring.Cause == "" && rule.IsSet() && len(c.Status.Snapshots) == 0 && c.Condition(v1alpha1.ConditionSnapshotsExpiring) != nil {
		expiring.Cause = "No snapshot is left in the store. The " + c.Names.Status + " says when the next one is taken."
	}
	SetWarning(c, v1alpha1.ConditionSnapshotsExpiring, v1alpha1.ReasonLifecycleRule, expiring)
}

func expiringProblem(l backup.Lifecycle, expiring []v1alpha1.Snapshot) v1alpha1.Problem {
	if len(expiring) == 0 {
		return v1alpha1.Problem{}
	}
	var names []string
	for _, s := range expiring {
		names = append(names, s.Name)
	}
	return v1alpha1.Problem{
		Cause: fmt.Sprintf("From %s on, the bucket's lifecycle rule deletes snapshots that no newer snapshot replaces",
			conditions.Time(l.Expiry(expiring[0].Time.Time))),
		Detail: conditions.List(names, maxNamed),
		Steps:  conditions.Do("If you need that data, copy the backup's prefix to a place that the rule does not cover"),
	}
}
