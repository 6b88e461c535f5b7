package manager

import (
	"context"
	"fmt"
	"net"
	"sync"

	"k8s.io/apimachinery/pkg/types"
	"k8s.io/utils/clock"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/guard/restoring"
	repository "github.com/quorate/quorate/internal/backup"
	"github.com/quorate/quorate/internal/backup/keyring"
	"github.com/quorate/quorate/internal/controlplane"
	marker "github.com/quorate/quorate/internal/restore"
	"github.com/quorate/quorate/internal/restore/gate"
	"github.com/quorate/quorate/internal/restore/preflight"
	"github.com/quorate/quorate/internal/restore/running"
	"github.com/quorate/quorate/internal/snapshot"
	"github.com/quorate/quorate/internal/talos"
	"github.com/quorate/quorate/reconcilers/backup"
	"github.com/quorate/quorate/reconcilers/restore"
)

// restores are the jobs of live restores: they begin before anything that asks the API
// server, and outlive each term of the controllers.
type restores struct {
	jobs *running.Jobs
	// lends says which backups may use the manager's cloud identity.
	lends keyring.Lender

	mu sync.Mutex
	// gate is that of the term; nil before the first.
	gate *gate.Gate
	on   map[types.NamespacedName]bool
}

func newRestores(o Options) (*restores, error) {
	lends, err := keyring.Lends(o.CloudIdentity)
	if err != nil {
		return nil, fmt.Errorf("%w: --cloud-identity: %w", ErrOptions, err)
	}
	r := &restores{lends: lends, on: map[types.NamespacedName]bool{}}
	process := "a manager outside the cluster"
	if o.NodeName != "" {
		process = fmt.Sprintf("the manager's pod %s on Node %s", o.PodName, o.NodeName)
	}
	jobs, err := running.New(running.Options{
		Dir: o.RestoreDir, KeysDir: o.RestoreKeysDir, Identity: o.Identity() + "@" + o.NodeName, NodeName: o.NodeName, Process: process,
		Clock: clock.RealClock{}, Log: o.Log.WithName("restore"), Changed: r.changed, Limits: running.Limits{Hold: o.RestoreHold},
	})
	r.jobs = jobs
	return r, err
}

// whileRestoring is what the gate says of a job of this process.
const whileRestoring = "this manager is restoring the cluster's etcd"

// whileLeft is what the gate says of a folder with a marker that no job is at work on.
func whileLeft(m *marker.Marker) string {
	return fmt.Sprintf("this manager's restore directory has the marker of an unfinished restore of TalosCluster %s from %s (%s); if that restore has ended, delete the manager's pod to clear the directory",
		m.Cluster, m.Snapshot.Name, m.Step)
}

// changed keeps the gate of the term closed while a job runs, and while its folder has a
// marker: what a rewind made of the backup's settings may hide the one in the store.
func (r *restores) changed(cluster types.NamespacedName, running bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.on[cluster] = running
	r.updateGate(cluster)
}

func (r *restores) updateGate(cluster types.NamespacedName) {
	if r.gate == nil {
		return
	}
	left := r.jobs.Left()[cluster]
	switch {
	case r.on[cluster]:
		r.gate.Close(cluster.Namespace, cluster.Name, whileRestoring)
	case left != nil:
		r.gate.Close(cluster.Namespace, cluster.Name, whileLeft(left))
	default:
		r.gate.Open(cluster.Namespace, cluster.Name)
	}
}

// term has a new gate know of the jobs that run and of the folders that are left, and
// looks with the latter whether their restores are over.
func (r *restores) term(gate *gate.Gate) {
	r.begin(gate)
	r.jobs.Resume()
}

func (r *restores) begin(gate *gate.Gate) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.gate = gate
	for cluster, on := range r.on {
		if on {
			r.updateGate(cluster)
		}
	}
	for cluster := range r.jobs.Left() {
		r.updateGate(cluster)
	}
}

// run goes on with what the folders have, and ends the jobs with the process.
func (r *restores) run(ctx context.Context) error {
	r.jobs.Resume()
	<-ctx.Done()
	r.jobs.Stop()
	return nil
}

// access starts jobs with what the API server has of secrets.
type access struct {
	*restores
	live client.Reader
}

// Start implements restore.Jobs.
func (a access) Start(ctx context.Context, cluster *v1alpha1.TalosCluster, b *v1alpha1.TalosEtcdBackup, m *marker.Marker) error {
	bundle, err := controlplane.ReadBundle(ctx, a.live, cluster, func(yaml []byte) ([]byte, error) { return yaml, nil })
	if err != nil {
		return err
	}
	if err := marker.CheckTalosCA(ctx, bundle, m); err != nil {
		return fmt.Errorf("put the current secrets bundle into Secret %s, because the restored one may be from before a rotation of "+
			"the Talos CA: %w",
			cluster.Spec.SecretsBundleRef.Name, err)
	}
	options, err := a.lends.BackupOptions(ctx, a.live, b)
	if err != nil {
		return err
	}
	return a.jobs.Start(client.ObjectKeyFromObject(cluster), running.Access{Bundle: bundle, Store: options}, m)
}

