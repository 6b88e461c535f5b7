package offline

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/go-logr/logr"

	"github.com/quorate/quorate/guard"
	"github.com/quorate/quorate/guard/restoring"
	"github.com/quorate/quorate/internal/restore"
	"github.com/quorate/quorate/internal/restore/plan"
	"github.com/quorate/quorate/internal/restore/preflight"
	"github.com/quorate/quorate/internal/restore/prepare"
	"github.com/quorate/quorate/internal/snapshot"
)

// planNew looks at the nodes as they are before anything is begun.
func (r *Recovery) planNew(ctx context.Context) (*Plan, error) {
	switch {
	case r.Snapshot == "" && r.Target == nil && !r.isLocal() || len(r.Endpoints) == 0:
		return nil, fmt.Errorf("%w: the object store has no restore marker. To start a restore, specify --recover-quorum, --latest, "+
			"another target, --snapshot or --file, and the Talos API address of each control plane node with --node-endpoint",
			ErrIncomplete)
	case r.RecoverQuorum && r.WithoutUndo:
		return nil, fmt.Errorf("%w: --without-undo gives up the data that --recover-quorum needs. To give up one disk, "+
			"use --without-disk", ErrBlocked)
	}
	facts, services := r.gather(ctx)
	meta := facts.Meta
	if r.Target != nil && facts.Point == nil {
		return nil, fmt.Errorf("%w: %w", ErrBlocked, facts.Err())
	}
	if len(facts.Incomplete) == 0 && meta.Name == "" && !r.isLocal() {
		return nil, fmt.Errorf("%w: the object store has no complete snapshot named %s", ErrBlocked, facts.Snapshot)
	}
	p := &Plan{Cluster: meta.Cluster, Snapshot: meta.Name, SnapshotTime: meta.Time.UTC(), meta: meta, nodes: facts.RestoreNodes(), alive: runningEtcd(facts, services)}
	if meta.Signature == "" && facts.Prospect().Unproved == "" && !r.isLocal() {
		p.Warnings = append(p.Warnings, snapshot.UnsignedWarning)
	}
	// An earlier run without a backup has made this snapshot, so no controller knows the directory.
	p.RetiresMarker = r.At == nil && meta.Kind() == snapshot.KindSafety && meta.Namespace == ""
	if err := r.surveyNodes(ctx, p, facts, services); err != nil {
		return nil, err
	}
	p.work = &prepare.Preparation{
		Facts: facts, Store: r.Store, Key: r.Key, Folder: r.Folder, Worker: r.worker(), Log: logr.Discard(), Now: r.Now, Hold: r.Limits.Hold, Report: r.Preparing,
	}
	if err := r.inspect(ctx, p); err != nil {
		p.work.Close(ctx)
		return nil, err
	}
	target := restoring.FirstFound(p.nodes)
	p.LeftOut = restoring.LeftOutText(p.left, target.Address)
	p.Warnings = slices.Concat(p.Warnings, nodeWarnings(facts.Nodes, target, services[target.Address]), facts.Doubts())
	p.ResolvedTarget = facts.Resolved()
	prospect := facts.Prospect()
	if p.ApplicationData = prospect.ApplicationData; !p.RetiresMarker {
		p.Afterwards = strings.TrimSpace(prospect.BundleText() + " " + r.afterwards(facts))
	}
	p.deadline = restore.WriteStopDeadline(r.WriteStopDeadlineSeconds, facts.Size())
	p.describeSteps(r.WithoutUndo)
	return p, nil
}

// surveyNodes decides which nodes are wiped, and copies their disks. That takes long, so all other blockers come first.
func (r *Recovery) surveyNodes(ctx context.Context, p *Plan, facts *preflight.Facts, services map[string]restoring.Service) error {
	if r.RecoverQuorum && p.alive != nil {
		return fmt.Errorf("%w: etcd has a quorum (%s), so there is nothing to recover. "+
			"If that is an etcd that was bootstrapped by mistake, "+
			"power its nodes off, and exclude them with --without", ErrBlocked, named(nodesOf(p.alive.Members)))
	}
	blocked := facts.Err()
	others, err := p.leaveOutEndpoints(r.Without, facts)
	if err == nil && facts.Err() == nil {
		if err := r.copyDisks(ctx, p, facts.Nodes, services); err != nil {
			return err
		}
	}
	p.otherNames = others
	if err == nil && !r.needsMembersOfFile(p) && (facts.Err() == nil || p.alive != nil) { // Otherwise only the disks might know the names.
		err = p.leaveOutMembers()
	}
	if err != nil {
		return fmt.Errorf("%w: %w", ErrBlocked, errors.Join(blocked, err)) // The blockers may explain an unknown name.
	}
	if err := facts.Err(); err != nil {
		return fmt.Errorf("%w: %w", ErrBlocked, err)
	}
	// A silent node may be left out or may return before the user confirms, and a recovery has refusals of its own.
	if text := restoring.UnsavedText(p.surveyed(), restoring.DiskUnreadable); text != "" && !r.RecoverQuorum {
		return fmt.Errorf("%w: %s", ErrBlocked, text)
	}
	if r.needsMembersOfFile(p) {
		return nil
	}
	return p.checkMembers(ctx)
}

