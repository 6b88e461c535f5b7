package observe

import (
	"context"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	eventsv1 "k8s.io/api/events/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/utils/ptr"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/quorate/quorate/guard"
	"github.com/quorate/quorate/internal/base/conditions"
	"github.com/quorate/quorate/internal/base/parallel"
	"github.com/quorate/quorate/internal/member/agent"
	"github.com/quorate/quorate/reconcilers/etcd/internal/diagnose"
	"github.com/quorate/quorate/reconcilers/etcd/internal/state"
)

const (
	// reasonsInterval is how often the events and the agent of a pod with a problem are read.
	reasonsInterval = 10 * time.Second
	// readyInterval is how often the agent of a ready pod is asked, if its member may have the wrong voters.
	readyInterval = time.Minute
	// newPodAge is the age up to which a pod's predecessor is of interest.
	newPodAge = 5 * time.Minute
	// eventsTimeout keeps a slow list from delaying the steps that act.
	eventsTimeout = 3 * time.Second
	// maxNote is in bytes. The notes of several pods have to fit into one condition.
	maxNote = 400
)

// reasons are what was last read about the pod of one ordinal.
type reasons struct {
	pod                types.UID
	events             state.PodEvents
	report             agent.StatusReport
	eventsAt, reportAt time.Time
}

// readReasons reads what only events and agents know about the pods. The reconcile can go on without the answers.
func (o *Observer) readReasons(ctx context.Context) {
	s, all := o.State, &o.Memory.reasons
	for i := range all {
		pod, known := s.Pod(i), &all[i]
		if pod == nil {
			*known = reasons{}
			continue
		}
		if known.pod != pod.UID {
			*known = reasons{pod: pod.UID}
		}
		// An evicted pod can be gone before any reconcile has seen its status.
		age := s.Clock.Since(pod.CreationTimestamp.Time)
		isSuccessor := s.HasFormed() && !s.IsReplacingCluster() && known.eventsAt.IsZero() && age < newPodAge
		if isSuccessor || diagnose.AwaitsContainers(pod) && age >= reasonsInterval && s.Clock.Since(known.eventsAt) >= reasonsInterval {
			known.eventsAt = s.Clock.Now()
			if events, err := o.readPodEvents(ctx, i); err != nil {
				o.Out.Log.V(1).Info("cannot list the pod's events", "pod", pod.Name, "why", err.Error())
			} else {
				known.events = events
			}
		}
	}
	parallel.For(len(all), func(i int) { o.askAgent(ctx, i, &all[i]) })
	s.PodEvents, s.Agents = map[string]state.PodEvents{}, map[string]agent.StatusReport{}
	for i, known := range all {
		s.PodEvents[s.Names.Pod(i)], s.Agents[s.Names.Pod(i)] = known.events, known.report
	}
}

func (o *Observer) askAgent(ctx context.Context, ordinal int, known *reasons) {
	s, pod, interval := o.State, o.State.Pod(ordinal), reasonsInterval
	if pod == nil || !diagnose.NeedsAgentStatus(s, pod) {
		known.report, known.reportAt = agent.StatusReport{}, time.Time{}
		return
	}
	if conditions.IsPodReady(pod) && known.report.Unready == "" {
		interval = readyInterval
	}
	if s.Clock.Since(known.reportAt) >= interval {
		known.reportAt = s.Clock.Now()
		if report, err := o.Remote.StatusReport(ctx, ordinal); err == nil { // Neither a missed answer nor a failed check disproves anything.
			report.WrongVoters = report.WrongVoters || report.VotersUnchecked != "" && known.report.WrongVoters
			known.report = report
		}
	}
}

func (o *Observer) readPodEvents(ctx context.Context, ordinal int) (found state.PodEvents, _ error) {
	ctx, cancel := context.WithTimeout(ctx, eventsTimeout)
	defer cancel()
	pod, pvc := o.State.Pod(ordinal), o.State.PVC(ordinal)
	events, err := o.listEvents(ctx, "Pod", pod.Name)
	if err != nil {
		return found, err
	}
	// Karpenter reports each pod that it drains with a normal event of the same reason as the kubelet's.
	events = slices.DeleteFunc(events, func(e eventsv1.Event) bool {
		return e.Reason == state.ReasonEvicted && e.Type != corev1.EventTypeWarning
	})
	found.Disruption = newestEvent(events, "", state.ReasonEvicted, state.ReasonPreempted, state.ReasonPreempting)
	found.Obstacle = newestEvent(events, pod.UID, state.ReasonFailedMount, state.ReasonFailedAttach, state.ReasonFailedSandbox)
	if pvc != nil && pvc.Status.Phase == corev1.ClaimPending {
		events, err = o.listEvents(ctx, "PersistentVolumeClaim", pvc.Name)
		found.Obstacle = newestEvent(events, pvc.UID, state.ReasonProvisioningFailed)
	}
	found.Disruption.Note, found.Obstacle.Note = conditions.Cut(found.Disruption.Note, maxNote), conditions.Cut(found.Obstacle.Note, maxNote)
	return found, err
}

func (o *Observer) listEvents(ctx context.Context, kind, name string) ([]eventsv1.Event, error) {
	var list eventsv1.EventList
	err := o.Live.List(ctx, &list, client.InNamespace(o.State.Etcd.Namespace), client.MatchingFields{"regarding.kind": kind, "regarding.name": name})
	return list.Items, err
}

// newestEvent returns the newest event with one of the reasons. An empty UID stands for any object.
func newestEvent(list []eventsv1.Event, uid types.UID, reasons ...string) (newest state.Event) {
	for _, e := range list {
		if at := lastSeen(e); slices.Contains(reasons, e.Reason) && (uid == "" || e.Regarding.UID == uid) && at.After(newest.At) {
			newest = state.Event{Reason: e.Reason, Note: e.Note, At: at}
		}
	}
	return newest
}

// lastSeen returns when an event last occurred. Which field has the time depends on the recorder.
func lastSeen(e eventsv1.Event) time.Time {
	times := []time.Time{e.EventTime.Time, e.DeprecatedLastTimestamp.Time, ptr.Deref(e.Series, eventsv1.EventSeries{}).LastObservedTime.Time}
	return slices.MaxFunc(times, time.Time.Compare)
}

// markFailingReads counts a member as unhealthy if it follows the leader but serves no reads. The comparison
// of the data then goes on without it, and a repair restarts it. Such a member still votes, so it is never
// the reason for reporting a lost quorum. During a dispute, the comparison must not leave out any copy.
func markFailingReads(s *state.Observed) {
	for i := range s.SetReplicas() {
		if m, _ := s.Member(i); diagnose.FailsReads(s, i) && !s.Etcd.Status.Repair.DataDisputed {
			listed := &s.View.Members[slices.IndexFunc(s.View.Members, func(other guard.Member) bool { return other.ID == m.ID })]
			listed.Healthy = false
			if !guard.CountOf(s.View.Members).Quorate() {
				listed.Healthy = m.Healthy
			}
		}
	}
}
