package backup

import (
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/quorate/quorate/api/v1alpha1"
)

// A backup stays Ready only while its Etcd is stopped on purpose.
func TestWhyAnEtcdGivesNoSnapshot(t *testing.T) {
	notReady := func(reason string) []metav1.Condition {
		return []metav1.Condition{{Type: v1alpha1.ConditionReady, Status: metav1.ConditionFalse, Reason: reason}}
	}
	members := []v1alpha1.EtcdMember{{Name: "main-0"}}
	for name, c := range map[string]struct {
		status v1alpha1.EtcdStatus
		want   string
	}{
		"running":               {v1alpha1.EtcdStatus{ClusterID: "c1", Replicas: 1, Members: members}, ""},
		"hibernated":            {v1alpha1.EtcdStatus{ClusterID: "c1", Members: members, Conditions: notReady(v1alpha1.ReasonHibernated)}, v1alpha1.ReasonHibernated},
		"without a status":      {v1alpha1.EtcdStatus{}, v1alpha1.ReasonEtcdNotRunning},
		"a foreign StatefulSet": {v1alpha1.EtcdStatus{ClusterID: "c1", Members: members, Conditions: notReady(v1alpha1.ReasonBlocked)}, v1alpha1.ReasonEtcdNotRunning},
	} {
		if got := unavailable(&v1alpha1.Etcd{Status: c.status}).reason; got != c.want {
			t.Errorf("%s: %q, want %q", name, got, c.want)
		}
	}
}
