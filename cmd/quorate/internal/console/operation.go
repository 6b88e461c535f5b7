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
	"github.com/quorate/quorate/internal/operate/report"
	"github.com/quorate/quorate/internal/restore"
	"github.com/quorate/quorate/internal/snapshot"
)

// progress is the content of a TalosOperation's page.
type progress struct {
	Headline  string
	State     report.State
	Message   string
	Outage    *statusItem
	Attention []statusItem
	Steps     []step
	Nodes     []node
	Facts     []fact
	Log       []entry
	Unknown   []string
	// OfflineCommand continues the restore without the Kubernetes API. Stuck is set if the user may need it now.
	OfflineCommand string
	Stuck          bool
}

type step struct {
	Name, Class, Text string
	Current           bool
}

func (s *server) operation(r *http.Request) (*page, error) {
	ctx, cancel := context.WithTimeout(r.Context(), readTimeout)
	defer cancel()
	seen, ended := observation{}, true
	if w := s.allWatches()[keyOf(r)]; w != nil {
		seen, ended = w.observed()
	}
	op := seen.op
	if ended {
		latest := &v1alpha1.TalosOperation{}
		if err := s.kube.Get(ctx, keyOf(r), latest); err == nil {
			op = latest
		} else if op == nil || !seen.isCompleted() || apierrors.IsNotFound(err) {
			return nil, err
		}
	}
	seen, _ = s.watch(op, nil).observed()
	var left []statusItem
	if seen.isCompleted() {
		seen.machines, left = s.followUps(ctx, seen.op)
	}
	p := progressOf(&seen)
	p.Attention = append(p.Attention, left...)
	op, known := seen.current()
	if !known && wantsData(r) {
		return nil, requestError{http.StatusServiceUnavailable, "The operation's status is not available from any API server or from the object store. Try again."}
	}
	return &page{
		Template: "operation", Body: p, Title: p.Headline, Breadcrumbs: []link{clusterLink(op.Namespace, op.Spec.ClusterRef.Name), {Text: "Restore"}},
		Live: true, InProgress: !operate.HasStopped(op), data: operate.ForOutput(op),
	}, nil
}

// followUps returns the machines of a restored cluster, and what the user still has to do.
func (s *server) followUps(ctx context.Context, op *v1alpha1.TalosOperation) (_ []v1alpha1.TalosMachine, left []statusItem) {
	ctx, cancel := context.WithTimeout(ctx, pollTimeout)
	defer cancel()
	cluster := client.ObjectKey{Namespace: op.Namespace, Name: op.Spec.ClusterRef.Name}
	f, _, _ := s.readTalosObjects(ctx, cluster) // An error does not change that the restore has completed.
	found, err := operate.Find(ctx, s.kube, s.Namespace)
	if apierrors.IsForbidden(err) {
		found, err = operate.Find(ctx, s.kube, op.Namespace)
	}
	if err != nil {
		left = append(left, statusItem{
			State: report.Off.State("Cannot list the objects that the restore holds"), Text: "Run quorate operation list to see them.",
		})
	}
	for _, h := range found.Held {
		if h.Cluster == "" || h.Cluster == cluster.Name && h.Namespace == cluster.Namespace {
			left = append(left, heldItem(h.Name, pathTo(h.Kind, h.Namespace, h.Name), h.Then))
		}
	}
	for _, undo := range operate.Snapshots(operate.Backups(f.Backups)...) {
		if undo.UndoOf == op.Name {
			return f.Machines, append(left, statusItem{
				State: report.Off.State("Check the restored cluster"), Action: link{"Restore from backup…", pathOf(f.Cluster) + "/restore"},
				Text: "To undo this restore, restore the safety snapshot taken at " + formatTime(undo.Time.Time) + ".",
			})
		}
	}
	return f.Machines, left
}

