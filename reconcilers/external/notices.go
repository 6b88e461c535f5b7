package external

import (
	"context"

	coordinationv1 "k8s.io/api/coordination/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/event"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/guard/members"
	"github.com/quorate/quorate/internal/kube"
	"github.com/quorate/quorate/internal/reservation"
	"github.com/quorate/quorate/reconcilers/cycle"
)

// copyNotice puts the webhook's notice into the status, where the admission policies can read it. It is a controller of its own,
// because the webhook holds a request meanwhile, and a check may wait for etcd for seconds.
func (r *Reconciler) copyNotice(ctx context.Context, request reconcile.Request) (reconcile.Result, error) {
	ctx, cancel := context.WithTimeout(ctx, kube.WriteTimeout)
	defer cancel()
	e, err := cycle.Get[v1alpha1.ExternalEtcd](ctx, r.Live, request.NamespacedName)
	if e == nil {
		return reconcile.Result{}, err
	}
	key := client.ObjectKey{Namespace: e.Namespace, Name: reservation.KeyOf(e).Name + kube.ReservationsSuffix}
	lease, err := cycle.Get[coordinationv1.Lease](ctx, r.Live, key)
	if lease == nil {
		return reconcile.Result{}, err
	}
	notice := reservation.NoticeIn(lease)
	if notice == nil || !members.IsCurrent(notice.At.Time, r.Clock.Now()) || e.Status.Notice != nil && e.Status.Notice.ID == notice.ID {
		return reconcile.Result{}, nil
	}
	notice.Checked = false
	return reconcile.Result{}, cycle.PatchStatus(ctx, r.Client, e, func(e *v1alpha1.ExternalEtcd) { e.Status.Notice = notice })
}

func awaitsCheck(e *v1alpha1.ExternalEtcd) bool {
	return e.Status.Notice != nil && !e.Status.Notice.Checked
}

func getsNotice(update event.UpdateEvent) bool {
	return awaitsCheck(update.ObjectNew.(*v1alpha1.ExternalEtcd))
}

// answerNotice relies on the status being written only if nobody has changed it since this check began.
func (c *check) answerNotice() {
	switch status := &c.object.Status; {
	case status.Notice == nil:
	case members.IsCurrent(status.Notice.At.Time, c.reconciler.Clock.Now()):
		status.Notice.Checked = true
	default:
		status.Notice = nil
	}
}
