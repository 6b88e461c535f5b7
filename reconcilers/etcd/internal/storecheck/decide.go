package storecheck

import (
	"cmp"
	"fmt"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/guard"
	"github.com/quorate/quorate/internal/base/conditions"
	"github.com/quorate/quorate/reconcilers/etcd/internal/diagnose"
	"github.com/quorate/quorate/reconcilers/etcd/internal/render"
	"github.com/quorate/quorate/reconcilers/etcd/internal/state"
)

const (
	// maxWait allows for several attempts of the pod, and for the kubelet's periodic update of a ConfigMap volume.
	maxWait = 2 * time.Minute
	// maxCause leaves room for two causes and the command in a message.
	maxCause = 200
	// jobFailed is the exit code of a job that ran. Other codes mean that it was killed, or could not be started.
	jobFailed = 1

	notStarted = "it has not started"
)

// progress is how far the pod or the agent has come.
type progress int

const (
	starting progress = iota
	// outdated is a pod that has to be replaced.
	outdated
	// unavailable says nothing about the store.
	unavailable
	running
	unreadable
	opened
)

// finding is what the pod or the agent has found. cause is only for people.
type finding struct {
	state progress
	cause string
}

// evidence is what a verdict rests on. agent is set only if needsAgent.
type evidence struct {
	pod, agent finding
	founder    string
	waited     time.Duration
}

// isOutdated reports whether evidence from a time has to be renewed. A safety snapshot's first part can take hours.
// Once the writes have stopped, another check would only prolong that.
func isOutdated(s *state.Observed, at time.Time) bool {
	const maxAge = 5 * time.Minute
	return s.View != nil && !s.View.Frozen && s.Clock.Since(at) > maxAge
}

// judgePod goes by the job's container, because an injected sidecar keeps the pod Running after the job has ended.
func judgePod(s *state.Observed, pod *corev1.Pod, operation types.UID, hasLinkExpired bool) finding {
	job := render.JobStatus(pod)
	exit := cmp.Or(job.State.Terminated, job.LastTerminationState.Terminated)
	switch {
	case !s.Owns(pod):
		return finding{unavailable, "it is not controlled by this Etcd"}
	case pod.Annotations[render.JobAnnotation] != string(operation):
		return finding{outdated, "it belongs to an earlier operation"}
	case isOutdated(s, pod.CreationTimestamp.Time):
		return finding{outdated, "its result is too old"}
	case exit != nil && exit.ExitCode == 0:
		return finding{state: opened}
	case pod.DeletionTimestamp != nil:
		return finding{starting, "it is terminating"}
	case pod.Status.Phase == corev1.PodFailed: // It is restarted after its own failures.
		return finding{unavailable, cmp.Or(pod.Status.Message, "it was evicted")}
	case hasLinkExpired && job.State.Running == nil:
		return finding{outdated, "its link to the snapshot has expired"}
	case exit != nil && exit.ExitCode == jobFailed:
		return finding{unreadable, "it has failed" + diagnose.LastExit(job)}
	case exit != nil:
		return finding{unavailable, "it was terminated" + diagnose.LastExit(job)}
	case job.State.Running != nil:
		return finding{state: running}
	case diagnose.Unschedulable(pod) != nil:
		return finding{unavailable, diagnose.PodProblem(s, pod).Text}
	}
	return finding{starting, cmp.Or(diagnose.PodProblem(s, pod).Text, notStarted)}
}

func timeLimit(s *state.Observed) time.Duration { return min(maxWait, s.ProgressDeadline()) }

// needsAgent gives the pod half of the time to start. The agent never stands in for a pod that has tried the
// store, because a NetworkPolicy may admit the members and not the seed pod.
func needsAgent(s *state.Observed, e evidence) bool {
	isPending := e.pod.state == starting || e.pod.state == outdated
	return e.pod.state == unavailable || isPending && e.waited >= timeLimit(s)/2
}

// decide lets every failure be retried until the time is up. A store may be down for a moment, and an injected
// proxy may start later than the job.
func decide(s *state.Observed, e evidence) Result {
	const fixNetwork = "Check that NetworkPolicies, firewalls and DNS let the pods of this namespace reach the object store."
	const fixProxy = "If they need a proxy, set the chart value restorePods."
	pod, verdict := s.Names.StoreCheckPod(), Waiting
	awaitsKubelet := needsAgent(s, e) && e.agent.state == starting && e.waited < maxWait
	if e.waited >= timeLimit(s) && !awaitsKubelet {
		verdict = Failed
	}
	noPod := fmt.Sprintf("Pod %s cannot check the object store: %s", pod, e.pod.describe())
	var text string
	switch {
	case e.pod.state == opened:
		return Result{Passed, fmt.Sprintf("Pod %s can read the snapshot.", pod)}
	case e.pod.state == unreadable: // The seed pod would fail in the same way, so this cannot be waived.
		return Result{verdict, fmt.Sprintf("Pod %s cannot read the snapshot: %s %s %s", pod, e.pod.describe(), fixNetwork, fixProxy)}
	case !needsAgent(s, e) && verdict == Waiting:
		return Result{Waiting, fmt.Sprintf("Pod %s is checking that the object store is reachable from this namespace.", pod)}
	case e.pod.state == running:
		text = fmt.Sprintf("Pod %s has not opened the snapshot in time. %s %s", pod, fixNetwork, fixProxy)
	case e.agent.state == opened:
		return Result{Passed, fmt.Sprintf("The agent of %s can read the snapshot.", e.founder)}
	case e.agent.state == unreadable:
		text = fmt.Sprintf("The agent of %s cannot read the snapshot: %s %s %s", e.founder, e.agent.describe(), fixNetwork, noPod)
	default:
		text = fmt.Sprintf("%s The agent of %s has not checked it either: %s Allow that pod to run beside the members.", noPod, e.founder, e.agent.describe())
	}
	switch {
	case guard.AreChecksWaived(s.Etcd):
		return Result{Passed, fmt.Sprintf("The annotation %s waives the check of the object store.", v1alpha1.AnnotationSkipRestartCheck)}
	case e.agent.state == starting && verdict == Waiting: // Nobody has to act yet.
		return Result{Waiting, fmt.Sprintf("%s The agent of %s is checking it instead.", noPod, e.founder)}
	}
	return Result{verdict, text + " You can waive this check (" + guard.WaiveCommand(s.Etcd) + ")."}
}

// describe returns the cause as the end of a sentence. A tenant's pod can make a cause long.
func (f finding) describe() string {
	return diagnose.WithPeriod(conditions.Cut(strings.Join(strings.Fields(f.cause), " "), maxCause))
}
