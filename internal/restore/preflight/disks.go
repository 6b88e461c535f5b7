package preflight

import (
	"cmp"
	"context"
	"fmt"
	"path"
	"slices"
	"time"

	"github.com/quorate/quorate/guard/restoring"
	"github.com/quorate/quorate/internal/base/parallel"
	"github.com/quorate/quorate/internal/restore"
)

const (
	// disksTimeout bounds the search of all nodes.
	disksTimeout = 2 * time.Minute
	// maxEntries is how many names of a directory are read.
	maxEntries = 1000
)

// disk is what a control plane node would lose, and which etcd it would start.
type disk struct {
	// isRead is false for a node that has not been asked.
	isRead            bool
	data              []restoring.Place
	image             string
	dataErr, imageErr error
}

// readDisks reads the disks of the control plane nodes that have responded, or of all of them.
func (f *Facts) readDisks(ctx context.Context, all bool) {
	ctx, cancel := context.WithTimeout(ctx, disksTimeout)
	defer cancel()
	parallel.For(len(f.Nodes), func(i int) {
		n := &f.Nodes[i]
		if api := n.api; api != nil && n.ControlPlane() && (all || n.Err == nil) {
			n.disk.isRead = true
			n.disk.image, n.disk.imageErr = api.EtcdImage(ctx)
			n.disk.data, n.disk.dataErr = findData(ctx, api, f.volumes.places)
		}
	})
}

// Recheck reads the disks again just before an offline restore begins, and returns Err. A node may have been
// unreachable for the plan, and the user may have taken a long time to confirm it.
func (f *Facts) Recheck(ctx context.Context) error {
	if !f.isOffline() {
		return nil
	}
	f.readDisks(ctx, true)
	return f.Err()
}

// findData returns the places on a node that have data which a restore erases. A place that cannot be read is an error only if the
// restore erases it, and does not hide the other places.
func findData(ctx context.Context, api restore.Describer, volumes []restoring.Place) (found []restoring.Place, failure error) {
	listings := listings{api, map[string][]string{}}
	userVolumes, err := listings.of(ctx, restoring.UserVolumes)
	if err != nil {
		return nil, err
	}
	var mounts restoring.Mounts
	for _, place := range restoring.Places(volumes, userVolumes) {
		entries, listErr := listings.of(ctx, place.Path)
		data := place.Data(entries)
		if mounts == nil && (len(data) > 0 || listErr != nil) {
			if mounts, err = api.Mounts(ctx); err != nil {
				return found, cmp.Or(listErr, err)
			}
		}
		if listErr != nil && mounts.IsErased(place.Path) {
			failure = cmp.Or(failure, listErr)
		}
		if slices.ContainsFunc(data, func(at string) bool { return mounts.IsErased(at) && !listings.isEmpty(ctx, at) }) {
			found = append(found, place)
		}
	}
	return found, failure
}

// listings are the directories of one node that have been read.
type listings struct {
	api     restore.Describer
	entries map[string][]string
}

// of lists a directory. It lists the parents first, so that thousands of volumes on other nodes cost a few calls.
func (l listings) of(ctx context.Context, dir string) ([]string, error) {
	if entries, ok := l.entries[dir]; ok {
		return entries, nil
	}
	if parent := path.Dir(dir); parent != "/" {
		siblings, err := l.of(ctx, parent)
		if err != nil || len(siblings) < maxEntries && !slices.Contains(siblings, path.Base(dir)) {
			return nil, err
		}
	}
	entries, err := l.api.Entries(ctx, dir, maxEntries)
	if err == nil {
		l.entries[dir] = entries
	}
	return entries, err
}

// isEmpty reports whether a path is known to be an empty directory, such as the pool that LINSTOR creates on a node without volumes.
func (l listings) isEmpty(ctx context.Context, at string) bool {
	entries, err := l.api.Entries(ctx, at, 1)
	return err == nil && len(entries) == 0
}

// withDisks adds what the disks have.
func (f *Facts) withDisks(p restoring.Prospect) restoring.Prospect {
	for _, n := range f.Nodes {
		for _, place := range n.disk.data {
			p.ApplicationData = append(p.ApplicationData, restoring.ApplicationData{Machine: n.Machine, Path: place.Path, Owner: place.Owner})
		}
		if n.disk.isRead && n.disk.imageErr == nil {
			p.EtcdImages = append(p.EtcdImages, restoring.EtcdImage{Machine: n.Machine, Image: n.disk.image})
		}
	}
	return p
}

// dataFailure says why applications' data may have been missed.
func (f *Facts) dataFailure() error {
	err := f.volumes.err
	for _, n := range f.Nodes {
		err = cmp.Or(err, n.disk.dataErr)
	}
	return err
}

const dataCheck = "check the control plane nodes for applications' data"

// Unchecked returns all checks that could not be made. Unlike Incomplete, it includes those of the disks, which are repeated.
func (f *Facts) Unchecked() []Failure {
	failures := slices.Clone(f.Incomplete)
	if err := f.dataFailure(); err != nil && !f.AllowApplicationDataLoss {
		failures = append(failures, Failure{dataCheck, fmt.Errorf("%w; to restore without this check, %s", err, f.prospect.AcceptLoss())})
	}
	if i := slices.IndexFunc(f.Nodes, func(n Node) bool { return n.disk.imageErr != nil }); i >= 0 {
		failures = append(failures, Failure{"compare the snapshot's etcd version with the nodes'", f.Nodes[i].disk.imageErr})
	}
	return failures
}

// dataDoubts warns of the gaps in the search that do not block the restore.
func (f *Facts) dataDoubts() (doubts []string) {
	if err := f.volumes.currentErr; err != nil {
		doubts = append(doubts,
			fmt.Sprintf("The data of volumes that are newer than the snapshot may be erased without being listed: %v.", err))
	}
	if !f.AllowApplicationDataLoss { // A node that has not responded yet is checked before the restore begins.
		return doubts
	}
	err := f.dataFailure()
	for _, n := range f.Nodes {
		if n.ControlPlane() && !n.disk.isRead && (n.Err != nil || n.api == nil) {
			err = cmp.Or(err, fmt.Errorf("%s cannot be reached", n.Machine))
		}
	}
	if err != nil {
		doubts = append(doubts, fmt.Sprintf("Could not %s, so more may be erased than is listed: %v.", dataCheck, err))
	}
	return doubts
}
