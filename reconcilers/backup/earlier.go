package backup

import (
	"fmt"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/guard"
	"github.com/quorate/quorate/guard/shell"
	"github.com/quorate/quorate/internal/snapshot/timeline"
)

// restoreCommand returns a command for a predecessor's last state, which changes no cluster.
func restoreCommand(b v1alpha1.Backup, s timeline.State) string {
	if kindOf(b) == externalKind {
		return shell.Command("quorate", "backup", "save", externalKind+"/"+b.GetName(), "-n", b.GetNamespace(), "--snapshot", s.Base.Name,
			"--revision", fmt.Sprint(s.Revision), "--output-file", "etcd.db")
	}
	command := guard.RestoreCommand{Namespace: b.GetNamespace(), Spec: v1alpha1.EtcdOperationSpec{
		EtcdRef: v1alpha1.LocalRef{Name: b.BackupSpec().ClusterRef.Name},
		Restore: &v1alpha1.SnapshotChoice{BackupRef: v1alpha1.LocalRef{Name: b.GetName()}, Snapshot: v1alpha1.SnapshotName(s.Base.Name)},
	}}
	switch {
	case s.Revision == s.Base.Revision:
	case s.PrecedesGap:
		command.Selection = []string{"--revision", fmt.Sprint(s.Revision)}
	default:
		command.Selection = []string{"--latest"}
	}
	return command.Plan()
}
