package recovery

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/guard"
	"github.com/quorate/quorate/guard/shell"
	"github.com/quorate/quorate/internal/base/conditions"
	"github.com/quorate/quorate/internal/member/seed"
	"github.com/quorate/quorate/reconcilers/etcd/internal/act"
	"github.com/quorate/quorate/reconcilers/etcd/internal/desired"
	"github.com/quorate/quorate/reconcilers/etcd/internal/diagnose"
	"github.com/quorate/quorate/reconcilers/etcd/internal/render"
	"github.com/quorate/quorate/reconcilers/etcd/internal/replacing"
	"github.com/quorate/quorate/reconcilers/etcd/internal/room"
	"github.com/quorate/quorate/reconcilers/etcd/internal/state"
	"github.com/quorate/quorate/reconcilers/etcd/internal/storecheck"
	"github.com/quorate/quorate/reconcilers/etcd/internal/successor"
)

// checks run before a job stops any member, so that a job that cannot succeed causes no outage.
type checks struct{ *job }

func (c checks) checkInterlock(ctx context.Context) replacing.Result {
	if blocked, err := c.Act.IsBlocked(ctx); err != nil || !blocked {
		return resultOfCall(err)
	}
	return replacing.Result{Verdict: replacing.Working, Reason: c.Out.Wait.Reason, Text: c.Out.Wait.Message}
}

// checkNodes fails if a pod would not terminate. The other members would stay stopped while the restore waits for it.
func (c checks) checkNodes(ctx context.Context) replacing.Result {
	s := c.State
	var lost, silent []*corev1.Pod
	for i := range render.MaxOrdinals {
		pod := s.Pod(i)
		if pod != nil && isStuckTerminating(s, pod) && len(pod.Finalizers) > 0 {
			return heldByFinalizers(pod)
		}
		if pod == nil || pod.Spec.NodeName == "" || slices.Contains(c.plan.Abandoned, pod.Name) {
			continue
		}
		isReady, err := c.isNodeReady(ctx, pod.Spec.NodeName)
		switch {
		case diagnose.IsOnLostNode(s, pod), err == nil && !isReady:
			lost = append(lost, pod)
		case guard.AreChecksWaived(s.Etcd):
		case err != nil:
			return c.inconclusive("Quorate cannot read the members' Nodes: " + conditions.OneLine(err))
		case c.isSilent(ctx, i):
			silent = append(silent, pod)
		}
	}
	switch {
	case len(lost) > 0:
		return cannotTerminate(s, lost)
	case len(silent) > 0:
		return c.inconclusive(fmt.Sprintf("neither etcd nor the agent in pod %s responds, so node %s may be down", silent[0].Name, silent[0].Spec.NodeName))
	}
	return done
}

// isNodeReady lists the Node, because the manager may lack the permission to get it.
func (c checks) isNodeReady(ctx context.Context, name string) (bool, error) {
	var nodes corev1.NodeList
	err := c.Live.List(ctx, &nodes, client.MatchingFields{"metadata.name": name})
	isReady := func(c corev1.NodeCondition) bool {
		return c.Type == corev1.NodeReady && c.Status == corev1.ConditionTrue
	}
	return slices.ContainsFunc(nodes.Items, func(node corev1.Node) bool {
		return node.Name == name && slices.ContainsFunc(node.Status.Conditions, isReady)
	}), err
}

// isSilent reports whether nothing answers in a pod that Kubernetes believes to run. A Node stays Ready for
// almost a minute after it has lost power.
func (c checks) isSilent(ctx context.Context, ordinal int) bool {
	if member, _ := c.State.Member(ordinal); member.Healthy || c.State.Pod(ordinal).Status.Phase != corev1.PodRunning {
		return false
	}
	_, err := c.Remote.DiskReport(ctx, ordinal)
	return err != nil
}

// cannotTerminate is the failure for pods whose nodes do not respond.
func cannotTerminate(s *state.Observed, pods []*corev1.Pod) replacing.Result {
	var names, places []string
	for _, pod := range pods {
		// Only a member can be excluded, and a scale-in has removed this one.
		if ordinal, _ := s.Names.Ordinal(pod.Name); ordinal >= s.Recorded().Size() {
			return failed("the surplus pod %s cannot terminate, because node %s does not respond. Power the node off, and delete the pod (%s)", pod.Name, pod.Spec.NodeName,
				shell.Command("kubectl", "delete", "-n", pod.Namespace, "pod/"+pod.Name, "--force"))
		}
		names, places = append(names, pod.Name), append(places, pod.Name+" on node "+pod.Spec.NodeName)
	}
	result := failed("these pods cannot terminate, because their nodes do not respond, and they may still serve the old cluster: %s. "+
		"Bring the nodes back if you can, and try again", strings.Join(places, ", "))
	result.Remedy.Without = names
	return result
}

func heldByFinalizers(pod *corev1.Pod) replacing.Result {
	return failed("pod %s is stuck terminating, and has the finalizers %s", pod.Name, strings.Join(pod.Finalizers, ", "))
}

