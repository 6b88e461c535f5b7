package cluster

import (
	"errors"
	"fmt"
	"maps"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/guard"
	"github.com/quorate/quorate/internal/base/conditions"
	"github.com/quorate/quorate/internal/controlplane"
	"github.com/quorate/quorate/internal/etcd"
	"github.com/quorate/quorate/internal/operate/report"
	"github.com/quorate/quorate/internal/talos"
	"github.com/quorate/quorate/internal/testing/statusscreen"
)

var (
	errBundle = fmt.Errorf("Secret default/quay-talos: %w: the bundle is empty", talos.ErrBundle)
	errOther  = fmt.Errorf("list the members of etcd at [https://192.0.2.1:2379]: %w: b, and not a", etcd.ErrOtherCluster)
	errList   = errors.New("list the members of etcd at\n[https://192.0.2.1:2379]: context deadline exceeded")
)

func voter(n int) guard.Member {
	return guard.Member{
		ID: uint64(n), Name: fmt.Sprintf("cp-%d", n), PeerURLs: []string{fmt.Sprintf("https://192.0.2.%d:2380", n)}, //nolint:gosec // small
		Started: true, Healthy: true,
	}
}

func but(m guard.Member, change func(*guard.Member)) guard.Member {
	change(&m)
	return m
}

func voters(n int) (out []guard.Member) {
	for i := range n {
		out = append(out, voter(i+1))
	}
	return out
}

func ill(m *guard.Member)       { m.Healthy = false }
func learner(m *guard.Member)   { m.Learner = true }
func unstarted(m *guard.Member) { m.Name, m.Started, m.Healthy = "", false, false }

// recorded is a machine with this member, or with none.
func recorded(name string, id v1alpha1.HexID) *v1alpha1.TalosMachine {
	m := &v1alpha1.TalosMachine{ObjectMeta: metav1.ObjectMeta{Name: name}}
	if id != "" {
		m.Status.EtcdMember = &v1alpha1.MachineEtcdMember{ID: id}
	}
	return m
}

