package restore

import (
	"context"
	"fmt"
	"strconv"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/internal/restore"
	"github.com/quorate/quorate/internal/store"
)

// rewound moves a marker to Rejoining whose operation is gone from an API server that
// answers, since the rewind took it. That an operation is missing proves nothing by itself:
// a person may have removed it by force. So etcd has to say that it is the recovered one;
// where it does not, the job goes on at its step, and moves the marker when etcd does.
func (r *Resume) rewound(ctx context.Context, f found) error {
	m := f.marker
	if m.Step != v1alpha1.StepWiping && m.Step != v1alpha1.StepRecovering {
		return nil
	}
	if err := r.proof(ctx, f); err != nil {
		r.Log.Info("the operation of a restore is gone, and it is not proved that etcd is rewound: the job goes on at its step", "step", m.Step, "why", err.Error())
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, storeTimeout)
	defer cancel()
	m.Step = v1alpha1.StepRejoining
	if _, err := f.markers.Save(ctx, m, f.version); err != nil {
		return fmt.Errorf("move the marker to %s: %w", m.Step, err)
	}
	r.Log.Info("the rewind has happened: the marker of the restore is moved", "step", m.Step, "operation", OperationName(m))
	return nil
}

// proofTimeout bounds what the control planes' etcd is asked.
const proofTimeout = 30 * time.Second

// proof fails unless the etcd of the marker's nodes is at a revision that only the
// recovered one has.
func (r *Resume) proof(ctx context.Context, f found) error {
	ctx, cancel := context.WithTimeout(ctx, proofTimeout)
	defer cancel()
	answer, err := r.Recovered(ctx, f.markers.Cluster, f.marker)
	return recovered(answer, err, f.marker)
}

// recovered fails unless an answer of etcd is the recovered one's.
func recovered(answer restore.Probe, err error, m *restore.Marker) error {
	if err == nil && answer.Revision < m.Pinned.Floor {
		return fmt.Errorf("it is at revision %d, and the recovered etcd is at %d at least", answer.Revision, m.Pinned.Floor)
	}
	return err
}

// found is a marker beside a backup.
type found struct {
	backup  *v1alpha1.TalosEtcdBackup
	markers restore.Markers
	marker  *restore.Marker
	version store.Version
}

// operation makes a marker's operation once, however many find the marker at that time.
func (r *Resume) operation(ctx context.Context, f found) error {
	_, err, _ := r.making.Do(f.backup.Namespace+"/"+OperationName(f.marker), func() (any, error) { return nil, r.recreate(ctx, f) })
	return err
}

// recreate makes a marker's operation if there is none, and holds what came back beside
// it. The status is the reconciler's, which has it from the marker.
func (r *Resume) recreate(ctx context.Context, f found) error {
	b, m := f.backup, f.marker
	op := &v1alpha1.TalosOperation{ObjectMeta: metav1.ObjectMeta{Namespace: b.Namespace, Name: OperationName(m)}}
	err := r.Live.Get(ctx, client.ObjectKeyFromObject(op), op)
	if err == nil || !apierrors.IsNotFound(err) {
		return err
	}
	if err := r.rewound(ctx, f); err != nil {
		return err
	}
	op.Spec = orderOf(b, m)
	op.Annotations = map[string]string{v1alpha1.AnnotationResumes: strconv.FormatInt(m.Epoch, 10)}
	if m.Operation.Requester != "" {
		op.Annotations[v1alpha1.AnnotationRequestedBy] = m.Operation.Requester
	}
	if err := r.Client.Create(ctx, op); err != nil && !apierrors.IsAlreadyExists(err) {
		return fmt.Errorf("make operation %s again: %w", op.Name, err)
	}
	r.Log.Info("made the operation of a restore again", "operation", op.Namespace+"/"+op.Name, "step", m.Step)
	r.Events.Eventf(op, nil, corev1.EventTypeNormal, v1alpha1.ReasonRestoreRecreated, "Restore", "%s",
		"The rewind took this operation, and it was made again from the marker beside the backups.")
	return nil
}

// orderOf is the order of before; or, if the restore was ordered by command line, one
// that says what was done.
func orderOf(b *v1alpha1.TalosEtcdBackup, m *restore.Marker) v1alpha1.TalosOperationSpec {
	if m.Operation.Name != "" && m.Operation.Spec.Kind != "" {
		return m.Operation.Spec
	}
	return v1alpha1.TalosOperationSpec{
		Kind: v1alpha1.OperationEtcdRestore, ClusterRef: b.Spec.ClusterRef,
		EtcdRestore: &v1alpha1.EtcdRestoreSpec{BackupRef: v1alpha1.LocalRef{Name: b.Name}, Snapshot: m.Snapshot.Name, Confirm: b.Spec.ClusterRef.Name},
	}
}
