package console

import (
	"testing"

	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/test/harness/browser"
	"github.com/quorate/quorate/test/harness/world"
)

func TestRecoveryOfAnEtcd(t *testing.T) {
	tab, s := browser.Open(t), newScene(t, "recovery")
	e := s.etcd("orders", 0, 3)
	e.Status.ClusterID, e.Status.Disks = "c1", []v1alpha1.MemberDisk{
		{Name: "orders-0", State: v1alpha1.DiskUnknown}, {Name: "orders-1", State: v1alpha1.DiskLog, Term: 4, Index: 812}, {Name: "orders-2", State: v1alpha1.DiskEmpty},
	}
	s.reports(e)
	s.has(&v1alpha1.EtcdBackup{
		ObjectMeta: s.named("hourly"),
		Spec:       v1alpha1.EtcdBackupSpec{EtcdRef: v1alpha1.LocalRef{Name: e.Name}, Schedule: "@hourly", IdentityRef: v1alpha1.LocalRef{Name: "key"}, ObjectStore: v1alpha1.ObjectStore{Bucket: "backups"}},
		Status:     v1alpha1.TalosEtcdBackupStatus{Snapshots: []v1alpha1.Snapshot{{Name: "etcd-20300102T150405Z.snapshot.age", Time: ago(5), Verified: new(ago(5)), Revision: 700, Signed: true}}},
	})
	tab.Go(s.console(world.Admin).Link())
	tab.Enter("Open orders")
	tab.Audit("etcd-down")
	tab.Enter("Restore etcd-2030")
	tab.Reads("(revision 700) are lost", "requires the identity in Secret key", "Allowed")
	tab.Enter("Cancel")
	tab.Enter("Recover the quorum")
	tab.Reads("Refused", "The cluster can regain its quorum")
	tab.Enter("Cancel")

	e.Status.Disks[0].State = v1alpha1.DiskEmpty
	s.reports(e)
	tab.Enter("Recover the quorum")
	tab.Reads("orders-1 Raft log up to term 4, index 812", "All data on orders-1 is kept")
	tab.Audit("recovery")
	tab.TabTo("Type the name")
	tab.Type("orders")
	tab.Enter("Recover the quorum of Etcd orders")
	tab.Reads("orders-recover-quorum-", "Pending")
	var ordered v1alpha1.EtcdOperationList
	if must(t, admin.List(t.Context(), &ordered, client.InNamespace(e.Namespace))); len(ordered.Items) != 1 {
		t.Errorf("ordered: %+v", ordered.Items)
	}
}
