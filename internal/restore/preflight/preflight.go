// Package preflight gathers the facts that decide whether a restore of Talos' etcd can start. The plan, the
// controller and the offline command all call [Gather], so they find the same blockers. Package restoring
// decides which facts are blockers. Nothing here changes a node.
package preflight

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/guard/restoring"
	"github.com/quorate/quorate/internal/backup"
	"github.com/quorate/quorate/internal/base/conditions"
	"github.com/quorate/quorate/internal/controlplane"
	"github.com/quorate/quorate/internal/restore"
	"github.com/quorate/quorate/internal/restore/gate"
	"github.com/quorate/quorate/internal/restore/listed"
	"github.com/quorate/quorate/internal/snapshot"
	"github.com/quorate/quorate/internal/snapshot/changes"
	"github.com/quorate/quorate/internal/store"
)

// Request is the restore to check.
type Request struct {
	// Cluster and Backup are nil in an offline restore, whose Machines have only an endpoint.
	Cluster  *v1alpha1.TalosCluster
	Backup   *v1alpha1.TalosEtcdBackup
	Machines []v1alpha1.TalosMachine
	// Operation is set only by the controller.
	Operation *v1alpha1.TalosOperation
	// Snapshot is empty if there is a Target. In Facts, it is then the base that the target has resolved to.
	Snapshot string
	Target   *v1alpha1.RestoreTarget
	// IsLocal is set instead of both if an offline restore has the data itself. The caller then fills in Facts.Meta.
	IsLocal bool

	AllowUnsigned, AllowUnconditional, AllowApplicationDataLoss bool
	// Version is the version of this program.
	Version string
	// ControllerNode is the Node that the controller runs on, if any.
	ControllerNode string
}

// Sources are where the facts come from.
type Sources struct {
	// Kube, Hosting and StoreAt are not used in an offline restore.
	Kube    client.Reader
	Hosting gate.Hosting
	StoreAt func(ctx context.Context, endpoint string) (string, error)

	Store       store.Store
	Key         *snapshot.Key
	Authorities snapshot.Fingerprints
	// ClusterID is that of the secrets bundle.
	ClusterID string
	// Dial returns a client that has not connected yet, and its address. The caller of Gather closes it.
	Dial  func(*v1alpha1.TalosMachine) (api restore.Describer, address string, err error)
	Probe func(ctx context.Context, address string) (restore.Probe, error)
	// EachValue is that of restore.Etcd. It is nil for a plan without access to the nodes.
	EachValue func(ctx context.Context, address, prefix string, visit func(key string, value []byte)) error
	// StoreErr says why Store is missing, and BundleErr why Key, Authorities, Dial and Probe are.
	StoreErr, BundleErr error

	// NodeTimeout bounds the survey of the nodes, and ReadTimeout each other check but the search for a target.
	NodeTimeout, ReadTimeout time.Duration
}

// defaultReadTimeout leaves time to list the Services of a large cluster, or the most segments that a store may have.
const defaultReadTimeout = 20 * time.Minute

// Facts are what is known about a restore before it changes anything.
type Facts struct {
	Request
	// Meta is the snapshot's metadata. Its name is empty if it is missing or could not be read.
	Meta snapshot.Meta
	// Point is the state that the target selects, or that of a snapshot in parts, and else nil. Archive can build it.
	Point   *changes.Point
	Archive changes.Archive
	// Nodes are the approved machines. Only the controller's facts include workers.
	Nodes []Node
	// Own is the machine that the controller runs on, or nil.
	Own *v1alpha1.TalosMachine
	// Found is the content of the snapshot, once AddInspection has been called.
	Found *snapshot.Inspection
	// Incomplete are checks that could not be made. A plan lists them with Unchecked, and a restore must not start.
	Incomplete []Failure

	prospect restoring.Prospect
	volumes  localVolumes
}

// Failure is a check that could not be made.
type Failure struct {
	// Check completes the sentence "Could not ...".
	Check string
	Err   error
}

