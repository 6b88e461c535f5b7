package offline

import (
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"os"
	"time"

	"github.com/quorate/quorate/guard/restoring"
	"github.com/quorate/quorate/internal/base/progress"
	"github.com/quorate/quorate/internal/restore/preflight"
	"github.com/quorate/quorate/internal/snapshot"
	"github.com/quorate/quorate/internal/snapshot/changes"
	"github.com/quorate/quorate/internal/snapshot/stored"
)

// This file has the two kinds of restore whose data does not come from the store: from a survivor, and from a user's file.

func (r *Recovery) isLocal() bool { return r.RecoverQuorum || r.File != "" }

// openLocal finds the data to restore, and returns the path of its snapshot, which is valid until release is called.
func (r *Recovery) openLocal(ctx context.Context, p *Plan) (path string, release func() error, _ error) {
	archive := changes.Archive{Store: r.Store, Key: r.Key, Owner: changes.Owner{TalosClusterID: r.ClusterID}}
	own, err := archive.OwnSnapshots(ctx)
	if err == nil {
		p.BackupRevision, err = archive.RevisionFloorWith(ctx, own)
	}
	if err != nil {
		return "", nil, fmt.Errorf("list the backups in the object store: %w", err)
	}
	var safety string
	for _, m := range own.Trusted { // The newest is last.
		if m.Kind() != snapshot.KindSafety { // An earlier attempt may have stored that one, without a backup.
			p.meta.Cluster, p.meta.Namespace, safety = m.Cluster, m.Namespace, ""
		} else if m.Revision == p.BackupRevision {
			safety = m.Name
		}
	}
	if r.File != "" {
		return r.openFile(ctx, p)
	}
	survey := restoring.Survey{
		Disks: p.surveyed(), LeftOut: p.left, BackupRevision: p.BackupRevision, SafetySnapshot: safety, Chosen: r.Survivor,
	}
	survivor, blocked := survey.Survivor()
	if blocked != "" {
		return "", nil, fmt.Errorf("%w: %s", ErrBlocked, blocked)
	}
	p.survivor, p.Survivor, p.meta.Time = &survivor, survivor.Node.Machine, r.Now().UTC().Truncate(time.Second)
	p.describeDisks(p.BackupRevision, "the backup")
	if p.BackupRevision > survivor.Revision {
		instead := "--latest"
		if safety != "" {
			instead = "--snapshot " + safety
		}
		newer := fmt.Sprintf("The backup is newer than the data on %s: it has revision %d, and %s has %d. "+
			"To keep those writes, replace --recover-quorum with %s.", p.Survivor, p.BackupRevision, p.Survivor, survivor.Revision, instead)
		if !r.AllowOutdated {
			return "", nil, fmt.Errorf("%w: %s To give them up, add --allow-outdated", ErrBlocked, newer)
		}
		p.Warnings = append(p.Warnings, newer)
	}
	return p.copyOf(survivor).Path, func() error { return nil }, nil
}

func (r *Recovery) openFile(ctx context.Context, p *Plan) (path string, release func() error, err error) {
	r.announce("checking " + r.File)
	file, err := stored.OpenFile(ctx, r.File, stored.FileOptions{Scratch: r.scratch(), MemberDatabase: true})
	if err != nil {
		return "", nil, fmt.Errorf("%w: %w", ErrBlocked, err)
	}
	defer func() {
		if err != nil {
			err = errors.Join(err, file.Close())
		}
	}()
	var modified time.Time
	if p.fileSum, modified, err = sumOf(ctx, r.File); err != nil {
		return "", nil, err
	}
	// The marker and the operation need a snapshot's name, although the store has no such object.
	p.File, p.meta.Time, p.meta.Name = r.File, modified, snapshot.SnapshotName(modified)
	if file.MemberDatabase {
		p.Warnings = append(p.Warnings, r.File+" is a member's database. It has no checksum, "+
			"and lacks the writes that were only in that member's Raft log.")
	}
	authorities, err := (&snapshot.Worker{SortDir: r.scratch()}).KubernetesCAs(ctx, file.Path)
	if err != nil {
		return "", nil, fmt.Errorf("%w: %s: %w", ErrBlocked, r.File, err)
	}
	doubt := restoring.OriginDoubt(r.File, authorities, r.Authorities.K8s)
	if doubt != "" && !r.TrustFile {
		return "", nil, fmt.Errorf("%w: %s If you know that the file is this cluster's, add --trust-file", ErrBlocked, doubt)
	}
	if doubt != "" {
		p.Warnings = append(p.Warnings, doubt)
	}
	return file.Path, file.Close, nil
}

// sumOf identifies a user's file.
func sumOf(ctx context.Context, path string) (sum string, modified time.Time, _ error) {
	file, err := os.Open(path)
	if err != nil {
		return "", modified, err
	}
	defer func() { _ = file.Close() }() // It is only read.
	info, err := file.Stat()
	if err != nil {
		return "", modified, err
	}
	hash := sha256.New()
	_, err = io.Copy(hash, progress.Reader(ctx, "reading "+path, info.Size(), file))
	return fmt.Sprintf("%x", hash.Sum(nil)), info.ModTime().UTC().Truncate(time.Second), err
}

// describeLocal completes the plan once the data is inspected. It names the cluster, and decides who ends the restore.
func (r *Recovery) describeLocal(ctx context.Context, p *Plan, facts *preflight.Facts) {
	found := facts.Found
	mayBeFound := p.meta.Cluster != "" || found.MoreBackups > 0 // The user can still point a backup to a backup's store.
	for _, b := range found.Backups {
		if b.Spec == nil {
			mayBeFound = true
			continue
		}
		at := snapshot.Meta{Cluster: b.Spec.Cluster, Namespace: b.Namespace}
		if p.meta.Cluster == "" && r.At != nil && r.leadsHere(at, *found) == "" {
			p.meta.Cluster, p.meta.Namespace, mayBeFound = at.Cluster, at.Namespace, true
		}
	}
	if p.meta.Cluster == "" {
		p.meta.Cluster = r.clusterName(ctx, p)
	}
	p.meta.Revision, p.meta.PlainSize = found.Revision, found.Size
	p.Cluster, p.SnapshotTime, p.Revision, facts.Meta = p.meta.Cluster, p.meta.Time, found.Revision, p.meta
	p.RetiresMarker = r.At == nil || !mayBeFound
	if p.File == "" {
		return
	}
	p.meta.Members = found.Members
	if p.RetiresMarker && len(found.CRDs) > 0 {
		p.Warnings = append(p.Warnings, "No controller finishes this restore, so Quorate resumes any unfinished work in the file, such as "+
			"the deletion of a TalosMachine. To hold that work instead, use the store of the cluster's backup.")
	}
	if p.BackupRevision > found.Revision {
		p.Warnings = append(p.Warnings, fmt.Sprintf("The backup is newer than %s: it has revision %d, and the file has %d.", p.File,
			p.BackupRevision, found.Revision))
	}
}

// clusterName returns the name in the nodes' configuration. It only has to be typed, so its lack prevents no recovery.
func (r *Recovery) clusterName(ctx context.Context, p *Plan) (name string) {
	ctx, cancel := context.WithTimeout(ctx, lookTimeout)
	defer cancel()
	for _, n := range p.nodes {
		if node, err := r.Nodes.Node(n.Address); err == nil && name == "" {
			name, _ = node.ClusterName(ctx)
		}
	}
	return cmp.Or(name, "talos")
}
