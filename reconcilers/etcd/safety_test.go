package etcd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"testing"
	"time"

	"go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/internal/snapshot"
)

// safetyCase is a restore with its backup, whose controller the test plays.
type safetyCase struct {
	*life
	d      *database
	op     *v1alpha1.EtcdOperation
	backup *v1alpha1.EtcdBackup
	bucket *bucket
}

// awaitingBase returns an Etcd whose restore waits for a backup that is at work.
func awaitingBase(t *testing.T, prepare ...func(*life)) safetyCase {
	l := settledLife(t, 3)
	c := safetyCase{life: l, d: l.withDatabase(), bucket: l.withBackup()}
	c.op = l.restore(c.bucket.add(1, nil))
	c.op.Spec.Restore.WithoutUndo = false
	c.backup = one[*v1alpha1.EtcdBackup](l.apiStore, "hourly")
	c.backup.Status.Conditions = []metav1.Condition{{Type: v1alpha1.ConditionReconciling, Reason: v1alpha1.ReasonTakingSnapshot}}
	for _, do := range prepare {
		do(l)
	}
	l.passUntil("the request", func() bool { return l.etcd().Status.SnapshotRequest != nil })
	return c
}

func (c safetyCase) report(base, failure string) {
	c.backup.Status.Safety = &v1alpha1.SafetyStatus{Requested: c.etcd().Status.SnapshotRequest.Since, Base: base, Failure: failure}
	c.pass()
}

func (c safetyCase) list(s v1alpha1.Snapshot) {
	s.Name, s.Time = cmp.Or(s.Name, snapshot.SnapshotName(c.clock.Now())), metav1.NewTime(c.clock.Now())
	c.backup.Status.Snapshots = []v1alpha1.Snapshot{s}
	c.pass()
}

// loseQuorum crashes two of the three members, so that no pod is ready.
func (c safetyCase) loseQuorum() {
	c.diskOf(1).stale, c.diskOf(2).stale = true, true
	c.kubernetes()
}

func (c safetyCase) listParts(revision int64) {
	c.list(v1alpha1.Snapshot{UndoOf: c.op.Name, Revision: revision, InParts: true})
}

func (c safetyCase) want(frozen bool, phase v1alpha1.OperationPhase, message string) {
	c.t.Helper()
	if c.wantPhase(c.op, phase, message); c.d.frozen != frozen {
		c.fatal(fmt.Sprintf("frozen is %t", c.d.frozen))
	}
}

// awaitingSafetySnapshot returns an Etcd that has stopped its writes for a whole snapshot.
func awaitingSafetySnapshot(t *testing.T) (*life, *database, *v1alpha1.EtcdOperation, *v1alpha1.EtcdBackup) {
	c := awaitingBase(t)
	c.report("", "Users have changed.")
	c.want(true, v1alpha1.PhasePending, "etcd rejects writes until the restore ends")
	return c.life, c.d, c.op, c.backup
}

func TestWritesStopOnlyForTheSecondPart(t *testing.T) {
	c := awaitingBase(t)
	c.passFor(time.Hour)
	c.want(false, v1alpha1.PhasePending, "etcd still accepts writes")
	c.report("base", "")
	c.want(true, v1alpha1.PhasePending, "Saving the last changes")
	c.listParts(currentRevision - 1)
	c.want(true, v1alpha1.PhasePending, "Saving the last changes")
	c.listParts(currentRevision)
	c.want(true, v1alpha1.PhaseRunning, "")
}

func TestPartsStartAgainAfterWritesWerePossible(t *testing.T) {
	c := awaitingBase(t)
	c.report("base", "")
	c.d.frozen = false // Somebody has disarmed the alarm.
	c.listParts(currentRevision)
	c.passFor(time.Minute)
	c.want(false, v1alpha1.PhasePending, "etcd still accepts writes")
	c.report(snapshot.SnapshotName(c.clock.Now()), "")
	c.want(true, v1alpha1.PhasePending, "Saving the last changes")
	c.listParts(currentRevision)
	c.want(true, v1alpha1.PhaseRunning, "")
}

