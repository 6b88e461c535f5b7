package source

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/internal/snapshot"
	"github.com/quorate/quorate/internal/snapshot/changes"
	"github.com/quorate/quorate/internal/store"
)

// Floor returns the highest revision that the backup knows clients to have seen. It fails if spec.etcd.restoreFrom is outdated.
func (r *Source) Floor(ctx context.Context, chosen Verified) (int64, error) {
	ctx, cancel := context.WithTimeout(ctx, storeTimeout)
	defer cancel()
	floor := changes.ListedFloor(&chosen.Backup.Status)
	if chosen.Derived != nil { // A target may have been rewound from an import, which counts nowhere else.
		base, err := chosen.named(ctx, chosen.Derived.From)
		if errors.Is(err, store.ErrUnreachable) {
			return 0, err
		}
		floor = max(floor, base.Revision) // It is 0 if the base is gone.
	}
	if r.restoreFrom == nil {
		return floor, nil
	}
	// A new Etcd has no backup's status to go by.
	archive := changes.Archive{Store: chosen.store, Key: chosen.key}
	all, err := archive.AllSnapshots(ctx)
	if errors.Is(err, store.ErrDenied) { // Credentials that can only read objects are enough for a restore.
		return floor, nil
	}
	if err != nil {
		return 0, err
	}
	if err := r.checkNewer(chosen.Meta, all); err != nil {
		return 0, err
	}
	e := r.State.Etcd
	for _, owner := range slices.Compact([]changes.Owner{{Namespace: chosen.Namespace, Cluster: chosen.Cluster}, {Namespace: e.Namespace, Cluster: e.Name}}) {
		archive.Owner = owner
		for _, m := range all {
			if owner.Owns(m) && !m.IsImported() {
				floor = max(floor, m.Revision)
			}
		}
		reached, err := archive.HighestRecorded(ctx)
		// Very many segments take too long to list. They are far less than snapshot.RevisionBump ahead of the snapshots.
		isTooLong := errors.Is(ctx.Err(), context.DeadlineExceeded)
		if err != nil && !isTooLong && !errors.Is(err, store.ErrDenied) {
			return 0, err
		}
		floor = max(floor, reached)
	}
	return floor, nil
}

// checkNewer warns of newer snapshots of the same cluster or of this Etcd. A newer snapshot
// of a later Etcd with this name means that spec.etcd.restoreFrom was left in the manifest after an earlier restore.
func (r *Source) checkNewer(chosen snapshot.Meta, all []snapshot.Meta) error {
	since := chosen.Name
	if chosen.Derived != nil { // Its name is later than its data.
		since = chosen.Derived.From
	}
	e, newest := r.State.Etcd, ""
	for _, m := range slices.Backward(all) {
		switch own := m.Namespace == e.Namespace && m.Cluster == e.Name; {
		case m.Name <= since, m.IsImported(), m.Derived != nil, !own && m.EtcdUID != chosen.EtcdUID:
		case m.EtcdUID != chosen.EtcdUID && !r.restoreFrom.AllowOutdated:
			return outdatedError(m.Name)
		default:
			newest = cmp.Or(newest, m.Name)
		}
	}
	if newest != "" && r.restoreFrom.Target == nil {
		r.Out.Warn(v1alpha1.ReasonRestoreDoubtful, fmt.Sprintf("The store has a newer snapshot than %s: %s.", chosen.Name, newest))
	}
	return nil
}
