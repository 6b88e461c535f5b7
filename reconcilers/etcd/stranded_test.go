package etcd

import (
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/internal/testing/edits"
)

// strandings are the ways in which main-1 loses its Node before it has started in the cluster. Each
// returns the operation that waits for the member, if there is one.
var strandings = map[string]func(*testing.T) (*life, *v1alpha1.EtcdOperation){
	"not listed after a restore": func(t *testing.T) (*life, *v1alpha1.EtcdOperation) {
		l := settledLife(t, 3)
		op := l.restore(l.withBackup().add(1, nil))
		op.Spec.Without = []string{"main-2"} // A restore that excludes a member is not staged.
		l.strandWhileStopped()
		return l, op
	},
	"listed after a staged restore": func(t *testing.T) (*life, *v1alpha1.EtcdOperation) {
		l := settledLife(t, 3)
		op := l.restore(l.withBackup().add(1, nil))
		l.strandWhileStopped()
		if l.seat(1) == nil {
			l.fatal("the restore was not staged")
		}
		return l, op
	},
	"not listed after a recovery": func(t *testing.T) (*life, *v1alpha1.EtcdOperation) {
		l := settledLife(t, 3)
		l.withBackup()
		for _, i := range []int{1, 2} {
			*l.diskOf(i) = played{}
			l.mustDelete(l.pod(i))
		}
		l.reconcileRestore(time.Minute)
		op := l.restore("")
		op.Spec.Kind, op.Spec.Restore = v1alpha1.OperationRecoverQuorum, nil
		l.strandWhileStopped()
		return l, op
	},
	"a learner in a scale-out": func(t *testing.T) (*life, *v1alpha1.EtcdOperation) { //nolint:unparam // The other cases have an operation.
		l := settledLife(t, 1)
		l.mustChange(newGate(t), edits.Replicas(3))
		l.passUntil("a learner", func() bool { return l.seat(1) != nil })
		l.seat(1).Started = false
		l.strand(corev1.LabelHostname)
		return l, nil
	},
}

func (l *life) strandWhileStopped() {
	l.untilStep(v1alpha1.RecoveryRejoining)
	l.tieVolume(corev1.LabelHostname)
}

func TestMemberThatNeverStartedIsReplacedIfItsNodeIsGone(t *testing.T) {
	for name, strand := range strandings {
		t.Run(name, func(t *testing.T) {
			l, op := strand(t)
			l.addNode("free", corev1.ConditionTrue)
			pvc := l.claim(1).UID
			l.reconcileRestore(deadline - time.Minute)
			if l.claim(1).UID != pvc {
				l.fatal("the volume was replaced before the deadline")
			}
			others := l.unchanged(0, 2)
			l.passFor(deadline)
			l.wantReady()
			others()
			if op != nil {
				l.wantPhase(op, v1alpha1.PhaseCompleted, "3 healthy voters")
			}
			if one[*corev1.PersistentVolume](l.apiStore, strandedVolume).Spec.PersistentVolumeReclaimPolicy != corev1.PersistentVolumeReclaimRetain {
				l.fatal("the volume was not kept, although it may have the data of an earlier cluster")
			}
			if history := l.etcd().Status.Repair.History; len(history) != 1 || history[0].ID == "0" {
				t.Errorf("want one repair with an ID that the CRD accepts, got %+v", history)
			}
		})
	}
}

func TestMemberThatNeverStartedIsLeftToAPerson(t *testing.T) {
	if testing.Short() {
		t.Skip("slow")
	}
	for why, prevent := range map[string]func(*life){
		"the node is only off": func(l *life) { l.addNode("lost", corev1.ConditionUnknown) },
		"autoRepair false":     func(l *life) { l.edit(func(s *v1alpha1.EtcdSpec) { s.AutoRepair = new(false) }) },
	} {
		for name, strand := range strandings {
			t.Run(why+"/"+name, func(t *testing.T) {
				l, op := strand(t)
				l.addNode("free", corev1.ConditionTrue)
				prevent(l)
				pvc := l.claim(1).UID
				for _, wait := range []time.Duration{3 * time.Minute, 2 * deadline} {
					l.reconcileRestore(wait)
					l.wantStatus(replaceMain1)
					if op != nil {
						l.wantPhase(op, v1alpha1.PhaseRunning, replaceMain1)
					}
				}
				if l.claim(1).UID != pvc {
					l.fatal("the volume was replaced")
				}
				l.mustDelete(l.claim(1))
				l.mustDelete(l.pod(1))
				l.passFor(5 * time.Minute)
				l.wantReady()
			})
		}
	}
}
