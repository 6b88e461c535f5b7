// Package running wipes, recovers and completes etcd from a marker, without Kubernetes. A [Job]
// observes the nodes, has package restoring decide, saves the decision, and acts. [Jobs] runs one
// for each cluster in a folder of its own, from which a process that was killed goes on.
//
// # Where the state is
//
// The marker is in the store, written by compare-and-swap, and in the folder, which is
// written first, so that the folder is never older. What an act depends on is saved
// before the act, in at least one of the two: a store that is away delays nothing while
// the folder can be written, and a folder that cannot be written is done without while
// the store answers. A process that has neither waits.
//
// A process that goes on from a marker in the store that is too old, as its predecessor
// could write its folder alone, harms nothing: boot IDs and etcd itself tell what has
// happened. Such a process may wipe a node once more than needed, and never one of the
// recovered etcd.
//
// # Whose the restore is
//
// The owner in the marker may act until it expires, and stops a margin earlier by its
// own clock, so that clocks may differ by the margin. It renews after a third. Before
// each act that destroys, the owner is read again; a store that does not answer is
// passed over until the margin is reached. Who takes it over, after its end or because
// a person ordered it, raises the fence; the process of before finds that out before its
// next act, and a write of its own fails. A store that ignores conditions has no such
// write: there, reading before each act is all there is.
//
// The identity is the folder's, so that a container that is started again is the same
// owner. A process that wipes the node it runs on gives its hold up first: the next one
// need not wait.
//
// While all are being wiped, the node that is spared is the one that the process runs
// on now; later, nothing depends on where it runs.
//
// # How it ends
//
// Done, when etcd is recovered, every control plane is a voter, kubelets were restarted
// (or AgentWarning says which was not) and alarms were read. Paused, by a limit, by an
// answer to an upload or a bootstrap that another try does not change (one without a
// code of its own counts when it comes three times in a row), by a snapshot that is not
// the pinned one, or by a panic; a Failure in the marker ends every later run at once,
// until a person orders it on, from where it ended and with new limits. Lost, when it is
// another process's or the marker is gone.
//
// A wipe, a leave or a look that fails is repeated within the limits, whatever the error:
// half of the nodes may be wiped already, and a person may mend the cause meanwhile.
package running

import (
	"cmp"
	"context"
	"errors"
	"io"
	"time"

	"github.com/go-logr/logr"
	"k8s.io/utils/clock"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/guard/restoring"
	"github.com/quorate/quorate/internal/restore"
	"github.com/quorate/quorate/internal/snapshot"
)

// Limits are how long things may take; 0 is the default.
type Limits struct {
	restoring.Limits
	// Hold is how long an owner is one without renewing it (15m), Margin how long
	// before its end it stops acting: clocks may differ by as much (a fifth of it).
	Hold, Margin time.Duration
	// Poll is the time between two looks once etcd is recovered (3s); until then, while no
	// API answers, it is a sixth of that. Note is the time between two notes that are saved
	// in the store (5s).
	Poll, Note time.Duration
}

// Job wipes, recovers and completes etcd, from a marker. It needs no Kubernetes.
type Job struct {
	Nodes restore.Nodes
	Etcd  restore.Etcd
	// Store is nil if there is none to be had, and then the folder alone is trusted.
	Store restore.Store
	// Key signs the marker in the store.
	Key *snapshot.Key
	// Epoch is that of the restore that the job is for. It takes no other one over.
	Epoch int64
	// Desk is the folder; nil without one.
	Desk Desk
	// Decrypt opens the pinned ciphertext.
	Decrypt func(io.Reader) (io.Reader, error)
	Clock   clock.PassiveClock
	// Identity is that of the process if the folder has none to give.
	Identity string
	// Process tells people where this process runs.
	Process string
	// Here is the machine that this process runs on, if it is a control plane of the
	// cluster; empty if not.
	Here string
	// Ordered: a person has this process take the restore over at once, whoever owns
	// it, and a failure be forgotten.
	Ordered bool
	// Without are machines to leave out from here on, if it is Ordered.
	Without []string
	Log     logr.Logger
	Limits  Limits
	// Report is told each change of what is done or waited for. It must not block.
	Report func(Progress)
}

