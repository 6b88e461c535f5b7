package cluster

import (
	"slices"
	"strings"
	"testing"

	"github.com/prometheus/client_golang/prometheus"
	"k8s.io/apimachinery/pkg/api/meta"

	"github.com/quorate/quorate/api/v1alpha1"
)

func TestWritesThatARestoreHasStoppedAreAnAlarm(t *testing.T) {
	w, registry := newWorld(t), prometheus.NewRegistry()
	metrics, err := NewMetrics(registry)
	if err != nil {
		t.Fatal(err)
	}
	w.r.Metrics, w.frozen = metrics, true
	w.configure("", "1")
	w.maintains()
	status := w.cluster().Status
	ready := meta.FindStatusCondition(status.Conditions, v1alpha1.ConditionReady)
	if !slices.Equal(status.Alarms, []string{"CORRUPT"}) || ready.Reason != v1alpha1.ReasonAlarmRaised ||
		!strings.Contains(ready.Message, "a restore") || !strings.Contains(ready.Message, "talosctl etcd alarm disarm") || strings.Contains(ready.Message, "reset") {
		t.Errorf("the alarms are %v, and Ready is %s: %s", status.Alarms, ready.Reason, ready.Message)
	}
	if got := status.Problems[0].Severity; got != v1alpha1.SeverityCritical {
		t.Errorf("the severity is %s, although etcd rejects writes", got)
	}
	if got := figures(t, registry); !slices.Contains(got, "alarms{default,quay} 1") {
		t.Errorf("the metrics are %v", got)
	}
	w.frozen = false
	w.maintains("defragment 2", "defragment 3", "move leader", "defragment 1")
	if alarms := w.cluster().Status.Alarms; len(alarms) > 0 || w.readyReason() != v1alpha1.ReasonAsAsked {
		t.Errorf("after the thaw, the alarms are %v and the reason is %s", alarms, w.readyReason())
	}
}
