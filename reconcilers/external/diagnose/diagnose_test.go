package diagnose

import (
	"flag"
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strings"
	"testing"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"

	"github.com/quorate/quorate/api/v1alpha1"
)

var update = flag.Bool("update", false, "rewrite testdata/problems.txt")

type scenario struct {
	name, container string
	change          func(world)
}

func TestOrdinaryStatesAreNoProblem(t *testing.T) {
	for _, s := range []scenario{
		{"healthy", asking, func(world) {}},
		{"a pod restarts", plain, func(w world) { w.restarts(1, 90*time.Second) }},
		{"a restarted pod has exited once", plain, func(w world) { w.waits(1, time.Minute, "CrashLoopBackOff", 1) }},
		{"a container with old crashes restarts", plain, func(w world) { w.waits(1, 5*time.Second, "CrashLoopBackOff", 9) }},
		{"an emptied member has not failed yet", asking, func(w world) { w.isEmptied(1); w.restarts(1, time.Minute) }},
		{"a new pod is about to add itself", asking, func(w world) { w.restarts(2, time.Minute); w.unlist(2) }},
		{"a pod is being created", plain, func(w world) { w.waits(1, time.Minute, "ContainerCreating", 0) }},
		{"a rolling update has just begun", plain, func(w world) { w.updates(); w.Set.CreationTimestamp = ago(time.Second) }},
		{"a rolling update waits for a probe", plain, func(w world) { w.updates(2); w.runs(2, 90*time.Second, corev1.ConditionFalse) }},
		{"a rolling update is between two pods", plain, func(w world) { w.updates(2); w.runs(2, 40*time.Second, corev1.ConditionTrue) }},
		{"a partition holds pods back", plain, func(w world) {
			w.updates(2)
			w.Set.Spec.UpdateStrategy.RollingUpdate = &appsv1.RollingUpdateStatefulSetStrategy{Partition: new(int32(2))}
		}},
		{"the chart wants OnDelete", plain, func(w world) { w.updates(); w.Set.Spec.UpdateStrategy.Type = "OnDelete" }},
		{"an added member waits for its container's next start", plain, func(w world) {
			w.isEmptied(1)
			w.member(1).Started, w.Pods[1].Spec.Containers[0].Args[4] = false, "--initial-cluster-state=existing"
		}},
		{"a Service has moved to other pods", plain, func(w world) {
			w.Services[2].Spec.Selector["app"], w.Services[2].SelectsOthers = "new", true
		}},
		{"two voters share a node", plain, func(w world) {
			w.unlist(2)
			w.Pods, *w.Set.Spec.Replicas, w.Pods[1].Spec.NodeName = w.Pods[:2], 2, "node-0"
		}},
	} {
		w := newWorld(t, s.container)
		s.change(w)
		for _, p := range w.problems() {
			t.Errorf("%s: %s reports %q", s.name, p.ID, p.Cause)
		}
	}
}

func withCertificates(w world) {
	w.Object.Spec.CredentialsRef.Name, w.Object.Spec.CARef.Name, w.CredentialKeys = "root", "ca", []string{"tls.crt", "tls.key"}
}

