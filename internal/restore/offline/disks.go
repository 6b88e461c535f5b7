package offline

import (
	"context"
	"fmt"
	"path/filepath"
	"slices"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/guard"
	"github.com/quorate/quorate/guard/restoring"
	"github.com/quorate/quorate/internal/restore"
	"github.com/quorate/quorate/internal/restore/disks"
	"github.com/quorate/quorate/internal/restore/preflight"
	"github.com/quorate/quorate/internal/snapshot"
)

// Disk is what a plan shows of the etcd data on a node.
type Disk struct {
	Node  string              `json:"node"`
	State restoring.DiskState `json:"state"`
	// ClusterID is in hex. Term and Index are those of the last entry in the Raft log.
	ClusterID string `json:"cluster_id,omitempty"`
	Term      uint64 `json:"term,omitempty"`
	Index     uint64 `json:"index,omitempty"`
	Revision  int64  `json:"revision,omitempty"`
	// Text also compares the disk with the backup.
	Text string `json:"text"`
}

func (r *Recovery) scratch() string { return filepath.Dir(r.Folder.SnapshotPath()) }

func (r *Recovery) copier() disks.Copier {
	return disks.Copier{Nodes: r.Nodes, Dir: r.scratch(), KubernetesCA: r.Authorities.K8s}
}

func (r *Recovery) announce(step string) {
	if r.Preparing != nil {
		r.Preparing(step)
	}
}

// givenUp returns the addresses of the nodes that --without-disk names.
func (r *Recovery) givenUp(nodes []restore.Node) (addresses []string, _ error) {
	for _, name := range r.WithoutDisks {
		i := restoring.Named(nodes, name)
		if len(i) != 1 {
			return nil, fmt.Errorf("%w: --without-disk %s names none of the nodes to wipe, which are %s", ErrBlocked, name, named(nodes))
		}
		addresses = append(addresses, nodes[i[0]].Address)
	}
	return addresses, nil
}

// copyDisks copies the disks whose data no safety snapshot of a running etcd would have. With a quorum, those are the disks of the
// nodes that do not serve it. Somebody may have bootstrapped an empty etcd beside a survivor, and the nodes that an earlier restore
// left out still list the restored node as their member.
func (r *Recovery) copyDisks(ctx context.Context, p *Plan, nodes []preflight.Node, services map[string]restoring.Service) error {
	givenUp, err := r.givenUp(p.nodes)
	if err != nil || r.WithoutUndo {
		return err
	}
	for _, n := range nodes {
		found := disks.Copy{Disk: restoring.Disk{Node: n.Node}}
		switch {
		case p.isAliveCluster(n.Etcd.Members), p.isAliveCluster(services[n.Address].Members):
			continue
		case slices.Contains(givenUp, n.Address):
			found.State = restoring.DiskGivenUp
		case n.Err != nil:
			found.State, found.Why = restoring.DiskSilent, n.Err.Error()
		default:
			r.announce("reading the etcd data on the disk of " + n.Machine)
			if found, err = r.copier().Copy(ctx, n.Node); err != nil {
				return err
			}
		}
		// An empty node may join a running etcd at any time, and a member that is down may catch up with it.
		if p.alive == nil || found.State != restoring.DiskEmpty && !found.IsOfCluster(p.alive.Members) {
			p.copies = append(p.copies, found)
		}
	}
	return nil
}

// isAliveCluster reports whether a node's list of members is that of the running etcd.
func (p *Plan) isAliveCluster(members []guard.Member) bool {
	return p.alive != nil && len(members) == len(p.alive.Members) && !slices.ContainsFunc(members, func(m guard.Member) bool {
		return !slices.ContainsFunc(p.alive.Members, func(o guard.Member) bool { return o.ID == m.ID })
	})
}

func (p *Plan) surveyed() (all []restoring.Disk) {
	for _, c := range p.copies {
		all = append(all, c.Disk)
	}
	return all
}

func (p *Plan) copyOf(d restoring.Disk) disks.Copy {
	return p.copies[slices.IndexFunc(p.copies, func(c disks.Copy) bool { return c.Node.Address == d.Node.Address })]
}

// toSave returns the disks that become safety snapshots. Without a quorum, the first is the one that the marker names.
func (p *Plan) toSave() []restoring.Disk {
	save := restoring.DisksToSave(p.surveyed())
	if p.survivor == nil {
		return save
	}
	others := slices.DeleteFunc(save, func(d restoring.Disk) bool { return d.Node.Address == p.survivor.Node.Address })
	return append([]restoring.Disk{*p.survivor}, others...)
}

