package backup

import (
	"context"
	"errors"
	"sync"

	"k8s.io/apimachinery/pkg/types"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/internal/restore"
	"github.com/quorate/quorate/internal/snapshot"
	"github.com/quorate/quorate/internal/snapshot/changes"
	"github.com/quorate/quorate/internal/snapshot/stored"
	"github.com/quorate/quorate/internal/store"
)

// metas remembers what was read beside snapshots, so that a list costs no request for
// each.
type metas struct {
	mu   sync.Mutex
	read map[types.UID]judged
}

// judged is what was read beside the snapshots of an owner.
type judged struct {
	owner  string
	metas  map[string]stored.Description
	weight int64
}

// Bounds on the memory for what was read beside snapshots, in bytes.
const (
	// maxCatalog is for one store. The 500 snapshots of the longest retention take a fifth of it.
	maxCatalog = 24 << 20
	// maxRemembered is for all stores between two looks.
	maxRemembered = 64 << 20
)

// cached gives what is remembered of a backup, if it was judged for the same owner. keep
// replaces it.
func (m *metas) cached(backup types.UID, of owner) map[string]stored.Description {
	m.mu.Lock()
	defer m.mu.Unlock()
	if is := m.read[backup]; is.owner == of.String() {
		return is.metas
	}
	return nil
}

func (m *metas) keep(backup types.UID, of owner, found stored.Inventory) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.read == nil {
		m.read = map[types.UID]judged{}
	}
	is := judged{owner: of.String(), metas: found.Descriptions, weight: found.Weight}
	delete(m.read, backup)
	sum := is.weight
	// In the order of chance, so that what is left of deleted backups goes too.
	for other, kept := range m.read {
		if sum+kept.weight > maxRemembered {
			delete(m.read, other)
			continue
		}
		sum += kept.weight
	}
	m.read[backup] = is
}

// Read is the catalog of a cluster's snapshots in a store; id is the Talos cluster's, of
// the secrets bundle: those of a lost cluster of the same name are foreign. It believes
// whatever is written beside them: ReadProved does not.
func Read(ctx context.Context, s store.Store, namespace, cluster, id string) (Catalog, error) {
	c, _, err := read(ctx, s, owner{namespace: namespace, cluster: cluster, id: id}, nil)
	return c, err
}

// ReadProved is the catalog of a backup's snapshots, by the keys of its cluster. Like the status, it
// keeps the first parts of safety snapshots apart: they are in NotTaken, not in Whole.
func ReadProved(ctx context.Context, s store.Store, b v1alpha1.Backup, keys Keys) (Catalog, error) {
	c, _, err := read(ctx, s, ownerOf(b, keys), nil)
	c.Whole, c.NotTaken = c.listed(), c.others()
	return c, err
}

func ownerOf(b v1alpha1.Backup, keys Keys) owner {
	return owner{b.GetNamespace(), b.BackupSpec().ClusterRef.Name, keys.ClusterID, keys.Key, stored.KnownOf(b), kindOf(b) != talosKind}
}

// read downloads only the metadata that is not cached.
func read(ctx context.Context, s store.Store, of owner, cached map[string]stored.Description) (Catalog, stored.Inventory, error) {
	found, err := of.reader(s, cached).Read(ctx)
	if err != nil {
		return Catalog{}, found, err
	}
	c := of.arrange(found.Snapshots, found.Descriptions)
	for _, object := range found.Others {
		if !of.etcd && restore.IsPinned(object.Name) && object.Name != restore.PinnedName { // Older versions use that name.
			c.Copies = append(c.Copies, object)
		}
	}
	if of.key == nil {
		return c, found, nil
	}
	archive := changes.Archive{Store: s, Key: of.key, Owner: changes.Owner{Namespace: of.namespace, Cluster: of.cluster, TalosClusterID: of.id}}
	parts, err := archive.PartsAmong(ctx, found.Records)
	if errors.Is(err, snapshot.ErrNewerMeta) || errors.Is(err, snapshot.ErrMeta) || errors.Is(err, store.ErrSettings) {
		c.recordsErr = err // Snapshots are still taken.
	} else if err != nil {
		return Catalog{}, found, err
	}
	c.addRecords(parts)
	return c, found, nil
}