func TestVerdict(t *testing.T) {
	three := voters(3)
	const unhealthy = "Not all etcd members are healthy voters: "
	const givesUp = "(1) Talos stops trying to promote a learner after 10 minutes or a reboot. In that case, "
	const removeLearner = "remove cp-5 (talosctl -n 192.0.2.1 etcd remove-member 0000000000000005). (2) " +
		"If its node still exists, then wipe that node's EPHEMERAL volume, and its ETCD partition if it has one, so that it joins again."
	const fewer = " Approve another TalosMachine, or lower the count (to 1, 3 or 5) to shrink the cluster."
	cases := []struct {
		name         string
		facts        facts
		reason, text string
	}{
		{"as asked", facts{members: three, approved: 3, count: 3},
			"AsAsked", "Approved control plane nodes: 3. All etcd members are healthy voters."},
		{"two objects for one machine", facts{members: three, approved: 3, count: 3, twins: controlplane.Twins([]*v1alpha1.TalosMachine{
			recorded("cp-2", "a2"), recorded("cp-3", "a3"), recorded("cp-3-old", "a3"), recorded("cp-4", ""), recorded("cp-5", ""),
		})}, "ControlPlaneCountDiffers", "TalosMachines cp-3 and cp-3-old refer to the same machine. " +
			"Delete one of cp-3 and cp-3-old; this does not affect the machine."},
		{"no bundle", facts{err: errBundle, approved: 3, count: 3},
			"SecretsBundleUnusable", "Cannot connect to the control plane nodes: Secret default/quay-talos: the secrets bundle is unusable: the bundle is empty."},
		{"another cluster", facts{err: errOther, approved: 3, count: 3},
			"OtherCluster", "The responding etcd cluster does not match status.clusterID, so Quorate makes no changes: list the members of etcd at [https://192.0.2.1:2379]: another cluster answers: b, and not a. Correct spec.endpoint of the TalosMachines, or the secrets bundle."},
		{"no list", facts{err: errList, approved: 3, count: 3},
			"NoQuorum", "Cannot list the etcd members: list the members of etcd at [https://192.0.2.1:2379]: context deadline exceeded."},
		{"nobody is approved", facts{err: controlplane.ErrNoControlPlane, count: 3},
			"ControlPlaneCountDiffers", "Approved control plane nodes: 0, but spec.controlPlane.count is 3." + fewer},
		{"no quorum in the list", facts{members: []guard.Member{three[0], but(three[1], ill), but(three[2], ill)}, complaints: map[uint64]string{2: "connection refused"}, approved: 3, count: 3},
			"NoQuorum", "The etcd cluster has no quorum: 1 of 3 voters healthy, quorum 2. " + unhealthy +
				"cp-2 is unhealthy: connection refused; cp-3 is unhealthy: it is not responding."},
		{"one is ill, one has not started, one learns", facts{members: append(voters(3), but(voter(4), unstarted), but(voter(5), learner), but(voter(6), ill)), approved: 5, count: 5},
			"MemberUnhealthy", unhealthy + "cp-5 is still a learner; cp-6 is unhealthy: it is not responding; " +
				"https://192.0.2.4:2380 has not started. " +
				"No other node can join while cp-5 is a learner. " +
				givesUp + removeLearner},
		{"a learner's machine is known", facts{members: append(voters(3), but(voter(5), learner)), hosts: map[uint64]string{5: "cp-5.example.com"}, approved: 3, count: 3},
			"MemberUnhealthy", unhealthy + "cp-5 is still a learner. No other node can join while cp-5 is a learner. " + givesUp +
				"and only then, a wipe of its node makes cp-5 join again. " +
				"(2) Before such a wipe, list the node's volumes (talosctl -n cp-5.example.com get volumestatus). " +
				"(3) Only if the earlier steps allow it, and ETCD is listed as a partition, wipe cp-5.example.com " +
				"(talosctl -n cp-5.example.com reset --graceful=false --reboot --system-labels-to-wipe EPHEMERAL,ETCD). " +
				"(4) Only if they allow it, and ETCD is no partition, wipe cp-5.example.com: " +
				"talosctl -n cp-5.example.com reset --graceful=false --reboot --system-labels-to-wipe EPHEMERAL"},
		{"a learner is dead, and its address responds", facts{members: append(voters(3), but(but(voter(5), learner), ill)), hosts: map[uint64]string{5: "192.0.2.5"}, approved: 3, count: 3},
			"MemberUnhealthy", unhealthy + "cp-5 is unhealthy: it is not responding. No other node can join while cp-5 is a learner. " +
				givesUp + removeLearner},
		{"unchecked voters", facts{members: three, uncheckedVoters: []string{"cp-2"}, approved: 3, count: 3},
			"AsAsked", "Approved control plane nodes: 3. All etcd members are healthy voters. " +
				"Could not check etcd's voters on cp-2. The TalosMachine's condition WrongVoters has the cause."},
		{"a learner has not started", facts{members: append(voters(3), but(but(voter(4), learner), unstarted)), approved: 3, count: 3},
			"MemberUnhealthy", unhealthy + "https://192.0.2.4:2380 has not started. " +
				"No other node can join while https://192.0.2.4:2380 is a learner. " +
				"If https://192.0.2.4:2380 does not start within a few minutes, remove it: " +
				"talosctl -n 192.0.2.1 etcd remove-member 0000000000000004"},
		{"wrong voters, and no list", facts{err: errList, wrongVoters: []string{"cp-1"}, approved: 3, count: 3},
			"WrongVoters", "etcd has the wrong voters on cp-1, and may lose acknowledged writes. " +
				"Cannot list the etcd members: list the members of etcd at [https://192.0.2.1:2379]: context deadline exceeded. " +
				"Do not reboot a control plane node. The TalosMachine's condition WrongVoters has the remedy."},
		{"one has no member", facts{members: three[:2], without: []string{"cp-3"}, approved: 3, count: 3},
			"MemberUnhealthy", unhealthy + "TalosMachine cp-3 has no etcd member."},
		{"a stranger", facts{members: voters(4), unknown: []stranger{{Member: voter(4)}}, approved: 3, count: 3},
			"UnknownEtcdMember", "etcd member cp-4 at https://192.0.2.4:2380 does not match any approved TalosMachine. " +
				"Approve the TalosMachine of cp-4, or reset the node."},
		{"rejoined", facts{members: voters(4), unknown: []stranger{{Member: voter(4), rejoined: true}}, approved: 3, count: 3},
			"UnknownEtcdMember", "etcd member cp-4 at https://192.0.2.4:2380 rejoined after it was removed, and Quorate will remove it again. " +
				"Reset or power off the node of cp-4 to prevent it from rejoining."},
		{"rejoined and withheld, and a stranger that is ill", facts{
			members: append(voters(4), but(voter(5), ill)), approved: 3, count: 3,
			unknown: []stranger{{Member: voter(4), rejoined: true, hindered: "the lock is held"}, {Member: but(voter(5), unstarted)}}},
			"MemberUnhealthy", unhealthy + "cp-5 is unhealthy: it is not responding. " +
				"etcd member cp-4 at https://192.0.2.4:2380 rejoined after it was removed, and Quorate will remove it again once this is resolved: " +
				"the lock is held. etcd member https://192.0.2.5:2380 does not match any approved TalosMachine. " +
				"(1) Reset or power off the node of cp-4 to prevent it from rejoining. " +
				"(2) Approve the TalosMachine of https://192.0.2.5:2380, or reset the node."},
		{"too few", facts{members: voters(2), approved: 2, count: 3},
			"ControlPlaneCountDiffers", "Approved control plane nodes: 2, but spec.controlPlane.count is 3." + fewer},
		{"too many", facts{members: voters(4), approved: 4, count: 3},
			"ControlPlaneCountDiffers", "Approved control plane nodes: 4, but spec.controlPlane.count is 3. Delete a TalosMachine that is not needed, or raise the count (to 1, 3 or 5) to grow the cluster."},
	}
	for _, c := range cases {
		t.Run(c.name, func(t *testing.T) {
			ready, reason, p := verdict(c.facts)
			text := conditions.Describe(p)
			if ready != (c.reason == "AsAsked") || reason != c.reason || text != c.text {
				t.Errorf("got  %t %s: %s\nwant %s: %s", ready, reason, text, c.reason, c.text)
			}
			if !ready {
				checkScreen(t, conditions.WithMessage(p))
			}
		})
	}
}

