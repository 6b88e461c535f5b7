package recovery

import (
	"context"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/guard"
	"github.com/quorate/quorate/internal/restore/listed"
	"github.com/quorate/quorate/internal/snapshot"
	"github.com/quorate/quorate/reconcilers/etcd/internal/observe"
	"github.com/quorate/quorate/reconcilers/etcd/internal/replacing"
)

// checkSurvivor fails a quorum recovery if a backup has later writes than the member that it keeps. That member's revision is known
// only once the seed pod has applied its log.
func (r seeder) checkSurvivor(ctx context.Context) replacing.Result {
	if r.kind != replacing.RecoverQuorum || r.operation.Spec.AllowOutdated {
		return done
	}
	e := r.State.Etcd
	backups, err := observe.BackupsOf(ctx, r.Live, e)
	if err != nil {
		return resultOfCall(err)
	}
	revision := max(r.built.Revision-snapshot.RevisionBump, 1)
	newest, name := revision, ""
	for _, b := range backups {
		if last := listed.Of(&b).LastRevision(e.Status.ClusterID); last > newest {
			newest, name = last, b.Name
		}
	}
	if name == "" {
		return done
	}
	restore := guard.RestoreCommand{Namespace: e.Namespace, Spec: *r.operation.Spec.DeepCopy()}
	restore.Spec.Restore = &v1alpha1.SnapshotChoice{
		BackupRef: v1alpha1.LocalRef{Name: name}, Target: &v1alpha1.RestoreTarget{Latest: true}, WithoutUndo: true,
	}
	result := failed("EtcdBackup %s has the writes up to revision %d, and %s only up to revision %d. To keep them, restore that backup (%s)",
		name, newest, r.plan.Founder.Name, revision, restore.Run())
	result.Remedy.AllowOutdated = true
	return result
}
