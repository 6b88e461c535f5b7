package storage

import (
	"context"
	"fmt"
	"slices"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/guard"
	"github.com/quorate/quorate/internal/base/conditions"
	"github.com/quorate/quorate/internal/base/format"
	"github.com/quorate/quorate/reconcilers/etcd/internal/desired"
	"github.com/quorate/quorate/reconcilers/etcd/internal/diagnose"
	"github.com/quorate/quorate/reconcilers/etcd/internal/render"
	"github.com/quorate/quorate/reconcilers/etcd/internal/state"
)

// RecordShrinking lists the PVCs that are too large at the moment when spec.storage.size is lowered. A later PVC is never
// listed, so each member is replaced once, even if its provisioner or an admission policy gives it more than it asks for.
func (r *Reconciler) RecordShrinking(context.Context) error {
	s, space, size := r.State, &r.Out.Status.Space, render.VolumeSize(r.State.Etcd)
	isLowered := space.Requested != nil && size.Cmp(*space.Requested) < 0
	var shrinking []string
	for i := 0; i < render.MaxOrdinals && s.Etcd.Spec.Storage.OnResize == v1alpha1.ResizeReplace; i++ {
		pvc, capacity := s.BoundPVC(i)
		isTooLarge := pvc != nil && capacity.Cmp(size) > 0 && pvc.Spec.Resources.Requests.Storage().Cmp(size) > 0
		if isTooLarge && (isLowered || slices.Contains(space.Shrinking, string(pvc.UID))) {
			shrinking = append(shrinking, string(pvc.UID))
		}
	}
	space.Requested, space.Shrinking = &size, shrinking
	return nil
}

// ShrinkVolumes replaces one member whose PVC is in status.space.shrinking.
func (r *Reconciler) ShrinkVolumes(ctx context.Context) error {
	s, size := r.State, render.VolumeSize(r.State.Etcd)
	var members []guard.Member
	for i := range s.Replicas() {
		if m, listed := s.Member(i); listed && s.PVC(i) != nil && slices.Contains(r.Out.Status.Space.Shrinking, string(s.PVC(i).UID)) {
			members = append(members, m)
		}
	}
	if len(members) == 0 || r.Act.HasActed() || r.Out.Rolling || !canReplaceMember(s) {
		return nil
	}
	if err := checkShrinking(s); err != nil {
		r.Out.FailAndRetry(state.RequeueBlocked, v1alpha1.ErrShrinkVolumes, "The volumes do not shrink yet: "+conditions.OneLine(err)+".")
		return nil
	}
	r.Out.AwaitRolling(fmt.Sprintf("Replacing the members one at a time to give them %s volumes: %d remaining.", &size, len(members)))
	return r.RemoveNext(ctx, members)
}

// checkShrinking repeats the rule smaller-storage-fits with the live sizes.
func checkShrinking(s *state.Observed) error {
	size, quota, database := render.VolumeSize(s.Etcd), desired.Quota(s), guard.Largest(s.View.Members).DatabaseSize
	switch {
	case quota*5 > size.Value()*2:
		return fmt.Errorf("the quota of %s is more than 40%% of %s. Lower spec.etcd.quota, or raise spec.storage.size",
			format.Bytes(quota), &size)
	case guard.Crowded(database, quota):
		return fmt.Errorf("the database of %s nearly fills its quota of %s. Delete keys, or raise the quota and spec.storage.size",
			format.Bytes(database), format.Bytes(quota))
	case !desired.RunsWithQuota(s, quota):
		return fmt.Errorf("not every member runs with the quota of %s", format.Bytes(quota))
	}
	return diagnose.CheckOldData(s)
}
