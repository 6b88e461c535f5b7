package source

import (
	"context"
	"errors"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/internal/backup"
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
	surveyed, err := r.surveyStores(ctx)
	if err != nil {
		return 0, err
	}
	rebuild, point := surveyed.result, backup.StateIn(chosen.Meta)
	warnings := rebuild.Warnings(point)
	switch err := rebuild.Store.Err; {
	case errors.Is(err, store.ErrDenied): // Credentials that can only read objects are enough for a restore.
		warnings = append(warnings, "The credentials cannot list the bucket, so Quorate could not check for newer data than "+chosen.Name+".")
	case err != nil:
		return 0, err
	}
	if err := rebuild.Check(point); err != nil {
		return 0, err
	}
	for _, warning := range warnings {
		r.Out.Warn(v1alpha1.ReasonRestoreDoubtful, warning)
	}
	r.Origin = rebuild.Origin(point)
	return max(floor, rebuild.Floor()), nil
}
