package access

import (
	"context"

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
	r.Out.FailAndRetry(state.RequeueBlocked, v1alpha1.ErrTLSUndecided, r.Out.Explain(diagnose.UndecidedTLS(s.Names, undecided)))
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
		r.Out.SetCondition(v1alpha1.ConditionOpen, true, v1alpha1.ReasonUnauthenticated, r.Out.Explain(p))
	} else {
		r.Out.RemoveConditions(v1alpha1.ConditionOpen)
	}
	return nil
}
