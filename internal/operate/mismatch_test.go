package operate

import (
	"cmp"
	"strings"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/fake"

	"github.com/quorate/quorate/api/v1alpha1"
)

const ofTwoOClock, ofSixOClock = "etcd-20300102T020000Z.snapshot.age", "etcd-20300102T060000Z.snapshot.age"

func atHour(hour int) *metav1.Time {
	return &metav1.Time{Time: time.Date(2030, 1, 2, hour, 0, 0, 0, time.UTC)}
}

// etcdWithRecording returns an Etcd whose backup has recorded from two to eight o'clock.
func etcdWithRecording(status v1alpha1.EtcdStatus) (client.Client, *v1alpha1.Etcd) {
	b := &v1alpha1.EtcdBackup{ObjectMeta: metav1.ObjectMeta{Namespace: "shop", Name: "daily"}}
	b.Spec.EtcdRef.Name = "main"
	b.Status.Snapshots = []v1alpha1.Snapshot{{Name: ofSixOClock, Time: *atHour(6), Revision: 600}, {Name: ofTwoOClock, Time: *atHour(2), Revision: 200}}
	b.Status.Continuous = &v1alpha1.ContinuousStatus{Ranges: []v1alpha1.RestorableRange{{From: *atHour(2), To: *atHour(8), FromRevision: 200, ToRevision: 800}}}
	e := &v1alpha1.Etcd{ObjectMeta: metav1.ObjectMeta{Namespace: "shop", Name: "main"}, Spec: v1alpha1.EtcdSpec{Replicas: new(int32(3))}, Status: status}
	e.Status.ClusterID, e.Status.Replicas = "c1", 3
	return fake.NewClientBuilder().WithScheme(Scheme()).WithObjects(b).Build(), e
}

func planWithRecording(t *testing.T, status v1alpha1.EtcdStatus, r EtcdRequest) *EtcdPlan {
	t.Helper()
	kube, e := etcdWithRecording(status)
	p, err := PlanEtcd(t.Context(), kube, e, r)
	if err != nil {
		t.Fatal(err)
	}
	return p
}

func TestPlanWarnsOfDataFromBeforeAMismatch(t *testing.T) {
	for name, c := range map[string]struct {
		mismatch int
		request  EtcdRequest
		warns    bool
	}{
		"a later snapshot":               {4, EtcdRequest{Snapshot: ofSixOClock}, false},
		"an earlier snapshot":            {4, EtcdRequest{Snapshot: ofTwoOClock}, true},
		"a snapshot of the same second":  {6, EtcdRequest{Snapshot: ofSixOClock}, true},
		"the latest on a later base":     {4, EtcdRequest{Target: &v1alpha1.RestoreTarget{Latest: true}}, false},
		"the latest on an earlier base":  {7, EtcdRequest{Target: &v1alpha1.RestoreTarget{Latest: true}}, true},
		"the latest on a named base":     {4, EtcdRequest{Target: &v1alpha1.RestoreTarget{Latest: true}, Snapshot: ofTwoOClock}, true},
		"a time before the new base":     {4, EtcdRequest{Target: &v1alpha1.RestoreTarget{Time: atHour(5)}}, true},
		"a time after the new base":      {4, EtcdRequest{Target: &v1alpha1.RestoreTarget{Time: atHour(7)}}, false},
		"a revision before the new base": {4, EtcdRequest{Target: &v1alpha1.RestoreTarget{Revision: 599}}, true},
		"the revision of the new base":   {4, EtcdRequest{Target: &v1alpha1.RestoreTarget{Revision: 600}}, false},
	} {
		p := planWithRecording(t, v1alpha1.EtcdStatus{Repair: v1alpha1.RepairStatus{LastMismatch: *atHour(c.mismatch)}}, c.request)
		if p.Blocked != "" || strings.Contains(strings.Join(p.Lost, " "), "a member whose data was wrong") != c.warns {
			t.Errorf("%s: blocked by %q, and loses %q", name, p.Blocked, p.Lost)
		}
	}
}

func TestPlanWarnsOfDataAfterAnOverwrite(t *testing.T) {
	status := v1alpha1.EtcdStatus{Repair: v1alpha1.RepairStatus{LastMismatch: *atHour(4), OverwrittenDispute: *atHour(3)}}
	if p := planWithRecording(t, status, EtcdRequest{Snapshot: ofSixOClock}); !strings.Contains(strings.Join(p.Lost, " "),
		"a member whose data was wrong") {
		t.Errorf("the plan loses %q, want a warning for the snapshot after the overwrite", p.Lost)
	}
}

