package plan

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"iter"
	"slices"
	"strconv"

	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/guard"
	"github.com/quorate/quorate/guard/restoring"
	"github.com/quorate/quorate/internal/base/parallel"
	"github.com/quorate/quorate/internal/controlplane"
	"github.com/quorate/quorate/internal/etcd"
	"github.com/quorate/quorate/internal/restore"
	"github.com/quorate/quorate/internal/restore/prepare"
	"github.com/quorate/quorate/internal/snapshot"
	"github.com/quorate/quorate/internal/snapshot/stored"
	"github.com/quorate/quorate/internal/store"
	"github.com/quorate/quorate/internal/talos"
)

// Reach is Beyond itself: the object store of the backup, and etcd and Talos by the
// cluster's secrets bundle.
type Reach struct {
	store     store.Store
	storeErr  error // why there is none
	bundle    restore.Secrets
	bundleErr error
	cluster   *v1alpha1.TalosCluster
	machines  []v1alpha1.TalosMachine
	access    *controlplane.Access
	beside    stored.Beside
	worker    snapshot.Worker
	etcd      *etcd.Client
	// plain is where the snapshot plainOf lies in plain; erase lets go of it.
	plain, plainOf string
	erase          func() error
}

// Reacher opens what lies beyond, by the Secrets that kube may read. It fails only if
// neither the store's nor the cluster's can be had.
func Reacher(kube client.Reader) Open {
	return func(ctx context.Context, cluster *v1alpha1.TalosCluster, backup *v1alpha1.TalosEtcdBackup, machines []v1alpha1.TalosMachine) (Beyond, error) {
		r := &Reach{cluster: cluster, machines: machines, access: controlplane.New(kube, talos.Timeouts{}), beside: stored.Beside{Known: stored.KnownOf(backup)}}
		r.store, r.storeErr = store.Personal.FromBackup(ctx, kube, backup)
		r.bundle, r.bundleErr = controlplane.ReadBundle(ctx, kube, cluster, restore.ParseSecrets)
		if r.storeErr != nil && r.bundleErr != nil {
			return nil, fmt.Errorf("%w; %w", r.storeErr, r.bundleErr)
		}
		return r, nil
	}
}

// Secrets implements Beyond.
func (r *Reach) Secrets(context.Context) (Secrets, error) {
	if r.bundleErr != nil {
		return Secrets{}, r.bundleErr
	}
	return Secrets{prepare.AuthoritiesOf(r.bundle.Authorities), r.bundle.Key.Fingerprint(), r.bundle.Key.Earliest().Fingerprint()}, nil
}

// Now implements Beyond.
func (r *Reach) Now(ctx context.Context) (Now, error) {
	if r.bundleErr != nil {
		return Now{}, r.bundleErr
	}
	view, err := r.access.View(ctx, r.bundle.Bundle, r.machines, "")
	if err != nil {
		return Now{}, err
	}
	var now Now
	for _, m := range view.Members {
		for _, alarm := range view.Alarms[m.ID] {
			now.Alarms = append(now.Alarms, alarm+" on "+m.Name)
		}
	}
	slices.Sort(now.Alarms)
	var errs []error
	for _, url := range r.etcdURLs() {
		found, err := etcd.Probe(ctx, etcd.Options{Endpoints: []string{url}, TLS: r.bundle.Bundle.EtcdTLS()})
		if err == nil {
			now.Revision = found.Revision
			return now, nil
		}
		errs = append(errs, err)
	}
	return now, errors.Join(errs...)
}

func (r *Reach) etcdURLs() (urls []string) {
	for _, m := range controlplane.Among(r.machines) {
		urls = append(urls, controlplane.EtcdURL(m))
	}
	return urls
}

// Reported implements Beyond. A machine that does not answer as one of this cluster says
// nothing.
func (r *Reach) Reported(ctx context.Context, m *v1alpha1.TalosMachine) (name string) {
	if r.bundleErr != nil {
		return ""
	}
	_ = r.withNode(ctx, m, func(node *talos.Node) (err error) { name, err = node.NodeName(ctx); return err })
	return name
}

// Survey implements Beyond.
func (r *Reach) Survey(ctx context.Context) (found Survey, _ error) {
	if r.bundleErr != nil {
		return found, r.bundleErr
	}
	machines := controlplane.Among(r.machines)
	nodes, errs := make([]restore.Node, len(machines)), make([]error, len(machines))
	parallel.For(len(machines), func(i int) { nodes[i], errs[i] = r.describe(ctx, machines[i]) })
	for i, n := range nodes {
		found.JoinsAt = append(found.JoinsAt, n.JoinsAt...)
		if talos.CannotBeWiped(errs[i]) {
			found.Unfit, errs[i] = append(found.Unfit, restoring.Silent{Machine: n.Machine, Why: errs[i].Error()}), nil
		}
	}
	if err := cmp.Or(errs...); err != nil || len(found.Unfit) > 0 {
		return found, err // As in the controller, the endpoint is checked only if every node was described.
	}
	found.DeadEndpoint = restore.DeadEndpoint(ctx, nodes)
	return found, nil
}

func (r *Reach) describe(ctx context.Context, m *v1alpha1.TalosMachine) (restore.Node, error) {
	n := restore.Node{Machine: m.Name, Address: controlplane.Address(m), Role: m.Spec.Role, PeerURLs: controlplane.Describe(m).PeerURLs}
	api, err := r.access.Restorer(r.bundle.Bundle, m)
	if err != nil {
		return n, err
	}
	defer func() { _ = api.Close() }()
	if err = api.VerifyCluster(ctx); err == nil {
		err = restore.Describe(ctx, api, &n)
	}
	return n, err
}

