package backup

import (
	"fmt"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/guard/shell"
	"github.com/quorate/quorate/internal/base/conditions"
	"github.com/quorate/quorate/internal/snapshot"
	"github.com/quorate/quorate/internal/snapshot/changes"
)

// maxEarlierEtcds is what the API allows.
const maxEarlierEtcds = 10

// earlierUIDs returns the deleted Etcds that have snapshots, except those whose cluster the current one has adopted.
// That is unknown until the current Etcd has a cluster.
func (c Catalog) earlierUIDs() map[string]bool {
	if c.current.EtcdUID == "" || c.current.EtcdClusterID == "" {
		return nil
	}
	earlier, ownClusters := map[string]bool{}, map[string]bool{c.current.EtcdClusterID: true}
	for _, e := range c.Whole {
		if e.EtcdUID == c.current.EtcdUID {
			ownClusters[e.EtcdClusterID] = true
		} else {
			earlier[e.EtcdUID] = true
		}
	}
	for _, e := range c.Whole {
		if ownClusters[e.EtcdClusterID] {
			delete(earlier, e.EtcdUID)
		}
	}
	return earlier
}

// earlierEtcds returns status.earlierEtcds. It omits those that never had a key.
func (c Catalog) earlierEtcds(b v1alpha1.Backup, states []changes.LastState) (all []v1alpha1.EarlierEtcd) {
	earlier := c.earlierUIDs()
	for _, s := range states {
		if !earlier[s.Base.EtcdUID] || s.Revision <= 1 || len(all) == maxEarlierEtcds {
			continue
		}
		command := []string{"quorate", "restore", "etcd", b.BackupSpec().ClusterRef.Name, "-n", b.GetNamespace(), "--backup", b.GetName(), "--snapshot", s.Base.Name}
		switch {
		case s.Revision == s.Base.Revision:
		case s.PrecedesGap:
			command = append(command, "--to-revision", fmt.Sprint(s.Revision))
		default:
			command = append(command, "--to-latest")
		}
		all = append(all, v1alpha1.EarlierEtcd{
			Snapshot: v1alpha1.SnapshotName(s.Base.Name), Time: metav1.NewTime(s.Time).Rfc3339Copy(), Revision: s.Revision,
			RestoreCommand: shell.Command(append(command, "--plan")...),
		})
	}
	return all
}

// earlierText returns a sentence for the condition Ready, unless the Etcd has been restored since its predecessor.
func earlierText(all []v1alpha1.EarlierEtcd, revision int64) string {
	if len(all) == 0 || snapshot.IsRestoredSince(all[0].Revision, revision) {
		return ""
	}
	return fmt.Sprintf(" The store also has the data of an earlier Etcd with this name, up to revision %d (%s). To see how to restore it, run %s.",
		all[0].Revision, conditions.Time(all[0].Time.Time), all[0].RestoreCommand)
}
