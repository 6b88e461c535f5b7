// Package stored puts snapshots into an object store, encrypted on their way, and proves
// that they can be read from there.
package stored

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/quorate/quorate/internal/base/progress"
	"github.com/quorate/quorate/internal/base/stream"
	"github.com/quorate/quorate/internal/etcd"
	"github.com/quorate/quorate/internal/snapshot"
	"github.com/quorate/quorate/internal/store"
)

// Inspector opens a snapshot in plain, in another process. A snapshot.Worker is one.
type Inspector interface {
	Inspect(ctx context.Context, path string) (snapshot.Inspection, error)
	// InspectVerified is Inspect for a file whose checksum the caller has verified.
	InspectVerified(ctx context.Context, path string) (snapshot.Inspection, error)
	EventSums(ctx context.Context, path string, revisions []int64) (map[int64]snapshot.EventSum, error)
}

// EventSums reads revisions of the snapshot that is being stored.
type EventSums func(revisions []int64) (map[int64]snapshot.EventSum, error)

// Taking is how snapshots of one cluster are taken.
type Taking struct {
	Store     store.Store
	Key       *snapshot.Key
	Inspector Inspector
	// Inspected, if it is set, is an earlier inspection of the file for StoreFile, and takes the place of Inspector.
	Inspected *snapshot.Inspection
	// Scratch is the folder for the snapshot, which is there unencrypted; empty
	// for the system's.
	Scratch string
	Now     func() time.Time
	// Earlier are the cluster's snapshots so far, newest first.
	Earlier []snapshot.Meta
	// WithoutQuorum allows a snapshot without a quorum, of a member that no responding member is ahead of. It can still lack
	// acknowledged writes that are on a member that is down, or only in the Raft logs, so the caller must keep the members' data.
	WithoutQuorum bool
	// MayReplace, if it is set, lets StoreFile keep a name that is in use, and replace its objects. It is called at the end
	// of the upload, and abandons that with an error.
	MayReplace func(context.Context) error
	// Origin, if it is set, identifies what the snapshot was built from. If the store refuses to overwrite the object
	// of an earlier attempt with the same Origin, that object is used. Two builds have equal data, but not equal bytes.
	Origin string
	// Describe, if it is set, returns the Lineage of an inspected snapshot. Its error rejects the snapshot.
	Describe func(ctx context.Context, found snapshot.Meta, sums EventSums) (*snapshot.Lineage, error)

	// liveMembers, if it is set, takes the place of the database's members in the metadata.
	liveMembers []snapshot.Member
}

// Take stores a snapshot of the first source whose snapshot is shown to be of now, reads it
// back and opens it, and says so beside it last of all. meta is what is known before: its
// name, its time, whose it is, and whether to compress it.
// The result has a later name if another writer has taken that one.
func (t Taking) Take(ctx context.Context, meta snapshot.Meta, from []Source) (snapshot.Meta, error) {
	standings := map[string]Standing{}
	if t.WithoutQuorum {
		var down failures
		if from, standings, down = responding(ctx, from); len(from) == 0 {
			return meta, down
		}
	}
	answered, statusErrs := false, map[string]error{}
	taken, err := each(ctx, from, func(s Source) (snapshot.Meta, error) {
		is, err := s.Standing(ctx)
		if err != nil {
			statusErrs[s.Name] = err
			return meta, err
		}
		standings[s.Name], s.size = is, is.Size // The member's first status call may have failed.
		quorum, err := s.before(ctx, is)
		if err != nil {
			return meta, err
		}
		answered = true
		if quorum.Revision == 0 && meta.Kind() == snapshot.KindSafety {
			if err := s.checkCaughtUp(ctx, from); err != nil {
				return meta, err
			}
		}
		return t.fresh(ctx, meta, s, quorum)
	})
	if err == nil || answered || !t.WithoutQuorum || ctx.Err() != nil {
		return taken, err
	}
	return each(ctx, from, func(s Source) (snapshot.Meta, error) {
		is, hasStanding := standings[s.Name]
		if !hasStanding {
			return meta, statusErrs[s.Name]
		}
		if err := is.lag(standings); err != nil {
			return meta, err
		}
		s.size = is.Size
		return t.lone(ctx, meta, s)
	})
}

