package etcd

import (
	"errors"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/quorate/quorate/api/v1alpha1"
)

// awaitingSafetySnapshot returns an Etcd whose restore waits for a backup that is at work.
func awaitingSafetySnapshot(t *testing.T) (*life, *database, *v1alpha1.EtcdOperation, *v1alpha1.EtcdBackup) {
	l := settledLife(t, 3)
	d, op := l.withDatabase(), l.restore(l.withBackup().add(1, nil))
	op.Spec.Restore.WithoutUndo = false
	backup := one[*v1alpha1.EtcdBackup](l.apiStore, "hourly")
	backup.Status.Conditions = []metav1.Condition{{Type: v1alpha1.ConditionReconciling, Reason: v1alpha1.ReasonTakingSnapshot}}
	l.passFor(time.Minute)
	if l.wantPhase(op, v1alpha1.PhasePending, "etcd rejects writes until the restore ends"); !d.frozen {
		l.fatal("etcd accepts writes that the safety snapshot will lack")
	}
	return l, d, op, backup
}

func TestWritesResumeIfTheRestoreDoesNotHappen(t *testing.T) {
	for name, end := range map[string]func(*life, *v1alpha1.EtcdOperation, *v1alpha1.EtcdBackup){
		"deleted": func(l *life, op *v1alpha1.EtcdOperation, _ *v1alpha1.EtcdBackup) { l.drop(op) },
		"paused": func(l *life, _ *v1alpha1.EtcdOperation, _ *v1alpha1.EtcdBackup) {
			l.edit(func(s *v1alpha1.EtcdSpec) { s.Paused = true })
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

func TestRestoreRetriesToStopTheWrites(t *testing.T) {
	l, d, op, _ := awaitingSafetySnapshot(t)
	d.frozen, d.freezeErr, op.CreationTimestamp = false, errors.New("leader changed"), metav1.NewTime(l.clock.Now())
	l.passFor(time.Minute)
	l.wantPhase(op, v1alpha1.PhasePending, "Waiting for etcd to stop its writes")
	l.passFor(10 * time.Minute)
	l.wantPhase(op, v1alpha1.PhasePaused, "etcd did not stop its writes")
}