// Gather makes every check that does not need the content of the snapshot.
func Gather(ctx context.Context, s Sources, r Request) *Facts {
	f := newFacts(r)
	checkWithin := func(timeout time.Duration, what string, do func(context.Context, Sources) error) {
		ctx, cancel := context.WithTimeout(ctx, timeout)
		defer cancel()
		if err := do(ctx, s); err != nil {
			f.Incomplete = append(f.Incomplete, Failure{what, err})
		}
	}
	check := func(what string, do func(context.Context, Sources) error) {
		checkWithin(cmp.Or(s.ReadTimeout, defaultReadTimeout), what, do)
	}
	if r.Target != nil {
		// The time grows with the number of segments. Each request to the store has a short deadline of its own.
		checkWithin(defaultReadTimeout, "find the target in the object store", f.resolveTarget)
	}
	if r.Target == nil && !r.IsLocal || f.Point != nil {
		check("read the snapshot's metadata", f.readMeta)
	}
	check("compare the CAs and the backup encryption key", f.readSecrets)
	check("check that the object store supports conditional writes", f.probeStore)
	check("check that the control plane nodes can be wiped and can rejoin etcd", f.surveyNodes)
	f.readVolumes(ctx, s)
	f.readDisks(ctx, false)
	f.refuseUndo()
	if !f.isOffline() {
		check("check whether another restore has started", f.readMarker)
		check("check for unfinished operations", f.readOperations)
		check("check that the object store is outside the cluster", f.locateStore)
		check("determine where the controller runs", f.findOwn)
	}
	return f
}

// newFacts returns the facts that follow from the request alone.
func newFacts(r Request) *Facts {
	f := &Facts{Request: r, Nodes: nodesOf(r), volumes: localVolumes{isListed: map[string]bool{}}}
	p := &f.prospect
	p.Snapshot, p.Quorate, p.AllowUnproved, p.AllowUnconditional = r.Snapshot, r.Version, r.AllowUnsigned, r.AllowUnconditional
	p.AllowApplicationDataLoss = r.AllowApplicationDataLoss
	p.Listed = true // Until the store has been read, only a plan goes by the backup's status.
	p.WithoutKubernetes = f.isOffline()
	if p.WithoutKubernetes {
		return f
	}
	b, at := r.Backup, r.Backup.Spec.ObjectStore
	p.Cluster, p.Namespace, p.Backup, p.BackupOf = r.Cluster.Name, b.Namespace, b.Name, b.Spec.ClusterRef.Name
	p.Store = restoring.StoreSettings{Provider: at.Provider, Endpoint: at.Endpoint, Region: at.Region, Bucket: at.Bucket, Prefix: at.Prefix}
	p.Recovery = WithTarget(RecoveryOf(b, r.Snapshot, r.Machines), r.Target)
	if r.Operation != nil {
		p.Confirm = &r.Operation.Spec.EtcdRestore.Confirm
	} else if r.Target == nil {
		_, p.Listed = listed.Of(b).Snapshot(r.Snapshot)
	}
	return f
}

func (r Request) isOffline() bool { return r.Backup == nil }

// Prospect returns the facts in the form that package restoring judges.
func (f *Facts) Prospect() restoring.Prospect {
	p, nodes := f.withDisks(f.prospect), f.RestoreNodes()
	if f.Own != nil && controlplane.Approved(f.Own) {
		p.Own = f.Own.Name
	}
	p.Unfound, p.Twins = restoring.Unfound(nodes, p.Own), restoring.Twins(nodes)
	for _, n := range f.Nodes {
		if n.ControlPlane() {
			p.ControlPlanes = append(p.ControlPlanes, n.Machine)
		}
		if err := f.blockingError(n); err != nil {
			p.Silent = append(p.Silent, restoring.Silent{Machine: n.Machine, Why: conditions.OneLine(err)})
		}
	}
	if f.Found != nil {
		return withInspection(p, *f.Found)
	}
	return p
}

