package backup

import (
	"fmt"
	"slices"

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
		if ownClusters[e.EtcdClusterID] && e.External == nil {
			delete(earlier, e.EtcdUID)
		}
	}
	return earlier
}

// lacksCurrent reports whether the current cluster has no snapshot.
func (c Catalog) lacksCurrent() bool {
	return !slices.ContainsFunc(c.Whole, func(e Entry) bool { return e.EtcdUID == c.current.EtcdUID })
}

// earlierEtcds returns status.earlierEtcds. It omits those that never had a key.
func (c Catalog) earlierEtcds(b v1alpha1.Backup, states []changes.LastState) (all []v1alpha1.EarlierEtcd) {
	earlier := c.earlierUIDs()
	for _, s := range states {
		if !earlier[s.Base.EtcdUID] || s.Revision <= 1 || len(all) == maxEarlierEtcds {
			continue
		}
		all = append(all, v1alpha1.EarlierEtcd{
			Snapshot: v1alpha1.SnapshotName(s.Base.Name), Time: metav1.NewTime(s.Time).Rfc3339Copy(), Revision: s.Revision,
			RestoreCommand: restoreCommand(b, s),
		})
	}
	return all
}

// restoreCommand returns a command for a predecessor's last state, which changes no cluster.
func restoreCommand(b v1alpha1.Backup, s changes.LastState) string {
	if kindOf(b) == externalKind {
		return shell.Command("quorate", "backup", "save", externalKind+"/"+b.GetName(), "-n", b.GetNamespace(), "--snapshot", s.Base.Name,
			"--revision", fmt.Sprint(s.Revision), "--output-file", "etcd.db")
	}
	command := []string{"quorate", "restore", "etcd", b.BackupSpec().ClusterRef.Name, "-n", b.GetNamespace(), "--backup", b.GetName(), "--snapshot", s.Base.Name}
	switch {
	case s.Revision == s.Base.Revision:
	case s.PrecedesGap:
		command = append(command, "--to-revision", fmt.Sprint(s.Revision))
	default:
		command = append(command, "--to-latest")
	}
	return shell.Command(append(command, "--plan")...)
}

// earlierText returns a sentence for the condition Ready, unless the Etcd has been restored since its predecessor.
func earlierText(kind string, all []v1alpha1.EarlierEtcd, revision int64) string {
	if len(all) == 0 || snapshot.IsRestoredSince(all[0].Revision, revision) {
		return ""
	}
	predecessor := "an earlier Etcd with this name"
	if kind == externalKind {
		predecessor = "the cluster before it was replaced"
	}
	return fmt.Sprintf(" The store also has the data of %s, up to revision %d (%s). To see how to restore it, run %s.",
		predecessor, all[0].Revision, conditions.Time(all[0].Time.Time), all[0].RestoreCommand)
}
