package offline

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/go-logr/logr"

	"github.com/quorate/quorate/guard/restoring"
	"github.com/quorate/quorate/internal/base/parallel"
	"github.com/quorate/quorate/internal/restore"
	"github.com/quorate/quorate/internal/restore/prepare"
	"github.com/quorate/quorate/internal/snapshot"
)

// order is a person's at the command line, of what package prepare does.
type order struct {
	*Recovery
	plan *Plan
}

var _ prepare.Orderer = order{}

// preparation is that of a plan's snapshot.
func (r *Recovery) preparation(p *Plan) *prepare.Preparation {
	return &prepare.Preparation{
		Orderer: order{r, p}, Store: r.Store, Key: r.Key, Folder: r.Folder, Worker: &r.Worker, Log: logr.Discard(), Now: r.Now,
		Meta: p.meta, Version: r.Quorate, Hold: r.Limits.Hold,
	}
}

// begin prepares the rest of the restore and writes its marker. If it fails, there is no
// restore, and no copy of it either.
func (r *Recovery) begin(ctx context.Context, p *Plan, identity string) error {
	p.prepared.Orderer, p.prepared.Store, p.prepared.Identity, p.prepared.Epoch = order{r, p}, r.Store, identity, r.Now().UnixMilli()
	_, err := p.prepared.Begin(ctx)
	if errors.Is(err, restore.ErrUnsure) {
		return fmt.Errorf("%w. Run the command again: if the restore has started, it resumes", err)
	}
	return err
}

// Check implements prepare.Orderer: nobody else holds a lock.
func (order) Check(ctx context.Context) error { return ctx.Err() }

// Say implements prepare.Orderer.
func (o order) Say(what string) {
	if o.Preparing != nil {
		o.Preparing(what)
	}
}

// Doubt implements prepare.Orderer.
func (o order) Doubt(doubts []string) { o.plan.Warnings = append(o.plan.Warnings, doubts...) }

// Prospect implements prepare.Orderer.
func (o order) Prospect() restoring.Prospect {
	m := o.plan.meta
	return restoring.Prospect{
		Cluster: m.Cluster, BackupOf: m.Cluster, Snapshot: m.Name, Listed: true, ControlPlanes: o.Endpoints, Twins: restoring.Twins(o.plan.nodes), WithoutKubernetes: true,
		Now: prepare.AuthoritiesOf(o.Authorities), Then: prepare.AuthoritiesOf(m.Authorities),
		KeyNow: o.Key.FingerprintFor(m.KeyFingerprint), KeyThen: m.KeyFingerprint, Quorate: o.Quorate, TakenBy: m.Quorate,
		Unproved: o.plan.unproved, AllowUnproved: o.AllowUnsigned,
	}
}

// Other implements prepare.Orderer.
func (order) Other(m *restore.Marker) error { return other(m) }

// Undo implements prepare.Orderer.
func (o order) Undo(ctx context.Context) (string, error) {
	return o.undo(ctx, o.plan, restore.CommandName(o.plan.prepared.Epoch))
}

// Complete implements prepare.Orderer. All nodes have to answer.
func (o order) Complete(ctx context.Context, m *restore.Marker) error {
	m.Operation.Requester, m.Cluster, m.Namespace, m.LeftOut = o.Requester, o.plan.meta.Cluster, o.plan.meta.Namespace, o.plan.left
	return m.AddControlPlanes(ctx, o.Nodes, restore.Addresses(o.plan.nodes))
}

// afterwards is what a person has to do once the API answers: about the CRDs that the
// snapshot lacks, and about the backups that it brings back, compared with the store.
func (r *Recovery) afterwards(meta snapshot.Meta, found snapshot.Inspection) string {
	missing := prepare.Inspected(restoring.Prospect{}, found).MissingCRDs
	return strings.TrimSpace(restoring.InstallText(missing) + " " + r.leadsHere(meta, found))
}

func (r *Recovery) leadsHere(meta snapshot.Meta, found snapshot.Inspection) string {
	if r.At == nil {
		return ""
	}
	var backups []restoring.ReturnedBackup
	for _, b := range found.Backups {
		if b.Namespace == meta.Namespace {
			backups = append(backups, restoring.ReturnedBackup{Name: b.Name, Returned: prepare.ReturnedOf(b.Spec, meta.Cluster)})
		}
	}
	return restoring.Afterwards(*r.At, meta.Cluster, meta.Namespace, backups, found.MoreBackups > 0)
}

// Furthest returns the last revision that etcd is known to have had: what is recorded beside
// all snapshots, and what nodes say whose etcd still answers.
func (r *Recovery) Furthest(ctx context.Context) (revision int64, _ error) {
	for info, err := range r.Store.List(ctx, "etcd-") {
		if err != nil {
			return 0, fmt.Errorf("list the snapshots in the store to find the latest etcd revision: %w", err)
		}
		if _, ok := snapshot.ParseName(info.Name); !ok {
			continue
		}
		if meta, err := r.meta(ctx, info.Name); err == nil {
			revision = max(revision, meta.Revision)
		}
	}
	ctx, cancel := context.WithTimeout(ctx, lookTimeout)
	defer cancel()
	live := parallel.Map(r.Endpoints, func(endpoint string) int64 {
		found, err := r.Etcd.Probe(ctx, endpoint)
		if err != nil {
			return 0
		}
		return found.Revision
	})
	return slices.Max(append(live, revision)), nil
}

// undo takes a snapshot that leads back, and gives its name. If etcd has no quorum, it is of
// the member that is the furthest, and it is done without if none gives one.
func (r *Recovery) undo(ctx context.Context, p *Plan, restoration string) (string, error) {
	if r.WithoutUndo {
		return "", nil
	}
	name, err := r.safetySnapshots().Take(ctx, snapshot.Meta{
		Namespace: p.meta.Namespace, Cluster: p.meta.Cluster, TalosClusterID: r.ClusterID, Authorities: r.Authorities, Quorate: r.Quorate, UndoOf: restoration,
	}, p.nodes)
	if err != nil && p.alive == nil && ctx.Err() == nil {
		return "", nil
	}
	if err != nil {
		return "", fmt.Errorf("take a safety snapshot (use --without-undo to skip it): %w", err)
	}
	return name, nil
}

func (r *Recovery) safetySnapshots() restore.SafetySnapshots {
	return restore.SafetySnapshots{Members: r.Members, Store: r.Store, Key: r.Key, Inspector: &r.Worker, Folder: r.Folder, Now: r.Now}
}
