package disks

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"time"

	"github.com/quorate/quorate/guard/restoring"
	"github.com/quorate/quorate/internal/restore"
	"github.com/quorate/quorate/internal/snapshot"
	"github.com/quorate/quorate/internal/snapshot/changes"
	"github.com/quorate/quorate/internal/snapshot/stored"
)

// Store makes the copy a safety snapshot. meta says whose it is, and which restore it undoes.
func (c Copy) Store(ctx context.Context, taking stored.Taking, meta snapshot.Meta) (snapshot.Meta, error) {
	meta.Time = taking.Now().UTC().Truncate(time.Second)
	meta.Name, meta.KeyFingerprint, meta.Quorum = snapshot.SnapshotName(meta.Time), taking.Key.Fingerprint(), &snapshot.Quorum{}
	meta, err := taking.StoreFile(ctx, meta, c.Path)
	if err != nil {
		return meta, fmt.Errorf("store the etcd data of %s as a safety snapshot: %w", c.Node.Machine, err)
	}
	return meta, nil
}

// Saver saves the disks of a restore whose etcd has lost its quorum since the first safety snapshot.
type Saver struct {
	Nodes restore.Nodes
	// Taking has the directory for the copies too.
	Taking stored.Taking
	// GivenUp names the nodes that may be wiped without a copy.
	GivenUp []string
}

// SaveDisks returns the safety snapshot with the latest writes, and what the marker keeps of the disks. It copies nothing if the disks
// are still as an earlier call has recorded them in known.
func (s Saver) SaveDisks(
	ctx context.Context, earlier string, known []restore.DiskRecord, nodes []restore.Node,
) (name string, records []restore.DiskRecord, err error) {
	nodes = slices.DeleteFunc(slices.Clone(nodes), func(n restore.Node) bool {
		return slices.ContainsFunc(s.GivenUp, func(name string) bool { return len(restoring.Named([]restore.Node{n}, name)) > 0 })
	})
	dir, err := os.MkdirTemp(s.Taking.Scratch, "disks-")
	if err != nil {
		return "", nil, local(err)
	}
	defer func() { err = errors.Join(err, os.RemoveAll(dir)) }()
	copier := Copier{Nodes: s.Nodes, Dir: dir}
	if len(known) > 0 && copier.checkUnchanged(ctx, nodes, known) == nil {
		return earlier, known, nil
	}
	was, err := changes.Archive{Store: s.Taking.Store, Key: s.Taking.Key}.Named(ctx, earlier)
	if err != nil {
		return "", nil, fmt.Errorf("read the metadata of %s: %w", earlier, err)
	}
	copier.KubernetesCA = was.Meta().Authorities.K8s
	var copies []Copy
	for _, n := range nodes {
		found, err := copier.Copy(ctx, n)
		if err != nil {
			return "", nil, err
		}
		if text := restoring.UnsavedText([]restoring.Disk{found.Disk}, restoring.DiskSilent, restoring.DiskUnreadable); text != "" {
			return "", nil, errors.New(text)
		}
		copies, records = append(copies, found), append(records, found.Record())
	}
	if name, err = s.store(ctx, was.Meta(), copies, records); err != nil {
		return "", nil, err
	}
	return name, records, copier.checkUnchanged(ctx, nodes, records)
}

// store notes the snapshots in records, which are in the order of copies. The newest log is stored last, so that it is the newest
// in the store. It takes the place of the earlier snapshot only if it has at least that one's writes.
func (s Saver) store(ctx context.Context, earlier snapshot.Meta, copies []Copy, records []restore.DiskRecord) (name string, _ error) {
	var all []restoring.Disk
	for _, c := range copies {
		all = append(all, c.Disk)
	}
	meta := snapshot.Meta{
		Namespace: earlier.Namespace, Cluster: earlier.Cluster, TalosClusterID: earlier.TalosClusterID, Authorities: earlier.Authorities,
		Quorate: earlier.Quorate, UndoOf: earlier.UndoOf,
	}
	name = earlier.Name
	for _, d := range slices.Backward(restoring.DisksToSave(all)) {
		i := slices.IndexFunc(copies, func(c Copy) bool { return c.Node.Address == d.Node.Address })
		saved, err := copies[i].Store(ctx, s.Taking, meta)
		if err != nil {
			return "", err
		}
		if records[i].Snapshot = saved.Name; saved.Revision >= earlier.Revision && !d.IsForeign {
			name = saved.Name
		}
	}
	return name, nil
}

// checkUnchanged fails if a disk has writes that it lacked when it was recorded. etcd may have a quorum that this process cannot reach.
func (c Copier) checkUnchanged(ctx context.Context, nodes []restore.Node, records []restore.DiskRecord) error {
	for _, n := range nodes {
		i := slices.IndexFunc(records, func(d restore.DiskRecord) bool { return d.Address == n.Address })
		if i < 0 {
			continue
		}
		switch hasChanged, _, err := c.HasChanged(ctx, n, records[i]); {
		case err != nil:
			return err
		case hasChanged:
			return fmt.Errorf("the etcd data on %s has changed since it was copied, so etcd may have a quorum; check port 2379", n.Machine)
		}
	}
	return nil
}
