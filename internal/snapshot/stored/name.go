package stored

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/quorate/quorate/internal/base/stream"
	"github.com/quorate/quorate/internal/snapshot"
	"github.com/quorate/quorate/internal/store"
)

// A snapshot's name has only its second, and no listing shows an upload. The backups of several clusters in one prefix,
// an import and a derived snapshot can therefore all choose one name. The writer that completes its upload first keeps
// the name, and each other writer takes the next free one.

// maxUploads bounds how often one snapshot is uploaded while other writers take its names.
const maxUploads = 10

// FreeSecond returns the first time from at on, in steps, whose name no snapshot has. It fails after 60 steps.
func FreeSecond(ctx context.Context, s store.Store, at time.Time, step time.Duration) (time.Time, error) {
	for range 60 {
		name := snapshot.SnapshotName(at)
		if err := store.CheckAbsent(ctx, s, name, snapshot.MetaName(name), snapshot.PartsName(name)); !errors.Is(err, store.ErrExists) {
			return at, err
		}
		at = at.Add(step)
	}
	return time.Time{}, fmt.Errorf("every snapshot name within a minute %w; give each backup its own prefix", store.ErrExists)
}

// storeUnderFreeName may change the snapshot's name, but not its time, which says how current the data is.
func (t Taking) storeUnderFreeName(ctx context.Context, meta snapshot.Meta, file *localFile, accept acceptFunc) (snapshot.Meta, error) {
	at, ok := snapshot.ParseName(meta.Name)
	if !ok {
		return meta, fmt.Errorf("%w: %q is not a valid snapshot name", snapshot.ErrMeta, meta.Name)
	}
	for range maxUploads {
		free, err := FreeSecond(ctx, t.Store, at, time.Second)
		if err != nil {
			return meta, err
		}
		meta.Name = snapshot.SnapshotName(free)
		if stored, err := t.storeNew(ctx, meta, file, accept); !errors.Is(err, store.ErrExists) {
			return stored, err
		}
		at = free.Add(time.Second)
	}
	return meta, fmt.Errorf("snapshot %s %w, because other writers were faster %d times; give each backup its own prefix",
		meta.Name, store.ErrExists, maxUploads)
}

// storeNew fails with store.ErrExists if another writer takes the name.
func (t Taking) storeNew(ctx context.Context, meta snapshot.Meta, file *localFile, accept acceptFunc) (_ snapshot.Meta, err error) {
	var uploaded store.Info
	isDescribed := false
	defer func() {
		if err != nil && !errors.Is(err, store.ErrExists) && uploaded.Name != "" && !isDescribed {
			t.discard(ctx, uploaded)
		}
	}()
	put := func(ctx context.Context, name string, r io.Reader) (store.Info, error) {
		checkUndescribed := func() error {
			return store.CheckAbsent(ctx, t.Store, snapshot.MetaName(name), snapshot.PartsName(name))
		}
		info, err := store.PutNew(ctx, t.Store, name, stream.CheckAtEnd(r, checkUndescribed))
		if err == nil { // A store may spell the version differently in its response to an upload.
			uploaded, err = t.Store.Stat(ctx, name)
		}
		return info, err
	}
	meta, err = t.transferFile(ctx, put, meta, file, accept)
	if errors.Is(err, snapshot.ErrKey) || errors.Is(err, store.ErrChanged) {
		return meta, store.ErrExists // The verification has found another writer's object.
	}
	if err != nil {
		return meta, err
	}
	data, err := meta.Sign(t.Key)
	if err != nil {
		return meta, err
	}
	if err := store.CheckAbsent(ctx, t.Store, snapshot.PartsName(meta.Name)); err != nil {
		return meta, err
	}
	if _, err := store.PutNew(ctx, t.Store, snapshot.MetaName(meta.Name), bytes.NewReader(data)); err != nil {
		return meta, err
	}
	isDescribed = true
	if err := t.checkStillOwn(ctx, uploaded, data); err != nil {
		return meta, err
	}
	return snapshot.DecodeMeta(data)
}

// discardTimeout fits into the time that a process has to stop.
const discardTimeout = 5 * time.Second

// discard deletes the data of a failed attempt, because nobody can tell later whose it is. If that fails, the backup reports the object.
func (t Taking) discard(ctx context.Context, uploaded store.Info) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), discardTimeout)
	defer cancel()
	if store.CheckAbsent(ctx, t.Store, snapshot.MetaName(uploaded.Name), snapshot.PartsName(uploaded.Name)) == nil {
		_ = t.Store.Remove(ctx, uploaded.Name, uploaded.Version)
	}
}

// checkStillOwn fails with store.ErrExists if another writer has replaced a verified snapshot or its metadata, which a
// store without conditional writes allows. It removes metadata that would describe the other writer's object.
func (t Taking) checkStillOwn(ctx context.Context, uploaded store.Info, metadata []byte) error {
	name := snapshot.MetaName(uploaded.Name)
	data, version, err := store.ReadSmall(ctx, t.Store, name)
	if errors.Is(err, store.ErrNotFound) { // A cache may answer so for every name, and further snapshots would displace older ones.
		return fmt.Errorf("%w: object %s is missing right after its upload", store.ErrUnreachable, name)
	}
	if err != nil {
		return err
	}
	if !bytes.Equal(data, metadata) {
		return store.ErrExists
	}
	current, err := t.Store.Stat(ctx, uploaded.Name)
	if err != nil || current.Version == uploaded.Version {
		return err
	}
	if err := t.Store.Remove(ctx, name, version); err != nil && !errors.Is(err, store.ErrChanged) {
		return fmt.Errorf("another writer has replaced snapshot %s: %w", uploaded.Name, err)
	}
	return store.ErrExists
}
