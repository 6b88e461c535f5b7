package diagnose

import (
	"cmp"
	"encoding/json"
	"fmt"
	"regexp"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"github.com/quorate/quorate/reconcilers/etcd/internal/render"
)

const (
	// exitPanic is the exit code of a Go program that has panicked, and exitKilled that of any program after SIGKILL.
	exitPanic, exitKilled = 2, 137
	reasonOOMKilled       = "OOMKilled"
)

// lastExit returns how a container last terminated. It is zero if the container never has.
func lastExit(c corev1.ContainerStatus) *corev1.ContainerStateTerminated {
	return cmp.Or(c.State.Terminated, c.LastTerminationState.Terminated, &corev1.ContainerStateTerminated{})
}

func etcdStatus(pod *corev1.Pod) corev1.ContainerStatus {
	return statusOf(pod.Status.ContainerStatuses, render.EtcdContainer)
}

// wasKilled reports whether a program had no chance to say why it ended. Its message is then just the end of its log.
func wasKilled(exit *corev1.ContainerStateTerminated) bool {
	return exit.Reason == reasonOOMKilled || exit.ExitCode == exitKilled
}

// WasEtcdKilled reports whether etcd in a pod last ended with a kill, as it does for lack of memory.
func WasEtcdKilled(pod *corev1.Pod) bool { return wasKilled(lastExit(etcdStatus(pod))) }

// LastExit returns the exit code and the last error of a container that has terminated before.
func LastExit(c corev1.ContainerStatus) string {
	last := lastExit(c)
	if last.Reason == reasonOOMKilled {
		return " (out of memory, OOMKilled)"
	}
	return fmt.Sprintf(" (exit code %d)", last.ExitCode) + afterColon(lastError(last))
}

// notAnError matches a line of a stack trace, and a JSON log entry, whose beginning the kubelet may have cut off.
var notAnError = regexp.MustCompile(`\.go:\d+( \+0x[0-9a-f]+.*)?$|^\{"|["\]}\w]\}$`)

// lastError returns the error with which a program has exited, or is empty. That is the last panic or error
// in etcd's JSON log, or else a last line of plain text.
func lastError(exit *corev1.ContainerStateTerminated) string {
	if wasKilled(exit) {
		return ""
	}
	lines := strings.Split(strings.TrimSpace(exit.Message), "\n")
	for _, line := range slices.Backward(lines) {
		line = strings.TrimSpace(line)
		var entry struct{ Level, Msg, Error string }
		switch {
		case strings.HasPrefix(line, "panic: "), strings.HasPrefix(line, "fatal error: "):
			return line
		case json.Unmarshal([]byte(line), &entry) == nil && slices.Contains([]string{"error", "fatal", "panic"}, entry.Level):
			return strings.TrimSuffix(entry.Msg+": "+entry.Error, ": ")
		}
	}
	if last := strings.TrimSpace(lines[len(lines)-1]); !notAnError.MatchString(last) || hasDamageSign(last) && !json.Valid([]byte(last)) {
		return last
	}
	return ""
}

// damageSigns are parts of the errors with which etcd exits if its files are intact but do not fit
// together, as after a lost write or with an old copy of the volume. The agent's check cannot see that.
var damageSigns = []string{
	"is out of range [lastIndex(", "failed to recover v3 backend from snapshot", "failed to find database snapshot file", "freepages: failed to get all reachable pages",
	"crc mismatch", // The agent reads only the newest segments of the WAL, and etcd reads all of them.
}

func hasDamageSign(text string) bool {
	return slices.ContainsFunc(damageSigns, func(sign string) bool { return strings.Contains(text, sign) })
}

// ReportedDamage returns the error with which etcd last exited, if that shows a damaged volume.
func ReportedDamage(pod *corev1.Pod) string {
	c := etcdStatus(pod)
	if text := lastError(lastExit(c)); c.State.Running == nil && hasDamageSign(text) {
		return text
	}
	return ""
}

func isVolumeFull(c corev1.ContainerStatus) bool {
	return !wasKilled(lastExit(c)) && strings.Contains(lastExit(c).Message, "no space left on device")
}

// aboutData matches the errors of etcd that are about its files. The last two mean that it has found no WAL.
var aboutData = regexp.MustCompile(`(?i)\bwal|\bsnap|backend|bolt|database|corrupt|^panic: |member count is unequal|already been bootstrapped`)

// MayBeDamaged reports whether the last exit of etcd in a pod may be due to its data. It only selects advice:
// the status does not advise giving up a volume after a kill, or after an error about something else.
func MayBeDamaged(pod *corev1.Pod) bool {
	c := etcdStatus(pod)
	exit := lastExit(c)
	text := lastError(exit)
	if wasKilled(exit) || isVolumeFull(c) || strings.Contains(text, "permission denied") {
		return false
	}
	return text == "" || exit.ExitCode == exitPanic || hasDamageSign(text) || aboutData.MatchString(text)
}