// withNode asks a machine that proves to be one of this cluster.
func (r *Reach) withNode(ctx context.Context, m *v1alpha1.TalosMachine, question func(*talos.Node) error) error {
	node, err := r.access.Dial(r.bundle.Bundle, m, talos.Reader)
	if err != nil {
		return err
	}
	defer func() { _ = node.Close() }() // nothing is written through it
	if err := node.VerifyCluster(ctx); err != nil {
		return err
	}
	return question(node)
}

// Close implements Beyond.
func (r *Reach) Close() error {
	var errs []error
	if r.erase != nil {
		errs = append(errs, r.erase())
	}
	if r.etcd != nil {
		errs = append(errs, r.etcd.Close())
	}
	return errors.Join(errs...)
}

// Then implements Beyond. Without the secrets bundle nobody can tell who wrote it.
func (r *Reach) Then(ctx context.Context, name string) (Then, error) {
	if r.storeErr != nil {
		return Then{}, r.storeErr
	}
	if _, err := r.store.Stat(ctx, name); err != nil {
		return Then{}, whole(name, err)
	}
	if r.bundleErr != nil {
		return Then{}, r.bundleErr
	}
	r.beside.Store, r.beside.Key = r.store, r.bundle.Key
	meta, err := r.beside.Meta(ctx, name)
	if err != nil && !errors.Is(err, snapshot.ErrUnproved) {
		return Then{}, whole(name, err)
	}
	then, broken := thenOf(meta)
	if err != nil {
		then.Unproved = err.Error()
	}
	return then, broken
}

func whole(name string, err error) error {
	if errors.Is(err, store.ErrNotFound) {
		return fmt.Errorf("%w: %s", ErrNotWhole, name)
	}
	return fmt.Errorf("snapshot %s: %w", name, err)
}

func thenOf(m snapshot.Meta) (Then, error) {
	t := Then{Time: m.Time, Revision: m.Revision, Quorate: m.Quorate, Authorities: prepare.AuthoritiesOf(m.Authorities), KeyFingerprint: m.KeyFingerprint, Signed: m.Signature != ""}
	for _, member := range m.Members {
		id, err := strconv.ParseUint(member.ID, 16, 64)
		if err != nil {
			return Then{}, fmt.Errorf("snapshot %s: read the ID of member %s: %w", m.Name, member.Name, err)
		}
		t.Members = append(t.Members, guard.Member{ID: id, Name: member.Name, PeerURLs: member.PeerURLs, Learner: member.Learner})
	}
	return t, nil
}

// Marker implements Beyond. One that cannot be read, as that of a newer Quorate, stands in
// the way all the same.
func (r *Reach) Marker(ctx context.Context) (*restoring.OtherMarker, error) {
	if r.storeErr != nil {
		return nil, r.storeErr
	}
	markers := restore.Markers{Store: r.store, Cluster: r.cluster}
	if r.bundleErr == nil {
		markers.Key = r.bundle.Key
	}
	m, _, err := markers.Load(ctx)
	switch {
	case errors.Is(err, restore.ErrNoMarker), errors.Is(err, restore.ErrEnded):
		return nil, nil
	case errors.Is(err, restore.ErrNoKey):
		return &restoring.OtherMarker{Operation: "unknown", Step: "unknown because the secrets bundle is unavailable"}, nil
	case errors.As(err, new(*restore.UnprovedError)):
		return &restoring.OtherMarker{Unproved: err.Error()}, nil
	case restore.Unusable(err):
		return &restoring.OtherMarker{Operation: "unknown", Step: "unknown because this version cannot read the marker"}, nil
	case err != nil:
		return nil, err
	}
	return &restoring.OtherMarker{Operation: cmp.Or(m.Operation.Name, "started from the command line"), Snapshot: m.Snapshot.Name, Step: m.Step}, nil
}

// KeysNow implements Beyond.
func (r *Reach) KeysNow(ctx context.Context, prefix string) iter.Seq2[etcd.Key, error] {
	if r.bundleErr != nil {
		return failed(r.bundleErr)
	}
	if r.etcd == nil {
		client, err := etcd.New(ctx, etcd.Options{Endpoints: r.etcdURLs(), TLS: r.bundle.Bundle.EtcdTLS()})
		if err != nil {
			return failed(err)
		}
		r.etcd = client
	}
	return r.etcd.Keys(ctx, prefix)
}

// Found implements Beyond.
func (r *Reach) Found(ctx context.Context, name string) (snapshot.Inspection, error) {
	path, err := r.inPlain(ctx, name)
	if err != nil {
		return snapshot.Inspection{}, err
	}
	return r.worker.Inspect(ctx, path)
}

// KeysThen implements Beyond.
func (r *Reach) KeysThen(ctx context.Context, name, prefix string) iter.Seq2[string, error] {
	return func(yield func(string, error) bool) {
		path, err := r.inPlain(ctx, name)
		if err != nil {
			yield("", err)
			return
		}
		r.worker.Keys(ctx, path, prefix)(yield)
	}
}

// inPlain decrypts a snapshot once, into a file that Close removes.
func (r *Reach) inPlain(ctx context.Context, name string) (path string, err error) {
	switch {
	case r.storeErr != nil:
		return "", r.storeErr
	case r.bundleErr != nil:
		return "", r.bundleErr
	case r.plainOf == name:
		return r.plain, nil
	}
	path, erase, err := stored.Plain(ctx, r.store, r.bundle.Key, "", name)
	if err != nil {
		return "", whole(name, err)
	}
	if r.erase != nil {
		_ = r.erase() // of another snapshot; nothing is to be kept
	}
	r.plain, r.plainOf, r.erase = path, name, erase
	return path, nil
}

func failed(err error) iter.Seq2[etcd.Key, error] {
	return func(yield func(etcd.Key, error) bool) { yield(etcd.Key{}, err) }
}
