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
	floor, err := r.otherRevisions(ctx, chosen)
	if err != nil {
		return 0, err
	}
	for _, listed := range chosen.Backup.Status.AllSnapshots() {
		if !listed.Imported { // An import has the revisions of another cluster.
			floor = max(floor, listed.Revision)
		}
	}
	if r.restoreFrom == nil {
		return floor, nil
	}
	newer, err := r.checkNewer(ctx, chosen)
	return max(floor, newer), err
}

// To check spec.etcd.restoreFrom, the newest maxNewer snapshots that were taken are read. maxNewerRead
// includes the imported and derived ones between them.
const maxNewer, maxNewerRead = 10, 100

// checkNewer returns the highest revision among newer snapshots of the same cluster or of this Etcd, so
// that clients never see the revision fall. A newer snapshot of a later Etcd with this name means that
// spec.etcd.restoreFrom was left in the manifest after an earlier restore.
func (r *Source) checkNewer(ctx context.Context, chosen Verified) (revision int64, _ error) {
	ctx, cancel := context.WithTimeout(ctx, storeTimeout)
	defer cancel()
	since := chosen.Name
	if chosen.Derived != nil { // Its name is later than its data.
		since = chosen.Derived.From
	}
	var names []string
	for info, err := range chosen.store.List(ctx, "etcd-") {
		if err != nil && !errors.Is(err, store.ErrDenied) { // Credentials that can only read objects are enough for a restore.
			return 0, err
		}
		if name, ok := snapshot.OfDescription(info.Name); ok && name > since && name != chosen.Name && !slices.Contains(names, name) {
			names = append(names[max(0, len(names)+1-maxNewerRead):], name)
		}
	}
	e, newest, read := r.State.Etcd, "", 0
	for _, name := range slices.Backward(names) {
		m, err := chosen.named(ctx, name)
		if err == nil && (m.IsImported() || m.Derived != nil) {
			continue
		}
		if read++; read > maxNewer {
			break
		}
		own := m.Namespace == e.Namespace && m.Cluster == e.Name
		switch {
		case errors.Is(err, store.ErrUnreachable):
			return 0, err
		case err != nil, !own && m.EtcdUID != chosen.EtcdUID:
		case own && m.EtcdUID != chosen.EtcdUID && !r.restoreFrom.AllowOutdated:
			return 0, outdatedError(name)
		default:
			revision, newest = max(revision, m.Revision), cmp.Or(newest, name)
		}
	}
	if newest != "" && r.restoreFrom.Target == nil {
		r.Out.Warn(v1alpha1.ReasonRestoreDoubtful, fmt.Sprintf("The store has a newer snapshot than %s: %s.", chosen.Name, newest))
	}
	return revision, nil
}

// otherRevisions returns the highest revision that clients may have seen and that no listed snapshot has: that of
// recorded changes, and that of the snapshot which a target was rewound from.
func (r *Source) otherRevisions(ctx context.Context, chosen Verified) (revision int64, _ error) {
	ctx, cancel := context.WithTimeout(ctx, storeTimeout)
	defer cancel()
	if chosen.Derived != nil {
		base, err := chosen.named(ctx, chosen.Derived.From)
		if errors.Is(err, store.ErrUnreachable) {
			return 0, err
		}
		revision = base.Revision // It is 0 if the base is gone.
	}
	if recorded := chosen.Backup.Status.Continuous; recorded != nil {
		for _, span := range recorded.Ranges {
			revision = max(revision, span.ToRevision)
		}
	}
	if r.restoreFrom == nil {
		return revision, nil
	}
	// A new Etcd has no backup's status to go by.
	e := r.State.Etcd
	for _, owner := range slices.Compact([]changes.Owner{{Namespace: chosen.Namespace, Cluster: chosen.Cluster}, {Namespace: e.Namespace, Cluster: e.Name}}) {
		recorded, err := changes.Archive{Store: chosen.store, Key: chosen.key, Owner: owner}.HighestRecorded(ctx)
		if err != nil && !errors.Is(err, store.ErrDenied) {
			return 0, err
		}
		revision = max(revision, recorded)
	}
	return revision, nil
}
