// Package staged describes the data that a restore builds on a member's volume while the member still runs: where
// it is, how much room it takes, and what its pod reports. Package seed builds it, and the agent moves it in.
// It also has the lock of a seed, which is the data that is built after the members have stopped.
package staged

import (
	"encoding/json"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"

	"github.com/quorate/quorate/internal/base/disk"
	"github.com/quorate/quorate/internal/base/progress"
)

// Names in the data directory.
const (
	// Dir is a data directory of the new cluster. It belongs to whoever holds the lock.
	Dir = "staged"
	// SeedDir is the same for a seed, and has its own lock.
	SeedDir = "seed"
	// The lock files are never removed, so that all processes lock the same files.
	lockFile     = "staged.lock"
	seedLockFile = "seed.lock"
)

// Sizes in bytes.
const (
	// spareRoom is for the two segments that etcd allocates for a new log, and the first growth of the database.
	spareRoom = 160 << 20
	// logRoom is for four more segments of the running member's log.
	logRoom = 256 << 20
)

// Size returns the space that a new data directory takes, for a database of this size.
func Size(database int64) int64 { return database + spareRoom }

// Reserve returns the space that stays free for a running member with this quota. It is enough for the database
// to grow to the quota and to be copied once at its present size, as a defragmentation or a snapshot from the leader
// does. The reserve does not shrink as the member grows, so the staged data is given up before the member needs more.
func Reserve(quota int64) int64 { return quota + logRoom }

// State is the state of the staged data on one volume.
type State string

// In the last three states, the pod has deleted its data and exits.
const (
	// Building means that the data is not complete yet.
	Building State = "Building"
	// Complete means that the data is on disk. If the member had stopped before the report was requested, the pod
	// keeps the data for as long as the member stays stopped.
	Complete State = "Complete"
	// NoRoom means that the running member may need the space.
	NoRoom State = "NoRoom"
	// BadData means that the snapshot cannot be restored, whether or not the members stop first: it is damaged, the
	// identity does not decrypt it, the store refuses the download, or its users would lock Quorate out.
	BadData State = "BadData"
	// Failed is any other failure, such as an unreachable store or an I/O error.
	Failed State = "Failed"
)

// Report is what a staging pod serves. The last one is also the pod's termination message.
type Report struct {
	// Name and Token are those of the job, since another pod may have the address by now.
	Name  string `json:"name"`
	Token string `json:"token"`
	State State  `json:"state"`
	// Progress is set while the state is Building, and Message after a failure.
	Progress progress.Report `json:"progress,omitzero"`
	Message  string          `json:"message,omitempty"`
	// ClusterID, Revision and OpenUsers are those of seed.Result, once the state is Complete.
	ClusterID uint64 `json:"clusterID,omitempty"`
	Revision  int64  `json:"revision,omitempty"`
	OpenUsers string `json:"openUsers,omitempty"`
}

// ParseExit reads the termination message of a staging pod. A pod that has exited no longer protects
// its data, so the result is always a failure.
func ParseExit(message string) Report {
	var report Report
	if json.Unmarshal([]byte(message), &report) != nil || report.State != NoRoom && report.State != BadData && report.State != Failed {
		return Report{State: Failed, Message: message}
	}
	return report
}

// ErrLocked means that another process holds the lock.
var ErrLocked = errors.New("another process is using the new cluster's data")

// Lock claims Dir until unlock is called or the process ends.
func Lock(dataDir string) (unlock func(), _ error) {
	return lock(filepath.Join(dataDir, lockFile))
}

// LockSeed claims SeedDir until unlock is called or the process ends. It succeeds on a file system without
// locks, where a seed is the only way to restore.
func LockSeed(dataDir string) (unlock func(), _ error) {
	unlock, err := lock(filepath.Join(dataDir, seedLockFile))
	if errors.Is(err, errors.ErrUnsupported) || errors.Is(err, syscall.ENOLCK) {
		return func() {}, nil
	}
	return unlock, err
}

// MayHaveSeed reports whether a volume has a seed, or a pod may be about to build one.
func MayHaveSeed(dataDir string) bool {
	_, dirErr := os.Lstat(filepath.Join(dataDir, SeedDir))
	_, lockErr := os.Lstat(filepath.Join(dataDir, seedLockFile))
	return dirErr == nil || lockErr == nil
}

func lock(path string) (unlock func(), _ error) {
	file, err := os.OpenFile(path, os.O_RDWR|os.O_CREATE, 0o600)
	if err != nil {
		return nil, err
	}
	unlock = func() { _ = file.Close() } // Nothing was written to it.
	locked, err := disk.TryLock(file)
	if locked {
		return unlock, nil
	}
	unlock()
	if err == nil {
		err = ErrLocked
	}
	return nil, err
}

// Remove deletes Dir. The caller holds the lock, or knows that the restore will not use the data.
func Remove(dataDir string) error { return remove(filepath.Join(dataDir, Dir)) }

// RemoveSeed deletes SeedDir. The caller holds its lock.
func RemoveSeed(dataDir string) error { return remove(filepath.Join(dataDir, SeedDir)) }

func remove(dir string) error {
	// After the renaming, an agent can neither take a half-deleted directory nor lose files that it has just moved in.
	discarded := filepath.Join(dir, "discarded")
	if err := os.RemoveAll(discarded); err != nil {
		return err
	}
	if err := disk.Replace(filepath.Join(dir, "member"), discarded); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return os.RemoveAll(dir)
}
