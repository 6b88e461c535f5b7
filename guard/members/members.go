// Package members says who votes, who serves and who has data in an Etcd or an ExternalEtcd, and what a request does to each member.
//
// It only observes. The rules in cel/rules/components decide on its list, the webhook reserves from it, and an ExternalEtcd's status
// explains it. The JSON names of the fields are those that the rules read.
package members

import (
	"slices"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"

	"github.com/quorate/quorate/api/v1alpha1"
)

// State has the live objects of one cluster.
type State struct {
	// At most one of Etcd and External is set. The objects of a deleted Etcd have neither.
	Etcd     *v1alpha1.Etcd
	External *v1alpha1.ExternalEtcd
	// StatefulSet is that of an ExternalEtcd. It is nil if it is missing.
	StatefulSet *appsv1.StatefulSet
	Pods        []*corev1.Pod
	PVCs        []*corev1.PersistentVolumeClaim

	// Request is zero if only the members' state is of interest.
	Request Request
	// Reserved names the pods whose disruptions were admitted, and may not show yet.
	Reserved []string
	Now      time.Time
}

// Cluster is the list of members, with what holds for all of them.
type Cluster struct {
	// Members has each voter, and each pod that is not listed as one.
	Members []Member `json:"members"`

	IsExternal bool `json:"isExternal"`
	// IsGuarded is false if there is no cluster yet or any more, or if the request is exempt.
	IsGuarded bool `json:"isGuarded"`
	Replicas  int  `json:"replicas"`
	// Voters is the number of which a quorum is the majority.
	Voters int `json:"voters"`
	// ListedVoters is how many of those the status lists.
	ListedVoters int `json:"listedVoters"`
	// IsBlind is set if the manager has no current member list of an ExternalEtcd.
	IsBlind bool `json:"isBlind"`
	// IsQuorumLost is set if so many voters are known to be down that the others are no quorum.
	IsQuorumLost bool `json:"isQuorumLost"`
	// IsSplit is set while a pod of an ExternalEtcd has other data than the protected cluster.
	IsSplit bool `json:"isSplit"`
	// IsTooSmall is set for one or two members, which can never spare one.
	IsTooSmall bool `json:"isTooSmall"`
	// IsGrowing is set while an Etcd may have voters that its status does not list.
	IsGrowing bool `json:"isGrowing"`
	// RisksData is set if the request destroys a volume, even one of no known member, or a pod that its data would not outlast.
	RisksData bool `json:"risksData"`
	// NewPods are the pods that a scale-out of an ExternalEtcd's StatefulSet adds.
	NewPods []NewPod `json:"newPods"`
}

// NewPod is a pod that a request adds.
type NewPod struct {
	Name    string `json:"name"`
	HasData bool   `json:"hasData"`
	// IsDiverged is set if the pod's volume is known to hold another cluster's data.
	IsDiverged bool `json:"isDiverged"`
	// FormsOwnCluster is set if the pod's settings show that it does not join a cluster when it starts without data.
	FormsOwnCluster bool `json:"formsOwnCluster"`
}

// Member is a voter or a pod.
type Member struct {
	// Name is that of the pod. It is empty for a foreign voter.
	Name string `json:"name"`
	// ID is empty unless the status lists the member as a voter.
	ID v1alpha1.HexID `json:"id"`

	Votes bool `json:"votes"`
	// IsForeign marks a voter that has no pod here.
	IsForeign bool `json:"isForeign"`
	// MayHaveJoined marks an Etcd's pod whose member may vote, although the status does not say so.
	MayHaveJoined bool `json:"mayHaveJoined"`

	// MayServe is set if stopping the member could take a vote from the quorum.
	MayServe bool `json:"mayServe"`
	// IsCountedOn is set for a voter that serves, and that no admitted request will take away.
	IsCountedOn bool `json:"isCountedOn"`
	// IsHealthy is set if the manager has found the voter healthy. Only such a voter is known to have the cluster's data.
	IsHealthy bool `json:"isHealthy"`
	// StaysReady is set if the pod is ready and keeps its volume, whatever the status says of its member.
	StaysReady bool `json:"staysReady"`
	// LooksReady is set if the pod is ready, or waits only for the other voters.
	LooksReady bool `json:"looksReady"`

	// HasReplacedCA is set for an outdated pod that fails the TLS handshake with the current credentials, while the updated pods accept
	// them and have no leader. The two groups cannot form a quorum together.
	HasReplacedCA bool `json:"hasReplacedCA"`

	// HasData is set if the member has a volume, or a pod that may have written without one.
	HasData bool `json:"hasData"`
	// IsDiverged is set if that data is known not to be the protected cluster's.
	IsDiverged bool `json:"isDiverged"`

	// IsTarget is set if the request stops the member's pod, or deletes its volume.
	IsTarget bool `json:"isTarget"`
	// IsDisrupted is set if the request takes the member from the cluster. One that is down is lost to it already, but its data is not.
	IsDisrupted bool `json:"isDisrupted"`
	// LosesData is set if the request destroys the member's data.
	LosesData bool `json:"losesData"`
	// RisksOnlyGoodCopy is set if the members' data is disputed, and the request could destroy or overwrite the good copy.
	RisksOnlyGoodCopy bool `json:"risksOnlyGoodCopy"`
}

