// Package backup owns a backup in an object store. A [Repository] lists and adds snapshots, and the [Catalog] that it
// returns decides, without any request, which of them are listed and pruned. The package needs no Kubernetes API.
//
// A snapshot is two objects: the encrypted data, and the signed metadata that is written once the data is verified.
// Neither is listed without the other, so a process may die at any point.
package backup

import (
	"context"
	"time"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/internal/snapshot"
	"github.com/quorate/quorate/internal/snapshot/changes"
	"github.com/quorate/quorate/internal/snapshot/stored"
	"github.com/quorate/quorate/internal/snapshot/timeline"
	"github.com/quorate/quorate/internal/store"
)

// Keys encrypt and sign the snapshots of one cluster.
type Keys struct {
	Key *snapshot.Key
	// Authorities and ClusterID come from a Talos cluster's secrets bundle, and are empty for any other cluster.
	Authorities snapshot.Fingerprints
	ClusterID   string
}

// Repository is the backup of one cluster in a store. Other clusters may share the store's prefix.
type Repository struct {
	Store store.Store
	Key   *snapshot.Key
	Owner changes.Owner
	// Known, Recorded and Attribution are what the backup's status remembers. Each may be zero.
	Known       snapshot.Known
	Recorded    changes.Recorded
	Attribution timeline.Attribution
	// Worker and Scratch are needed to build a state. An empty Scratch is the system's directory for temporary files.
	Worker  changes.Rebuilder
	Scratch string
}

// Open returns the repository of a cluster, of which nothing is known but what the store has.
func Open(s store.Store, key *snapshot.Key, owner changes.Owner) Repository {
	// Only a Talos cluster can have snapshots from before there were signatures.
	known := snapshot.Known{Signed: owner.TalosClusterID == ""}
	return Repository{Store: s, Key: key, Owner: owner, Known: known, Worker: &snapshot.Worker{}}
}

// OpenFor returns the repository of a backup resource. Its status shows what has been removed from the store, or changed there.
func OpenFor(b v1alpha1.Backup, s store.Store, keys Keys) Repository {
	r := Open(s, keys.Key, changes.Owner{Namespace: b.GetNamespace(), Cluster: b.BackupSpec().ClusterRef.Name, TalosClusterID: keys.ClusterID})
	r.Known, r.Recorded = stored.KnownOf(b), changes.RecordedOf(b.BackupStatus().Continuous)
	r.Attribution = timeline.AttributionOf(b.BackupStatus())
	return r
}

// archive stays private, so that every choice of a state goes through Select.
func (r Repository) archive() changes.Archive { return changes.Archive(r) }

// Addition describes a snapshot to take.
type Addition struct {
	// Meta says why the snapshot is taken, and of which cluster.
	Meta snapshot.Meta
	// Members are tried in order.
	Members   []stored.Source
	Inspector stored.Inspector
	Now       func() time.Time
	Recording Recording
	// NeedsQuorum is set if a restore wipes the members' disks, which may have writes that a snapshot without a quorum lacks.
	NeedsQuorum bool
}

// Add takes, stores and verifies a snapshot of the first member whose data is current. A safety snapshot is taken
// without a quorum too, unless NeedsQuorum is set, because the loss of the quorum may be the reason for the restore.
func (r Repository) Add(ctx context.Context, existing Catalog, a Addition) (snapshot.Meta, error) {
	m, now := a.Meta, a.Now().UTC()
	m.Name, m.Time = snapshot.SnapshotName(now), now.Truncate(time.Second)
	m.Namespace, m.Cluster, m.KeyFingerprint = r.Owner.Namespace, r.Owner.Cluster, r.Key.Fingerprint()
	taking := stored.Taking{
		Store: r.Store, Key: r.Key, Inspector: a.Inspector, Scratch: r.Scratch, Now: a.Now,
		Earlier: existing.Past(now), WithoutQuorum: m.Kind() == snapshot.KindSafety && !a.NeedsQuorum,
		Describe: func(ctx context.Context, found snapshot.Meta, sums stored.EventSums) (*snapshot.Lineage, error) {
			return r.describe(ctx, existing, a.Recording, now, found, sums)
		},
	}
	return taking.Take(ctx, m, a.Members)
}
