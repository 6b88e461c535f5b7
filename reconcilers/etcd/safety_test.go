package etcd

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"time"

	"go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/quorate/quorate/api/v1alpha1"
	etcdclient "github.com/quorate/quorate/internal/etcd"
	"github.com/quorate/quorate/internal/etcd/login"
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
	s.Time = metav1.NewTime(c.clock.Now())
	c.backup.Status.Snapshots = []v1alpha1.Snapshot{s}
	c.pass()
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
	c.report("another base", "")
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

// olderCRD drops status.snapshotRequest.inParts.
type olderCRD struct{ client.Client }

type olderStatus struct{ client.SubResourceWriter }

func (c olderCRD) Status() client.SubResourceWriter { return olderStatus{c.Client.Status()} }

func (s olderStatus) Patch(ctx context.Context, o client.Object, p client.Patch, opts ...client.SubResourcePatchOption) error {
	if e, ok := o.(*v1alpha1.Etcd); ok && e.Status.SnapshotRequest != nil {
		e.Status.SnapshotRequest.InParts = false
	}
	return s.SubResourceWriter.Patch(ctx, o, p, opts...)
}

func TestSafetySnapshotFallsBackToAWholeOne(t *testing.T) {
	for name, row := range map[string]struct {
		prepare func(*life)
		cause   func(safetyCase)
		event   string
	}{
		"a failure of the second part": {event: "There is a gap.", cause: func(c safetyCase) {
			c.report("base", "")
			c.report("base", "There is a gap.")
		}},
		"no answer": {event: "has not saved the last changes within 1m30s", cause: func(c safetyCase) {
			c.report("base", "")
			c.passFor(2 * time.Minute)
		}},
		"an older EtcdBackup CRD": {event: "does not report status.safety", cause: func(c safetyCase) {
			c.backup.Status.Conditions = nil
			c.list(v1alpha1.Snapshot{})
		}},
		"an older Etcd CRD": {event: "The Etcd CRD is older", prepare: func(l *life) { l.r.Client = olderCRD{l.r.Client} }, cause: func(safetyCase) {}},
		"a request of an older manager": {cause: func(c safetyCase) {
			c.d.frozen = true
			c.etcd().Status.SnapshotRequest = &v1alpha1.SnapshotRequest{Before: "restore " + string(c.op.UID) + " without writes", Since: metav1.NewTime(c.clock.Now()), UndoOf: c.op.Name}
			c.pass()
		}},
	} {
		t.Run(name, func(t *testing.T) {
			if row.prepare == nil {
				row.prepare = func(*life) {}
			}
			c := awaitingBase(t, row.prepare)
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
	c.r.Dial = func(context.Context, etcdclient.Options) (Cluster, error) { return nil, context.DeadlineExceeded }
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

// addForeignTokenKey turns on authentication beside a copy of another Etcd's token key.
func (l *life) addForeignTokenKey() *corev1.Secret {
	key := &corev1.Secret{
		ObjectMeta: metav1.ObjectMeta{Namespace: "plant", Name: l.names.TokenKeySecret()},
		Type:       v1alpha1.SecretType, Data: map[string][]byte{login.TokenKeyFile: []byte("key")},
	}
	put(l.apiStore, key)
	l.edit(func(s *v1alpha1.EtcdSpec) { s.Etcd.Auth = &v1alpha1.Auth{} })
	return key
}

type refusedDeletions struct{ client.Client }

func (refusedDeletions) Delete(context.Context, client.Object, ...client.DeleteOption) error {
	return errors.New("a webhook is down")
}

// unreadableSet ends every reconcile before it reads the members.
type unreadableSet struct{ client.Reader }

func (r unreadableSet) Get(ctx context.Context, key client.ObjectKey, into client.Object, opts ...client.GetOption) error {
	if _, isSet := into.(*appsv1.StatefulSet); isSet {
		return errors.New("a role lacks a verb")
	}
	return r.Reader.Get(ctx, key, into, opts...)
}

func TestWritesResumeIfTheRestoreDoesNotHappen(t *testing.T) {
	for name, end := range map[string]func(*life, *v1alpha1.EtcdOperation, *v1alpha1.EtcdBackup){
		"deleted": func(l *life, op *v1alpha1.EtcdOperation, _ *v1alpha1.EtcdBackup) { l.drop(op) },
		"paused": func(l *life, _ *v1alpha1.EtcdOperation, _ *v1alpha1.EtcdBackup) {
			l.edit(func(s *v1alpha1.EtcdSpec) { s.Paused = true })
		},
		"deleted while pod deletions are refused": func(l *life, op *v1alpha1.EtcdOperation, _ *v1alpha1.EtcdBackup) {
			l.r.Client = refusedDeletions{l.r.Client}
			l.drop(op)
		},
		"deleted beside a foreign Secret": func(l *life, op *v1alpha1.EtcdOperation, _ *v1alpha1.EtcdBackup) {
			l.addForeignTokenKey()
			l.drop(op)
		},
		"a foreign Secret": func(l *life, _ *v1alpha1.EtcdOperation, _ *v1alpha1.EtcdBackup) { l.addForeignTokenKey() },
		"a foreign Secret just before the members stop": func(l *life, op *v1alpha1.EtcdOperation, _ *v1alpha1.EtcdBackup) {
			l.etcd().Status.Recovery = &v1alpha1.Recovery{Operation: op.Name, Token: string(op.UID), Step: v1alpha1.RecoveryStopping}
			l.addForeignTokenKey()
		},
		"failed": func(_ *life, _ *v1alpha1.EtcdOperation, b *v1alpha1.EtcdBackup) {
			b.Status.Conditions = []metav1.Condition{{Type: v1alpha1.ConditionReady, Status: metav1.ConditionFalse}}
		},
	} {
		t.Run(name, func(t *testing.T) {
			l, d, op, backup := awaitingSafetySnapshot(t)
			end(l, op, backup)
			if l.pass(); d.frozen {
				l.fatal("etcd still rejects writes")
			}
		})
	}
}

func TestOperationDoesNotWaitForUnsafeSecrets(t *testing.T) {
	l := settledLife(t, 3)
	name, check := l.withBackup().add(1, nil), l.unchanged(0, 1, 2)
	key := l.addForeignTokenKey()
	op := l.restore(name)
	l.pass()
	l.wantPhase(op, v1alpha1.PhasePaused, "Secret "+key.Name)
	l.edit(func(s *v1alpha1.EtcdSpec) { s.Etcd.Auth = nil })
	l.passFor(5 * time.Minute)
	check()
}

func TestFailingReconcilesEndTheWriteStopAndThenTheOperation(t *testing.T) {
	c := awaitingBase(t)
	c.report("", "Users have changed.")
	c.r.Live = unreadableSet{c.r.Live}
	c.passFor(time.Minute)
	c.want(true, v1alpha1.PhasePending, "")
	c.passFor(time.Minute)
	if c.want(false, v1alpha1.PhasePending, ""); !c.etcd().Status.SnapshotRequest.Done {
		c.fatal("the safety snapshot still counts, although writes have resumed")
	}
	c.passFor(10 * time.Minute)
	c.want(false, v1alpha1.PhasePaused, "a role lacks a verb")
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
	if answer(); op.Status.Phase != v1alpha1.PhaseRunning || !d.frozen {
		l.fatal("the members do not stop while etcd rejects writes")
	}
}

// Without a quorum, etcd cannot tell that it has accepted writes since the safety snapshot.
func TestSafetySnapshotIsVoidOnceWritesHaveResumed(t *testing.T) {
	for name, failure := range map[string]string{"in parts": "", "whole": "Users have changed."} {
		t.Run(name, func(t *testing.T) {
			c := awaitingBase(t)
			c.report("base", failure)
			c.bucket.down.Store(true)
			c.list(v1alpha1.Snapshot{UndoOf: c.op.Name, Revision: currentRevision, InParts: failure == ""})
			c.want(false, v1alpha1.PhasePending, "Waiting for the object store")
			c.bucket.down.Store(false)
			c.r.Dial = func(context.Context, etcdclient.Options) (Cluster, error) { return nil, context.DeadlineExceeded }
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

func TestWriteStopWarnsOfUncheckedPermissions(t *testing.T) {
	for name, row := range map[string]struct {
		version string
		hasAuth bool
		events  int
	}{
		"3.5 with authentication":    {"3.5.35", true, 1},
		"3.5 without authentication": {"3.5.35", false, 0},
		"3.6 with authentication":    {"3.6.0", true, 0},
	} {
		t.Run(name, func(t *testing.T) {
			c := awaitingBase(t)
			c.d.viewVersion, c.etcd().Status.AuthenticationEnabled = row.version, row.hasAuth
			c.report("base", "")
			if c.want(true, v1alpha1.PhasePending, "Saving the last changes"); c.events(v1alpha1.EventPermissionsUnchecked) != row.events {
				c.fatal(fmt.Sprintf("want %d warnings", row.events))
			}
		})
	}
}

func TestRestoreRetriesToStopTheWrites(t *testing.T) {
	c := awaitingBase(t)
	l, op := c.life, c.op
	l.passFor(20 * time.Minute) // The first part takes longer than the progress deadline.
	c.d.freezeErr = errors.New("leader changed")
	c.report("base", "")
	l.passFor(time.Minute)
	l.wantPhase(op, v1alpha1.PhasePending, "Waiting for etcd to stop its writes")
	l.passFor(10 * time.Minute)
	l.wantPhase(op, v1alpha1.PhasePaused, "etcd did not stop its writes")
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
			c.failDials(context.DeadlineExceeded)
			c.list(v1alpha1.Snapshot{UndoOf: c.op.Name, Revision: currentRevision, InParts: failure == ""})
			c.want(false, v1alpha1.PhasePending, "Taking a safety snapshot")
		})
	}
}

// A write of status.recovery that has timed out can be stored after the writes have resumed.
func TestMembersDoNotStopAfterWritesHaveResumed(t *testing.T) {
	l, d, op, _ := awaitingSafetySnapshot(t)
	check := l.unchanged(0, 1, 2)
	l.etcd().Status.Recovery = &v1alpha1.Recovery{Operation: op.Name, Token: string(op.UID), Step: v1alpha1.RecoveryStopping, Founder: v1alpha1.MemberDisk{Name: l.names.Pod(0)}}
	d.frozen = false
	l.pass()
	l.wantPhase(op, v1alpha1.PhasePaused, "etcd accepts writes that the safety snapshot lacks")
	check()
}

// slowClientSecret spares the Secret with the CAs, without which a reconcile ends earlier.
type slowClientSecret struct{ client.Reader }

func (r slowClientSecret) Get(ctx context.Context, key client.ObjectKey, into client.Object, opts ...client.GetOption) error {
	if _, isSecret := into.(*corev1.Secret); isSecret && key.Name == "client" {
		return apierrors.NewTimeoutError("the API server is slow", 1)
	}
	return r.Reader.Get(ctx, key, into, opts...)
}

func TestSlowSecretsPauseAnOperationOnlyAfterTheDeadline(t *testing.T) {
	for name, change := range map[string]func(*v1alpha1.EtcdSpec){
		"the client certificate": func(*v1alpha1.EtcdSpec) {},
		"a change of the issuer": func(s *v1alpha1.EtcdSpec) {
			s.Etcd.ClientTLS, s.Etcd.TLS = nil, &v1alpha1.ManagedTLS{Peers: new(false)}
		},
	} {
		t.Run(name, func(t *testing.T) {
			l := healthyLifeWithTLS(t)
			op := l.restore(l.withBackup().add(1, nil))
			l.edit(change)
			l.r.Live = slowClientSecret{l.r.Live}
			if l.reconcileRestore(5 * time.Minute); op.Ended() {
				l.fatal("the operation has ended: " + op.Status.Message)
			}
			l.reconcileRestore(6 * time.Minute)
			l.wantPhase(op, v1alpha1.PhasePaused, "unable to reconcile the Etcd")
		})
	}
}

func TestConflictDoesNotPauseARestore(t *testing.T) {
	c := awaitingBase(t)
	writer := c.r.Client
	c.r.Client = refusedStatus{writer, apierrors.NewConflict(schema.GroupResource{}, "main", errors.New("somebody has added a label"))}
	c.report("base", "")
	c.r.Client = writer
	c.pass()
	c.want(true, v1alpha1.PhasePending, "Saving the last changes")
}

func TestSnapshotWithoutQuorumIsRequestedOnceAMinute(t *testing.T) {
	c := awaitingBase(t)
	c.failDials(context.DeadlineExceeded)
	c.pass()
	c.list(v1alpha1.Snapshot{UndoOf: c.op.Name})
	c.pass()
	c.want(false, v1alpha1.PhasePending, "Waiting for a member list")
	c.reconcileRestore(time.Minute)
	c.list(v1alpha1.Snapshot{UndoOf: c.op.Name, WithoutQuorum: true})
	c.want(false, v1alpha1.PhaseRunning, "")
}
