package rejoin

import (
	"errors"
	"fmt"
)

// Action is what is to be done.
type Action string

// The actions.
const (
	// AskTombstone and AskLog: the verdict depends on a witness that was not asked
	// yet. Ask it and judge again.
	AskTombstone Action = "ask the tombstone"
	AskLog       Action = "ask the log"
	// AskApplied: the same of what the database holds.
	AskApplied Action = "ask the database"
	// AskOldEntries: the same of entries that 3.5 wrote.
	AskOldEntries Action = "ask the log for entries of etcd 3.5"
	// Start etcd with the disk as it is.
	Start Action = "start"
	// StartAsFounder starts on an empty disk with the founders' list: a new
	// cluster, or a founder's late part of one.
	StartAsFounder Action = "start as a founder"
	// StartAsListed starts on an empty disk as the entry that the list has for it.
	StartAsListed Action = "start as listed"
	// Join adds the member as a learner and starts it on an empty disk.
	Join Action = "join as a learner"
	// Wait for what Reason names, and judge again.
	Wait Action = "wait"
	// Refuse to start: Err says why.
	Refuse Action = "refuse"
)

// Verdict is the answer of Judge.
type Verdict struct {
	Action Action
	// Err is one of the package's errors if Action is Refuse.
	Err error
	// MayPass is set if a refusal may pass by itself: judge again before it is final.
	MayPass bool
	// By names the witness that decided.
	By By
	// Reason is one line: what was seen, what follows, the remedy.
	Reason string
}

// By is the witness that a verdict rests on.
type By string

// The witnesses.
const (
	ByList          By = "list"
	ByLedger        By = "ledger"
	ByTombstone     By = "tombstone"
	ByLog           By = "log"
	ByDisk          By = "disk"
	ByConfiguration By = "configuration"
)

// Judge decides. It asks for the tombstone and the log only where the verdict
// depends on them, or where they are cheap and name the reason.
func Judge(f Facts) Verdict {
	v := f.belongs()
	if v.Action == Start && f.Disk.State == HasWAL && NeedsNewEntries(f.Release) {
		return f.replays(v)
	}
	return v
}

// replays judges a member that may start by what its etcd would read again. A log that cannot
// be read is for etcd to judge.
func (f Facts) replays(start Verdict) Verdict {
	switch f.OldEntries.Answer {
	case NotAsked:
		return do(AskOldEntries, ByLog, "etcd %s will start", f.Release)
	case Yes:
		return refuse(ErrOldEntries, ByLog, "etcd %s would crash on them (%s); nothing is damaged: start the 3.6 version that ran before, and let it write a snapshot of its log first, which takes more writes than its --snapshot-count (10000 by default)", f.Release, f.OldEntries.Why)
	}
	return start
}

// belongs judges whose disk it is and whether its member may start.
func (f Facts) belongs() Verdict {
	if f.impostor() {
		f.Live = Live{Why: fmt.Sprintf("another cluster, %s, responds at its address", f.Live.ClusterID)}
	}
	switch {
	case f.Live.Denied && f.Disk.State != HasWAL: // A member with a WAL needs no access, and its disk decides.
		return mayPass(refuse(ErrMembershipCheckFailed, ByList, "etcd's authentication denies this member's agent access (%s): set spec.etcd.auth, or use a client certificate whose common name is an etcd user with the role root", f.Live.Why))
	case f.Disk.State == HasWAL && f.Live.Answered:
		return f.member()
	case f.Disk.State == HasWAL:
		return f.unanswered()
	case f.Disk.State == NoWAL && f.Live.Answered:
		return f.newcomer()
	case f.Disk.State == NoWAL:
		return f.alone()
	case f.Live.Answered:
		return f.damaged()
	}
	return mayPass(refuse(ErrMembershipCheckFailed, ByDisk, "the IDs in the WAL cannot be read (%s) and the cluster does not answer (%s): bring the other members back, and replace this member's volume only while they have a quorum", f.Disk.Why, f.Live.Why))
}

// Wanted is the cluster whose list counts: the disk's own, else the member's; 0 if
// any will do.
func (f Facts) Wanted() ID {
	if f.Disk.State == HasWAL {
		return f.Disk.ClusterID
	}
	return f.Self.cluster()
}

// impostor tells whether another cluster answers than the one that the disk is of
// and that this member belongs to: a lost pod may have formed one of its own.
func (f Facts) impostor() bool {
	return f.Live.Answered && f.Disk.State == HasWAL && f.Disk.ClusterID == f.Self.cluster() && f.Live.ClusterID != f.Self.cluster()
}

// foreign tells whether this is the ID of another cluster than this member's own.
func (f Facts) foreign(cluster ID) bool { return f.Self.cluster() != 0 && f.Self.cluster() != cluster }

func mayPass(v Verdict) Verdict {
	v.MayPass = true
	return v
}

func refuse(err error, by By, format string, args ...any) Verdict {
	return Verdict{Action: Refuse, Err: err, By: by, Reason: fmt.Sprintf("%v: ", err) + fmt.Sprintf(format, args...)}
}

func do(action Action, by By, format string, args ...any) Verdict {
	return Verdict{Action: action, By: by, Reason: fmt.Sprintf(format, args...)}
}

// Why a member is refused. Each is a way of its own out: see Verdict.Reason.
var (
	// ErrMemberPermanentlyRemoved: the disk is that of a member that was removed.
	// It never starts again; a controller deletes it.
	ErrMemberPermanentlyRemoved = errors.New("the member was permanently removed from the cluster")
	// ErrMembershipCheckFailed: whether the member was removed cannot be told, since
	// a witness cannot be read.
	ErrMembershipCheckFailed = errors.New("cannot determine whether the member was removed")
	// ErrOtherCluster: disk and cluster do not belong together.
	ErrOtherCluster = errors.New("the cluster ID does not match")
	// ErrCopiedVolume: the disk's member is in the cluster under another name.
	ErrCopiedVolume = errors.New("the disk is a copy of another member's")
	// ErrDiskLost: the cluster counts on a member whose log is gone. It must be
	// removed and joined afresh, never started empty: it has promised votes.
	ErrDiskLost = errors.New("the member's disk is lost")
	// ErrBeyondReplicas: the configuration has no place for this ordinal.
	ErrBeyondReplicas = errors.New("the ordinal exceeds the number of replicas")
	// ErrOldEntries: the release of etcd that is to start would crash on entries of the log
	// that 3.5 wrote. The one that ran before still starts.
	ErrOldEntries = errors.New("the log has entries written by etcd 3.5")
)
