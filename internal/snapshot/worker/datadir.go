package worker

import (
	"crypto/sha256"
	"fmt"
	"io"
	"path/filepath"

	"go.etcd.io/etcd/server/v3/storage/datadir"

	"github.com/quorate/quorate/internal/snapshot"
)

// buildDataDir restores a copy of the snapshot, whose verified checksum is sum.
func buildDataDir(job snapshot.Job, sum string, progress io.Writer) (snapshot.Inspection, error) {
	before, err := inspectToRestore(job, progress)
	if err != nil {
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
	// peer URLs, so this token makes members from different files refuse each other.
	member := Founder{Name: job.Member, PeerURL: job.Cluster[job.Member], Members: job.Cluster, Token: sum}
	if _, err := member.Restore(copied, job.Out, 0, job.Bump); err != nil {
		return snapshot.Inspection{}, fmt.Errorf("%w: %w", blamed(err), err)
	}
	after, err := inspect(datadir.ToBackendFileName(job.Out), 0, "", progress)
	if err != nil {
		return snapshot.Inspection{}, err
	}
	return after, checkRestored(before, after, job.Bump)
}
