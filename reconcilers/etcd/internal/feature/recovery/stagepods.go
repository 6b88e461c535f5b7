package recovery

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/internal/base/conditions"
	"github.com/quorate/quorate/internal/base/parallel"
	etcdclient "github.com/quorate/quorate/internal/etcd"
	"github.com/quorate/quorate/internal/member/seed"
	"github.com/quorate/quorate/internal/member/staged"
	"github.com/quorate/quorate/internal/snapshot/worker"
	"github.com/quorate/quorate/reconcilers/cycle"
	"github.com/quorate/quorate/reconcilers/etcd/internal/desired"
	"github.com/quorate/quorate/reconcilers/etcd/internal/diagnose"
	"github.com/quorate/quorate/reconcilers/etcd/internal/remote"
	"github.com/quorate/quorate/reconcilers/etcd/internal/render"
	"github.com/quorate/quorate/reconcilers/etcd/internal/room"
	"github.com/quorate/quorate/reconcilers/etcd/internal/state"
)

const (
	// stagingStartTimeout is short, because the pod's node has the image and the volume already.
	stagingStartTimeout = 2 * time.Minute
	// silenceTimeout is how long a running pod may not answer, as behind a NetworkPolicy.
	silenceTimeout = 30 * time.Second
	// evidenceAttempts is how often a pod is asked while the members are stopped.
	evidenceAttempts = 3
)

// stagingPod is the state of one member's staged data. A pod that has yet to start counts as Building.
type stagingPod struct {
	staged.Report
	name string
	// pod is nil if there is none.
	pod *corev1.Pod
	// isOutdated is set if the pod has to be replaced.
	isOutdated bool
	// isSilent is set if the pod runs, and has not answered.
	isSilent bool
}

// stagingToken differs from the token of the operation's seed pod, and from that of data with other inputs. So does the cluster ID.
func stagingToken(op *v1alpha1.EtcdOperation, staging *v1alpha1.Staging) string {
	return fmt.Sprintf("%s-%s-%d", op.UID, staging.Inputs, staging.Since.Unix())
}

// readStagingPods asks the pod of each member for its state.
func (r stager) readStagingPods(ctx context.Context, staging *v1alpha1.Staging) ([]stagingPod, error) {
	s, token := r.State, stagingToken(r.operation, staging)
	pods, errs := make([]stagingPod, len(staging.Members)), make([]error, len(staging.Members))
	parallel.For(len(pods), func(i int) {
		var pod *corev1.Pod
		pod, errs[i] = cycle.Get[corev1.Pod](ctx, r.Live, s.Names.Key(s.Names.StagingPod(i)))
		if pods[i] = judgeStagingPod(s, i, pod, token); pods[i].isSilent {
			if report, err := r.Remote.StagingReport(ctx, pod); err == nil && report.Name == staging.Members[i] && report.Token == token {
				pods[i].Report, pods[i].isSilent = fromPod(pod, report), false
			}
		}
	})
	silentSince := map[types.UID]time.Time{}
	for i, p := range pods {
		if !p.isSilent {
			continue
		}
		silentSince[p.pod.UID] = cmp.Or(r.memory.silentSince[p.pod.UID], s.Clock.Now())
		if s.Clock.Since(silentSince[p.pod.UID]) >= silenceTimeout {
			pods[i].Report = failure("the manager cannot reach pod %s at port %d", p.name, render.AgentPort)
		} else if id, _ := etcdclient.ParseID(staging.ClusterID); id != 0 { // One lost answer must not resume the writes.
			pods[i].Report = staged.Report{State: staged.Complete, ClusterID: id, Revision: staging.Revision}
		}
	}
	r.memory.silentSince = silentSince
	return pods, errors.Join(errs...)
}

func failure(format string, args ...any) staged.Report {
	return staged.Report{State: staged.Failed, Message: fmt.Sprintf(format, args...)}
}

// fromPod makes the message of a failure fit for a status.
func fromPod(pod *corev1.Pod, report staged.Report) staged.Report {
	if report.State != staged.Building && report.State != staged.Complete {
		report.Message = fmt.Sprintf("pod %s has failed: %s", pod.Name, conditions.Cut(conditions.OneLine(errors.New(report.Message)), maxSkipped))
	}
	return report
}

