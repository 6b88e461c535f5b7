package worker

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"os"
	"runtime"
	"strings"

	bolt "go.etcd.io/bbolt"
	bolterrors "go.etcd.io/bbolt/errors"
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

// Founder is an initial member of a new cluster. Several peer URLs of one member are separated by commas.
type Founder struct {
	Name    string `json:"name"`
	PeerURL string `json:"peerURL"`
	Token   string `json:"token"`
	// Members has the peer URLs of all initial members by name. It is empty if the founder is the only one.
	Members map[string]string `json:"members,omitempty"`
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
	if err := transfer(restored, path, replaceCluster); err != nil {
		return 0, fmt.Errorf("restore the database: %w", err)
	}
	return revision, os.Rename(path, restored)
}

func (f Founder) restoreEmpty(scratch, dataDir string, revision int64) (err error) {
	defer func() { err = errors.Join(err, os.Remove(scratch)) }()
	err = update(scratch, func(tx *bolt.Tx) error {
		for _, bucket := range restoredBuckets {
			if _, err := tx.CreateBucketIfNotExists(bucket.Name()); err != nil {
				return err
			}
		}
		return nil
	})
	if err != nil {
		return err
	}
	return f.runEtcdutl(scratch, dataDir, revision)
}

func (f Founder) runEtcdutl(path, dataDir string, bump int64) error {
	entries := func(name, peerURLs string) string {
		return name + "=" + strings.ReplaceAll(peerURLs, ",", ","+name+"=")
	}
	cluster := []string{entries(f.Name, f.PeerURL)}
	for name, peerURL := range f.Members { // etcdutl sorts the members by their IDs.
		if name != f.Name {
			cluster = append(cluster, entries(name, peerURL))
		}
	}
	return etcdsnapshot.NewV3(logger()).Restore(etcdsnapshot.RestoreConfig{
		SnapshotPath: path, OutputDataDir: dataDir, SkipHashCheck: true,
		Name: f.Name, PeerURLs: strings.Split(f.PeerURL, ","), InitialCluster: strings.Join(cluster, ","), InitialClusterToken: f.Token,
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
func replaceCluster(to, from *bolt.Tx) error {
	cluster, err := to.CreateBucketIfNotExists(schema.Cluster.Name())
	if err != nil {
		return err
	}
	return errors.Join(cluster.Delete(schema.ClusterDowngradeKeyName),
		replaceBuckets(to, from, schema.Members, schema.MembersRemoved), emptyBucket(to, schema.Alarm),
		addRecords(to, from, schema.Key), addRecords(to, from, schema.Meta))
}

// EditBuckets lets edit open some small buckets of a restored database, in a database of their own. If etcd's
// packages opened the real one, they would drop its list of free pages.
func EditBuckets(path string, buckets []backend.Bucket, edit func(path string) error) (err error) {
	scratch := path + ".part"
	defer func() { err = errors.Join(err, os.Remove(scratch)) }()
	replace := func(to, from *bolt.Tx) error { return replaceBuckets(to, from, buckets...) }
	if err := transfer(path, scratch, replace); err != nil {
		return err
	}
	if err := edit(scratch); err != nil {
		return err
	}
	return transfer(scratch, path, replace)
}

func replaceBuckets(to, from *bolt.Tx, buckets ...backend.Bucket) (err error) {
	for _, bucket := range buckets {
		err = errors.Join(err, emptyBucket(to, bucket), addRecords(to, from, bucket))
	}
	return err
}

func emptyBucket(tx *bolt.Tx, bucket backend.Bucket) error {
	if err := tx.DeleteBucket(bucket.Name()); err != nil && !errors.Is(err, bolterrors.ErrBucketNotFound) {
		return err
	}
	_, err := tx.CreateBucket(bucket.Name())
	return err
}

func addRecords(to, from *bolt.Tx, bucket backend.Bucket) error {
	target, err := to.CreateBucketIfNotExists(bucket.Name())
	if source := from.Bucket(bucket.Name()); err == nil && source != nil {
		return source.ForEach(target.Put)
	}
	return err
}

// transfer changes one database with the records of another.
func transfer(from, to string, change func(to, from *bolt.Tx) error) error {
	return reading(from, func(source *bolt.Tx) error {
		return update(to, func(target *bolt.Tx) error { return change(target, source) })
	})
}

// mapPopulate is Linux's MAP_POPULATE, with which etcd reads a database ahead.
const mapPopulate = 0x8000

// open opens a database for writing. Unlike etcd, it saves the list of free pages. Without that list,
// whoever opens the database next has to walk through all keys, and that is etcd during the outage.
func open(path string) (*bolt.DB, error) {
	options := &bolt.Options{Timeout: lockTimeout, FreelistType: bolt.FreelistMapType}
	if runtime.GOOS == "linux" {
		options.MmapFlags = mapPopulate
	}
	db, err := bolt.Open(path, 0o600, options)
	if err != nil {
		return nil, fmt.Errorf("open the database: %w", err)
	}
	return db, nil
}

// update returns once the whole file is on disk.
func update(path string, change func(*bolt.Tx) error) error {
	db, err := open(path)
	if err != nil {
		return err
	}
	return errors.Join(db.Update(change), db.Close())
}

// logger prints etcd's errors, because etcd ends the process through its logger.
func logger() *zap.Logger {
	encoder := zapcore.NewConsoleEncoder(zapcore.EncoderConfig{MessageKey: "message"})
	return zap.New(zapcore.NewCore(encoder, zapcore.Lock(os.Stderr), zap.ErrorLevel))
}
