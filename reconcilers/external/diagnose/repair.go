package diagnose

import (
	"fmt"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/guard"
	"github.com/quorate/quorate/guard/startup"
	"github.com/quorate/quorate/internal/base/conditions"
)

// fault is why a pod needs a new member.
type fault struct {
	pod   *corev1.Pod
	cause string
	// isGuess is true if only the log can tell whether the data is at fault.
	isGuess bool
}

// Repair is about the pods that will not get a healthy voter by themselves. Its steps add one member, because etcd starts a new member
// only if initial-cluster equals the member list.
func (o *Observed) Repair() v1alpha1.Problem {
	if p := o.forcedCluster(); p != nil && (o.HasMemberList || o.Cluster.IsSplit) {
		return *p
	}
	if !o.HasMemberList || o.Cluster.IsSplit {
		return v1alpha1.Problem{}
	}
	if p := o.joining(); p != nil {
		return *p
	}
	faults := o.faults()
	if len(faults) == 0 {
		return v1alpha1.Problem{}
	}
	var p v1alpha1.Problem
	var pods []*corev1.Pod
	for _, f := range faults {
		pods, p.Cause = append(pods, f.pod), conditions.Sentences(p.Cause, f.cause)
		if f.isGuess {
			p.Steps = append(p.Steps, o.logs("Read the log of "+f.pod.Name+". Go on only if its data is missing or damaged, and "+
				"otherwise correct what the log names", f.pod)...)
		}
	}
	if !o.canSpare(pods) {
		p.Risk = "Too few other voters are known to have the data. Do not delete " + o.dataOf(pods) + ", or a pod whose PVC is Terminating."
		p.Steps = do("Take a backup now", "Bring the other voters back, or add voters", readAgain[0].Text)
		return p
	}
	verdict := "The cluster keeps all its data, so it is safe to delete " + o.dataOf(pods)
	if doubt := o.doubtAbout(pods); doubt != "" {
		verdict, p.Steps = doubt, append(p.Steps, do(onlyAfterCopy)...)
	}
	p.Risk = conditions.Sentences(o.margin(), verdict)
	p.Steps = append(p.Steps, o.rejoin(pods, false)...)
	return p
}

const onlyAfterCopy = "Copy that volume, and go on only once you have checked that the running members have the right data"

// doubtAbout says why the data of some pods may be more than a copy of the cluster's, or is empty.
func (o *Observed) doubtAbout(pods []*corev1.Pod) string {
	status := &o.Object.Status
	unknown := filter(pods, func(pod *corev1.Pod) bool {
		isOld := func(pvc *claim) bool { return pvc.CreationTimestamp.Before(&o.Object.CreationTimestamp) }
		return o.answerOf(pod.Name).ClusterID != status.ClusterID && slices.ContainsFunc(o.pvcsOf(pod.Name), isOld)
	})
	switch {
	case len(o.membersWith("CORRUPT")) > 0:
		return "The members' data differs, so " + o.dataOf(pods) + " may have the right one."
	case len(unknown) > 0:
		return fmt.Sprintf("Quorate has never seen what is on %s, which may be another cluster's data. The running cluster has revision %d.",
			o.dataOf(unknown), status.Revision)
	}
	return ""
}

// faults leaves a member whose volume was deleted for last, because it still votes.
func (o *Observed) faults() (all []fault) {
	var serving []fault
	for _, pod := range o.wantedPods() {
		if m, _ := o.memberOf(pod.Name); m.Healthy && m.VolumeDeleted {
			serving = append(serving, fault{pod: pod, cause: "The volume of " + pod.Name + " was deleted, and goes with the pod"})
		} else if f := o.faultOf(pod); f.cause != "" {
			all = append(all, f)
		}
	}
	if len(all) == 0 {
		return serving[:min(len(serving), 1)]
	}
	return all
}

