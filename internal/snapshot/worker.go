package snapshot

import (
	"bufio"
	"context"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"iter"
	"os"
	"path/filepath"
	"time"

	"github.com/quorate/quorate/internal/base/progress"
)

// Worker has snapshots in plain opened by a child process, one for each piece of work.
// The child checks the sum at the end before it reports anything of the database; it has limits, and
// ends with its context and with this process.
//
// Its errors: ErrTruncated and ErrChecksum; ErrDamaged with the child's last words
// if it died of what is in the file; ErrWorker if nothing can be said of the file; the
// context's own.
type Worker struct {
	// Command starts the child; it is this executable with the argument Role if it is
	// empty.
	Command []string
	Limits  Limits
	// SortDir is the directory in which the child sorts keys, unencrypted. It defaults to that of the snapshot.
	SortDir string
}

// Inspect reads what is in a snapshot.
func (w *Worker) Inspect(ctx context.Context, path string) (Inspection, error) {
	var found Inspection
	if err := w.ask(ctx, Job{Do: JobInspect, Path: path}, &found); err != nil {
		return Inspection{}, fmt.Errorf("inspect the snapshot: %w", err)
	}
	return found, nil
}

// InspectVerified is Inspect for a file whose checksum the caller has verified while writing it. The result has no Size and no Sum.
func (w *Worker) InspectVerified(ctx context.Context, path string) (found Inspection, _ error) {
	if err := w.ask(ctx, Job{Do: JobInspect, Path: path, IsVerified: true}, &found); err != nil {
		return Inspection{}, fmt.Errorf("inspect the snapshot: %w", err)
	}
	return found, nil
}

// Reseal makes of the snapshot in one that begins at a revision that is higher by bump,
// with all before it marked as compacted: whoever watches from before is told so, and
// lists again. It needs as much room again beside out, which is there only once it
// is whole.
func (w *Worker) Reseal(ctx context.Context, in, out string, bump int64) (Resealed, error) {
	return w.reseal(ctx, Job{Do: JobReseal, Path: in, Out: out, Bump: bump})
}

// ResealInPlace is Reseal for a verified file of known content. It moves the file instead of copying it, and compares the
// result with that content's revision, number of keys and digest. After a failure, the file is useless.
func (w *Worker) ResealInPlace(ctx context.Context, in, out string, content Inspection, bump int64) (Resealed, error) {
	known := Inspection{Revision: content.Revision, Keys: content.Keys, Digest: content.Digest}
	return w.reseal(ctx, Job{Do: JobReseal, Path: in, Out: out, Bump: bump, IsVerified: true, Content: &known})
}

func (w *Worker) reseal(ctx context.Context, job Job) (made Resealed, err error) {
	job.Out, err = filepath.Abs(job.Out)
	if err != nil {
		return Resealed{}, fmt.Errorf("reseal the snapshot: %w", err)
	}
	job.Scratch = job.Out + ".scratch"
	if err := fresh(job.Scratch); err != nil {
		return Resealed{}, fmt.Errorf("reseal the snapshot: %w: %w", ErrWorker, err)
	}
	defer func() {
		if gone := os.RemoveAll(job.Scratch); gone != nil && err == nil {
			err = fmt.Errorf("reseal the snapshot: remove the scratch directory: %w", gone)
		}
	}()
	if err := w.ask(ctx, job, &made); err != nil {
		return Resealed{}, fmt.Errorf("reseal the snapshot: %w", err)
	}
	return made, nil
}

// fresh is an empty folder, whatever an earlier process left there.
func fresh(dir string) error {
	if err := os.RemoveAll(dir); err != nil {
		return fmt.Errorf("remove the previous scratch directory: %w", err)
	}
	if err := os.Mkdir(dir, 0o700); err != nil {
		return fmt.Errorf("create the scratch directory: %w", err)
	}
	return nil
}

// Keys are those that are alive at the last revision and begin with prefix, sorted. An
// error is the last that it gives.
func (w *Worker) Keys(ctx context.Context, path, prefix string) iter.Seq2[string, error] {
	return func(yield func(string, error) bool) {
		stopped := false
		err := w.run(ctx, Job{Do: JobKeys, Path: path, Prefix: prefix}, func(kind FrameKind, data []byte) bool {
			stopped = kind == FrameKey && !yield(string(data), nil)
			return !stopped
		})
		if err != nil && !stopped {
			yield("", fmt.Errorf("list the keys of the snapshot: %w", err))
		}
	}
}

