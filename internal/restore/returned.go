package restore

import (
	"slices"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/guard/restoring"
	"github.com/quorate/quorate/internal/snapshot"
)

// WantedCRDs are the definitions that this version cannot do without, by name.
var WantedCRDs = []string{
	"etcds." + v1alpha1.Group, "talosclusters." + v1alpha1.Group, "talosetcdbackups." + v1alpha1.Group,
	"talosmachines." + v1alpha1.Group, "talosoperations." + v1alpha1.Group,
}

// Inspected adds to a prospect what the controllers will find after the rewind, by what is
// in the snapshot: the definitions that it lacks, and the prospect's backup if it names one.
func Inspected(p restoring.Prospect, found snapshot.Inspection) restoring.Prospect {
	p.MissingCRDs = slices.DeleteFunc(slices.Clone(WantedCRDs), func(name string) bool {
		return slices.ContainsFunc(found.CRDs, func(c snapshot.CRD) bool { return c.Name == name })
	})
	if p.Backup != "" {
		p.Returned = returnedBackup(p, found)
	}
	return p
}

// returnedBackup is the prospect's backup as the snapshot has it. One that may be among
// those that the inspection has left out is not absent: it could not be read.
func returnedBackup(p restoring.Prospect, found snapshot.Inspection) *restoring.Returned {
	i := slices.IndexFunc(found.Backups, func(b snapshot.Backup) bool { return b.Namespace == p.Namespace && b.Name == p.Backup })
	if i < 0 {
		return &restoring.Returned{Absent: found.MoreBackups == 0}
	}
	returned := ReturnedOf(found.Backups[i].Spec, p.BackupOf)
	return &returned
}

// ReturnedOf is a backup of a snapshot as a rewind of a cluster brings it back; it is
// absent if it is of another cluster, and empty if it cannot be read.
func ReturnedOf(s *snapshot.BackupSpec, cluster string) restoring.Returned {
	switch {
	case s == nil:
		return restoring.Returned{}
	case s.Cluster != cluster:
		return restoring.Returned{Absent: true}
	}
	return restoring.Returned{
		Store:  &restoring.StoreSettings{Endpoint: s.Endpoint, Region: s.Region, Bucket: s.Bucket, Prefix: s.Prefix},
		Secret: s.Secret, NoSecret: s.Secret != "" && !s.HasSecret,
	}
}
