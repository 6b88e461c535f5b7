package etcd

import (
	"cmp"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/guard"
	"github.com/quorate/quorate/internal/member/agent"
	"github.com/quorate/quorate/reconcilers/etcd/internal/observe"
	"github.com/quorate/quorate/reconcilers/etcd/internal/render"
)

// withoutQuorum observes three members in the given states, such as "up dead empty".
func withoutQuorum(states string, change func(*v1alpha1.Etcd)) *features {
	f := observedWith(func(o *destroyedObjects) {
		for i, is := range strings.Fields(states) {
			pod, disk := o.pods[i], v1alpha1.MemberDisk{Name: fmt.Sprint("main-", i), State: v1alpha1.DiskUnknown}
			pod.CreationTimestamp, pod.Spec.NodeName = metav1.NewTime(destroyedAt.Add(-time.Hour)), fmt.Sprint("node-", i)
			pod.Status.Conditions = nil
			exit := func(message string) []corev1.ContainerStatus {
				return []corev1.ContainerStatus{{
					Name: render.EtcdContainer, RestartCount: 4, State: corev1.ContainerState{Waiting: &corev1.ContainerStateWaiting{Reason: "CrashLoopBackOff"}},
					LastTerminationState: corev1.ContainerState{Terminated: &corev1.ContainerStateTerminated{ExitCode: 1, Message: message}},
				}}
			}
			pod.Status.InitContainerStatuses = []corev1.ContainerStatus{{Name: render.PrepareContainer, State: corev1.ContainerState{Terminated: &corev1.ContainerStateTerminated{}}}}
			pod.Status.ContainerStatuses = []corev1.ContainerStatus{{Name: render.EtcdContainer, State: corev1.ContainerState{Running: &corev1.ContainerStateRunning{}}}}
			switch is {
			case "up":
				disk.State = v1alpha1.DiskLog
			case "empty":
				disk.State = v1alpha1.DiskEmpty
			case "damaged":
				disk.State = v1alpha1.DiskDamaged
			case "torn":
				disk.State, pod.Status.ContainerStatuses = v1alpha1.DiskDamaged, nil
				pod.Status.InitContainerStatuses[0].State.Terminated = &corev1.ContainerStateTerminated{ExitCode: agent.ExitCheckFailed, Message: "ErrMembershipCheckFailed: a record is torn"}
			case "crashing":
				disk.State, pod.Status.ContainerStatuses = v1alpha1.DiskLog, exit("panic: invalid database")
			case "full":
				disk.State, pod.Status.ContainerStatuses = v1alpha1.DiskLog, exit("write: no space left on device")
			case "dead":
				pod.Status.Conditions = []corev1.PodCondition{{Type: corev1.ContainersReady, Status: corev1.ConditionTrue}}
			case "pending":
				pod.Spec.NodeName, pod.Status = "", corev1.PodStatus{Conditions: []corev1.PodCondition{{Type: corev1.PodScheduled, Status: corev1.ConditionFalse}}}
			}
			o.etcd.Status.Disks = append(o.etcd.Status.Disks, disk)
		}
	})
	e := f.state.Etcd
	e.Status.ClusterID, e.Status.Members, f.state.ViewErr = "c1", nil, errors.New("no leader")
	for _, d := range e.Status.Disks {
		e.Status.Members = append(e.Status.Members, v1alpha1.EtcdMember{Name: d.Name, Role: v1alpha1.RoleVoter})
	}
	if change != nil {
		change(e)
	}
	observe.ReportListError(f.state, f.out)
	return f
}

