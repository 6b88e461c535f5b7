// Package disks makes snapshots of the etcd data on Talos nodes' disks, through the Talos API. It needs no running etcd:
// a member that has restarted without a quorum serves no client. Package restoring decides what the copies are used for.
package disks

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"

	"github.com/quorate/quorate/guard"
	"github.com/quorate/quorate/guard/restoring"
	"github.com/quorate/quorate/internal/restore"
	"github.com/quorate/quorate/internal/snapshot"
	"github.com/quorate/quorate/internal/talos"
)

// Copier copies disks.
type Copier struct {
	Nodes restore.Nodes
	// Dir is a private directory for the copies, which are not encrypted. The caller erases it.
	Dir string
	// KubernetesCA is the fingerprint of the secrets bundle's.
	KubernetesCA string
}

// Copy is what is known of a disk.
type Copy struct {
	restoring.Disk
	// Path is the snapshot of a disk that is copied.
	Path     string
	logStamp string
}

// Record returns what a marker keeps of the copy.
func (c Copy) Record() restore.DiskRecord {
	return restore.DiskRecord{Address: c.Node.Address, LogStamp: c.logStamp, End: c.end()}
}

// end identifies the last entry of the log.
func (c Copy) end() string {
	if c.State != restoring.DiskCopied {
		return ""
	}
	return fmt.Sprintf("%x/%x/%d/%d/%d", c.ClusterID, c.MemberID, c.Term, c.Index, c.Revision)
}

// attempts is how often a copy is tried, because etcd writes to its files while it starts.
const attempts = 3

// Copy reads a node's disk. What is wrong with the node is in the result, and an error is this machine's or the context's.
func (c Copier) Copy(ctx context.Context, n restore.Node) (Copy, error) {
	dir, err := os.MkdirTemp(c.Dir, "disk-")
	if err != nil {
		return Copy{}, local(err)
	}
	member, found := filepath.Join(dir, "member"), Copy{}
	for range attempts {
		found, err = c.try(ctx, n, dir)
		if gone := os.RemoveAll(member); gone != nil {
			return found, local(gone)
		}
		if err == nil || errors.Is(err, snapshot.ErrDamaged) || errors.Is(err, errLocal) || ctx.Err() != nil || isSilence(err) {
			break
		}
	}
	switch {
	case err == nil:
		return found, nil
	case ctx.Err() != nil:
		return found, ctx.Err()
	case errors.Is(err, errLocal), errors.Is(err, snapshot.ErrWorker):
		return found, fmt.Errorf("copy the etcd data of %s: %w", n.Machine, err)
	case isSilence(err):
		return Copy{Disk: restoring.Disk{Node: n, State: restoring.DiskSilent, Why: err.Error()}}, nil
	}
	return Copy{Disk: restoring.Disk{Node: n, State: restoring.DiskUnreadable, Why: withoutDir(err, member)}}, nil
}

func isSilence(err error) bool {
	return errors.Is(err, talos.ErrUnreachable) || errors.Is(err, talos.ErrNotReady)
}

// HasChanged reports whether a disk may have writes that it lacked when it was recorded, and returns what it has now.
func (c Copier) HasChanged(ctx context.Context, n restore.Node, was restore.DiskRecord) (_ bool, now restoring.Disk, _ error) {
	if _, needed, hasData, err := c.list(ctx, n); err == nil && (!hasData || needed.logStamp() == was.LogStamp) {
		return false, now, nil
	}
	found, err := c.Copy(ctx, n) // etcd also touches its log when it starts.
	if found.Path != "" {
		err = errors.Join(err, os.RemoveAll(filepath.Dir(found.Path)))
	}
	isSame := found.State == restoring.DiskEmpty || found.State == restoring.DiskCopied && found.end() == was.End
	return !isSame, found.Disk, err
}

func (c Copier) list(ctx context.Context, n restore.Node) (_ restore.NodeClient, _ files, hasData bool, _ error) {
	client, err := c.Nodes.Node(n.Address)
	if err != nil {
		return nil, files{}, false, err
	}
	// The service comes first, so that a partition that is mounted in between is not missed.
	notReady := checkMounted(ctx, client, n)
	listed, hasData, err := client.EtcdFiles(ctx)
	if !hasData {
		err = cmp.Or(err, notReady)
	}
	return client, neededOf(listed), hasData, err
}

// checkMounted fails while etcd's own partition, if it has one, may not be mounted, so that its directory looks empty.
// Talos prepares the service only after it has mounted that partition.
func checkMounted(ctx context.Context, client restore.NodeClient, n restore.Node) error {
	if !slices.Contains(n.Volumes, "ETCD") {
		return nil
	}
	service, err := client.EtcdService(ctx)
	if err == nil && !slices.Contains([]string{"Preparing", "Running", "Finished", "Failed"}, service.State) {
		return fmt.Errorf("%w: its ETCD partition may not be mounted, because %s", talos.ErrNotReady, service)
	}
	return err
}

func (c Copier) try(ctx context.Context, n restore.Node, dir string) (Copy, error) {
	empty := Copy{Disk: restoring.Disk{Node: n, State: restoring.DiskEmpty}}
	from, needed, hasData, err := c.list(ctx, n)
	if err != nil || !hasData {
		return empty, err
	}
	member := filepath.Join(dir, "member")
	if err := needed.download(ctx, from, n.Machine, member); err != nil {
		return Copy{}, err
	}
	worker, path := &snapshot.Worker{}, filepath.Join(dir, "snapshot.db")
	var found snapshot.Replayed
	for _, database := range needed.databases {
		if err := os.Rename(filepath.Join(member, filepath.FromSlash(database.Name)), path); err != nil {
			return Copy{}, local(err)
		}
		var failed error
		if found, failed = worker.Replay(ctx, path, dir, needed.logSize()); failed == nil {
			err = nil
			break
		}
		err = errors.Join(err, fmt.Errorf("%s: %w", database.Name, failed))
	}
	if err != nil {
		return Copy{}, errors.Join(err, local(os.Remove(path)))
	}
	if found.Index == 0 && found.Keys == 0 { // The member has joined, and received nothing.
		empty.logStamp = needed.logStamp()
		return empty, nil
	}
	authorities, err := worker.KubernetesCAs(ctx, path)
	copied := Copy{Disk: diskOf(n, found), Path: path, logStamp: needed.logStamp()}
	copied.IsForeign = len(authorities) > 0 && !slices.Contains(authorities, c.KubernetesCA)
	return copied, err
}

func diskOf(n restore.Node, found snapshot.Replayed) restoring.Disk {
	d := restoring.Disk{
		Node: n, State: restoring.DiskCopied, ClusterID: found.ClusterID, MemberID: found.MemberID,
		Term: found.Term, Index: found.Index, Revision: found.Revision, IsDisputed: found.IsDisputed,
	}
	for _, m := range found.Members {
		id, _ := strconv.ParseUint(m.ID, 16, 64) // A member without an ID has no disk, and so counts as lost or silent.
		d.Members = append(d.Members, guard.Member{ID: id, Name: m.Name, PeerURLs: m.PeerURLs, Learner: m.Learner})
	}
	for _, hex := range found.Removed {
		if id, err := strconv.ParseUint(hex, 16, 64); err == nil {
			d.Removed = append(d.Removed, id)
		}
	}
	return d
}
