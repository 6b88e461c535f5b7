package console

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/internal/controlplane"
	"github.com/quorate/quorate/internal/operate"
	"github.com/quorate/quorate/internal/restore/gate"
	"github.com/quorate/quorate/internal/restore/prepare"
)

// details are the page of one cluster, of either kind.
type details struct {
	*summary
	Facts      []fact
	Members    []member
	Ledger     []v1alpha1.RemovedMember
	Conditions []need
	Events     []entry
	Unknown    []string
	Doubt      doubt
	// Warnings are the problems that neither the heading nor Needs show.
	Warnings []need
	// Doing tells more of what is on its way, and Running leads to it.
	Doing, Running string
	// Recovering is set while an Etcd gets a new cluster.
	Recovering bool
	// Command is an Etcd's status.recoveryCommand, unless the console's own recovery does the same.
	Command string

	Backups  []backup
	Restores []need
	// The rest is a TalosCluster's.
	Machines []machine
	// Recover is the command that restores the newest snapshot without an API.
	Recover string
}

type fact struct{ Name, Value string }

type member struct {
	v1alpha1.EtcdMember
	State state
}

type machine struct {
	Object  *v1alpha1.TalosMachine
	State   state
	Address string
}

type backup struct {
	Object v1alpha1.Backup
	Newest []v1alpha1.Snapshot
	// Waits says what a snapshot that was asked for waits for, or why the last one failed.
	Waits string
	// failure is the message of the condition Ready while the backup fails.
	failure string
}

// maxRecent is how many snapshots and restores a cluster's page lists.
const maxRecent = 4

func (s *server) talosCluster(r *http.Request) (*page, error) {
	ctx, cancel := context.WithTimeout(r.Context(), readTimeout)
	defer cancel()
	f, unknown, err := s.family(ctx, keyOf(r))
	if err != nil {
		return nil, err
	}
	c, lock := f.cluster, "Free"
	if c.Status.Lock != nil {
		lock = c.Status.Lock.Operation
	}
	d := detailsOf(summarizeTalos(f), c.Status.Conditions, c.Status.Members)
	d.Unknown, d.Ledger = unknown, c.Status.RemovedMembers
	d.Facts = []fact{{"Kubernetes API", string(c.Spec.Endpoint)}, {"Desired control plane nodes", fmt.Sprint(c.Spec.ControlPlane.Count)}, {"Lock", lock}}
	objects := []client.Object{c}
	for _, m := range f.machines {
		objects, d.Machines = append(objects, &m), append(d.Machines, machine{&m, machineState(&m), controlplane.Address(&m)})
	}
	slices.SortStableFunc(d.Machines, func(a, b machine) int { return cmp.Compare(a.State.Tone, b.State.Tone) })
	newest := suggested(newestFirst(f.backups))
	for _, b := range f.backups {
		objects, d.Backups = append(objects, &b), append(d.Backups, backupOf(&b))
		if newest.Backup == b.Name {
			d.Recover = prepare.RecoveryOf(&b, newest.Name, f.machines).Command()
		}
	}
	for _, op := range f.operations {
		d.Restores = append(d.Restores, need{state: phaseOf(&op), Since: operate.Ordered(&op), Act: link{op.Name, pathOf(&op)}})
		if !operate.Over(&op) {
			d.Doing, d.Running = operate.Message(&op), pathOf(&op)
			s.watch(&op, nil) // while the API still gives what that takes
		}
	}
	slices.SortFunc(d.Restores, func(a, b need) int { return b.Since.Compare(a.Since) })
	d.Restores = d.Restores[:min(len(d.Restores), maxRecent)]
	return s.clusterPage(ctx, d, objects...), nil
}

// clusterPage completes the details of the first object.
func (s *server) clusterPage(ctx context.Context, d *details, objects ...client.Object) *page {
	var err error
	if d.Events, err = s.events(ctx, objects...); err != nil {
		d.Unknown = append(d.Unknown, err.Error()+".")
	}
	d.Doubt = s.doubt(ctx)
	d.showProblemsOnce()
	return &page{
		Template: "cluster", Body: d, Title: d.Name + ": " + strings.ToLower(d.State.Word), Trail: []link{{Text: d.Name}},
		Live: true, data: operate.AsData(objects[0]),
	}
}

