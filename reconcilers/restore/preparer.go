package restore

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"strings"
	"time"

	"github.com/go-logr/logr"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/tools/events"
	"k8s.io/utils/clock"
	"k8s.io/utils/ptr"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/guard"
	"github.com/quorate/quorate/guard/restoring"
	"github.com/quorate/quorate/internal/backup"
	"github.com/quorate/quorate/internal/base/conditions"
	"github.com/quorate/quorate/internal/base/progress"
	"github.com/quorate/quorate/internal/restore"
	"github.com/quorate/quorate/internal/restore/gate"
	"github.com/quorate/quorate/internal/restore/preflight"
	"github.com/quorate/quorate/internal/restore/prepare"
	"github.com/quorate/quorate/internal/snapshot"
	"github.com/quorate/quorate/internal/talos"
)

// Plane is the control plane of a TalosCluster as it is now.
type Plane interface {
	// Bundle is the cluster's Talos secrets; talos.ErrBundle where they cannot be used.
	Bundle(context.Context, *v1alpha1.TalosCluster) (*talos.Bundle, error)
	// Machines are all of the cluster, past any cache.
	Machines(ctx context.Context, namespace, cluster string) ([]v1alpha1.TalosMachine, error)
}

// Node is what preparing asks of a machine. Nothing in it changes one.
type Node interface {
	restore.Describer
	Address() string
	Close() error
}

// Preparer is Preparing for real.
type Preparer struct {
	// Live reads from the API server itself.
	Live  client.Reader
	Plane Plane
	// Dial makes a client of a machine and asks nothing yet; Probe asks its etcd.
	Dial  func(*talos.Bundle, *v1alpha1.TalosMachine) (Node, error)
	Probe func(ctx context.Context, b *talos.Bundle, address string) (restore.Probe, error)
	// EachValue reads keys from the etcd of a machine.
	EachValue func(ctx context.Context, b *talos.Bundle, address, prefix string, visit func(key string, value []byte)) error
	// Secrets derives the keys from the cluster's bundle.
	Secrets func(context.Context, *v1alpha1.TalosCluster) (backup.Keys, error)
	Worker  prepare.Worker
	// Undo takes a snapshot of etcd as it is, in the backup's store, and gives its name.
	Undo func(ctx context.Context, o Order) (string, error)
	// Folder is the cluster's in this process.
	Folder func(types.NamespacedName) (*restore.Folder, error)
	// StoreAt says where in this cluster a store seems to run; empty if it does not.
	StoreAt func(ctx context.Context, endpoint string) (string, error)
	Events  events.EventRecorder
	Clock   clock.PassiveClock
	Log     logr.Logger
	// Version is this program's, NodeName the Node that it runs on.
	Version, NodeName string
	// Hold is how long the process owns a restore before it renews that; 0 is the default.
	Hold time.Duration
	// Hosts is that of the Reconciler.
	Hosts gate.Hosts
}

// Prepare implements Preparing.
func (p *Preparer) Prepare(ctx context.Context, o Order, check func(context.Context) error, say func(string)) (*restore.Marker, error) {
	folder, err := p.Folder(client.ObjectKeyFromObject(o.Cluster))
	if err != nil {
		return nil, err
	}
	work := &prepare.Preparation{Store: o.Store, Folder: folder, Worker: p.Worker, Log: p.Log, Now: p.Clock.Now, Hold: p.Hold, CheckLock: check, Report: say}
	defer work.Close(ctx)
	if err := work.Announce(ctx, "validating the request against the cluster"); err != nil {
		return nil, err
	}
	sources, err := p.sources(ctx, o)
	if err != nil {
		return nil, err
	}
	etcds, err := etcdSizes(ctx, p.Live, sources.Hosting, o.Cluster.Namespace)
	if err != nil {
		return nil, err
	}
	if err := work.Announce(ctx, "checking the control plane nodes"); err != nil {
		return nil, err
	}
	facts, err := p.gatherFacts(ctx, o, sources)
	if err != nil {
		return nil, err
	}
	work.Facts, work.Key = facts, sources.Key
	ctx = progress.WithReports(ctx, progress.Interval, func(r progress.Report) { say(r.String()) })
	// The snapshot, its resealed copy and that copy's scratch files exist at the same time.
	defer snapshot.MakeRoom(ctx, filepath.Dir(folder.SnapshotPath()), 3*facts.Size())()
	work.Inspect(ctx)
	p.warn(o.Operation, facts.Doubts())
	if err := facts.Err(); err != nil {
		return nil, err
	}
	m, err := p.begin(ctx, o, work, etcds)
	if other, ok := errors.AsType[prepare.OtherRestoreError](err); ok {
		facts.AddMarker(other.Marker)
		return nil, facts.Err()
	}
	return m, err
}

// surveyTimeout bounds the queries to all machines.
const surveyTimeout = 40 * time.Second

// sources returns the sources of the preflight, except for the clients of the nodes.
func (p *Preparer) sources(ctx context.Context, o Order) (preflight.Sources, error) {
	secrets, err := p.Secrets(ctx, o.Cluster)
	if err != nil {
		return preflight.Sources{}, err
	}
	hosting, err := hostingOf(ctx, p.Hosts, client.ObjectKeyFromObject(o.Cluster))
	return preflight.Sources{
		Kube: p.Live, Hosting: hosting, StoreAt: p.StoreAt, Store: o.Store, Key: secrets.Key, Authorities: secrets.Authorities, ClusterID: secrets.ClusterID, NodeTimeout: surveyTimeout,
	}, err
}

