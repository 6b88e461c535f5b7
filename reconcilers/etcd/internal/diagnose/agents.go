package diagnose

import (
	"fmt"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/guard"
	"github.com/quorate/quorate/guard/shell"
	"github.com/quorate/quorate/internal/base/conditions"
	"github.com/quorate/quorate/internal/member/agent"
	"github.com/quorate/quorate/reconcilers/etcd/internal/render"
	"github.com/quorate/quorate/reconcilers/etcd/internal/state"
)

const (
	// askAfter is how long a pod is unready before its agent is asked why. An ordinary start takes less.
	askAfter = 10 * time.Second
	// failingAfter is how long a member that follows the leader may serve no reads, as it does while it catches up.
	failingAfter = 20 * time.Second
)

// NeedsAgentStatus reports whether the agent of a pod may know of a problem. Even a ready member that has never
// restarted can have the wrong voters, because a snapshot from the leader brings the leader's voters with it.
func NeedsAgentStatus(s *state.Observed, pod *corev1.Pod) bool {
	switch {
	case pod.Status.PodIP == "" || !pod.DeletionTimestamp.IsZero() || isNodeNotReady(pod):
		return false
	case !conditions.IsPodReady(pod):
		return s.Clock.Since(unreadySince(pod)) >= askAfter
	}
	return runsAffectedRelease(s)
}

// agentWait is what the agent waits for before it lets the member start.
func agentWait(s *state.Observed, pod *corev1.Pod) Finding {
	report := s.Agents[pod.Name]
	if report.Waiting == "" || prepareStatus(pod).State.Running == nil {
		return Finding{}
	}
	p := Finding{Text: "the agent is waiting: " + WithoutIDs(report.Waiting)}
	if report.PeerUnreachable && s.JoiningSource() != nil {
		p.Steps = do("The pods must be able to connect to the peer URL of every voter. " +
			"Open that port to them, or give the member a URL that they can reach with etcdctl member update")
		if s.Names.HasAdditionalPeerURLs() {
			p.Steps = do("The pods must reach every voter, and have the same peer CA. " +
				"A source Etcd needs spec.etcd.additionalAdvertisePeerURLs too, " +
				"and any other source must accept the pods' source addresses")
		}
	}
	return p
}

// promotionWait is what the agent of a learner waits for, after a colon.
func promotionWait(s *state.Observed, ordinal int) string {
	return afterColon(WithoutIDs(s.Agents[s.Names.Pod(ordinal)].Waiting))
}

// ProbeFailure says why the first unready pod fails its readiness probe, or is empty.
func ProbeFailure(s *state.Observed) string {
	for _, pod := range s.Pods {
		if why := s.Agents[pod.Name].Unready; why != "" && !conditions.IsPodReady(&pod) {
			return "The readiness probe of " + pod.Name + " fails: " + CallFailure(why)
		}
	}
	return ""
}

// FailsReads reports whether a voter responds, but has served no linearizable read for a while, although another one does.
func FailsReads(s *state.Observed, ordinal int) bool {
	pod := s.Pod(ordinal)
	m, listed := s.Member(ordinal)
	return listed && !m.Learner && s.View.Complaints[m.ID] == "" && !s.IsCorrupt(m) && pod != nil && !conditions.IsPodReady(pod) &&
		s.Agents[pod.Name].Unready != "" && s.Clock.Since(unreadySince(pod)) >= failingAfter && IsEtcdRunning(s, pod) && s.HasReadyPod()
}

func describeFailingReads(s *state.Observed, ordinal int) string {
	const symptom = "it follows the leader, but serves no reads"
	report := s.Agents[s.Names.Pod(ordinal)]
	if report.WrongVoters {
		return symptom + ", because Raft has the wrong voters"
	}
	return symptom + " (" + CallFailure(report.Unready) + ")"
}

// Voters returns the reason and the problem of the condition VotersAtRisk, or an empty reason. Its command
// is for one member, because only one at a time may be restarted.
func Voters(s *state.Observed) (reason string, _ v1alpha1.Problem) {
	var wrong []string
	for i := range s.SetReplicas() {
		if pod := s.Pod(i); pod != nil && s.Agents[pod.Name].WrongVoters {
			wrong = append(wrong, pod.Name)
		}
	}
	if len(wrong) > 0 {
		first, _ := s.Names.Ordinal(wrong[0])
		return v1alpha1.ReasonWrongVoters, v1alpha1.Problem{
			Cause: "The Raft snapshot of " + strings.Join(wrong, " and of ") + " has the wrong voters.",
			Risk:  "The cluster may lose its quorum too early, or acknowledge a write that too few members have.", Steps: votersRemedy(s, first),
		}
	}
	for i := range s.SetReplicas() {
		if pod := s.Pod(i); pod != nil && correctionFailure(pod) != "" {
			remedy := do(restartHold(s, i))
			if remedy == nil {
				remedy = steps{{Text: "Restart the pod, so that the agent tries again", Command: restartCommand(s, i)}}
			}
			return v1alpha1.ReasonCorrectionFailed, v1alpha1.Problem{
				Cause: "The agent of " + pod.Name + " could not protect it from the wrong voters of etcd 3.6", Detail: correctionFailure(pod),
				Steps: remedy,
			}
		}
	}
	if runsAffectedRelease(s) && isReleaseUnknown(s) {
		return v1alpha1.ReasonVersionUnknown, v1alpha1.Problem{
			Cause: "The members run etcd 3.6, and are not protected from its wrong voters.", Steps: versionRemedy(s),
		}
	}
	for i := range s.SetReplicas() {
		if why := s.Agents[s.Names.Pod(i)].VotersUnchecked; why != "" && runsAffectedRelease(s) {
			return v1alpha1.ReasonVotersUnchecked, v1alpha1.Problem{
				Cause: "The agent of " + s.Names.Pod(i) + " cannot check the voters in its Raft snapshot", Detail: why,
				Steps: do("Quorate keeps trying. If this lasts, check the member's volume, " +
					"and compare the member list with the last voters= line in the log of container etcd"),
			}
		}
	}
	return "", v1alpha1.Problem{}
}

