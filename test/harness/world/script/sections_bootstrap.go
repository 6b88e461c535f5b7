package script

import (
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/quorate/quorate/api/v1alpha1"
)

const movedEtcd = `apiVersion: quorate.dev/v1alpha1
kind: Etcd
metadata:
  name: moved
spec:
  replicas: 3
  etcd:
    bootstrapWithExistingCluster:
      members:
      - {name: source-0, peerURLs: ["https://source-0.old.example.com:2380"]}
      - {name: source-1, peerURLs: ["https://source-1.old.example.com:2380"]}
      - {name: source-2, peerURLs: ["https://source-2.old.example.com:2380"]}
      clientEndpoints: ["https://source-0.old.example.com:2379"]
`

const (
	patchMoved = "kubectl patch etcd/moved --type=json -p "
	listPath   = "/spec/etcd/bootstrapWithExistingCluster"
)

var (
	joiningSource = Busy(v1alpha1.ScaleOut, 0, 3).Bootstrapped(false).Joined("source-0", "source-1", "source-2")
	stuckJoining  = joiningSource.With(v1alpha1.ConditionStalled, metav1.ConditionTrue, "PodUnschedulable")
	sharing       = Idle(3).Bootstrapped(true).Joined("source-0", "source-1", "source-2")
	leavingSource = Busy(v1alpha1.RemoveBootstrapMembers, 3, 3).Bootstrapped(true).Joined("source-0", "source-1", "source-2")
)

var bootstrap = Section{
	Title: "Migrating from an existing cluster",
	Line:  "Removing an entry from the bootstrap list removes that member from etcd, so it is refused during another membership change.",
	Steps: []Step{
		{Name: "join an existing cluster", Command: "kubectl apply -f -", Input: movedEtcd, Want: allowed("etcd.quorate.dev/moved created")},
		{
			Name:    "remove a bootstrap member while joining",
			Before:  []Action{joiningSource.records("etcd/moved", "ScaleOperationInProgress is True, ScalingOut; joining three existing members")},
			Command: patchMoved + `'[{"op":"remove","path":"` + listPath + `/members/2"}]'`,
			Want:    refused("bootstrap-removal-blocked", "Removing bootstrap member source-2 is refused", "ScalingOut is in progress", waitForEnd),
		},
		{
			Name:    "change the endpoints while joining",
			Command: patchMoved + `'[{"op":"replace","path":"` + listPath + `/clientEndpoints","value":["https://elsewhere.example.com:2379"]}]'`,
			Want: refused("bootstrap-frozen-until-joined", "https://elsewhere.example.com:2379 could belong to a different cluster",
				"Keep one of the current endpoints, such as https://source-0.old.example.com:2379"),
		},
		{
			Name: "unset the bootstrap list while joining", Command: patchMoved + `'[{"op":"remove","path":"` + listPath + `"}]'`,
			Want: refused("bootstrap-unset-blocked", "ScalingOut is in progress", waitForEnd),
		},
		{
			Name: "remove spec.etcd while joining", Command: patchMoved + `'[{"op":"remove","path":"/spec/etcd"}]'`,
			Want: refused("bootstrap-unset-blocked", "ScalingOut is in progress", waitForEnd),
		},
		{
			Name:    "reorder the bootstrap list",
			Command: patchMoved + `'[{"op":"move","from":"` + listPath + `/members/2","path":"` + listPath + `/members/0"}]'`,
			Want:    allowed("patched"),
		},
		{
			Name:    "hibernate during a stalled join",
			Before:  []Action{stuckJoining.records("etcd/moved", "Stalled is also True")},
			Command: "kubectl scale etcd/moved --replicas=0",
			Want:    refused("shared-not-to-zero", "Scaling from 3 to 0 is refused", waitForEnd, giveUpJoin),
		},
		{Name: "scale in during a stalled join", Command: "kubectl scale etcd/moved --replicas=1 --dry-run=server", Want: allowed("scaled")},
		{
			Name:    "two changes in one update",
			Before:  []Action{sharing.records("etcd/moved", "all members have joined, no operation in progress")},
			Command: patchMoved + `'[{"op":"remove","path":"` + listPath + `/members/0"},{"op":"replace","path":"/spec/replicas","value":5}]'`,
			Want:    refused("one-change-at-a-time", "Changing replicas from 3 to 5 and removing bootstrap member source-2", "these operations must run one at a time", "Apply one change, wait until condition ScaleOperationInProgress is False"),
		},
		{
			Name: "hibernate during a migration", Command: "kubectl scale etcd/moved --replicas=0",
			Want: refused("shared-not-to-zero", "still has bootstrap members (3, including source-0)", "Unset bootstrapWithExistingCluster"),
		},
		{
			Name: "remove a bootstrap member after joining", Command: patchMoved + `'[{"op":"remove","path":"` + listPath + `/members/0"}]'`,
			Want: allowed("patched"),
		},
		{
			Name:    "re-add a bootstrap member during its removal",
			Before:  []Action{leavingSource.records("etcd/moved", "ScaleOperationInProgress is True, BootstrapMembersRemoval of source-2")},
			Command: patchMoved + `'[{"op":"add","path":"` + listPath + `/members/-","value":{"name":"source-2","peerURLs":["https://source-2.old.example.com:2380"]}}]'`,
			Want:    refused("bootstrap-readd-blocked", "Adding back bootstrap member source-2 is refused", "BootstrapMembersRemoval is in progress", waitForEnd),
		},
		{
			Name: "scale out during bootstrap removal", Command: "kubectl scale etcd/moved --replicas=5",
			Want: refused("scale-out-blocked", "BootstrapMembersRemoval is in progress", waitForEnd),
		},
		{
			Name: "scale in during bootstrap removal", Command: "kubectl scale etcd/moved --replicas=1",
			Want: refused("scale-in-blocked", "BootstrapMembersRemoval is in progress", waitForEnd),
		},
	},
}