// fresh stores a source's snapshot if it has all that a quorum had acknowledged before.
func (t Taking) fresh(ctx context.Context, meta snapshot.Meta, s Source, quorum Quorum) (snapshot.Meta, error) {
	if quorum.ClusterID != 0 {
		meta.EtcdClusterID = string(etcd.FormatID(quorum.ClusterID))
	}
	// An external cluster is restored with the members in the metadata. The database of an older etcd 3.5 can have removed
	// members, and lack the names and promotions of members that joined later (etcd issue 19557).
	if meta.External != nil {
		t.liveMembers = quorum.listed
	}
	meta.Quorum = &snapshot.Quorum{Answered: true, Revision: quorum.Revision}
	return t.transfer(ctx, meta, s, func(found snapshot.Meta) error { return quorum.doubt(found, lastOf(t.Earlier, found.EtcdClusterID)) })
}

// lone stores the snapshot of a member without a quorum.
func (t Taking) lone(ctx context.Context, meta snapshot.Meta, s Source) (snapshot.Meta, error) {
	meta.Quorum = &snapshot.Quorum{}
	return t.store(ctx, meta, s)
}

// store uploads and verifies a snapshot without asking whether it is current.
func (t Taking) store(ctx context.Context, meta snapshot.Meta, s Source) (snapshot.Meta, error) {
	return t.transfer(ctx, meta, s, nil)
}

// acceptFunc fails if an inspected snapshot must not be stored.
type acceptFunc func(snapshot.Meta) error

// transfer stores and verifies a source's snapshot, and adds what it contains to meta. The snapshot goes to
// the local disk first, because etcd's database grows for as long as a snapshot is being read. The worker inspects
// that file during the upload, so the download only has to show that the store returns the same bytes.
func (t Taking) transfer(ctx context.Context, meta snapshot.Meta, s Source, accept acceptFunc) (_ snapshot.Meta, err error) {
	file := &localFile{}
	var erase func() error
	file.path, erase, err = snapshot.Spill(ctx, t.Scratch, s.size, func(w io.Writer) error {
		return s.read(ctx, func(plain io.Reader) error { return file.check(io.TeeReader(plain, w)) })
	})
	if err != nil {
		return meta, err
	}
	defer func() { err = errors.Join(err, erase()) }()
	if meta.Fresh() { // The member may have been cut off while it sent the snapshot.
		is, err := s.Standing(ctx)
		if err := cmp.Or(err, is.doubt()); err != nil {
			return meta, err
		}
	}
	return t.storeUnderFreeName(ctx, meta, file, accept)
}

// StoreFile stores and verifies a snapshot that is in scratch space already, and then its metadata.
func (t Taking) StoreFile(ctx context.Context, meta snapshot.Meta, path string) (snapshot.Meta, error) {
	file := &localFile{path: path}
	if err := file.read(ctx, "checking the snapshot", file.check); err != nil {
		return meta, err
	}
	if t.MayReplace == nil {
		return t.storeUnderFreeName(ctx, meta, file, nil)
	}
	replace := func(ctx context.Context, name string, r io.Reader) (store.Info, error) {
		return t.Store.Put(ctx, name, stream.CheckAtEnd(r, func() error { return t.MayReplace(ctx) }))
	}
	meta, err := t.transferFile(ctx, replace, meta, file, nil)
	if err != nil {
		return meta, err
	}
	data, err := meta.Sign(t.Key)
	if err != nil {
		return meta, err
	}
	if _, err := t.Store.Put(ctx, snapshot.MetaName(meta.Name), bytes.NewReader(data)); err != nil {
		return meta, err
	}
	return snapshot.DecodeMeta(data)
}