var brokenMembers = []scenario{
	{"an emptied member of plain etcd", plain, func(w world) { w.isEmptied(1) }},
	{"an emptied member with client certificates", certified, func(w world) { withCertificates(w); w.isEmptied(0) }},
	{"an emptied member whose script obeys the state", obeying, func(w world) { w.isEmptied(1) }},
	{"an emptied member whose script hangs", asking, func(w world) {
		w.isEmptied(1)
		w.runs(1, 90*time.Second, corev1.ConditionFalse)
		w.Pods[1].Status.ContainerStatuses[0].RestartCount = 1
	}},
	{"an emptied member that a shell starts", inShell, func(w world) { w.isEmptied(1) }},
	{"an emptied member with a hidden script", hidden, func(w world) { w.isEmptied(1) }},
	{"a member that crashes with its old volume", asking, func(w world) { w.crashes(2) }},
	{"a member that is cut off from its peers", asking, func(w world) { w.restarts(2, 10*time.Minute) }},
	{"a healthy member whose PVC was deleted", obeying, func(w world) { w.member(1).VolumeDeleted = true }},
	{"the only member's PVC was deleted", plain, func(w world) {
		w.unlist(1)
		w.unlist(2)
		w.Pods, *w.Set.Spec.Replicas, w.member(0).VolumeDeleted = w.Pods[:1], 1, true
	}},
	{"an added member whose pod has the old template", plain, func(w world) {
		w.isEmptied(1)
		w.updates()
		w.member(1).Started, w.container().Args[4] = false, "--initial-cluster-state=existing"
	}},
	{"a removed member, with a password that the pods lack", plain, func(w world) {
		w.isRemoved(2)
		w.Object.Spec.CredentialsRef.Name, w.CredentialKeys = "login", []string{"username", "password"}
	}},
	{"one voter is left for a script that waits for two", asking, func(w world) { w.isRemoved(1, 2) }},
	{"a pod waits for the member before it", plain, func(w world) {
		w.restarts(1, 10*time.Second)
		w.member(1).Started = false
		w.isRemoved(2)
	}},
	{"the PVC of one of two voters was deleted", plain, func(w world) {
		w.unlist(2)
		w.Pods, *w.Set.Spec.Replicas, w.member(1).VolumeDeleted = w.Pods[:2], 2, true
	}},
	{"a volume that has never answered", plain, func(w world) {
		w.crashes(0)
		w.member(0).Started, w.Object.Status.Pods[0].ClusterID, w.Object.CreationTimestamp = false, "", ago(time.Minute)
	}},
	{"a script that starts from a snapshot", asking, func(w world) { w.isEmptied(1); w.setVariable("ETCD_START_FROM_SNAPSHOT", "yes") }},
	{"a repair beside a partition", obeying, func(w world) {
		w.isEmptied(1)
		w.Set.Spec.UpdateStrategy.RollingUpdate = &appsv1.RollingUpdateStatefulSetStrategy{Partition: new(int32(2))}
	}},
	{"the pods' password is not that of the credentials", asking, func(w world) {
		w.member(1).Role, w.Object.Spec.CredentialsRef.Name, w.CredentialKeys = v1alpha1.RoleLearner, "login", []string{"password"}
	}},
	{"a scale-down has left other data", plain, func(w world) {
		w.isSilent(2, time.Minute, "it is not running")
		w.Pods, *w.Set.Spec.Replicas, w.Object.Status.Pods[2].Diverged = w.Pods[:2], 2, true
	}},
	{"a learner", plain, func(w world) { w.member(1).Role = v1alpha1.RoleLearner; w.isRemoved(2) }},
	{"a repair that has bypassed the script is not finished", asking, func(w world) {
		w.wasRepaired("command")
		w.container().Command = []string{"etcd"}
	}},
	{"a member that a scale-down has left", plain, func(w world) {
		w.isSilent(2, time.Minute, "it is not running")
		w.Pods, *w.Set.Spec.Replicas = w.Pods[:2], 2
	}},
	{"foreign members, of which one answers", plain, func(w world) {
		w.Object.Status.Members = append(w.Object.Status.Members,
			member{EtcdMember: v1alpha1.EtcdMember{Name: "new", ID: "f1", Role: v1alpha1.RoleVoter, Healthy: true}},
			member{EtcdMember: v1alpha1.EtcdMember{Name: "old", ID: "f2", Role: v1alpha1.RoleVoter}})
	}},
}

var brokenClusters = []scenario{
	{"a split after a scale-out", plain, func(w world) { w.diverge(1, 2) }},
	{"a pod of a cluster with more writes", asking, func(w world) { w.diverge(2); w.Object.Status.Pods[2].Revision = 5000 }},
	{"a split whose protected side has no quorum", obeying, func(w world) { w.diverge(1, 2); w.losesMemberList() }},
	{"a split whose protected side is down", plain, func(w world) { w.diverge(1, 2); w.crashes(0); w.losesMemberList() }},
	{"a lost quorum", plain, func(w world) { w.crashes(2); w.losesMemberList(); w.Object.Status.Pods[1].Revision++ }},
	{"a lost quorum with ordered pods", plain, func(w world) {
		w.isEmptied(0)
		w.isEmptied(1)
		w.losesMemberList()
		w.Set.Spec.PodManagementPolicy = appsv1.OrderedReadyPodManagement
	}},
	{"a lost quorum whose only running member has a deleted PVC", plain, func(w world) {
		w.crashes(0)
		w.crashes(1)
		w.losesMemberList()
		w.PVCs[2].DeletionTimestamp = new(ago(time.Minute))
	}},
	{"a lost quorum with disaster recovery", asking, func(w world) { w.losesMemberList(); w.setVariable("ETCD_DISASTER_RECOVERY", "yes") }},
	{"a lost quorum whose survivor is behind", plain, func(w world) { w.losesMemberList(); w.Object.Status.Revision++ }},
	{"a split whose survivor is behind", plain, func(w world) { w.diverge(1, 2); w.losesMemberList(); w.Object.Status.Revision++ }},
	{"a quorum that was lost before the first check", plain, func(w world) { w.losesMemberList(); w.Object.Status.Members = nil }},
	{"a forced cluster, and a Pending pod with the flag", plain, func(w world) {
		w.waits(1, time.Second, "ContainerCreating", 0)
		w.unlist(1)
		w.isRemoved(2)
		w.setVariable("ETCD_FORCE_NEW_CLUSTER", "true")
		w.Pods[0].Spec.Containers[0].Env, w.Pods[1].Spec.Containers[0].Env = w.container().Env, w.container().Env
	}},
	{"a removed member beside a corrupt one", asking, func(w world) {
		w.isRemoved(2)
		w.Alarms = map[v1alpha1.HexID][]string{"a1": {"CORRUPT"}}
	}},
	{"a full database", asking, func(w world) { w.isFull() }},
	{"a full database with a larger quota in one pod", plain, func(w world) {
		w.isFull()
		w.updates(2)
		w.container().Args = append(w.container().Args, "--quota-backend-bytes=8000000000")
	}},
	{"a corrupt member", plain, func(w world) { w.Alarms = map[v1alpha1.HexID][]string{"a1": {"CORRUPT"}}; w.member(1).Healthy = false }},
}