// Err returns nil if the restore can start. Otherwise it has the first check that could not be made, and all blockers.
func (f *Facts) Err() error {
	blocked, unchecked := BlockedError(restoring.Blocked(f.Prospect())), f.Unchecked()
	switch {
	case len(blocked) > 0 && len(unchecked) > 0:
		return fmt.Errorf("Could not %s: %w. %w", unchecked[0].Check, unchecked[0].Err, blocked)
	case len(blocked) > 0:
		return blocked
	case len(f.Incomplete) > 0:
		return f.Incomplete[0].Err
	case len(unchecked) > 0:
		return fmt.Errorf("%s: %w", unchecked[0].Check, unchecked[0].Err)
	}
	return nil
}

// BlockedError lists what a user has to fix. Its text is whole sentences, and may end with a command.
type BlockedError []restoring.Block

func (e BlockedError) Error() string {
	var messages []string
	for _, b := range e {
		messages = append(messages, b.Message)
	}
	return strings.Join(messages, " ")
}

// ReadMeta reads the metadata of a snapshot of a backup, which may be nil. It returns store.ErrNotFound unless the
// snapshot is complete. With snapshot.ErrUnproved it also returns those fields that need no trust.
func (s Sources) ReadMeta(ctx context.Context, b *v1alpha1.TalosEtcdBackup, name string) (snapshot.Meta, error) {
	if s.StoreErr != nil {
		return snapshot.Meta{}, s.StoreErr
	}
	_, err := s.Store.Stat(ctx, name)
	if errors.Is(err, store.ErrNotFound) {
		_, err = s.Store.Stat(ctx, snapshot.PartsName(name))
	}
	if errors.Is(err, store.ErrNotFound) { // The parts may have just been merged.
		_, err = s.Store.Stat(ctx, name)
	}
	if err != nil || s.BundleErr != nil {
		return snapshot.Meta{}, cmp.Or(err, s.BundleErr)
	}
	found, err := s.repositoryOf(b).Named(ctx, name)
	return found.Meta(), err
}

// repositoryOf returns the snapshots and changes of a backup, which may be nil.
func (s Sources) repositoryOf(b *v1alpha1.TalosEtcdBackup) backup.Repository {
	if b != nil {
		return backup.OpenFor(b, s.Store, backup.Keys{Key: s.Key, ClusterID: s.ClusterID})
	}
	r := backup.Open(s.Store, s.Key, changes.Owner{TalosClusterID: s.ClusterID})
	r.Known.Signed = false // This is a Talos cluster, even if its bundle has no cluster ID.
	return r
}

func (f *Facts) readMeta(ctx context.Context, s Sources) error {
	p := &f.prospect
	meta, err := s.ReadMeta(ctx, f.Backup, f.Snapshot)
	switch {
	case errors.Is(err, store.ErrNotFound):
		p.Listed = false
		return nil
	case errors.Is(err, snapshot.ErrUnproved):
		p.Unproved = conditions.OneLine(err)
	case err != nil:
		return err
	}
	f.Meta = meta
	if meta.InParts && f.Point == nil {
		f.Point, f.Archive = new(changes.PointOf(meta)), changes.Archive(s.repositoryOf(f.Backup))
	}
	p.Listed, p.Then, p.KeyThen, p.TakenBy = true, authoritiesOf(meta.Authorities), meta.KeyFingerprint, meta.Quorate
	p.SnapshotEtcd = meta.ClusterVersion
	if f.isOffline() {
		p.Cluster, p.BackupOf = meta.Cluster, meta.Cluster
	}
	return nil
}

func (f *Facts) readSecrets(_ context.Context, s Sources) error {
	if s.BundleErr == nil {
		f.prospect.Now, f.prospect.KeyNow = authoritiesOf(s.Authorities), s.Key.FingerprintFor(f.Meta.KeyFingerprint)
	}
	return s.BundleErr
}

// authoritiesOf converts between two exported types whose fields have different names.
func authoritiesOf(f snapshot.Fingerprints) restoring.Authorities {
	return restoring.Authorities{Etcd: f.Etcd, Kubernetes: f.K8s, OS: f.OS}
}

