package access

import (
	"context"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/reconcilers/etcd/internal/desired"
	"github.com/quorate/quorate/reconcilers/etcd/internal/diagnose"
	"github.com/quorate/quorate/reconcilers/etcd/internal/state"
)

// RecordProtocols stores status.peerTLS before anything is rendered from it.
func (r *Reconciler) RecordProtocols(ctx context.Context) error {
	s := r.State
	wanted, undecided := desired.PeerTLS(s)
	if err := r.Out.RecordPeerTLS(ctx, wanted); err != nil || undecided == nil {
		return err
	}
	r.Out.AgainWithin(state.RequeueBlocked)
	r.Out.FailWith(v1alpha1.ErrTLSUndecided, diagnose.UndecidedTLS(s.Names, undecided))
	return state.ErrSkipToStatus
}

// ReportAccess sets status.connection, and the condition Open.
func (r *Reconciler) ReportAccess(context.Context) error {
	n, status := r.State.Names, r.Out.Status
	if status.PeerTLS == "" {
		return nil
	}
	status.Connection = &v1alpha1.Connection{Endpoint: v1alpha1.URL(n.ServiceURL())}
	if n.Settings().TLS != nil {
		status.Connection.SecretName = n.ClientsSecret()
	}
	if p := diagnose.Open(n); p.Cause != "" {
		r.Out.Report(v1alpha1.ConditionOpen, metav1.ConditionTrue, v1alpha1.ReasonUnauthenticated, p)
	} else {
		r.Out.RemoveConditions(v1alpha1.ConditionOpen)
	}
	return nil
}
