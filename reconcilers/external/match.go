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
}

func (a answer) isFrom(cluster, member uint64) bool {
	return a.ClusterID == cluster && a.MemberID == member
}

// choose returns the member list that most pods are part of, or nil if no pod has given one. A pod that has lost its disk may have
// formed a cluster of its own, so another cluster than the known one needs a majority of the pods.
func choose(answers []answer, known v1alpha1.HexID) (best *answer) {
	most := 0
	for i, list := range answers {
		parts := 0
		for _, a := range answers {
			if slices.ContainsFunc(list.Members, func(m etcd.Listed) bool { return a.isFrom(list.ClusterID, m.ID) }) {
				parts++
			}
		}
		if parts > most && (known == "" || known == etcd.FormatID(list.ClusterID) || 2*parts > len(answers)) {
			best, most = &answers[i], parts
		}
	}
	return best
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
