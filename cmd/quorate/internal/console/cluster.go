package console

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"slices"
	"strings"

	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/internal/controlplane"
	"github.com/quorate/quorate/internal/operate"
	"github.com/quorate/quorate/internal/operate/report"
)

// details is the content of the page of one Etcd, TalosCluster, ExternalEtcd or ExternalEtcdBackup.
type details struct {
	*summary
	// Outage is the problem of a cluster that is down, and Attention has all other problems.
	Outage    statusItem
	Attention []statusItem

	Facts     []fact
	Ledger    []v1alpha1.RemovedMember
	Events    []entry
	Unknown   []string
	Staleness staleness
	// Exceptions are those that can apply in the cluster's namespace.
	Exceptions []report.Exception
	// ActivityDetail explains the activity. RestorePath is the page of the Talos restore that is in progress.
	ActivityDetail, RestorePath string
	// IsAbsent is set for an Etcd of which only backups are left. The page then offers no change.
	IsAbsent bool
	// CanRecover is set for an Etcd that has lost its quorum, unless its recovery needs options that only the command line has.
	CanRecover bool
	// SaveCommand writes the latest state of an external cluster to a file.
	SaveCommand string

	Restores []statusItem
	// Machines is set only for a TalosCluster.
	Machines []machine
}

type fact struct{ Name, Value string }

type machine struct {
	Object  *v1alpha1.TalosMachine
	State   report.State
	Address string
}

func (s *server) talosCluster(r *http.Request) (*page, error) {
	ctx, cancel := context.WithTimeout(r.Context(), readTimeout)
	defer cancel()
	f, unknown, err := s.readTalosObjects(ctx, keyOf(r))
	if err != nil {
		return nil, err
	}
	c, lock := f.Cluster, "Free"
	if c.Status.Lock != nil {
		lock = c.Status.Lock.Operation
	}
	d := detailsOf(report.SummarizeTalos(f))
	d.Unknown, d.Ledger = unknown, c.Status.RemovedMembers
	d.Facts = []fact{{"Kubernetes API", string(c.Spec.Endpoint)}, {"Desired control plane nodes", fmt.Sprint(c.Spec.ControlPlane.Count)}, {"Lock", lock}}
	objects := []client.Object{c}
	for _, m := range f.Machines {
		objects, d.Machines = append(objects, &m), append(d.Machines, machine{&m, report.MachineState(&m), controlplane.Address(&m)})
	}
	slices.SortStableFunc(d.Machines, func(a, b machine) int { return cmp.Compare(a.State.Severity, b.State.Severity) })
	for _, op := range f.Operations {
		d.Restores = append(d.Restores, statusItem{State: phaseOf(&op), Since: operate.RequestedAt(&op), Action: link{op.Name, pathOf(&op)}})
		if !operate.HasStopped(&op) {
			if d.RestorePath = pathOf(&op); d.ProblemOf(&op, v1alpha1.ConditionStalled) == nil {
				d.ActivityDetail = operate.Message(&op)
			}
			s.watch(&op, nil) // The watch reads its Secrets now, before the API server goes down.
		}
	}
	slices.SortFunc(d.Restores, func(a, b statusItem) int { return b.Since.Compare(a.Since) })
	d.Restores = d.Restores[:min(len(d.Restores), report.MaxRecent)]
	return s.clusterPage(ctx, d, objects...), nil
}

// clusterPage adds events and warnings to the details. The first object is the cluster, and its backups are added.
func (s *server) clusterPage(ctx context.Context, d *details, objects ...client.Object) *page {
	for _, b := range d.Backups {
		if !d.IsExternal {
			objects = append(objects, b.Object)
		}
	}
	var err error
	if d.Events, err = s.events(ctx, objects...); err != nil {
		d.Unknown = append(d.Unknown, err.Error()+".")
	}
	if d.Exceptions, err = report.ReadExceptions(ctx, s.kube, d.Namespace); err != nil {
		d.Unknown = append(d.Unknown, "Cannot "+err.Error()+".")
	}
	d.Exceptions = slices.DeleteFunc(d.Exceptions, func(e report.Exception) bool { return !mayApply(e, objects) })
	d.Staleness = s.staleness(ctx)
	d.showProblems()
	return &page{
		Template: "cluster", Body: d, Title: d.Name + ": " + strings.ToLower(d.State.Label), Breadcrumbs: []link{{Text: d.Name}},
		Live: true, data: operate.ForOutput(objects[0]),
	}
}

// mayApply reports whether an exception may be for one of these objects, or for a pod or a PVC that is named after one.
func mayApply(e report.Exception, objects []client.Object) bool {
	return len(e.Names) == 0 || slices.ContainsFunc(objects, func(o client.Object) bool {
		return slices.ContainsFunc(e.Names, func(name string) bool { return strings.Contains(name, o.GetName()) })
	})
}

func detailsOf(c *report.Summary) *details {
	return &details{summary: &summary{c}}
}