func phaseOf(op *v1alpha1.TalosOperation) report.State {
	switch op.Status.Phase {
	case v1alpha1.PhaseCompleted:
		return report.Good.State("Completed")
	case v1alpha1.PhaseHeld:
		return report.Warn.State("Held")
	case v1alpha1.PhasePaused:
		return report.Bad.State("Paused at " + report.StepOf(op))
	}
	return report.Busy.State(report.StepOf(op))
}

func progressOf(s *observation) *progress {
	op, known := s.current()
	spec := cmp.Or(op.Spec.EtcdRestore, &v1alpha1.EtcdRestoreSpec{})
	taken, _ := snapshot.ParseName(spec.Snapshot)
	destination, source := formatTime(taken), fact{"Snapshot", spec.Snapshot}
	if spec.Target != nil {
		destination, source = spec.Target.String(), fact{"Target", spec.Target.String()}
	}
	cluster, requested := op.Spec.ClusterRef.Name, formatTime(operate.RequestedAt(op))
	if who := op.Annotations[v1alpha1.AnnotationRequestedBy]; who != "" {
		requested += " by " + who
	}
	p := &progress{
		Headline: "Restoring " + cluster + " to " + destination, State: phaseOf(op), Message: operate.Message(op),
		Outage: s.outage(), Steps: stepsOf(op, s.since["Step"].At), Nodes: s.nodeStates(), Log: s.log, OfflineCommand: s.offlineCommand,
		Facts: []fact{source, {"Backup", spec.BackupRef.Name}, {"Requested", requested}, {"Operation", op.Name}},
	}
	slices.Reverse(p.Log)
	if s.marker != nil && s.marker.Pinned.Undo != "" {
		p.Facts = append(p.Facts, fact{"Safety snapshot", s.marker.Pinned.Undo})
	}
	switch op.Status.Phase {
	case v1alpha1.PhaseCompleted:
		p.Headline, p.OfflineCommand = cluster+" is restored to "+destination, ""
	case v1alpha1.PhaseHeld:
		p.Headline, p.OfflineCommand = "The restore of "+cluster+" is held", ""
	case v1alpha1.PhasePaused:
		p.Headline, p.Stuck = "The restore of "+cluster+" has stopped", true
		if operate.Step(op) == "" {
			p.Headline, p.OfflineCommand = "The restore of "+cluster+" has not started", ""
			p.Attention = []statusItem{{
				State: report.Warn.State("Delete this operation before you request another restore"),
				Text:  shell.Command("kubectl", "delete", "talosoperation", op.Name, "-n", op.Namespace),
			}}
		}
	}
	if _, err := operate.Release(op); err == nil && s.apiErr == nil {
		p.Attention = append(p.Attention, statusItem{
			State:  report.Warn.State("The restore continues only after you release it"),
			Action: link{"Release the restore…", pathOf(op) + "/release"}})
	}
	if !known {
		p.State, p.Message, p.Steps, p.Nodes = report.Off.State("Progress is currently unknown"), "", nil, nil
	}
	if s.storeUnreadable && !operate.HasStopped(op) {
		p.Unknown = []string{"To show steps and machines while the API server is down, the console needs permission to read the Secrets of the backup and the cluster."}
	}
	return p
}

// stepsOf lists all steps of a restore. since is when the console saw the current step begin, or zero.
func stepsOf(op *v1alpha1.TalosOperation, since time.Time) (out []step) {
	all := append([]v1alpha1.RestoreStep{v1alpha1.ReasonPreparing}, restore.Steps...)
	at := slices.Index(all, v1alpha1.RestoreStep(report.StepOf(op)))
	for i, name := range all {
		s := step{Name: string(name), Text: "Pending"}
		switch {
		case i < at || op.Status.Phase == v1alpha1.PhaseCompleted:
			s.Class, s.Text = "past", "Done"
		case i > at:
		case operate.HasStopped(op):
			s.Current, s.Class, s.Text = true, "stuck", "Stopped"
		case since.IsZero():
			s.Current, s.Text = true, "In progress"
		default:
			s.Current, s.Text = true, "In progress for "+report.FormatDuration(now().Sub(since))
		}
		out = append(out, s)
	}
	return out
}
