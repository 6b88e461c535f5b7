// Package prepare makes everything ready that a restore of etcd needs before it destroys
// anything: the snapshot is checked, gets a later revision, and is kept in the folder and
// beside the backups. The marker is written last. Whatever it fails with, no node was
// changed, and neither a copy nor a snapshot in plain is left behind.
package prepare

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"time"

	"github.com/go-logr/logr"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/guard/restoring"
	"github.com/quorate/quorate/internal/base/disk"
	"github.com/quorate/quorate/internal/base/progress"
	"github.com/quorate/quorate/internal/restore"
	"github.com/quorate/quorate/internal/snapshot"
	"github.com/quorate/quorate/internal/snapshot/stored"
	"github.com/quorate/quorate/internal/store"
)

// Worker opens snapshots in plain in another process. A snapshot.Worker is one.
type Worker interface {
	Inspect(ctx context.Context, path string) (snapshot.Inspection, error)
	Reseal(ctx context.Context, in, out string, bump int64) (snapshot.Resealed, error)
}

// Orderer orders the restore: the controller for a TalosOperation, or a person at the
// command line.
type Orderer interface {
	// Check is asked before each step; the restore is given up with its error.
	Check(context.Context) error
	// Say is told what is done next.
	Say(string)
	// Doubt receives warnings, which do not block the restore.
	Doubt([]string)
	// Prospect is the restore as far as the orderer knows it.
	Prospect() restoring.Prospect
	// Other is the error for the marker of another restore.
	Other(*restore.Marker) error
	// Undo takes a snapshot of etcd as it is, which leads back, and gives its name; empty
	// where none is wanted.
	Undo(context.Context) (string, error)
	// Furthest is the last revision that etcd is known to have had.
	Furthest(context.Context) (int64, error)
	// Complete adds to the marker who ordered the restore, of which cluster, and its nodes.
	Complete(context.Context, *restore.Marker) error
}

// Preparation is one restore being prepared.
type Preparation struct {
	Orderer
	Store  store.Store
	Key    *snapshot.Key
	Folder *restore.Folder
	Worker Worker
	Log    logr.Logger
	Now    func() time.Time
	// Meta is what is described beside the snapshot that is restored.
	Meta snapshot.Meta
	// Version is this program's, Identity this process in the marker; empty for that of
	// the folder.
	Version, Identity string
	// Epoch is the number of the restore; 0 for one by the time of its marker.
	Epoch int64
	// Hold is how long the process owns the restore before it renews that; 0 is the default.
	Hold time.Duration

	// Found is what is in the snapshot, known once Look is through.
	Found snapshot.Inspection

	inspected, unconditional bool
	undo                     string
	resealed                 snapshot.Resealed
	pinned                   restore.Pinned
	// pinning is the name of the copy once it may be in the store; staging is set once the
	// folder is this restore's, marking once the marker may be in the store.
	pinning          string
	staging, marking bool
	marker           *restore.Marker
}

type step struct {
	says string
	do   func(*Preparation, context.Context) error
}

var (
	looks = []step{
		{"checking the object store", (*Preparation).probeStore},
		{"downloading and verifying the snapshot", (*Preparation).fetch},
		{"inspecting the snapshot", (*Preparation).inspect},
	}
	begins = []step{
		{"taking a safety snapshot of etcd", (*Preparation).takeUndo},
		{"raising the snapshot's revision to invalidate client caches", (*Preparation).reseal},
		{"storing a copy of the snapshot in the object store", (*Preparation).pin},
		{"", (*Preparation).mark},
	}
)

// Look finds out whether the restore can begin. It leaves the snapshot in the folder.
func (p *Preparation) Look(ctx context.Context) error { return p.runSteps(ctx, looks) }

// Begin prepares the rest after Look, and gives the marker as the store has it.
func (p *Preparation) Begin(ctx context.Context) (*restore.Marker, error) {
	if err := p.runSteps(ctx, begins); err != nil {
		return nil, err
	}
	return p.marker, nil
}

func (p *Preparation) runSteps(ctx context.Context, steps []step) error {
	for _, s := range steps {
		err := p.Check(ctx)
		if err == nil {
			if s.says != "" {
				p.Say(s.says)
			}
			err = s.do(p, ctx)
		}
		if err != nil {
			p.cleanUp(ctx)
			return err
		}
	}
	return nil
}

