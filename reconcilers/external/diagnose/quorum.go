package diagnose

import (
	"cmp"
	"fmt"
	"slices"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/guard/members"
	"github.com/quorate/quorate/guard/shell"
	"github.com/quorate/quorate/guard/startup"
	"github.com/quorate/quorate/internal/base/conditions"
)

const forceFlag = "force-new-cluster"

// QuorumSteps returns the way back from a lost quorum. The steps that lose nothing come first.
func (o *Observed) QuorumSteps() steps {
	all := run("Bring the other voters back, which loses nothing. Check their pods and nodes",
		o.kubectl("get", "pods", "-l", o.Object.Status.StatefulSet.Selector, "-o", "wide"))
	if pod, ok := find(o.Pods, func(pod *corev1.Pod) bool { return o.isCrashing(pod, 1) }); ok {
		all = append(all, o.logs("Read why "+pod.Name+" exits", pod)...)
	}
	survivor := o.survivor()
	switch {
	case o.Cluster.IsSplit:
		return append(all, do("Follow the steps of the condition "+v1alpha1.ConditionClusterSplit)...)
	case survivor == nil:
		return append(all, do("If no member can start with its data, keep the volumes, and restore a backup")...)
	}
	return slices.Concat(all, do(fmt.Sprintf("Go on only if the other voters have lost their data, or can never run again. "+
		"The next steps make %s the only member, and lose the writes that it has not received. Copy its volume first if you can",
		survivor.Name)),
		o.startInParallel(survivor), o.pause(),
		o.configure("Make the next pod that starts drop the other members", setting{forceFlag, "true"}),
		run("Restart "+survivor.Name, o.kubectl("delete", "pod/"+survivor.Name)),
		o.await("Wait for the quorum", v1alpha1.ConditionQuorate), o.endForce(survivor))
}

// survivor returns the pod with the latest data of the protected cluster, if etcd runs in it and that data outlasts a restart.
func (o *Observed) survivor() *corev1.Pod {
	candidates := filter(o.wantedPods(), func(pod *corev1.Pod) bool {
		answer := o.answerOf(pod.Name)
		m, _ := o.memberOf(pod.Name)
		isDeleted := slices.ContainsFunc(o.pvcsOf(pod.Name), func(pvc *claim) bool { return pvc.DeletionTimestamp != nil })
		return answer.Answer == v1alpha1.AnswerNoLeader && !answer.Diverged && m.Role == v1alpha1.RoleVoter && !m.VolumeDeleted &&
			!isDeleted && !o.hasNewVolume(pod, m)
	})
	if len(candidates) == 0 || startup.IsEphemeral(o.Set) {
		return nil
	}
	return slices.MaxFunc(candidates, func(a, b *corev1.Pod) int {
		return cmp.Compare(o.answerOf(a.Name).Revision, o.answerOf(b.Name).Revision)
	})
}

// startInParallel is needed if Kubernetes would recreate a pod only after a broken one before it has become ready.
func (o *Observed) startInParallel(pod *corev1.Pod) steps {
	if o.Set.Spec.PodManagementPolicy == appsv1.ParallelPodManagement || pod.Name == members.PodNames(o.Set)[0] {
		return nil
	}
	return run("Let "+pod.Name+" start before the pods with lower ordinals. The pods keep running. "+
		"Set podManagementPolicy to Parallel in the chart's values too, because an upgrade cannot change it",
		o.kubectl("get", o.setRef(), "-o", "yaml")+" | "+shell.Command("sed", "s/^  podManagementPolicy: .*/  podManagementPolicy: Parallel/")+
			" | "+o.kubectl("replace", "--force", "--cascade=orphan", "-f", "-"))
}

func isForced(start startup.Start) bool { return start.Settings[forceFlag].Value == "true" }

// forcedCluster comes before any other repair, because each start with the flag drops the members that have joined.
func (o *Observed) forcedCluster() *v1alpha1.Problem {
	pod, isInPod := find(o.healthyPods(), func(pod *corev1.Pod) bool { return isForced(startup.OfPod(pod)) })
	p := &v1alpha1.Problem{Cause: "etcd still starts with --" + forceFlag + ".", Risk: "Each restart drops all other members."}
	switch {
	case isForced(o.template()):
		p.Steps = o.endForce(pod)
	case isInPod:
		p.Steps = o.restartUnforced(pod)
	default:
		return nil
	}
	return p
}

func (o *Observed) endForce(pod *corev1.Pod) steps {
	const purpose = "Keep later starts from dropping members"
	all := run(purpose, o.setVariables(startup.VariableOf(forceFlag)+"-"))
	if source := o.template().Settings[forceFlag].Source; source != "" && source != startup.InEnv {
		all = o.configure(purpose, setting{forceFlag, "false"})
	}
	return append(all, o.restartUnforced(pod)...)
}

func (o *Observed) restartUnforced(pod *corev1.Pod) steps {
	if pod == nil {
		return readAgain
	}
	return append(run("Restart "+pod.Name+" without that setting", o.kubectl("delete", "pod/"+pod.Name)), readAgain...)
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