// checkScreen checks that quorate status has every step of a TalosCluster's problem, and reaches the first in time.
func checkScreen(t *testing.T, p v1alpha1.Problem) {
	t.Helper()
	c := v1alpha1.TalosCluster{ObjectMeta: metav1.ObjectMeta{Namespace: "default", Name: "quay"}}
	c.Status.Problems, c.Status.Conditions = []v1alpha1.Problem{p}, []metav1.Condition{
		{Type: v1alpha1.ConditionQuorate, Status: metav1.ConditionTrue},
		{Type: v1alpha1.ConditionReady, Status: metav1.ConditionFalse, Message: p.Message},
	}
	var steps []string
	for i, step := range p.Steps {
		steps = append(steps, fmt.Sprintf("%d. %s %s", i+1, step.Text, step.Command))
	}
	output := statusscreen.Of(report.Inventory{Clusters: v1alpha1.TalosClusterList{Items: []v1alpha1.TalosCluster{c}}})
	statusscreen.Check(t, output, "", steps...)
}

func TestReachableHosts(t *testing.T) {
	inspected := func(name string, id v1alpha1.HexID, reason string) *v1alpha1.TalosMachine {
		m := recorded(name, id)
		m.Status.Address = name + ".example.com"
		m.Status.Conditions = []metav1.Condition{{Type: v1alpha1.ConditionReady, Status: metav1.ConditionFalse, Reason: reason}}
		return m
	}
	got := reachableHosts([]*v1alpha1.TalosMachine{
		inspected("cp-1", "a1", v1alpha1.ReasonMemberUnhealthy), inspected("cp-2", "a2", v1alpha1.ReasonMachineUnreachable),
		inspected("cp-3", "a3", v1alpha1.ReasonOtherCluster), inspected("cp-4", "", v1alpha1.ReasonMemberUnhealthy), recorded("cp-5", "a5"),
	})
	if want := map[uint64]string{0xa1: "cp-1.example.com"}; !maps.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}

func TestQuorum(t *testing.T) {
	three := voters(3)
	cases := []struct {
		name         string
		seen         bool
		members      []guard.Member
		err          error
		is           metav1.ConditionStatus
		reason, text string
	}{
		{"all", true, three, nil, "True", "Quorate", "3 of 3 voters healthy, quorum 2."},
		{"enough", true, []guard.Member{three[0], three[1], but(three[2], ill)}, nil, "True", "Quorate", "2 of 3 voters healthy, quorum 2."},
		{"too few", true, []guard.Member{three[0], but(three[1], ill), but(three[2], ill)}, nil, "False", "NoQuorum", "1 of 3 voters healthy, quorum 2."},
		{"no list", false, nil, errList, "False", "NoQuorum", "Cannot list the etcd members: list the members of etcd at [https://192.0.2.1:2379]: context deadline exceeded."},
		{"no bundle", false, nil, errBundle, "Unknown", "SecretsBundleUnusable",
			"Cannot check the quorum: Secret default/quay-talos: the secrets bundle is unusable: the bundle is empty."},
		{"another cluster", false, nil, errOther, "Unknown", "OtherCluster",
			"Cannot check the quorum: list the members of etcd at [https://192.0.2.1:2379]: another cluster answers: b, and not a."},
		{"nobody to ask", false, nil, controlplane.ErrNoControlPlane, "Unknown", "ControlPlaneCountDiffers",
			"Cannot check the quorum: the cluster has no approved control plane TalosMachine."},
	}
	for _, c := range cases {
		t.Run(c.name, func(t *testing.T) {
			is, reason, p := quorum(c.seen, c.members, c.err)
			if text := conditions.Describe(p); is != c.is || reason != c.reason || text != c.text {
				t.Errorf("got  %s %s: %s\nwant %s %s: %s", is, reason, text, c.is, c.reason, c.text)
			}
		})
	}
}