// faultOf has no cause for a pod that is only restarting, or whose script is about to add its member.
func (o *Observed) faultOf(pod *corev1.Pod) fault {
	f := fault{pod: pod}
	m, isMember := o.memberOf(pod.Name)
	isStuck := o.hasRunFor(pod, startTimeout) && (!conditions.IsPodReady(pod) || o.answerOf(pod.Name).Answer == v1alpha1.AnswerNoLeader)
	// After its first exit, Bitnami's script hangs until the liveness probe ends it.
	hasExited := o.isCrashing(pod, 1) || etcdStatus(pod).RestartCount > 0 && !conditions.IsPodReady(pod)
	switch {
	case m.Healthy || whyNotStarted(pod) != "":
	case !isMember:
		if isStuck || hasExited && o.hasLasted(pod.CreationTimestamp.Time, patience) {
			f.cause = "Pod " + pod.Name + " is no member: etcd has removed it, or has never added it"
		}
	case !o.hasLasted(m.UnhealthySince.Time, patience) || !isStuck && !hasExited:
	case !m.Started:
		// The container's next start may be all that is missing.
		if startup.OfPod(pod).Settings["initial-cluster-state"].Value != "existing" || o.hasLasted(m.UnhealthySince.Time, startTimeout) {
			f.cause = "The member of " + pod.Name + " was added, but the pod does not join as that member"
		}
	case o.hasNewVolume(pod, m):
		f.cause = "Pod " + pod.Name + " has lost its data, and cannot rejoin while etcd lists its old member"
	case len(o.Alarms) > 0: // An alarm fails the probes of most charts.
	case isStuck && o.hasLasted(m.UnhealthySince.Time, startTimeout):
		f.cause, f.isGuess = "The member in "+pod.Name+" runs, but stays unhealthy", true
	case o.isCrashing(pod, 2):
		f.cause, f.isGuess = "The member in "+pod.Name+" keeps exiting"+lastExit(pod), true
	}
	return f
}

func lastExit(pod *corev1.Pod) string {
	if last := etcdStatus(pod).LastTerminationState.Terminated; last != nil && last.Reason == "OOMKilled" {
		return ", because it exceeds its memory limit"
	}
	return ""
}

// hasNewVolume reports whether a pod has got its volume after its member was last healthy. The manager notices a failure a little late.
func (o *Observed) hasNewVolume(pod *corev1.Pod, m member) bool {
	lastHealthy := m.UnhealthySince.Add(-20 * time.Second)
	return startup.IsEphemeral(o.Set) && pod.CreationTimestamp.After(lastHealthy) ||
		slices.ContainsFunc(o.pvcsOf(pod.Name), func(pvc *claim) bool { return pvc.CreationTimestamp.After(lastHealthy) })
}

// remaining returns the members that are left once those of some pods have been removed.
func (o *Observed) remaining(pods []*corev1.Pod) []member {
	return filter(o.Object.Status.Members, func(m member) bool { return !slices.Contains(namesOf(pods), m.Pod) })
}

// canSpare reports whether the voters that are counted on are a quorum of those that remain without some pods.
func (o *Observed) canSpare(pods []*corev1.Pod) bool {
	var voters, counted int
	for _, m := range o.Cluster.Members {
		if m.Votes && !slices.Contains(namesOf(pods), m.Name) {
			if voters++; m.IsCountedOn && m.IsHealthy {
				counted++
			}
		}
	}
	return counted >= guard.Quorum(voters)
}

// margin is empty while the cluster tolerates a failure, and has all its voters.
func (o *Observed) margin() string {
	var voters, healthy int
	for _, m := range o.Cluster.Members {
		if m.Votes {
			if voters++; m.IsHealthy {
				healthy++
			}
		}
	}
	switch {
	case healthy == voters && voters > 2:
		return ""
	case voters == 1:
		return "The only voter has the only copy of the data, and its failure stops etcd."
	case healthy <= guard.Quorum(voters):
		return "One more failure loses the quorum."
	}
	return "The cluster tolerates fewer failures."
}

func (o *Observed) dataOf(pods []*corev1.Pod) string {
	var pvcs []string
	for _, pod := range pods {
		for _, pvc := range o.pvcsOf(pod.Name) {
			pvcs = append(pvcs, pvc.Name)
		}
	}
	if len(pvcs) == 0 {
		return "the data of " + named("pod", namesOf(pods))
	}
	return named("PVC", pvcs)
}

// joining is about a member that was added, and does not vote yet. It comes before any other repair, because etcd adds one at a time.
func (o *Observed) joining() *v1alpha1.Problem {
	m, ok := find(o.Object.Status.Members, func(m member) bool { return (m.Role == v1alpha1.RoleLearner || !m.Started) && m.Pod != "" })
	pod := o.pod(m.Pod)
	switch {
	case !ok || pod == nil || whyNotStarted(pod) != "" && o.hasLasted(pod.CreationTimestamp.Time, startTimeout) ||
		o.faultOf(pod).cause != "":
		return nil
	case !m.Healthy && len(o.faults()) == 0 && !o.Cluster.IsSplit:
		return nil
	case !m.Healthy || m.Role != v1alpha1.RoleLearner:
		return &v1alpha1.Problem{Cause: "More pods have to join once the member in " + m.Pod + " has started.", Steps: readAgain}
	}
	return &v1alpha1.Problem{
		Cause: "The member in " + m.Pod + " is a learner, which does not vote.", Risk: o.margin(),
		Steps: append(o.stepInCluster("Promote it. If etcd says that it is not in sync, repeat this", nil, "member", "promote", string(m.ID)),
			readAgain...),
	}
}
