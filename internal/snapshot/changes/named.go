package changes

import (
	"bytes"
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"sync"
	"time"

	"github.com/quorate/quorate/internal/base/progress"
	"github.com/quorate/quorate/internal/snapshot"
	"github.com/quorate/quorate/internal/snapshot/stored"
	"github.com/quorate/quorate/internal/snapshot/timeline"
	"github.com/quorate/quorate/internal/store"
)

// PointOf returns the state of a snapshot.
func PointOf(m snapshot.Meta) Point { return Point{Base: m, Revision: revisionOf(&m), Time: m.Time} }

// Named finds a snapshot, whether it is whole or in parts, and whoever its owner is. It fails like
// stored.Beside.Meta, and like that returns what the name claims with snapshot.ErrUnproved.
func (a Archive) Named(ctx context.Context, name string) (Point, error) {
	beside := stored.Beside{Store: a.Store, Key: a.Key, Known: a.Known}
	if m, err := beside.Meta(ctx, name); !isMissing(err) {
		return PointOf(m), err
	}
	switch r, err := a.ReadParts(ctx, name); {
	case err == nil:
		return a.point(r)
	case isMissing(err): // The parts may have just been merged.
		m, err := beside.Meta(ctx, name)
		return PointOf(m), err
	default:
		at, _ := snapshot.ParseName(name)
		return PointOf(snapshot.Meta{Name: name, Time: at}), err
	}
}

// Describe returns the trusted metadata of a complete snapshot, whoever its owner is. A signed snapshot needs no listing.
func (a Archive) Describe(ctx context.Context, name string) (snapshot.Meta, error) {
	if _, isValid := snapshot.ParseName(name); !isValid {
		return snapshot.Meta{}, store.ErrName
	}
	p, err := a.Named(ctx, name)
	if err != nil {
		return snapshot.Meta{}, err
	}
	if p.Parts != nil {
		return p.Meta(), nil
	}
	if object, err := a.Store.Stat(ctx, name); err != nil || object.Size != p.Base.Size {
		return snapshot.Meta{}, cmp.Or(err, errResized)
	}
	return p.Base, nil
}

// isMissing includes a denial, which is how a store reports a missing object to those who may not list.
func isMissing(err error) bool {
	return errors.Is(err, store.ErrNotFound) || errors.Is(err, store.ErrDenied)
}

// Open returns a plain snapshot that has a point's revision, and may have later ones. It builds only what a
// download does not give, and never writes to the store.
func (a Archive) Open(ctx context.Context, p Point) (path string, erase func() error, _ error) {
	if len(p.Segments) == 0 {
		if p = PointOf(p.Meta()); p.IsSnapshot() {
			return stored.Described(ctx, a.Store, a.Key, a.Scratch, p.Base)
		}
	}
	f, err := a.buildHistory(ctx, p)
	return f.Path, f.Erase, err
}

// assemble builds a snapshot that was found in parts.
func (a Archive) assemble(ctx context.Context, m snapshot.Meta, growth int64) (f File, _ error) {
	r, err := a.ReadParts(ctx, m.Name)
	if err == nil {
		f, err = a.buildParts(ctx, r, growth)
	}
	if errors.Is(err, ErrBroken) || isMissing(err) { // The parts may have been merged and deleted meanwhile.
		if merged, findErr := a.Named(ctx, m.Name); findErr == nil && merged.IsSnapshot() && merged.Revision == revisionOf(&m) {
			return a.build(ctx, merged, growth)
		}
	}
	return f, err
}

func (a Archive) buildParts(ctx context.Context, r Parts, growth int64) (File, error) {
	p, err := a.point(r)
	if err != nil {
		return File{}, err
	}
	a.Owner = OwnerOf(r.Base)
	return a.build(ctx, p, growth)
}

// mergeAttempts bounds how often Merge stores its result while other processes store theirs.
const mergeAttempts = 3

var errOvertaken = errors.New("another process has merged the parts")

// merging has the signature of each record that this process is merging.
var merging sync.Map

// Merge stores an ordinary snapshot under the record's name, unless there is one. It returns only after it has
// read that snapshot back, so the caller may then delete the parts. A key without further recipients gets the record's.
func (a Archive) Merge(ctx context.Context, r Parts, now func() time.Time) (_ snapshot.Meta, err error) {
	if len(a.Key.OtherRecipients()) == 0 {
		a.Key, err = a.Key.WithRecipients("recipients", r.Recipients...)
		if err != nil {
			return snapshot.Meta{}, err
		}
	}
	for {
		done := make(chan struct{})
		other, waits := merging.LoadOrStore(r.Signature, done)
		if !waits {
			defer close(done)
			defer merging.Delete(r.Signature)
			return a.merge(ctx, r, now)
		}
		select {
		case <-other.(chan struct{}):
		case <-ctx.Done():
			return snapshot.Meta{}, fmt.Errorf("wait for another merge of snapshot %s: %w", r.Name, context.Cause(ctx))
		}
	}
}

