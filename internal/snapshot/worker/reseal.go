package worker

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"math"
	"os"
	"path/filepath"

	"go.etcd.io/etcd/server/v3/storage/datadir"
	"golang.org/x/sync/errgroup"

	"github.com/quorate/quorate/internal/base/disk"
	"github.com/quorate/quorate/internal/snapshot"
)

// What the restored member is called. Whoever recovers from the result restores it once
// more, and that names the members anew.
const (
	memberName = "resealed"
	memberURL  = "http://localhost:2380"
)

// reseal restores into the scratch folder, with a bump of the revision and a mark of a
// compaction, and makes a snapshot of the database that this gives.
func reseal(job snapshot.Job, progress io.Writer) (snapshot.Resealed, error) {
	before, err := inspectToRestore(job, progress)
	if err != nil {
		return snapshot.Resealed{}, err
	}
	data, database := filepath.Join(job.Scratch, "data"), job.Path
	if job.Content == nil {
		database = filepath.Join(job.Scratch, "db")
		if err := roomFor(job.Path, job.Scratch, 0); err != nil {
			return snapshot.Resealed{}, err
		}
		if err := copyFile(job.Path, database, progress); err != nil {
			return snapshot.Resealed{}, fmt.Errorf("%w: copy the snapshot: %w", snapshot.ErrWorker, err)
		}
	}
	member := Founder{Name: memberName, PeerURL: memberURL}
	if _, err := member.Restore(database, data, 0, job.Bump); err != nil {
		return snapshot.Resealed{}, fmt.Errorf("%w: %w", blamed(err), err)
	}
	made := datadir.ToBackendFileName(data)
	// The checksum goes behind the database's pages, so the inspection can read them meanwhile.
	result := snapshot.Resealed{Revision: before.Revision + job.Bump, Before: before.Revision, Keys: before.Keys}
	var sealing errgroup.Group
	sealing.Go(func() (err error) {
		result.Size, result.Sum, err = seal(made)
		return err
	})
	after, err := inspect(made, 0, "", progress)
	if err := sealing.Wait(); err != nil {
		return snapshot.Resealed{}, fmt.Errorf("%w: write the checksum: %w", snapshot.ErrWorker, err)
	}
	if err != nil {
		return snapshot.Resealed{}, err
	}
	if err := checkRestored(before, after, job.Bump); err != nil {
		return snapshot.Resealed{}, err
	}
	if err := disk.Replace(made, job.Out); err != nil {
		return snapshot.Resealed{}, fmt.Errorf("%w: move the result into place: %w", snapshot.ErrWorker, err)
	}
	return result, nil
}

func inspectToRestore(job snapshot.Job, progress io.Writer) (found snapshot.Inspection, err error) {
	if job.Content != nil {
		found = *job.Content
	} else {
		found, err = inspect(job.Path, 0, "", progress)
	}
	if err == nil && (job.Bump <= 0 || found.Revision > math.MaxInt64-job.Bump) {
		err = fmt.Errorf("%w: revision %d cannot be raised by %d", snapshot.ErrWorker, found.Revision, job.Bump)
	}
	return found, err
}

func checkRestored(before, after snapshot.Inspection, bump int64) error {
	if want := before.Revision + bump; after.Revision != want || after.Keys != before.Keys || after.Compacted != want {
		return fmt.Errorf("%w: the restored database has %d keys at revision %d, compacted at %d; expected %d keys at revision %d",
			snapshot.ErrDamaged, after.Keys, after.Revision, after.Compacted, before.Keys, want)
	}
	if after.Digest != before.Digest {
		return fmt.Errorf("%w: the restored database has other keys or values than the snapshot", snapshot.ErrDamaged)
	}
	return nil
}

func copyFile(from, to string, progress io.Writer) error {
	in, err := os.Open(from)
	if err != nil {
		return err
	}
	defer func() { _ = in.Close() }() // It is only read.
	out, err := os.OpenFile(to, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return err
	}
	_, err = io.Copy(io.MultiWriter(out, progress), in)
	return errors.Join(err, out.Close())
}

// seal puts the sum behind a database, and has it on disk.
func seal(path string) (size int64, sum string, err error) {
	file, err := os.OpenFile(path, os.O_RDWR, 0)
	if err != nil {
		return 0, "", err
	}
	defer func() { err = errors.Join(err, file.Close()) }()
	h := sha256.New()
	size, err = io.Copy(h, file)
	if err != nil {
		return 0, "", err
	}
	tail := h.Sum(nil)
	if _, err := file.Write(tail); err != nil {
		return 0, "", err
	}
	h.Write(tail)
	return size + int64(len(tail)), fmt.Sprintf("sha256:%x", h.Sum(nil)), file.Sync()
}