// Usage is what the keys under one prefix take, with their values.
type Usage struct {
	Prefix string `json:"prefix"`
	Keys   int64  `json:"keys"`
	Bytes  int64  `json:"bytes"`
}

// Largest returns the three prefixes that take the most, the largest first.
func (w *Worker) Largest(ctx context.Context, path string) (largest []Usage, _ error) {
	if err := w.ask(ctx, Job{Do: JobUsage, Path: path}, &largest); err != nil {
		return nil, fmt.Errorf("summarize the keys of the snapshot: %w", err)
	}
	return largest, nil
}

// ask has one piece of work done whose result is into.
func (w *Worker) ask(ctx context.Context, job Job, into any) error {
	return w.askWithLeases(ctx, job, into, func(_, _ int64) {})
}

// askWithLeases is ask for a job that also reports leases.
func (w *Worker) askWithLeases(ctx context.Context, job Job, into any, use func(id, ttl int64)) error {
	var result []byte
	err := w.run(ctx, job, func(kind FrameKind, data []byte) bool {
		if kind == FrameDone {
			result = data
		}
		if kind == FrameLease && len(data) == 16 {
			use(int64(binary.BigEndian.Uint64(data)), int64(binary.BigEndian.Uint64(data[8:])))
		}
		return true
	})
	if err != nil {
		return err
	}
	if err := json.Unmarshal(result, into); err != nil {
		return fmt.Errorf("%w: read the worker's response: %w", ErrWorker, err)
	}
	return nil
}

// run has a child do a job, and hands over its frames until take wants no more.
func (w *Worker) run(ctx context.Context, job Job, take func(FrameKind, []byte) bool) error {
	release, err := shareOf(ctx).awaitChild(ctx)
	if err != nil {
		return err
	}
	defer release()
	job.Limits, job.SortDir = w.Limits.orDefaults(), w.SortDir
	var size int64
	if info, err := os.Stat(job.Path); err == nil { // The child reports a missing file.
		size = info.Size()
	}
	step, passes := "checking the snapshot", int64(2) // One pass for the checksum, and one for the keys.
	if job.Do == JobReseal || job.Do == JobDataDir {
		// etcd's restore reports no progress, and keeps a record of each page in memory.
		step, passes = "raising the snapshot's revision", 4
		job.Limits.Time, job.Limits.Memory = job.Limits.Time*time.Duration(1+size>>30), job.Limits.Memory+size/64
	}
	if job.Do == JobRebuild || job.Do == JobShrink {
		if info, err := os.Stat(job.Entries); err == nil {
			job.Limits.Growth = 2 * ReplayGrowth * info.Size()
		}
		// bolt finds the free pages by keeping a record of each page in memory, and reports no progress meanwhile.
		step, size = "building the snapshot", size+job.Limits.Growth/ReplayGrowth/2
		job.Limits.Time, job.Limits.Memory = job.Limits.Time*time.Duration(1+size>>30), job.Limits.Memory+size/64
	}
	if job.Do == JobReplay {
		// etcd's index of the keys and the log's entries are in memory. Building the index reports no progress.
		step, job.Limits.Growth = "replaying the Raft log", 2*ReplayGrowth*job.LogSize
		job.Limits.Time, job.Limits.Memory = job.Limits.Time*time.Duration(1+size>>30), 2*job.Limits.Memory+2*size+4*job.LogSize
	}
	if job.IsVerified {
		passes = 1
	}
	limited, cancel := progress.WithTimeout(ctx, job.Limits.Time)
	defer cancel()
	c, err := start(limited, w.Command, job)
	if err != nil {
		return fmt.Errorf("%w: start the worker process: %w", ErrWorker, err)
	}
	meter, received := progress.Start(limited, step, size), progress.Start(limited, "reading the keys", 0)
	err = read(c, func(kind FrameKind, data []byte) bool {
		if kind == FramePiece || kind == FrameRecord {
			received.Add(int64(len(data)))
		}
		if kind != FrameProgress {
			return take(kind, data)
		}
		meter.Add(ProgressUnit / passes)
		return true
	})
	died := errors.Is(err, errEnded)
	c.end(!died)
	switch {
	case !died:
		return err
	case ctx.Err() != nil:
		return ctx.Err()
	case errors.Is(context.Cause(limited), progress.ErrStalled):
		return fmt.Errorf("%w: the worker process made no progress for %v", ErrWorker, job.Limits.Time)
	}
	return c.death()
}

