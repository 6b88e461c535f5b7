package etcd

import (
	"fmt"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/internal/member/agent"
)

// wantOrderAfter checks which old data the agents are asked to delete, once this much time has passed.
func (l *life) wantOrderAfter(d time.Duration, names string) {
	l.t.Helper()
	l.clock.SetTime(l.clock.Now().Add(d))
	l.reconcileOnly(2)
	if got := one[*corev1.ConfigMap](l.apiStore, l.names.ConfigMap()).Data[agent.DeleteOldDataFile]; got != names {
		l.fatal(fmt.Sprintf("the agents are asked to delete %q, want %q", got, names))
	}
}

func (l *life) wantOldData(count int) []v1alpha1.OldData {
	l.t.Helper()
	lineage := l.etcd().Status.Lineage
	if lineage == nil || len(lineage.OldData) != count {
		l.fatal(fmt.Sprintf("the lineage is %+v, want %d entries of old data", lineage, count))
	}
	return lineage.OldData
}

// restoredWithUndo returns an Etcd whose restore has completed, and the name of its old data.
func restoredWithUndo(t *testing.T) (safetyCase, string) {
	c := awaitingBase(t)
	name := agent.OldDataName(c.cluster, stagedCluster)
	c.report("base", "")
	c.list(v1alpha1.Snapshot{Name: "safety", UndoOf: c.op.Name, Revision: currentRevision})
	c.passUntil("the new cluster", func() bool { return c.cluster == stagedCluster })
	c.d.frozen = false
	c.diskOf(1).oldData = []agent.OldData{{Name: name, Size: 200 << 20}}
	c.wantRestored(c.op, stagedCluster, "")
	c.backup.Status.Conditions = []metav1.Condition{{Type: v1alpha1.ConditionReady, Status: metav1.ConditionTrue}}
	return c, name
}

func TestSavedOldDataExpires(t *testing.T) {
	c, name := restoredWithUndo(t)
	c.wantOrderAfter(23*time.Hour, "")
	c.r.memories.Clear()
	c.wantOrderAfter(time.Hour, name)
	c.wantOldData(1)
	c.diskOf(1).oldData = nil
	c.wantOrderAfter(time.Minute, "")
	c.wantOldData(0)
}

func TestExpiredOldDataIsKept(t *testing.T) {
	for name, c := range map[string]struct {
		change     func(safetyCase)
		isOnlyCopy bool
	}{
		"the snapshot is gone":     {func(c safetyCase) { c.backup.Status.Snapshots = nil }, true},
		"the backup is gone":       {func(c safetyCase) { delete(c.apiStore.objects, keyOf(c.backup, c.backup.Name)) }, true},
		"the backup is not ready":  {func(c safetyCase) { c.backup.Status.Conditions = nil }, false},
		"the parts are not merged": {func(c safetyCase) { c.backup.Status.Snapshots[0].InParts = true }, false},
		"the Etcd is paused":       {func(c safetyCase) { c.etcd().Spec.Paused = true }, false},
		"the Etcd is held":         {func(c safetyCase) { c.etcd().Annotations = map[string]string{v1alpha1.AnnotationHeldByRestore: "1"} }, false},
		"there is no quorum":       {func(c safetyCase) { c.freezeMajority() }, false},
	} {
		t.Run(name, func(t *testing.T) {
			restored, _ := restoredWithUndo(t)
			c.change(restored)
			restored.wantOrderAfter(25*time.Hour, "")
			if data := restored.wantOldData(1)[0]; data.Expires.IsZero() != c.isOnlyCopy || data.Deleting {
				t.Errorf("got %+v", data)
			}
		})
	}
}

func (l *life) freezeMajority() {
	for i := range 2 {
		l.diskOf(i).frozenPod = l.pod(i).UID
	}
	l.reconcileRestore(time.Minute)
}

// The command also works without a quorum, because a full volume may be why there is none.
func TestOnlyTheCommandDeletesUnsavedOldData(t *testing.T) {
	l := settledLife(t, 3)
	l.withBackup()
	l.diskOf(2).oldData = []agent.OldData{{Name: "unknown-a", Size: 300 << 20}, {Name: "a-b", Size: 1}}
	l.wantOrderAfter(time.Hour, "")
	l.wantOrderAfter(365*24*time.Hour, "")
	data := l.wantOldData(2)[0]
	if data.Size.String() != "300Mi" || data.DeleteCommand != "kubectl annotate --overwrite -n plant etcd/main quorate.dev/delete-old-data=unknown-a" {
		t.Errorf("got %+v", data)
	}
	l.freezeMajority()
	l.etcd().Annotations = map[string]string{v1alpha1.AnnotationDeleteOldData: "true"}
	l.wantOrderAfter(0, "")
	l.etcd().Annotations[v1alpha1.AnnotationDeleteOldData] = "unknown-a"
	l.wantOrderAfter(0, "unknown-a")
	l.etcd().Annotations[v1alpha1.AnnotationDeleteOldData] = "a-b" // The second command does not cancel the first.
	l.wantOrderAfter(0, "a-b,unknown-a")
	l.diskOf(2).oldData = nil
	l.wantOrderAfter(time.Minute, "a-b")
	l.wantOldData(0)
}

func TestLowVolumeSpaceIsReported(t *testing.T) {
	l, registry := settledLife(t, 3), prometheus.NewRegistry()
	metrics, err := NewMetrics(registry)
	noError(t, err)
	l.r.Metrics = metrics
	for _, step := range []struct {
		free  int64
		isLow bool
	}{{100 << 20, true}, {90 << 20, true}, {5 << 30, false}} {
		l.diskOf(2).free = step.free
		l.passFor(6 * time.Minute)
		l.wantReady()
		families, err := registry.Gather()
		noError(t, err)
		gauges := map[string]float64{}
		for _, family := range families {
			gauges[family.GetName()] = family.GetMetric()[0].GetGauge().GetValue()
		}
		condition := meta.FindStatusCondition(l.etcd().Status.Conditions, v1alpha1.ConditionVolumeSpaceLow)
		if (condition != nil) != step.isLow || (gauges["quorate_etcd_volume_space_low"] == 1) != step.isLow {
			t.Errorf("with %d bytes free, the condition is %+v, and the gauges are %v", step.free, condition, gauges)
		}
	}
}

func TestRestoreNeedsRoomOnEveryVolume(t *testing.T) {
	l := settledLife(t, 3)
	snapshot, check := l.withBackup().add(1, nil), l.unchanged(0, 1, 2)
	l.diskOf(2).free, l.diskOf(2).oldData = 100<<20, []agent.OldData{{Name: "unknown-a", Size: 600 << 20}}
	op := l.restore(snapshot)
	l.reconcileRestore(12 * time.Minute)
	l.wantPhase(op, v1alpha1.PhasePaused, "quorate.dev/delete-old-data=unknown-a")
	l.wantOrderAfter(0, "")
	check()
}
