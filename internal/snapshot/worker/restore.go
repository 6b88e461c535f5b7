package worker

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"os"

	bolt "go.etcd.io/bbolt"
	etcdsnapshot "go.etcd.io/etcd/etcdutl/v3/snapshot"
	"go.etcd.io/etcd/server/v3/storage/backend"
	"go.etcd.io/etcd/server/v3/storage/datadir"
	"go.etcd.io/etcd/server/v3/storage/schema"
	"go.uber.org/zap"
	"go.uber.org/zap/zapcore"
)

// etcdutl copies a database and reads all of its pages five times, in order to change a few records. So
// etcdutl restores an empty database here, and the records that it has written go into the real one.

// restoredBuckets are those that etcdutl writes to.
var restoredBuckets = []backend.Bucket{schema.Key, schema.Meta, schema.Members, schema.MembersRemoved}

// Founder is the only member of a new cluster.
type Founder struct {
	Name    string `json:"name"`
	PeerURL string `json:"peerURL"`
	Token   string `json:"token"`
}

// Restore creates the founder's data directory, and moves a database or a snapshot into it, whose checksum the
// caller has verified. The cluster begins bump revisions after the database's last one, or after floor if
// that is higher, and all earlier revisions count as compacted.
func (f Founder) Restore(path, dataDir string, floor, bump int64) (revision int64, err error) {
	err = readingKeys(path, func(tx *bolt.Tx, keys *bolt.Bucket) error {
		last, err := lastChange(keys)
		revision = max(last, compacted(tx), floor) + bump
		return err
	})
	if err != nil {
		return 0, err
	}
	if err := f.restoreEmpty(path+".empty", dataDir, revision); err != nil {
		return 0, fmt.Errorf("create the data directory: %w", err)
	}
	if err := removeChecksum(path); err != nil {
		return 0, err
	}
	restored := datadir.ToBackendFileName(dataDir)
	err = reading(restored, func(from *bolt.Tx) error {
		return update(path, func(to backend.BatchTx) error { return replaceCluster(to, from) })
	})
	if err != nil {
		return 0, fmt.Errorf("restore the database: %w", err)
	}
	return revision, os.Rename(path, restored)
}

func (f Founder) restoreEmpty(scratch, dataDir string, revision int64) (err error) {
	defer func() { err = errors.Join(err, os.Remove(scratch)) }()
	err = update(scratch, func(tx backend.BatchTx) error {
		for _, bucket := range restoredBuckets {
			tx.UnsafeCreateBucket(bucket)
		}
		return nil
	})
	if err != nil {
		return err
	}
	return f.runEtcdutl(scratch, dataDir, revision)
}

func (f Founder) runEtcdutl(path, dataDir string, bump int64) error {
	return etcdsnapshot.NewV3(logger()).Restore(etcdsnapshot.RestoreConfig{
		SnapshotPath: path, OutputDataDir: dataDir, SkipHashCheck: true,
		Name: f.Name, PeerURLs: []string{f.PeerURL}, InitialCluster: f.Name + "=" + f.PeerURL, InitialClusterToken: f.Token,
		RevisionBump: uint64(bump), MarkCompacted: true,
	})
}

// removeChecksum turns a snapshot into a database, whose size is a multiple of 512 bytes.
func removeChecksum(path string) error {
	info, err := os.Stat(path)
	if err != nil || info.Size()%512 != sha256.Size {
		return err
	}
	return os.Truncate(path, info.Size()-sha256.Size)
}

// replaceCluster also drops two things that etcdutl would keep: alarms, with which the new cluster would
// reject writes, and a downgrade in progress, which nobody would end.
func replaceCluster(to backend.BatchTx, from *bolt.Tx) error {
	for _, bucket := range []backend.Bucket{schema.Members, schema.MembersRemoved, schema.Alarm} {
		to.UnsafeDeleteBucket(bucket)
	}
	to.UnsafeCreateBucket(schema.Alarm)
	to.UnsafeCreateBucket(schema.Cluster)
	to.UnsafeDelete(schema.Cluster, schema.ClusterDowngradeKeyName)
	for _, bucket := range restoredBuckets {
		to.UnsafeCreateBucket(bucket)
		if err := from.Bucket(bucket.Name()).ForEach(func(k, v []byte) error { to.UnsafePut(bucket, k, v); return nil }); err != nil {
			return err
		}
	}
	return nil
}

// update opens a database as etcd does, with read-ahead, and returns once the whole file is on disk.
func update(path string, change func(backend.BatchTx) error) error {
	db := backend.NewDefaultBackend(logger(), path, backend.WithMmapSize(0))
	tx := db.BatchTx()
	tx.LockOutsideApply()
	err := change(tx)
	tx.Unlock()
	return errors.Join(err, db.Close())
}

// logger prints etcd's errors, because etcd ends the process through its logger.
func logger() *zap.Logger {
	encoder := zapcore.NewConsoleEncoder(zapcore.EncoderConfig{MessageKey: "message"})
	return zap.New(zapcore.NewCore(encoder, zapcore.Lock(os.Stderr), zap.ErrorLevel))
}
