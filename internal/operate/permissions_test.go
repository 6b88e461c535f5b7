package operate

import (
	"strings"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/quorate/quorate/api/v1alpha1"
)

func TestPlanWarnsOfUncheckedPermissions(t *testing.T) {
	for name, c := range map[string]struct {
		version                     v1alpha1.Release
		quorate                     metav1.ConditionStatus
		hasAuth, withoutUndo, warns bool
	}{
		"etcd 3.5":           {version: "3.5.0", quorate: metav1.ConditionTrue, hasAuth: true, warns: true},
		"etcd 3.6":           {version: "3.6.0", quorate: metav1.ConditionTrue, hasAuth: true},
		"no authentication":  {version: "3.5.0", quorate: metav1.ConditionTrue},
		"no safety snapshot": {version: "3.5.0", quorate: metav1.ConditionTrue, hasAuth: true, withoutUndo: true},
		"no quorum":          {version: "3.5.0", quorate: metav1.ConditionFalse, hasAuth: true},
	} {
		p := planWithRecording(t, v1alpha1.EtcdStatus{
			ClusterVersion: c.version, AuthenticationEnabled: c.hasAuth, Conditions: []metav1.Condition{{Type: v1alpha1.ConditionQuorate, Status: c.quorate}},
		}, EtcdRequest{Snapshot: ofSixOClock, WithoutUndo: c.withoutUndo, AllowDisablingAuthentication: true})
		if p.Blocked != "" || strings.Contains(strings.Join(p.Lost, " "), "change users and roles") != c.warns {
			t.Errorf("%s: blocked by %q, and loses %q", name, p.Blocked, p.Lost)
		}
	}
}
