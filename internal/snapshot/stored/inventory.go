package stored

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/quorate/quorate/internal/base/dial"
	"github.com/quorate/quorate/internal/base/parallel"
	"github.com/quorate/quorate/internal/base/progress"
	"github.com/quorate/quorate/internal/snapshot"
	"github.com/quorate/quorate/internal/store"
)

const (
	// maxObjects is how many objects of one kind a listing keeps, and maxListed ends a listing that never does.
	maxObjects = 30_000
	maxListed  = 1_000_000
	// recentRecords is how many records of safety snapshots are listed even if they are merged.
	recentRecords = 16
	// maxMeta bounds a snapshot's metadata, in bytes. Quorate writes a few thousand.
	maxMeta = 64 << 10
	// descriptionWeight is the memory of an empty Description, in bytes.
	descriptionWeight = 1 << 10
	// concurrentReads lets the metadata of hundreds of snapshots arrive from a distant store within seconds.
	concurrentReads = 8
	// Reading reportedFrom objects or more reports its progress, which postpones a restore's deadline.
	reportedFrom = 1_000
)

var (
	errLarge = fmt.Errorf("%w: larger than %d bytes", snapshot.ErrMeta, maxMeta)
	errOther = fmt.Errorf("%w: the metadata describes a different snapshot", snapshot.ErrUnproved)
)

// Objects are a store's objects named etcd-*, each list oldest first.
type Objects struct {
	// Records are those of safety snapshots in parts. Others include the copies that Talos restores make.
	Snapshots, Metas, Records, Others []store.Info
	// OmittedBefore is set if there are too many snapshots. The objects with an earlier name are left out.
	OmittedBefore string
}

// omitBefore leaves out the snapshots before the one that an object belongs to. A snapshot's objects stay together,
// because data without metadata would be pruned as a leftover.
func (o *Objects) omitBefore(object store.Info) {
	o.OmittedBefore = object.Name
	if name, ok := snapshot.OfDescription(object.Name); ok {
		o.OmittedBefore = name
	}
	stem, _, _ := strings.Cut(object.Name, ".")
	for _, list := range []*[]store.Info{&o.Snapshots, &o.Metas, &o.Records} {
		*list = slices.DeleteFunc(*list, func(other store.Info) bool { return other.Name < stem })
	}
}

func (o *Objects) add(list *[]store.Info, object store.Info) {
	if len(*list) == maxObjects {
		o.omitBefore((*list)[maxObjects/10])
	}
	*list = append(*list, object)
}

