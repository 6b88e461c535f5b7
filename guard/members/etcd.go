package members

import (
	"fmt"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/quorate/quorate/api/v1alpha1"
)

// confirmationGrace is how long the manager has to start confirming that the member of an unready pod is healthy.
const confirmationGrace = 20 * time.Second

// observeEtcd believes the pods first, because an Etcd's pod is ready only while its member votes in a quorum.
func (l *list) observeEtcd() {
	status := &l.Etcd.Status
	l.claimTemplates = []string{"data"}
	l.match(withPods(l.Etcd))
	l.IsGuarded = status.ClusterID != "" && l.Etcd.DeletionTimestamp == nil
	if l.Etcd.Spec.Replicas != nil {
		l.Replicas = int(*l.Etcd.Spec.Replicas)
	}
	l.Voters = len(l.foreign) + count(l.own, func(e *entry) bool { return e.Votes })
	l.ListedVoters = l.Voters

	reachesEtcd := slices.ContainsFunc(slices.Concat(l.own, l.foreign), (*entry).isListedHealthy)
	hasReadyPod := slices.ContainsFunc(l.own, (*entry).isReady)
	areReadyPodsDead := !reachesEtcd && l.isOutageConfirmed()
	for _, e := range l.own {
		// A pod that became ready during the outage is alive, whatever an outdated status says.
		isDead := areReadyPodsDead && e.voter != nil && e.readinessChangedBefore(e.voter.UnhealthySince.Time)
		// Without a quorum no pod is ready, so a connecting member serves only beside a ready one.
		e.MayServe = e.isStaying() && (e.isReady() && !isDead || e.isConnecting() && hasReadyPod || l.isSeenHealthy(e))
		e.LooksReady, e.IsHealthy = e.isReady() || e.isConnecting(), e.isListedHealthy()
		// An unready pod is never counted on, because it can be evicted without a reservation.
		e.StaysReady = e.isReady() && l.keepsPlace(e)
		// The status can lag behind the pods, so it only ever makes a voter unavailable. If it reports nobody as healthy, the manager
		// may be unable to reach etcd, and the pods alone decide.
		e.IsCountedOn = e.Votes && e.StaysReady && (e.IsHealthy || !reachesEtcd) && !l.isRemoved(e)
		// Only a voter's pod becomes ready. A running pod that is being deleted may have been ready.
		e.MayHaveJoined = !e.Votes && (e.isReady() || !e.isStaying() && !e.isInPhase(corev1.PodPending))
	}
	for _, e := range l.foreign {
		// A manager that is cut off sees no foreign voter either, so all of those may be serving.
		e.MayServe, e.IsHealthy, e.IsCountedOn = true, e.voter.Healthy, e.voter.Healthy && !l.isRemoved(e)
	}
	l.IsQuorumLost = count(l.own, func(e *entry) bool { return e.MayServe })+len(l.foreign) <= l.Voters/2
	l.IsGrowing = l.Replicas >= 3 && !l.listsEveryVoter()
	l.applyRequest()
	l.markDisputedCopies()
}

// withPods names the pods of an Etcd's own members. The foreign members of a shared cluster may have the same names.
func withPods(etcd *v1alpha1.Etcd) (listed []v1alpha1.ExternalEtcdMember) {
	for _, m := range etcd.Status.Members {
		ordinal, hasName := strings.CutPrefix(m.Name, etcd.Name+"-")
		isForeign := slices.ContainsFunc(etcd.Status.ForeignMembers, func(f v1alpha1.ForeignMember) bool { return f.ID == m.ID })
		member := v1alpha1.ExternalEtcdMember{EtcdMember: m}
		if hasName && len(ordinal) == 1 && ordinal >= "0" && ordinal <= "9" && !isForeign {
			member.Pod = m.Name
		}
		listed = append(listed, member)
	}
	return listed
}

// isConnecting reports whether the agent keeps the pod unready while the healthy member connects to the other voters.
func (e *entry) isConnecting() bool {
	return e.isListedHealthy() && e.hasContainer(func(c corev1.ContainerStatus) bool { return c.Name == "guard" && !c.Ready })
}

