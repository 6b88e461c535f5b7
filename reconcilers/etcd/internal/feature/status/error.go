package status

import (
	"context"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/internal/base/conditions"
	"github.com/quorate/quorate/reconcilers/etcd/internal/state"
)

// FailureOf describes the error of a failed reconcile.
func FailureOf(err error) state.Failure {
	return state.Failure{Code: v1alpha1.ErrReconcile, Text: "The reconcile failed: " + conditions.Sentence(err) + " Quorate will retry."}
}

// ReportFailure writes why a reconcile has failed into the stored status. The rest of the status
// stays as it was, because the reconcile may not have observed anything.
func (r *Reconciler) ReportFailure(ctx context.Context, failure state.Failure) error {
	out := r.Out
	out.Reset(out.Stored)
	out.Pending, out.Failures = nil, []state.Failure{failure}
	for _, e := range out.Status.LastErrors {
		if e.Code != v1alpha1.ErrReconcile && e.Code != v1alpha1.ErrTooLarge {
			out.Fail(e.Code, e.Description)
		}
	}
	// Other reasons say more, and later reconciles depend on some of them.
	if ready := r.State.Condition(v1alpha1.ConditionReady); ready == nil || ready.Status == metav1.ConditionTrue || ready.Reason == v1alpha1.ReasonBlocked {
		out.SetCondition(v1alpha1.ConditionReady, false, v1alpha1.ReasonBlocked, out.Failures[0].Text)
	}
	_ = r.Begin(ctx) // It never fails.
	out.Activity = state.Activity{}
	r.setLastErrors()
	r.setLastOperation()
	out.Metrics.ObserveStatus(r.State.Etcd)
	return out.WriteStatus(ctx)
}
