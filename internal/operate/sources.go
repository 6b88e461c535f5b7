package operate

import (
	"cmp"
	"context"
	"fmt"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/rest"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/guard/restoring"
	"github.com/quorate/quorate/internal/controlplane"
	"github.com/quorate/quorate/internal/restore"
	"github.com/quorate/quorate/internal/restore/prepare"
	"github.com/quorate/quorate/internal/store"
	"github.com/quorate/quorate/internal/talos"
)

// markerTimeout bounds a look at a marker, which only adds to what the API says.
const markerTimeout = 3 * time.Second

// Sources are what tells of an operation while the kubeconfig's API server does not. They have to
// be gathered while it does.
type Sources struct {
	Ring Ring
	// Alone says why the ring has no other server; it is empty if there are some.
	Alone string
	// Marker reads the restore's marker. It is nil if the person may not.
	Marker func(context.Context) (*restore.Marker, error)
	// Bundle opens the machines' API. It is nil if the person may not read it.
	Bundle *talos.Bundle
	// Recover is the command that goes on without an API.
	Recover string
}

// Gather finds the sources of an operation, which need not be created yet, or be known by more
// than its name. What the person may not read is left out.
func Gather(ctx context.Context, config *rest.Config, kube client.Reader, op *v1alpha1.TalosOperation) (s Sources, err error) {
	ctx, cancel := context.WithTimeout(ctx, RequestTimeout)
	defer cancel()
	s.Recover = restoring.Recovery{}.Command()
	var hosts []string
	if spec := op.Spec.EtcdRestore; spec != nil {
		access := controlplane.New(kube, talos.Timeouts{})
		machines, err := access.Machines(ctx, op.Namespace, op.Spec.ClusterRef.Name)
		if err != nil && !apierrors.IsForbidden(err) {
			return s, fmt.Errorf("list the control plane nodes to use as fallback API servers: %w", err)
		}
		for i := range machines {
			if m := &machines[i]; controlplane.Approved(m) {
				hosts = append(hosts, controlplane.Address(m))
			}
		}
		if b := new(v1alpha1.TalosEtcdBackup); kube.Get(ctx, client.ObjectKey{Namespace: op.Namespace, Name: spec.BackupRef.Name}, b) == nil {
			s.Marker, s.Recover = markerOf(ctx, kube, b), prepare.RecoveryOf(b, spec.Snapshot, machines).Command()
		}
		if c := new(v1alpha1.TalosCluster); kube.Get(ctx, client.ObjectKey{Namespace: op.Namespace, Name: op.Spec.ClusterRef.Name}, c) == nil {
			s.Bundle, _ = access.Bundle(ctx, c)
		}
	}
	s.Ring, s.Alone, err = NewRing(config, hosts)
	return s, err
}

// markerOf reads a backup's Secrets now, and returns what reads its marker without an API; nil if
// the Secrets cannot be had.
func markerOf(ctx context.Context, kube client.Reader, b *v1alpha1.TalosEtcdBackup) func(context.Context) (*restore.Marker, error) {
	at, err := store.Personal.FromBackup(ctx, kube, b)
	if err != nil {
		return nil
	}
	markers, _ := restore.MarkersOf(ctx, kube, client.ObjectKey{Namespace: b.Namespace, Name: b.Spec.ClusterRef.Name}, at)
	if markers.Key == nil {
		return nil
	}
	return func(ctx context.Context) (*restore.Marker, error) {
		ctx, cancel := context.WithTimeout(ctx, markerTimeout)
		defer cancel()
		m, _, err := markers.Load(ctx)
		return m, err
	}
}

// stored returns the signed marker, or nil for whatever reason there is none.
func (s Sources) stored(ctx context.Context) (m *restore.Marker) {
	if s.Marker != nil {
		m, _ = s.Marker(ctx)
	}
	return m
}

// ByMarker returns a copy of an operation with the status that its marker gives it.
func ByMarker(op *v1alpha1.TalosOperation, m *restore.Marker) *v1alpha1.TalosOperation {
	op = op.DeepCopy()
	op.Status = v1alpha1.TalosOperationStatus{Phase: v1alpha1.PhaseRunning, EtcdRestore: &v1alpha1.EtcdRestoreStatus{
		Step: m.Step, Target: m.Target, ReconcileRequest: m.ReconcileRequest, Message: cmp.Or(m.LastNote, "the restore is starting") + ".",
		SnapshotTime: new(metav1.NewTime(m.Snapshot.Time)), RequestedAt: new(metav1.NewTime(m.RequestedAt)),
	}}
	if m.Failure != "" {
		op.Status.Phase, op.Status.FailureReason = v1alpha1.PhasePaused, m.Failure
	}
	return op
}

// UnderWay says that a backup shows a restore on its way; empty if none does. Between the rewind
// and the controller's return such a restore has no operation. The stores of all namespaces are
// not asked: strangers name them.
func UnderWay(ctx context.Context, kube client.Reader, namespace string) string {
	ctx, cancel := context.WithTimeout(ctx, RequestTimeout)
	defer cancel()
	var backups v1alpha1.TalosEtcdBackupList
	_ = kube.List(ctx, &backups, client.InNamespace(namespace)) // who may not list them is told nothing
	for _, b := range backups.Items {
		c := meta.FindStatusCondition(b.Status.Conditions, v1alpha1.ConditionReconciling)
		if c != nil && c.Reason == v1alpha1.ReasonRestoreInProgress || namespace != "" && (Sources{Marker: markerOf(ctx, kube, &b)}).stored(ctx) != nil {
			return fmt.Sprintf("TalosEtcdBackup %s/%s reports that a restore of TalosCluster %s is in progress. Its TalosOperation is not in the restored snapshot; the controller recreates it within %s.",
				b.Namespace, b.Name, b.Spec.ClusterRef.Name, MissingLimit)
		}
	}
	return ""
}