// gatherFacts runs the preflight, and returns an error unless the snapshot is worth downloading.
func (p *Preparer) gatherFacts(ctx context.Context, o Order, s preflight.Sources) (*preflight.Facts, error) {
	bundle, err := p.Plane.Bundle(ctx, o.Cluster)
	if err != nil {
		return nil, err
	}
	machines, err := p.Plane.Machines(ctx, o.Cluster.Namespace, o.Cluster.Name)
	if err != nil {
		return nil, err
	}
	var clients []Node
	s.Dial = func(m *v1alpha1.TalosMachine) (restore.Describer, string, error) {
		node, err := p.Dial(bundle, m)
		if err != nil {
			return nil, "", err
		}
		clients = append(clients, node)
		return node, node.Address(), nil
	}
	s.Probe = func(ctx context.Context, address string) (restore.Probe, error) { return p.Probe(ctx, bundle, address) }
	s.EachValue = func(ctx context.Context, address, prefix string, visit func(string, []byte)) error {
		return p.EachValue(ctx, bundle, address, prefix, visit)
	}
	spec := o.Operation.Spec.EtcdRestore
	facts := preflight.Gather(ctx, s, preflight.Request{
		Cluster: o.Cluster, Backup: o.Backup, Machines: machines, Operation: o.Operation, Snapshot: spec.Snapshot, Target: spec.Target,
		AllowUnsigned: spec.AllowUnsignedSnapshot, AllowUnconditional: spec.AllowUnconditionalStore, Version: p.Version, ControllerNode: p.NodeName,
		AllowApplicationDataLoss: spec.AllowApplicationDataLoss,
	})
	for _, node := range clients {
		_ = node.Close() // Nothing was written.
	}
	if o.Marker != nil { // It may be in the store of another backup.
		facts.AddMarker(o.Marker)
	}
	return facts, cmp.Or(facts.Err(), snapshot.CheckSize(facts.Size()))
}

// warn sends one event for all warnings, because the recorder drops the text of a second event with the same reason.
func (p *Preparer) warn(op *v1alpha1.TalosOperation, warnings []string) {
	if text := strings.Join(warnings, " "); text != "" {
		p.Log.Info(text, "operation", op.Namespace+"/"+op.Name)
		p.Events.Eventf(op, nil, corev1.EventTypeWarning, v1alpha1.ReasonRestoreDoubtful, "Restore", "%s", conditions.Cut(text, conditions.MaxNote))
	}
}

// begin takes the safety snapshot, stores the restore's copy of the snapshot, and writes the marker.
func (p *Preparer) begin(ctx context.Context, o Order, work *prepare.Preparation, etcds []restore.EtcdSize) (_ *restore.Marker, err error) {
	if err := work.Announce(ctx, prepare.SafetySnapshotStep); err != nil {
		return nil, err
	}
	op, facts, undo := o.Operation, work.Facts, ""
	if !op.Spec.EtcdRestore.WithoutUndo {
		if undo, err = p.Undo(ctx, o); err != nil {
			return nil, fmt.Errorf("take a safety snapshot (withoutUndo skips it, and gives up the current data): %w", err)
		}
	}
	m, err := work.Stage(ctx, undo, ptr.Deref(facts.Latest(), restore.Probe{}).Revision)
	if err != nil {
		return nil, err
	}
	m.Operation = restore.Operation{Namespace: op.Namespace, Name: op.Name, UID: string(op.UID), Requester: op.Annotations[v1alpha1.AnnotationRequestedBy], Spec: op.Spec}
	m.Cluster, m.Namespace, m.Backup = o.Cluster.Name, o.Cluster.Namespace, o.Backup.Name
	m.RequestedAt, m.Completed = op.CreationTimestamp.Time, o.Cluster.Status.CompletedOperations
	chosenDeadline := op.Spec.EtcdRestore.WriteStopDeadlineSeconds
	m.WriteStopDeadlineSeconds = int32(restore.WriteStopDeadline(chosenDeadline, facts.CurrentSize()).Seconds())
	if m.Snapshot.Target != nil || chosenDeadline != 0 || op.Spec.EtcdRestore.AllowApplicationDataLoss {
		// The recreated operation may lack these fields, and a restored older manager would record it by that spec.
		m.Completed = guard.WithCompleted(m.Completed, guard.Fingerprints(op.Name, op.Spec)...)
	}
	if m.Snapshot.Target != nil {
		// The restore may bring back CRDs and a manager that know no target. They recreate the operation from this
		// spec, which therefore names the base. A recreated operation only follows the marker, and starts no restore.
		m.Operation.Spec = *op.Spec.DeepCopy()
		m.Operation.Spec.EtcdRestore.Snapshot, m.Operation.Spec.EtcdRestore.Target = m.Snapshot.Name, nil
	}
	m.Nodes, m.Own = facts.RestoreNodes(), facts.Prospect().Own
	m.Target = restoring.Target(m.Nodes, m.Own)
	m.Etcds = etcds // An Etcd that comes back with another size is held.
	return work.Begin(ctx, m)
}
