// Package source finds the data of a restore in the object store. It builds a target into a snapshot, merges a
// snapshot's parts, and verifies the result, for an EtcdOperation and for spec.etcd.restoreFrom alike.
package source

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"time"

	"k8s.io/utils/ptr"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/guard"
	"github.com/quorate/quorate/internal/backup"
	"github.com/quorate/quorate/internal/backup/keyring"
	"github.com/quorate/quorate/internal/base/limit"
	"github.com/quorate/quorate/internal/snapshot"
	"github.com/quorate/quorate/internal/snapshot/changes"
	"github.com/quorate/quorate/internal/store"
	"github.com/quorate/quorate/reconcilers/cycle"
	"github.com/quorate/quorate/reconcilers/etcd/internal/desired"
	"github.com/quorate/quorate/reconcilers/etcd/internal/state"
)

// storeTimeout leaves the reconcile time to report that a store does not answer.
const storeTimeout = 45 * time.Second

// ErrMissing means that the store does not have the snapshot.
var ErrMissing = errors.New("missing or incomplete")

// Request is what a restore asks for.
type Request struct {
	// Token identifies the restore.
	Token string
	// Snapshot is empty until the Target has been built.
	Snapshot v1alpha1.SnapshotName
	Target   *v1alpha1.RestoreTarget

	// An operation names a backup, and a new Etcd has restoreFrom.
	backup      string
	restoreFrom *v1alpha1.RestoreFrom
}

// OfOperation returns the request of an operation. That of a quorum recovery has only a Token.
func OfOperation(op *v1alpha1.EtcdOperation) Request {
	choice, resolved := ptr.Deref(op.Spec.Restore, v1alpha1.SnapshotChoice{}), ptr.Deref(op.Status.ResolvedTarget, v1alpha1.ResolvedTarget{})
	return Request{Token: string(op.UID), Snapshot: cmp.Or(choice.Snapshot, resolved.Snapshot), Target: choice.Target, backup: choice.BackupRef.Name}
}

// OfRestoreFrom returns the request of an Etcd that has spec.etcd.restoreFrom. Its Token changes with
// a target's settings, so that a correction does not use the snapshot that was built before.
func OfRestoreFrom(e *v1alpha1.Etcd) Request {
	from := e.Spec.Etcd.RestoreFrom
	request := Request{Token: "restored-" + string(e.UID), Snapshot: from.Snapshot, Target: from.Target, restoreFrom: from}
	if from.Target != nil {
		settings, _ := json.Marshal(from) // This type always encodes.
		request.Token += fmt.Sprintf("-%.6x", sha256.Sum256(settings))
	}
	return request
}

// Source serves a Request in one reconcile.
type Source struct {
	Request
	State  *state.Observed
	Out    *state.Outcome
	Memory *Memory
	Live   client.Reader
	// Surveys is shared by all Etcds.
	Surveys *limit.Counter
	// OpenStore opens the object store of a backup.
	OpenStore func(context.Context, *v1alpha1.EtcdBackup) (store.Store, error)
	// Lifetime ends when the controller stops. A build runs under it.
	Lifetime context.Context
	// Version is Quorate's.
	Version string

	// Findings are set by Build.
	Findings
	// Origin is set by Floor, for spec.etcd.restoreFrom.
	Origin *v1alpha1.DataOrigin
}

// Findings are what a build has learned beyond the resolved target.
type Findings struct {
	// EarlierBase is set if an empty successor was refused, and leads to the data of its predecessor.
	EarlierBase v1alpha1.SnapshotName
	// MayOpen is as in changes.Point, and UnknownLeaseTTL as in snapshot.Derived.
	MayOpen         bool
	UnknownLeaseTTL int64
}

// Verified is a snapshot with metadata that the backup's identity has signed.
type Verified struct {
	snapshot.Meta
	// Backup has no status for spec.etcd.restoreFrom.
	Backup *v1alpha1.EtcdBackup
	store  store.Store
	key    *snapshot.Key
}

// Identity names the Secret that decrypts the snapshot.
func (v Verified) Identity() string { return v.Backup.Spec.IdentityRef.Name }

// Link signs a link to the snapshot. A pod gets that, and never the store's credentials.
func (v Verified) Link(ctx context.Context) (store.Link, error) {
	return store.LinkTo(ctx, v.store, v.Name, store.LinkValidity)
}

func (v Verified) repository() backup.Repository {
	return backup.OpenFor(v.Backup, v.store, backup.Keys{Key: v.key})
}

