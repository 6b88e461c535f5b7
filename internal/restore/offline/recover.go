// Package offline restores etcd without Kubernetes: from a secrets bundle, an
// object store and the addresses of the control planes. Where the store has the marker of
// a restore, that one goes on; else one is begun.
package offline

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/go-logr/logr"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/guard/restoring"
	"github.com/quorate/quorate/internal/restore"
	"github.com/quorate/quorate/internal/restore/disks"
	"github.com/quorate/quorate/internal/restore/plan"
	"github.com/quorate/quorate/internal/restore/prepare"
	"github.com/quorate/quorate/internal/restore/running"
	"github.com/quorate/quorate/internal/snapshot"
	"github.com/quorate/quorate/internal/store"
)

// Recovery is one run of the command.
type Recovery struct {
	Store store.Store
	// Offline names the store in the command that resumes a failed restore.
	Offline restoring.Recovery
	// At is where the store is; nil for one that no TalosEtcdBackup can name.
	At          *restoring.StoreSettings
	Key         *snapshot.Key
	Authorities snapshot.Fingerprints
	Nodes       restore.Nodes
	Etcd        restore.Etcd
	// Folder holds the snapshot in plain while this runs; the caller erases it.
	Folder *restore.Folder
	// Worker is a snapshot.Worker if it is nil.
	Worker prepare.Worker
	// Snapshot and Endpoints are what a person gave. With a marker neither is needed.
	Snapshot  string
	Endpoints []string
	// Target selects a time or a revision instead of Snapshot, which then names its base, if any.
	Target *v1alpha1.RestoreTarget
	// RecoverQuorum restores the newest log on the nodes' disks instead, or that of Survivor, which names a node.
	RecoverQuorum bool
	Survivor      string
	// AllowOutdated accepts a survivor that lacks writes which the backup has.
	AllowOutdated bool
	// File restores a user's file instead. TrustFile accepts one that cannot be shown to be this cluster's.
	File      string
	TrustFile bool
	// Abandon gives up the restore of the marker instead of resuming it.
	Abandon bool
	// WithoutDisks are nodes that may be wiped without a copy of their etcd data.
	WithoutDisks []string
	// Without are machines that it is done without from here on.
	Without []string
	// AllowUnsigned lets a snapshot pass for which nobody can vouch.
	AllowUnsigned bool
	// AllowApplicationDataLoss accepts that a new restore erases applications' data on the nodes.
	AllowApplicationDataLoss bool
	// AdoptMarker takes a restore over whose marker has no signature that fits.
	AdoptMarker bool
	// WithoutUndo: no snapshot is taken that leads back, and that of a resumed restore is not completed.
	WithoutUndo bool
	// WriteStopDeadlineSeconds is 0 for the default, or for the deadline of the restore that is resumed.
	WriteStopDeadlineSeconds int32
	// Members give the snapshot that leads back.
	Members restore.Members
	// ClusterID is the Talos cluster's, of the bundle.
	ClusterID string
	// Requester is who runs this, Quorate the version.
	Requester, Quorate string
	Limits             running.Limits
	Report             func(running.Progress)
	// Preparing is told what is done before the restore begins; it may be nil.
	Preparing func(string)
	Now       func() time.Time
}

var (
	// ErrIncomplete means that the store has no marker, and the snapshot or the nodes were not given.
	ErrIncomplete = errors.New("there is no restore to resume")
	// ErrOther means that the store has the marker of another restore.
	ErrOther = errors.New("another restore is in progress")
	// ErrBlocked means that the snapshot cannot be restored on this cluster.
	ErrBlocked = errors.New("the restore cannot start")
)

