package backup

import (
	"fmt"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/guard/shell"
	"github.com/quorate/quorate/internal/base/conditions"
	"github.com/quorate/quorate/internal/snapshot"
	"github.com/quorate/quorate/internal/snapshot/changes"
	"github.com/quorate/quorate/internal/snapshot/stored"
)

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
func earlierText(kind string, all []v1alpha1.EarlierEtcd, newest snapshot.Meta) string {
	if len(all) == 0 || !changes.LacksStateOf(all[0], stored.OriginOf(newest), newest.Revision) {
		return ""
	}
	predecessor := "an earlier Etcd with this name"
	if kind == externalKind {
		predecessor = "the cluster before it was replaced"
	}
	return fmt.Sprintf(" The store also has the data of %s, up to revision %d (%s). To see how to restore it, run %s.",
		predecessor, all[0].Revision, conditions.Time(all[0].Time.Time), all[0].RestoreCommand)
}
