package seed

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"sync"
	"syscall"
	"time"

	"github.com/quorate/quorate/guard/rejoin"
	"github.com/quorate/quorate/internal/base/disk"
	"github.com/quorate/quorate/internal/base/pause"
	"github.com/quorate/quorate/internal/base/progress"
	"github.com/quorate/quorate/internal/member/staged"
	"github.com/quorate/quorate/internal/snapshot"
	"github.com/quorate/quorate/internal/store"
)

// Stage makes a job build its data beside a running member. The jobs of one cluster differ only in Name and PeerURL,
// and in the link to the snapshot. Their pods must not be restarted, because a job starts by deleting earlier staged data.
type Stage struct {
	// Time takes the place of the clock, so that all members get the same authentication revision.
	Time time.Time `json:"time"`
	// Quota is that of the running member, in bytes.
	Quota int64 `json:"quota"`
}

const (
	// checkEvery is how often the free space is checked.
	checkEvery = 100 * time.Millisecond
	// lockPatience is how long an earlier pod may take to end, or an agent to delete that pod's data.
	lockPatience = time.Minute
	// maxMessage keeps a report within a termination message, in characters.
	maxMessage = 600
)

// errNoRoom marks a volume that is too full.
var errNoRoom = errors.New("not enough free space")

// Stager runs a job that has Stage set.
type Stager struct {
	job     Job
	dataDir string
	free    func(dir string) (uint64, error)

	mutex  sync.Mutex
	report staged.Report
	// lastWrite is when the running member had last written, as of the previous check.
	lastWrite time.Time
}

// NewStager returns a Stager for a member's data directory.
func NewStager(job Job, dataDir string) *Stager {
	return &Stager{job: job, dataDir: dataDir, free: disk.Free, report: staged.Report{Name: job.Name, Token: job.Token, State: staged.Building}}
}

// Run builds the data, and then protects it from the agent and the member from it, until the context ends or the job
// fails. It returns the last report. Complete data outlasts the context, because the restore may have been committed.
func (s *Stager) Run(ctx context.Context, identityFile string, log *slog.Logger) staged.Report {
	unlock, err := s.lock(ctx)
	if err != nil {
		return s.update(func() { s.fail(err) })
	}
	defer unlock()
	s.build(ctx, identityFile, log)
	report := s.Report()
	for report.State == staged.Complete && pause.For(ctx, checkEvery) == nil {
		report = s.Report()
	}
	if report.State != staged.Complete {
		if err := staged.Remove(s.dataDir); err != nil {
			log.Info("cannot delete the staged data", "because", err)
		}
	}
	return report
}

func (s *Stager) lock(ctx context.Context) (unlock func(), err error) {
	if s.job.Snapshot == nil {
		return nil, errors.New("only a snapshot can be staged")
	}
	return awaitLock(ctx, staged.Lock, s.dataDir)
}

func awaitLock(ctx context.Context, lock func(dataDir string) (func(), error), dataDir string) (unlock func(), err error) {
	ctx, cancel := context.WithTimeout(ctx, lockPatience)
	defer cancel()
	for {
		if unlock, err = lock(dataDir); !errors.Is(err, staged.ErrLocked) || pause.For(ctx, checkEvery) != nil {
			return unlock, err
		}
	}
}

// build leaves the state Complete, or one of the failures.
func (s *Stager) build(ctx context.Context, identityFile string, log *slog.Logger) {
	ctx, cancel := context.WithCancelCause(ctx)
	ctx = progress.WithReports(ctx, checkEvery, func(r progress.Report) { s.update(func() { s.report.Progress = r }) })
	var watch sync.WaitGroup
	var result Result
	err := staged.Remove(s.dataDir)
	if err == nil {
		err = s.checkRoomToBuild()
	}
	if err == nil {
		watch.Go(func() {
			for pause.For(ctx, checkEvery) == nil {
				if err := s.checkRoomToBuild(); err != nil {
					cancel(err)
				}
			}
		})
		result, err = s.job.build(ctx, s.dataDir, staged.Dir, identityFile, log)
	}
	err = cmp.Or(context.Cause(ctx), err)
	cancel(nil)
	watch.Wait()
	s.update(func() {
		if err != nil {
			s.fail(err)
			return
		}
		log.Info("the data is staged", "cluster", result.ClusterID, "revision", result.Revision)
		s.report.State, s.report.Progress = staged.Complete, progress.Report{}
		s.report.ClusterID, s.report.Revision, s.report.OpenUsers = uint64(result.ClusterID), result.Revision, result.OpenUsers
	})
}

