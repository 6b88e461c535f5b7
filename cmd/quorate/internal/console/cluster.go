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
	"github.com/quorate/quorate/internal/restore/preflight"
)

// details is the content of the page of one Etcd, TalosCluster or ExternalEtcdBackup.
type details struct {
	*summary
	Facts      []fact
	Members    []member
	Ledger     []v1alpha1.RemovedMember
	Conditions []statusItem
	Events     []entry
	Unknown    []string
	Staleness  staleness
	// Warnings are the problems that neither the heading nor Attention shows.
	Warnings []statusItem
	// ActivityDetail explains Activity. RestorePath is the page of the Talos restore that is in progress.
	ActivityDetail, RestorePath string
	// Recovering is set during the restore or quorum recovery of an Etcd.
	Recovering bool
	// Command is an Etcd's status.recoveryCommand, unless the console's own recovery does the same.
	Command string
	// SaveCommand writes the latest state of an external cluster to a file.
	SaveCommand string

	Backups  []backup
	Restores []statusItem
	// The remaining fields are set only for a TalosCluster.
	Machines []machine
	// OfflineCommand restores the newest snapshot without the Kubernetes API.
	OfflineCommand string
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
	// Newest has the newest snapshots that were taken, and then the newest imported and derived ones.
	Newest    []v1alpha1.Snapshot
	Recording *recording
	// Note says what a requested snapshot is waiting for, or why the last snapshot failed.
	Note string
	// failure is the message of the Ready condition while the backup is failing.
	failure string
}

// maxRecent is how many snapshots and restores a cluster's page lists.
const maxRecent = 4

func (s *server) talosCluster(r *http.Request) (*page, error) {
	ctx, cancel := context.WithTimeout(r.Context(), readTimeout)
	defer cancel()
	f, unknown, err := s.readTalosObjects(ctx, keyOf(r))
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
	slices.SortStableFunc(d.Machines, func(a, b machine) int { return cmp.Compare(a.State.Severity, b.State.Severity) })
	newest := preselected(f.backups)
	for _, b := range f.backups {
		objects, d.Backups = append(objects, &b), append(d.Backups, backupOf(&b))
		if newest.Backup == b.Name {
			d.OfflineCommand = preflight.RecoveryOf(&b, newest.Name, f.machines).Command()
		}
	}
	for _, op := range f.operations {
		d.Restores = append(d.Restores, statusItem{state: phaseOf(&op), Since: operate.RequestedAt(&op), Action: link{op.Name, pathOf(&op)}})
		if !operate.HasStopped(&op) {
			d.ActivityDetail, d.RestorePath = operate.Message(&op), pathOf(&op)
			s.watch(&op, nil) // The watch reads its Secrets now, before the API server goes down.
		}
	}
	slices.SortFunc(d.Restores, func(a, b statusItem) int { return b.Since.Compare(a.Since) })
	d.Restores = d.Restores[:min(len(d.Restores), maxRecent)]
	return s.clusterPage(ctx, d, objects...), nil
}

// clusterPage adds events and warnings to the details. The first object is the cluster.
func (s *server) clusterPage(ctx context.Context, d *details, objects ...client.Object) *page {
	var err error
	if d.Events, err = s.events(ctx, objects...); err != nil {
		d.Unknown = append(d.Unknown, err.Error()+".")
	}
	d.Staleness = s.staleness(ctx)
	d.showProblemsOnce()
	return &page{
		Template: "cluster", Body: d, Title: d.Name + ": " + strings.ToLower(d.State.Label), Breadcrumbs: []link{{Text: d.Name}},
		Live: true, data: operate.ForOutput(objects[0]),
	}
}

// workReasons are the reasons of an Etcd's Ready condition while it prepares a restore.
var workReasons = []string{v1alpha1.ReasonPreparing, v1alpha1.ReasonTakingSnapshot}