func TestSecondPartIsRequestedAfterADeathAtTheWriteStop(t *testing.T) {
	c := awaitingBase(t)
	c.d.frozen = true
	if c.report("base", ""); c.etcd().Status.SnapshotRequest.LastRevision != currentRevision {
		c.fatal("the second part was not requested")
	}
}

func TestFailedBaseStopsNoWrite(t *testing.T) {
	c := awaitingBase(t)
	c.want(false, v1alpha1.PhasePending, "etcd still accepts writes")
	c.backup.Status.Conditions = []metav1.Condition{{Type: v1alpha1.ConditionReady, Status: metav1.ConditionFalse}}
	c.d.freezeErr = errors.New("it must not be called")
	c.pass()
	c.want(false, v1alpha1.PhasePaused, "the safety snapshot of the current data failed")
}

func TestSafetySnapshotFallsBackToAWholeOne(t *testing.T) {
	for name, row := range map[string]struct {
		cause func(safetyCase)
		event string
	}{
		"a failure of the second part": {event: "There is a gap.", cause: func(c safetyCase) {
			c.report("base", "")
			c.report("base", "There is a gap.")
		}},
		"no answer": {event: "has not saved the last changes within 1m30s", cause: func(c safetyCase) {
			c.report("base", "")
			c.passFor(2 * time.Minute)
		}},
		"a request of an older manager": {cause: func(c safetyCase) {
			c.d.frozen = true
			c.etcd().Status.SnapshotRequest = &v1alpha1.SnapshotRequest{Before: "restore " + string(c.op.UID) + " without writes", Since: metav1.NewTime(c.clock.Now()), UndoOf: c.op.Name}
			c.pass()
		}},
	} {
		t.Run(name, func(t *testing.T) {
			c := awaitingBase(t)
			row.cause(c)
			c.listParts(currentRevision)
			c.want(true, v1alpha1.PhasePending, "Taking a safety snapshot of the current data before the restore. etcd rejects writes")
			if row.event != "" && c.events(row.event) != 1 {
				c.fatal("want one event with: " + row.event)
			}
			c.list(v1alpha1.Snapshot{UndoOf: c.op.Name})
			c.want(true, v1alpha1.PhaseRunning, "")
		})
	}
}

func TestBaseIsNoSafetySnapshotAfterTheQuorumIsLost(t *testing.T) {
	c := awaitingBase(t)
	c.loseQuorum()
	c.report("base", "")
	c.list(v1alpha1.Snapshot{})
	if c.want(false, v1alpha1.PhasePending, "Taking a safety snapshot"); c.etcd().Status.SnapshotRequest.InParts {
		c.fatal("no member can record its changes")
	}
	c.list(v1alpha1.Snapshot{UndoOf: c.op.Name, WithoutQuorum: true})
	c.want(false, v1alpha1.PhaseRunning, "")
}

func TestMissingMemberListIsNoWriteStop(t *testing.T) {
	for name, err := range map[string]error{"etcd denies access": rpctypes.ErrAuthFailed, "only the backup finds a quorum": context.DeadlineExceeded} {
		t.Run(name, func(t *testing.T) {
			c := awaitingBase(t)
			c.failDials(err)
			c.pass()
			c.list(v1alpha1.Snapshot{UndoOf: c.op.Name})
			c.want(false, v1alpha1.PhasePending, "Waiting for a member list")
			c.reconcileRestore(11 * time.Minute)
			c.list(v1alpha1.Snapshot{UndoOf: c.op.Name})
			c.want(false, v1alpha1.PhasePaused, "--without-undo")
		})
	}
}

func TestSafetySnapshotIsRepeatedAfterWritesWerePossible(t *testing.T) {
	l, d, op, backup := awaitingSafetySnapshot(t)
	answer := func() {
		backup.Status.Snapshots = []v1alpha1.Snapshot{{Time: metav1.NewTime(l.clock.Now()), UndoOf: op.Name}}
		l.pass()
	}
	d.frozen = false // Somebody has disarmed the alarm.
	answer()
	l.passFor(time.Minute)
	l.wantPhase(op, v1alpha1.PhasePending, "Taking a safety snapshot")
	safetyCase{life: l, backup: backup}.report("", "Users have changed again.")
	if answer(); op.Status.Phase != v1alpha1.PhaseRunning || !d.frozen {
		l.fatal("the members do not stop while etcd rejects writes")
	}
}

