package members

import (
	"slices"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"

	"github.com/quorate/quorate/api/v1alpha1"
)

// readyFor is how long a chart's pod has to be ready before that alone shows that its member has started. The pod may have no probe.
const readyFor = 30 * time.Second

// observeExternal believes the status first, because a chart's pod may be ready without a member, and unready with a healthy one.
func (l *list) observeExternal() {
	status := &l.External.Status
	l.IsExternal, l.IsGuarded = true, !l.isExempt()
	l.IsBlind = !IsCurrent(status.MembersCheckedAt.Time, l.Now)
	if described := status.StatefulSet; described != nil {
		l.Replicas, l.claimTemplates, l.isEphemeral = int(described.Replicas), described.ClaimTemplates, described.Ephemeral
	}
	if l.StatefulSet != nil {
		l.Replicas = replicasOf(l.StatefulSet)
	}
	l.match(status.Members)
	l.matchAnswers()
	l.ListedVoters = len(l.foreign) + count(l.own, func(e *entry) bool { return e.Votes })
	// A chart's pod adds its own member as it starts, so each replica may vote before the status lists it.
	l.Voters = max(l.ListedVoters, len(l.foreign)+l.Replicas)

	hidesVoters := l.hidesServingVoters()
	hasAnswers := slices.ContainsFunc(l.own, func(e *entry) bool { return e.answer.Answer != v1alpha1.AnswerNone })
	for _, e := range l.own {
		e.IsHealthy, e.LooksReady = !l.IsBlind && e.isListedHealthy(), e.isReady()
		e.MayServe = e.isStaying() && !e.hasSteadyAnswer(v1alpha1.AnswerNoLeader) &&
			(e.IsHealthy || e.isReady() || e.answer.Answer != v1alpha1.AnswerNone || hidesVoters && e.Votes && !e.isStopped())
		if l.IsBlind {
			// The last member list may be older than any of the pods.
			e.Votes = e.Votes || e.pod != nil && !l.isCondemned(e) && !l.isListedLearner(e)
			e.IsCountedOn = e.Votes && l.looksUp(e, hasAnswers)
		} else {
			e.IsCountedOn = l.isConfirmed(e)
		}
		e.IsCountedOn = e.IsCountedOn && l.keepsPlace(e) && !l.isCondemned(e) && !e.IsDiverged
	}
	for _, e := range l.foreign {
		e.MayServe, e.IsHealthy = true, !l.IsBlind && e.voter.Healthy
		e.IsCountedOn = e.IsHealthy
	}
	l.IsQuorumLost = l.isQuorumKnownLost()
	l.markReplacedCAs()
	l.applyRequest()
	l.listNewPods()
}

// matchAnswers gives each pod its answer, unless that is outdated or came from an earlier run. What a volume holds does not age.
func (l *list) matchAnswers() {
	status := &l.External.Status
	for _, recorded := range status.Pods {
		e := l.entryOf(recorded.Name)
		e.IsDiverged, e.pvcs = recorded.Diverged, l.pvcsOf(e.Name)
		l.IsSplit = l.IsSplit || e.IsDiverged && (e.pod != nil || l.StatefulSet != nil && !l.isCondemned(e))
		isSameRun := e.pod != nil && e.pod.UID == recorded.UID && Restarts(e.pod) == recorded.Restarts
		if e.isUnasked = !isSameRun || !IsCurrent(status.PodsCheckedAt.Time, l.Now); !e.isUnasked {
			e.answer = recorded
		}
	}
}

// Restarts tells one run of a pod from the next.
func Restarts(pod *corev1.Pod) (n int32) {
	for _, c := range pod.Status.ContainerStatuses {
		n += c.RestartCount
	}
	return n
}

func (e *entry) hasSteadyAnswer(answer v1alpha1.PodAnswer) bool {
	return e.answer.Steady && e.answer.Answer == answer
}

func (e *entry) hasLeader() bool {
	return !e.isStopped() && (e.answer.Answer == v1alpha1.AnswerMember || e.answer.Answer == v1alpha1.AnswerDenied)
}

// isStopped reports whether Kubernetes says that no etcd runs in the pod, or that the pod is going.
func (e *entry) isStopped() bool {
	isRunning := func(c corev1.ContainerStatus) bool { return c.State.Running != nil }
	return !e.isStaying() || !e.isReady() && !e.hasContainer(isRunning)
}

// HasBeenReady reports whether a chart's pod has been ready for long enough to show that its member has started.
func HasBeenReady(pod *corev1.Pod, now time.Time) bool {
	e := entry{pod: pod}
	return e.isReady() && e.readinessChangedBefore(now.Add(-readyFor))
}