// cleanUpTimeout bounds removing the copy.
const cleanUpTimeout = 20 * time.Second

// cleanUp removes the copy and the plaintext, unless the marker may have been written: then the
// restore may have begun, and needs both.
func (p *Preparation) cleanUp(ctx context.Context) {
	if p.marking {
		return
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), cleanUpTimeout)
	defer cancel()
	if p.pinning != "" {
		if err := p.Store.Delete(ctx, p.pinning); err != nil {
			p.Log.Error(err, "failed to delete the snapshot copy; it remains in the object store for a day", "name", p.pinning)
		}
	}
	if !p.staging {
		return // it may be the folder of another restore
	}
	if err := p.Folder.Erase(); err != nil {
		p.Log.Error(err, "failed to erase the restore directory")
	}
}

// copyPlain decrypts the snapshot; it fails unless the snapshot is whole.
func (p *Preparation) copyPlain(ctx context.Context, file *os.File) error {
	name := p.Meta.Name
	sealed, info, err := p.Store.Get(ctx, name)
	if err != nil {
		return fmt.Errorf("read %s: %w", name, err)
	}
	defer func() { _ = sealed.Close() }() // nothing was written to it
	plain, err := snapshot.Open(progress.Reader(ctx, "downloading and verifying the snapshot", info.Size, sealed), p.Key)
	if err != nil {
		return fmt.Errorf("decrypt %s: %w", name, err)
	}
	to, err := disk.Sparing(file, info.Size, info.Size) // Encryption only adds to a snapshot.
	if err != nil {
		return fmt.Errorf("store %s in the restore directory: %w", name, err)
	}
	if _, err := io.Copy(to, plain); err != nil {
		return fmt.Errorf("read and verify %s: %w", name, err)
	}
	return nil
}

// probeStore reports whether the store keeps two writers apart.
func (p *Preparation) probeStore(ctx context.Context) error {
	err := p.Store.Probe(ctx)
	if !errors.Is(err, store.ErrUnconditional) {
		return err
	}
	p.unconditional = true
	return BlockedBy(restoring.Blocked(p.prospect()))
}

// originalPath returns the path of the decrypted snapshot before it is resealed.
func (p *Preparation) originalPath() string {
	return filepath.Join(filepath.Dir(p.Folder.SnapshotPath()), "taken.db")
}

// fetch reads the snapshot into the folder; nothing opens it before its sum is right.
func (p *Preparation) fetch(ctx context.Context) (err error) {
	p.staging = true
	f, err := os.OpenFile(p.originalPath(), os.O_CREATE|os.O_TRUNC|os.O_WRONLY, 0o600)
	if err != nil {
		return fmt.Errorf("write the snapshot to the restore directory: %w", err)
	}
	defer func() { err = errors.Join(err, f.Close()) }()
	return p.copyPlain(ctx, f)
}

// inspect compares the snapshot with what is described beside it and with what the
// controllers will need, and tells all doubts there are.
func (p *Preparation) inspect(ctx context.Context) (err error) {
	if p.Found, err = p.Worker.Inspect(ctx, p.originalPath()); err != nil {
		return err
	}
	// A person may have let a snapshot pass of which nothing is described.
	if p.Meta.PlainSum != "" && p.Found.Sum != p.Meta.PlainSum {
		return fmt.Errorf("%s does not match its metadata: its checksum is %s, expected %s", p.Meta.Name, p.Found.Sum, p.Meta.PlainSum)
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
		return Inspected(is, p.Found)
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
	bump := max(furthest, p.Found.Revision) + snapshot.RevisionBump - p.Found.Revision
	if p.resealed, err = p.Worker.Reseal(ctx, p.originalPath(), p.Folder.SnapshotPath(), bump); err != nil {
		return err
	}
	if err := os.Remove(p.originalPath()); err != nil {
		return fmt.Errorf("remove the downloaded snapshot: %w", err)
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
		return fmt.Errorf("read the snapshot in the restore directory: %w", err)
	}
	p.pinning = restore.NewPinnedName()
	measured := struct {
		io.Reader
		io.Closer
	}{progress.Reader(ctx, "storing a copy of the snapshot", p.resealed.Size, f), f}
	sealed, _, err := stored.Put(ctx, p.Store, p.pinning, measured, p.Key) // which closes f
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