// checkRoomToBuild counts what is still to be written, so the job gives up before it uses any of the reserve.
func (s *Stager) checkRoomToBuild() error {
	dir := filepath.Join(s.dataDir, staged.Dir)
	before := disk.SizeOf(dir)
	free, err := s.free(s.dataDir)
	written := max(before, disk.SizeOf(dir)) // A file that is being renamed can be missed once.
	return cmp.Or(err, s.checkRoom(free, max(0, staged.Size(s.job.Snapshot.Size)-written)))
}

func (s *Stager) checkRoom(free uint64, toWrite int64) error {
	if reserve := staged.Reserve(s.job.Stage.Quota); free < uint64(reserve+toWrite) {
		return fmt.Errorf("%w: the volume has %d MiB free, the running member may need %d MiB, and the restore needs another %d MiB", errNoRoom, free>>20, reserve>>20, toWrite>>20)
	}
	return nil
}

// Report checks the volume and returns the current state.
func (s *Stager) Report() staged.Report {
	return s.update(func() {
		if s.report.State == staged.Complete {
			if err := s.checkComplete(); err != nil {
				s.fail(err)
			}
		}
	})
}

// checkComplete gives the data up for lack of room only if the member has written since the previous check. A
// stopped member needs no room, so a report from after the stop stays true until a member starts again.
func (s *Stager) checkComplete() error {
	id := rejoin.ID(s.report.ClusterID)
	if rejoin.ReadDisk(filepath.Join(s.dataDir, staged.Dir)).ClusterID != id {
		if rejoin.ReadDisk(s.dataDir).ClusterID == id { // The agent has moved it in.
			return nil
		}
		return errors.New("the staged data is no longer on the volume")
	}
	if _, err := os.Stat(filepath.Join(s.dataDir, staged.Dir, "member", "snap", "db")); err != nil && rejoin.ReadDisk(s.dataDir).ClusterID != id {
		return fmt.Errorf("the staged database is no longer on the volume: %w", err)
	}
	previous := s.lastWrite
	if s.lastWrite = lastWrite(filepath.Join(s.dataDir, "member")); !s.lastWrite.After(previous) {
		s.lastWrite = previous
		return nil
	}
	free, err := s.free(s.dataDir)
	return cmp.Or(err, s.checkRoom(free, 0))
}

// lastWrite returns the latest modification time below a directory, or the zero time if it does not exist.
func lastWrite(dir string) (last time.Time) {
	_ = filepath.Walk(dir, func(_ string, info fs.FileInfo, err error) error { // The function returns no error.
		if err == nil && info.ModTime().After(last) {
			last = info.ModTime()
		}
		return nil
	})
	return last
}

func (s *Stager) update(change func()) staged.Report {
	s.mutex.Lock()
	defer s.mutex.Unlock()
	change()
	return s.report
}

// fail needs the mutex.
func (s *Stager) fail(err error) {
	s.report = staged.Report{Name: s.job.Name, Token: s.job.Token, State: stateOf(err), Message: fmt.Sprintf("%.*s", maxMessage, err)}
}

func stateOf(err error) staged.State {
	if errors.Is(err, errNoRoom) || errors.Is(err, syscall.ENOSPC) || errors.Is(err, syscall.EDQUOT) {
		return staged.NoRoom
	}
	for _, bad := range []error{snapshot.ErrDamaged, snapshot.ErrKey, snapshot.ErrIdentity, store.ErrRefused, errLockedOut, ErrDisablesAuthentication} {
		if errors.Is(err, bad) {
			return staged.BadData
		}
	}
	return staged.Failed
}