// read reads until the answer's end: nil, what the child failed with, or errEnded.
func read(c *child, take func(FrameKind, []byte) bool) error {
	r := bufio.NewReader(c.stdout)
	for {
		kind, data, err := readFrame(r)
		if err != nil {
			return err
		}
		switch kind {
		case FrameFailed:
			var f Failure
			if err := json.Unmarshal(data, &f); err != nil {
				return errGarbled
			}
			return f.Err()
		case FrameOpened:
			c.opened = true
		case FrameDone:
			take(kind, data)
			return nil
		case FrameKey, FrameProgress, FrameRevisions, FramePiece, FrameRecord, FrameLease:
			if !take(kind, data) {
				return nil
			}
		default:
			return errGarbled
		}
	}
}

// Role is the argument that makes a program a worker's child.
const Role = "snapshot-worker"

// What a child can be asked for.
const (
	JobInspect   = "inspect"
	JobReseal    = "reseal"
	JobKeys      = "keys"
	JobUsage     = "usage"
	JobEventSums = "eventSums"
	JobRecords   = "records"
	JobRebuild   = "rebuild"
	JobShrink    = "shrink"
	JobLeases    = "leases"
	JobDataDir   = "datadir"
	JobReplay    = "replay"
)

// Job is what the parent writes to the child: one line of JSON. After it the child's
// standard input stays open until the parent ends, which ends the child.
type Job struct {
	Do   string `json:"do"`
	Path string `json:"path"`
	// Scratch is a folder that the child may fill, and the parent erases; Out is the
	// file that it makes; Bump is what is added to the revision.
	Scratch string `json:"scratch,omitempty"`
	Out     string `json:"out,omitempty"`
	Bump    int64  `json:"bump,omitempty"`
	Prefix  string `json:"prefix,omitempty"`
	Limits  Limits `json:"limits"`
	SortDir string `json:"sortDir,omitempty"`
	// Match is the Query's prefix, or its key if Exact is set. A string in JSON could not be binary.
	Query Query  `json:"query,omitzero"`
	Match []byte `json:"match,omitempty"`
	Exact bool   `json:"exact,omitempty"`
	// Entries and Revision are the arguments of Rebuild.
	Entries  string `json:"entries,omitempty"`
	Revision int64  `json:"revision,omitempty"`
	// Revisions is the argument of EventSums.
	Revisions []int64 `json:"revisions,omitempty"`
	// LogSize is the argument of Replay.
	LogSize int64 `json:"logSize,omitempty"`
	// IsVerified spares the pass for the checksum. Content is the argument of ResealInPlace.
	IsVerified bool        `json:"isVerified,omitempty"`
	Content    *Inspection `json:"content,omitempty"`
	// Member and Cluster are the arguments of BuildDataDir.
	Member  string         `json:"member,omitempty"`
	Cluster InitialCluster `json:"cluster,omitempty"`
}

// Limits bound a child.
type Limits struct {
	// Memory is the most that it may ask the system for, in bytes; what it uses is far
	// less. 0 is DefaultMemory.
	Memory int64 `json:"memory"`
	// Time is how long it may make no progress; 0 is DefaultTime.
	Time time.Duration `json:"time"`
	// Growth is what the job may add to the snapshot, in bytes. The Worker sets it.
	Growth int64 `json:"growth,omitempty"`
}

// The default limits of a child process.
const (
	DefaultMemory = 256 << 20
	DefaultTime   = 15 * time.Minute
)

func (l Limits) orDefaults() Limits {
	if l.Memory == 0 {
		l.Memory = DefaultMemory
	}
	if l.Time == 0 {
		l.Time = DefaultTime
	}
	return l
}

// RevisionBump is how far a restored cluster's revision starts above the highest revision that the
// old cluster reached, so that no watcher has seen any of the new revisions.
const RevisionBump = 1_000_000_000

// IsRestoredSince reports whether a restore lies between two revisions of a cluster. The bump may count from a
// revision before the earlier one.
func IsRestoredSince(earlier, later int64) bool { return later-earlier > RevisionBump/2 }

// IsAcrossRestore is IsRestoredSince for revisions in any order. A Talos cluster can keep its ID through a restore.
func IsAcrossRestore(a, b int64) bool { return IsRestoredSince(min(a, b), max(a, b)) }