// Begun implements restore.Jobs.
func (a access) Begun(cluster types.NamespacedName) { a.changed(cluster, true) }

// State implements restore.Jobs.
func (a access) State(cluster types.NamespacedName) (restore.JobState, bool) {
	return a.jobs.State(cluster)
}

// End implements restore.Jobs.
func (a access) End(ctx context.Context, cluster types.NamespacedName) error {
	if err := a.jobs.End(ctx, cluster); err != nil {
		return err
	}
	a.changed(cluster, false)
	return nil
}

// talosOperations sets up what carries out TalosOperations.
func (c *controllers) talosOperations(m term) error {
	c.restores.term(m.gate)
	live, log := m.live, c.options.Log.WithName("talosoperation")
	stores := c.restores.lends.Stores(live)
	hosts := hosting{live, m.plane, m.elsewhere, c.restores.jobs}
	r := &restore.Reconciler{
		Client: m.GetClient(), Live: live, Events: m.GetEventRecorder("quorate"), Clock: clock.RealClock{}, Log: log,
		Lock: m.locks.Take, Stores: stores, Hosts: hosts, Jobs: access{c.restores, live},
		Preparing: &restore.Preparer{
			Live: live, Plane: m.plane, Hosts: hosts, Dial: dialNode(m.plane), Probe: probe, Secrets: secretsBy(live), Worker: &snapshot.Worker{},
			EachValue: eachValue, Undo: undoBy(c.backups), Folder: c.restores.jobs.Folder,
			StoreAt: restore.StoreAt(live, net.DefaultResolver.LookupHost), Events: m.GetEventRecorder("quorate"),
			Clock: clock.RealClock{}, Log: log, Version: c.options.Version, NodeName: c.options.NodeName, Hold: c.options.RestoreHold,
		},
		Recovered: recoveredBy(m.plane),
		Recover:   func(b *v1alpha1.TalosEtcdBackup) restoring.Recovery { return preflight.RecoveryOf(b, "", nil) },
	}
	if err := r.Setup(m.Manager); err != nil {
		return err
	}
	return m.Add(&restore.Resume{Client: m.GetClient(), Live: live, Events: m.GetEventRecorder("quorate"), Stores: stores, Recovered: r.Recovered, Log: log})
}

func dialNode(a *controlplane.Access) func(*talos.Bundle, *v1alpha1.TalosMachine) (restore.Node, error) {
	return func(b *talos.Bundle, m *v1alpha1.TalosMachine) (restore.Node, error) {
		node, err := a.Restorer(b, m)
		if err != nil {
			return nil, err
		}
		return node, nil
	}
}

func secretsBy(live client.Reader) func(context.Context, *v1alpha1.TalosCluster) (repository.Keys, error) {
	return func(ctx context.Context, cluster *v1alpha1.TalosCluster) (repository.Keys, error) {
		return keyring.OfCluster(ctx, live, cluster)
	}
}

// undoBy has the reconciler of backups take the snapshot that leads back.
func undoBy(r *backup.Reconciler) func(context.Context, restore.Order) (string, error) {
	return func(ctx context.Context, o restore.Order) (string, error) {
		return r.Undo(ctx, o.Backup, o.Operation.Name)
	}
}

// recoveredBy asks the etcd of a cluster whether it is the recovered one.
func recoveredBy(plane *controlplane.Access) func(context.Context, *v1alpha1.TalosCluster, *marker.Marker) (marker.Probe, error) {
	return func(ctx context.Context, cluster *v1alpha1.TalosCluster, is *marker.Marker) (marker.Probe, error) {
		bundle, err := plane.Bundle(ctx, cluster)
		if err != nil {
			return marker.Probe{}, err
		}
		nodes := &marker.Talos{Bundle: bundle}
		defer func() { _ = nodes.Close() }() // The connections were only used to read.
		return marker.Proven(ctx, nodes, is)
	}
}

// probe asks the etcd beside a machine API.
func probe(ctx context.Context, b *talos.Bundle, address string) (marker.Probe, error) {
	nodes := &marker.Talos{Bundle: b}
	defer func() { _ = nodes.Close() }() // The connection was only used to read.
	return nodes.Probe(ctx, address)
}

// eachValue reads keys from the etcd beside a machine API.
func eachValue(ctx context.Context, b *talos.Bundle, address, prefix string, visit func(string, []byte)) error {
	nodes := &marker.Talos{Bundle: b}
	defer func() { _ = nodes.Close() }() // The connection was only used to read.
	return nodes.EachValue(ctx, address, prefix, visit)
}
