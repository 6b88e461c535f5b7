package worker

import (
	"cmp"
	"crypto/sha256"
	"fmt"
	"io"
	"path/filepath"
	"regexp"

	bolt "go.etcd.io/bbolt"
	"go.etcd.io/etcd/api/v3/authpb"
	"go.etcd.io/etcd/server/v3/storage/datadir"
	"go.etcd.io/etcd/server/v3/storage/schema"
	"google.golang.org/protobuf/proto"

	"github.com/quorate/quorate/internal/snapshot"
)

// buildDataDir restores a copy of the snapshot, whose verified checksum is sum.
func buildDataDir(job snapshot.Job, sum string, progress io.Writer) (snapshot.Inspection, error) {
	before, err := inspectToRestore(job, progress)
	if err != nil {
		return snapshot.Inspection{}, err
	}
	if err := checkStartupRecords(job.Path, before.ClusterVersion); err != nil {
		return snapshot.Inspection{}, err
	}
	// The old member may still run on this disk, and needs room for its next WAL files.
	if err := roomFor(job.Path, filepath.Dir(job.Out), 2*logSize); err != nil {
		return snapshot.Inspection{}, err
	}
	copied, copiedSum := job.Out+".db", sha256.New()
	if err := copyFile(job.Path, copied, io.MultiWriter(progress, copiedSum)); err != nil {
		return snapshot.Inspection{}, fmt.Errorf("%w: copy the snapshot: %w", snapshot.ErrWorker, err)
	}
	if fmt.Sprintf("sha256:%x", copiedSum.Sum(nil)) != sum {
		return snapshot.Inspection{}, fmt.Errorf("%w: the file changed while it was read", snapshot.ErrWorker)
	}
	// Raft never compares the data with which members start. etcd derives the cluster ID from the token and the
	// peer URLs, so this token makes members from different files, or at different revisions, refuse each other.
	member := Founder{Name: job.Member, PeerURL: job.Cluster[job.Member], Members: job.Cluster, Token: fmt.Sprintf("%s+%d", sum, job.Bump)}
	if _, err := member.Restore(copied, job.Out, 0, job.Bump); err != nil {
		return snapshot.Inspection{}, fmt.Errorf("%w: %w", blamed(err), err)
	}
	after, err := inspect(datadir.ToBackendFileName(job.Out), 0, "", progress)
	if err != nil {
		return snapshot.Inspection{}, err
	}
	return after, checkRestored(before, after, job.Bump)
}

var clusterVersionPattern = regexp.MustCompile(`^\d+\.\d+\.\d+$`)

// checkStartupRecords refuses records that inspect does not decode, and on which etcd would panic when it starts. No checksum
// has protected them in a member's database, or in a file whose checksum was skipped.
func checkStartupRecords(path, clusterVersion string) error {
	if clusterVersion != "" && !clusterVersionPattern.MatchString(clusterVersion) {
		return fmt.Errorf("%w: the cluster version %q is invalid", snapshot.ErrDamaged, clusterVersion)
	}
	return reading(path, func(tx *bolt.Tx) error {
		return cmp.Or(checkDecodable(tx, schema.AuthUsers.Name(), &authpb.User{}), checkDecodable(tx, schema.AuthRoles.Name(), &authpb.Role{}))
	})
}

func checkDecodable(tx *bolt.Tx, bucketName []byte, record proto.Message) error {
	bucket := tx.Bucket(bucketName)
	if bucket == nil {
		return nil
	}
	return ordered(bucket, bucketName, func(key, value []byte) error {
		if err := proto.Unmarshal(value, record); err != nil {
			return fmt.Errorf("%w: decode %.64q in %s: %w", snapshot.ErrDamaged, key, bucketName, err)
		}
		return nil
	})
}
