package backup

import (
	"cmp"
	"errors"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/internal/snapshot"
	"github.com/quorate/quorate/internal/snapshot/changes"
	"github.com/quorate/quorate/internal/snapshot/stored"
	"github.com/quorate/quorate/internal/store"
)

const (
	// maxListed is what the API allows.
	maxListed = 500
	// leftoverAge is after how long what is not whole is removed: nobody writes one for
	// so long.
	leftoverAge = 24 * time.Hour
	// undoAge is how long the way back from a restore is kept, whatever the retention.
	undoAge = 7 * 24 * time.Hour
	// maxAhead is how far the clock of an earlier process may have been ahead.
	maxAhead = 10 * time.Minute
)

// Catalog is what is in a store. Objects that are not of a snapshot are not in it, such as
// a restore's marker, but for the copies that restores left which died.
type Catalog struct {
	// Whole are the snapshots that were taken of the cluster, newest first.
	Whole []Entry
	// NotTaken are imported and derived snapshots, newest first. Their data is older than their
	// names, so they count for nothing, and are restored only by name.
	NotTaken []Entry
	// Partial are objects of snapshots that are not whole, or not any more.
	Partial []store.Info
	// Unproved are those for which nobody vouches. They are neither listed nor counted, and
	// left alone.
	Unproved []Unproved
	// Foreign are the names of snapshots of other clusters, also of one of the same name
	// with another bundle, and of those that a newer Quorate wrote; they are left alone.
	Foreign []string
	// Copies are those of restores. The one of a restore that is on its way is there
	// together with its marker, while which nothing is removed.
	Copies []store.Info

	// records are those of the safety snapshots in parts, including merged ones that are yet to be deleted. Nothing may be
	// deleted while recordsErr says why one cannot be read.
	records    []changes.Parts
	recordsErr error
	// current is the cluster that is backed up now. It is zero if that is unknown.
	current changes.Source
}

// Entry is one whole snapshot.
type Entry struct {
	snapshot.Meta
	// MetaObject is the object beside it, MetaSum its SHA-256 where it is not signed.
	MetaObject store.Info
	MetaSum    string
}

// isAdditional reports whether a snapshot stays only for as long as recorded changes need it.
func (e Entry) isAdditional() bool { return e.Kind().IsTaken() && !e.Kind().CountsForRetention() }

// isOfRestore reports whether a restore took the snapshot.
func (e Entry) isOfRestore() bool {
	return e.Kind() == snapshot.KindSafety || e.Kind() == snapshot.KindFirstPart
}

// Unproved is a snapshot for which nobody vouches, and why.
type Unproved struct {
	Name string
	Why  error
}

// owner is the cluster whose snapshots are looked for. Two of one name are told apart by
// the ID in their bundles: one that was rebuilt leaves alone what is left of the lost one.
type owner struct {
	namespace, cluster string
	id                 string // of the secrets bundle; empty for whichever
	// key tells what was signed; without one, all is believed. known is what is remembered.
	key   *snapshot.Key
	known snapshot.Known
	// etcd is set if the cluster is an Etcd or external.
	etcd bool
}

// String tells owners apart.
func (o owner) String() string {
	return strings.Join(append([]string{o.namespace, o.cluster, o.id}, o.key.Fingerprints()...), "/")
}

// manages is changes.Owner.Manages, except that a Talos cluster without an ID stands for any of its name.
func (o owner) manages(m snapshot.Meta) bool {
	of := changes.Owner{Namespace: o.namespace, Cluster: o.cluster, TalosClusterID: o.id}
	if !o.etcd {
		of.TalosClusterID = cmp.Or(o.id, m.TalosClusterID, "unknown")
	}
	return of.Manages(m)
}

func (o owner) reader(s store.Store, cached map[string]stored.Description) stored.Reader {
	return stored.Reader{Store: s, Key: o.key, Known: o.known, Owns: o.manages, MaxWeight: maxCatalog, Cached: cached}
}

var errResized = errors.New("the snapshot's size does not match its metadata")

// arrange pairs the snapshots' objects with their metadata. metas are by the snapshot's name.
func (o owner) arrange(objects []store.Info, metas map[string]stored.Description) (c Catalog) {
	metas = maps.Clone(metas)
	isImported := func(m snapshot.Meta) bool { return o.etcd && m.Kind() == snapshot.KindImported }
	for _, object := range objects {
		d, ok := metas[object.Name]
		switch {
		case !ok:
			c.Partial = append(c.Partial, object)
		case d.IsForeign:
			c.Foreign = append(c.Foreign, object.Name)
		case d.Doubt != nil:
			c.Unproved = append(c.Unproved, Unproved{object.Name, d.Doubt})
		case d.Meta.Size != object.Size:
			c.Unproved = append(c.Unproved, Unproved{object.Name, errResized})
		case isImported(d.Meta) || d.Meta.Kind() == snapshot.KindDerived:
			c.NotTaken = append(c.NotTaken, Entry{Meta: d.Meta, MetaObject: d.Object, MetaSum: d.Sum})
		default:
			c.Whole = append(c.Whole, Entry{Meta: d.Meta, MetaObject: d.Object, MetaSum: d.Sum})
		}
		delete(metas, object.Name)
	}
	for _, d := range metas { // their snapshots are gone
		if d.IsTrusted() && !isImported(d.Meta) {
			c.Partial = append(c.Partial, d.Object)
		}
	}
	slices.SortFunc(c.Whole, newestFirst)
	slices.SortFunc(c.NotTaken, newestFirst)
	slices.SortFunc(c.Partial, func(a, b store.Info) int { return strings.Compare(a.Name, b.Name) })
	return c
}

