package members

import (
	"slices"

	appsv1 "k8s.io/api/apps/v1"

	"github.com/quorate/quorate/api/v1alpha1"
)

// observeExternal believes the status first, because a chart's pod may have no probe.
func (l *list) observeExternal() {
	status := &l.External.Status
	l.IsExternal, l.IsGuarded = true, !l.isExempt()
	if described := status.StatefulSet; described != nil {
		l.Replicas, l.claimTemplates, l.isEphemeral = int(described.Replicas), described.ClaimTemplates, described.Ephemeral
	}
	if l.StatefulSet != nil {
		l.Replicas = replicasOf(l.StatefulSet)
	}
	l.match(status.Members)
	listed := len(l.foreign) + count(l.own, func(e *entry) bool { return e.Votes })
	// A chart's pod adds its own member as it starts, so each replica may vote before the status lists it.
	l.Voters = max(listed, len(l.foreign)+l.Replicas)
	l.IsBlind = !IsCurrent(status.MembersCheckedAt.Time, l.Now)

	reachesEtcd := slices.ContainsFunc(slices.Concat(l.own, l.foreign), (*entry).isListedHealthy)
	for _, e := range l.own {
		e.IsHealthy, e.LooksReady = !l.IsBlind && e.isListedHealthy(), e.isReady()
		// A confirmed status without a healthy member may be only an election.
		e.MayServe = e.isStaying() && e.Votes && !l.IsBlind && (e.IsHealthy || !reachesEtcd)
		// A chart's probe may fail while its member votes, as Bitnami's does on a full database. Then a later check decides.
		isUp := e.isReady() || e.readinessChangedBefore(status.MembersCheckedAt.Time)
		e.IsCountedOn = e.IsHealthy && l.keepsPlace(e) && !l.isCondemned(e) && e.voter.PodUID == e.pod.UID && isUp
	}
	for _, e := range l.foreign {
		e.MayServe, e.IsHealthy = true, !l.IsBlind && e.voter.Healthy
		e.IsCountedOn = e.IsHealthy
	}
	l.IsQuorumLost = count(l.own, func(e *entry) bool { return e.MayServe })+len(l.foreign) <= listed/2
	l.applyRequest()
}

// isExempt repeats the match conditions where those cannot decide. They do not see the annotations of an evicted pod or of a scaled
// StatefulSet. And without credentials for each controller, the garbage collector has the StatefulSet controller's user name.
func (l *list) isExempt() bool {
	old := l.Request.Old
	if old == nil {
		return false
	}
	controllers := []string{"system:kube-controller-manager", "system:serviceaccount:kube-system:statefulset-controller"}
	// The StatefulSet controller records a new revision only after it has deleted the first pod.
	set := l.StatefulSet
	isRollingUpdate := set != nil && !isSkipped(set.Annotations) &&
		(set.Generation != set.Status.ObservedGeneration || set.Status.UpdateRevision != old.GetLabels()[appsv1.StatefulSetRevisionLabel])
	return isSkipped(old.GetAnnotations()) || slices.Contains(controllers, l.Request.User) && !isRollingUpdate
}

func isSkipped(annotations map[string]string) bool {
	return annotations[v1alpha1.AnnotationSkipProtection] == "true"
}
