package etcd

import (
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/quorate/quorate/api/v1alpha1"
)

func TestTargetIsRefused(t *testing.T) {
	l := settledLife(t, 3)
	l.withBackup().add(1, nil)
	check, op := l.unchanged(0, 1, 2), l.restore("")
	l.reconcileRestore(time.Minute)
	l.wantPhase(op, v1alpha1.PhasePaused, "The operation cannot start")
	check()

	l, _ = fromSnapshot(t)
	l.edit(func(s *v1alpha1.EtcdSpec) { s.Etcd.RestoreFrom.Snapshot = "" })
	l.reconcileRestore(time.Hour)
	if l.wantStatus("ERR_RESTORE_FROM"); len(all[*corev1.Pod](l.apiStore)) > 0 {
		t.Error("a pod has started")
	}
}