func newestFirst(a, b Entry) int { return strings.Compare(b.Name, a.Name) }

// add takes in one that was just taken.
func (c *Catalog) add(e Entry) {
	c.Whole = append(c.Whole, e)
	slices.SortFunc(c.Whole, newestFirst)
}

// snapshots is status.snapshots. Imported and derived snapshots are not marked in it but left out, because older
// CRDs would drop a mark, and older releases and users' rules would not read it.
func (c Catalog) snapshots() []v1alpha1.Snapshot { return c.listOf(c.listed(), false) }

// otherSnapshots is status.otherSnapshots.
func (c Catalog) otherSnapshots() []v1alpha1.Snapshot { return c.listOf(c.others(), true) }

// others are the snapshots that count as no backup, newest first. A first part is among them for as long as
// it is kept: it is all that is left if the second part is lost, and can be the only base of recorded changes.
func (c Catalog) others() []Entry {
	out := slices.Clone(c.NotTaken)
	for _, e := range c.Whole {
		if c.isPart(e) {
			out = append(out, e)
		}
	}
	slices.SortFunc(out, newestFirst)
	return out
}

func (c Catalog) listOf(entries []Entry, notTaken bool) (out []v1alpha1.Snapshot) {
	for _, e := range entries[:min(len(entries), maxListed)] {
		s := stored.Listed(e.Meta)
		s.MetadataSum = e.MetaSum
		s.OfEarlierEtcd = e.Kind().IsTaken() && c.current.EtcdUID != "" && e.EtcdUID != c.current.EtcdUID
		// The catalog knows more than the metadata: a record can make a snapshot a first part.
		s.Imported, s.FirstPart = notTaken && s.Imported, notTaken && e.Kind().IsTaken()
		out = append(out, s)
	}
	return out
}

// earlier describes the snapshots so far, newest first.
func (c Catalog) earlier(now time.Time) (out []snapshot.Meta) {
	for _, e := range c.Whole {
		if !e.ahead(now) {
			out = append(out, e.Meta)
		}
	}
	return out
}

// ahead tells whether an entry is of a clock that was so far ahead that its time says
// nothing.
func (e Entry) ahead(now time.Time) bool { return e.Time.After(now.Add(maxAhead)) }

// newest is the newest of a clock that was right; nil if there is none.
func (c Catalog) newest(now time.Time) *Entry {
	if i := slices.IndexFunc(c.Whole, func(e Entry) bool { return !e.ahead(now) && !c.isPart(e) }); i >= 0 {
		return &c.Whole[i]
	}
	return nil
}

// latest is when the newest was taken that is no way back from a restore; zero if none.
// One of a clock that was a little ahead counts as of now.
func (c Catalog) latest(now time.Time) time.Time {
	for _, e := range c.Whole {
		switch {
		case e.isOfRestore() || e.ahead(now):
		case e.Time.After(now):
			return now
		default:
			return e.Time
		}
	}
	return time.Time{}
}

// crowded tells whether no second of the next minute has a name that is free.
func (c Catalog) crowded(now time.Time) bool {
	for n := range 60 {
		if !c.has(snapshot.SnapshotName(now.Add(time.Duration(n) * time.Second))) {
			return false
		}
	}
	return true
}

// has tells whether anything is in the store by a snapshot's name.
func (c Catalog) has(name string) bool {
	return slices.Contains(c.Foreign, name) ||
		slices.ContainsFunc(c.Unproved, func(u Unproved) bool { return u.Name == name }) ||
		slices.ContainsFunc(slices.Concat(c.Whole, c.NotTaken), func(e Entry) bool { return e.Name == name }) ||
		slices.ContainsFunc(c.Partial, func(o store.Info) bool { return o.Name == name })
}

// mayHaveSegments reports whether the store may have segments of which the backup's status knows nothing:
// those of a restore, of a deleted backup, or of an earlier Etcd.
func (c Catalog) mayHaveSegments() bool {
	return len(c.earlierUIDs()) > 0 || slices.ContainsFunc(c.Whole, func(e Entry) bool { return e.isOfRestore() || e.isAdditional() })
}
