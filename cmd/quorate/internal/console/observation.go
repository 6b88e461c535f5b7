package console

import (
	"cmp"
	"errors"
	"strings"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/guard/restoring"
	"github.com/quorate/quorate/internal/base/format"
	"github.com/quorate/quorate/internal/operate"
	"github.com/quorate/quorate/internal/operate/report"
	"github.com/quorate/quorate/internal/restore"
)

const (
	// freshFor is how long a response counts as current. Together with the delay of a stream, it keeps a page from
	// being wrong for more than five seconds.
	freshFor = 4 * time.Second
	maxLog   = 100
)

// observation is what the API servers, the object store and the nodes have reported about an operation.
type observation struct {
	// op is the operation that an API server last returned, at opAt. apiErr is the error of the latest request, and
	// apiAt is when a server last responded at all.
	op          *v1alpha1.TalosOperation
	opAt, apiAt time.Time
	apiErr      error
	// deniedAt is when the servers began to respond with NotFound, Unauthorized or Forbidden.
	deniedAt time.Time

	// marker is the restore marker that the store had at markerAt, or nil if it had none. storeUnreadable is set if
	// the user cannot read the store's credentials.
	marker          *restore.Marker
	markerAt        time.Time
	storeUnreadable bool

	machines       []v1alpha1.TalosMachine
	nodes          map[string]*restoring.Seen
	offlineCommand string

	// since has the latest change of each topic (the API, the step, a machine). log has all recent changes.
	since map[string]entry
	log   []entry
}

func newObservation(op *v1alpha1.TalosOperation) observation {
	return observation{op: op, opAt: now(), apiAt: now(), nodes: map[string]*restoring.Seen{}, since: map[string]entry{}}
}

func isFresh(t time.Time) bool { return now().Sub(t) < freshFor }

func (s *observation) setOperation(op *v1alpha1.TalosOperation, err error) {
	switch s.apiErr = err; {
	case err == nil:
		s.op, s.opAt, s.apiAt, s.deniedAt = op, now(), now(), time.Time{}
	case apierrors.IsNotFound(err) || operate.DenialMessage(err, "") != "":
		s.apiAt, s.deniedAt = now(), cmp.Or(s.deniedAt, now())
	default:
		s.deniedAt = time.Time{}
	}
}

func (s *observation) setMarker(m *restore.Marker, err error) {
	if err == nil || errors.Is(err, restore.ErrNoMarker) || errors.Is(err, restore.ErrEnded) {
		s.marker, s.markerAt = m, now()
	}
}

func (s *observation) isCompleted() bool { return s.op.Status.Phase == v1alpha1.PhaseCompleted }

// apiDown reports whether no API server responded to the latest request.
func (s *observation) apiDown() bool { return s.apiErr != nil && s.deniedAt.IsZero() }

// hasNoMarker reports whether the store has just confirmed that this restore is not running.
func (s *observation) hasNoMarker() bool { return s.marker == nil && isFresh(s.markerAt) }

// isDeleted reports whether the operation is missing and no restore will recreate it.
func (s *observation) isDeleted() bool {
	return apierrors.IsNotFound(s.apiErr) && !isFresh(s.deniedAt) && (s.hasNoMarker() || s.storeUnreadable && operate.HasStopped(s.op))
}

// current returns the operation and whether its status is up to date. While the restore's job runs, the marker
// is more recent than the status in the API.
func (s *observation) current() (_ *v1alpha1.TalosOperation, known bool) {
	byAPI := s.isCompleted() || s.apiErr == nil && isFresh(s.opAt)
	if _, recreated := s.op.Annotations[v1alpha1.AnnotationResumes]; recreated && !operate.HasStopped(s.op) && operate.Step(s.op) == "" {
		byAPI = false // The recreated operation has no status yet.
	}
	if s.marker == nil || byAPI && (operate.HasStopped(s.op) || s.marker.Done || !isFresh(s.markerAt)) {
		return s.op, byAPI
	}
	return operate.WithMarkerStatus(s.op, s.marker), isFresh(s.markerAt)
}

// startingFor is how long an API server may deny all requests after it has started.
const startingFor = 30 * time.Second

// outage explains why the API does not return the operation, or returns nil if it does.
func (s *observation) outage() *statusItem {
	op, _ := s.current()
	switch lasted := now().Sub(s.apiAt); {
	case s.isCompleted():
		return nil
	case !s.apiDown() && isFresh(s.apiAt):
	case operate.HasStopped(op) || s.hasNoMarker() && lasted > startingFor:
		return &statusItem{State: report.Warn.State("The API server is unreachable."), Since: s.apiAt}
	case lasted >= operate.UsualOutage:
		return &statusItem{State: report.Warn.State(operate.OutageMessage(lasted, "")), Since: s.apiAt}
	default:
		return &statusItem{State: report.Busy.State(operate.OutageMessage(lasted, "")), Since: s.apiAt}
	}
	switch lasted := now().Sub(s.deniedAt); {
	case s.apiErr == nil || operate.HasStopped(op):
		return nil
	case apierrors.IsNotFound(s.apiErr) && lasted >= operate.MissingLimit:
		return &statusItem{
			State: report.Warn.State("The API server is back, but the restore has not resumed."),
			Text:  "Check the manager's log.", Since: s.deniedAt,
		}
	case apierrors.IsNotFound(s.apiErr):
		return &statusItem{State: report.Busy.State(operate.AwaitingOperationMessage), Since: s.deniedAt}
	case lasted < startingFor:
		return &statusItem{State: report.Busy.State("The API server is starting. No action is needed."), Since: s.deniedAt}
	}
	return &statusItem{
		State: report.Warn.State("The API server denies access."),
		Text:  "The API server responds, but " + operate.DenialMessage(s.apiErr, op.Name), Since: s.deniedAt,
	}
}

