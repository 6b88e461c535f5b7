package reservation

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	coordinationv1 "k8s.io/api/coordination/v1"
	policyv1 "k8s.io/api/policy/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/internal/kube"
)

// ErrConflict means that the Record has changed since it was read, so the decision has to be made again.
var ErrConflict = errors.New("another disruption was reserved at the same time")

// Book reads and writes the Records.
type Book struct {
	// Live must not be a cache.
	Live   client.Reader
	Writer interface {
		client.Writer
		client.StatusClient
	}
	// LeaseFailedAt has the time.Time at which an update of an Etcd's Lease last failed, by the Etcd's types.NamespacedName.
	// Reserve needs it, so a Book has to be kept between reservations.
	LeaseFailedAt sync.Map
}

// MemberSelector selects the objects of all Etcds.
const MemberSelector = "app.kubernetes.io/name=etcd,app.kubernetes.io/managed-by=quorate," + InstanceLabel

// labelsOf returns the labels of an Etcd's objects.
func labelsOf(etcd string) map[string]string {
	return map[string]string{"app.kubernetes.io/name": "etcd", "app.kubernetes.io/managed-by": "quorate", InstanceLabel: etcd}
}

// InstanceLabel has the name of the Etcd that an object belongs to.
const InstanceLabel = "app.kubernetes.io/instance"

// KeyOf returns the key of the Record of an Etcd or an ExternalEtcd. The latter's name could also be an Etcd's, or be too long for a label.
func KeyOf(etcd metav1.Object) types.NamespacedName {
	if _, isExternal := etcd.(*v1alpha1.ExternalEtcd); isExternal {
		return types.NamespacedName{Namespace: etcd.GetNamespace(), Name: "external-" + string(etcd.GetUID())}
	}
	return types.NamespacedName{Namespace: etcd.GetNamespace(), Name: etcd.GetName()}
}

// Read returns the Record with a key. A PDB that only has the Etcd's name is no part of it.
func (b *Book) Read(ctx context.Context, etcd types.NamespacedName) (*Record, error) {
	pdb, lease := &policyv1.PodDisruptionBudget{}, &coordinationv1.Lease{}
	var pdbErr error
	var both sync.WaitGroup
	both.Go(func() { pdbErr = b.Live.Get(ctx, etcd, pdb) })
	leaseErr := b.Live.Get(ctx, types.NamespacedName{Namespace: etcd.Namespace, Name: etcd.Name + kube.ReservationsSuffix}, lease)
	both.Wait()
	if err := cmp.Or(client.IgnoreNotFound(pdbErr), client.IgnoreNotFound(leaseErr)); err != nil {
		return nil, fmt.Errorf("read the reserved disruptions of Etcd %s: %w", etcd.Name, err)
	}
	if pdbErr != nil || !labels.SelectorFromSet(labelsOf(etcd.Name)).Matches(labels.Set(pdb.Labels)) {
		pdb = nil
	}
	if leaseErr != nil {
		lease = nil
	}
	return newRecord(pdb, lease), nil
}

// Check returns ErrTooManyUnused if Reserve would. It is for a dry run.
func (r *Record) Check(wanted []Entry, present Present, now time.Time) error {
	_, _, err := r.with(wanted, present, now)
	return err
}

// Reserve adds the reservations of one request to a Record, or returns ErrConflict. The Record cannot be used afterwards.
//
// The PDB is written first, because evictions compete only there. In the other order, two deletions could
// refuse each other for their entries in the Lease, after both have lost to an eviction. That is safe
// too, so the Lease does come first while its updates fail: only the Lease bounds how long the PDB is held.
// No entry is ever taken back, because a repeated request may rely on it.
func (b *Book) Reserve(ctx context.Context, etcd metav1.Object, r *Record, wanted []Entry, present Present, now time.Time) error {
	reserved, entries, err := r.with(wanted, present, now)
	if err != nil {
		return err
	}
	if r.lease == nil {
		r.lease = newLease(etcd)
		if err := b.Writer.Create(ctx, r.lease); err != nil {
			return failure("create Lease "+r.lease.Name, err)
		}
	}
	key := KeyOf(etcd)
	if failedAt, hasFailed := b.LeaseFailedAt.Load(key); hasFailed && isWithin(unusedWindow, failedAt.(time.Time), now) {
		if err := b.writeLease(ctx, key, r, entries, now); err != nil {
			return err
		}
		return b.writePDB(ctx, r, reserved)
	}
	if err := b.writePDB(ctx, r, reserved); err != nil {
		return err
	}
	return b.writeLease(ctx, key, r, entries, now)
}

func (b *Book) writePDB(ctx context.Context, r *Record, reserved []Entry) error {
	hasChanged := false
	for _, entry := range reserved {
		if r.pdb != nil && entry.Member != "" && addToPDB(&r.pdb.Status, entry) {
			hasChanged = true
		}
	}
	if !hasChanged {
		return nil
	}
	action := "update the status of PodDisruptionBudget " + r.pdb.Name
	return failure(action, b.Writer.Status().Update(ctx, r.pdb))
}

func (b *Book) writeLease(ctx context.Context, etcd types.NamespacedName, r *Record, entries []Entry, now time.Time) error {
	if slices.Equal(entries, r.entries) {
		return nil
	}
	action := "update Lease " + r.lease.Name
	text, err := json.Marshal(entries)
	if err == nil {
		metav1.SetMetaDataAnnotation(&r.lease.ObjectMeta, annotation, string(text))
		err = b.Writer.Update(ctx, r.lease)
	}
	if err = failure(action, err); err != nil && !errors.Is(err, ErrConflict) {
		b.LeaseFailedAt.Store(etcd, now)
	}
	return err
}

// addToPDB does what the eviction API does, and reports whether the status has changed.
func addToPDB(status *policyv1.PodDisruptionBudgetStatus, e Entry) bool {
	at, isListed := status.DisruptedPods[e.Member]
	if isListed && !at.Time.Before(e.At) && isWithin(Lifetime, at.Time, e.At) {
		return false
	}
	if !isListed {
		status.DisruptionsAllowed = max(status.DisruptionsAllowed-1, 0)
	}
	if status.DisruptedPods == nil {
		status.DisruptedPods = map[string]metav1.Time{}
	}
	status.DisruptedPods[e.Member] = metav1.NewTime(e.At)
	return true
}

// newLease does not block the Etcd's deletion, which would need a permission on the Etcd.
func newLease(etcd metav1.Object) *coordinationv1.Lease {
	key, kind := KeyOf(etcd), "Etcd"
	if _, isExternal := etcd.(*v1alpha1.ExternalEtcd); isExternal {
		kind = "ExternalEtcd"
	}
	return &coordinationv1.Lease{ObjectMeta: metav1.ObjectMeta{
		Namespace: key.Namespace, Name: key.Name + kube.ReservationsSuffix, Labels: labelsOf(key.Name),
		OwnerReferences: []metav1.OwnerReference{
			{APIVersion: v1alpha1.GroupVersion.String(), Kind: kind, Name: etcd.GetName(), UID: etcd.GetUID()},
		},
	}}
}

func failure(action string, err error) error {
	switch {
	case err == nil:
		return nil
	case apierrors.IsConflict(err), apierrors.IsAlreadyExists(err), apierrors.IsNotFound(err):
		return ErrConflict
	}
	return fmt.Errorf("%s: %w", action, err)
}