func TestLostQuorumComesWithItsNextStep(t *testing.T) {
	const recoverBoth = "--recover-quorum --without main-1 --without main-2"
	for _, c := range []struct {
		name, states string
		change       func(*v1alpha1.Etcd)
		flags, says  string
	}{
		{"two nodes are dead", "up dead dead", nil, recoverBoth, "Bring the nodes back, and their members rejoin automatically. " +
			"(2) If the nodes of main-1, main-2 will not return, make sure that they are powered off. " +
			"(3) If other nodes can attach the volumes, move the pods, which loses nothing " +
			"(kubectl taint node node-1 node-2 node.kubernetes.io/out-of-service=nodeshutdown:NoExecute). " +
			"(4) As a last resort, recover from the surviving members. Run this command, which shows its plan first: "},
		{"the Nodes of local volumes were deleted", "up pending pending", nil, recoverBoth,
			"make sure that they are powered off. (4) As a last resort, recover"},
		{"a node is dead and a volume is empty", "up empty dead", nil, "--recover-quorum --without main-2", "If the nodes of main-2 will not return"},
		{"two volumes are empty", "up empty empty", nil, "--recover-quorum", "As a last resort, recover from the surviving members"},
		{"two members crash", "up crashing crashing", nil, recoverBoth,
			"Continue only if the logs show that the data of main-1, main-2 is damaged."},
		{"the only survivor crashes", "crashing dead dead", nil, recoverBoth, "If the nodes of main-1, main-2"},
		{"the survivor's agent is silent", "silent dead dead", nil, recoverBoth, "A recovery needs the pods of main-0 to run, and their agents to be reachable on port 8081."},
		{"the only data is on a dead node", "dead empty empty", nil, "--without-undo --without main-0", "Bring the nodes of main-0 back if you can, because their volumes may have the newest data."},
		{"all volumes are empty", "empty empty empty", nil, "--without-undo", "As a last resort, restore from a backup"},
		{"the only data has a damaged log", "damaged empty empty", nil, "--without-undo", "the database there may be newer than any backup"},
		{"a power failure has torn two logs", "up torn torn", nil, "--recover-quorum", "The agents of main-1, main-2 report ErrMembershipCheckFailed. Follow their messages first"},
		{"the nodes of two volumes are unknown", "up pending pending", nil, recoverBoth, "Nothing is lost if the pods of main-1, main-2 can be scheduled"},
		{"the Etcd is paused", "up dead dead", func(e *v1alpha1.Etcd) { e.Spec.Paused = true }, recoverBoth,
			"Unset spec.paused and run this command"},

		{"all nodes are dead", "dead dead dead", nil, "",
			"As a last resort, create a new Etcd from a backup, with target: {latest: true} in spec.etcd.restoreFrom."},
		{"the cluster is shared", "up dead dead", func(e *v1alpha1.Etcd) { e.Status.SourceEndpoints = []v1alpha1.URL{"http://old.example.com:2379"} }, "", "use a snapshot of a surviving member"},
		{"all members crash", "crashing crashing crashing", nil, "", "restore a backup only if there is none"},
		{"two volumes are full", "up full full", nil, "", "increase spec.storage.size"},
		{"a majority still has its data", "up up dead", nil, "", "Bring the nodes back"},
		{"only the agents are silent", "silent silent silent", nil, "", "No quorum"},
		{"a pod waits for its retained volume", "up pending empty", func(e *v1alpha1.Etcd) {
			e.Status.RetainedVolumes = []v1alpha1.RetainedVolume{{Member: "main-1"}}
		}, "", "No quorum"},
	} {
		t.Run(c.name, func(t *testing.T) {
			f := withoutQuorum(c.states, c.change)
			noError(t, f.status.Update(t.Context()))
			e, want := f.state.Etcd, ""
			if c.flags != "" {
				want = "quorate restore etcd main -n plant " + c.flags + " --override --follow"
			}
			if e.Status.RecoveryCommand != want {
				t.Errorf("status.recoveryCommand is %q, want %q", e.Status.RecoveryCommand, want)
			}
			for _, kind := range []string{v1alpha1.ConditionQuorate, v1alpha1.ConditionReady} {
				// Nothing may follow the command, not even a period.
				got := f.out.Condition(kind).Message
				if !strings.Contains(got, c.says) || !strings.HasSuffix(got, want) || want == "" && strings.Contains(got, "quorate restore") ||
					strings.Contains(got, "recreate the Etcd") {
					t.Errorf("%s says\n%s\nwant %q, and the command %q at the end", kind, got, c.says, want)
				}
			}
			if got := checkProblems(t, e, cmp.Or(want, "kubectl ")); want != "" && got != want {
				t.Errorf("quorate status has the command %q, want %q", got, want)
			}
			if order := orderOf(want); want != "" && !strings.Contains(c.states, "silent") {
				e.Spec.Paused = false
				if guard.PlanRecovery(e, order).Blocked != "" {
					t.Errorf("the command is refused: %s", guard.PlanRecovery(e, order).Blocked)
				}
			}
		})
	}
}

