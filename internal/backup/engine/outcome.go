package engine

import (
	"errors"
	"time"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/internal/backup"
	"github.com/quorate/quorate/internal/base/conditions"
)

const (
	// Soonest is the shortest pause between two cycles, and ProblemRetry the usual one after a problem.
	Soonest      = time.Second
	ProblemRetry = 30 * time.Second
	// RelistEvery is the longest pause, because a store cannot be watched.
	RelistEvery = 30 * time.Minute
	// TransitionRetry is the pause between two attempts to take a snapshot of an Etcd that is starting or stopping.
	TransitionRetry = 3 * time.Second
	// pollPausePerSegment limits a backup that waits for something to about one page of segments a minute.
	pollPausePerSegment = 100 * time.Millisecond
)

// Problem is why a backup or its recording does not work. Reason and Text are those of a condition.
type Problem struct {
	Reason, Text string
	// Parts are those that Text joins. They are nil if Text is short and has no command.
	Parts *v1alpha1.Problem
	// Stalls is set if a person has to act.
	Stalls bool
	// IsOverdue is set if a pause that is no failure by itself has lasted too long.
	IsOverdue bool
	// IsWatched is set if the host starts a cycle when the problem ends.
	IsWatched bool
}

func (p Problem) Error() string { return p.Text }

// With returns the problem with parts, and with the text that joins them.
func (p Problem) With(parts v1alpha1.Problem) Problem {
	parts = conditions.WithMessage(parts)
	p.Text, p.Parts = parts.Message, &parts
	return p
}

// Because is With for a cause, the error behind it, and one step, whose sentences may be empty.
func (p Problem) Because(cause string, err error, remedy ...string) Problem {
	detail := conditions.Cut(conditions.OneLine(err), MaxLogged)
	return p.With(v1alpha1.Problem{Cause: cause, Detail: detail, Steps: conditions.Do(conditions.Sentences(remedy...))})
}

// withStep returns the problem with a further step that has no command.
func (p Problem) withStep(text string) Problem {
	parts := p.Described()
	parts.Steps = append(parts.Steps, conditions.Do(text)...)
	return p.With(parts)
}

// Described returns the parts. A problem without parts is its own cause.
func (p Problem) Described() v1alpha1.Problem {
	if p.Parts == nil {
		return v1alpha1.Problem{Cause: p.Text}
	}
	return *p.Parts.DeepCopy()
}

var (
	// InTransition is no failure.
	InTransition = Problem{Reason: v1alpha1.ReasonHibernated, Text: "The Etcd is starting or stopping. Snapshots resume when it is running."}
	// AccessDenied is for an external cluster.
	AccessDenied = Problem{
		Reason: v1alpha1.ReasonCredentialsUnusable, Stalls: true,
		Text: "etcd denies access. The Secret of spec.credentialsRef needs the password or the certificate of a user with the role root.",
	}
)

// errOver ends the steps of a cycle without a failure.
var errOver = errors.New("the cycle is over")

// Outcome is what a cycle has found and done, beyond the status.
type Outcome struct {
	// IsFinal is set in the cycle's last report.
	IsFinal bool
	// Problem is what has ended the cycle early, or nil.
	Problem *Problem
	// Catalog is nil if the store was not read.
	Catalog *backup.Catalog
	// Vanished names the snapshots that somebody else has deleted. Remaining is the newest one that was left, or nil.
	Vanished  []string
	Remaining *backup.Entry
	// EarlierEtcds is that of the status, which an older CRD drops at each write.
	EarlierEtcds []v1alpha1.EarlierEtcd
	// HasV2Keys is that of the Cluster.
	HasV2Keys bool

	// Taken names the snapshot of this cycle. IsRequested is set if Settings.Request has made a snapshot due.
	Taken       string
	IsRequested bool
	// IsPostponed is set if a snapshot only waits for the next second, or for the ID of a new timeline.
	IsPostponed bool
	// NextScheduled is zero if the cycle has ended before it knew. RetryAt is zero unless the last snapshot has failed.
	NextScheduled, RetryAt time.Time

	// DeletionFailure is zero unless the last attempt to prune has failed.
	DeletionFailure Problem
	// MergeFailure is nil if no merge was attempted, and empty if all have succeeded.
	MergeFailure *v1alpha1.Problem

	env   *Environment
	store string
	names backup.Names
	again time.Duration
	// listedSegments is the length of the last listing.
	listedSegments int
}

// ExpectedSnapshot returns NextScheduled, or zero while snapshots fail.
func (o *Outcome) ExpectedSnapshot() time.Time {
	if o.Problem != nil || !o.RetryAt.IsZero() {
		return time.Time{}
	}
	return o.NextScheduled
}

// AgainWithin asks for the next cycle after d at the latest.
func (o *Outcome) AgainWithin(d time.Duration) {
	if d = max(d, Soonest); o.again == 0 || d < o.again {
		o.again = d
	}
}

// Poll asks for another cycle while something may last for days. Each cycle lists all segments, and
// stores charge for that, so the pause grows with their number.
func (o *Outcome) Poll(pause time.Duration) {
	o.AgainWithin(max(pause, time.Duration(o.listedSegments)*pollPausePerSegment))
}

// stop notes a problem, and ends the steps.
func (o *Outcome) stop(p Problem) error {
	o.Problem = &p
	switch {
	case p == InTransition:
		o.AgainWithin(TransitionRetry)
	case p.Reason == v1alpha1.ReasonScheduleUnusable: // It lasts until somebody edits the settings.
		o.Poll(ProblemRetry)
	case !p.IsWatched:
		o.AgainWithin(ProblemRetry)
	}
	return errOver
}

// fail is stop for an error that has a diagnosis. It returns any other error, and nil, unchanged.
func (o *Outcome) fail(err error) error {
	if p, ok := o.diagnose(err); ok {
		return o.stop(p)
	}
	return err
}
