package source

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/internal/base/conditions"
	"github.com/quorate/quorate/internal/snapshot"
	"github.com/quorate/quorate/internal/snapshot/changes"
)

// chooseSource sets the Etcd whose snapshots and changes spec.etcd.restoreFrom uses, and returns the snapshots of all Etcds.
func (b *build) chooseSource(ctx context.Context) (changes.Snapshots, error) {
	all, err := b.archive.AllSnapshots(ctx)
	if err != nil {
		return all, err
	}
	source, err := b.newEtcd.sourceAmong(all.Trusted, b.target)
	b.archive.Owner.Namespace, b.archive.Owner.Cluster, _ = strings.Cut(source, "/")
	return all, err
}

// newEtcd is an Etcd with spec.etcd.restoreFrom.
type newEtcd struct {
	// name and source are NAMESPACE/NAME.
	name, source  string
	allowOutdated bool
	// hasAuth is set if spec.etcd.auth decides about authentication, and not the snapshot.
	hasAuth bool
}

func ownerOf(m snapshot.Meta) string { return m.Namespace + "/" + m.Cluster }

// sourceAmong returns sourceEtcd, or else the only Etcd that the snapshots can mean.
func (e *newEtcd) sourceAmong(all []snapshot.Meta, target v1alpha1.RestoreTarget) (string, error) {
	if e.source != "" {
		return e.source, nil
	}
	found := map[string]bool{}
	for _, m := range all {
		if m.TalosClusterID == "" && (target.BaseSnapshot == "" || m.Name == string(target.BaseSnapshot)) {
			found[ownerOf(m)] = true
		}
	}
	switch owners := slices.Sorted(maps.Keys(found)); len(owners) {
	case 0:
		return "", fmt.Errorf("the store has no %s that is signed with this identity", strings.TrimSpace("snapshot "+string(target.BaseSnapshot)))
	case 1:
		return owners[0], nil
	default:
		return "", fmt.Errorf("the store has snapshots of several Etcds (%s); choose one with spec.etcd.restoreFrom.sourceEtcd", conditions.List(owners, 5))
	}
}

// resolveForNewEtcd refuses a point that is probably not what the manifest was written for.
func (b *build) resolveForNewEtcd(ctx context.Context, all changes.Snapshots) (changes.Point, error) {
	e := b.newEtcd
	p, err := b.archive.Resolve(ctx, b.target)
	switch {
	case errors.Is(err, changes.ErrTarget) && b.mayBeRecordedSoon(ctx):
		return p, InProgressError(fmt.Sprintf("Waiting for the recording to reach %s in the object store, which can be five minutes behind an idle cluster.", conditions.Time(b.target.Time.Time)))
	case err != nil:
		return p, err
	case p.MayOpen() && !e.hasAuth && b.target.BaseSnapshot == "":
		return p, fmt.Errorf("the source may have required authentication at the target, and the restore would disable authentication. "+
			"Set spec.etcd.auth, or accept that by setting spec.etcd.restoreFrom.target.baseSnapshot to %s", p.Base.Name)
	case e.allowOutdated:
		return p, nil
	}
	if err := checkOutdated(e.name, p.Base, all); err != nil {
		return p, err
	}
	return p, b.archive.CheckSuccessor(ctx, p, b.target)
}

// storeLag is how long the store may lack a time that a backup's status lists, with a minute for the upload.
const storeLag = 6 * time.Minute

// mayBeRecordedSoon reports whether the target is a recent time after all ranges.
func (b *build) mayBeRecordedSoon(ctx context.Context) bool {
	at := b.target.Time
	if at == nil || b.began.Sub(at.Time).Abs() >= storeLag {
		return false
	}
	var ranges []changes.Range
	err := b.archive.UseIndex(ctx, func(x *changes.Index) error {
		ranges = x.Ranges()
		return nil
	})
	return err == nil && !slices.ContainsFunc(ranges, func(r changes.Range) bool { return !at.After(r.To) })
}