// transferFile completes the upload only after the inspection and accept, which may be nil. A store that
// deletes nothing would otherwise keep the rejected snapshot.
func (t Taking) transferFile(ctx context.Context, put putFunc, meta snapshot.Meta, file *localFile, accept acceptFunc) (snapshot.Meta, error) {
	ctx, cancel := context.WithCancel(ctx)
	var found snapshot.Inspection
	lineage := meta.Lineage
	var inspection errgroup.Group
	inspection.Go(func() (err error) {
		if found, err = t.inspect(ctx, file); err != nil {
			return fmt.Errorf("verify %s: %w", meta.Name, err)
		}
		if accept != nil {
			err = accept(withInspection(meta, found))
		}
		if err == nil && t.Describe != nil {
			lineage, err = t.Describe(ctx, withInspection(meta, found), func(revisions []int64) (map[int64]snapshot.EventSum, error) {
				return t.Inspector.EventSums(ctx, file.path, revisions)
			})
		}
		return err
	})
	defer func() {
		cancel()
		_ = inspection.Wait() // Its error has been returned, or the upload's error is the cause.
	}()
	key := t.Key
	if t.Origin != "" {
		// A store that refuses the upload does not wait for the inspection, and the earlier object must not be used without one.
		if err := inspection.Wait(); err != nil {
			return meta, err
		}
		key = key.Stamping(t.Origin, file.sum)
	}
	var rejected error
	putInspected := func(ctx context.Context, name string, r io.Reader) (store.Info, error) {
		return put(ctx, name, stream.CheckAtEnd(r, func() error {
			rejected = inspection.Wait()
			return rejected
		}))
	}
	sealed, err := file.upload(ctx, putFunc(putInspected), key, meta)
	switch {
	case t.Origin != "" && errors.Is(err, store.ErrImmutable):
		var unusable error
		if sealed, unusable = t.readStamped(ctx, meta.Name); unusable != nil {
			return meta, fmt.Errorf("%w, and the existing object cannot be used: %w", err, unusable)
		}
	case err != nil:
		return meta, cmp.Or(rejected, err)
	default:
		if err := file.compare(ctx, t.Store, t.Key, meta.Name); err != nil {
			return meta, fmt.Errorf("verify %s: %w", meta.Name, err)
		}
	}
	if len(t.liveMembers) > 0 {
		found.Members = t.liveMembers
	}
	stored := withInspection(meta, found)
	stored.Lineage = lineage
	stored.Size, stored.PlainSize, stored.Sum, stored.PlainSum = sealed.Size, sealed.PlainSize, sealed.Sum, sealed.PlainSum
	stored.Verified = &snapshot.Verified{Revision: found.Revision, Keys: found.Keys, Members: len(found.Members), At: t.Now().UTC().Truncate(time.Second)}
	return stored, nil
}

func (t Taking) inspect(ctx context.Context, file *localFile) (snapshot.Inspection, error) {
	if t.Inspected == nil {
		return t.Inspector.InspectVerified(ctx, file.path)
	}
	if t.Inspected.Sum != file.sum {
		return snapshot.Inspection{}, fmt.Errorf("%w: the file is not the one that was inspected", snapshot.ErrDamaged)
	}
	return *t.Inspected, nil
}

// readStamped verifies the object that an earlier attempt has made from the same Origin.
func (t Taking) readStamped(ctx context.Context, name string) (snapshot.Sealed, error) {
	object, info, err := t.Store.Get(ctx, name)
	if err != nil {
		return snapshot.Sealed{}, err
	}
	defer object.Close()
	return t.Key.CheckStamp(progress.Reader(ctx, "downloading the snapshot", info.Size, object), t.Origin)
}

func withInspection(meta snapshot.Meta, found snapshot.Inspection) snapshot.Meta {
	meta.Revision, meta.Keys, meta.Members, meta.ClusterVersion = found.Revision, found.Keys, found.Members, found.ClusterVersion
	meta.OldestRevision, meta.Digest, meta.AuthRevision = max(1, found.Compacted), found.Digest, found.AuthRevision
	meta.AuthEnabled, meta.LongestLease = found.AuthEnabled, found.LongestLease
	return meta
}

// putFunc is a function as a Putter.
type putFunc func(ctx context.Context, name string, r io.Reader) (store.Info, error)

func (put putFunc) Put(ctx context.Context, name string, r io.Reader) (store.Info, error) {
	return put(ctx, name, r)
}
