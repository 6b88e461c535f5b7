// Package seed builds the data directory of a new cluster's member, from a snapshot or from what a
// survivor has on its disk. It runs in a pod on that member's volume, and never changes the member's
// own files: the agent moves the result in once the controller has recorded the new cluster.
package seed

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"math"
	"os"
	"path/filepath"
	"time"

	"go.etcd.io/etcd/server/v3/storage/datadir"

	"github.com/quorate/quorate/guard/rejoin"
	"github.com/quorate/quorate/internal/base/disk"
	"github.com/quorate/quorate/internal/base/pause"
	"github.com/quorate/quorate/internal/base/progress"
	"github.com/quorate/quorate/internal/etcd/login"
	"github.com/quorate/quorate/internal/member/agent"
	"github.com/quorate/quorate/internal/member/staged"
	"github.com/quorate/quorate/internal/snapshot"
	"github.com/quorate/quorate/internal/snapshot/worker"
	"github.com/quorate/quorate/internal/store"
)

const (
	// Role is the argument that makes quorate run a job.
	Role = "seed-member"
	// JobVariable has the job in JSON.
	JobVariable = "QUORATE_SEED"
)

// Job says what to build. It has either Snapshot or Survivor.
type Job struct {
	worker.Founder
	// Floor is the highest revision that the Etcd is known to have had.
	Floor    int64     `json:"floor,omitempty"`
	Snapshot *Snapshot `json:"snapshot,omitempty"`
	Survivor *Survivor `json:"survivor,omitempty"`
	// Access, if it is set, must work with the snapshot.
	Access *Access `json:"access,omitempty"`
	// Authentication is set if the new cluster must never serve an anonymous client.
	Authentication bool `json:"authentication,omitempty"`
	// CheckOnly opens the snapshot and builds nothing. It needs no volume.
	CheckOnly bool `json:"checkOnly,omitempty"`
	// Stage is set if the member still runs. Such a job is run by a Stager.
	Stage *Stage `json:"stage,omitempty"`
}

// Snapshot is one in an object store. Size and Sum are those of its plaintext, from metadata
// whose signature the controller has checked.
type Snapshot struct {
	store.Link
	Size int64  `json:"size"`
	Sum  string `json:"sum"`
}

// Survivor is what the member's disk was chosen for.
type Survivor struct {
	ClusterID rejoin.ID `json:"clusterID"`
	Term      uint64    `json:"term"`
	Index     uint64    `json:"index"`
}

// Result describes the new cluster.
type Result struct {
	ClusterID rejoin.ID `json:"clusterID"`
	Revision  int64     `json:"revision"`
	// OpenUsers describes the users that the data had while its authentication was disabled, if the job has enabled it.
	OpenUsers string `json:"openUsers,omitempty"`
}

// Run builds the seed in a member's data directory, in place of any earlier one. identityFile is
// needed for a snapshot only.
func (j Job) Run(ctx context.Context, dataDir, identityFile string, log *slog.Logger) (Result, error) {
	if j.CheckOnly && j.Snapshot != nil {
		return Result{}, j.Snapshot.read(ctx, identityFile, 0, log, func(io.Reader) error { return nil })
	}
	if err := os.MkdirAll(dataDir, 0o700); err != nil {
		return Result{}, err
	}
	// The pod of a canceled operation may still run, and so may an agent.
	unlock, err := awaitLock(ctx, staged.LockSeed, dataDir)
	if err != nil {
		return Result{}, fmt.Errorf("lock the seed directory: %w", err)
	}
	defer unlock()
	if err := staged.RemoveSeed(dataDir); err != nil {
		return Result{}, err
	}
	// This job takes the place of any staging, and may need the room. A staging pod that still runs notices the loss.
	if err := errors.Join(staged.Remove(dataDir), os.RemoveAll(filepath.Join(dataDir, agent.DiscardedDir))); err != nil {
		log.Info("cannot delete the data that a restore has left", "because", err)
	}
	return j.build(ctx, dataDir, agent.SeedDir, identityFile, log)
}

