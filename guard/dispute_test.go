package guard_test

import (
	"fmt"
	"testing"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/guard"
)

func TestSafetySnapshotNeedsAChoiceInADispute(t *testing.T) {
	const asks = "The members have different data, and a safety snapshot can save only one version. " +
		"Choose that version and try again, or pass --without-undo (spec.restore.withoutUndo) to save none. " +
		`To keep the data of m-0 and m-2, run "kubectl annotate --overwrite -n shop etcd/m quorate.dev/trust-member=a2". ` +
		`To keep the data of m-1, run "kubectl annotate --overwrite -n shop etcd/m quorate.dev/trust-member=a1".`
	for name, c := range map[string]struct {
		disputed, withoutUndo bool
		trust, want           string
	}{
		"no dispute":                  {},
		"no choice":                   {disputed: true, want: asks},
		"a choice":                    {disputed: true, trust: "a1"},
		"a choice of another dispute": {disputed: true, trust: "a1@1", want: asks},
		"no safety snapshot":          {disputed: true, withoutUndo: true},
	} {
		e := withDisks("555")
		e.Namespace, e.Name, e.Annotations = "shop", "m", map[string]string{v1alpha1.AnnotationTrustMember: c.trust}
		for i := range e.Status.Members {
			e.Status.Members[i].ID = v1alpha1.HexID(fmt.Sprint("a", i))
		}
		if c.disputed {
			e.Status.Repair = v1alpha1.RepairStatus{DataDisputed: true, DataGroups: []v1alpha1.DataGroup{{Members: []v1alpha1.HexID{"a2", "a0"}}, {Members: []v1alpha1.HexID{"a1"}}}}
		}
		order := v1alpha1.EtcdOperationSpec{Kind: v1alpha1.OperationRestore, Restore: &v1alpha1.SnapshotChoice{WithoutUndo: c.withoutUndo}}
		if got := guard.PlanRecovery(e, order).Blocked; got != c.want {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}
