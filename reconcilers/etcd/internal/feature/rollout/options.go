package rollout

import (
	"context"
	"fmt"
	"maps"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/internal/base/conditions"
	"github.com/quorate/quorate/reconcilers/etcd/internal/diagnose"
	"github.com/quorate/quorate/reconcilers/etcd/internal/render"
)

// VerifyOptions records whether the first pod with new options has become ready or has crashed. Stopping
// the rolling update is not enough after a crash: any pod that Kubernetes recreates would crash too. The
// template therefore returns to the verified options, which also heals the first pod.
//
// A kill counts only against options that need more memory. A starting member needs memory for the log that it
// wrote with the earlier options, and the new ones may be the remedy, such as a lower snapshot-count.
func (r *Reconciler) VerifyOptions(ctx context.Context) error {
	s, status := r.State, &r.Out.Status.Options
	wanted := s.Names.Options()
	if err := wanted.Check(); err != nil {
		r.Out.Fail(v1alpha1.ErrOptions, fmt.Sprintf("spec.etcd.options is not applied: %s. The members keep their options.", err))
		return nil
	}
	if status.Rejected != wanted.Hash() {
		status.Rejected, status.Message = "", ""
	}
	for i := 0; i < len(s.Pods) && status.Rejected == "" && !maps.Equal(wanted, status.Verified); i++ {
		switch pod := &s.Pods[i]; {
		case pod.Annotations[render.SpecOptionsAnnotation] != wanted.Hash():
		case conditions.IsPodReady(pod):
			status.Verified = maps.Clone(wanted)
		case diagnose.WasEtcdKilled(pod) && !wanted.NeedMoreMemory(status.Verified, render.ReleaseOf(s.Set)):
		case len(wanted) > 0 && diagnose.EtcdCrash(s, pod) != "":
			status.Rejected, status.Message = wanted.Hash(), conditions.Cut("in pod "+pod.Name+", "+diagnose.EtcdCrash(s, pod), 1024)
			if err := r.Out.WriteStatus(ctx); err != nil { // The pod is about to be replaced.
				return err
			}
		}
	}
	if status.Rejected != "" {
		r.Out.Fail(v1alpha1.ErrOptions, "spec.etcd.options was rolled back: "+diagnose.WithPeriod(status.Message)+
			" Correct the options. To try the same options again, remove them and add them back.")
	}
	return nil
}
