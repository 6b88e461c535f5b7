package restore

import (
	"context"
	"fmt"
	"path/filepath"
	"strings"
	"time"

	"github.com/go-logr/logr"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/tools/events"
	"k8s.io/utils/clock"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/guard/restoring"
	"github.com/quorate/quorate/internal/base/conditions"
	"github.com/quorate/quorate/internal/base/progress"
	"github.com/quorate/quorate/internal/restore"
	"github.com/quorate/quorate/internal/restore/gate"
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
	Address() string
	VerifyCluster(context.Context) error
	NodeName(context.Context) (string, error)
	BootID(context.Context) (string, error)
	HasEtcdData(context.Context) (bool, error)
	Volumes(context.Context) ([]string, error)
	Close() error
}

// Worker opens snapshots in plain in another process.
type Worker interface {
	Inspect(ctx context.Context, path string) (snapshot.Inspection, error)
	Reseal(ctx context.Context, in, out string, bump int64) (snapshot.Resealed, error)
}

// Secrets are what the secrets bundle gives for snapshots.
type Secrets struct {
	Key         *snapshot.Key
	Authorities snapshot.Fingerprints
}

// Preparer is Preparing for real.
type Preparer struct {
	// Live reads from the API server itself.
	Live  client.Reader
	Plane Plane
	// Dial makes a client of a machine and asks nothing yet; Probe asks its etcd.
	Dial  func(*talos.Bundle, *v1alpha1.TalosMachine) (Node, error)
	Probe func(ctx context.Context, b *talos.Bundle, address string) (restore.Probe, error)
	// Secrets derives them from the cluster's bundle.
	Secrets func(context.Context, *v1alpha1.TalosCluster) (Secrets, error)
	Worker  Worker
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
	w := &preparation{Preparer: p, Order: o, check: check, say: say}
	if err := w.checkCluster(ctx); err != nil {
		return nil, err
	}
	if err := snapshot.CheckSize(w.meta.PlainSize); err != nil {
		return nil, err
	}
	ctx = progress.WithReports(ctx, progress.Interval, func(r progress.Report) { say(r.String()) })
	// The snapshot, its resealed copy and that copy's scratch files exist at the same time.
	defer snapshot.MakeRoom(ctx, filepath.Dir(folder.SnapshotPath()), 3*w.meta.PlainSize)()
	all := prepare.Preparation{
		Orderer: w, Store: o.Store, Key: w.secrets.Key, Folder: folder, Worker: p.Worker, Log: p.Log, Now: p.Clock.Now,
		Meta: w.meta, Version: p.Version, Hold: p.Hold,
	}
	if err := all.Look(ctx); err != nil {
		return nil, err
	}
	return all.Begin(ctx)
}

// preparation is one restore being prepared.
type preparation struct {
	*Preparer
	Order
	check func(context.Context) error
	say   func(string)

	hosting  gate.Hosting
	bundle   *talos.Bundle
	machines []v1alpha1.TalosMachine
	secrets  Secrets
	meta     snapshot.Meta
	// unproved is why nobody can vouch for what is beside the snapshot; empty if somebody does.
	unproved string
	seen     sight
	etcds    []restore.EtcdSize
	// live is the revision of etcd as it is.
	live int64
}

// checkCluster refuses what cannot work, by what the cluster and its machines say.
func (w *preparation) checkCluster(ctx context.Context) error {
	for _, s := range []struct {
		says string
		do   func(context.Context) error
	}{
		{"validating the request against the cluster", w.read},
		{"checking the control plane nodes", w.describeMachines},
	} {
		if err := w.check(ctx); err != nil {
			return err
		}
		w.say(s.says)
		if err := s.do(ctx); err != nil {
			return err
		}
	}
	p := w.Prospect()
	if err := w.readUnfinished(ctx, &p); err != nil {
		return err
	}
	at, err := w.storeAt(ctx)
	if err != nil {
		return err
	}
	p.StoreAt = at
	return prepare.BlockedBy(restoring.Blocked(p))
}