// Plan is what a run would do.
type Plan struct {
	Cluster string `json:"cluster"`
	// Snapshot is empty in the plan of a new restore from a Survivor, which is a node, or from a File. Revision is then
	// that of the data, and BackupRevision the highest in the store.
	Snapshot       string `json:"snapshot"`
	Survivor       string `json:"survivor,omitempty"`
	File           string `json:"file,omitempty"`
	Revision       int64  `json:"revision,omitempty"`
	BackupRevision int64  `json:"backup_revision,omitempty"`
	// Disks are those whose data no running etcd has.
	Disks []Disk `json:"disks,omitempty"`
	// RetiresMarker is set if the command ends the restore itself, and Abandons if it only gives the restore up.
	RetiresMarker bool `json:"retires_marker,omitempty"`
	Abandons      bool `json:"abandons,omitempty"`
	// SnapshotTime is when it was taken.
	SnapshotTime time.Time `json:"snapshot_time"`
	// ResolvedTarget is the state that a target selects. Snapshot is then its base.
	ResolvedTarget *v1alpha1.ResolvedTarget `json:"resolved_target,omitempty"`
	// GoesOn: there is a marker, at Step, of which Owner may act until Until.
	GoesOn bool      `json:"goes_on"`
	Step   string    `json:"step,omitempty"`
	Owner  string    `json:"owner,omitempty"`
	Until  time.Time `json:"until,omitzero"`
	// Failure is why it stopped, empty if it did not say.
	Failure string   `json:"failure,omitempty"`
	Steps   []string `json:"steps"`
	// WriteStopSeconds estimates how long the Kubernetes API rejects writes, apart from the nodes' reboot. A
	// restore that is resumed has no estimate.
	WriteStopSeconds int64 `json:"write_stop_seconds,omitempty"`
	// LeftOut says of each machine that is left out what a person has to do with it.
	LeftOut []string `json:"left_out,omitempty"`
	// Alive is the etcd that would be thrown away, if one answers.
	Alive *Alive `json:"alive,omitempty"`
	// ApplicationData is what a new restore has found on the partitions that it wipes.
	ApplicationData []restoring.ApplicationData `json:"application_data,omitempty"`
	// Warnings are what may keep it from its end.
	Warnings []string `json:"warnings,omitempty"`
	// Afterwards is what a person has to do once the API answers.
	Afterwards string `json:"afterwards,omitempty"`

	meta snapshot.Meta
	// nodes are those to wipe, left those to leave out; alive is what etcd said.
	nodes, left []restore.Node
	alive       *restore.Probe
	// otherNames are the names of --without that match no endpoint.
	otherNames []string
	// copies are the disks of a new restore, survivor is the one to restore, and saved has their snapshots once they are stored.
	copies   []disks.Copy
	survivor *restoring.Disk
	saved    []restore.DiskRecord
	fileSum  string
	// marker is that of a restore that has begun, as the plan shows it.
	marker *restore.Marker
	// work is the preparation of a new restore.
	work *prepare.Preparation
	// deadline limits the write stop of a new restore.
	deadline time.Duration
	// epoch is the number of the restore.
	epoch int64
	// adopted is the marker that a person vouches for, as the plan shows it; version is its.
	adopted *restore.Marker
	version store.Version
}

// Alive is an etcd that has a quorum.
type Alive struct {
	Members []string `json:"members"`
	// Revision is where it is, 0 if it cannot be reached from here; Lost is how many
	// revisions it has had since the snapshot.
	Revision int64 `json:"revision"`
	Lost     int64 `json:"lost"`
}