// probeStore writes and deletes one small object. The marker must be created through the same Store, which remembers the result.
func (f *Facts) probeStore(ctx context.Context, s Sources) error {
	if s.StoreErr != nil {
		return s.StoreErr
	}
	err := s.Store.Probe(ctx)
	f.prospect.Unconditional, f.prospect.Immutable = errors.Is(err, store.ErrUnconditional), errors.Is(err, store.ErrImmutable)
	if f.prospect.Unconditional || f.prospect.Immutable {
		return nil
	}
	return err
}

// readMarker also counts a marker that cannot be read, such as that of a newer Quorate.
func (f *Facts) readMarker(ctx context.Context, s Sources) error {
	if s.StoreErr != nil {
		return s.StoreErr
	}
	m, _, err := restore.Markers{Store: s.Store, Key: s.Key, Cluster: f.Cluster}.Load(ctx)
	switch {
	case err == nil:
		f.AddMarker(m)
	case errors.Is(err, restore.ErrNoMarker), errors.Is(err, restore.ErrEnded):
	case errors.Is(err, restore.ErrNoKey):
		f.prospect.Marker = &restoring.OtherMarker{Operation: "unknown", Step: "unknown because the secrets bundle is unavailable"}
	case errors.As(err, new(*restore.UnprovedError)):
		f.prospect.Marker = &restoring.OtherMarker{Unproved: err.Error()}
	case restore.Unusable(err):
		f.prospect.Marker = &restoring.OtherMarker{Operation: "unknown", Step: "unknown because this version cannot read the marker"}
	default:
		return err
	}
	return nil
}

// AddMarker records the marker of another restore.
func (f *Facts) AddMarker(m *restore.Marker) {
	f.prospect.Marker = &restoring.OtherMarker{Operation: m.OperationName(), Snapshot: m.Snapshot.Name, Step: m.Step}
}

// readOperations records the unfinished operations that were created before this one. The name breaks a tie.
func (f *Facts) readOperations(ctx context.Context, s Sources) error {
	operations, err := controlplane.UnfinishedOf(ctx, s.Kube, f.Cluster.Namespace, f.Cluster.Name)
	for _, o := range operations {
		if own := f.Operation; own == nil || o.Name != own.Name && cmp.Or(o.CreationTimestamp.Compare(own.CreationTimestamp.Time), strings.Compare(o.Name, own.Name)) < 0 {
			f.prospect.Unfinished = append(f.prospect.Unfinished, restoring.Unfinished{Name: o.Name, Phase: o.Status.Phase})
		}
	}
	return err
}

// locateStore records where the store runs, if the restore would stop it.
func (f *Facts) locateStore(ctx context.Context, s Sources) error {
	if s.Hosting == gate.Elsewhere || s.StoreAt == nil {
		return nil
	}
	at, err := s.StoreAt(ctx, f.Backup.Spec.ObjectStore.Endpoint)
	switch {
	case at == "" || s.Hosting == gate.Here:
		f.prospect.StoreAt = at
	case f.Operation == nil:
		// The controller may know that this API server belongs to another cluster.
		return fmt.Errorf("the store appears to run in the cluster of this Kubernetes API (%s), which blocks the restore if that is cluster %s", at, f.Cluster.Name)
	default:
		// Only the administrators of this cluster may learn the names of its Services and Nodes.
		f.prospect.StoreAt = "judging by its address"
	}
	return err
}

// RecoveryOf returns the command that finishes a restore without Kubernetes.
func RecoveryOf(b *v1alpha1.TalosEtcdBackup, snapshot string, machines []v1alpha1.TalosMachine) restoring.Recovery {
	s := b.Spec.ObjectStore
	r := restoring.Recovery{Store: store.Location(s), Endpoint: s.Endpoint, HostStyle: s.HostStyle, Region: s.Region, Snapshot: snapshot}
	r.ServerSideEncryption, r.KMSKeyID = s.ServerSideEncryption, s.KMSKeyID
	for _, m := range controlplane.Among(machines) {
		r.Nodes = append(r.Nodes, controlplane.Address(m))
	}
	return r
}