// workReasons are those for which an Etcd is not ready while it prepares a restore.
var workReasons = []string{v1alpha1.ReasonPreparing, v1alpha1.ReasonTakingSnapshot}

func detailsOf(c *summary, conditions []metav1.Condition, members []v1alpha1.EtcdMember) *details {
	d := &details{summary: c}
	for _, m := range members {
		d.Members = append(d.Members, member{m, memberState(c, m)})
	}
	slices.SortStableFunc(d.Members, func(a, b member) int { return cmp.Compare(a.State.Tone, b.State.Tone) })
	for _, is := range conditions {
		n := need{state: state{well, spaced(is.Type)}, Text: is.Message, Since: is.LastTransitionTime.Time}
		switch {
		case calls[is.Type] != "" || is.Type == v1alpha1.ConditionScaleOperationInProgress:
			continue // the page's head tells of them
		case is.Type == v1alpha1.ConditionQuorate:
			n.state = c.State
		case is.Type == v1alpha1.ConditionReconciling:
			n.Tone, d.Doing = busy, is.Message
		case is.Type == v1alpha1.ConditionReady && is.Status != metav1.ConditionTrue && (c.State == beingRestored || slices.Contains(workReasons, is.Reason)):
			n.state = state{busy, "Not ready"}
		case is.Status != metav1.ConditionTrue:
			n.state = state{edgy, "Not " + strings.ToLower(n.Word)}
		}
		d.Conditions = append(d.Conditions, n)
	}
	return d
}

func memberState(c *summary, m v1alpha1.EtcdMember) state {
	switch {
	case c.State.Tone == off:
		return c.State
	case c.Count.Healthy == 0:
		return state{off, "Unknown"} // without a quorum etcd lists nobody, so nobody was asked
	case !m.Started, !m.Healthy && c.State == beingRestored:
		return state{busy, "Starting"}
	case !m.Healthy:
		return state{bad, "Unhealthy"}
	case m.Role == v1alpha1.RoleLearner:
		return state{busy, "Catching up"}
	}
	return state{well, "Healthy"}
}

func machineState(m *v1alpha1.TalosMachine) state {
	_, held := gate.Held(m)
	conditions := m.Status.Conditions
	switch removal, ready := meta.FindStatusCondition(conditions, v1alpha1.ConditionRemoval), meta.FindStatusCondition(conditions, v1alpha1.ConditionReady); {
	case held:
		return state{edgy, "Held"}
	case removal != nil:
		return state{edgy, spaced(removal.Reason)}
	case !m.DeletionTimestamp.IsZero():
		return state{busy, "Being deleted"}
	case !m.Spec.Approved:
		return state{off, "Not approved"}
	case ready == nil:
		return state{off, "Unknown"}
	case ready.Reason == v1alpha1.ReasonMachineUnreachable:
		return state{bad, "Unreachable"}
	case meta.IsStatusConditionTrue(conditions, v1alpha1.ConditionRebootRequired):
		return state{edgy, "Reboot required"}
	case ready.Status != metav1.ConditionTrue:
		return state{edgy, spaced(ready.Reason)}
	}
	return state{well, "Ready"}
}

func backupOf(b v1alpha1.Backup) backup {
	out := backup{Object: b, Newest: b.BackupStatus().Snapshots[:min(len(b.BackupStatus().Snapshots), maxRecent)]}
	ready := meta.FindStatusCondition(b.BackupStatus().Conditions, v1alpha1.ConditionReady)
	notReady := ready != nil && ready.Status != metav1.ConditionTrue
	if notReady && ready.Reason != v1alpha1.ReasonNoSnapshot {
		out.failure = ready.Message
	}
	if asked := b.GetAnnotations()[v1alpha1.AnnotationBackupRequested]; asked != "" && asked != b.BackupStatus().ObservedBackupRequest {
		out.Waits = "A snapshot has been requested. " + operate.BackupWaits(b)
	} else if notReady {
		out.Waits = ready.Message
	}
	return out
}
