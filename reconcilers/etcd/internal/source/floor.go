package source

import (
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
		r.Out.Warn(v1alpha1.ReasonRestoreDoubtful, "The credentials cannot list the bucket, so Quorate could not check for a newer snapshot than "+chosen.Name+".")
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
		reached, err := archive.RevisionFloorWith(ctx, all)
		// Very many segments take too long to list. They are far less than snapshot.RevisionBump ahead of the snapshots.
		isTooLong := errors.Is(ctx.Err(), context.DeadlineExceeded)
		if err != nil && !isTooLong && !errors.Is(err, store.ErrDenied) {
			return 0, err
		}
		floor = max(floor, reached)
	}
	return floor, nil
}

// checkNewer warns of newer snapshots of the same cluster or of this Etcd, and fails if spec.etcd.restoreFrom is outdated.
func (r *Source) checkNewer(chosen snapshot.Meta, all changes.Snapshots) error {
	if chosen.Derived != nil { // Its name is later than its data.
		chosen.Name = chosen.Derived.From
	}
	name := r.State.Etcd.Namespace + "/" + r.State.Etcd.Name
	if !r.restoreFrom.AllowOutdated {
		if err := checkOutdated(name, chosen, all); err != nil {
			return err
		}
	}
	for _, m := range slices.Backward(all.Trusted) {
		isRelated := ownerOf(m) == name || m.EtcdUID == chosen.EtcdUID
		if isRelated && isTakenAfter(m, chosen) && r.restoreFrom.Target == nil {
			r.Out.Warn(v1alpha1.ReasonRestoreDoubtful, fmt.Sprintf("The store has a newer snapshot than %s: %s.", chosen.Name, m.Name))
			break
		}
	}
	return nil
}

func isTakenAfter(m, other snapshot.Meta) bool { return m.Kind().IsTaken() && m.Name > other.Name }

// checkOutdated fails if a later Etcd with this NAMESPACE/NAME has, or may have, a newer snapshot than the chosen one.
// Then spec.etcd.restoreFrom was probably left in the manifest after an earlier restore.
func checkOutdated(name string, chosen snapshot.Meta, all changes.Snapshots) error {
	for _, m := range slices.Backward(all.Trusted) {
		if ownerOf(m) == name && m.EtcdUID != chosen.EtcdUID && isTakenAfter(m, chosen) {
			return fmt.Errorf("a later Etcd with this name has taken the newer snapshot %s. "+
				"For its latest state, use target: {latest: true} and sourceEtcd: %s in spec.etcd.restoreFrom. "+
				"For the older data, set spec.etcd.restoreFrom.allowOutdated", m.Name, name)
		}
	}
	if i := slices.IndexFunc(all.Unreadable, func(unreadable string) bool { return unreadable > chosen.Name }); i >= 0 {
		return fmt.Errorf("the store refuses to give the metadata of the newer snapshot %s, which a later Etcd with this name may have taken. "+
			"Make that metadata readable, or set spec.etcd.restoreFrom.allowOutdated", all.Unreadable[i])
	}
	return nil
}