// Prepare reads the store and says what Run would do. It changes nothing but this
// process's folder, where the snapshot is checked.
func (r *Recovery) Prepare(ctx context.Context) (*Plan, error) {
	m, version, err := r.markers().Load(ctx)
	var unproved *restore.UnprovedError
	if errors.As(err, &unproved) && r.AdoptMarker {
		m, err = unproved.Claimed, nil
	}
	switch {
	case errors.Is(err, restore.ErrNoMarker) && r.Abandon:
		return nil, fmt.Errorf("there is no restore to give up: %w in the object store", err)
	case errors.Is(err, restore.ErrNoMarker):
		return r.planNew(ctx)
	case err != nil:
		return nil, err
	case r.Abandon:
		return planAbandon(m, version), nil
	}
	if err := r.checkSame(ctx, m); err != nil {
		return nil, err
	}
	isDown := m.Step != v1alpha1.StepWiping && m.Step != v1alpha1.StepRecovering &&
		!slices.ContainsFunc(r.probe(ctx, m), m.Reached)
	if isDown && r.RecoverQuorum {
		return nil, fmt.Errorf("%w: it has already recovered etcd from the data of %s as of %s, and that etcd does not respond. "+
			"If it has lost its quorum since, give that restore up with --abandon, and run this command again. "+
			"To resume that restore instead, omit --recover-quorum", ErrOther, m.Snapshot.Survivor, m.Snapshot.Time.UTC().Format(time.RFC3339))
	}
	shown := *m // the job leaves machines out by itself
	shown.WriteStopDeadlineSeconds = cmp.Or(r.WriteStopDeadlineSeconds, m.WriteStopDeadlineSeconds)
	p, err := r.planOn(&shown)
	if err != nil {
		return nil, err
	}
	p.epoch, p.Warnings = m.Epoch, r.checkPort(ctx, shown.Target, shown.Node(shown.Target).Address)
	if isDown && shown.LeftOutAt != nil {
		p.Warnings = append(p.Warnings, "The recovered etcd does not respond. Unless it regains a quorum within five minutes, its nodes are "+
			"wiped again without a copy, and all writes since the restore are lost. To keep them, use --abandon and then --recover-quorum.")
	}
	if unproved != nil {
		p.adopted, p.version = m, version
		p.Warnings = append(p.Warnings, fmt.Sprintf("The origin of the restore marker cannot be verified: %s. Continue only if you trust this entire plan, especially the list of nodes to wipe.", unproved.Why))
	}
	return p, nil
}

func (r *Recovery) markers() restore.Markers { return restore.Markers{Store: r.Store, Key: r.Key} }

// checkSame fails if the command asks for other data than the marker's restore has.
func (r *Recovery) checkSame(ctx context.Context, m *restore.Marker) error {
	if r.File != "" {
		if sum, _, err := sumOf(ctx, r.File); err != nil {
			return fmt.Errorf("%w. Omit --file to resume the restore that is in progress", err)
		} else if sum != m.Snapshot.FileSum {
			return r.other(m)
		}
	}
	is := m.Snapshot
	survivor := slices.DeleteFunc(slices.Concat(m.Nodes, m.LeftOut), func(n restore.Node) bool { return n.Machine != is.Survivor })
	if r.Snapshot != "" && r.Snapshot != is.Name || r.Target != nil && (is.Target == nil || r.Target.String() != is.Target.String()) ||
		r.RecoverQuorum && is.Survivor == "" || r.Survivor != "" && len(restoring.Named(survivor, r.Survivor)) == 0 {
		return r.other(m)
	}
	return nil
}

// other names the restore that is on its way.
func (r *Recovery) other(m *restore.Marker) error {
	what, flags := "snapshot "+m.Snapshot.Name, "--snapshot"
	switch is := m.Snapshot; {
	case is.Target != nil:
		what = fmt.Sprintf("%s from %s", is.Target, what)
	case is.Survivor != "":
		what = "the data of " + is.Survivor
	case is.FileSum != "":
		what = "a file with the SHA-256 " + is.FileSum
	}
	switch {
	case r.RecoverQuorum:
		flags = "--recover-quorum and --survivor"
	case r.File != "":
		flags = "--file"
	case r.Target != nil || m.Snapshot.Target != nil:
		flags += " and the target"
	}
	return fmt.Errorf("%w: %s, step %s. Omit %s to resume that restore, or give it up first with --abandon", ErrOther, what, m.Step, flags)
}

// planOf describes the restore of a marker.
func planOf(m *restore.Marker) *Plan {
	return &Plan{
		Cluster: m.Cluster, Snapshot: m.Snapshot.Name, SnapshotTime: m.Snapshot.Time.UTC(), ResolvedTarget: m.Snapshot.Resolved,
		Survivor: m.Snapshot.Survivor, GoesOn: true, Step: string(m.Step), Owner: m.Owner.Identity, Until: m.Owner.Expires.UTC(),
		Failure: m.Failure,
		marker:  m, fileSum: m.Snapshot.FileSum,
	}
}