// ListObjects is the only function that lists the objects named etcd-*. It reads none of them.
func ListObjects(ctx context.Context, s store.Store) (all Objects, _ error) {
	listed, limit, previous := 0, maxListed, ""
	for object, err := range s.List(ctx, "etcd-") {
		if err != nil {
			return Objects{}, err
		}
		listed++
		if object.Name <= previous { // Only a sorted listing shrinks when its oldest objects are omitted.
			limit = maxObjects
		}
		previous = object.Name
		if listed > limit {
			return Objects{}, fmt.Errorf("list objects: %w: the listing has more than %d objects", store.ErrSettings, limit)
		}
		_, isSnapshot := snapshot.ParseName(object.Name)
		_, isMeta := snapshot.OfMeta(object.Name)
		_, isRecord := snapshot.OfParts(object.Name)
		switch {
		case isSnapshot:
			all.add(&all.Snapshots, object)
		case isMeta:
			all.add(&all.Metas, object)
		case isRecord:
			all.add(&all.Records, object)
		case len(all.Others) < maxObjects:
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
	// weight is the memory without the members, which the descriptions with the same membersSum share.
	weight, membersWeight int64
	membersSum            [sha256.Size]byte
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
	// MaxWeight bounds Inventory.Weight. The oldest snapshots beyond it are omitted.
	MaxWeight int64
	// Cached may have the descriptions that an equal Reader has returned. Unchanged objects are not read again.
	Cached map[string]Description
}

// Read lists the store, and judges each snapshot's metadata, beginning with the newest.
func (r Reader) Read(ctx context.Context) (Inventory, error) {
	objects, err := ListObjects(ctx, r.Store)
	if err != nil {
		return Inventory{}, err
	}
	found := Inventory{Objects: objects, Descriptions: map[string]Description{}}
	members := map[[sha256.Size]byte][]snapshot.Member{}
	meter := io.Discard
	if len(objects.Metas)-len(r.Cached) >= reportedFrom {
		meter = progress.Start(ctx, "reading the snapshots' metadata", 0)
	}
	for end := len(objects.Metas); end > 0; end -= concurrentReads {
		if found.Weight > r.MaxWeight {
			found.omitBefore(objects.Metas[end])
			break
		}
		batch, err := r.describe(ctx, objects.Metas[max(0, end-concurrentReads):end], meter)
		if err != nil {
			return Inventory{}, err
		}
		for _, d := range batch {
			if _, isShared := members[d.membersSum]; !isShared {
				members[d.membersSum] = d.Meta.Members
				found.Weight += d.membersWeight
			}
			d.Meta.Members = members[d.membersSum]
			name, _ := snapshot.OfMeta(d.Object.Name)
			found.Descriptions[name] = d
			found.Weight += descriptionWeight + d.weight
		}
	}
	r.doubtLateUnsigned(found)
	return found, nil
}

// describe judges metadata objects as if no older one were signed.
func (r Reader) describe(ctx context.Context, objects []store.Info, meter io.Writer) (all []Description, _ error) {
	contents, errs := make([][]byte, len(objects)), make([]error, len(objects))
	parallel.For(len(objects), func(i int) {
		if _, isKnown := r.withoutReading(objects[i]); !isKnown {
			contents[i], _, errs[i] = store.ReadSmall(ctx, r.Store, objects[i].Name)
		}
	})
	for i, object := range objects {
		if errors.Is(errs[i], store.ErrNotFound) { // It was deleted after the listing.
			continue
		}
		if errs[i] != nil {
			return nil, fmt.Errorf("read snapshot metadata: %w", errs[i])
		}
		d, isKnown := r.withoutReading(object)
		if !isKnown {
			name, _ := snapshot.OfMeta(object.Name)
			d = r.judge(contents[i], name)
			_, _ = meter.Write(contents[i]) // Neither writer fails.
		}
		d.Object = object
		all = append(all, d)
	}
	return all, nil
}

// doubtLateUnsigned withdraws the trust in unsigned metadata that follows signed metadata, or may do so.
func (r Reader) doubtLateUnsigned(found Inventory) {
	signedBefore := found.OmittedBefore != ""
	for _, object := range found.Metas {
		name, _ := snapshot.OfMeta(object.Name)
		d := found.Descriptions[name]
		if r.Key != nil && signedBefore && d.Sum != "" && !r.Known.Believes(d.Meta, d.Sum, true) {
			found.Descriptions[name] = Description{Object: object, Doubt: fmt.Errorf("%w: %w", snapshot.ErrUnproved, snapshot.ErrUnsigned)}
			if d.Meta.IsImported() {
				found.Descriptions[name] = Description{Object: object, IsForeign: true}
			}
		}
		signedBefore = signedBefore || d.isSigned
	}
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

// judge decides about the metadata of the named snapshot alone. doubtLateUnsigned then considers the older snapshots.
func (r Reader) judge(data []byte, name string) Description {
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
		err = r.Key.Vouch(m, data, name, r.Known, false)
	}
	switch {
	case err != nil && m.IsImported(): // Only its signature ties an import to a cluster.
		return Description{IsForeign: true}
	case errors.Is(err, snapshot.ErrSignature) && !slices.Contains(r.Key.Fingerprints(), m.KeyFingerprint):
		weight = int64(len(m.EtcdUID) + len(m.EtcdClusterID))
		return Description{Doubt: err, ClaimedUID: m.EtcdUID, ClaimedClusterID: m.EtcdClusterID, weight: weight}
	case err != nil:
		return Description{Doubt: err}
	}
	d := Description{Meta: m, isSigned: m.Signature != ""}
	if !d.isSigned {
		d.Sum = snapshot.SumOf(data)
	}
	members, _ := json.Marshal(m.Members) // Strings always encode.
	m.Members = nil
	rest, err := json.Marshal(m)
	if err != nil {
		return Description{Doubt: fmt.Errorf("%w: %w", snapshot.ErrMeta, err)}
	}
	d.weight, d.membersWeight, d.membersSum = int64(len(rest)), dial.Weight(members), sha256.Sum256(members)
	return d
}
