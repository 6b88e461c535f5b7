package plan

import (
	"fmt"
	"time"

	"github.com/quorate/quorate/api/v1alpha1"
)

// NewerChanges returns a sentence if a backup has recorded changes after a snapshot, which a restore of that
// snapshot would not use.
func NewerChanges(b v1alpha1.Backup, s v1alpha1.Snapshot) string {
	recorded := b.BackupStatus().Continuous
	if recorded == nil || len(recorded.Ranges) == 0 {
		return ""
	}
	newest := recorded.Ranges[0]
	if newest.ToRevision == s.Revision || !newest.To.After(s.Time.Time) {
		return ""
	}
	return fmt.Sprintf("Backup %s has recorded newer changes, up to %s (revision %d). To keep them, restore to the latest state or to a time (on the command line, --to-latest or --to-time).", b.GetName(), newest.To.UTC().Format(time.RFC3339), newest.ToRevision)
}
