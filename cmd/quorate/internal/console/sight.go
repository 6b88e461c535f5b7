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
	"github.com/quorate/quorate/internal/restore"
)

const (
	// freshFor is how long an answer says how things are. With the pause of a stream it keeps a page
	// from being wrong for five seconds.
	freshFor = 4 * time.Second
	maxLog   = 100
)

// sight is all that the sources of an operation have said.
type sight struct {
	// op is the operation as an API server gave it last, at opAt. apiErr is what has come since in
	// its place, and apiAt is when a server last answered at all.
	op          *v1alpha1.TalosOperation
	opAt, apiAt time.Time
	apiErr      error
	// deniedAt is since when servers answer without giving the operation.
	deniedAt time.Time

	// marker is what the store had at markerAt, nil if it had none. blind says that it cannot be asked.
	marker   *restore.Marker
	markerAt time.Time
	blind    bool

	machines []v1alpha1.TalosMachine
	nodes    map[string]*restoring.Seen
	recover  string

	// since has the last change that was seen of each topic, and log all of them.
	since map[string]entry
	log   []entry
}

func newSight(op *v1alpha1.TalosOperation) sight {
	return sight{op: op, opAt: now(), apiAt: now(), nodes: map[string]*restoring.Seen{}, since: map[string]entry{}}
}

func fresh(t time.Time) bool { return now().Sub(t) < freshFor }

func (s *sight) answered(op *v1alpha1.TalosOperation, err error) {
	switch s.apiErr = err; {
	case err == nil:
		s.op, s.opAt, s.apiAt, s.deniedAt = op, now(), now(), time.Time{}
	case apierrors.IsNotFound(err) || operate.Refusal(err, "") != "":
		s.apiAt, s.deniedAt = now(), cmp.Or(s.deniedAt, now())
	default:
		s.deniedAt = time.Time{}
	}
}

func (s *sight) stored(m *restore.Marker, err error) {
	if err == nil || errors.Is(err, restore.ErrNoMarker) || errors.Is(err, restore.ErrEnded) {
		s.marker, s.markerAt = m, now()
	}
}

func (s *sight) completed() bool { return s.op.Status.Phase == v1alpha1.PhaseCompleted }

// silent reports whether the last question to the API servers had no answer.
func (s *sight) silent() bool { return s.apiErr != nil && s.deniedAt.IsZero() }

// unmarked reports whether the store says that this restore is not at work.
func (s *sight) unmarked() bool { return s.marker == nil && fresh(s.markerAt) }

// deleted reports whether the operation is missing, and no restore will make it again.
func (s *sight) deleted() bool {
	return apierrors.IsNotFound(s.apiErr) && !fresh(s.deniedAt) && (s.unmarked() || s.blind && operate.Over(s.op))
}

// present returns the operation as it is, or as it was seen last if that is not known. While the
// job runs, its marker is ahead of the status.
func (s *sight) present() (_ *v1alpha1.TalosOperation, known bool) {
	byAPI := s.completed() || s.apiErr == nil && fresh(s.opAt)
	if _, remade := s.op.Annotations[v1alpha1.AnnotationResumes]; remade && !operate.Over(s.op) && operate.Step(s.op) == "" {
		byAPI = false // it has no status yet
	}
	if s.marker == nil || byAPI && (operate.Over(s.op) || s.marker.Done || !fresh(s.markerAt)) {
		return s.op, byAPI
	}
	return operate.ByMarker(s.op, s.marker), fresh(s.markerAt)
}

// startingFor is how long an API server that has just started may refuse everybody.
const startingFor = 30 * time.Second

// outage says what keeps the API from giving the operation; nil if nothing does.
func (s *sight) outage() *need {
	op, _ := s.present()
	switch lasted := now().Sub(s.apiAt); {
	case s.completed():
		return nil
	case !s.silent() && fresh(s.apiAt):
	case operate.Over(op) || s.unmarked() && lasted > startingFor:
		return &need{state: state{edgy, "The API server is unreachable."}, Since: s.apiAt}
	case lasted >= operate.UsualOutage:
		return &need{state: state{edgy, operate.Away(lasted, "")}, Since: s.apiAt}
	default:
		return &need{state: state{busy, operate.Away(lasted, "")}, Since: s.apiAt}
	}
	switch lasted := now().Sub(s.deniedAt); {
	case s.apiErr == nil || operate.Over(op):
		return nil
	case apierrors.IsNotFound(s.apiErr) && lasted >= operate.MissingLimit:
		return &need{state: state{edgy, "The API server is back, but the restore has not resumed."}, Text: "Check the manager's log.", Since: s.deniedAt}
	case apierrors.IsNotFound(s.apiErr):
		return &need{state: state{busy, operate.Rewound}, Since: s.deniedAt}
	case lasted < startingFor:
		return &need{state: state{busy, "The API server is starting. No action is needed."}, Since: s.deniedAt}
	}
	return &need{state: state{edgy, "The API server denies access."}, Text: "The API server responds, but " + operate.Refusal(s.apiErr, op.Name), Since: s.deniedAt}
}