// needsMembersOfFile reports whether the checks of the members have to wait until the user's file is inspected.
func (r *Recovery) needsMembersOfFile(p *Plan) bool { return r.File != "" && p.alive == nil }

func (p *Plan) checkMembers(ctx context.Context) error {
	return cmp.Or(p.compare(), p.checkEndpoint(preflight.DeadEndpoint(ctx, p.nodes)))
}

// inspect puts the data to restore into the folder, and makes the checks that need its content.
func (r *Recovery) inspect(ctx context.Context, p *Plan) (err error) {
	facts := p.work.Facts
	if r.isLocal() {
		var release func() error
		if p.work.Local, release, err = r.openLocal(ctx, p); err != nil {
			return err
		}
		defer func() { err = errors.Join(err, release()) }()
	}
	p.work.Inspect(ctx)
	for _, d := range p.toSave() {
		facts.AddCurrentVolumesOf(ctx, r.worker(), p.copyOf(d).Path)
	}
	if err := facts.Err(); err != nil {
		return fmt.Errorf("%w: %w", ErrBlocked, err)
	}
	if r.isLocal() {
		r.describeLocal(ctx, p, facts)
	}
	if r.RecoverQuorum {
		return nil
	}
	if r.needsMembersOfFile(p) {
		if err := p.leaveOutMembers(); err != nil {
			return fmt.Errorf("%w: %w", ErrBlocked, err)
		}
		if err := p.checkMembers(ctx); err != nil {
			return err
		}
	}
	p.describeDisks(facts.Found.Revision, "the restored state")
	wantsLatest := r.Target == nil || r.Target.Latest
	if save := p.toSave(); wantsLatest && p.alive == nil && len(save) > 0 && save[0].Revision > facts.Found.Revision {
		p.Warnings = append(p.Warnings, save[0].Node.Machine+" has later writes than the restored state. To keep them, "+
			"use --recover-quorum instead.")
	}
	return nil
}

// leaveOutEndpoints takes out the endpoints that are not to be wiped, and returns the other names.
func (p *Plan) leaveOutEndpoints(names []string, facts *preflight.Facts) (others []string, _ error) {
	for _, name := range names {
		i := restoring.Named(p.nodes, name)
		if len(i) != 1 {
			others = append(others, name)
			continue
		}
		p.nodes[i[0]].MemberID = 0 // For an excluded node, the field means a member of the recovered etcd.
		p.left, p.nodes = append(p.left, p.nodes[i[0]]), slices.Delete(slices.Clone(p.nodes), i[0], i[0]+1)
		facts.Nodes = slices.Delete(facts.Nodes, i[0], i[0]+1)
	}
	if len(p.nodes) == 0 {
		return nil, fmt.Errorf("%w: no endpoint would remain, and one is required to recover etcd", restoring.ErrLeaveOut)
	}
	return others, nil
}

// leaveOutMembers takes out members that no endpoint stands for.
func (p *Plan) leaveOutMembers() error {
	known := nodesOf(p.formerMembers())
	if p.alive != nil {
		known = nodesOf(p.alive.Members)
	}
	for _, name := range p.otherNames {
		i := restoring.Named(known, name)
		if len(i) != 1 {
			return fmt.Errorf("%w: machine %s not found. The endpoints are %s; the members are %s", restoring.ErrLeaveOut, name, named(p.nodes), named(known))
		}
		p.left = append(p.left, known[i[0]])
	}
	return nil
}