func TestUnschedulableMajorityNeedsNoRecoveryWhileItsNodesAreReady(t *testing.T) {
	taint := func(key string) func(*corev1.Node) {
		return func(n *corev1.Node) { n.Spec.Taints = []corev1.Taint{{Key: key, Effect: corev1.TaintEffectNoSchedule}} }
	}
	for name, c := range map[string]struct {
		change    func(*corev1.Node)
		isAdvised bool
	}{
		"cordoned":            {func(n *corev1.Node) { n.Spec.Unschedulable = true }, false},
		"full":                {func(n *corev1.Node) { n.Status.Allocatable = nil }, false},
		"tainted by a cordon": {taint(corev1.TaintNodeUnschedulable), false},
		"short of disk space": {taint(corev1.TaintNodeDiskPressure), false},
		"reserved for others": {taint("example.com/gpu"), true},
		"not ready":           {func(n *corev1.Node) { n.Status.Conditions = nil }, true},
		"replaced":            {func(n *corev1.Node) { *n = *readyNode("new-" + n.Name) }, true},
	} {
		t.Run(name, func(t *testing.T) {
			l := healthyLifeWithTLS(t)
			l.r.Recovery = true
			l.bindVolumes()
			put(l.apiStore, readyNode(l.pod(0).Spec.NodeName))
			for _, i := range []int{1, 2} {
				pod, node := l.pod(i), readyNode(l.pod(i).Spec.NodeName)
				onNode := []corev1.NodeSelectorRequirement{{Key: corev1.LabelHostname, Operator: corev1.NodeSelectorOpIn, Values: []string{node.Name}}}
				one[*corev1.PersistentVolume](l.apiStore, l.claim(i).Spec.VolumeName).Spec.NodeAffinity = &corev1.VolumeNodeAffinity{
					Required: &corev1.NodeSelector{NodeSelectorTerms: []corev1.NodeSelectorTerm{{MatchExpressions: onNode}}},
				}
				pod.Spec.NodeName, pod.Status = "", corev1.PodStatus{Conditions: []corev1.PodCondition{{Type: corev1.PodScheduled, Status: corev1.ConditionFalse}}}
				c.change(node)
				put(l.apiStore, node)
			}
			l.pod(0).Status.PodIP = "192.0.2.1"
			l.r.agents = onlyAgent{l, "main-0"}
			l.failCalls(errSilent)
			for range 3 { // The later reconciles do not list the Nodes again.
				l.reconcileOnly(1)
				l.wantStatus("pod cannot be scheduled")
				if said := l.allMessages(); strings.Contains(said, "recover") != c.isAdvised || (l.etcd().Status.RecoveryCommand != "") != c.isAdvised {
					t.Fatalf("want a recovery to be advised: %t\n%s", c.isAdvised, said)
				}
			}
		})
	}
}

// onlyAgent lets the agent of one pod respond.
type onlyAgent struct {
	http.RoundTripper
	pod string
}

func (a onlyAgent) RoundTrip(request *http.Request) (*http.Response, error) {
	if !strings.HasPrefix(request.URL.Host, a.pod+".") {
		return nil, errSilent
	}
	return a.RoundTripper.RoundTrip(request)
}

