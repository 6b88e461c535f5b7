package stored

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/quorate/quorate/internal/base/dial"
	"github.com/quorate/quorate/internal/base/parallel"
	"github.com/quorate/quorate/internal/snapshot"
	"github.com/quorate/quorate/internal/store"
)

const (
	// maxObjects is a hundred times what the longest retention keeps.
	maxObjects = 100_000
	// recentRecords is how many records of safety snapshots are listed even if they are merged.
	recentRecords = 16
	// maxMeta bounds a snapshot's metadata, in bytes. Quorate writes a few thousand.
	maxMeta = 64 << 10
	// descriptionWeight is the memory of an empty Description, in bytes.
	descriptionWeight = 1 << 10
	// concurrentReads lets the metadata of hundreds of snapshots arrive from a distant store within seconds.
	concurrentReads = 8
)

var (
	errLarge = fmt.Errorf("%w: larger than %d bytes", snapshot.ErrMeta, maxMeta)
	errOther = fmt.Errorf("%w: the metadata describes a different snapshot", snapshot.ErrUnproved)
)

// Objects are a store's objects named etcd-*, each list oldest first.
type Objects struct {
	// Records are those of safety snapshots in parts. Others include the copies that Talos restores make.
	Snapshots, Metas, Records, Others []store.Info
}

// ListObjects is the only function that lists the objects named etcd-*. It reads none of them.
func ListObjects(ctx context.Context, s store.Store) (all Objects, _ error) {
	listed := 0
	for object, err := range s.List(ctx, "etcd-") {
		if err != nil {
			return Objects{}, err
		}
		listed++
		if listed > maxObjects {
			return Objects{}, fmt.Errorf("list objects: %w: the listing has more than %d objects", store.ErrSettings, maxObjects)
		}
		_, isSnapshot := snapshot.ParseName(object.Name)
		_, isMeta := snapshot.OfMeta(object.Name)
		_, isRecord := snapshot.OfParts(object.Name)
		switch {
		case isSnapshot:
			all.Snapshots = append(all.Snapshots, object)
		case isMeta:
			all.Metas = append(all.Metas, object)
		case isRecord:
			all.Records = append(all.Records, object)
		default:
			all.Others = append(all.Others, object)
		}
	}
	all.dropMergedRecords()
	return all, nil
}

// dropMergedRecords omits the older records that have an ordinary snapshot. They accumulate in a bucket that refuses
// deletions, and every reader would download them.
func (o *Objects) dropMergedRecords() {
	has := func(objects []store.Info, name string) bool {
		_, found := slices.BinarySearchFunc(objects, name, func(o store.Info, name string) int { return cmp.Compare(o.Name, name) })
		return found
	}
	older := max(0, len(o.Records)-recentRecords)
	unmerged := slices.DeleteFunc(o.Records[:older], func(record store.Info) bool {
		name, _ := snapshot.OfParts(record.Name)
		return has(o.Snapshots, name) && has(o.Metas, snapshot.MetaName(name))
	})
	o.Records = append(unmerged, o.Records[older:]...)
}

// Description is the verdict on one snapshot's metadata.
type Description struct {
	// Object is the metadata's.
	Object store.Info
	// IsForeign is set for another cluster's snapshot, and for one that a newer Quorate wrote.
	IsForeign bool
	// Doubt is why the metadata is not trusted. It wraps snapshot.ErrUnproved or snapshot.ErrMeta.
	Doubt error
	// ClaimedUID and ClaimedClusterID are the source that untrusted metadata names, if it also names another key.
	ClaimedUID, ClaimedClusterID string
	// Meta is set if the metadata is trusted, and Sum is its SHA-256 if it is not signed.
	Meta snapshot.Meta
	Sum  string

	isSigned bool
	weight   int64
}

// IsTrusted reports whether Meta is set.
func (d Description) IsTrusted() bool { return !d.IsForeign && d.Doubt == nil }

// Inventory is all that a store has of snapshots.
type Inventory struct {
	Objects
	// Descriptions are by the snapshot's name. Weight estimates their memory, in bytes.
	Descriptions map[string]Description
	Weight       int64
}

