package plan

import (
	"cmp"
	"slices"
	"strconv"
	"strings"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/guard"
	"github.com/quorate/quorate/guard/restoring"
	"github.com/quorate/quorate/internal/controlplane"
	"github.com/quorate/quorate/internal/restore/preflight"
)

// facts are what a plan is made of: the facts of the preflight, and those that only a plan shows.
type facts struct {
	*preflight.Facts
	request  Request
	now      time.Time
	cluster  *v1alpha1.TalosCluster
	backup   *v1alpha1.TalosEtcdBackup
	snapshot v1alpha1.Snapshot
	// gone is the newest snapshot in the backup's status, if an older one had to be chosen.
	gone     string
	machines []v1alpha1.TalosMachine
	// revision is the current revision of etcd, or 0 if it is unknown.
	revision    int64
	alarms      []string
	differences *Differences
	unknown     []string
	// skippedWorkers is a warning, or empty.
	skippedWorkers string
}

// plan decides all that a plan says.
func (f *facts) plan() *Plan {
	prospect := f.Prospect()
	p := &Plan{
		Namespace: f.cluster.Namespace, Cluster: f.cluster.Name, Backup: f.backup.Name, Snapshot: f.snapshot.Name,
		SnapshotTime: f.snapshot.Time.UTC(), SnapshotRevision: f.snapshot.Revision, Signed: f.Meta.Signature != "",
		RequestedTarget: f.request.Target, ResolvedTarget: f.Resolved(),
		Steps: f.steps(), Lost: f.lost(), WriteStopSeconds: TalosStop.Seconds(f.snapshot.RestoredSize()),
		ControlPlanes: f.controlPlanes(), Target: f.target(), ControllerOn: prospect.Own, Nodes: f.nodes(),
		Objects: f.differences, Alarms: f.alarms, Unknown: f.unknown, Blocked: restoring.Blocked(prospect),
		ApplicationData: prospect.ApplicationData,
		ConfirmName:     f.cluster.Name, OverrideRequired: true, RecoverCommand: prospect.Recovery.Command(),
	}
	if why := UnnamedStateBlocker(f.backup, f.snapshot); why != "" && f.request.Snapshot == "" && f.request.Target == nil {
		p.Blocked = slices.Insert(p.Blocked, 0, restoring.Block{Reason: restoring.BlockedUnnamed, Message: why})
	}
	p.Warnings = f.warnings(p, prospect)
	return p
}

// restored returns the time and the revision of the state that is restored. Each is zero if it is unknown. A
// revision from a snapshot's history gets that snapshot's time, which is a little later.
func (f *facts) restored() (time.Time, int64) {
	switch t := f.request.Target; {
	case t == nil && !f.snapshot.IsTaken():
		return time.Time{}, f.snapshot.Revision
	case t == nil:
		return f.snapshot.Time.UTC(), f.snapshot.Revision
	case f.Point != nil:
		return cmp.Or(f.Point.Time, f.snapshot.Time.Time).UTC().Truncate(time.Second), f.Point.Revision
	default:
		return cmp.Or(t.Time, &metav1.Time{}).UTC(), t.Revision
	}
}

func (f *facts) lost() Lost {
	since, revision := f.restored()
	l := Lost{Since: since}
	if !since.IsZero() {
		l.Seconds = max(0, int64(f.now.Sub(since).Seconds()))
	}
	if revision > 0 && f.revision >= revision {
		l.Revisions = f.revision - revision
	}
	return l
}

// named are the machines that pass, by name.
func (f *facts) named(pass func(m *v1alpha1.TalosMachine) bool) []string {
	names := []string{}
	for i := range f.machines {
		if pass(&f.machines[i]) {
			names = append(names, f.machines[i].Name)
		}
	}
	slices.Sort(names)
	return names
}

func (f *facts) controlPlanes() []string { return f.named(controlplane.Approved) }

func (f *facts) approved() []string {
	return f.named(func(m *v1alpha1.TalosMachine) bool { return m.Spec.Approved })
}

func (f *facts) workers() []string {
	return f.named(func(m *v1alpha1.TalosMachine) bool { return m.Spec.Approved && !controlplane.Approved(m) })
}

// approvedNodes has the names and addresses by which the approved machines' Nodes are recognized.
func (f *facts) approvedNodes() (nodes []restoring.Node) {
	for i := range f.machines {
		if m := &f.machines[i]; m.Spec.Approved {
			nodes = append(nodes, restoring.Node{NodeName: cmp.Or(m.Status.NodeName, m.Spec.Hostname), Address: controlplane.APIAddress(m)})
		}
	}
	return nodes
}

// target is the one that etcd will be recovered on; of a single control plane that one.
func (f *facts) target() string {
	return cmp.Or(restoring.Target(f.RestoreNodes(), f.Prospect().Own), strings.Join(f.controlPlanes(), ""))
}

// nodes tells the control planes of now from the members of then. A member that is no
// machine's was removed since; a machine without a member was added.
func (f *facts) nodes() Nodes {
	n := Nodes{Now: f.controlPlanes()}
	var then []guard.Member
	for _, m := range f.Meta.Members {
		id, _ := strconv.ParseUint(m.ID, 16, 64) // Without an ID, a member is recognized by its name and address.
		then = append(then, guard.Member{ID: id, Name: m.Name, PeerURLs: m.PeerURLs, Learner: m.Learner})
	}
	if len(then) == 0 {
		return n
	}
	machines := map[string]guard.Machine{}
	for _, m := range controlplane.Among(f.machines) {
		machines[m.Name] = controlplane.Describe(m)
	}
	kept := map[uint64]bool{}
	for _, name := range n.Now {
		var others []guard.Machine
		for other, m := range machines {
			if other != name {
				others = append(others, m)
			}
		}
		found := guard.MembersOf(then, machines[name], others)
		for _, m := range found {
			kept[m.ID] = true
		}
		if len(found) == 0 {
			n.Added = append(n.Added, name)
		}
	}
	for _, m := range then {
		n.Then = append(n.Then, m.Name)
		if !kept[m.ID] {
			n.Removed = append(n.Removed, m.Name)
		}
	}
	slices.Sort(n.Then)
	slices.Sort(n.Removed)
	return n
}