func TestAdvisedRestoreKeepsTheRecordedChanges(t *testing.T) {
	for states, flags := range map[string]string{"empty empty empty": "--without-undo --latest", "up empty empty": "--recover-quorum"} {
		f := withoutQuorum(states, nil)
		f.state.RestoreFlags = []string{"--latest"}
		noError(t, f.status.Update(t.Context()))
		if got, want := f.state.Etcd.Status.RecoveryCommand, "quorate restore etcd main -n plant "+flags+" --override --follow"; got != want {
			t.Errorf("%s: got %q, want %q", states, got, want)
		}
	}
}

func TestOutageKeepsAnotherErrorWithItsCode(t *testing.T) {
	const other = "Cannot reach the existing cluster."
	f := withoutQuorum("up dead dead", nil)
	f.out.Fail(v1alpha1.ErrListMembers, other)
	noError(t, f.status.Update(t.Context()))
	got := f.out.Status.LastErrors
	if got[0].Description != f.out.Condition(v1alpha1.ConditionQuorate).Message || got[1].Description != other {
		t.Errorf("got %+v, want the outage with its remedy, and %q", got, other)
	}
}

func TestRefusedRestoreIsNotAdvised(t *testing.T) {
	f := withoutQuorum("empty empty empty", nil)
	f.state.RestoreObstacle = "The backup has two histories"
	noError(t, f.status.Update(t.Context()))
	command, message := f.out.Status.RecoveryCommand, f.out.Condition(v1alpha1.ConditionQuorate).Message
	if command != "" || !strings.Contains(message, f.state.RestoreObstacle) {
		t.Errorf("got the command %q, and the message %q", command, message)
	}
}

// orderOf returns the operation that a command line asks for.
func orderOf(command string) v1alpha1.EtcdOperationSpec {
	order, args := v1alpha1.EtcdOperationSpec{Kind: v1alpha1.OperationRestore}, strings.Fields(command)
	for i, arg := range args {
		switch arg {
		case "--recover-quorum":
			order.Kind = v1alpha1.OperationRecoverQuorum
		case "--allow-unchecked-foreign":
			order.AllowUncheckedForeign = true
		case "--without":
			order.Without = append(order.Without, args[i+1])
		case "--without-foreign":
			for id := range strings.SplitSeq(args[i+1], ",") {
				order.WithoutForeign = append(order.WithoutForeign, v1alpha1.HexID(id))
			}
		}
	}
	return order
}

func TestLongDiagnosisLeavesRoomForTheCommand(t *testing.T) {
	f := withoutQuorum("up pending pending", nil)
	f.state.Pods[1].Status.Conditions[0].Message = strings.Repeat("no node fits, ", 400)
	noError(t, f.status.Update(t.Context()))
	if got := f.out.Condition(v1alpha1.ConditionQuorate).Message; !strings.HasSuffix(got, "--without main-2 --override --follow") {
		t.Errorf("the message ends with %q", got[max(0, len(got)-80):])
	}
}

// The alerts read the command from a metric, which must never have an outdated one.
func TestRecoveryCommandIsAMetric(t *testing.T) {
	registry := prometheus.NewRegistry()
	m, err := NewMetrics(registry)
	noError(t, err)
	for _, states := range []string{"up dead dead", "up empty dead", "up up dead"} {
		f := withoutQuorum(states, nil)
		f.out.Metrics = m.collectors
		noError(t, f.status.Update(t.Context()))
		families, err := registry.Gather()
		noError(t, err)
		var got string
		for _, family := range families {
			for _, series := range family.GetMetric() {
				if family.GetName() == "quorate_etcd_recovery_info" {
					got += series.GetLabel()[0].GetValue()
				}
			}
		}
		if want := f.state.Etcd.Status.RecoveryCommand; got != want || (got == "") != (states == "up up dead") {
			t.Errorf("%s: the metric has %q, and the status %q", states, got, want)
		}
	}
}
