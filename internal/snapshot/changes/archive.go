package changes

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/internal/base/parallel"
	"github.com/quorate/quorate/internal/base/progress"
	"github.com/quorate/quorate/internal/snapshot"
	"github.com/quorate/quorate/internal/snapshot/stored"
	"github.com/quorate/quorate/internal/store"
)

const (
	// maxSegments bounds the memory of a listing at about 30 MiB. A window has at most 20,000.
	maxSegments = 50_000
	// maxEarlier is how many segments of earlier Etcds a listing keeps.
	maxEarlier = 1_000
	// maxSnapshots is ten times the longest retention, and maxMeta the most that Quorate writes about one, in bytes.
	maxSnapshots = 5_000
	maxMeta      = 64 << 10
)

// Rebuilder moves a snapshot to another revision, in another process. A *snapshot.Worker is one.
type Rebuilder interface {
	stored.Inspector
	Rebuild(ctx context.Context, path, entries string, revision int64) (snapshot.Inspection, error)
}

// Archive is the snapshots and the recorded changes of one backup. A restore calls Resolve, and then Build
// for a file or Derive for a snapshot in the store. The caller's context sets the deadline, and the share of
// scratch space; see progress.WithTimeout and snapshot.WithShare.
type Archive struct {
	Store store.Store
	Key   *snapshot.Key
	Owner Owner
	// Known and Recorded are what the backup's status remembers; see ArchiveOf. Both may be zero.
	Known    snapshot.Known
	Recorded Recorded
	// AllowUndo lets latest select a safety snapshot. It is for a caller that only reads, or that calls Point.CheckUndo itself.
	AllowUndo bool

	// Worker and Scratch are needed to build. An empty Scratch is the system's directory for temporary files.
	Worker  Rebuilder
	Scratch string
}

// ArchiveOf returns the archive of a backup. talosClusterID is that of the secrets bundle, and empty for an EtcdBackup.
func ArchiveOf(b v1alpha1.Backup, s store.Store, key *snapshot.Key, talosClusterID string) Archive {
	return Archive{
		Store: s, Key: key, Owner: Owner{Namespace: b.GetNamespace(), Cluster: b.BackupSpec().ClusterRef.Name, TalosClusterID: talosClusterID},
		Known: stored.KnownOf(b), Recorded: RecordedOf(b.BackupStatus().Continuous), Worker: &snapshot.Worker{},
	}
}

// ListSegments lists the owner's segments, and downloads none. A caller with a catalog adds the snapshots itself.
func (a Archive) ListSegments(ctx context.Context) (l Listing, _ error) {
	prefix, uid := a.Owner.Prefix(), Source{EtcdUID: a.Owner.EtcdUID}.id().uid
	for object, err := range a.Store.List(ctx, prefix) {
		if err != nil {
			return Listing{}, err
		}
		switch s, err := parseSegment(object, prefix, a.Key); {
		case errors.Is(err, errFormat):
			l.reject(object.Modified, object.Name, err)
		case a.Owner.EtcdUID != "" && s.source.uid != uid:
			if err == nil {
				l.earlier = append(l.earlier[:min(len(l.earlier), maxEarlier-1)], s)
			}
		case err != nil:
			l.reject(s.Until, object.Name, err)
		case len(l.Segments) == maxSegments:
			return Listing{}, fmt.Errorf("%w: there are more than %d objects named %s*; delete the oldest", store.ErrSettings, maxSegments, prefix)
		default:
			l.Segments = append(l.Segments, s)
		}
	}
	return l, nil
}

var errResized = errors.New("the snapshot is missing, or its size does not match its metadata")

// HighestRecorded returns the highest revision in the owner's segments, or 0. A restored cluster must start above it.
func (a Archive) HighestRecorded(ctx context.Context) (revision int64, _ error) {
	l, err := a.ListSegments(ctx)
	for _, s := range l.Segments {
		revision = max(revision, s.Last)
	}
	return revision, err
}

// AllSnapshots returns the trusted snapshots of every owner, oldest first, for a caller that has to choose one.
func (a Archive) AllSnapshots(ctx context.Context) ([]snapshot.Meta, error) {
	var l Listing
	err := a.listSnapshotsOf(ctx, &l, func(snapshot.Meta) bool { return true })
	return l.Snapshots, err
}

// listSnapshots reads the metadata of the owner's snapshots.
func (a Archive) listSnapshots(ctx context.Context, l *Listing) error {
	return a.listSnapshotsOf(ctx, l, a.Owner.owns)
}