// isSeenHealthy matters for a pod that a silent kubelet or a failing sidecar makes unready. The manager then keeps confirming its member.
func (l *list) isSeenHealthy(e *entry) bool {
	changed := e.readyCondition().LastTransitionTime.Time
	hasJustChanged := changed.After(l.Now.Add(-confirmationGrace)) && IsCurrent(changed, l.Now)
	return e.isListedHealthy() && (IsCurrent(l.Etcd.Status.MembersCheckedAt.Time, l.Now) || hasJustChanged)
}

// isOutageConfirmed reports whether the pods that say Ready are on dead nodes, where no controller has corrected that. status.disks shows
// which agents the manager reaches. A manager that reaches nobody proves nothing, so another voter has to confirm that the quorum is
// lost: its agent answers, its etcd runs, and yet its pod is not ready.
func (l *list) isOutageConfirmed() bool {
	hasDisk := func(e *entry, state v1alpha1.DiskState) bool {
		return slices.ContainsFunc(l.Etcd.Status.Disks, func(d v1alpha1.MemberDisk) bool { return d.Name == e.Name && d.State == state })
	}
	isWitness := func(e *entry) bool {
		return e.Votes && e.isStaying() && hasDisk(e, v1alpha1.DiskLog) &&
			e.hasContainer(func(c corev1.ContainerStatus) bool { return c.Name == "etcd" && c.State.Running != nil })
	}
	isReadyAndAlive := func(e *entry) bool { return e.isReady() && !hasDisk(e, v1alpha1.DiskUnknown) }
	return slices.ContainsFunc(l.own, isWitness) && !slices.ContainsFunc(l.own, isReadyAndAlive)
}

func (l *list) isRemoved(e *entry) bool {
	return slices.ContainsFunc(l.Etcd.Status.RemovedMembers, func(r v1alpha1.RemovedMember) bool { return r.ID == e.ID })
}

// listsEveryVoter is false while an agent may have promoted its own member, which it does also while no manager runs. A scale-out
// that is taken back becomes a scale-in before the status lists the members that have joined meanwhile.
func (l *list) listsEveryVoter() bool {
	status := &l.Etcd.Status
	isUnaccounted := func(e *entry) bool {
		return e.MayHaveJoined && !slices.ContainsFunc(status.RemovedMembers, func(r v1alpha1.RemovedMember) bool { return r.Name == e.Name })
	}
	return l.Voters-len(l.foreign) >= l.Replicas &&
		(status.ScaleOperation == nil || status.ScaleOperation.Type != v1alpha1.ReasonScalingOut && !slices.ContainsFunc(l.own, isUnaccounted))
}

// markDisputedCopies is the counterpart of the controller's MayHaveOnlyGoodCopy.
func (l *list) markDisputedCopies() {
	repair := &l.Etcd.Status.Repair
	if !repair.DataDisputed || l.Etcd.DeletionTimestamp != nil {
		return
	}
	// The annotation chooses the data as ID@TIME, so that it counts for one dispute only.
	isChosen := func(id v1alpha1.HexID) bool {
		return l.Etcd.Annotations[v1alpha1.AnnotationTrustMember] == fmt.Sprintf("%s@%d", id, repair.DisputedSince.Unix())
	}
	for _, e := range l.own {
		isRejected := slices.Contains(repair.CorruptMembers, e.ID) || slices.ContainsFunc(repair.DataGroups, func(g v1alpha1.DataGroup) bool {
			return slices.ContainsFunc(g.Members, isChosen) && !slices.Contains(g.Members, e.ID)
		})
		// A member that falls behind during a restart receives the leader's database. A pod that is down is falling behind already.
		fallsBehind := e.IsTarget && !l.Request.isForVolume() && e.isStaying() && (e.LooksReady || l.isSeenHealthy(e))
		e.RisksOnlyGoodCopy = e.Votes && !isRejected && (e.LosesData || fallsBehind)
	}
}
