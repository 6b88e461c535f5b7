package recovery

import (
	"context"
	"errors"
	"fmt"
	"slices"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/internal/base/conditions"
	"github.com/quorate/quorate/reconcilers/cycle"
	"github.com/quorate/quorate/reconcilers/etcd/internal/diagnose"
	"github.com/quorate/quorate/reconcilers/etcd/internal/metrics"
)

// Operations reads EtcdOperations and writes their status.
type Operations struct {
	Cache, Live client.Reader
	Metrics     *metrics.Metrics
	// NewFrame returns what writes the status and the events of an operation.
	NewFrame func(*v1alpha1.EtcdOperation) cycle.Frame[*v1alpha1.EtcdOperation]
}

// list returns the operations of an Etcd that have not ended, oldest first, and those that have
// completed. It trusts the cache only if that has no open operation and none is expected. It leaves out
// those of kind restore-keys, which have their own controller.
func (o *Operations) list(ctx context.Context, etcd client.ObjectKey, expected bool) (open, completed []*v1alpha1.EtcdOperation, _ error) {
	for _, from := range []client.Reader{o.Cache, o.Live} {
		var all v1alpha1.EtcdOperationList
		if err := from.List(ctx, &all, client.InNamespace(etcd.Namespace)); err != nil {
			return nil, nil, fmt.Errorf("list the EtcdOperations: %w", err)
		}
		open, completed = nil, nil
		for _, op := range all.Items {
			switch {
			case op.Spec.EtcdRef.Name != etcd.Name, op.Spec.Kind == v1alpha1.OperationRestoreKeys:
			case op.Status.Phase == v1alpha1.PhaseCompleted:
				completed = append(completed, &op)
			case !op.Ended() && op.DeletionTimestamp.IsZero():
				open = append(open, &op)
			}
		}
		if len(open) == 0 && !expected {
			break
		}
	}
	slices.SortStableFunc(open, func(a, b *v1alpha1.EtcdOperation) int { return a.CreationTimestamp.Compare(b.CreationTimestamp.Time) })
	return open, completed, nil
}

// MarkObserved records an operation's UID in its metadata, which a backup tool keeps, unlike the status.
func (o *Operations) MarkObserved(ctx context.Context, op *v1alpha1.EtcdOperation) error {
	if metav1.HasAnnotation(op.ObjectMeta, v1alpha1.AnnotationObservedUID) {
		return nil
	}
	f := o.NewFrame(op)
	return f.Patch(ctx, func(op *v1alpha1.EtcdOperation) {
		metav1.SetMetaDataAnnotation(&op.ObjectMeta, v1alpha1.AnnotationObservedUID, string(op.UID))
	})
}

const etcdDeleted = "The Etcd was deleted. If its PVCs still exist, create it again with spec.storage.adoptClusterID, which keeps their data. " +
	"Otherwise, " + diagnose.CreateFromBackup

// PauseAll ends the operations of an Etcd that is gone.
func (o *Operations) PauseAll(ctx context.Context, etcd client.ObjectKey) error {
	open, _, err := o.list(ctx, etcd, false)
	for _, op := range open {
		err = errors.Join(err, o.Report(ctx, op, v1alpha1.PhasePaused, op.Status.Step, etcdDeleted))
	}
	return err
}

// record changes an operation's status. It leaves the operation as it was if the write fails.
func (o *Operations) record(ctx context.Context, op *v1alpha1.EtcdOperation, change func(*v1alpha1.EtcdOperationStatus)) error {
	changed := op.DeepCopy()
	f := o.NewFrame(changed)
	change(&changed.Status)
	if err := f.WriteStatus(ctx); err != nil {
		return err
	}
	*op = *changed
	return nil
}

// Report writes an operation's status.
func (o *Operations) Report(ctx context.Context, op *v1alpha1.EtcdOperation, phase v1alpha1.OperationPhase, step v1alpha1.RecoveryStep, text string) error {
	f, s := o.NewFrame(op), &op.Status
	if s.Staging != nil && s.Staging.Skipped != "" && phase != v1alpha1.PhasePaused {
		text += " The data was not staged, because " + s.Staging.Skipped + "."
	}
	s.ObservedGeneration, s.Phase, s.Step, s.Message = op.Generation, phase, step, conditions.Cut(conditions.WithoutRPC(text), conditions.MaxMessage)
	reason := v1alpha1.ReasonInProgress
	switch phase {
	case v1alpha1.PhaseCompleted:
		reason = v1alpha1.ReasonRestored
		f.Inform(reason, text)
	case v1alpha1.PhasePaused:
		reason = v1alpha1.ReasonRestorePaused
		f.Warn(reason, text)
		f.SetCondition(v1alpha1.ConditionStalled, true, reason, text)
	default:
		f.SetCondition(v1alpha1.ConditionReconciling, true, reason, text)
	}
	f.SetCondition(v1alpha1.ConditionReady, phase == v1alpha1.PhaseCompleted, reason, text)
	if op.Ended() {
		f.RemoveConditions(v1alpha1.ConditionReconciling)
	}
	if err := f.WriteStatus(ctx); err != nil {
		return err
	}
	o.Metrics.CountOperation(op)
	return nil
}