// build creates a data directory with the given name inside the member's. The caller has locked and deleted it.
func (j Job) build(ctx context.Context, dataDir, name, identityFile string, log *slog.Logger) (_ Result, err error) {
	now, write := time.Now(), save
	if j.Stage != nil {
		now, write = j.Stage.Time, func(ctx context.Context, path string, from io.Reader, _ int64) error {
			return beside.write(ctx, path, from)
		}
	}
	ctx = progress.WithReports(ctx, progress.Interval, func(r progress.Report) { log.Info(r.String()) })
	seed := filepath.Join(dataDir, name)
	database, built := filepath.Join(seed, "db"), filepath.Join(seed, "built")
	if err := os.MkdirAll(seed, 0o700); err != nil {
		return Result{}, err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(database), os.RemoveAll(built)) }()
	switch {
	case j.Snapshot != nil:
		log.Info("downloading the snapshot", "bytes", j.Snapshot.Size)
		if err = j.Snapshot.download(ctx, identityFile, database, write, log); err == nil && j.Access != nil {
			err = j.Access.check(database)
		}
	case j.Survivor != nil:
		err = j.Survivor.catchUp(ctx, dataDir, database, log)
	default:
		err = errors.New("the job specifies neither a snapshot nor a surviving member")
	}
	if err != nil {
		return Result{}, err
	}
	log.Info("building the new cluster's data directory")
	revision, err := j.Restore(database, built, j.Floor, snapshot.RevisionBump)
	if err != nil {
		return Result{}, err
	}
	if j.Stage != nil { // Otherwise the members have stopped, and etcd does this while it already serves.
		log.Info("compacting the history")
		if err := worker.Compact(ctx, datadir.ToBackendFileName(built), beside.piece, func(took time.Duration) { beside.backOff(ctx, took) }); err != nil {
			return Result{}, fmt.Errorf("compact the history: %w", err)
		}
	}
	var openUsers []string
	if j.Authentication {
		if openUsers, err = enableAuthentication(datadir.ToBackendFileName(built), j.Snapshot != nil, now); err != nil {
			return Result{}, fmt.Errorf("enable authentication: %w", err)
		}
	}
	member := filepath.Join(seed, "member")
	if err := disk.Replace(filepath.Join(built, "member"), member); err != nil {
		return Result{}, err
	}
	// The old data is given up on this answer, so the new data must survive a power failure.
	for _, dir := range []string{filepath.Join(member, "snap"), member, dataDir, filepath.Dir(dataDir)} {
		if err := disk.SyncFolder(dir); err != nil {
			return Result{}, err
		}
	}
	return Result{rejoin.ReadDisk(seed).ClusterID, revision, login.ListUsers(openUsers)}, nil
}

func (s *Snapshot) download(ctx context.Context, identityFile, to string, write func(context.Context, string, io.Reader, int64) error, log *slog.Logger) error {
	ctx, cancel := progress.WithTimeout(ctx, 2*storePatience)
	defer cancel()
	return progress.Explain(ctx, s.read(ctx, identityFile, storePatience, log, func(plain io.Reader) error {
		sum := sha256.New()
		if err := write(ctx, to, progress.Reader(ctx, "downloading the snapshot", s.Size, io.TeeReader(io.LimitReader(plain, s.Size+1), sum)), s.Size); err != nil {
			return err
		}
		if fmt.Sprintf("sha256:%x", sum.Sum(nil)) != s.Sum {
			return fmt.Errorf("%w: its checksum does not match its metadata", snapshot.ErrDamaged)
		}
		return nil
	}))
}

const (
	// storePatience is how long an unreachable store is retried in each of a seed pod's three attempts. The
	// members are stopped meanwhile.
	storePatience = time.Minute
	storeRetry    = 2 * time.Second
)

// read passes the decrypted snapshot to use.
func (s *Snapshot) read(ctx context.Context, identityFile string, patience time.Duration, log *slog.Logger, use func(io.Reader) error) error {
	identity, err := os.ReadFile(identityFile)
	if err != nil {
		return err
	}
	key, err := snapshot.ParseKey(identity)
	if err != nil {
		return err
	}
	object, err := s.Open(ctx)
	for end := time.Now().Add(patience); errors.Is(err, store.ErrUnreachable) && time.Now().Before(end); object, err = s.Open(ctx) {
		log.Info("waiting for the object store", "because", err)
		if pause.For(ctx, storeRetry) != nil {
			return context.Cause(ctx)
		}
	}
	if err != nil {
		return fmt.Errorf("download the snapshot: %w", err)
	}
	defer object.Close()
	// The download reads no more than the signed size, and the checksum in the metadata covers the one in the snapshot.
	plain, _, err := key.Unpack(object, math.MaxInt64)
	if err != nil {
		return err
	}
	return use(plain)
}

// save writes a database of the given size into the seed directory, if there is room to restore it.
func save(ctx context.Context, path string, from io.Reader, size int64) error {
	dataDir := filepath.Dir(filepath.Dir(path))
	free, err := disk.Free(dataDir)
	if err != nil {
		return err
	}
	if needed := staged.Size(size); free < uint64(needed) {
		return fmt.Errorf("the volume has %d MiB free and needs %d MiB; increase spec.storage.size, or delete old data with a command from the Etcd's status.lineage.oldData", free>>20, needed>>20)
	}
	return alone.write(ctx, path, from)
}
