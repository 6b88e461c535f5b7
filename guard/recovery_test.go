package guard_test

import (
	"cmp"
	"fmt"
	"strings"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/guard"
)

// withDisks has a voter for each letter: a digit is the index of its log.
func withDisks(disks string) *v1alpha1.Etcd {
	e := &v1alpha1.Etcd{Spec: v1alpha1.EtcdSpec{Replicas: new(int32(len(disks)))}, Status: v1alpha1.EtcdStatus{ClusterID: "c1"}}
	for i, c := range disks {
		d := v1alpha1.MemberDisk{Name: fmt.Sprint("m-", i), State: map[rune]v1alpha1.DiskState{'-': v1alpha1.DiskEmpty, 'x': v1alpha1.DiskDamaged, '?': v1alpha1.DiskUnknown}[c]}
		if d.State == "" {
			d.State, d.Index = v1alpha1.DiskLog, int64(c-'0')
		}
		e.Status.Disks = append(e.Status.Disks, d)
		e.Status.Members = append(e.Status.Members, v1alpha1.EtcdMember{Name: d.Name, Role: v1alpha1.RoleVoter})
	}
	return e
}

func TestPlanRecovery(t *testing.T) {
	for _, c := range []struct {
		disks, without, kind string
		change               func(*v1alpha1.EtcdStatus)
		want                 string
	}{
		{disks: "-5x", want: "m-1 []"},
		{disks: "-5-7-", want: "m-3 []"},
		{disks: "-55", want: "can regain its quorum"},
		{disks: "-5?", want: "can regain its quorum"},
		{disks: "???", want: "can regain its quorum"},
		{disks: "?5?", without: "m-0", want: "can regain its quorum"},
		{disks: "?5?", without: "m-0 m-2", want: "m-1 [m-0 m-2]"},
		{disks: "-57", without: "m-2", want: "m-1 []"},
		{disks: "-5-?-", want: "may have newer writes: m-3"},
		{disks: "-x-", want: "No member has any data"},
		{disks: "-5-", without: "m-3", want: "not a member of this Etcd"},
		{disks: "-5-7", change: func(s *v1alpha1.EtcdStatus) { s.Members[3].Role = v1alpha1.RoleLearner }, want: "m-3 []"},
		{disks: "-5-7", change: func(s *v1alpha1.EtcdStatus) { s.Members[0].Role = v1alpha1.RoleLearner }, want: "can regain its quorum"},
		// The last member list is from before the others joined.
		{disks: "5--", change: func(s *v1alpha1.EtcdStatus) { s.Members = s.Members[:1] }, want: "can regain its quorum"},
		{disks: "5--", without: "m-1 m-2", change: func(s *v1alpha1.EtcdStatus) { s.Members = s.Members[:1] }, want: "m-0 []"},
		{disks: "-55", change: func(s *v1alpha1.EtcdStatus) { s.Members = nil }, want: "can regain its quorum"},
		{disks: "-5-", change: func(s *v1alpha1.EtcdStatus) { s.Members[0].Name = "source-0" }, want: "shares its cluster"},
		{disks: "-5-", change: func(s *v1alpha1.EtcdStatus) { s.Recovery = &v1alpha1.Recovery{Operation: "a"} }, want: "a is in progress"},
		{disks: "-5-", change: func(s *v1alpha1.EtcdStatus) { s.Conditions = []metav1.Condition{{Type: "Quorate", Status: "True"}} }, want: "has a quorum"},
		{disks: "?x-", kind: "restore", want: "m-2 []"},
		{disks: "?", kind: "restore", without: "m-0", want: "All members are excluded"},
		{disks: "", kind: "restore", want: "is hibernated"},
	} {
		e := withDisks(c.disks)
		if c.change != nil {
			c.change(&e.Status)
		}
		p := guard.PlanRecovery(e, v1alpha1.EtcdOperationSpec{Kind: cmp.Or(c.kind, "recover-quorum"), Without: strings.Fields(c.without)})
		if got := cmp.Or(p.Blocked, fmt.Sprint(p.Founder.Name, " ", p.Abandoned)); !strings.Contains(got, c.want) {
			t.Errorf("%s without %q: got %q, want %q", c.disks, c.without, got, c.want)
		}
	}
}