// votersRemedy advises a restart as long as the agent can correct the voters then.
func votersRemedy(s *state.Observed, ordinal int) steps {
	failure := correctionFailure(s.Pod(ordinal))
	replace := func(when string) steps {
		if s.IsMigrationSource() {
			return do(when + "the member must be replaced while one with the right voters leads. " + sourceReplacesNoMember)
		}
		return steps{{
			Text:    when + "replace the member while one with the right voters leads, because its successor copies the leader's",
			Command: ReplaceCommand(s.Names, ordinal),
		}}
	}
	switch hold := restartHold(s, ordinal); {
	case hold != "":
		return do(hold)
	case !runsAffectedRelease(s):
		return replace("Quorate corrects the voters only for etcd 3.6, so ")
	case isReleaseUnknown(s):
		return versionRemedy(s)
	case failure != "":
		restart := steps{{Text: "The agent could not correct them: " + failure + ". Restart the pod", Command: restartCommand(s, ordinal)}}
		return append(restart, replace("If that does not help, ")...)
	}
	return steps{{Text: "Restart the pod, so that its agent corrects them", Command: restartCommand(s, ordinal)}}
}

// restartHold replaces the advice to stop a member while that could overwrite the only good copy, or cost the quorum.
// Otherwise it is empty.
func restartHold(s *state.Observed, ordinal int) string {
	if s.AwaitsDataChoice() {
		return "Choose the data to keep first, and do not stop the member until all members have the same data"
	}
	if s.Etcd.Status.Repair.DataDisputed {
		return "Do not stop the member until all members have the same data"
	}
	if m, listed := s.Member(ordinal); listed {
		if safe, why := guard.MayRestart(s.View.Members, m.ID); !safe {
			return "Do not restart the pod yet, because " + why
		}
	}
	if state.IsNeededBySharedCluster(s, ordinal) {
		return "Do not restart the pod yet, because " + state.SharedClusterRisk
	}
	if names := awaitedVoters(s, ordinal); len(names) > 0 {
		return "Do not restart the pod yet, because these members have an unready pod, a Terminating pod or a deleted volume: " +
			strings.Join(names, ", ")
	}
	return ""
}

// awaitedVoters names the healthy voters that the rule member-needed does not count, if a ready pod cannot restart without them.
// Unready pods would wait for each other, so they are left to that rule.
func awaitedVoters(s *state.Observed, ordinal int) (names []string) {
	if m, _ := s.Member(ordinal); !m.Healthy || m.Learner || !conditions.IsPodReady(s.Pod(ordinal)) {
		return nil
	}
	for i := range s.SetReplicas() {
		isAvailable := conditions.IsPodAvailable(s.Pod(i)) && !s.IsLosingVolume(i)
		if m, _ := s.Member(i); i != ordinal && m.Healthy && !m.Learner && !isAvailable {
			names = append(names, s.Names.Pod(i))
		}
	}
	all, own := guard.CountOf(s.View.Members), guard.CountOf(s.OwnMembers(0))
	if all.Healthy-len(names) > all.Quorum && own.Healthy-len(names) > own.Quorum {
		return nil
	}
	return names
}

func versionRemedy(s *state.Observed) steps {
	releases := s.Running().Members
	release := releases[slices.IndexFunc(releases, isAffected)]
	return steps{{
		Text: "The agents need the version, and spec.etcd.image (" + s.Names.Settings().Image + ") has no tag that names it. " +
			"Set spec.etcd.version, which restarts the members",
		Command: PatchCommand(s, fmt.Sprintf(`{"etcd":{"version":%q}}`, release)),
	}}
}

// correctionFailure is why the agent has let the member start without a Raft snapshot of its membership.
func correctionFailure(pod *corev1.Pod) string {
	if !IsPrepared(pod) {
		return ""
	}
	return WithoutIDs(agent.ParseCorrectionFailure(prepareStatus(pod).State.Terminated.Message))
}

func isAffected(r guard.Release) bool { return r.Minor == 6 }

func runsAffectedRelease(s *state.Observed) bool {
	return slices.ContainsFunc(s.Running().Members, isAffected)
}

// isReleaseUnknown is false while no pod with spec.etcd.image starts, because a version does not correct a wrong image.
func isReleaseUnknown(s *state.Observed) bool {
	spec := s.Names.Settings()
	tried := slices.DeleteFunc(slices.Clone(s.Pods), func(pod corev1.Pod) bool {
		return imageOf(&pod, corev1.ContainerStatus{Name: render.EtcdContainer}) != spec.Image
	})
	mayRun := len(tried) == 0 || slices.ContainsFunc(tried, func(pod corev1.Pod) bool { return IsEtcdRunning(s, &pod) })
	return spec.Image != "" && spec.Version == "" && !guard.ReleaseInImage(spec.Image).Known() && mayRun
}

func restartCommand(s *state.Observed, ordinal int) string {
	return shell.Command("kubectl", "delete", "-n", s.Etcd.Namespace, "pod/"+s.Names.Pod(ordinal))
}