// Without a quorum, etcd cannot tell that it has accepted writes since the safety snapshot.
func TestSafetySnapshotIsVoidOnceWritesHaveResumed(t *testing.T) {
	if testing.Short() {
		t.Skip("slow")
	}
	for name, failure := range map[string]string{"in parts": "", "whole": "Users have changed."} {
		t.Run(name, func(t *testing.T) {
			c := awaitingBase(t)
			c.report("base", failure)
			c.bucket.down.Store(true)
			c.list(v1alpha1.Snapshot{UndoOf: c.op.Name, Revision: currentRevision, InParts: failure == ""})
			c.want(false, v1alpha1.PhasePending, "Waiting for the object store")
			c.bucket.down.Store(false)
			c.loseQuorum()
			c.pass()
			c.want(false, v1alpha1.PhasePending, "Taking a safety snapshot")
		})
	}
}

// etcd 3.5 accepts deletions if it raises NOSPACE during the write stop.
func TestSafetySnapshotIsRepeatedAfterDeletionsInAFullDatabase(t *testing.T) {
	for name, row := range map[string]struct {
		failure   string
		deletions int64
	}{
		"in parts":               {deletions: 1},
		"whole":                  {failure: "Users have changed.", deletions: 1},
		"in parts, no deletions": {},
		"whole, no deletions":    {failure: "Users have changed."},
	} {
		t.Run(name, func(t *testing.T) {
			c := awaitingBase(t)
			c.report("base", row.failure)
			c.d.alarms[c.seat(0).ID], c.d.viewRevision = etcdserverpb.AlarmType_NOSPACE, currentRevision+row.deletions
			c.list(v1alpha1.Snapshot{UndoOf: c.op.Name, Revision: currentRevision, InParts: row.failure == ""})
			if row.deletions == 0 {
				c.want(true, v1alpha1.PhaseRunning, "")
			} else if c.want(false, v1alpha1.PhasePending, "The safety snapshot starts again"); c.etcd().Status.SnapshotRequest != nil {
				c.fatal("the request was not withdrawn")
			}
		})
	}
}

// refusedStatus fails the writes of an Etcd's status.
type refusedStatus struct {
	client.Client
	err error
}

type refusingWriter struct {
	client.SubResourceWriter
	err error
}

func (c refusedStatus) Status() client.SubResourceWriter {
	return refusingWriter{c.Client.Status(), c.err}
}

func (w refusingWriter) Patch(ctx context.Context, o client.Object, p client.Patch, opts ...client.SubResourcePatchOption) error {
	if _, isEtcd := o.(*v1alpha1.Etcd); isEtcd {
		return w.err
	}
	return w.SubResourceWriter.Patch(ctx, o, p, opts...)
}

func TestSafetySnapshotIsVoidEvenIfTheStatusCannotSaySo(t *testing.T) {
	for name, failure := range map[string]string{"in parts": "", "whole": "Users have changed."} {
		t.Run(name, func(t *testing.T) {
			c := awaitingBase(t)
			c.report("base", failure)
			writer, reader := c.r.Client, c.r.Live
			c.r.Client, c.r.Live = refusedStatus{writer, errors.New("a webhook is down")}, unreadableSet{reader}
			c.passFor(2 * time.Minute)
			c.want(false, v1alpha1.PhasePending, "")
			c.r.Client, c.r.Live = writer, reader
			c.restartManager()
			c.loseQuorum()
			c.list(v1alpha1.Snapshot{UndoOf: c.op.Name, Revision: currentRevision, InParts: failure == ""})
			c.want(false, v1alpha1.PhasePending, "Taking a safety snapshot")
		})
	}
}

func TestSnapshotWithoutQuorumIsRequestedOnceAMinute(t *testing.T) {
	c := awaitingBase(t)
	c.loseQuorum()
	c.pass()
	c.list(v1alpha1.Snapshot{UndoOf: c.op.Name})
	c.pass()
	c.want(false, v1alpha1.PhasePending, "Waiting for a member list")
	c.reconcileRestore(time.Minute)
	c.list(v1alpha1.Snapshot{UndoOf: c.op.Name, WithoutQuorum: true})
	c.want(false, v1alpha1.PhaseRunning, "")
}
