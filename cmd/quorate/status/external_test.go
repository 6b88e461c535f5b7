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
	expect(t, a.run(t, 0, "externaletcd/milvus"), "ExternalEtcd shop/milvus: Quorate", "Voter failures tolerated: 1.", "the last 10 min",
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

func TestLimitsOfTheProtectionAreShown(t *testing.T) {
	e := protectedEtcd()
	for _, kind := range []string{"StatefulSet", "PersistentVolume"} {
		e.Status.Overrides = append(e.Status.Overrides, v1alpha1.Override{Kind: kind, Name: "x", Annotation: v1alpha1.AnnotationSkipProtection})
	}
	expect(t, serving(e).run(t, 0, "milvus"), "Protects: StatefulSet milvus-etcd, except for 2 overrides.", "2 overrides are in force.",
		"kubectl annotate -n shop statefulset/x quorate.dev/skip-protection-", "kubectl annotate persistentvolume/x quorate.dev/skip-protection-")
	expect(t, serving(e).run(t, 0, "-A"), "2 overrides")

	e = protectedEtcd()
	set(&e.Status.Conditions, "Protected", "True", v1alpha1.ReasonOnlyWarning, "Requests get a warning.")
	expect(t, serving(e).run(t, 0, "milvus"), "Protects: Nothing. Requests get a warning.", "but the cluster is not protected")
	expect(t, serving(e).run(t, 0, "-A"), "Not protected (warnings only)")

	e.Status.MembersCheckedAt, e.Status.PodsCheckedAt = metav1.Time{}, ago(0)
	set(&e.Status.Conditions, "Quorate", "Unknown", v1alpha1.ReasonCredentialsUnusable, "etcd denies access.")
	set(&e.Status.Conditions, "Protected", "True", v1alpha1.ReasonPodsCounted, "One pod can go at a time.")
	expect(t, serving(e).run(t, 0, "milvus"), "Protects: StatefulSet milvus-etcd, only by counting pods. One pod can go at a time.")
	expect(t, serving(e).run(t, 0, "-A"), "The state is unknown; Protected only by counting pods")
	e.Status.PodsCheckedAt = ago(2 * time.Minute)
	expect(t, serving(e).run(t, 0, "milvus"), "out of date", "!Protects:")

	e.Status.PodsCheckedAt = ago(0)
	set(&e.Status.Conditions, "Protected", "False", v1alpha1.ReasonNotRouted, "The webhook is not asked.")
	expect(t, serving(e).run(t, 0, "-A"), "Not protected")
}

func TestOverrideOnTheKeyOfABackupWithoutACluster(t *testing.T) {
	external, orphan := &v1alpha1.ExternalEtcdBackup{ObjectMeta: named("plane")}, dailyBackup()
	orphan.Spec.EtcdRef.Name = "deleted"
	orphan.Status.Overrides = []v1alpha1.Override{{Kind: "Secret", Name: "key", Annotation: v1alpha1.AnnotationSkipProtection}}
	external.Status.Overrides = orphan.Status.Overrides
	for _, name := range []string{"plane", "deleted"} {
		expect(t, serving(external, orphan).run(t, 0, name), "kubectl annotate -n shop secret/key quorate.dev/skip-protection-")
	}
}

func TestShortNamesOfKinds(t *testing.T) {
	a := serving(protectedEtcd(), &v1alpha1.ExternalEtcdBackup{ObjectMeta: named("milvus")})
	expect(t, a.run(t, 0, "xeb/milvus"), "ExternalEtcdBackup shop/milvus", "!ExternalEtcd shop/milvus")
	expect(t, a.run(t, 0, "xe/milvus"), "ExternalEtcd shop/milvus", "!ExternalEtcdBackup shop/milvus")
}

func TestLastVoterOfSeveralReplicasIsAtRisk(t *testing.T) {
	e := protectedEtcd()
	e.Status.Members, e.Status.StatefulSet = e.Status.Members[:1], &v1alpha1.ExternalStatefulSet{Replicas: 3}
	expect(t, serving(e).run(t, 0, "milvus"), "milvus: Quorate, at risk", "Healthy voters: 1 of 1. Voter failures tolerated: 0.")
	e.Status.StatefulSet.Replicas = 1
	expect(t, serving(e).run(t, 0, "milvus"), "milvus: Quorate", "!at risk")
}