func detailsOf(c *summary, conditions []metav1.Condition, members []v1alpha1.EtcdMember) *details {
	d := &details{summary: c}
	for _, m := range members {
		d.Members = append(d.Members, member{m, memberState(c, m)})
	}
	slices.SortStableFunc(d.Members, func(a, b member) int { return cmp.Compare(a.State.Severity, b.State.Severity) })
	for _, condition := range conditions {
		n := statusItem{state: state{good, reasonToWords(condition.Type)}, Text: condition.Message, Since: condition.LastTransitionTime.Time}
		switch {
		case attentionConditions[condition.Type] != "" || condition.Type == v1alpha1.ConditionScaleOperationInProgress:
			continue // The top of the page already shows these.
		case condition.Type == v1alpha1.ConditionQuorate:
			n.state = c.State
		case condition.Type == v1alpha1.ConditionReconciling:
			n.Severity, d.ActivityDetail = busy, condition.Message
		case condition.Type == v1alpha1.ConditionReady && condition.Status != metav1.ConditionTrue && (c.State == beingRestored || slices.Contains(workReasons, condition.Reason)):
			n.state = state{busy, "Not ready"}
		case condition.Status != metav1.ConditionTrue:
			n.state = state{warn, "Not " + strings.ToLower(n.Label)}
		}
		d.Conditions = append(d.Conditions, n)
	}
	return d
}

func memberState(c *summary, m v1alpha1.EtcdMember) state {
	switch {
	case c.State.Severity == off:
		return c.State
	case c.Count.Healthy == 0:
		return state{off, "Unknown"} // Without quorum etcd returns no member list, so no member was checked.
	case !m.Started, !m.Healthy && c.State == beingRestored:
		return state{busy, "Starting"}
	case !m.Healthy:
		return state{bad, "Unhealthy"}
	case m.Role == v1alpha1.RoleLearner:
		return state{busy, "Catching up"}
	}
	return state{good, "Healthy"}
}

func machineState(m *v1alpha1.TalosMachine) state {
	_, held := gate.Held(m)
	conditions := m.Status.Conditions
	switch removal, ready := meta.FindStatusCondition(conditions, v1alpha1.ConditionRemoval), meta.FindStatusCondition(conditions, v1alpha1.ConditionReady); {
	case held:
		return state{warn, "Held"}
	case removal != nil:
		return state{warn, reasonToWords(removal.Reason)}
	case !m.DeletionTimestamp.IsZero():
		return state{busy, "Being deleted"}
	case !m.Spec.Approved:
		return state{off, "Not approved"}
	case ready == nil:
		return state{off, "Unknown"}
	case ready.Reason == v1alpha1.ReasonMachineUnreachable:
		return state{bad, "Unreachable"}
	case meta.IsStatusConditionTrue(conditions, v1alpha1.ConditionWrongVoters):
		return state{bad, "Wrong voters"}
	case meta.IsStatusConditionTrue(conditions, v1alpha1.ConditionRebootRequired):
		return state{warn, "Reboot required"}
	case ready.Status != metav1.ConditionTrue:
		return state{warn, reasonToWords(ready.Reason)}
	}
	return state{good, "Ready"}
}

func backupOf(b v1alpha1.Backup) backup {
	out := backup{Object: b, Recording: recordingOf(b, maxRecent)}
	for _, listed := range [][]v1alpha1.Snapshot{b.BackupStatus().Snapshots, b.BackupStatus().OtherSnapshots} {
		out.Newest = append(out.Newest, listed[:min(len(listed), maxRecent)]...)
	}
	ready := meta.FindStatusCondition(b.BackupStatus().Conditions, v1alpha1.ConditionReady)
	notReady := ready != nil && ready.Status != metav1.ConditionTrue
	if notReady && ready.Reason != v1alpha1.ReasonNoSnapshot {
		out.failure = ready.Message
	}
	if request := b.GetAnnotations()[v1alpha1.AnnotationBackupRequested]; request != "" && request != b.BackupStatus().ObservedBackupRequest {
		out.Note = "A snapshot has been requested. " + operate.BackupProgress(b)
	} else if notReady {
		out.Note = ready.Message
	}
	return out
}
