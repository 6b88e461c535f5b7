package script

import (
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/quorate/quorate/api/v1alpha1"
)

// The remedies that several steps must name.
const (
	waitForEnd  = "Wait until condition ScaleOperationInProgress is False"
	giveUpStuck = "If the scale-out is Stalled, you can cancel it by scaling back to exactly 3"
	giveUpJoin  = "If the join is Stalled, you can reduce spec.replicas (but not to 0) or delete this Etcd"
)

const mainEtcd = `apiVersion: quorate.dev/v1alpha1
kind: Etcd
metadata:
  name: main
spec:
  replicas: 3
`

var beginning = Section{
	Title: "A new Etcd",
	Line:  "A new Etcd has no status yet. The rules must allow changes to it, and must not fail on the missing fields.",
	Steps: []Step{
		{Name: "create", Command: "kubectl apply -f -", Input: mainEtcd, Want: allowed("etcd.quorate.dev/main created")},
		{Name: "first scale without status", Command: "kubectl scale etcd/main --replicas=5", Want: allowed("scaled")},
		{Name: "scale in before anything is recorded", Command: "kubectl scale etcd/main --replicas=3", Want: allowed("scaled")},
		{Name: "revert before anything is recorded", Command: "kubectl scale etcd/main --replicas=5", Want: allowed("scaled")},
		{
			Name: "an even size gets a warning", Command: "kubectl scale etcd/main --replicas=4 --dry-run=server",
			Want: Want{Rules: []string{"replicas-even"}, Says: []string{
				"Warning: spec.replicas: 4 members have a failure tolerance of 1, the same as 3", "use 3 or 5"}},
		},
		{Name: "printer columns", Command: "kubectl get etcd/main", Want: allowed("DESIRED", "QUORATE", "OPERATION")},
	},
}

var leaving = Section{
	Title: "During a scale-in",
	Line:  "While the controller removes members, adding members is refused, because overlapping changes could break quorum.",
	Steps: []Step{
		{Name: "scale in", Before: []Action{Idle(5).records("etcd/main", "5 members, no operation in progress")}, Command: "kubectl scale etcd/main --replicas=3", Want: allowed("scaled")},
		{
			Name:    "scale out by kubectl scale",
			Before:  []Action{Busy(v1alpha1.ScaleIn, 5, 3).records("etcd/main", "ScaleOperationInProgress is True, ScalingIn from 5 to 3")},
			Command: "kubectl scale etcd/main --replicas=5",
			Want:    refused("scale-out-blocked", "Scaling out from 3 to 5 replicas is refused", "ScalingIn is in progress", waitForEnd),
		},
		{
			Name: "scale out by kubectl patch", Command: `kubectl patch etcd/main --type=merge -p '{"spec":{"replicas":7}}'`,
			Want: refused("scale-out-blocked", "from 3 to 7 replicas", "ScalingIn is in progress", waitForEnd),
		},
		{
			Name: "scale out by kubectl apply", Command: "kubectl apply -f -",
			Input: "apiVersion: quorate.dev/v1alpha1\nkind: Etcd\nmetadata:\n  name: main\nspec:\n  replicas: 5\n",
			Want:  refused("scale-out-blocked", "from 3 to 5 replicas", "ScalingIn is in progress", waitForEnd),
		},
		{
			Name: "scale out as a dry run", Command: "kubectl scale etcd/main --replicas=5 --dry-run=server",
			Want: refused("scale-out-blocked", "from 3 to 5 replicas", waitForEnd),
		},
		{Name: "scale in further", Command: "kubectl scale etcd/main --replicas=1 --dry-run=server", Want: allowed("scaled")},
		{Name: "an unrelated change", Command: "kubectl annotate etcd/main example.com/ticket=4711", Want: allowed("annotated")},
	},
}

var joining = Section{
	Title: "During a scale-out",
	Line:  "While the controller adds members, scaling in is refused. The exception is that a stalled scale-out can be canceled.",
	Steps: []Step{
		{Name: "scale out", Before: []Action{Idle(3).records("etcd/main", "3 members, no operation in progress")}, Command: "kubectl scale etcd/main --replicas=5", Want: allowed("scaled")},
		{
			Name:    "scale in during scale-out",
			Before:  []Action{Busy(v1alpha1.ScaleOut, 3, 5).records("etcd/main", "ScaleOperationInProgress is True, ScalingOut from 3 to 5")},
			Command: "kubectl scale etcd/main --replicas=3",
			Want:    refused("scale-in-blocked", "Scaling in from 5 to 3 replicas is refused", "ScalingOut is in progress", waitForEnd, giveUpStuck),
		},
		{
			Name: "partly cancel a stalled scale-out",
			Before: []Action{Busy(v1alpha1.ScaleOut, 3, 5).
				With(v1alpha1.ConditionStalled, metav1.ConditionTrue, "PodUnschedulable").
				records("etcd/main", "Stalled is also True")},
			Command: "kubectl scale etcd/main --replicas=4",
			Want:    refused("scale-in-blocked", "from 5 to 4 replicas", "ScalingOut is in progress", giveUpStuck),
		},
		{Name: "cancel a stalled scale-out", Command: "kubectl scale etcd/main --replicas=3", Want: allowed("scaled")},
	},
}

var hibernation = Section{
	Title: "Hibernating and resuming",
	Line:  "Scaling to 0 stops all members and keeps their data, even during another change. The cluster resumes only at its previous size.",
	Steps: []Step{
		{
			Name:    "hibernate during a scale-in",
			Before:  []Action{Busy(v1alpha1.ScaleIn, 5, 3).records("etcd/main", "ScaleOperationInProgress is True, ScalingIn from 5 to 3")},
			Command: "kubectl scale etcd/main --replicas=0 --dry-run=server", Want: allowed("scaled"),
		},
		{
			Name: "hibernate three members", Before: []Action{Idle(3).records("etcd/main", "3 members, no operation in progress")},
			Command: "kubectl scale etcd/main --replicas=0", Want: allowed("scaled"),
		},
		{
			Name: "resume at a different size", Command: "kubectl scale etcd/main --replicas=5",
			Want: refused("wake-at-recorded-size", "Resuming with 5 replicas is refused", "was hibernated with 3 members", "Set spec.replicas to 3"),
		},
		{Name: "resume at the previous size", Command: "kubectl scale etcd/main --replicas=3", Want: allowed("scaled")},
	},
}
