package worker

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"math"
	"os"
	"path/filepath"

	bolt "go.etcd.io/bbolt"
	etcdsnapshot "go.etcd.io/etcd/etcdutl/v3/snapshot"
	"go.etcd.io/etcd/server/v3/storage/datadir"
	"go.uber.org/zap"
	"go.uber.org/zap/zapcore"

	"github.com/quorate/quorate/internal/disk"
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
	before, err := inspect(job.Path, 0, "", progress)
	if err != nil {
		return snapshot.Resealed{}, err
	}
	if job.Bump <= 0 || before.Revision > math.MaxInt64-job.Bump {
		return snapshot.Resealed{}, fmt.Errorf("%w: revision %d cannot be raised by %d", snapshot.ErrWorker, before.Revision, job.Bump)
	}
	if err := roomFor(job.Path, job.Scratch); err != nil {
		return snapshot.Resealed{}, err
	}
	data := filepath.Join(job.Scratch, "data")
	member := Founder{Name: memberName, PeerURL: memberURL}
	if _, err := member.Restore(job.Path, data, 0, job.Bump); err != nil {
		return snapshot.Resealed{}, fmt.Errorf("%w: %w", blamed(err), err)
	}
	made := datadir.ToBackendFileName(data)
	size, sum, err := seal(made)
	if err != nil {
		return snapshot.Resealed{}, fmt.Errorf("%w: write the checksum: %w", snapshot.ErrWorker, err)
	}
	after, err := inspect(made, size, sum, progress)
	if err != nil {
		return snapshot.Resealed{}, err
	}
	if want := before.Revision + job.Bump; after.Revision != want || after.Keys != before.Keys || after.Compacted != want {
		return snapshot.Resealed{}, fmt.Errorf("%w: the restored database has %d keys at revision %d, compacted at %d; expected %d keys at revision %d", snapshot.ErrDamaged,
			after.Keys, after.Revision, after.Compacted, before.Keys, want)
	}
	if err := disk.Replace(made, job.Out); err != nil {
		return snapshot.Resealed{}, fmt.Errorf("%w: move the result into place: %w", snapshot.ErrWorker, err)
	}
	return snapshot.Resealed{Revision: after.Revision, Before: before.Revision, Keys: after.Keys, Size: size, Sum: sum}, nil
}

// Founder is the only member of a new cluster.
type Founder struct {
	Name    string `json:"name"`
	PeerURL string `json:"peerURL"`
	Token   string `json:"token"`
}

// Restore makes the founder's data directory from a database or a snapshot, whose sum the caller
// has checked. The cluster begins bump revisions after the database's last one, or after floor if
// that is higher, and all before that counts as compacted.
func (f Founder) Restore(path, dataDir string, floor, bump int64) (revision int64, err error) {
	var last int64
	var alarmed bool
	err = readingKeys(path, func(tx *bolt.Tx, keys *bolt.Bucket) (err error) {
		alarmed = hasAlarms(tx)
		last, err = lastChange(keys)
		revision = max(last, compacted(tx), floor) + bump
		return err
	})
	if err != nil {
		return 0, err
	}
	err = etcdsnapshot.NewV3(logger()).Restore(etcdsnapshot.RestoreConfig{
		SnapshotPath: path, OutputDataDir: dataDir, SkipHashCheck: true,
		Name: f.Name, PeerURLs: []string{f.PeerURL}, InitialCluster: f.Name + "=" + f.PeerURL, InitialClusterToken: f.Token,
		RevisionBump: uint64(revision - last), MarkCompacted: true,
	})
	if err != nil {
		return 0, fmt.Errorf("restore the database: %w", err)
	}
	if !alarmed { // Opening a database for writing reads all of its pages.
		return revision, nil
	}
	if err := dropAlarms(datadir.ToBackendFileName(dataDir)); err != nil {
		return 0, fmt.Errorf("clear the alarms: %w", err)
	}
	return revision, nil
}

// hasAlarms reports whether dropAlarms would change the database.
func hasAlarms(tx *bolt.Tx) bool {
	if cluster := tx.Bucket(clusterBucket); cluster != nil && cluster.Get(downgradeName) != nil {
		return true
	}
	alarms := tx.Bucket(alarmBucket)
	return alarms != nil && alarms.Stats().KeyN > 0
}

// dropAlarms takes out what members had raised that are gone. Whoever recovers would have
// them again: NOSPACE refuses writes, and CORRUPT reads too. A downgrade that was on its way goes
// as well, since nobody would end it.
func dropAlarms(path string) error {
	db, err := bolt.Open(path, 0o600, &bolt.Options{Timeout: lockTimeout, NoFreelistSync: true}) // as etcd does
	if err != nil {
		return err
	}
	err = db.Update(func(tx *bolt.Tx) error {
		if cluster := tx.Bucket(clusterBucket); cluster != nil {
			if err := cluster.Delete(downgradeName); err != nil {
				return err
			}
		}
		if tx.Bucket(alarmBucket) == nil {
			return nil
		}
		if err := tx.DeleteBucket(alarmBucket); err != nil {
			return err
		}
		_, err := tx.CreateBucket(alarmBucket)
		return err
	})
	return errors.Join(err, db.Close())
}

// logger writes what etcd says before it ends the process, which it does by its logger.
func logger() *zap.Logger {
	encoder := zapcore.NewConsoleEncoder(zapcore.EncoderConfig{MessageKey: "message"})
	return zap.New(zapcore.NewCore(encoder, zapcore.Lock(os.Stderr), zap.ErrorLevel))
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
