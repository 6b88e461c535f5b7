package recovery

import (
	"context"
	"errors"
	"fmt"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/internal/store"
)

// The pods of a restore read one object. So a restore of a safety snapshot that is still in parts first merges
// them, as a build, while nothing has stopped.

// mergingError is the message for a restore that waits for the merge.
type mergingError string

func (e mergingError) Error() string { return string(e) }

// mergeOf stands for a merge where a build expects a target. No user's target selects nothing.
func mergeOf(name v1alpha1.SnapshotName) v1alpha1.RestoreTarget {
	return v1alpha1.RestoreTarget{BaseSnapshot: name}
}

// awaitMerge starts the merge if this process has not. It returns a mergingError, or why the merge has failed.
func (r *Reconciler) awaitMerge(ctx context.Context, name v1alpha1.SnapshotName) error {
	var token string
	if r.operation != nil {
		token = string(r.operation.UID)
	} else {
		token = restoreFromToken(r.State)
	}
	b, err := r.ensureBuild(ctx, token, mergeOf(name), nil)
	if err != nil {
		return err
	}
	text := fmt.Sprintf("Merging the parts of snapshot %s.", name)
	switch at := b.current(); {
	case b.target != mergeOf(name), at.isBuilt():
		r.Memory.StopBuild()
	case at.err != nil:
		r.retryBuild(b, buildRetry)
		return buildError{at.err}
	case at.step != "":
		text += " Quorate is " + at.step + "."
	}
	return mergingError(text)
}

func (b *build) merge(ctx context.Context) (*v1alpha1.ResolvedTarget, error) {
	name := b.target.BaseSnapshot
	parts, err := b.archive.ReadParts(ctx, string(name))
	if errors.Is(err, store.ErrNotFound) { // The backup has merged and deleted them.
		err = nil
	} else if err == nil {
		_, err = b.archive.Merge(ctx, parts, b.derivation.Now)
	}
	if errors.Is(err, store.ErrDenied) {
		err = fmt.Errorf("snapshot %s is still stored in parts, and merging them needs credentials that can write to the bucket. With read-only credentials, wait until its EtcdBackup has merged them: %w", name, err)
	}
	return &v1alpha1.ResolvedTarget{Snapshot: name}, err
}