// logChanges records each topic whose text has changed. The first text of a topic gets no time, because the
// console does not know when it became true.
func (s *observation) logChanges() {
	note := func(topic, text string) {
		before, seen := s.since[topic]
		if !seen {
			s.since[topic] = entry{Text: text}
		} else if before.Text != text {
			s.since[topic] = entry{At: now(), Text: text}
			s.log = append(s.log[max(0, len(s.log)+1-maxLog):], s.since[topic])
		}
	}
	if s.apiDown() {
		note("API", "The API server is unreachable")
	} else {
		note("API", "The API server is reachable again")
	}
	if op, known := s.current(); operate.HasStopped(op) {
		note("Step", operate.Phase(op))
	} else if known {
		note("Step", report.StepOf(op))
	}
	for _, n := range s.nodeStates() {
		note(n.Name, n.Name+": "+strings.ToLower(n.Label))
	}
}

// node is a row in a restore's table of machines: one machine, or all workers together.
type node struct {
	report.State
	Name, Next string
	Since      time.Time
}

func (s *observation) nodeStates() (out []node) {
	add := func(name string, is report.State, next string) {
		out = append(out, node{is, name, next, s.since[name].At})
	}
	op, _ := s.current()
	m := s.marker
	if step := operate.Step(op); s.isCompleted() || s.apiErr == nil && (step == "" || step == string(v1alpha1.StepReconciling)) {
		for _, each := range s.machines {
			if step != "" && !s.isCompleted() && each.Spec.Approved && each.Status.ObservedReconcileRequest != op.Status.EtcdRestore.ReconcileRequest {
				add(each.Name, report.Busy.State("Reconciling"), "") // Its conditions still come from the snapshot.
			} else {
				add(each.Name, report.MachineState(&each), "")
			}
		}
		return out
	}
	if m == nil || !isFresh(s.markerAt) {
		return nil
	}
	workers, restarted := 0, 0
	for _, n := range m.Nodes {
		if n.ControlPlane() {
			is, next := controlPlaneState(m, n, s.nodes[n.Machine])
			add(n.Machine, is, next)
		} else if workers++; n.AgentAt != nil {
			restarted++
		}
	}
	for _, n := range m.LeftOut {
		add(n.Machine, report.Warn.State("Excluded"), "Must stay powered off until it is wiped")
	}
	if name := format.Count(workers, "worker", "workers"); restarted < workers {
		add(name, report.Off.State("Not wiped"), "Restart the kubelets")
	} else if workers > 0 {
		add(name, report.Good.State("Kubelets restarted"), "")
	}
	return out
}

// controlPlaneState returns the state of a control plane node and what happens to it next. seen is nil if the
// console cannot reach the node.
func controlPlaneState(m *restore.Marker, n restore.Node, seen *restoring.Seen) (_ report.State, next string) {
	target, own, wipe := n.Machine == m.Target, n.Machine == m.Own, "Wipe and reboot"
	if next = "Join " + m.Target; target {
		next = "Start etcd from the snapshot"
	}
	if own {
		wipe = "Wipe last, because Quorate runs on this node"
	}
	wipeRequested := n.ResetAt != nil || own && m.OwnWipeAt != nil
	switch {
	case seen != nil && seen.Mute != "" && (m.Failure != "" || !wipeRequested):
		return report.Bad.State("Unreachable"), "Must become reachable"
	case m.Done, target && m.Step == v1alpha1.StepRejoining, seen != nil && seen.Etcd != nil && seen.Etcd.Revision >= m.Pinned.Floor:
		return report.Good.State("Restored"), ""
	case !wipeRequested && n.LeftAt != nil:
		return report.Off.State("Left etcd"), wipe
	case !wipeRequested:
		return report.Off.State("Pending"), wipe
	case target && m.BootstrapAt != nil:
		return report.Busy.State("Starting etcd"), "Start the API server"
	case target && m.Step == v1alpha1.StepRecovering:
		return report.Busy.State("Receiving the snapshot"), next
	case seen != nil && seen.Mute != "":
		return report.Busy.State("Rebooting"), next
	case seen == nil && (own || m.Step == v1alpha1.StepWiping), seen != nil && (seen.BootID == n.BootID || seen.Data && m.Step == v1alpha1.StepWiping):
		return report.Busy.State("Being wiped"), next
	case m.Step == v1alpha1.StepRejoining:
		return report.Busy.State("Joining"), ""
	}
	return report.Off.State("Wiped"), next
}
