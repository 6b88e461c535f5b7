package act

import (
	"cmp"
	"context"
	"crypto/sha256"
	"fmt"
	"slices"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/guard"
	"github.com/quorate/quorate/internal/base/conditions"
	"github.com/quorate/quorate/internal/base/parallel"
	"github.com/quorate/quorate/reconcilers/cycle"
	"github.com/quorate/quorate/reconcilers/etcd/internal/diagnose"
	"github.com/quorate/quorate/reconcilers/etcd/internal/render"
	"github.com/quorate/quorate/reconcilers/etcd/internal/state"
	"github.com/quorate/quorate/reconcilers/etcd/internal/successor"
)

// ErrNoSuccessor means that a pod was not stopped, because the pod that would replace it cannot start, or
// might not get the same data. The status names the obstacle already, so a step can return the error, and
// the later steps still run.
var ErrNoSuccessor = fmt.Errorf("the pod's successor cannot start: %w", cycle.ErrSkip)

const (
	// The checks become rarer while an obstacle lasts, because one may list all Nodes.
	minRecheck, maxRecheck = 5 * time.Second, time.Minute
	// maxCause leaves room for the command at the end of a condition's message.
	maxCause = 600
)

// Obstacle is why a pod must not be stopped now. Its detail is what the check of successors has found.
type Obstacle = v1alpha1.Problem

// Memory is what an Actor keeps between the reconciles of one Etcd.
type Memory struct {
	// lastFailure is that of a check of successors, and lastUpdateFailure that of a check of the pods' updates.
	lastFailure, lastUpdateFailure failedCheck
	// refusedPod is the last pod whose deletion or eviction the API server has refused.
	refusedPod types.UID
}

// failedCheck is a check that first failed at since and last at at.
type failedCheck struct {
	key, cause string
	since, at  time.Time
}

// isInService reports whether stopping the pod of an ordinal for good would leave the cluster worse off.
// Without a quorum no pod is ready, and any running member may be needed to regain it.
func isInService(s *state.Observed, ordinal int) bool {
	pod := s.Pod(ordinal)
	m, listed := s.Member(ordinal)
	switch {
	case pod == nil, !pod.DeletionTimestamp.IsZero(), !s.HasFormed():
		return false
	case s.View != nil:
		return listed && !m.Learner && !s.IsCorrupt(m) && (m.Healthy || conditions.IsPodReady(pod))
	}
	return conditions.IsPodReady(pod) || diagnose.IsEtcdRunning(s, pod) && !diagnose.IsOnLostNode(s, pod)
}

// wantsSuccessors is false during hibernation and deletion, and if a person has waived the check.
func wantsSuccessors(s *state.Observed) bool {
	return s.Replicas() > 0 && s.DeletedAt() == nil && !guard.AreChecksWaived(s.Etcd)
}

// RestartObstacle returns nil if a pod may be restarted now. It reports nothing.
func (a *Actor) RestartObstacle(ctx context.Context, pod *corev1.Pod) *Obstacle {
	ordinal, own := a.state.Names.Ordinal(pod.Name)
	if !own || a.mayStopAll {
		return nil
	}
	if state.IsNeededBySharedCluster(a.state, ordinal) {
		return &Obstacle{Cause: "Waiting to restart pod " + pod.Name + ", because " + state.SharedClusterRisk + "."}
	}
	return a.obstacle(ctx, "restart pod "+pod.Name, ordinal, a.state.HasTerminatingPVC(ordinal))
}

// CheckRestart reports the obstacle, and returns ErrNoSuccessor, if a pod must not be restarted now.
// DeletePod and EvictPod call it. A feature calls it before it prepares the restart.
func (a *Actor) CheckRestart(ctx context.Context, pod *corev1.Pod) error {
	return a.report(a.RestartObstacle(ctx, pod))
}

// CheckRemoval is CheckRestart for a member that would join again with a new volume. RemoveMember calls it.
func (a *Actor) CheckRemoval(ctx context.Context, m guard.Member) error {
	for ordinal := range a.state.Replicas() {
		switch own, listed := a.state.Member(ordinal); {
		case !listed || own.ID != m.ID:
		case !m.Learner && !isInService(a.state, ordinal) && a.state.HasDeletedVolume(ordinal):
			// Until it is removed, this member can still return with its data if somebody recreates the PersistentVolume.
			return a.report(a.successorObstacle(ctx, "replace member "+m.Label(), ordinal, true))
		default:
			return a.report(a.obstacle(ctx, "replace member "+m.Label(), ordinal, true))
		}
	}
	return a.report(disputeObstacle(a.state, "remove member "+m.Label(), m))
}

// disputeObstacle cannot be waived, because choosing the data ends it.
func disputeObstacle(s *state.Observed, action string, m guard.Member) *Obstacle {
	if s.Replicas() == 0 || s.DeletedAt() != nil || !s.MayHaveOnlyGoodCopy(m) {
		return nil
	}
	return &Obstacle{Cause: "Waiting to " + action + " until the members have the same data, because it may have the only good copy."}
}

