package backup

import (
	"cmp"
	"fmt"
	"time"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/internal/backup"
	"github.com/quorate/quorate/internal/base/conditions"
)

// reportRetention sets the conditions RetentionFailed and SnapshotsExpiring.
func (c *summary) reportRetention() {
	spec, remembered := backup.PolicyOf(c.backup), c.memory.get()
	rule := spec.Lifecycle()
	failure := cmp.Or(remembered.pruning.trouble, remembered.partDeletions.trouble)
	if rule.IsSet() {
		seen := cmp.Or(c.seen, &backup.Catalog{})
		conflict := rule.Conflict(spec, c.backup.GetCreationTimestamp().Time, len(seen.Taken)+len(seen.NotTaken))
		failure = trouble{reason: v1alpha1.ReasonLifecycleRule, text: cmp.Or(conflict, rule.Overdue(seen.Taken, c.Clock.Now()))}
		if seen.RecordsErr != nil { // Without a rule, the pruning fails with it.
			failure = trouble{reason: v1alpha1.ReasonStoreUnusable, text: "Safety snapshots cannot be merged: " + conditions.Sentence(seen.RecordsErr)}
		}
	}
	c.setWarning(v1alpha1.ConditionRetentionFailed, failure.reason, failure.text)

	var nextSnapshot time.Time
	if c.trouble == nil && remembered.snapshots.failures == 0 {
		nextSnapshot = c.dueAt
	}
	expiring := rule.Expiring(c.backup.BackupStatus(), nextSnapshot, c.Clock.Now())
	text := expiringText(rule, expiring)
	if text == "" && rule.IsSet() && len(c.backup.BackupStatus().Snapshots) == 0 && c.Condition(v1alpha1.ConditionSnapshotsExpiring) != nil {
		text = "No snapshot is left in the store. The condition Ready says when the next one is taken."
	}
	c.setWarning(v1alpha1.ConditionSnapshotsExpiring, v1alpha1.ReasonLifecycleRule, text)
}

func expiringText(l backup.Lifecycle, expiring []v1alpha1.Snapshot) string {
	if len(expiring) == 0 {
		return ""
	}
	var names []string
	for _, s := range expiring {
		names = append(names, s.Name)
	}
	return fmt.Sprintf("From %s on, the bucket's lifecycle rule deletes %s, which no newer snapshot replaces. "+
		"If you need that data, copy the backup's prefix to a place that the rule does not cover.", conditions.Time(l.Expiry(expiring[0].Time.Time)), some(names))
}
