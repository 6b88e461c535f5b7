package recovercluster

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/go-logr/logr"

	"github.com/quorate/quorate/guard/restoring"
	"github.com/quorate/quorate/internal/restore"
	"github.com/quorate/quorate/internal/restore/prepare"
	"github.com/quorate/quorate/internal/snapshot"
)

// askTimeout bounds asking one node how far its etcd is.
const askTimeout = 10 * time.Second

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
		return fmt.Errorf("%w. Give the command again: it goes on if it has", err)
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
		Now: o.Authorities, Then: restoring.Authorities{Etcd: m.Authorities.Etcd, Kubernetes: m.Authorities.K8s, OS: m.Authorities.OS},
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

// Furthest implements prepare.Orderer.
func (o order) Furthest(ctx context.Context) (int64, error) { return o.furthest(ctx) }

// Complete implements prepare.Orderer. All nodes have to answer.
func (o order) Complete(ctx context.Context, m *restore.Marker) error {
	m.Operation.Requester, m.Cluster, m.Namespace, m.LeftOut = o.Requester, o.plan.meta.Cluster, o.plan.meta.Namespace, o.plan.left
	var endpoints []string
	for _, n := range o.plan.nodes {
		endpoints = append(endpoints, n.Address)
	}
	return m.AddControlPlanes(ctx, o.Nodes, endpoints)
}

// afterwards is what a person has to do once the API answers: about the CRDs that the
// snapshot lacks, and about the backups that it brings back, compared with the store.
func (r *Recovery) afterwards(meta snapshot.Meta, found snapshot.Inspection) string {
	missing := restore.Inspected(restoring.Prospect{}, found).MissingCRDs
	return strings.TrimSpace(restoring.InstallText(missing) + " " + r.leadsHere(meta, found))
}

func (r *Recovery) leadsHere(meta snapshot.Meta, found snapshot.Inspection) string {
	if r.At == nil {
		return ""
	}
	var backups []restoring.ReturnedBackup
	for _, b := range found.Backups {
		if b.Namespace == meta.Namespace {
			backups = append(backups, restoring.ReturnedBackup{Name: b.Name, Returned: restore.ReturnedOf(b.Spec, meta.Cluster)})
		}
	}
	return restoring.Afterwards(*r.At, meta.Cluster, meta.Namespace, backups, found.MoreBackups > 0)
}

// furthest is the last revision that etcd is known to have had: what is recorded beside
// all snapshots, and what nodes say whose etcd still answers.
func (r *Recovery) furthest(ctx context.Context) (revision int64, _ error) {
	for info, err := range r.Store.List(ctx, "etcd-") {
		if err != nil {
			return 0, fmt.Errorf("look how far etcd has come, by the snapshots in the store: %w", err)
		}
		if _, ok := snapshot.ParseName(info.Name); !ok {
			continue
		}
		if meta, err := r.meta(ctx, info.Name); err == nil {
			revision = max(revision, meta.Revision)
		}
	}
	for _, endpoint := range r.Endpoints {
		bounded, cancel := context.WithTimeout(ctx, askTimeout)
		if found, err := r.Etcd.Probe(bounded, endpoint); err == nil {
			revision = max(revision, found.Revision)
		}
		cancel()
	}
	return revision, nil
}
