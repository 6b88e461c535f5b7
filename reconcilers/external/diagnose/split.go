package diagnose

import (
	"fmt"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"github.com/quorate/quorate/api/v1alpha1"
)

// side is the pods that have answered for one cluster.
type side struct {
	cluster  v1alpha1.HexID
	revision int64
	pods     []string
}

func (s side) String() string {
	if len(s.pods) == 0 {
		return fmt.Sprintf("cluster %s at revision %d, for which no pod answers", s.cluster, s.revision)
	}
	return fmt.Sprintf("cluster %s at revision %d in %s", s.cluster, s.revision, named("pod", s.pods))
}

// sides returns the protected cluster, and the others.
func (o *Observed) sides() (protected side, others []side) {
	status := &o.Object.Status
	protected = side{cluster: status.ClusterID, revision: status.Revision}
	for _, p := range status.Pods {
		if !p.Diverged {
			if p.ClusterID == status.ClusterID {
				protected.pods = append(protected.pods, p.Name)
			}
			continue
		}
		i := slices.IndexFunc(others, func(s side) bool { return s.cluster == p.ClusterID })
		if i < 0 {
			i, others = len(others), append(others, side{cluster: p.ClusterID})
		}
		others[i].pods, others[i].revision = append(others[i].pods, p.Name), max(others[i].revision, p.Revision)
	}
	return protected, others
}

// Split is about pods that have other data than the protected cluster. Its steps keep the protected cluster.
func (o *Observed) Split() v1alpha1.Problem {
	if !o.Cluster.IsSplit {
		return v1alpha1.Problem{}
	}
	protected, others := o.sides()
	p := v1alpha1.Problem{
		Severity: v1alpha1.SeverityCritical, Cause: "The pods have split into clusters with different data.",
		Risk: "Clients read and write whichever they reach. No volume is safe to delete before you have checked both sides, " +
			"so every such deletion needs the override.",
	}
	var described []string
	var pods []*corev1.Pod
	for _, other := range others {
		described = append(described, other.String())
		existing := filter(o.Pods, func(pod *corev1.Pod) bool { return slices.Contains(other.pods, pod.Name) })
		pods = append(pods, existing...)
		if pod, ok := find(existing, func(pod *corev1.Pod) bool { return o.answerOf(pod.Name).Answer != v1alpha1.AnswerNone }); ok {
			p.Steps = append(p.Steps, o.listKeys(pod, other)...)
		}
	}
	p.Detail = "Quorate protects " + protected.String() + ". The other side is " + strings.Join(described, ", and ") + "."
	if slices.ContainsFunc(others, func(other side) bool { return other.revision > protected.revision }) {
		p.Detail += " The other side has had more writes, so it may be the one to keep."
	}
	if survivor := o.survivor(); len(pods) == 0 || !o.HasMemberList && (survivor == nil || o.isBehind(survivor)) {
		p.Steps = append(p.Steps, do("Bring back a pod that has the protected cluster's last revision, and read this status again",
			"If its data is lost for good, restore a backup. To accept the other side instead, delete this ExternalEtcd and create it again")...)
		return p
	}
	p.Steps = append(p.Steps, do("Stop the clients, and copy the keys that you need from there. The next steps delete "+o.dataOf(pods)+
		" for good. If that is the data to keep, stop here, back it up, and restore it into all pods")...)
	if joining := o.joining(); o.HasMemberList && joining != nil {
		p.Steps = joining.Steps
	} else if o.HasMemberList {
		p.Steps = append(p.Steps, o.rejoin(pods, true)...)
	} else {
		p.Steps = slices.Concat(p.Steps, o.keepFromBootstrapping(), o.emptyPods(pods, true), readAgain)
	}
	return p
}

func (o *Observed) listKeys(pod *corev1.Pod, of side) steps {
	text := "List the first keys that clients have written to " + named("pod", of.pods)
	command := o.etcdctl(pod, "get", "", "--from-key", "--keys-only", "--limit=50", "--consistency=s")
	if strings.HasPrefix(command, "kubectl run") {
		text += ". kubectl can miss the output of a short pod, so repeat this if it prints nothing"
	}
	return run(text, command)
}

// keepFromBootstrapping keeps emptied pods from forming a cluster again while the protected one has no quorum.
func (o *Observed) keepFromBootstrapping() steps {
	if o.template().Settings["initial-cluster-state"].Value == "existing" {
		return o.pause()
	}
	return append(o.pause(), o.configure("Keep pods without data from forming a cluster", setting{"initial-cluster-state", "existing"})...)
}
