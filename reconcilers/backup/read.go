package backup

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"sync"

	"k8s.io/apimachinery/pkg/types"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/internal/base/dial"
	"github.com/quorate/quorate/internal/restore"
	"github.com/quorate/quorate/internal/snapshot"
	"github.com/quorate/quorate/internal/snapshot/changes"
	"github.com/quorate/quorate/internal/snapshot/stored"
	"github.com/quorate/quorate/internal/store"
)

// prefix begins the names of all that is of a snapshot.
const prefix = "etcd-"

// metas remembers what was read beside snapshots, so that a list costs no request for
// each.
type metas struct {
	mu   sync.Mutex
	read map[types.UID]judged
}

// judged is what was read beside the snapshots of an owner.
type judged struct {
	owner  string
	metas  map[string]beside
	weight int64
}

// Bounds on the memory for what was read beside snapshots, in bytes.
const (
	// maxCatalog is for one store. The 500 snapshots of the longest retention take a fifth of it.
	maxCatalog = 24 << 20
	// maxRemembered is for all stores between two looks.
	maxRemembered = 64 << 20
	// entryWeight is what an entry takes by itself.
	entryWeight = 1 << 10
)

var errCrowded = fmt.Errorf("%w: the snapshot metadata under this prefix exceeds %d MiB; give this backup its own prefix", store.ErrSettings, maxCatalog>>20)

// cached gives what is remembered of a backup, if it was judged for the same owner. keep
// replaces it.
func (m *metas) cached(backup types.UID, of owner) map[string]beside {
	m.mu.Lock()
	defer m.mu.Unlock()
	if is := m.read[backup]; is.owner == of.String() {
		return is.metas
	}
	return nil
}

func (m *metas) keep(backup types.UID, of owner, read map[string]beside) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.read == nil {
		m.read = map[types.UID]judged{}
	}
	is := judged{owner: of.String(), metas: read}
	for _, b := range read {
		is.weight += entryWeight + b.weight
	}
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
	return owner{b.GetNamespace(), b.BackupSpec().ClusterRef.Name, keys.ClusterID, keys.Key, stored.KnownOf(b), kindOf(b) == etcdKind}
}

// read asks for those metas alone that are not known by their versions. It gives all by
// the snapshots' names.
func read(ctx context.Context, s store.Store, of owner, known map[string]beside) (Catalog, map[string]beside, error) {
	var snapshots, copies, metas, records []store.Info
	for info, err := range s.List(ctx, prefix) {
		if err != nil {
			return Catalog{}, nil, err
		}
		if _, ok := snapshot.OfMeta(info.Name); ok {
			metas = append(metas, info)
		}
		if _, ok := snapshot.ParseName(info.Name); ok {
			snapshots = append(snapshots, info)
		}
		if _, ok := snapshot.OfParts(info.Name); ok && of.key != nil {
			records = append(records, info)
		}
		if !of.etcd && restore.IsPinned(info.Name) && info.Name != restore.PinnedName { // that one is of older versions
			copies = append(copies, info)
		}
	}
	found, signed := map[string]beside{}, false
	var weight int64
	for _, info := range metas { // the oldest first
		whose, _ := snapshot.OfMeta(info.Name)
		b, err := readBeside(ctx, s, of, info, known[whose], signed)
		if errors.Is(err, store.ErrNotFound) {
			continue // deleted in between
		}
		if err != nil {
			return Catalog{}, nil, err
		}
		if weight += entryWeight + b.weight; weight > maxCatalog {
			return Catalog{}, nil, errCrowded
		}
		found[whose] = b
		signed = signed || b.meta.Signature != ""
	}
	kept := maps.Clone(found)
	c := arrange(snapshots, found)
	c.Copies = copies
	archive := changes.Archive{Store: s, Key: of.key, Owner: changes.Owner{Namespace: of.namespace, Cluster: of.cluster, TalosClusterID: of.id}}
	parts, err := archive.PartsAmong(ctx, records)
	if errors.Is(err, snapshot.ErrNewerMeta) || errors.Is(err, snapshot.ErrMeta) || errors.Is(err, store.ErrSettings) {
		c.recordsErr = err // Snapshots are still taken.
	} else if err != nil {
		return Catalog{}, nil, err
	}
	c.addRecords(parts)
	return c, kept, nil
}

// maxBeside bounds the object beside a snapshot, in bytes. Ours have some thousand.
const maxBeside = 64 << 10

var errLarge = fmt.Errorf("%w: larger than %d bytes", snapshot.ErrMeta, maxBeside)

func readBeside(ctx context.Context, s store.Store, of owner, info store.Info, known beside, signedBefore bool) (beside, error) {
	if known.object.Version == info.Version && info.Version != "" {
		return known, nil
	}
	if info.Size > maxBeside {
		return beside{object: info, doubt: errLarge}, nil
	}
	data, _, err := store.ReadSmall(ctx, s, info.Name)
	if err != nil {
		return beside{}, fmt.Errorf("read snapshot metadata: %w", err)
	}
	weight := dial.Weight(data)
	if weight > maxBeside {
		return beside{object: info, doubt: errLarge}, nil
	}
	whose, _ := snapshot.OfMeta(info.Name)
	b := of.judge(data, whose, signedBefore)
	if b.object = info; !b.foreign {
		b.weight = weight
	}
	return b, nil
}