// record notes what has changed. Of what is seen for the first time nobody knows since when it is so.
func (s *sight) record() {
	note := func(topic, text string) {
		before, seen := s.since[topic]
		if !seen {
			s.since[topic] = entry{Text: text}
		} else if before.Text != text {
			s.since[topic] = entry{At: now(), Text: text}
			s.log = append(s.log[max(0, len(s.log)+1-maxLog):], s.since[topic])
		}
	}
	if s.silent() {
		note("API", "The API server is unreachable")
	} else {
		note("API", "The API server is reachable again")
	}
	if op, known := s.present(); operate.Over(op) {
		note("Step", operate.Phase(op))
	} else if known {
		note("Step", stepOf(op))
	}
	for _, n := range s.nodeStates() {
		note(n.Name, n.Name+": "+strings.ToLower(n.Word))
	}
}

// node is a machine in a restore, or all its workers.
type node struct {
	state
	Name, Next string
	Since      time.Time
}

func (s *sight) nodeStates() (out []node) {
	add := func(name string, is state, next string) { out = append(out, node{is, name, next, s.since[name].At}) }
	op, _ := s.present()
	m := s.marker
	if step := operate.Step(op); s.completed() || s.apiErr == nil && (step == "" || step == string(v1alpha1.StepReconciling)) {
		for _, each := range s.machines {
			if step != "" && !s.completed() && each.Spec.Approved && each.Status.ObservedReconcileRequest != op.Status.EtcdRestore.ReconcileRequest {
				add(each.Name, state{busy, "Reconciling"}, "") // its conditions are those of the snapshot
			} else {
				add(each.Name, machineState(&each), "")
			}
		}
		return out
	}
	if m == nil || !fresh(s.markerAt) {
		return nil
	}
	workers, restarted := 0, 0
	for _, n := range m.Nodes {
		if n.ControlPlane() {
			is, next := planeState(m, n, s.nodes[n.Machine])
			add(n.Machine, is, next)
		} else if workers++; n.AgentAt != nil {
			restarted++
		}
	}
	for _, n := range m.LeftOut {
		add(n.Machine, state{edgy, "Excluded"}, "Must stay powered off until it is wiped")
	}
	if name := format.Count(workers, "worker", "workers"); restarted < workers {
		add(name, state{off, "Not wiped"}, "Restart the kubelets")
	} else if workers > 0 {
		add(name, state{well, "Kubelets restarted"}, "")
	}
	return out
}

// planeState says how a control plane is, and what comes next for it. seen is nil for one that
// cannot be asked from here.
func planeState(m *restore.Marker, n restore.Node, seen *restoring.Seen) (_ state, next string) {
	target, own, wipe := n.Machine == m.Target, n.Machine == m.Own, "Wipe and reboot"
	if next = "Join " + m.Target; target {
		next = "Start etcd from the snapshot"
	}
	if own {
		wipe = "Wipe last, because Quorate runs on this node"
	}
	asked := n.ResetAt != nil || own && m.OwnWipeAt != nil
	switch {
	case seen != nil && seen.Mute != "" && (m.Failure != "" || !asked):
		return state{bad, "Unreachable"}, "Must become reachable"
	case m.Done, target && m.Step == v1alpha1.StepRejoining, seen != nil && seen.Etcd != nil && seen.Etcd.Revision >= m.Pinned.Floor:
		return state{well, "Restored"}, ""
	case !asked && n.LeftAt != nil:
		return state{off, "Left etcd"}, wipe
	case !asked:
		return state{off, "Pending"}, wipe
	case target && m.BootstrapAt != nil:
		return state{busy, "Starting etcd"}, "Start the API server"
	case target && m.Step == v1alpha1.StepRecovering:
		return state{busy, "Receiving the snapshot"}, next
	case seen != nil && seen.Mute != "":
		return state{busy, "Rebooting"}, next
	case seen == nil && (own || m.Step == v1alpha1.StepWiping), seen != nil && (seen.BootID == n.BootID || seen.Data && m.Step == v1alpha1.StepWiping):
		return state{busy, "Being wiped"}, next
	case m.Step == v1alpha1.StepRejoining:
		return state{busy, "Joining"}, ""
	}
	return state{off, "Wiped"}, next
}