var brokenSurroundings = []scenario{
	{"a rolling update that backs off", plain, func(w world) { w.updates(2) }},
	{"a rolling update behind an outdated pod", plain, func(w world) { w.updates(); w.runs(1, time.Hour, corev1.ConditionFalse) }},
	{"a new image is missing", plain, func(w world) {
		w.updates(2)
		w.waits(2, time.Minute, "ImagePullBackOff", 0)
		w.container().Image, w.Pods[2].Spec.Containers[0].Image = "example.com/etcd:2", "example.com/etcd:2"
	}},
	{"the image has vanished", plain, func(w world) { w.waits(1, time.Minute, "ErrImagePull", 0) }},
	{"the image is corrected only in the template", plain, func(w world) {
		w.waits(1, time.Minute, "ErrImagePull", 0)
		w.container().Image = "example.com/mirror/etcd:1"
	}},
	{"a pod cannot be scheduled", asking, func(w world) {
		w.waits(1, time.Hour, "", 0)
		w.Pods[1].Status.Conditions = []corev1.PodCondition{{Type: corev1.PodScheduled, Status: "False", Message: "0/2 nodes are available"}}
	}},
	{"a pod stays Terminating", plain, func(w world) { w.restarts(1, time.Hour); w.Pods[1].DeletionTimestamp = new(ago(time.Hour)) }},
	{"a ready pod does not answer", plain, func(w world) { w.isSilent(1, time.Minute, "dial tcp 192.0.2.1: i/o timeout") }},
	{"two ready pods hang", plain, func(w world) {
		w.isSilent(1, time.Minute, "deadline exceeded")
		w.isSilent(2, time.Minute, "deadline exceeded")
		w.losesMemberList()
	}},
	{"no pod answers", plain, func(w world) {
		for i := range w.Pods {
			w.isSilent(i, time.Minute, "i/o timeout")
		}
		w.losesMemberList()
	}},
	{"a silent pod has a deleted PVC", plain, func(w world) { w.isSilent(1, time.Minute, "i/o timeout"); w.member(1).VolumeDeleted = true }},
	{"a certificate is denied", asking, func(w world) { withCertificates(w); w.Object.Status.Pods[0].Answer = v1alpha1.AnswerDenied }},
	{"the annotations name another namespace's release", plain, func(w world) {
		w.Services[0].Spec, w.Set.Annotations["meta.helm.sh/release-namespace"] = nil, "kube-system"
	}},
	{"the CA is missing", certified, func(w world) { w.isSilent(1, time.Minute, "x509: certificate signed by unknown authority") }},
	{"the password is missing", asking, func(w world) { w.Object.Status.Pods[0].Answer = v1alpha1.AnswerDenied }},
	{"the advertised Service is missing", asking, func(w world) { w.Services[1].Spec = nil }},
	{"a Service selects no pod", plain, func(w world) { w.Services[2].Spec.Selector["app"] = "other" }},
	{"no pod is ready", plain, func(w world) { w.isFull(); w.Alarms = nil }},
	{"two of three voters share a node", plain, func(w world) { w.Pods[2].Spec.NodeName = "node-1" }},
}

func TestBrokenClustersAreDiagnosed(t *testing.T) {
	var got, commands strings.Builder
	for _, s := range slices.Concat(brokenMembers, brokenClusters, brokenSurroundings) {
		w := newWorld(t, s.container)
		s.change(w)
		problems := w.problems()
		if len(problems) == 0 {
			t.Errorf("%s: there is no problem", s.name)
		}
		fmt.Fprintf(&got, "# %s\n", s.name)
		for _, p := range problems {
			fmt.Fprintln(&got, strings.Join(strings.Fields(fmt.Sprintln(p.ID+":", p.Severity, p.Cause, "|", p.Detail, "|", p.Risk)), " "))
			for _, step := range p.Steps {
				fmt.Fprintf(&got, "- %s\n", step.Text)
				if step.Command != "" {
					fmt.Fprintf(&got, "    %s\n", step.Command)
					fmt.Fprintln(&commands, step.Command)
				}
			}
		}
		got.WriteString("\n")
	}
	if strings.Contains(got.String(), "hunter2") {
		t.Error("a step quotes a container's script")
	}
	if output, err := exec.CommandContext(t.Context(), "sh", "-n", "-c", commands.String()).CombinedOutput(); err != nil {
		t.Errorf("a shell cannot parse the commands: %v: %s", err, output)
	}
	const file = "testdata/problems.txt"
	if *update {
		if err := os.WriteFile(file, []byte(got.String()), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	want, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	for section := range strings.SplitAfterSeq(got.String(), "\n\n") {
		if !strings.Contains(string(want), section) {
			t.Errorf("%s lacks this diagnosis. If it is right, run the test with -update:\n%s", file, section)
		}
	}
}