// planOn has m do without what is to be left out, as the job will.
func (r *Recovery) planOn(m *restore.Marker) (*Plan, error) {
	p := planOf(m)
	p.RetiresMarker = m.RetiredByCommand
	before := m.LeftOut
	if err := m.LeaveOut(r.Without, r.Now()); err != nil {
		return nil, fmt.Errorf("%w: %w", ErrBlocked, err)
	}
	p.Steps = []string{fmt.Sprintf("Take over the restore from %s, which can then no longer act on it", m.Owner.Name())}
	if left := m.LeftOut[len(before):]; len(left) > 0 {
		p.Steps = append(p.Steps, fmt.Sprintf("Exclude %s from the rest of the restore", named(left)))
	}
	if m.Step == v1alpha1.StepWiping && m.Pinned.Undo != "" {
		step := plan.WriteStopStep(m.WriteStopDeadline()) + " (skipped if etcd has no quorum)"
		if r.WithoutUndo {
			step = fmt.Sprintf("Do not complete safety snapshot %s (--without-undo); the writes since that snapshot will be lost", m.Pinned.Undo)
		}
		p.Steps = append(p.Steps, step)
	}
	p.Steps = append(p.Steps,
		fmt.Sprintf("Resume at step %s on %s; the recovery target is %s", m.Step, named(m.Nodes), m.Target),
		markerStep(p.RetiresMarker),
	)
	p.LeftOut = m.LeftOutText()
	return p, nil
}

func named(nodes []restore.Node) string {
	var out []string
	for _, n := range nodes {
		out = append(out, n.Machine+" ("+n.Address+")")
	}
	return strings.Join(out, ", ")
}

func (r *Recovery) worker() prepare.Worker {
	return cmp.Or[prepare.Worker](r.Worker, &snapshot.Worker{})
}

// Run does what the plan says. The error is of what went wrong before anything was
// changed or after etcd was recovered, or the context's.
func (r *Recovery) Run(ctx context.Context, p *Plan) (running.Result, error) {
	if p.Abandons {
		return r.abandon(ctx, p)
	}
	identity, err := r.Folder.Identity()
	if err != nil {
		return running.Result{}, err
	}
	if !p.GoesOn {
		if err := r.begin(ctx, p, identity); err != nil {
			return running.Result{}, fmt.Errorf("%w; nothing was changed on the nodes", err)
		}
	} else if err := r.checkUnchanged(ctx, p.marker, "Give this restore up with --abandon, and start again"); err != nil {
		return running.Result{}, err
	}
	if p.adopted != nil {
		if _, err := r.markers().Save(ctx, p.adopted, p.version); err != nil {
			return running.Result{}, fmt.Errorf("%w; nothing was changed on the nodes. If an older version of Quorate is still running the restore, wait for it to finish or stop it", err)
		}
	}
	job := &running.Job{
		Nodes: r.Nodes, Etcd: r.Etcd, Store: r.Store, Key: r.Key, Epoch: p.epoch, Desk: r.Folder, Identity: identity, Process: r.Requester, Ordered: p.GoesOn, Without: r.Without, Log: logr.Discard(), Limits: r.Limits, Report: r.Report,
		Offline: r.Offline, WriteStopDeadlineSeconds: r.WriteStopDeadlineSeconds, WithoutUndo: r.WithoutUndo,
		Safety:  running.NewSafety(r.safetySnapshots(), r.Nodes, r.WithoutDisks),
		Decrypt: func(from io.Reader) (io.Reader, error) { return snapshot.Open(from, r.Key) },
	}
	result, err := job.Run(ctx)
	if err == nil && result.Outcome == running.Done && p.RetiresMarker {
		err = r.retire(ctx, p.epoch)
	}
	return result, err
}
