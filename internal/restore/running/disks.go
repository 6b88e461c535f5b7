package running

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/quorate/quorate/guard/restoring"
	"github.com/quorate/quorate/internal/base/conditions"
	"github.com/quorate/quorate/internal/restore"
)

// diskPatience is how long the copies are tried again, which lets a node finish a reboot.
const diskPatience = 3 * time.Minute

var errDisksUnsaved = errors.New("etcd has lost its quorum, and its last writes cannot be saved")

// needsDisks reports whether the first wipe would erase writes that only the members' disks have.
func (r *run) needsDisks(d restoring.Decision) bool {
	return r.safetyPhase == safetyLacksQuorum && wipes(d) && len(r.servingNodes()) == 0 && !r.isWipeRequested()
}

// saveDisks fails with errDisksUnsaved once it has failed for diskPatience. The earlier safety snapshot stays in the store.
func (r *run) saveDisks(ctx context.Context) error {
	m, nodes := r.marker, r.marker.ControlPlanes()
	var known, records []restore.DiskRecord
	if m.IsDiskSnapshot(m.Pinned.Undo) {
		known = m.Disks
	}
	name, failure, err := r.updateSnapshot(ctx, "checking that a safety snapshot has the members' disks, because etcd has no quorum",
		func(ctx context.Context, earlier string, _ []restore.Node) (name string, err error) {
			name, records, err = r.Safety.SaveDisks(ctx, earlier, known, nodes)
			return name, err
		})
	switch {
	case err != nil:
		return err
	case failure != nil:
		return r.disksFailed(failure)
	}
	r.safetyPhase, r.disksFailSince, m.Disks, m.Pinned.Undo = safetyFromDisks, time.Time{}, records, name
	if m.IsDiskSnapshot(name) && len(records) == len(nodes) && len(m.LeftOut) == 0 {
		m.Pinned.UndoWarning = ""
	}
	return r.save(ctx, true)
}

func (r *run) disksFailed(failure error) error {
	if r.disksFailSince.IsZero() {
		r.disksFailSince = r.Clock.Now()
	}
	if r.Clock.Since(r.disksFailSince) < diskPatience {
		return fmt.Errorf("copy the members' disks, because etcd has no quorum: %w", failure)
	}
	return fmt.Errorf("%w: %s. To give up those writes, resume with --without-undo. No node was wiped",
		errDisksUnsaved, strings.TrimSuffix(conditions.OneLine(failure), "."))
}