func TestSharedClusterIsNotReplaced(t *testing.T) {
	const shares = "The Etcd shares its cluster with members that Quorate cannot stop, and they could continue as a second cluster. "
	const hasQuorum = shares + "The cluster has a quorum, so finish or cancel the migration first, " +
		"or remove members that are gone for good with etcdctl member remove."
	const outdated = "The Etcd is decommissioned: its cluster has continued without its members, so their data is outdated. " +
		"If that cluster is lost, create a new Etcd from the newest backup with spec.etcd.restoreFrom."
	const refused = shares + "The status does not identify those members. Upgrade Quorate and its CRDs, " +
		"and delete one of this Etcd's pods to upgrade its agent. Otherwise, create a new Etcd with spec.etcd.restoreFrom. " +
		"To keep the latest writes, use a snapshot of a surviving member (etcdctl snapshot save, then quorate backup import). " +
		"If etcdctl cannot log in without a quorum, copy data/member/snap/db from a stopped member, and import it with --member-database."
	type conditions = []metav1.Condition
	var (
		shared    = metav1.Condition{Type: v1alpha1.ConditionClusterShared, Status: metav1.ConditionTrue, Reason: v1alpha1.ReasonSharedWithEtcd}
		abandoned = metav1.Condition{Type: v1alpha1.ConditionClusterShared, Status: metav1.ConditionTrue, Reason: v1alpha1.ReasonMembersAbandoned}
		quorate   = metav1.Condition{Type: v1alpha1.ConditionQuorate, Status: metav1.ConditionTrue}
		joined    = metav1.Condition{Type: v1alpha1.ConditionBootstrappedWithExistingCluster, Status: metav1.ConditionTrue}
		retired   = metav1.Condition{Type: v1alpha1.ConditionReady, Status: metav1.ConditionFalse, Reason: v1alpha1.ReasonDecommissioned}
	)
	for name, c := range map[string]struct {
		conditions conditions
		other      string
		hasSource  bool
		want       string
	}{
		"only the condition shows the others": {conditions: conditions{shared}, want: refused},
		"only a duplicate name shows them":    {other: "m-0", want: refused},
		"decommissioned":                      {conditions: conditions{retired}, want: outdated},
		"abandoned, with a quorum":            {conditions: conditions{abandoned, quorate}, other: "old-0", want: hasQuorum},
		"abandoned, without a quorum":         {conditions: conditions{abandoned}, other: "old-0"},
		"abandoned by the source":             {conditions: conditions{abandoned, joined}, other: "old-0", hasSource: true},
		"abandoned during the join":           {conditions: conditions{abandoned}, other: "old-0", hasSource: true, want: refused},
		"the source is still there":           {conditions: conditions{shared, joined}, hasSource: true, want: refused},
		"the source has left":                 {conditions: conditions{joined}, hasSource: true},
	} {
		e := withDisks("-5-")
		e.Status.Conditions = c.conditions
		if c.other != "" {
			e.Status.Members = append(e.Status.Members, v1alpha1.EtcdMember{Name: c.other, Role: v1alpha1.RoleVoter})
		}
		if c.hasSource {
			e.Status.SourceEndpoints = []v1alpha1.URL{"http://old.example.com:2379"}
		}
		for _, kind := range []string{v1alpha1.OperationRestore, v1alpha1.OperationRecoverQuorum} {
			if got := guard.PlanRecovery(e, v1alpha1.EtcdOperationSpec{Kind: kind}).Blocked; got != c.want {
				t.Errorf("%s, %s: got %q, want %q", name, kind, got, c.want)
			}
		}
	}
}

func TestRecoveryAsksBeforeItUsesDoubtfulData(t *testing.T) {
	const asks = `may be wrong. Restore a snapshot, or choose the member to recover from and try again. For m-`
	for name, c := range map[string]struct {
		disks, trust string
		disputed     bool
		want         string
	}{
		"the only log is corrupt":    {disks: "-5-", want: `For m-1 (log index 5, data known to be wrong), run "kubectl annotate --overwrite -n shop etcd/m quorate.dev/trust-member=a1".`},
		"the newest log is corrupt":  {disks: "-7-5-", want: asks + "1"},
		"a sound log is as new":      {disks: "-5-5-", want: "from m-3"},
		"a sound log is newer":       {disks: "-5-7-", want: "from m-3"},
		"the corrupt one is chosen":  {disks: "-5-", trust: "a1", want: "from m-1"},
		"the older one is chosen":    {disks: "-7-5-", trust: "a3", want: "from m-3"},
		"a lost one is chosen":       {disks: "-7-5-", trust: "a0", want: asks + "1"},
		"a dispute":                  {disks: "-5-7-", disputed: true, want: asks + "3"},
		"a dispute that was decided": {disks: "-5-7-", disputed: true, trust: "a3", want: "from m-3"},
	} {
		e := withDisks(c.disks)
		e.Namespace, e.Name, e.Annotations = "shop", "m", map[string]string{"quorate.dev/trust-member": c.trust}
		for i := range e.Status.Members {
			e.Status.Members[i].ID = v1alpha1.HexID(fmt.Sprint("a", i))
		}
		e.Status.Repair = v1alpha1.RepairStatus{CorruptMembers: []v1alpha1.HexID{"a1"}, DataDisputed: c.disputed}
		p := guard.PlanRecovery(e, v1alpha1.EtcdOperationSpec{Kind: v1alpha1.OperationRecoverQuorum})
		if got := cmp.Or(p.Blocked, "from "+p.Founder.Name); !strings.Contains(got, c.want) {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}