func (l *list) isListedLearner(e *entry) bool {
	return slices.ContainsFunc(l.External.Status.Members, func(m v1alpha1.ExternalEtcdMember) bool {
		return m.Pod == e.Name && m.Role != v1alpha1.RoleVoter
	})
}

// hidesServingVoters reports whether a quorum has given the member list, although the voters that show signs of life are none. Then
// some unready pod serves, or the last check has met an election.
func (l *list) hidesServingVoters() bool {
	alive := count(slices.Concat(l.own, l.foreign), func(e *entry) bool { return e.Votes && (e.isListedHealthy() || e.isReady()) })
	return !l.IsBlind && alive <= l.ListedVoters/2
}

// isConfirmed reports whether the manager has found a voter healthy in this run of its pod, and for longer than a start script's
// temporary etcd runs.
func (l *list) isConfirmed(e *entry) bool {
	if !e.IsHealthy || e.pod == nil || e.voter.PodUID != e.pod.UID || e.isUnasked {
		return false
	}
	// A chart's probe may fail while its member votes, as Bitnami's does on a full database. Then a later check decides.
	isUp := e.isReady() || e.readinessChangedBefore(l.External.Status.MembersCheckedAt.Time)
	return isUp && (e.answer.Steady || HasBeenReady(e.pod, l.Now))
}

// looksUp is what a manager without a member list counts on. A silent pod is no evidence beside one that answers.
func (l *list) looksUp(e *entry, doOthersAnswer bool) bool {
	if doOthersAnswer {
		return e.hasLeader() && (e.answer.Steady || HasBeenReady(e.pod, l.Now))
	}
	return HasBeenReady(e.pod, l.Now)
}

// isQuorumKnownLost takes an unready pod that runs and does not answer for down only if another voter confirms the outage. A ready
// one is never down, because a NetworkPolicy looks the same.
func (l *list) isQuorumKnownLost() bool {
	// A member with a leader shows that the cluster has become smaller than the last list.
	if l.IsBlind && slices.ContainsFunc(l.own, func(e *entry) bool { return e.hasLeader() && !e.IsDiverged }) {
		return false
	}
	hasWitness := slices.ContainsFunc(l.own, func(e *entry) bool {
		return e.Votes && !e.IsDiverged && e.hasSteadyAnswer(v1alpha1.AnswerNoLeader)
	})
	mayVote := count(l.own, func(e *entry) bool { return e.MayServe || !hasWitness && !e.isStopped() })
	// An outdated list may be longer or shorter than the cluster, and the smaller number needs more evidence.
	voters := l.ListedVoters
	if wanted := len(l.foreign) + l.Replicas; l.IsBlind && (voters == 0 || wanted < voters) {
		voters = wanted
	}
	return mayVote+len(l.foreign) <= voters/2
}

// markReplacedCAs recognizes a renewal as Kamaji's chart does it, which replaces the CA and then restarts the pods.
func (l *list) markReplacedCAs() {
	isUpdated := func(e *entry) bool {
		return l.StatefulSet != nil && e.pod != nil && e.pod.Labels[appsv1.StatefulSetRevisionLabel] == l.StatefulSet.Status.UpdateRevision
	}
	isStranded := func(e *entry) bool { return isUpdated(e) && e.hasSteadyAnswer(v1alpha1.AnswerNoLeader) }
	isOutdated := func(e *entry) bool { return !isUpdated(e) && e.answer.Untrusted }
	stranded := count(l.own, isStranded)
	if stranded > 0 && stranded+count(l.own, isOutdated) == len(l.own) {
		for _, e := range l.own {
			e.HasReplacedCA = isOutdated(e)
		}
	}
}

// isExempt repeats the match conditions where those cannot decide. They do not see the annotations of an evicted pod or of a scaled
// StatefulSet. And without credentials for each controller, the garbage collector has the StatefulSet controller's user name.
func (l *list) isExempt() bool {
	old := l.Request.Old
	if old == nil {
		return false
	}
	if isSkipped(old.GetAnnotations()) || l.Request.New != nil && isSkipped(l.Request.New.GetAnnotations()) {
		return true
	}
	controllers := []string{"system:kube-controller-manager", "system:serviceaccount:kube-system:statefulset-controller"}
	// The StatefulSet controller records a new revision only after it has deleted the first pod.
	set := l.StatefulSet
	isRollingUpdate := set != nil && !isSkipped(set.Annotations) &&
		(set.Generation != set.Status.ObservedGeneration || set.Status.UpdateRevision != old.GetLabels()[appsv1.StatefulSetRevisionLabel])
	return slices.Contains(controllers, l.Request.User) && !isRollingUpdate
}

func isSkipped(annotations map[string]string) bool {
	return annotations[v1alpha1.AnnotationSkipProtection] == "true"
}
