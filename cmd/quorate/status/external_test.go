package status

import (
	"fmt"
	"net/http"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/quorate/quorate/api/v1alpha1"
)

func protectedEtcd() *v1alpha1.ExternalEtcd {
	e := &v1alpha1.ExternalEtcd{ObjectMeta: named("milvus")}
	e.Spec.StatefulSetRef.Name, e.Status.MembersCheckedAt = "milvus-etcd", ago(0)
	for i, m := range healthyEtcd("member").Status.Members {
		m.ID = v1alpha1.HexID(fmt.Sprint("a", i))
		e.Status.Members = append(e.Status.Members, v1alpha1.ExternalEtcdMember{EtcdMember: m, Pod: fmt.Sprint("milvus-etcd-", i)})
	}
	set(&e.Status.Conditions, "Quorate", "True", v1alpha1.ReasonQuorate, "3 of 3 voters are healthy.")
	set(&e.Status.Conditions, "Protected", "True", v1alpha1.ReasonProtected, "Dangerous requests are refused.")
	return e
}

func TestExternalEtcdWithItsBackup(t *testing.T) {
	b := &v1alpha1.ExternalEtcdBackup{ObjectMeta: named("daily")}
	*b.BackupStatus(), b.Spec.Schedule, b.Spec.ExternalEtcdRef.Name = dailyBackup().Status, "@daily", "milvus"
	a := serving(protectedEtcd(), b)
	expect(t, a.run(t, 0, "externaletcd/milvus"), "ExternalEtcd shop/milvus: Quorate", "Failures tolerated: 1.", "the last 10 min",
		"Protects: StatefulSet milvus-etcd. Dangerous requests are refused.", "member-1 Healthy leader 3.6.16 512 MiB milvus-etcd-1",
		"No problems.", "!ExternalEtcdBackup")
	expect(t, a.run(t, 0, "milvus -o json"), `"kind": "ExternalEtcd"`, `"pod": "milvus-etcd-2"`, `"protection": "StatefulSet`)
	expect(t, a.run(t, 0, "-A"), "shop milvus ExternalEtcd Quorate 1 10 min", "!daily")
	expect(t, a.run(t, 0, "daily"), "ExternalEtcdBackup shop/daily: Backed up", "See ExternalEtcd milvus.")
	a.refusals = map[string]int{"externaletcds": http.StatusNotFound}
	expect(t, a.run(t, 0, "-A"), "shop daily ExternalEtcdBackup")
}

func TestProblemsOfAnExternalEtcd(t *testing.T) {
	e := protectedEtcd()
	e.Status.Members[0].Healthy, e.Status.Members[0].Pod = false, ""
	set(&e.Status.Conditions, "MembersUnmatched", "True", "MembersUnmatched", "member-0 has no pod.")
	expect(t, serving(e).run(t, 0, "milvus"), "Quorate, at risk", "member-0 Unhealthy voter 3.6.16 512 MiB -", "has members without a pod")

	e = protectedEtcd()
	e.Status.MembersCheckedAt = ago(2 * time.Minute)
	expect(t, serving(e).run(t, 0, "milvus"), "Quorate (unconfirmed)", "out of date", "!are refused")

	e.Status.MembersCheckedAt = metav1.Time{}
	set(&e.Status.Conditions, "Quorate", "False", v1alpha1.ReasonNoQuorum, "etcd has no quorum.")
	set(&e.Status.Conditions, "Protected", "False", v1alpha1.ReasonMembersUnknown, "The members are unknown.")
	expect(t, serving(e).run(t, 0, "milvus"), "milvus: Not quorate", "Problem: Not protected", "!Protects:", "!control plane")
}