// Progress is what is done or waited for.
type Progress struct {
	At   time.Time
	Step v1alpha1.RestoreStep
	Note string
	// ExtraWipes are the wipes beyond the first of each node, so far.
	ExtraWipes int
}

// Outcome is how a job ended.
type Outcome string

const (
	// Done: etcd is recovered and complete.
	Done Outcome = "Done"
	// Paused: a final failure; a person has to act.
	Paused Outcome = "Paused"
	// Lost: another process owns the restore, or it is over.
	Lost Outcome = "Lost"
)

// Result is how a job ended, with the marker as it was last known.
type Result struct {
	Outcome Outcome
	Marker  restore.Marker
	// Why says what happened, with the way out; empty if Done.
	Why string
	// Retry is when another process's ownership ends, if Lost to one.
	Retry time.Time
}

// Run works until the job is done, fails for good, or is another's. The error is the
// context's, or says why the restore could not be begun: ErrNoMarker, or one that
// is [Unusable]. A panic is a final failure.
func (j *Job) Run(ctx context.Context) (Result, error) {
	job := *j
	if job.Clock == nil {
		job.Clock = clock.RealClock{}
	}
	job.Limits = j.Limits.filled()
	r := &run{Job: &job, pause: job.Limits.Poll, refusals: map[restoring.Kind]int{}}
	r.hold = hold{job: &job}
	result, err := r.guarded(ctx)
	if errors.Is(context.Cause(ctx), ErrEnding) && r.begun {
		r.release(ctx)
	}
	return result, err
}

func (j *Job) markers() restore.Markers { return restore.Markers{Store: j.Store, Key: j.Key} }

// Desk is the job's folder, which outlives the container and not the pod.
type Desk interface {
	// Identity is whose folder it is: made up at its first use, the same ever after.
	Identity() (string, error)
	// Marker is the marker as it was last saved here; ErrNoMarker before that.
	Marker() (*restore.Marker, error)
	// SaveMarker returns once it is on disk.
	SaveMarker(m *restore.Marker) error
	// Write adds to the journal and returns once it is on disk.
	Write(e restore.Entry) error
	// Snapshot opens the resealed snapshot; fs.ErrNotExist if it is not here.
	Snapshot() (io.ReadCloser, error)
	// Stage keeps a resealed snapshot, in place of one that was here, once it was read
	// whole.
	Stage(r io.Reader) error
}

func (l Limits) filled() Limits {
	l.Limits = l.Limits.Filled()
	l.Hold = cmp.Or(l.Hold, restore.DefaultHold)
	l.Margin = cmp.Or(l.Margin, l.Hold/5)
	l.Poll, l.Note = cmp.Or(l.Poll, 3*time.Second), cmp.Or(l.Note, 5*time.Second)
	return l
}

const (
	// callStore bounds a call of the store for the marker, whose client has bounds of its
	// own as well.
	callStore = 10 * time.Second
	// awayStore is how long a store that did not answer is not asked again by what can
	// do without it.
	awayStore = 15 * time.Second
	// yieldFor is how long a hold lasts that is given up.
	yieldFor = time.Minute
	// leaveSlack is how much longer than a leave the hold lasts.
	leaveSlack = time.Minute
	// lookLimit bounds one look at all nodes.
	lookLimit = time.Minute
	// hurry is how much more often nodes are looked at while no API answers.
	hurry = 6
	// maxPause is the longest pause after acts that failed.
	maxPause = 30 * time.Second
	// tellLimit is how long the end of the job waits for a store that is away.
	tellLimit = 10 * time.Minute
)
