package console

import (
	"cmp"
	"context"
	"net/http"
	"slices"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/guard/shell"
	"github.com/quorate/quorate/internal/operate"
	"github.com/quorate/quorate/internal/restore"
	"github.com/quorate/quorate/internal/snapshot"
)

// progress is the page of an operation.
type progress struct {
	Headline string
	State    state
	Message  string
	Outage   *need
	Needs    []need
	Steps    []step
	Nodes    []node
	Facts    []fact
	Log      []entry
	Unknown  []string
	// Recover is the command that goes on without an API. Stuck says that it may be needed now.
	Recover string
	Stuck   bool
}

type step struct {
	Name, Class, Text string
	Current           bool
}

func (s *server) operation(r *http.Request) (*page, error) {
	ctx, cancel := context.WithTimeout(r.Context(), readTimeout)
	defer cancel()
	seen, ended := sight{}, true
	if w := s.watching()[keyOf(r)]; w != nil {
		seen, ended = w.look()
	}
	op := seen.op
	if ended {
		latest := &v1alpha1.TalosOperation{}
		if err := s.kube.Get(ctx, keyOf(r), latest); err == nil {
			op = latest
		} else if op == nil || !seen.completed() || apierrors.IsNotFound(err) {
			return nil, err
		}
	}
	seen, _ = s.watch(op, nil).look()
	var left []need
	if seen.completed() {
		seen.machines, left = s.aftermath(ctx, seen.op)
	}
	p := progressOf(&seen)
	p.Needs = append(p.Needs, left...)
	op, known := seen.present()
	if !known && wantsData(r) {
		return nil, requestError{http.StatusServiceUnavailable, "The operation's status is not available from any API server or from the object store. Try again."}
	}
	return &page{
		Template: "operation", Body: p, Title: p.Headline, Trail: []link{clusterLink(op.Namespace, op.Spec.ClusterRef.Name), {Text: "Restore"}},
		Live: true, Moving: !operate.Over(op), data: operate.AsData(op),
	}, nil
}

// aftermath reads the machines of a restored cluster, and what is left to a person.
func (s *server) aftermath(ctx context.Context, op *v1alpha1.TalosOperation) (_ []v1alpha1.TalosMachine, left []need) {
	ctx, cancel := context.WithTimeout(ctx, lookTimeout)
	defer cancel()
	cluster := client.ObjectKey{Namespace: op.Namespace, Name: op.Spec.ClusterRef.Name}
	f, _, _ := s.family(ctx, cluster) // the restore is completed all the same
	found, err := operate.Find(ctx, s.kube, s.Namespace)
	if apierrors.IsForbidden(err) {
		found, err = operate.Find(ctx, s.kube, op.Namespace)
	}
	if err != nil {
		left = append(left, need{state: state{off, "Cannot list the objects that the restore holds"}, Text: "Run quorate operation list to see them."})
	}
	for _, h := range found.Held {
		if h.Cluster == "" || h.Cluster == cluster.Name && h.Namespace == cluster.Namespace {
			left = append(left, held(h.Name, pathTo(h.Kind, h.Namespace, h.Name), h.Then))
		}
	}
	for _, undo := range operate.Snapshots(operate.Backups(f.backups)...) {
		if undo.UndoOf == op.Name {
			return f.machines, append(left, need{
				state: state{off, "Check the restored cluster"}, Act: link{"Restore from backup…", pathOf(f.cluster) + "/restore"},
				Text: "To undo this restore, restore the safety snapshot taken at " + clock(undo.Time.Time) + ".",
			})
		}
	}
	return f.machines, left
}

// preparing is the time before the first step, in which nothing is changed.
const preparing = v1alpha1.ReasonPreparing

func stepOf(op *v1alpha1.TalosOperation) string { return cmp.Or(operate.Step(op), preparing) }

func phaseOf(op *v1alpha1.TalosOperation) state {
	switch op.Status.Phase {
	case v1alpha1.PhaseCompleted:
		return state{well, "Completed"}
	case v1alpha1.PhaseHeld:
		return state{edgy, "Held"}
	case v1alpha1.PhasePaused:
		return state{bad, "Paused at " + stepOf(op)}
	}
	return state{busy, stepOf(op)}
}

func progressOf(s *sight) *progress {
	op, known := s.present()
	spec := cmp.Or(op.Spec.EtcdRestore, &v1alpha1.EtcdRestoreSpec{})
	taken, _ := snapshot.ParseName(spec.Snapshot)
	cluster, ordered := op.Spec.ClusterRef.Name, clock(operate.Ordered(op))
	if who := op.Annotations[v1alpha1.AnnotationRequestedBy]; who != "" {
		ordered += " by " + who
	}
	p := &progress{
		Headline: "Restoring " + cluster + " to " + clock(taken), State: phaseOf(op), Message: operate.Message(op),
		Outage: s.outage(), Steps: stepsOf(op, s.since["Step"].At), Nodes: s.nodeStates(), Log: s.log, Recover: s.recover,
		Facts: []fact{{"Snapshot", spec.Snapshot}, {"Backup", spec.BackupRef.Name}, {"Requested", ordered}, {"Operation", op.Name}},
	}
	slices.Reverse(p.Log)
	if s.marker != nil && s.marker.Pinned.Undo != "" {
		p.Facts = append(p.Facts, fact{"Safety snapshot", s.marker.Pinned.Undo})
	}
	switch op.Status.Phase {
	case v1alpha1.PhaseCompleted:
		p.Headline, p.Recover = cluster+" is restored to "+clock(taken), ""
	case v1alpha1.PhaseHeld:
		p.Headline, p.Recover = "The restore of "+cluster+" is held", ""
	case v1alpha1.PhasePaused:
		p.Headline, p.Stuck = "The restore of "+cluster+" has stopped", true
		if operate.Step(op) == "" {
			p.Headline, p.Recover = "The restore of "+cluster+" has not started", ""
			p.Needs = []need{{state: state{edgy, "Delete this operation before you request another restore"}, Text: shell.Command("kubectl", "delete", "talosoperation", op.Name, "-n", op.Namespace)}}
		}
	}
	if _, err := operate.Release(op); err == nil && s.apiErr == nil {
		p.Needs = append(p.Needs, need{state: state{edgy, "The restore continues only after you release it"}, Act: link{"Release the restore…", pathOf(op) + "/release"}})
	}
	if !known {
		p.State, p.Message, p.Steps, p.Nodes = state{off, "Progress is currently unknown"}, "", nil, nil
	}
	if s.blind && !operate.Over(op) {
		p.Unknown = []string{"To show steps and machines while the API server is down, the console needs permission to read the Secrets of the backup and the cluster."}
	}
	return p
}

// stepsOf lists all steps. since is when the present one was first seen, or zero.
func stepsOf(op *v1alpha1.TalosOperation, since time.Time) (out []step) {
	all := append([]v1alpha1.RestoreStep{preparing}, restore.Steps...)
	at := slices.Index(all, v1alpha1.RestoreStep(stepOf(op)))
	for i, name := range all {
		s := step{Name: string(name), Text: "Pending"}
		switch {
		case i < at || op.Status.Phase == v1alpha1.PhaseCompleted:
			s.Class, s.Text = "past", "Done"
		case i > at:
		case operate.Over(op):
			s.Current, s.Class, s.Text = true, "stuck", "Stopped"
		case since.IsZero():
			s.Current, s.Text = true, "In progress"
		default:
			s.Current, s.Text = true, "In progress for "+span(now().Sub(since))
		}
		out = append(out, s)
	}
	return out
}
