package external

import (
	"cmp"
	"net/url"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/internal/admission/external"
	"github.com/quorate/quorate/internal/etcd"
)

// answer is what the member in one pod says. A learner has an error, and yet its IDs.
type answer struct {
	etcd.ProbeResult
	pod *corev1.Pod
	url string
	err error
	// kind sums up the answer, and last is what the status had about the pod.
	kind v1alpha1.PodAnswer
	last v1alpha1.ExternalEtcdPod
	// isDiverged is set if the pod has other data than the protected cluster.
	isDiverged bool
}

func (a answer) hasList() bool { return len(a.Members) > 0 }

// isFrom is false for a diverged pod, which may have the IDs of the member that it once was.
func (a answer) isFrom(cluster, member uint64) bool {
	return a.ClusterID == cluster && a.MemberID == member && !a.isDiverged
}

// lists reports whether another answer comes from a member in the list.
func (a answer) lists(other answer) bool {
	return a.ClusterID == other.ClusterID && slices.ContainsFunc(a.Members, func(m etcd.Listed) bool { return m.ID == other.MemberID })
}

// matchPods returns the pod of each member that has one, by the member's ID. No pod has two members. A member that is down is matched
// by weaker evidence, because a member's name is free to choose.
func matchPods(e *v1alpha1.ExternalEtcd, list *answer, answers []answer) map[uint64]string {
	byAnswer := func(m etcd.Listed) string {
		if i := slices.IndexFunc(answers, func(a answer) bool { return a.isFrom(list.ClusterID, m.ID) }); i >= 0 {
			return answers[i].pod.Name
		}
		return ""
	}
	byStatus := func(m etcd.Listed) string {
		if i := slices.IndexFunc(e.Status.Members, func(was v1alpha1.ExternalEtcdMember) bool { return was.ID == etcd.FormatID(m.ID) }); i >= 0 {
			return e.Status.Members[i].Pod
		}
		return ""
	}
	byPeerURL := func(m etcd.Listed) (pod string) {
		for _, peer := range m.PeerURLs {
			pod = cmp.Or(pod, podAt(e, peer, answers))
		}
		return pod
	}
	pods, isTaken := map[uint64]string{}, map[string]bool{"": true}
	for _, find := range []func(etcd.Listed) string{byAnswer, byStatus, byPeerURL} {
		for _, m := range list.Members {
			if pod := find(m); pods[m.ID] == "" && !isTaken[pod] {
				pods[m.ID], isTaken[pod] = pod, true
			}
		}
	}
	return pods
}

// podAt returns the pod that a peer URL leads to. The same pod name in another Service or namespace is another StatefulSet's.
func podAt(e *v1alpha1.ExternalEtcd, peer string, answers []answer) string {
	u, err := url.Parse(peer)
	if err != nil {
		return ""
	}
	if i := slices.IndexFunc(answers, func(a answer) bool { return a.pod.Status.PodIP == u.Hostname() }); i >= 0 {
		return answers[i].pod.Name
	}
	labels, wanted := strings.Split(u.Hostname(), "."), []string{answers[0].pod.Spec.Subdomain, e.Namespace}
	if n := min(len(labels)-1, len(wanted)); external.HasPod(e, labels[0]) && slices.Equal(labels[1:1+n], wanted[:n]) {
		return labels[0]
	}
	return ""
}