func (a *Actor) obstacle(ctx context.Context, action string, ordinal int, newVolume bool) *Obstacle {
	s := a.state
	if !isInService(s, ordinal) {
		return nil
	}
	if m, listed := s.Member(ordinal); listed && disputeObstacle(s, action, m) != nil {
		return disputeObstacle(s, action, m)
	}
	return a.successorObstacle(ctx, action, ordinal, newVolume)
}

func (a *Actor) successorObstacle(ctx context.Context, action string, ordinal int, newVolume bool) *Obstacle {
	s := a.state
	if !wantsSuccessors(s) {
		return nil
	}
	if s.Set == nil || !s.Set.DeletionTimestamp.IsZero() {
		return &Obstacle{Cause: "Waiting to " + action + " until the StatefulSet has been recreated."}
	}
	next := successor.Of(s.Names, s.Set, ordinal)
	next.NewVolume = newVolume
	var stopping []*corev1.Pod
	if pod := s.Pod(ordinal); pod != nil {
		stopping = append(stopping, pod)
	}
	return a.check(action, "", func() error { return a.clients.Successors.Check(ctx, stopping, next) })
}

// StopAllObstacle returns an obstacle if the members must not all be stopped now. The seed pod has to
// start first, and then the pods of the StatefulSet for the founder and for each member that serves
// clients. Without a quorum that is only the founder, which serves alone after a recovery. If there is
// no obstacle, this reconcile may stop any pod.
func (a *Actor) StopAllObstacle(ctx context.Context, seed successor.Successor, set *appsv1.StatefulSet, abandoned []string, staging []*corev1.Pod) (obstacle *Obstacle) {
	s, anyInService := a.state, false
	stopping := slices.Clone(staging) // They are deleted before any successor starts.
	var members []successor.Successor
	for i := range render.MaxOrdinals {
		inService := isInService(s, i) && !slices.Contains(abandoned, s.Names.Pod(i))
		anyInService = anyInService || inService
		if pod := s.Pod(i); pod != nil {
			stopping = append(stopping, pod)
		}
		serves := inService && (s.View != nil || conditions.IsPodReady(s.Pod(i)))
		if i == seed.Ordinal || serves && i < s.Replicas() {
			members = append(members, successor.Of(s.Names, set, i))
		}
	}
	if wantsSuccessors(s) && anyInService {
		obstacle = a.check("stop the members", set.Spec.Template.Spec.String(), func() error {
			return cmp.Or(parallel.Map([][]successor.Successor{members, {seed}}, func(starting []successor.Successor) error {
				return a.clients.Successors.Check(ctx, stopping, starting...)
			})...)
		})
	}
	a.mayStopAll = obstacle == nil
	return obstacle
}

// check returns the obstacle that a check of successors finds, or nil.
func (a *Actor) check(action, template string, run func() error) *Obstacle {
	cause := a.findCause(&a.memory.lastFailure, action, template, run)
	if cause == "" {
		return nil
	}
	return &Obstacle{
		Cause:  "Waiting to " + action + ", because a new pod might not start",
		Detail: cause,
		Steps: []v1alpha1.ProblemStep{
			{Text: "Fix that, and Quorate continues"},
			{Text: "To continue without this check, run", Command: guard.WaiveCommand(a.state.Etcd)},
		},
	}
}

// findCause runs a check unless its result is known, and returns why it failed. A check that passed counts only in this
// reconcile, and one that failed only until the spec or the StatefulSet changes. template tells checks of the same action apart.
func (a *Actor) findCause(last *failedCheck, action, template string, run func() error) string {
	s, key := a.state, fmt.Sprintf("%s %x %d", action, sha256.Sum256([]byte(template)), a.state.Etcd.Generation)
	if s.Set != nil {
		key += fmt.Sprint(" ", s.Set.Generation)
	}
	if cause, known := a.checked[key]; known {
		return cause
	}
	if last.key != key {
		*last = failedCheck{key: key, since: s.Clock.Now()}
	}
	if s.Clock.Since(last.at) >= min(max(s.Clock.Since(last.since)/10, minRecheck), maxRecheck) {
		err := run()
		if err == nil {
			a.checked[key], *last = "", failedCheck{}
			return ""
		}
		last.at, last.cause = s.Clock.Now(), diagnose.WithPeriod(conditions.Cut(conditions.OneLine(err), maxCause))
	}
	a.checked[key] = last.cause
	return last.cause
}

// HasObstacle reports whether a check of successors keeps failing, for whichever action.
func (a *Actor) HasObstacle() bool {
	return a.memory.lastFailure.cause != "" && a.state.Clock.Since(a.memory.lastFailure.at) < 2*maxRecheck
}

func (a *Actor) report(obstacle *Obstacle) error {
	if obstacle == nil {
		return nil
	}
	a.out.RestartBlocked = true
	a.wait(v1alpha1.ReasonRestartBlocked, *obstacle)
	return ErrNoSuccessor
}