// Reader classifies the snapshots in a store, for the backup controller and for restores alike.
type Reader struct {
	Store store.Store
	// Key verifies the metadata. If it is nil, all metadata is trusted.
	Key   *snapshot.Key
	Known snapshot.Known
	// Owns selects the snapshots that are not foreign, by what their metadata claims.
	Owns func(snapshot.Meta) bool
	// MaxWeight bounds Inventory.Weight.
	MaxWeight int64
	// Cached may have the descriptions that an equal Reader has returned. Unchanged objects are not read again.
	Cached map[string]Description
}

// Read lists the store, and judges each snapshot's metadata.
func (r Reader) Read(ctx context.Context) (Inventory, error) {
	objects, err := ListObjects(ctx, r.Store)
	if err != nil {
		return Inventory{}, err
	}
	found := Inventory{Objects: objects, Descriptions: map[string]Description{}}
	signedBefore := false
	for batch := range slices.Chunk(objects.Metas, concurrentReads) {
		contents, errs := make([][]byte, len(batch)), make([]error, len(batch))
		parallel.For(len(batch), func(i int) {
			if _, isKnown := r.withoutReading(batch[i]); !isKnown {
				contents[i], _, errs[i] = store.ReadSmall(ctx, r.Store, batch[i].Name)
			}
		})
		for i, object := range batch {
			if errors.Is(errs[i], store.ErrNotFound) { // It was deleted after the listing.
				continue
			}
			if errs[i] != nil {
				return Inventory{}, fmt.Errorf("read snapshot metadata: %w", errs[i])
			}
			name, _ := snapshot.OfMeta(object.Name)
			d, isKnown := r.withoutReading(object)
			if !isKnown {
				d = r.Judge(contents[i], name, signedBefore)
			}
			d.Object = object
			signedBefore = signedBefore || d.isSigned
			found.Descriptions[name] = d
			found.Weight += descriptionWeight + d.weight
		}
		if found.Weight > r.MaxWeight {
			return Inventory{}, fmt.Errorf("%w: the snapshot metadata under this prefix exceeds %d MiB; give this backup its own prefix, or a new one if old snapshots cannot be deleted", store.ErrSettings, r.MaxWeight>>20)
		}
	}
	return found, nil
}

// withoutReading returns the description of metadata that need not be downloaded, or false.
func (r Reader) withoutReading(object store.Info) (Description, bool) {
	if object.Size > maxMeta {
		return Description{Doubt: errLarge}, true
	}
	name, _ := snapshot.OfMeta(object.Name)
	cached := r.Cached[name]
	return cached, object.Version != "" && cached.Object.Version == object.Version
}

// Judge decides about the metadata of the named snapshot. signedBefore says that the key has signed an older one.
func (r Reader) Judge(data []byte, name string, signedBefore bool) Description {
	weight := dial.Weight(data)
	if weight > maxMeta {
		return Description{Doubt: errLarge}
	}
	m, err := snapshot.DecodeMeta(data)
	switch {
	case errors.Is(err, snapshot.ErrNewerMeta):
		return Description{IsForeign: true}
	case err != nil:
		return Description{Doubt: err, weight: weight}
	case !r.Owns(m):
		return Description{IsForeign: true, isSigned: r.Key != nil && r.Key.CheckMeta(data, name) == nil}
	case m.Name != name:
		err = errOther
	case r.Key != nil:
		err = r.Key.Vouch(m, data, name, r.Known, signedBefore)
	}
	switch {
	case err != nil && m.IsImported(): // Only its signature ties an import to a cluster.
		return Description{IsForeign: true}
	case errors.Is(err, snapshot.ErrSignature) && !slices.Contains(r.Key.Fingerprints(), m.KeyFingerprint):
		weight = int64(len(m.EtcdUID) + len(m.EtcdClusterID))
		return Description{Doubt: err, ClaimedUID: m.EtcdUID, ClaimedClusterID: m.EtcdClusterID, weight: weight}
	case err != nil:
		return Description{Doubt: err}
	case m.Signature == "":
		return Description{Meta: m, Sum: snapshot.SumOf(data), weight: weight}
	}
	return Description{Meta: m, isSigned: true, weight: weight}
}
