package diagnose

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/guard/members"
	"github.com/quorate/quorate/guard/shell"
	"github.com/quorate/quorate/guard/startup"
	"github.com/quorate/quorate/internal/base/conditions"
)

// recoveryFlag stands for a variable of Bitnami's script.
const forceFlag, recoveryFlag = "force-new-cluster", "disaster-recovery"

// QuorumSteps returns the way back from a lost quorum. The steps that lose nothing come first.
func (o *Observed) QuorumSteps() steps {
	all := run("Bring the other voters back, which loses nothing. Check their pods and nodes",
		o.kubectl("get", "pods", "-l", o.Object.Status.StatefulSet.Selector, "-o", "wide"))
	if pod, ok := find(o.Pods, func(pod *corev1.Pod) bool { return o.isCrashing(pod, 1) }); ok {
		all = append(all, o.logs("Read why "+pod.Name+" exits", pod)...)
	}
	if o.restoresAtStart() {
		all = append(do(aboutRestoreAtStart), all...)
	}
	survivor := o.survivor()
	switch {
	case o.Cluster.IsSplit:
		return append(all, do("Follow the steps of the condition "+v1alpha1.ConditionClusterSplit)...)
	case survivor == nil:
		return append(all, do("If no member can start with its data, keep the volumes, and restore a backup")...)
	}
	const onlyIf = "Go on only if the other voters have lost their data, or can never run again. "
	revision := o.answerOf(survivor.Name).Revision
	if o.isBehind(survivor) {
		text := fmt.Sprintf("The cluster had reached revision %d, but %s has only revision %d, so a backup may have more. "+
			"To accept that loss, make Quorate forget the revision", o.Object.Status.Revision, survivor.Name, revision)
		return slices.Concat(all, run(onlyIf+text, o.recreate("externaletcd/"+o.Object.Name, "")), readAgain)
	}
	settings, ref := []setting{{forceFlag, "true"}}, "pod/"+survivor.Name
	if o.restoresAtStart() {
		settings = append(settings, setting{recoveryFlag, "no"})
	}
	return slices.Concat(all, do(fmt.Sprintf(onlyIf+"The next steps make %s the only member, and lose all writes after its revision %d. "+
		"Copy its volume first if you can", survivor.Name, revision)),
		o.startInParallel(survivor), o.pause(), o.configure("Make the next pod that starts drop the other members", settings...),
		run("Restart "+survivor.Name+". If that is refused, repeat this after 15 seconds, when the loss of the quorum is confirmed again",
			o.kubectl("delete", ref)),
		run("Wait for the new pod", o.kubectl("wait", ref, "--for=create", "--timeout=10m")), o.unforceTemplate(),
		o.await("Wait for the quorum", v1alpha1.ConditionQuorate), o.restartUnforced([]*corev1.Pod{survivor}))
}

// restoresAtStart reports whether Bitnami's script replaces the data of a pod that starts beside no healthy cluster.
func (o *Observed) restoresAtStart() bool {
	return o.template().Settings[recoveryFlag].Value == "yes"
}

const aboutRestoreAtStart = "Restart no pod while ETCD_DISASTER_RECOVERY is yes, because its script would replace its data with the " +
	"last snapshot. Turn it on again only once all members are healthy"

// survivor returns the pod with the latest data of the protected cluster, if etcd runs in it and that data outlasts a restart.
func (o *Observed) survivor() *corev1.Pod {
	candidates := filter(o.wantedPods(), func(pod *corev1.Pod) bool {
		answer := o.answerOf(pod.Name)
		m, _ := o.memberOf(pod.Name)
		// An ExternalEtcd that was created during the outage has never seen the members.
		mayVote := len(o.Object.Status.Members) == 0 || m.Role == v1alpha1.RoleVoter && !o.hasNewVolume(pod, m)
		return answer.Answer == v1alpha1.AnswerNoLeader && !answer.Diverged && mayVote && o.keepsData(pod)
	})
	if len(candidates) == 0 {
		return nil
	}
	return slices.MaxFunc(candidates, func(a, b *corev1.Pod) int {
		return cmp.Compare(o.answerOf(a.Name).Revision, o.answerOf(b.Name).Revision)
	})
}

// isBehind reports whether a pod lacks writes that the cluster is known to have had. As a cluster of its own, it would count as diverged.
func (o *Observed) isBehind(pod *corev1.Pod) bool {
	return o.answerOf(pod.Name).Revision < o.Object.Status.Revision
}

