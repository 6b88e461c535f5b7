// Package diagnose explains an observed state: why a pod does not run, why a member is unhealthy,
// and what a person can do about it. It does no I/O and changes nothing.
package diagnose

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/quorate/quorate/guard"
	"github.com/quorate/quorate/guard/shell"
	"github.com/quorate/quorate/internal/base/conditions"
	"github.com/quorate/quorate/internal/member/agent"
	"github.com/quorate/quorate/reconcilers/etcd/internal/render"
	"github.com/quorate/quorate/reconcilers/etcd/internal/state"
)

const (
	// transientFor is how long a new pod may have a problem that needs nobody's attention, such as a
	// volume that is still being provisioned.
	transientFor = 30 * time.Second
	// StartTimeout is how long a pod may take to start, or to regain its quorum, before it counts as stuck.
	StartTimeout = time.Minute
	// A container is crash-looping once it has restarted crashLoopRestarts times, and has not run
	// for stableAfter since.
	crashLoopRestarts = 3
	stableAfter       = time.Minute
)

// AgentResult returns why the agent did not let a pod's member start. It is zero if the agent has
// not failed, or has succeeded since.
func AgentResult(pod *corev1.Pod) agent.Result {
	s := prepareStatus(pod)
	if t := cmp.Or(s.State.Terminated, s.LastTerminationState.Terminated); t != nil && t.ExitCode != 0 && !wasKilled(t) {
		return agent.ParseResult(t.Message)
	}
	return agent.Result{}
}

func prepareStatus(pod *corev1.Pod) corev1.ContainerStatus {
	return statusOf(pod.Status.InitContainerStatuses, render.PrepareContainer)
}

func statusOf(statuses []corev1.ContainerStatus, container string) corev1.ContainerStatus {
	if i := slices.IndexFunc(statuses, func(s corev1.ContainerStatus) bool { return s.Name == container }); i >= 0 {
		return statuses[i]
	}
	return corev1.ContainerStatus{}
}

// IsPrepared reports whether the agent has let the pod's member start.
func IsPrepared(pod *corev1.Pod) bool {
	t := prepareStatus(pod).State.Terminated
	return t != nil && t.ExitCode == 0
}

// HasServedSincePrepared reports whether a pod was ready at some time after its agent checked the disk.
func HasServedSincePrepared(pod *corev1.Pod) bool {
	t := prepareStatus(pod).State.Terminated
	return t != nil && !t.FinishedAt.IsZero() && unreadySince(pod).After(t.FinishedAt.Time)
}

// unreadySince returns when a pod stopped being ready, or when it was created if it never was ready.
func unreadySince(pod *corev1.Pod) time.Time {
	for _, c := range pod.Status.Conditions {
		if c.Type == corev1.PodReady && c.LastTransitionTime.After(pod.CreationTimestamp.Time) {
			return c.LastTransitionTime.Time
		}
	}
	return pod.CreationTimestamp.Time
}

var hexID = regexp.MustCompile(`\b(member )?[0-9a-f]{12,16}\b`)

// WithoutIDs removes member and cluster IDs from a message, because people know members by name.
func WithoutIDs(text string) string {
	return hexID.ReplaceAllStringFunc(text, func(found string) string {
		if strings.HasPrefix(found, "member ") {
			return "a member"
		}
		return "(an ID)"
	})
}

func isStable(s *state.Observed, c corev1.ContainerStatus) bool {
	return c.State.Running != nil && s.Clock.Since(c.State.Running.StartedAt.Time) >= stableAfter
}

// IsEtcdRunning reports whether etcd runs in a pod, and is not merely between two crashes.
func IsEtcdRunning(s *state.Observed, pod *corev1.Pod) bool {
	c := etcdStatus(pod)
	return c.State.Running != nil && c.RestartCount == 0 || isStable(s, c)
}

// EtcdProcess identifies the etcd process in a pod. It changes with each restart.
func EtcdProcess(pod *corev1.Pod) string {
	return fmt.Sprintf("%s/%d", pod.UID, etcdStatus(pod).RestartCount)
}

// KeepsExiting reports whether etcd in an unready pod has exited often and recently, with any exit code.
func KeepsExiting(s *state.Observed, pod *corev1.Pod) bool {
	c := etcdStatus(pod)
	return !conditions.IsPodReady(pod) && c.RestartCount >= crashLoopRestarts && !isStable(s, c)
}

func isCrashLooping(s *state.Observed, pod *corev1.Pod, c corev1.ContainerStatus) bool {
	if c.LastTerminationState.Terminated == nil || conditions.IsPodReady(pod) {
		return false
	}
	if w := c.State.Waiting; w != nil {
		return w.Reason == "CrashLoopBackOff"
	}
	return c.RestartCount >= crashLoopRestarts && !isStable(s, c)
}

// EtcdCrash describes the crash loop of etcd in a pod, or is empty.
func EtcdCrash(s *state.Observed, pod *corev1.Pod) string {
	if c := etcdStatus(pod); IsPrepared(pod) && isCrashLooping(s, pod, c) {
		return describeCrash(c)
	}
	return ""
}

func describeCrash(c corev1.ContainerStatus) string {
	return "container " + c.Name + " keeps crashing" + LastExit(c)
}

// ReplaceCommand returns the command that gives a member a new volume, so that it joins again.
func ReplaceCommand(n render.Names, ordinal int) string {
	return shell.Command("kubectl", "delete", "-n", n.Etcd.Namespace, "pvc/"+n.PVC(ordinal), "pod/"+n.Pod(ordinal))
}

// sourceReplacesNoMember names both remedies, because a member that was added by hand also makes an Etcd a migration source,
// and because a voter that is down can block both the joins and the removals of a migration.
const sourceReplacesNoMember = "Quorate replaces no member while the cluster has members that are not this Etcd's. " +
	"Finish or cancel the migration. If a member is lost for good or was added by mistake, remove it with etcdctl member remove."

// ReplaceHold takes the place of any advice with ReplaceCommand while admission refuses that command, or while no
// member could join in the deleted one's place. Otherwise it is empty.
func ReplaceHold(s *state.Observed, ordinal int) string {
	keep := "Do not delete PVC " + s.Names.PVC(ordinal)
	if m, listed := s.Member(ordinal); listed && s.MayHaveOnlyGoodCopy(m) || s.View == nil && s.Etcd.Status.Repair.DataDisputed {
		hold := keep + " while the members have different data, because it may have the only good copy."
		if s.View != nil && s.AwaitsDataChoice() {
			hold += " Choose the data to keep first."
		}
		return hold
	}
	if s.IsMigrationSource() {
		return keep + " yet. " + sourceReplacesNoMember
	}
	return ""
}

// refusedVolumeHold is ReplaceHold for a volume that the agent has refused. Its member cannot return by itself, and a dispute
// may not end without that member, so the hold ends once a healthy voter has the chosen data.
func refusedVolumeHold(s *state.Observed, ordinal int) string {
	hasGoodCopy := func(m guard.Member) bool { return m.Healthy && !m.Learner && s.MayBeCopied(m) }
	if !s.IsMigrationSource() && slices.ContainsFunc(s.OwnMembers(0), hasGoodCopy) {
		return ""
	}
	return ReplaceHold(s, ordinal)
}