// judgeStagingPod returns what Kubernetes says of a member's staging pod, which may be nil. A pod that runs is silent until it is asked.
func judgeStagingPod(s *state.Observed, ordinal int, pod *corev1.Pod, token string) stagingPod {
	p := stagingPod{name: s.Names.StagingPod(ordinal), pod: pod, Report: staged.Report{State: staged.Building}}
	switch member := s.Pod(ordinal); {
	case pod == nil:
	case !s.Owns(pod):
		p.Report = failure("pod %s is not controlled by this Etcd", pod.Name)
	case pod.DeletionTimestamp != nil:
		if isStuckTerminating(s, pod) {
			p.Report = failure("pod %s is stuck terminating", pod.Name)
		}
	// A member that has moved cannot attach its volume while this pod has it.
	case pod.Annotations[render.JobAnnotation] != token, member != nil && member.Spec.NodeName != "" && member.Spec.NodeName != pod.Spec.NodeName:
		p.isOutdated = true
	case jobExit(pod) != nil && startsAfterLinkExpired(s, pod): // Its failure says nothing about the snapshot.
		p.isOutdated = true
	case pod.Status.Phase == corev1.PodFailed, pod.Status.Phase == corev1.PodSucceeded, jobExit(pod) != nil:
		message := pod.Status.Message
		if t := jobExit(pod); t != nil {
			message = cmp.Or(message, t.Message, t.Reason)
		}
		p.Report = fromPod(pod, staged.ParseExit(cmp.Or(message, "it was terminated externally")))
	case pod.Status.Phase == corev1.PodRunning:
		p.isSilent = true
	case s.Clock.Since(pod.CreationTimestamp.Time) >= min(stagingStartTimeout, s.ProgressDeadline()):
		p.Report = failure("pod %s does not start: %s", pod.Name, cmp.Or(diagnose.PodProblem(s, pod).Text, "two pods may not be able to share its volume"))
	}
	return p
}

// outcomeOf returns the report that decides for all pods.
func outcomeOf(pods []stagingPod) staged.Report {
	for _, state := range []staged.State{staged.BadData, staged.NoRoom, staged.Failed, staged.Building} {
		if i := slices.IndexFunc(pods, func(p stagingPod) bool { return p.State == state }); i >= 0 {
			return pods[i].Report
		}
	}
	for _, p := range pods {
		if p.State != staged.Complete || p.ClusterID == 0 || p.ClusterID != pods[0].ClusterID || p.Revision != pods[0].Revision {
			return failure("the staging pods have not built the same cluster")
		}
	}
	return pods[0].Report
}

func describeStaging(pods []stagingPod) string {
	left := slices.DeleteFunc(slices.Clone(pods), func(p stagingPod) bool { return p.State == staged.Complete })
	text := fmt.Sprintf("Staging the new data beside the running members: %d of %d volumes have it.", len(pods)-len(left), len(pods))
	for _, p := range left {
		if doing := remote.DescribeProgress(p.Progress); doing != "" {
			text += fmt.Sprintf(" Pod %s is %s.", p.name, doing)
			break
		}
	}
	return text + " Nothing has stopped yet."
}

// syncStagingPods deletes the outdated pods and creates the missing ones. obstacle says why a pod cannot be created.
func (r stager) syncStagingPods(ctx context.Context, staging *v1alpha1.Staging, pods []stagingPod) (obstacle string, _ error) {
	s := r.State
	var missing []int
	hasAllMembers := true
	for i, p := range pods {
		if member := s.Pod(i); member == nil || member.Spec.NodeName == "" || !member.DeletionTimestamp.IsZero() {
			hasAllMembers = false
		}
		if p.pod == nil {
			missing = append(missing, i)
		} else if p.isOutdated {
			if err := r.Act.DeleteHelperPod(ctx, p.pod); err != nil {
				return "", err
			}
		}
	}
	if len(missing) == 0 || !hasAllMembers { // A staging pod must not take the quota that a restarting member needs.
		return "", nil
	}
	reports := room.Reports(ctx, s, r.Remote)
	if i := slices.IndexFunc(missing, func(i int) bool { return reports[i].SELinuxLevel == nil }); i >= 0 {
		if reports[missing[i]].Name == "" && min(s.Clock.Since(staging.Since.Time), s.Clock.Since(s.Pod(missing[i]).CreationTimestamp.Time)) < silenceTimeout {
			return "", nil
		}
		return "the agent of " + staging.Members[missing[i]] + " does not respond, or is too old to report its SELinux level", nil
	}
	work, err := r.restoreJob(ctx)
	if err != nil {
		return "", err
	}
	params, token := desired.Params(s, r.Out), stagingToken(r.operation, staging)
	work.Floor, work.Stage = staging.Floor, &seed.Stage{Time: staging.Since.UTC(), Quota: params.Quota}
	members := map[string]string{}
	for _, name := range staging.Members {
		members[name] = strings.Join(s.Names.PeerURLs(name), ",")
	}
	err = cmp.Or(parallel.Map(missing, func(i int) error {
		own, name := work, staging.Members[i]
		own.Founder = worker.Founder{Name: name, PeerURL: members[name], Token: token, Members: members}
		pod := render.StagingPod(params, own, i, s.Pod(i).Spec.NodeName, *reports[i].SELinuxLevel, r.identity())
		pod.Annotations[render.JobAnnotation] = token
		return client.IgnoreAlreadyExists(r.Apply.Client.Create(ctx, pod))
	})...)
	if state.IsRefusal(err) {
		return "the API server has refused a staging pod: " + conditions.OneLine(err), nil
	}
	return "", err
}
