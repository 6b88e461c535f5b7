// Package prepare gets the snapshot ready before a restore destroys anything. It verifies the snapshot, raises
// its revision, keeps copies in the restore directory and in the store, and writes the marker last. After a
// failure, no node has changed, and no copy is left.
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
	"github.com/quorate/quorate/internal/restore/preflight"
	"github.com/quorate/quorate/internal/snapshot"
	"github.com/quorate/quorate/internal/snapshot/changes"
	"github.com/quorate/quorate/internal/snapshot/stored"
	"github.com/quorate/quorate/internal/store"
)

// Worker opens decrypted snapshots in another process. A snapshot.Worker is one.
type Worker interface {
	changes.Rebuilder
	preflight.RecordReader
	Reseal(ctx context.Context, in, out string, bump int64) (snapshot.Resealed, error)
}

// Preparation prepares one restore. Call Inspect, Stage and Begin in this order, and always Close.
type Preparation struct {
	Facts  *preflight.Facts
	Store  store.Store
	Key    *snapshot.Key
	Folder *restore.Folder
	Worker Worker
	Log    logr.Logger
	Now    func() time.Time
	// Hold is how long the process owns the restore before it has to renew that. 0 is the default.
	Hold time.Duration
	// Local is the path of a plain snapshot that takes the place of one in the store. Only Inspect reads it.
	Local string
	// CheckLock and Report are called before each step, if they are set.
	CheckLock func(context.Context) error
	Report    func(step string)

	// built is the snapshot of a target, once it is in the folder.
	built changes.File
	// copyName is the name of the copy, once it may be in the store.
	copyName string
	// usesFolder is set once the folder belongs to this restore, and begun once the marker may be in the store.
	usesFolder, begun bool
}

// SafetySnapshotStep is the step between Inspect and Stage, which the caller carries out.
const SafetySnapshotStep = "taking a safety snapshot of etcd"

// Announce reports the next step, or returns an error if the preparation has to stop.
func (p *Preparation) Announce(ctx context.Context, step string) error {
	if err := ctx.Err(); err != nil {
		return err
	}
	if p.CheckLock != nil {
		if err := p.CheckLock(ctx); err != nil {
			return err
		}
	}
	if p.Report != nil && step != "" {
		p.Report(step)
	}
	return nil
}

// Inspect downloads the snapshot into the folder, and adds its content or the error to the facts.
func (p *Preparation) Inspect(ctx context.Context) {
	p.inspect(ctx)
	p.Facts.AddVolumesOf(ctx, p.Worker, p.downloadPath())
}

func (p *Preparation) inspect(ctx context.Context) {
	if p.Facts.Point != nil {
		err := p.build(ctx)
		p.Facts.AddInspection(p.built.Inspection, err)
		return
	}
	var found snapshot.Inspection
	err := p.download(ctx)
	if err == nil {
		err = p.Announce(ctx, "inspecting the snapshot")
	}
	if err == nil {
		found, err = p.Worker.Inspect(ctx, p.downloadPath())
	}
	p.Facts.AddInspection(found, err)
}

// build replays or rewinds the base of a target in the folder.
func (p *Preparation) build(ctx context.Context) (err error) {
	if err := p.Announce(ctx, "building "+p.Facts.Point.String()); err != nil {
		return err
	}
	archive := p.Facts.Archive
	archive.Worker, archive.Scratch, p.usesFolder = p.Worker, filepath.Dir(p.Folder.SnapshotPath()), true
	p.built, err = archive.Build(ctx, *p.Facts.Point)
	return err
}

// removeDownload removes the snapshot as it was before its revision was raised.
func (p *Preparation) removeDownload() error {
	built := p.built
	p.built = changes.File{}
	if built.Erase != nil {
		return built.Erase()
	}
	return os.Remove(p.downloadPath())
}

func (p *Preparation) downloadPath() string {
	if p.built.Path != "" {
		return p.built.Path
	}
	return filepath.Join(filepath.Dir(p.Folder.SnapshotPath()), "taken.db")
}

// download decrypts the snapshot. It fails unless the checksum is right, so nothing opens a damaged file.
func (p *Preparation) download(ctx context.Context) (err error) {
	step, name := "downloading and verifying the snapshot", p.Facts.Snapshot
	if p.Local != "" {
		step, name = "verifying the snapshot", "the snapshot"
	}
	if err := p.Announce(ctx, step); err != nil {
		return err
	}
	p.usesFolder = true
	file, err := os.OpenFile(p.downloadPath(), os.O_CREATE|os.O_TRUNC|os.O_WRONLY, 0o600)
	if err != nil {
		return fmt.Errorf("write the snapshot to the restore directory: %w", err)
	}
	defer func() { err = errors.Join(err, file.Close()) }()
	err = p.read(ctx, func(plain io.Reader, size int64) error {
		to, err := disk.Sparing(file, size, size)
		if err := cmp.Or(snapshot.CheckSize(size), err); err != nil { // Without trusted metadata, the preflight knew no size.
			return fmt.Errorf("store it in the restore directory: %w", err)
		}
		_, _, err = snapshot.Check(io.TeeReader(plain, to))
		return err
	})
	if err != nil {
		return fmt.Errorf("read and verify %s: %w", name, err)
	}
	return nil
}