// A TalosOperation orders what package prepare does.
var _ prepare.Orderer = (*preparation)(nil)

// Check implements prepare.Orderer.
func (w *preparation) Check(ctx context.Context) error { return w.check(ctx) }

// Say implements prepare.Orderer.
func (w *preparation) Say(what string) { w.say(what) }

// Doubt implements prepare.Orderer. It is one event: to the recorder a second one of the
// same reason is the first one again, so it counts it and drops its text.
func (w *preparation) Doubt(doubts []string) {
	text := strings.Join(doubts, " ")
	w.Log.Info(text, "operation", w.Operation.Namespace+"/"+w.Operation.Name)
	w.Events.Eventf(w.Operation, nil, corev1.EventTypeWarning, v1alpha1.ReasonRestoreDoubtful, "Restore", "%s", conditions.Cut(text, conditions.MaxNote))
}

// Prospect implements prepare.Orderer.
func (w *preparation) Prospect() restoring.Prospect {
	ask := w.Operation.Spec.EtcdRestore
	p := prepare.ProspectOf(w.Cluster, w.Backup, ask.Snapshot, w.machines)
	p.Confirm, p.AllowUnconditional, p.Quorate = &ask.Confirm, ask.AllowUnconditionalStore, w.Version
	p.Now, p.Then, p.KeyThen = prepare.AuthoritiesOf(w.secrets.Authorities), prepare.AuthoritiesOf(w.meta.Authorities), w.meta.KeyFingerprint
	p.Listed, p.TakenBy = w.meta.Name != "", w.meta.Quorate
	p.Unproved, p.AllowUnproved = w.unproved, ask.AllowUnsignedSnapshot
	p.Own, p.Unfound, p.Silent = w.seen.own, restoring.Unfound(w.seen.nodes, w.seen.own), w.seen.silent
	p.Twins, p.DeadEndpoint = restoring.Twins(w.seen.nodes), w.seen.deadEndpoint
	if w.secrets.Key != nil {
		p.KeyNow = w.secrets.Key.FingerprintFor(p.KeyThen)
	}
	if w.Marker != nil {
		p.Marker = &restoring.OtherMarker{Operation: OperationName(w.Marker), Snapshot: w.Marker.Snapshot.Name, Step: w.Marker.Step}
	}
	return p
}

// Other implements prepare.Orderer.
func (w *preparation) Other(m *restore.Marker) error {
	w.Marker = m
	return prepare.BlockedBy(restoring.Blocked(w.Prospect()))
}

// Undo implements prepare.Orderer.
func (w *preparation) Undo(ctx context.Context) (string, error) {
	if w.Operation.Spec.EtcdRestore.WithoutUndo {
		return "", nil
	}
	name, err := w.Preparer.Undo(ctx, w.Order)
	if err != nil {
		return "", fmt.Errorf("take a safety snapshot (set withoutUndo to skip it): %w", err)
	}
	return name, nil
}

// Furthest implements prepare.Orderer: all control planes have answered.
func (w *preparation) Furthest(context.Context) (int64, error) { return w.live, nil }

// Complete implements prepare.Orderer.
func (w *preparation) Complete(_ context.Context, m *restore.Marker) error {
	o := w.Operation
	m.Operation = restore.Operation{
		Namespace: o.Namespace, Name: o.Name, UID: string(o.UID), Requester: o.Annotations[v1alpha1.AnnotationRequestedBy], Spec: o.Spec,
	}
	m.Cluster, m.Namespace, m.Backup = w.Cluster.Name, w.Cluster.Namespace, w.Backup.Name
	m.RequestedAt, m.Etcds, m.Completed = o.CreationTimestamp.Time, w.etcds, w.Cluster.Status.CompletedOperations
	m.Nodes, m.Own, m.Target = w.seen.nodes, w.seen.own, restoring.Target(w.seen.nodes, w.seen.own)
	return nil
}
