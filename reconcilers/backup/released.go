package backup

import (
	"cmp"
	"context"

	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/internal/backup"
	"github.com/quorate/quorate/internal/backup/keyring"
	"github.com/quorate/quorate/internal/snapshot"
	"github.com/quorate/quorate/internal/snapshot/changes"
	"github.com/quorate/quorate/internal/store"
)

// This file has the released API for reading a backup. Quorate itself uses internal/backup.

// Keys encrypt and sign the snapshots of one cluster.
type Keys struct {
	Key         *snapshot.Key
	Authorities snapshot.Fingerprints
	// ClusterID is the Talos cluster's, which tells two clusters of one name apart.
	ClusterID string
}

// Catalog classifies the snapshots in a store.
type Catalog struct {
	// Whole are the complete snapshots that were taken of the cluster, newest first.
	Whole []Entry
	// NotTaken are imported and derived snapshots, newest first. They are restored only by name.
	NotTaken []Entry
	// Partial has data without metadata, and metadata without data.
	Partial []store.Info
	// Unproved snapshots are not listed, counted or deleted.
	Unproved []Unproved
	// Foreign names the snapshots of other clusters, and those that a newer Quorate wrote.
	Foreign []string
	// Copies are the copies of snapshots that Talos restores have made.
	Copies []store.Info
}

// Entry is a complete snapshot.
type Entry struct {
	snapshot.Meta
	// MetaObject has the metadata. MetaSum is its SHA-256, if it is not signed.
	MetaObject store.Info
	MetaSum    string
}

// Unproved is a snapshot whose metadata cannot be verified.
type Unproved struct {
	Name string
	Why  error
}

// KeysOf derives the keys of a cluster's backups from its secrets bundle. It fails with talos.ErrBundle.
func KeysOf(ctx context.Context, live client.Reader, cluster *v1alpha1.TalosCluster) (Keys, error) {
	keys, err := keyring.OfCluster(ctx, live, cluster)
	return Keys(keys), err
}

// KeysOfBackup reads the keys of a backup: its identity, or the secrets bundle of a TalosCluster.
func KeysOfBackup(ctx context.Context, live client.Reader, b v1alpha1.Backup) (Keys, error) {
	keys, err := keyring.OfBackup(ctx, live, b)
	return Keys(keys), err
}

// Read returns the catalog of a Talos cluster. id is that of its secrets bundle, or empty for any cluster of that name.
// Unlike ReadProved, Read trusts all metadata.
func Read(ctx context.Context, s store.Store, namespace, cluster, id string) (Catalog, error) {
	owner := changes.Owner{Namespace: namespace, Cluster: cluster, TalosClusterID: cmp.Or(id, backup.AnyTalosCluster)}
	c, err := backup.Open(s, nil, owner).List(ctx)
	return releasedCatalog(c), err
}

// ReadProved returns the catalog of a backup, verified with the keys of its cluster. Like the status, it
// keeps the first parts of safety snapshots apart: they are in NotTaken, not in Whole.
func ReadProved(ctx context.Context, s store.Store, b v1alpha1.Backup, keys Keys) (Catalog, error) {
	if kindOf(b) == talosKind {
		keys.ClusterID = cmp.Or(keys.ClusterID, backup.AnyTalosCluster)
	}
	c, err := backup.OpenFor(b, s, backup.Keys(keys)).List(ctx)
	c.Taken, c.NotTaken = c.Listed(), c.Others()
	return releasedCatalog(c), err
}

func releasedCatalog(c backup.Catalog) Catalog {
	convert := func(entries []backup.Entry) (all []Entry) {
		for _, e := range entries {
			all = append(all, Entry{e.Meta, e.MetaObject, e.MetaSum})
		}
		return all
	}
	released := Catalog{Whole: convert(c.Taken), NotTaken: convert(c.NotTaken), Partial: c.Incomplete, Foreign: c.Foreign, Copies: c.Copies}
	for _, u := range c.Untrusted {
		released.Unproved = append(released.Unproved, Unproved(u))
	}
	return released
}