func (p *Preparation) read(ctx context.Context, use func(plain io.Reader, size int64) error) error {
	if p.Local == "" {
		return stored.Download(ctx, p.Store, p.Key, p.Facts.Snapshot, p.Facts.Meta.PlainSize, use)
	}
	file, err := os.Open(p.Local)
	if err != nil {
		return err
	}
	defer func() { _ = file.Close() }() // It is only read.
	info, err := file.Stat()
	if err != nil {
		return err
	}
	return use(progress.Reader(ctx, "verifying the snapshot", info.Size(), file), info.Size())
}

// Stage raises the snapshot's revision above latest, which is the highest revision that etcd is known to have had, and
// stores the result. undo names the safety snapshot, if any. The caller adds its cluster and nodes to the returned marker.
func (p *Preparation) Stage(ctx context.Context, undo string, latest int64) (*restore.Marker, error) {
	if err := p.Announce(ctx, "raising the snapshot's revision to invalidate client caches"); err != nil {
		return nil, err
	}
	meta, revision := p.Facts.Meta, p.Facts.Found.Revision
	resealed, err := p.Worker.Reseal(ctx, p.downloadPath(), p.Folder.SnapshotPath(), max(latest, revision, meta.Revision, p.Facts.Archive.Recorded.Revision)+snapshot.RevisionBump-revision)
	if err != nil {
		return nil, err
	}
	if err := p.removeDownload(); err != nil {
		return nil, fmt.Errorf("remove the downloaded snapshot: %w", err)
	}
	pinned, err := p.storeCopy(ctx, resealed.Size)
	if err != nil {
		return nil, err
	}
	pinned.Floor = resealed.Revision
	pinned.SetUndo(undo)
	restored := restore.Snapshot{Name: meta.Name, Time: meta.Time, Revision: revision, Target: p.Facts.Target, Resolved: p.Facts.Resolved()}
	if restored.Resolved != nil && restored.Resolved.Time != nil {
		restored.Time = restored.Resolved.Time.UTC()
	}
	identity, err := p.Folder.Identity()
	now := p.Now()
	return &restore.Marker{
		Schema: restore.Schema, Quorate: p.Facts.Version, Fence: 1, Owner: restore.Owner{Identity: identity, Expires: now.Add(cmp.Or(p.Hold, restore.DefaultHold))},
		Snapshot: restored, Pinned: pinned,
		RequestedAt: now, StartedAt: now, Epoch: now.UnixMilli(), State: restoring.State{Step: v1alpha1.StepWiping, Since: now},
	}, err
}

// OtherRestoreError means that another restore has written its marker since the preflight.
type OtherRestoreError struct{ Marker *restore.Marker }

func (OtherRestoreError) Error() string { return restore.ErrOther.Error() }

func (p *Preparation) markers() restore.Markers { return restore.Markers{Store: p.Store, Key: p.Key} }

// storeCopy encrypts and stores the snapshot that the job will upload to the node. The copy is not compressed, because
// an older version may have to finish the restore.
func (p *Preparation) storeCopy(ctx context.Context, size int64) (restore.Pinned, error) {
	if err := p.Announce(ctx, "storing a copy of the snapshot in the object store"); err != nil {
		return restore.Pinned{}, err
	}
	// Begin would find another marker too, but only after a long upload.
	switch other, _, err := p.markers().Load(ctx); {
	case err == nil:
		return restore.Pinned{}, OtherRestoreError{other}
	case !errors.Is(err, restore.ErrNoMarker):
		return restore.Pinned{}, err
	}
	file, err := p.Folder.Snapshot()
	if err != nil {
		return restore.Pinned{}, fmt.Errorf("read the snapshot in the restore directory: %w", err)
	}
	p.copyName = snapshot.NewPinnedName()
	measured := struct {
		io.Reader
		io.Closer
	}{progress.Reader(ctx, "storing a copy of the snapshot", size, file), file}
	sealed, _, err := stored.Put(ctx, p.Store, p.copyName, measured, p.Key) // Put closes the file.
	if err != nil {
		return restore.Pinned{}, fmt.Errorf("store a copy of the snapshot: %w", err)
	}
	return restore.PinnedOf(p.copyName, sealed), nil
}

// Begin writes the marker, which starts the restore, and returns it as the store has it.
func (p *Preparation) Begin(ctx context.Context, m *restore.Marker) (*restore.Marker, error) {
	if err := p.Announce(ctx, ""); err != nil {
		return nil, err
	}
	if err := p.Facts.Recheck(ctx); err != nil {
		return nil, err
	}
	if err := p.Folder.SaveMarker(m); err != nil {
		return nil, err
	}
	p.begun = true
	current, err := p.markers().Begin(ctx, m)
	p.begun = err == nil || errors.Is(err, restore.ErrUnsure)
	switch {
	case err == nil:
		return current, nil
	case !p.begun && errors.Is(err, restore.ErrOther):
		return nil, OtherRestoreError{current}
	}
	return nil, err
}

// cleanUpTimeout bounds the deletion of the copy.
const cleanUpTimeout = 20 * time.Second

// Close deletes the copy and the decrypted snapshot, unless the restore may have started and needs them.
func (p *Preparation) Close(ctx context.Context) {
	if p.begun || !p.usesFolder {
		return
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), cleanUpTimeout)
	defer cancel()
	if p.copyName != "" {
		if err := p.Store.Delete(ctx, p.copyName); err != nil {
			p.Log.Error(err, "failed to delete the snapshot copy; it remains in the object store for a day", "name", p.copyName)
		}
	}
	if p.built.Erase != nil {
		_ = p.removeDownload() // It releases the file. Erase reports what is left.
	}
	if err := p.Folder.Erase(); err != nil {
		p.Log.Error(err, "failed to erase the restore directory")
	}
}