// describeDisks compares each disk with a revision, which is 0 if there is nothing to compare with.
func (p *Plan) describeDisks(revision int64, what string) {
	for _, d := range p.surveyed() {
		shown := Disk{Node: d.Node.Machine, State: d.State, Term: d.Term, Index: d.Index, Revision: d.Revision, Text: d.String()}
		if d.State == restoring.DiskCopied {
			shown.ClusterID = fmt.Sprintf("%x", d.ClusterID)
			shown.Text += comparison(d.Revision, revision, what)
		}
		p.Disks = append(p.Disks, shown)
	}
}

func comparison(revision, other int64, what string) string {
	switch {
	case other == 0:
		return ""
	case snapshot.IsRestoredSince(revision, other):
		return ", from before a restore that " + what + " follows"
	case snapshot.IsRestoredSince(other, revision):
		return ", from after a restore that " + what + " precedes"
	case revision > other:
		return fmt.Sprintf(", %d ahead of %s", revision-other, what)
	case revision < other:
		return fmt.Sprintf(", %d behind %s", other-revision, what)
	}
	return ", the same as " + what
}

// saveDisks stores the safety snapshots of the disks, and returns the metadata of the first of toSave. That one is
// stored last, so that it is the newest in the store.
func (r *Recovery) saveDisks(ctx context.Context, p *Plan, restoration string) (first snapshot.Meta, _ error) {
	if blocked := restoring.UnsavedText(p.surveyed(), restoring.DiskSilent, restoring.DiskUnreadable); blocked != "" {
		return first, fmt.Errorf("%w: %s", ErrBlocked, blocked)
	}
	taking := r.safetySnapshots().Taking()
	for _, d := range slices.Backward(p.toSave()) {
		var err error
		if first, err = p.copyOf(d).Store(ctx, taking, r.safetyMeta(p, restoration)); err != nil {
			return first, err
		}
		p.saved = append(p.saved, restore.DiskRecord{Address: d.Node.Address, Snapshot: first.Name})
	}
	return first, nil
}

// records returns what the marker keeps of the disks that are not given up.
func (p *Plan) records() (all []restore.DiskRecord) {
	for _, c := range p.copies {
		record := c.Record()
		if i := slices.IndexFunc(p.saved, func(s restore.DiskRecord) bool { return s.Address == record.Address }); i >= 0 {
			record.Snapshot = p.saved[i].Snapshot
		}
		if c.State != restoring.DiskGivenUp {
			all = append(all, record)
		}
	}
	return all
}

// checkUnchanged fails if a disk that is yet to be wiped may have writes that no safety snapshot has. The quorum may
// have returned for a while, as the user read the plan, or after the restore was interrupted. advice ends the message.
func (r *Recovery) checkUnchanged(ctx context.Context, m *restore.Marker, advice string) error {
	givenUp, err := r.givenUp(slices.Concat(m.ControlPlanes(), m.LeftOut))
	if err != nil || r.WithoutUndo || m.Step != v1alpha1.StepWiping {
		return err
	}
	// The files of a busy etcd cannot be copied, and the advice for such a disk would be to give it up.
	isOld := func(answer restore.Probe) bool { return !m.Reached(answer) }
	if m.IsDiskSnapshot(m.Pinned.Undo) && slices.ContainsFunc(r.probe(ctx, m), isOld) {
		return fmt.Errorf("%w: etcd has a quorum again, and may have new writes. %s", ErrBlocked, advice)
	}
	for _, n := range m.ControlPlanes() {
		i := slices.IndexFunc(m.Disks, func(d restore.DiskRecord) bool { return d.Address == n.Address })
		if i < 0 || n.Answered || slices.Contains(givenUp, n.Address) {
			continue
		}
		hasChanged, now, err := r.copier().HasChanged(ctx, n, m.Disks[i])
		switch {
		case err != nil:
			return err
		case !hasChanged, now.State == restoring.DiskSilent && n.ResetAt != nil: // That node is rebooting after its wipe.
		case now.State == restoring.DiskCopied:
			return fmt.Errorf("%w: the etcd data on %s has changed since it was copied, so etcd may have had a quorum again. %s",
				ErrBlocked, n.Machine, advice)
		default:
			return fmt.Errorf("%w: %s", ErrBlocked, restoring.UnsavedText([]restoring.Disk{now}, now.State))
		}
	}
	return nil
}
