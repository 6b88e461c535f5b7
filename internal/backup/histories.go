package backup

import (
	"slices"
	"time"

	"github.com/quorate/quorate/internal/snapshot"
)

// Restore describes a cluster's last restore or recovery, as far as it is known. The zero value means none.
type Restore struct {
	// Began is in Unix milliseconds.
	Began int64
	// Revision is the first one of the restored cluster.
	Revision int64
}

func (r Restore) precedes(m *snapshot.Meta) bool {
	return m.Time.UnixMilli() >= r.Began && m.Revision >= r.Revision
}

// LacksSnapshotAfter reports whether the default snapshot would still have the data that a restore has replaced.
func (c Catalog) LacksSnapshotAfter(r Restore, now time.Time) bool {
	return r != Restore{} && !slices.ContainsFunc(c.Taken, func(e Entry) bool {
		isOfEtcd := c.Current.EtcdUID == "" || e.EtcdClusterID == c.Current.EtcdClusterID
		return isOfEtcd && e.Kind().MayBeDefault() && !e.isAhead(now) && r.precedes(&e.Meta)
	})
}
