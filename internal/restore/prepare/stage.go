package prepare

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/guard/restoring"
	"github.com/quorate/quorate/internal/restore"
	"github.com/quorate/quorate/internal/snapshot/stored"
	"github.com/quorate/quorate/internal/store"
)

// try tells whether the store keeps two writers apart.
func (p *Preparation) try(ctx context.Context) error {
	err := p.Store.Probe(ctx)
	if !errors.Is(err, store.ErrUnconditional) {
		return err
	}
	p.unconditional = true
	return BlockedBy(restoring.Blocked(p.prospect()))
}

// taken is where the snapshot in plain is, as it was taken.
func (p *Preparation) taken() string {
	return filepath.Join(filepath.Dir(p.Folder.SnapshotPath()), "taken.db")
}

// fetch reads the snapshot into the folder; nothing opens it before its sum is right.
func (p *Preparation) fetch(ctx context.Context) (err error) {
	p.staging = true
	f, err := os.OpenFile(p.taken(), os.O_CREATE|os.O_TRUNC|os.O_WRONLY, 0o600)
	if err != nil {
		return fmt.Errorf("write the snapshot into the folder of the restore: %w", err)
	}
	defer func() { err = errors.Join(err, f.Close()) }()
	return p.copyPlain(ctx, f)
}

// inspect compares the snapshot with what is described beside it and with what the
// controllers will need, and tells all doubts there are.
func (p *Preparation) inspect(ctx context.Context) (err error) {
	if p.Found, err = p.Worker.Inspect(ctx, p.taken()); err != nil {
		return err
	}
	// A person may have let a snapshot pass of which nothing is described.
	if p.Meta.PlainSum != "" && p.Found.Sum != p.Meta.PlainSum {
		return fmt.Errorf("%s is another snapshot than the one that is described beside it: its sum is %s, and %s is written there", p.Meta.Name, p.Found.Sum, p.Meta.PlainSum)
	}
	p.inspected = true
	is := p.prospect()
	if doubts := restoring.Doubts(is); len(doubts) > 0 {
		p.Doubt(doubts)
	}
	return BlockedBy(restoring.Blocked(is))
}

// prospect is what the orderer knows of the restore, and what was found out here.
func (p *Preparation) prospect() restoring.Prospect {
	is := p.Prospect()
	is.Unconditional = p.unconditional
	if p.inspected {
		return restore.Inspected(is, p.Found)
	}
	return is
}

func (p *Preparation) takeUndo(ctx context.Context) (err error) {
	p.undo, err = p.Undo(ctx)
	return err
}

// reseal has etcd begin beyond all revisions that it has had.
func (p *Preparation) reseal(ctx context.Context) error {
	furthest, err := p.Furthest(ctx)
	if err != nil {
		return err
	}
	bump := max(furthest, p.Found.Revision) + restore.RevisionBump - p.Found.Revision
	if p.resealed, err = p.Worker.Reseal(ctx, p.taken(), p.Folder.SnapshotPath(), bump); err != nil {
		return err
	}
	if err := os.Remove(p.taken()); err != nil {
		return fmt.Errorf("remove the snapshot as it was taken: %w", err)
	}
	return nil
}

// pin stores what is going to be uploaded, encrypted. It looks once more for another
// restore's marker first, before much is written.
func (p *Preparation) pin(ctx context.Context) error {
	switch is, _, err := (restore.Markers{Store: p.Store, Key: p.Key}).Load(ctx); {
	case err == nil:
		return p.Other(is)
	case !errors.Is(err, restore.ErrNoMarker):
		return err
	}
	f, err := p.Folder.Snapshot()
	if err != nil {
		return fmt.Errorf("read the snapshot in the folder of the restore: %w", err)
	}
	p.pinning = restore.NewPinnedName()
	sealed, _, err := stored.Put(ctx, p.Store, p.pinning, f, p.Key) // which closes f
	if err != nil {
		return fmt.Errorf("store a copy of the snapshot: %w", err)
	}
	p.pinned = restore.PinnedOf(p.pinning, sealed)
	p.pinned.Floor, p.pinned.Undo = p.resealed.Revision, p.undo
	return nil
}

// mark writes the marker: from here on the restore is on its way.
func (p *Preparation) mark(ctx context.Context) error {
	m, err := p.newMarker(ctx)
	if err != nil {
		return err
	}
	if err := p.Folder.SaveMarker(m); err != nil {
		return err
	}
	p.marking = true
	is, err := (restore.Markers{Store: p.Store, Key: p.Key}).Begin(ctx, m)
	switch {
	case err == nil:
		p.marker = is
		return nil
	case errors.Is(err, restore.ErrUnsure):
		return err
	}
	p.marking = false
	if errors.Is(err, restore.ErrOther) {
		return p.Other(is)
	}
	return err
}

func (p *Preparation) newMarker(ctx context.Context) (*restore.Marker, error) {
	identity := p.Identity
	if identity == "" {
		var err error
		if identity, err = p.Folder.Identity(); err != nil {
			return nil, err
		}
	}
	now := p.Now()
	m := &restore.Marker{
		Schema: restore.Schema, Quorate: p.Version, Fence: 1, Owner: restore.Owner{Identity: identity, Expires: now.Add(cmp.Or(p.Hold, restore.DefaultHold))},
		Snapshot: restore.Snapshot{Name: p.Meta.Name, Time: p.Meta.Time, Revision: p.Found.Revision}, Pinned: p.pinned,
		RequestedAt: now, StartedAt: now, Epoch: cmp.Or(p.Epoch, now.UnixMilli()),
		State: restoring.State{Step: v1alpha1.StepWiping, Since: now},
	}
	return m, p.Complete(ctx, m)
}
