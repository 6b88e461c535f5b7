package backup

import (
	"slices"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/internal/snapshot/timeline"
)

// maxEarlierEtcds is what the API allows.
const maxEarlierEtcds = 10

// EarlierUIDs returns the deleted Etcds that have snapshots, except those whose cluster the current one has adopted.
// That is unknown until the current Etcd has a cluster.
func (c Catalog) EarlierUIDs() map[string]bool {
	if c.Current.EtcdUID == "" || c.Current.EtcdClusterID == "" {
		return nil
	}
	earlier, ownClusters := map[string]bool{}, map[string]bool{c.Current.EtcdClusterID: true}
	for _, e := range c.Taken {
		if e.EtcdUID == c.Current.EtcdUID {
			ownClusters[e.EtcdClusterID] = true
		} else {
			earlier[e.EtcdUID] = true
		}
	}
	for _, e := range c.Taken {
		if ownClusters[e.EtcdClusterID] && e.External == nil {
			delete(earlier, e.EtcdUID)
		}
	}
	return earlier
}

// LacksCurrent reports whether the current cluster has no snapshot.
func (c Catalog) LacksCurrent() bool {
	return !slices.ContainsFunc(c.Taken, func(e Entry) bool { return e.EtcdUID == c.Current.EtcdUID })
}

// EarlierEtcds returns status.earlierEtcds. It omits those that never had a key, and those that the cluster is shown to continue.
func (c Catalog) EarlierEtcds(timelines *timeline.Set, restoreCommand func(timeline.State) string) (all []v1alpha1.EarlierEtcd) {
	earlier, own := c.EarlierUIDs(), timeline.SourceFor(c.Current.EtcdUID, "").UID
	var missed []*timeline.Timeline
	if newest := c.newestIn(timelines); newest != nil { // The adopted volumes may be outdated copies.
		missed = timelines.MissedBy(newest.Last)
	}
	for _, s := range timelines.OtherEtcds(own) {
		isEarlier := earlier[s.Base.EtcdUID] || earlier != nil && slices.Contains(missed, timelines.Of(s.Base.Name))
		if !isEarlier || s.Revision <= 1 || timelines.IsContinued(s, own) || len(all) == maxEarlierEtcds {
			continue
		}
		all = append(all, v1alpha1.EarlierEtcd{
			Snapshot: v1alpha1.SnapshotName(s.Base.Name), Time: metav1.NewTime(s.Time).Rfc3339Copy(), Revision: s.Revision,
			RestoreCommand: restoreCommand(s),
		})
	}
	return all
}