// compare refuses to begin where etcd has a member that no endpoint stands for: it would
// go on with the old data. Of an etcd that does not answer, the disks and the snapshot say who was in.
func (p *Plan) compare() error {
	if p.alive == nil {
		for _, m := range restoring.Unclaimed(slices.Concat(p.nodes, p.left), p.formerMembers()) {
			when := "according to the disks"
			if m.ID == 0 {
				when = "when the snapshot was taken"
			}
			p.Warnings = append(p.Warnings, fmt.Sprintf("%s was an etcd member %s, but matches no --node-endpoint. "+
				"If it is still a control plane node, add its endpoint or exclude it with --without.", named(nodesOf([]guard.Member{m})),
				when))
		}
		return nil
	}
	var texts []string
	for _, n := range nodesOf(restoring.Unclaimed(slices.Concat(p.nodes, p.left), p.alive.Members)) {
		texts = append(texts, fmt.Sprintf("%s is an etcd member but matches no --node-endpoint, so it would keep running the old etcd. Add its Talos API address, or exclude it with --without %s.", named([]restore.Node{n}), n.Machine))
	}
	if len(texts) > 0 {
		return fmt.Errorf("%w: %s", ErrBlocked, strings.Join(texts, " "))
	}
	return nil
}

// checkEndpoint refuses a dead cluster endpoint that is known to be a former node. Any other one gives a
// warning, because a virtual IP or a load balancer may only be down while the API is.
func (p *Plan) checkEndpoint(dead string) error {
	if dead == "" {
		return nil
	}
	host := restore.Node{Address: dead}.Host()
	former := slices.Concat(p.left, nodesOf(restoring.Unclaimed(p.nodes, p.formerMembers())))
	if slices.ContainsFunc(former, func(n restore.Node) bool { return n.IsAt(host) }) {
		return fmt.Errorf("%w: the cluster endpoint %s is a node that is not part of this restore, and cluster discovery is not available. After being wiped, the nodes could not find etcd. %s",
			ErrBlocked, dead, restoring.ChangeEndpoint)
	}
	p.Warnings = append(p.Warnings, fmt.Sprintf("The wiped nodes need the cluster endpoint %s to find etcd, and it does not accept connections. "+
		"That is expected of a virtual IP or a load balancer while the API is down. Otherwise, stop here. %s", dead, restoring.ChangeEndpoint))
	return nil
}

// formerMembers are those of the disks and of the snapshot, with each name once. Only the disks' members have IDs.
func (p *Plan) formerMembers() (out []guard.Member) {
	add := func(m guard.Member) {
		name := restoring.NodeOf(m).Machine
		if !slices.ContainsFunc(out, func(o guard.Member) bool { return restoring.NodeOf(o).Machine == name }) {
			out = append(out, m)
		}
	}
	for _, d := range restoring.DisksToSave(p.surveyed()) {
		for _, m := range d.Members {
			add(m)
		}
	}
	for _, m := range p.meta.Members {
		add(guard.Member{Name: m.Name, PeerURLs: m.PeerURLs, Learner: m.Learner})
	}
	return out
}

// describeSteps adds the steps, and what a living etcd would lose.
func (p *Plan) describeSteps(withoutUndo bool) {
	for _, d := range p.toSave() {
		p.Steps = append(p.Steps, fmt.Sprintf("Store the etcd data on the disk of %s as a safety snapshot", d.Node.Machine))
	}
	if p.alive != nil && !withoutUndo {
		p.Steps = append(p.Steps, "Take a safety snapshot of the current etcd data")
	}
	if p.alive != nil {
		p.Alive = &Alive{Revision: p.alive.Revision, Lost: max(0, p.alive.Revision-p.work.Facts.Found.Revision)}
		for _, m := range p.alive.Members {
			p.Alive.Members = append(p.Alive.Members, m.Name)
		}
	}
	p.WriteStopSeconds = plan.TalosStop.Seconds(max(p.meta.Size, p.meta.PlainSize))
	verified := "snapshot " + p.meta.Name
	switch {
	case p.ResolvedTarget != nil:
		verified = "the snapshot of " + p.ResolvedTarget.String()
	case p.Survivor != "":
		verified = "the snapshot of " + p.Survivor
	case p.File != "":
		verified = p.File
	}
	p.Steps = append(p.Steps, fmt.Sprintf("Verify %s, and store an encrypted copy in the object store", verified))
	if p.alive != nil && !withoutUndo {
		p.Steps = append(p.Steps, plan.WriteStopStep(p.deadline))
	}
	p.Steps = append(p.Steps,
		"Erase EPHEMERAL, with etcd's data, on "+strings.Join(restore.Addresses(p.nodes), ", ")+
			" in parallel; each node that has data reboots",
		plan.RecoveryStep(restoring.FirstFound(p.nodes).Address, p.WriteStopSeconds),
		"Wait until the other nodes have rejoined etcd",
		markerStep(p.RetiresMarker),
	)
}