func (a Archive) listSnapshotsOf(ctx context.Context, l *Listing, owns func(snapshot.Meta) bool) error {
	var names []string
	var records []store.Info
	sizes := map[string]int64{}
	for object, err := range a.Store.List(ctx, "etcd-") {
		if err != nil {
			return err
		}
		if name, ok := snapshot.OfMeta(object.Name); ok && object.Size <= maxMeta {
			names = append(names, name)
		} else if _, ok := snapshot.ParseName(object.Name); ok {
			sizes[object.Name] = object.Size
		} else if _, ok := snapshot.OfParts(object.Name); ok {
			records = append(records, object)
		}
		if max(len(names), len(sizes), len(records)) > maxSnapshots {
			return fmt.Errorf("%w: there are more than %d snapshots under this prefix; give this backup its own prefix", store.ErrSettings, maxSnapshots)
		}
	}
	beside := stored.Beside{Store: a.Store, Key: a.Key, Known: a.Known}
	for batch := range slices.Chunk(names, concurrentReads) {
		metas, errs := make([]snapshot.Meta, len(batch)), make([]error, len(batch))
		parallel.For(len(batch), func(i int) { metas[i], errs[i] = beside.Meta(ctx, batch[i]) })
		for i, name := range batch {
			switch m, err := metas[i], errs[i]; {
			case errors.Is(err, snapshot.ErrUnproved):
				if m.Namespace == a.Owner.Namespace && m.Cluster == a.Owner.Cluster {
					l.reject(m.Time, name, err)
				}
			case errors.Is(err, store.ErrNotFound), errors.Is(err, snapshot.ErrMeta), errors.Is(err, snapshot.ErrNewerMeta):
			case err != nil:
				return err
			case !owns(m):
			case sizes[name] == m.Size:
				m.Members = nil // Nothing here needs them.
				l.Snapshots = append(l.Snapshots, m)
			case isTaken(&m):
				l.reject(m.Time, name, errResized)
			}
		}
	}
	all, err := a.partsOfAnyOwner(ctx, records)
	if errors.Is(err, snapshot.ErrNewerMeta) { // Its parts are listed by themselves.
		return nil
	}
	for _, r := range all {
		at, merged := slices.BinarySearchFunc(l.Snapshots, r.Name, func(m snapshot.Meta, name string) int { return strings.Compare(m.Name, name) })
		if owns(r.Base) && !merged {
			l.Snapshots = slices.Insert(l.Snapshots, at, r.Meta())
		}
	}
	return err
}

// concurrentReads lets the metadata of hundreds of snapshots arrive from a distant store within seconds.
const concurrentReads = 8

func (o Owner) owns(m snapshot.Meta) bool {
	named := m.Namespace == o.Namespace && m.Cluster == o.Cluster
	if o.TalosClusterID == "" {
		return named && m.TalosClusterID == ""
	}
	return m.EtcdUID == "" && (m.TalosClusterID == o.TalosClusterID || m.TalosClusterID == "" && named)
}

// Index lists the store, and reads the metadata of each snapshot.
func (a Archive) Index(ctx context.Context) (*Index, error) {
	l, err := a.ListSegments(ctx)
	if err == nil {
		err = a.listSnapshots(ctx, &l)
	}
	if err != nil {
		return nil, err
	}
	return NewIndex(a.Owner, l, a.Recorded), nil
}

// Resolve finds the state that a target selects. It fails with ErrTarget or ErrBroken, and else with the
// store's errors. It downloads at most one segment, so Build can still find another one broken, or that
// a snapshot from an older version of Quorate lacks the revision.
func (a Archive) Resolve(ctx context.Context, target v1alpha1.RestoreTarget) (Point, error) {
	if target.BaseSnapshot != "" {
		a.Owner.EtcdUID = ""
	}
	x, err := a.Index(ctx)
	if err != nil {
		return Point{}, err
	}
	return a.ResolveIn(ctx, x, target)
}

// ResolveIn is Resolve with an index that the caller already has.
func (a Archive) ResolveIn(ctx context.Context, x *Index, target v1alpha1.RestoreTarget) (Point, error) {
	f, err := x.search(target)
	switch {
	case err != nil:
		return Point{}, err
	case target.Latest:
		p, err := f.latest()
		if err == nil && !a.AllowUndo {
			err = p.CheckUndo(target, 0)
		}
		return p, err
	case target.Time != nil:
		return a.resolveTime(ctx, f, target.Time.UTC())
	}
	p, err := f.atRevision(target.Revision)
	if err != nil || len(p.Segments) == 0 {
		return p, err
	}
	err = a.arrivals(ctx, p.Segments[len(p.Segments)-1], func(revision int64, at time.Time) {
		if revision == p.Revision {
			p.Time = at
		}
	})
	return p, err
}

func (a Archive) resolveTime(ctx context.Context, f search, t time.Time) (Point, error) {
	n, err := f.covering(t)
	if err != nil {
		return Point{}, err
	}
	reached := n.Last
	if t.Before(n.Until) && n.After < n.Last {
		reached = n.After
		err := a.arrivals(ctx, n.Segment, func(revision int64, at time.Time) {
			if !at.After(t) {
				reached = revision
			}
		})
		if err != nil {
			return Point{}, err
		}
	}
	return f.atTime(t, n, reached)
}

// arrivals passes on when each revision of a segment arrived.
func (a Archive) arrivals(ctx context.Context, s Segment, use func(revision int64, at time.Time)) error {
	revision := s.After
	return a.read(ctx, s, progress.Start(ctx, downloading, s.Size), func(e snapshot.Entry) error {
		if e.Kind == entryArrival {
			revision++
			use(revision, time.Unix(0, e.Number).UTC())
		}
		return nil
	})
}