// merge is safe beside a merge in another process. No store can replace an object and its metadata together, so
// one process's metadata can describe the other's object. Each checks the pair after writing it, and writes it
// again if they do not match.
func (a Archive) merge(ctx context.Context, r Parts, now func() time.Time) (snapshot.Meta, error) {
	var f File
	for attempt := 0; ; attempt++ {
		seen, err := a.readMeta(ctx, r.Name)
		if err != nil {
			return snapshot.Meta{}, err
		}
		m, err := a.checkMerged(ctx, r, seen)
		if !errors.Is(err, snapshot.ErrDamaged) || attempt == mergeAttempts {
			return m, err
		}
		if f.Erase == nil {
			if f, err = a.buildMerged(ctx, r); err != nil {
				if current, _ := a.readMeta(ctx, r.Name); current != nil && !bytes.Equal(current, seen) {
					continue // Another process has merged the parts, and may have deleted them.
				}
				return snapshot.Meta{}, fmt.Errorf("merge the parts of snapshot %s: %w", r.Name, err)
			}
			defer func() { _ = f.Erase() }() // The next Spill removes what is left.
		}
		taking := stored.Taking{Store: a.Store, Key: a.Key, Inspected: &f.Inspection, Now: now, Origin: r.Signature, MayReplace: func(ctx context.Context) error {
			current, err := a.readMeta(ctx, r.Name)
			if err == nil && !bytes.Equal(current, seen) {
				err = errOvertaken
			}
			return err
		}}
		m = r.Meta()
		m.KeyFingerprint = a.Key.Fingerprint()
		_, err = taking.StoreFile(ctx, m, f.Path)
		if errors.Is(err, store.ErrImmutable) && errors.Is(taking.MayReplace(ctx), errOvertaken) {
			continue
		}
		if err != nil && !errors.Is(err, errOvertaken) && !errors.Is(err, snapshot.ErrDamaged) && !errors.Is(err, store.ErrChanged) {
			return snapshot.Meta{}, err
		}
	}
}

// readMeta returns nil if a snapshot has no metadata.
func (a Archive) readMeta(ctx context.Context, name string) ([]byte, error) {
	data, _, err := store.ReadSmall(ctx, a.Store, snapshot.MetaName(name))
	if errors.Is(err, store.ErrNotFound) {
		return nil, nil
	}
	return data, err
}

// checkMerged fails with snapshot.ErrDamaged if the merge has to be done.
func (a Archive) checkMerged(ctx context.Context, r Parts, data []byte) (snapshot.Meta, error) {
	unmerged := fmt.Errorf("%w: %s does not match its metadata after the merge", snapshot.ErrDamaged, r.Name)
	m, err := snapshot.DecodeMeta(data)
	isAnother := err == nil && (m.UndoOf != r.UndoOf || revisionOf(&m) != r.Revision || timeline.SourceOf(&m) != timeline.SourceOf(&r.Base))
	switch {
	case errors.Is(err, snapshot.ErrNewerMeta):
		return snapshot.Meta{}, err
	case isAnother: // It may be another cluster's, whose signature this key cannot check.
		return snapshot.Meta{}, fmt.Errorf("cannot merge the parts of %s: another snapshot of that name %w; "+
			"it may be another cluster's, so move nothing out of the store, and give each backup its own prefix. "+
			"The parts are kept", r.Name, store.ErrExists)
	case a.Key.CheckMeta(data, r.Name) != nil:
		return snapshot.Meta{}, unmerged
	case err != nil:
		return snapshot.Meta{}, err
	}
	sum := sha256.New()
	object, _, err := a.Store.Get(ctx, r.Name)
	if err == nil {
		_, err = io.Copy(sum, progress.Reader(ctx, "verifying the merged snapshot", m.Size, io.LimitReader(object, m.Size+1)))
		err = cmp.Or(err, object.Close())
	}
	if errors.Is(err, store.ErrNotFound) || errors.Is(err, store.ErrChanged) || err == nil && fmt.Sprintf("sha256:%x", sum.Sum(nil)) != m.Sum {
		err = unmerged
	}
	return m, err
}
