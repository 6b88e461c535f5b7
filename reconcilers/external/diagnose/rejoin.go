package diagnose

import (
	"cmp"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/guard/startup"
)

// rejoin returns the steps that empty some pods, and make the first of them a member. The order keeps a crashing pod from joining with
// the volume that is about to be deleted: the old members go first, then the data, and the new member comes last.
func (o *Observed) rejoin(pods []*corev1.Pod, needsOverride bool) steps {
	remaining, plan := o.remaining(pods), o.planJoin(pods)
	var all steps
	if down := filter(remaining, func(m member) bool { return !m.Healthy }); len(down) > 0 {
		all = do("Bring back or remove " + named("member", labelsOf(down)) + " first, because etcd adds no member while one is down")
	}
	all = append(all, plan.prepare...)
	for _, pod := range pods {
		if m, ok := o.memberOf(pod.Name); ok {
			all = append(all, o.stepInCluster("Remove the old member of "+pod.Name, pods, "member", "remove", string(m.ID))...)
		}
	}
	// Admission counts a removed member until the manager's next check, and then one of two voters is no quorum.
	if len(remaining) <= len(o.Object.Status.Members)/2 && !needsOverride {
		return append(all, readAgain...)
	}
	all = slices.Concat(all, o.emptyPods(pods, needsOverride), plan.add)
	if !plan.isComplete {
		return append(all, readAgain...)
	}
	all = append(all, o.await("Wait until every member is healthy", v1alpha1.ConditionReady)...)
	if isPaused := o.isPaused() || len(plan.prepare) > 0 && !o.isOnDelete(); isPaused || len(plan.prepare) > 0 {
		all = append(all, o.finish(plan.bypassesScript || o.isScriptBypassed(), isPaused)...)
	}
	return all
}

// joinPlan is the part of a repair that depends on how the pods start etcd.
type joinPlan struct {
	// prepare changes the pod template, and add adds the member.
	prepare, add   steps
	bypassesScript bool
	// isComplete is true if every pod is a voter afterwards.
	isComplete bool
}

func (o *Observed) planJoin(pods []*corev1.Pod) (plan joinPlan) {
	const purpose = "Make a pod without data join the cluster"
	start, remaining := startup.OfTemplate(o.Set, pods[0].Name), o.remaining(pods)
	state, hasState := start.Settings["initial-cluster-state"]
	var settings []setting
	if state.Value != "existing" {
		settings = append(settings, setting{"initial-cluster-state", "existing"})
	}
	if start.Launcher == startup.Bitnami {
		// The script joins no cluster if initial-cluster has one entry. Without a state, it waits until half of the pods are healthy.
		plan.bypassesScript = len(start.InitialCluster()) < 2 || !hasState && 2*len(remaining) < int(*o.Set.Spec.Replicas)
		if !plan.bypassesScript {
			if !hasState {
				settings = nil
			}
			if start.Settings["start-from-snapshot"].Value == "yes" { // The script would restore it after adding the member.
				settings = append(settings, setting{"start-from-snapshot", "no"})
			}
			if len(settings) > 0 || len(o.outdatedPods()) > 0 {
				plan.prepare = append(o.pause(), o.configure(purpose, settings...)...)
			}
			plan.isComplete = true
			return plan
		}
	}
	peerURLs := peerURLsOf(start)
	if start.Launcher == startup.Script || len(peerURLs) == 0 {
		plan.add = do("Unless the pod's script does so, add the member with etcdctl member add, and start it with the settings that " +
			"this command prints")
		return plan
	}
	if peers := o.initialCluster(remaining, start.Name(), peerURLs); !slices.Equal(peers, entriesOf(start.InitialCluster())) {
		settings = append(settings, setting{"initial-cluster", strings.Join(peers, ",")})
	}
	if len(settings) > 0 || plan.bypassesScript || len(o.outdatedPods()) > 0 {
		plan.prepare = append(o.pause(), o.configure(purpose, settings...)...)
	}
	if plan.bypassesScript {
		plan.prepare = append(plan.prepare, run("Start etcd without the image's script, which would not join so few members",
			o.patchCommand([]string{"etcd"}))...)
	}
	args := []string{"member", "add", start.Name(), "--peer-urls=" + strings.Join(peerURLs, ",")}
	// A second voter would take the quorum away until it has started.
	isLearner := len(remaining) < 2
	if isLearner {
		args = append(args, "--learner")
	}
	plan.add = o.stepInCluster("Add a new member for "+pods[0].Name+". If etcd calls the cluster unhealthy, repeat this after five seconds",
		pods, args...)
	plan.isComplete = !isLearner && len(pods) == 1
	return plan
}

// peerURLsOf returns the peer URLs that a new pod will advertise, if they are known in advance.
func peerURLsOf(start startup.Start) []string {
	urls := start.Settings["initial-advertise-peer-urls"]
	if urls.Value == "" || !urls.IsResolved() || !start.Settings["name"].IsResolved() {
		return nil
	}
	return strings.Split(urls.Value, ",")
}

// initialCluster returns the sorted entries of initial-cluster for a new member.
func (o *Observed) initialCluster(remaining []member, name string, peerURLs []string) []string {
	var peers []startup.Peer
	for _, m := range remaining {
		for _, url := range o.PeerURLs[m.ID] {
			peers = append(peers, startup.Peer{Name: cmp.Or(m.Name, string(m.ID)), URL: url})
		}
	}
	for _, url := range peerURLs {
		peers = append(peers, startup.Peer{Name: name, URL: url})
	}
	return entriesOf(peers)
}

func entriesOf(peers []startup.Peer) (entries []string) {
	for _, peer := range peers {
		entries = append(entries, peer.Name+"="+peer.URL)
	}
	slices.Sort(entries)
	return entries
}