// inconclusive is the result of a check that could not be made. It has not passed, but a person can waive it.
func (c checks) inconclusive(cause string) replacing.Result {
	if guard.AreChecksWaived(c.State.Etcd) {
		return done
	}
	cause += ". You can waive this check (" + guard.WaiveCommand(c.State.Etcd) + ")"
	return stalled(v1alpha1.ReasonRestoreWaits, "Waiting to stop the members, because "+cause+".", cause)
}

func (c checks) checkSuccessors(ctx context.Context) replacing.Result {
	if c.chosen != nil {
		if err := checkTemplate(c.State); err != nil {
			return resultOfCheck(err)
		}
	}
	if obstacle := c.stopObstacle(ctx, c.staging() == replacing.StagingComplete); obstacle != nil {
		return stalled(v1alpha1.ReasonRestartBlocked, conditions.Describe(*obstacle), "a new pod might not start: "+obstacle.Detail)
	}
	return c.checkConfigMap(ctx)
}

// checkConfigMap stalls unless the agents can be told of the new cluster. A refusal cannot be waived, because no member
// would start after the commit.
func (c checks) checkConfigMap(ctx context.Context) replacing.Result {
	wanted, err := desired.ConfigMap(c.State, nil)
	if err == nil {
		wanted.Data[render.ConfigKey] += "\n" // A policy may admit an update that changes nothing.
		err = c.Apply.DryRun(ctx, wanted)
	}
	if err == nil {
		return done
	}
	cause := fmt.Sprintf("a new pod might not start: Quorate cannot update ConfigMap %s: %s",
		c.State.Names.ConfigMap(), strings.TrimSuffix(conditions.OneLine(err), "."))
	if !state.IsRefusal(err) {
		return c.inconclusive(cause)
	}
	return stalled(v1alpha1.ReasonRestartBlocked, "Waiting to stop the members, because "+cause+".", cause)
}

// checkTemplate fails while a rolling update has stopped at a pod that does not start. A restore would
// give the same template to the members that still serve.
func checkTemplate(s *state.Observed) error {
	if image, _ := desired.RequestedImage(s); image != render.EtcdImageOf(s.Set) || s.IsTemplateVerified() {
		return nil
	}
	states := diagnose.PodStates(s)
	failed := slices.IndexFunc(states, func(p diagnose.PodState) bool { return p.UpToDate && p.Down })
	if failed < 0 || !slices.ContainsFunc(states, func(p diagnose.PodState) bool { return !p.UpToDate && p.Ready }) {
		return nil
	}
	return fmt.Errorf("pod %s does not start with the current spec%s. Correct the spec first, or no member would start after the restore",
		states[failed].Name, diagnose.ProblemSuffix(s, failed))
}

// stopObstacle checks the pods that the current spec gives. The StatefulSet may have an older template.
func (c checks) stopObstacle(ctx context.Context, isStaged bool) *act.Obstacle {
	s := c.State
	params := desired.Params(s, &state.Outcome{ReleaseHeld: true})
	params.EtcdImage, params.Release = desired.RequestedImage(s)
	params.HostsFile = params.HostsFile || isStaged
	ordinal, _ := s.Names.Ordinal(c.plan.Founder.Name)
	set := successor.Planned(s, params)
	seedPod := render.SeedPod(params, seed.Job{}, s.Names.PVC(ordinal), c.identity())
	leaving, _ := helperPods(c).preparing(ctx)                        // Without them, the check is only stricter.
	leaving = slices.DeleteFunc(leaving, func(pod *corev1.Pod) bool { // A pod that has ended frees no more quota.
		return pod.Status.Phase == corev1.PodSucceeded || pod.Status.Phase == corev1.PodFailed
	})
	return c.Act.StopAllObstacle(ctx, successor.Successor{Pod: seedPod, Ordinal: ordinal}, set, c.plan.Abandoned, leaving)
}

func (c checks) checkRoom(ctx context.Context) replacing.Result {
	err := room.Check(ctx, c.State, c.Remote, c.plan, c.snapshotSize(), c.isServing())
	if errors.Is(err, room.ErrUnknown) {
		return c.inconclusive(conditions.OneLine(err))
	}
	return resultOfCheck(err)
}

func (c checks) checkStore(ctx context.Context) replacing.Result {
	checker := storecheck.Checker{State: c.State, Out: c.Out, Live: c.Live, Apply: c.Apply, Act: c.Act, Remote: c.Remote, Memory: &c.memory.storeCheck}
	result, err := checker.Check(ctx, storecheck.Request{Operation: c.operation.UID, Founder: c.plan.Founder.Name, Identity: c.identity(), Link: c.chosen.Link})
	switch {
	case err != nil:
		return resultOfCheck(err)
	case result.Verdict == storecheck.Passed:
		return done
	case result.Verdict == storecheck.Waiting:
		return working(result.Text)
	}
	return failed("the check of the object store has not passed. %s", result.Text)
}
