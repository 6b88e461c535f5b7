package status

import (
	"context"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/internal/base/conditions"
	"github.com/quorate/quorate/reconcilers/etcd/internal/state"
)

// FailureOf describes the error of a failed reconcile.
func FailureOf(err error) v1alpha1.Problem {
	return v1alpha1.Problem{Code: v1alpha1.ErrReconcile, Cause: "The reconcile failed: " + conditions.Sentence(err) + " Quorate will retry."}
}

// ReportFailure writes why a reconcile has failed into the stored status. The rest of the status
// stays as it was, because the reconcile may not have observed anything.
func (r *Reconciler) ReportFailure(ctx context.Context, failure v1alpha1.Problem) error {
	out := r.Out
	out.Reset(out.Stored)
	out.Pending, out.Failures = nil, conditions.ErrorProblems(out.Status.Problems, out.Status.LastErrors)
	out.DropFailures(v1alpha1.ErrReconcile, v1alpha1.ErrTooLarge)
	out.FailFirst(failure.Code, failure)
	r.setLastErrors()
	// Other reasons say more, and later reconciles depend on some of them.
	if ready := r.State.Condition(v1alpha1.ConditionReady); ready == nil || ready.Status == metav1.ConditionTrue || ready.Reason == v1alpha1.ReasonBlocked {
		out.Report(v1alpha1.ConditionReady, metav1.ConditionFalse, v1alpha1.ReasonBlocked, firstFailure(out))
	}
	_ = r.Begin(ctx) // It never fails.
	out.Activity = state.Activity{}
	r.setLastOperation()
	out.Metrics.ObserveStatus(r.State.Etcd)
	return out.WriteReport(ctx) // The failure may be that the CRD is outdated.
}