// entry is a Member with its objects.
type entry struct {
	Member
	// voter and pod may be nil.
	voter *v1alpha1.ExternalEtcdMember
	pod   *corev1.Pod
	pvcs  []*corev1.PersistentVolumeClaim
	// answer is what this run of an ExternalEtcd's pod has told the manager. isUnasked is set if the status is about another run, or old.
	answer    v1alpha1.ExternalEtcdPod
	isUnasked bool
}

func newEntry(m Member) *entry {
	return &entry{Member: m, answer: v1alpha1.ExternalEtcdPod{Answer: v1alpha1.AnswerNone}}
}

// list is the work of one call of Of.
type list struct {
	*State
	Cluster
	// own has the members with a pod's name, and foreign the other voters.
	own, foreign []*entry
	// claimTemplates are the prefixes of a pod's PVCs.
	claimTemplates []string
	// isEphemeral is set if a member's data goes with its pod.
	isEphemeral bool
}

// Of returns the members of a cluster.
func Of(s *State) Cluster {
	l := &list{State: s, Cluster: Cluster{Members: []Member{}, NewPods: []NewPod{}}}
	switch {
	case s.External != nil:
		l.observeExternal()
	case s.Etcd != nil:
		l.observeEtcd()
	}
	l.IsTooSmall = l.Replicas <= 2 && l.Voters <= 2
	for _, e := range slices.Concat(l.own, l.foreign) {
		e.HasData = l.hasData(e)
		l.Members = append(l.Members, e.Member)
	}
	return l.Cluster
}

// match gives each voter its pod and its PVCs, and adds the other pods. A voter without a pod's name is foreign.
func (l *list) match(listed []v1alpha1.ExternalEtcdMember) {
	for i := range listed {
		voter := &listed[i]
		e := newEntry(Member{Name: voter.Pod, ID: voter.ID, Votes: true, IsForeign: voter.Pod == ""})
		e.voter = voter
		switch {
		case voter.Role != v1alpha1.RoleVoter:
		case e.IsForeign:
			l.foreign = append(l.foreign, e)
		default:
			l.own = append(l.own, e)
		}
	}
	pods := l.Pods
	// The API server deletes only the version of a pod that it has sent for review, and asks again if that has changed.
	if sent, ok := l.Request.Old.(*corev1.Pod); ok {
		pods = append(slices.Clip(pods), sent)
	}
	for _, pod := range pods {
		l.entryOf(pod.Name).pod = pod
	}
	for _, e := range l.own {
		e.pvcs = l.pvcsOf(e.Name)
	}
}

// entryOf adds an entry if the pod has none.
func (l *list) entryOf(pod string) *entry {
	i := slices.IndexFunc(l.own, func(e *entry) bool { return e.Name == pod })
	if i < 0 {
		i, l.own = len(l.own), append(l.own, newEntry(Member{Name: pod}))
	}
	return l.own[i]
}

func (l *list) pvcsOf(pod string) (pvcs []*corev1.PersistentVolumeClaim) {
	for _, pvc := range l.PVCs {
		if l.isClaimOf(pod, pvc.Name) {
			pvcs = append(pvcs, pvc)
		}
	}
	return pvcs
}

func (l *list) isClaimOf(pod, pvc string) bool {
	return slices.ContainsFunc(l.claimTemplates, func(template string) bool { return pvc == template+"-"+pod })
}

// keepsPlace reports whether a member keeps its pod and its volumes, as far as the admitted requests go.
func (l *list) keepsPlace(e *entry) bool {
	return e.isStaying() && len(e.pvcs) == len(l.claimTemplates) && !e.hasDeletedPVC() && !e.hasDeletedVolume() &&
		!slices.Contains(l.Reserved, e.Name)
}

func count(entries []*entry, is func(*entry) bool) (n int) {
	for _, e := range entries {
		if is(e) {
			n++
		}
	}
	return n
}

// MaxStatusAge is how long what the manager has checked is believed.
const MaxStatusAge = time.Minute

// IsCurrent reports whether a check is recent enough to be believed. A time far in the future is not, because it comes from a wrong clock.
func IsCurrent(checked, now time.Time) bool { return now.Sub(checked).Abs() < MaxStatusAge }