func TestPlanOfARestoreInADispute(t *testing.T) {
	status := v1alpha1.EtcdStatus{
		Members:    []v1alpha1.EtcdMember{{Name: "main-0", ID: "a0"}, {Name: "main-1", ID: "a1"}},
		Conditions: []metav1.Condition{{Type: v1alpha1.ConditionQuorate, Status: metav1.ConditionTrue}},
		Repair:     v1alpha1.RepairStatus{DataDisputed: true, DataGroups: []v1alpha1.DataGroup{{Members: []v1alpha1.HexID{"a0"}}, {Members: []v1alpha1.HexID{"a1"}}}},
	}
	if p := planWithRecording(t, status, EtcdRequest{Snapshot: ofSixOClock}); !strings.Contains(p.Blocked, "trust-member=a1") ||
		p.Order.Restore != nil {
		t.Errorf("with a safety snapshot: %+v", p)
	}
	if p := planWithRecording(t, status, EtcdRequest{Snapshot: ofSixOClock, WithoutUndo: true}); p.Blocked != "" {
		t.Errorf("without a safety snapshot: %s", p.Blocked)
	}
}

func TestKeysPlanWarnsOfDataAfterAnOverwrite(t *testing.T) {
	for _, target := range []*v1alpha1.RestoreTarget{nil, {Time: atHour(7)}, {Revision: 700}} {
		for _, dispute := range []metav1.Time{{}, *atHour(3)} {
			kube, e := etcdWithRecording(v1alpha1.EtcdStatus{Repair: v1alpha1.RepairStatus{OverwrittenDispute: dispute}})
			p := &KeysPlan{Order: v1alpha1.EtcdOperationSpec{RestoreKeys: &v1alpha1.KeysRestore{}}}
			if err := p.chooseSource(t.Context(), kube, e, KeysRequest{Target: target}); err != nil || strings.Contains(p.Source, "may be wrong") == dispute.IsZero() {
				t.Errorf("got the source %q (%v), want a warning: %t", p.Source, err, !dispute.IsZero())
			}
		}
	}
}

func TestKeysOfTheNewestSnapshotHaveToBeNamed(t *testing.T) {
	kube, e := etcdWithRecording(v1alpha1.EtcdStatus{})
	p := &KeysPlan{Order: v1alpha1.EtcdOperationSpec{RestoreKeys: &v1alpha1.KeysRestore{}}}
	if err := p.chooseSource(t.Context(), kube, e, KeysRequest{}); err != nil || !strings.Contains(p.Blocked, "--snapshot "+ofSixOClock) {
		t.Errorf("got %q and %v, want the choice of a state", p.Blocked, err)
	}
}

func TestDoubtfulSnapshotHasToBeNamed(t *testing.T) {
	for name, c := range map[string]struct{ isOverwritten, isDisputed bool }{
		"no doubt": {}, "after an overwrite": {isOverwritten: true}, "taken in a dispute": {isDisputed: true},
	} {
		t.Run(name, func(t *testing.T) {
			_, e := etcdWithRecording(v1alpha1.EtcdStatus{})
			if c.isOverwritten {
				e.Status.Repair.OverwrittenDispute = *atHour(3)
			}
			b := &v1alpha1.EtcdBackup{ObjectMeta: metav1.ObjectMeta{Namespace: "shop", Name: "daily"}}
			b.Spec.EtcdRef.Name = "main"
			b.Status.Snapshots = []v1alpha1.Snapshot{{Name: ofSixOClock, Time: *atHour(6), Revision: 600, DataDisputed: c.isDisputed}}
			kube := fake.NewClientBuilder().WithScheme(Scheme()).WithObjects(b).Build()
			for _, r := range []EtcdRequest{{}, {Snapshot: ofSixOClock}, {Target: &v1alpha1.RestoreTarget{Latest: true}}} {
				p, err := PlanEtcd(t.Context(), kube, e, r)
				keys := &KeysPlan{Order: v1alpha1.EtcdOperationSpec{RestoreKeys: &v1alpha1.KeysRestore{}}}
				if err := cmp.Or(err, keys.chooseSource(t.Context(), kube, e, KeysRequest{Snapshot: r.Snapshot, Target: r.Target})); err != nil {
					t.Fatal(err)
				}
				wantsBlock := (c.isOverwritten || c.isDisputed) && r.Snapshot == "" && r.Target == nil
				for _, blocked := range []string{p.Blocked, keys.Blocked} {
					if (blocked != "") != wantsBlock || wantsBlock && !strings.Contains(blocked, "--snapshot "+ofSixOClock) {
						t.Errorf("%+v is blocked by %q, want the choice of a snapshot: %t", r, blocked, wantsBlock)
					}
				}
			}
		})
	}
}