// keepsData reports whether a member's data outlasts its pod.
func (o *Observed) keepsData(pod *corev1.Pod) bool {
	m, _ := o.memberOf(pod.Name)
	return !startup.IsEphemeral(o.Set) && !m.VolumeDeleted &&
		!slices.ContainsFunc(o.pvcsOf(pod.Name), func(pvc *claim) bool { return pvc.DeletionTimestamp != nil })
}

// recreate returns a command that deletes an object and creates it again, after an edit by sed. A file keeps it in case that fails.
func (o *Observed) recreate(ref, edit string) string {
	file := strings.ReplaceAll(ref, "/", "-") + ".yaml"
	read := o.kubectl("get", ref, "-o", "yaml")
	if edit != "" {
		read += " | " + shell.Command("sed", edit)
	}
	return read + " > " + shell.Command(file) + " && " + o.kubectl("replace", "--force", "--cascade=orphan", "-f", file)
}

// startInParallel is needed if Kubernetes would recreate a pod only after a broken one before it has become ready.
func (o *Observed) startInParallel(pod *corev1.Pod) steps {
	if o.Set.Spec.PodManagementPolicy == appsv1.ParallelPodManagement || pod.Name == members.PodNames(o.Set)[0] {
		return nil
	}
	return run("Let "+pod.Name+" start before the pods with lower ordinals. The pods keep running. "+
		"Set podManagementPolicy to Parallel in the chart's values too, because an upgrade cannot change it",
		o.recreate(o.setRef(), "s/^  podManagementPolicy: .*/  podManagementPolicy: Parallel/"))
}

func isForced(start startup.Start) bool { return start.Settings[forceFlag].Value == "true" }

// forcedCluster comes before any other repair, because each start with the flag drops the members that have joined.
func (o *Observed) forcedCluster() *v1alpha1.Problem {
	pods := filter(o.wantedPods(), func(pod *corev1.Pod) bool { return isForced(startup.OfPod(pod)) })
	p := &v1alpha1.Problem{Cause: "etcd still starts with --" + forceFlag + ".", Risk: "Each restart drops all other members."}
	switch {
	case isForced(o.template()):
		p.Steps = append(o.unforceTemplate(), o.restartUnforced(pods)...)
	case len(pods) > 0:
		p.Steps = o.restartUnforced(pods)
	default:
		return nil
	}
	return p
}

func (o *Observed) unforceTemplate() steps {
	const purpose = "Keep every later pod from dropping members"
	if source := o.template().Settings[forceFlag].Source; source != "" && source != startup.InEnv {
		return o.configure(purpose, setting{forceFlag, "false"})
	}
	return run(purpose, o.setVariables(startup.VariableOf(forceFlag)+"-"))
}

// restartUnforced needs the override for the only voter, because admission takes each replica for a voter.
func (o *Observed) restartUnforced(pods []*corev1.Pod) (all steps) {
	for _, pod := range pods {
		m, _ := o.memberOf(pod.Name)
		isOnlyVoter := !o.HasMemberList && !o.Cluster.IsSplit || m.Healthy && len(o.Object.Status.Members) == 1
		if isOnlyVoter && o.keepsData(pod) {
			all = append(all, o.override("Allow the restart of the only voter, which stops etcd briefly", "pod/"+pod.Name)...)
		}
		all = append(all, run("Restart "+pod.Name+" without that setting", o.kubectl("delete", "pod/"+pod.Name))...)
	}
	return append(all, readAgain...)
}

// Placement is about a node whose failure would lose the quorum, although the cluster has enough voters to survive one.
func (o *Observed) Placement() v1alpha1.Problem {
	voters, podsOnNode := 0, map[string][]string{}
	var fullest string
	for _, m := range o.Cluster.Members {
		if !m.Votes {
			continue
		}
		voters++
		if pod := o.pod(m.Name); pod != nil && pod.Spec.NodeName != "" {
			node := pod.Spec.NodeName
			if podsOnNode[node] = append(podsOnNode[node], pod.Name); len(podsOnNode[node]) > len(podsOnNode[fullest]) {
				fullest = node
			}
		}
	}
	pods := slices.Sorted(slices.Values(podsOnNode[fullest]))
	if voters < 3 || 2*len(pods) < voters {
		return v1alpha1.Problem{}
	}
	return v1alpha1.Problem{
		Cause: fmt.Sprintf("%d of %d voters run on node %s", len(pods), voters, fullest), Detail: conditions.List(pods, 5),
		Risk: "If that node fails, etcd loses its quorum.",
		Steps: do("Require pod anti-affinity by kubernetes.io/hostname in the chart's values, with a node for each pod",
			"If a pod then stays Pending because its volume is bound to that node, read this status again"),
	}
}
