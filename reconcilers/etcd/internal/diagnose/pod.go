// Package diagnose explains an observed state: why a pod does not run, why a member is unhealthy,
// and what a person can do about it. It does no I/O and changes nothing.
package diagnose

import (
	"cmp"
	"encoding/json"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"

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
	if t := cmp.Or(s.State.Terminated, s.LastTerminationState.Terminated); t != nil && t.ExitCode != 0 {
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
	c := statusOf(pod.Status.ContainerStatuses, render.EtcdContainer)
	return c.State.Running != nil && c.RestartCount == 0 || isStable(s, c)
}

// EtcdProcess identifies the etcd process in a pod. It changes with each restart.
func EtcdProcess(pod *corev1.Pod) string {
	return fmt.Sprintf("%s/%d", pod.UID, statusOf(pod.Status.ContainerStatuses, render.EtcdContainer).RestartCount)
}

// damageSigns are parts of the errors with which etcd exits if its files are intact but do not fit
// together, as after a lost write or with an old copy of the volume. The agent's check cannot see that.
var damageSigns = []string{
	"is out of range [lastIndex(", "failed to recover v3 backend from snapshot", "failed to find database snapshot file", "freepages: failed to get all reachable pages",
	"crc mismatch", // The agent reads only the newest segments of the WAL, and etcd reads all of them.
}

// ReportedDamage returns the error with which etcd last exited, if that shows a damaged volume.
func ReportedDamage(pod *corev1.Pod) string {
	c := statusOf(pod.Status.ContainerStatuses, render.EtcdContainer)
	if last := cmp.Or(c.State.Terminated, c.LastTerminationState.Terminated); last != nil && c.State.Running == nil {
		if text := lastError(strings.Split(last.Message, "\n")); slices.ContainsFunc(damageSigns, func(sign string) bool { return strings.Contains(text, sign) }) {
			return text
		}
	}
	return ""
}

// KeepsExiting reports whether etcd in an unready pod has exited often and recently, with any exit code.
func KeepsExiting(s *state.Observed, pod *corev1.Pod) bool {
	c := statusOf(pod.Status.ContainerStatuses, render.EtcdContainer)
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
	if c := statusOf(pod.Status.ContainerStatuses, render.EtcdContainer); IsPrepared(pod) && isCrashLooping(s, pod, c) {
		return describeCrash(c)
	}
	return ""
}

func describeCrash(c corev1.ContainerStatus) string {
	return "container " + c.Name + " keeps crashing" + LastExit(c)
}

// LastExit returns the exit code and the last error of a container that has terminated before.
func LastExit(c corev1.ContainerStatus) string {
	last := cmp.Or(c.State.Terminated, c.LastTerminationState.Terminated)
	text := fmt.Sprintf(" (exit code %d)", last.ExitCode)
	if line := lastError(strings.Split(last.Message, "\n")); line != "" {
		text += ": " + line
	}
	return text
}

// lastError returns the last error or panic in etcd's JSON log, or else the last line.
func lastError(lines []string) string {
	last := ""
	for _, line := range slices.Backward(lines) {
		line = strings.TrimSpace(line)
		var entry struct{ Level, Msg, Error string }
		switch {
		case line == "":
			continue
		case strings.HasPrefix(line, "panic: "):
			return line
		case json.Unmarshal([]byte(line), &entry) == nil && slices.Contains([]string{"error", "fatal", "panic"}, entry.Level):
			return strings.TrimSuffix(entry.Msg+": "+entry.Error, ": ")
		case last == "":
			last = line
		}
	}
	return last
}

// ReplaceCommand returns the command that gives a member a new volume, so that it joins again.
func ReplaceCommand(n render.Names, ordinal int) string {
	return shell.Command("kubectl", "delete", "-n", n.Etcd.Namespace, "pvc/"+n.PVC(ordinal), "pod/"+n.Pod(ordinal))
}