// named describes a snapshot in the same store.
func (v Verified) named(ctx context.Context, name string) (snapshot.Meta, error) {
	p, err := v.repository().Named(ctx, name)
	return p.Meta(), err
}

// Verify checks the snapshot. It returns an InProgressError while it merges the snapshot's parts.
func (r *Source) Verify(ctx context.Context) (Verified, error) {
	ctx, cancel := context.WithTimeout(ctx, storeTimeout)
	defer cancel()
	v, err := r.open(ctx)
	if err != nil {
		return v, err
	}
	e, name := r.State.Etcd, r.Snapshot
	v.Meta, err = v.named(ctx, string(name))
	_, release := desired.RequestedImage(r.State) // The new cluster starts with it, whatever the old one ran.
	switch needs, owner := guard.ReleaseOf(v.ClusterVersion), backup.EtcdOf(v.Meta); {
	case errors.Is(err, store.ErrNotFound):
		return v, fmt.Errorf("snapshot %s is %w in %s", name, ErrMissing, v.store.Place())
	case errors.Is(err, snapshot.ErrUnproved):
		return v, fmt.Errorf("snapshot %s was not signed with the identity in Secret %s, or its metadata was changed", name, v.Identity())
	case err != nil:
		return v, err
	case r.restoreFrom == nil && owner != e.Namespace+"/"+e.Name:
		return v, fmt.Errorf("snapshot %s belongs to Etcd %s; create a new Etcd from it with spec.etcd.restoreFrom", name, owner)
	case r.restoreFrom != nil && owner != cmp.Or(r.restoreFrom.SourceEtcd, owner):
		return v, fmt.Errorf("snapshot %s belongs to Etcd %s, and not to the Etcd in spec.etcd.restoreFrom.sourceEtcd", name, owner)
	case release.Known() && needs.Minor > release.Minor:
		return v, fmt.Errorf("snapshot %s was taken with etcd %s, and etcd %s cannot read it; raise %s", name, needs, release, desired.ReleaseField(r.State))
	case v.InParts: // The pods of a restore read one object.
		return v, r.merge(ctx)
	}
	_, err = v.store.Stat(ctx, v.Name)
	return v, err
}

// open returns the backup, its store and its key, without a snapshot.
func (r *Source) open(ctx context.Context) (Verified, error) {
	b, err := r.readBackup(ctx)
	if err != nil {
		return Verified{}, err
	}
	return r.openBackup(ctx, b)
}

func (r *Source) openBackup(ctx context.Context, b *v1alpha1.EtcdBackup) (v Verified, err error) {
	v.Backup = b
	v.key, err = keyring.KeyOf(ctx, r.Live, v.Backup)
	if err != nil {
		return v, err
	}
	v.store, err = r.OpenStore(ctx, v.Backup)
	return v, err
}

// asBackup gives a store the form of an EtcdBackup, which the functions that open stores and keys take.
func (r *Source) asBackup(name string, at v1alpha1.ObjectStore, identity v1alpha1.LocalRef) *v1alpha1.EtcdBackup {
	return &v1alpha1.EtcdBackup{ObjectMeta: r.State.Names.Meta(name), Spec: v1alpha1.EtcdBackupSpec{ObjectStore: at, IdentityRef: identity}}
}

func (r *Source) readBackup(ctx context.Context) (*v1alpha1.EtcdBackup, error) {
	n := r.State.Names
	if from := r.restoreFrom; from != nil {
		return r.asBackup("of restoreFrom", from.ObjectStore, from.IdentityRef), nil
	}
	b, err := cycle.Get[v1alpha1.EtcdBackup](ctx, r.Live, n.Key(r.backup))
	if err == nil && (b == nil || b.Spec.EtcdRef.Name != n.Etcd.Name) {
		err = fmt.Errorf("this Etcd has no EtcdBackup named %s", r.backup)
	}
	return b, err
}

// Resolve finds the state that the target of an operation selects. It refuses a latest state that would undo a
// restore, or is that of an empty or outdated successor. startRevision is the result of StartRevision.
func Resolve(ctx context.Context, a backup.Repository, target v1alpha1.RestoreTarget, startRevision int64) (changes.Point, error) {
	s, err := a.Select(ctx, backup.Request{Purpose: backup.ToRestore, Target: &target, StartRevision: startRevision})
	return s.Point, err
}

// StartRevision returns the revision at which the current data of an Etcd began.
func StartRevision(e *v1alpha1.Etcd) int64 {
	return max(1, ptr.Deref(e.Status.Lineage, v1alpha1.Lineage{}).Revision)
}
