package volumes

import (
	"cmp"
	"context"
	"fmt"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/internal/base/conditions"
	"github.com/quorate/quorate/reconcilers/etcd/internal/render"
	"github.com/quorate/quorate/reconcilers/etcd/internal/state"
)

// LabelVolumes gives the members' PersistentVolumes the label by which the admission rules find them. ReportUnprotected has its errors.
func (r *Reconciler) LabelVolumes(ctx context.Context) error {
	s := r.State
	for i := range render.MaxOrdinals {
		volume := s.Volume(i)
		if volume == nil || volume.Labels[v1alpha1.LabelMemberOf] == s.Etcd.Name {
			continue
		}
		// Anybody who can create a PVC can make it name a volume of others.
		if ref := volume.Spec.ClaimRef; ref == nil || ref.UID != s.PVC(i).UID {
			continue
		}
		labeled := volume.DeepCopy()
		metav1.SetMetaDataLabel(&labeled.ObjectMeta, v1alpha1.LabelMemberOf, s.Etcd.Name)
		switch err := r.Apply.Client.Patch(ctx, labeled, client.MergeFrom(volume)); {
		case client.IgnoreNotFound(err) != nil:
			r.labelErr = cmp.Or(r.labelErr, fmt.Errorf("label PersistentVolume %s: %w", volume.Name, err))
		case err == nil && labeled.Labels[v1alpha1.LabelMemberOf] != s.Etcd.Name:
			r.labelErr = cmp.Or(r.labelErr, fmt.Errorf("label PersistentVolume %s: an admission policy changes the label", volume.Name))
		}
	}
	return nil
}

// ReportUnprotected reports a PersistentVolume that could not be read or labeled.
func (r *Reconciler) ReportUnprotected(context.Context) error {
	if err := cmp.Or(r.State.VolumesErr, r.labelErr); err != nil {
		r.Out.AgainWithin(state.RequeueBlocked)
		r.Out.FailWith(v1alpha1.ErrSyncResource, v1alpha1.Problem{
			Cause:  "Quorate cannot protect the members' PersistentVolumes",
			Detail: conditions.Sentence(err),
			Steps:  conditions.Do("Allow the manager to get PersistentVolumes, and to give them the label " + v1alpha1.LabelMemberOf),
		})
	}
	return nil
}
