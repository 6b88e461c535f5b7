package plan

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/guard"
	"github.com/quorate/quorate/guard/restoring"
	"github.com/quorate/quorate/internal/controlplane"
	"github.com/quorate/quorate/internal/restore/prepare"
	"github.com/quorate/quorate/internal/snapshot"
)

// Then is what is recorded beside a snapshot.
type Then struct {
	Time     time.Time
	Revision int64
	// Members are those of etcd at the snapshot.
	Members        []guard.Member
	Quorate        string
	Authorities    restoring.Authorities
	KeyFingerprint string
	// Signed: a holder of the cluster's secrets wrote it. Unproved is why it is not to be
	// believed, empty if it is.
	Signed   bool
	Unproved string
}

// Secrets is what the secrets bundle says of the cluster as it is now.
type Secrets struct {
	Authorities    restoring.Authorities
	KeyFingerprint string
	// EarliestKey is the fingerprint of the key that the bundle gave first.
	EarliestKey string
}

// Now is the cluster's etcd as it is now. Alarms are by the names of its members.
type Now struct {
	Revision int64
	Alarms   []string
}

// Survey is what the control plane nodes say about being wiped.
type Survey struct {
	// JoinsAt are the addresses at which wiped nodes look for etcd, unless they discover each other.
	JoinsAt []string
	// DeadEndpoint is that of restore.DeadEndpoint.
	DeadEndpoint string
	// Unfit are the nodes that can never be wiped.
	Unfit []restoring.Silent
}

// facts is all that a plan is made of.
type facts struct {
	request  Request
	now      time.Time
	cluster  *v1alpha1.TalosCluster
	backup   *v1alpha1.TalosEtcdBackup
	snapshot v1alpha1.Snapshot
	listed   bool
	damaged  string
	gone     string // the newest one that is listed, if the store has it no more
	machines []v1alpha1.TalosMachine
	// own is the machine that the controller runs on, nil if it runs elsewhere.
	own         *v1alpha1.TalosMachine
	revision    int64 // of etcd now; 0 if not known
	unfinished  []restoring.Unfinished
	then        *Then
	secrets     Secrets
	alarms      []string
	survey      Survey
	marker      *restoring.OtherMarker
	found       *snapshot.Inspection // what is in the snapshot; nil if nobody could look
	differences *Differences
	unknown     []string
}

// plan decides all that a plan says.
func (f *facts) plan() *Plan {
	p := &Plan{
		Namespace: f.cluster.Namespace, Cluster: f.cluster.Name, Backup: f.backup.Name, Snapshot: f.snapshot.Name,
		SnapshotTime: f.snapshot.Time.UTC(), SnapshotRevision: f.snapshot.Revision, Signed: f.then != nil && f.then.Signed,
		Steps: f.steps(), Lost: f.lost(), ControlPlanes: f.controlPlanes(), Target: f.target(), ControllerOn: f.ownPlane(), Nodes: f.nodes(),
		Objects: f.differences, Alarms: f.alarms, Unknown: f.unknown, Blocked: restoring.Blocked(f.prospect()),
		ConfirmName: f.cluster.Name, OverrideRequired: true, RecoverCommand: f.recovery().Command(),
	}
	p.Warnings = f.warnings(p)
	return p
}

func (f *facts) prospect() restoring.Prospect {
	p := prepare.ProspectOf(f.cluster, f.backup, f.snapshot.Name, f.machines)
	p.Listed, p.Now, p.KeyNow, p.Quorate = f.listed, f.secrets.Authorities, f.secrets.KeyFingerprint, f.request.Quorate
	if f.then != nil && f.then.KeyFingerprint == f.secrets.EarliestKey {
		p.KeyNow = f.secrets.EarliestKey
	}
	p.Own, p.Unfound, p.Unfinished, p.Marker = f.ownPlane(), restoring.Unfound(f.planes(), f.ownPlane()), f.unfinished, f.marker
	p.Twins, p.Damaged, p.DeadEndpoint, p.Silent = restoring.Twins(f.planes()), f.damaged, f.survey.DeadEndpoint, f.survey.Unfit
	if t := f.then; t != nil {
		p.Then, p.KeyThen, p.TakenBy = t.Authorities, t.KeyFingerprint, t.Quorate
		p.Unproved, p.AllowUnproved = t.Unproved, f.request.AllowUnsigned
	}
	if f.found != nil {
		return prepare.Inspected(p, *f.found)
	}
	return p
}

func (f *facts) recovery() restoring.Recovery {
	return prepare.RecoveryOf(f.backup, f.snapshot.Name, f.machines)
}

func (f *facts) lost() Lost {
	l := Lost{Since: f.snapshot.Time.UTC(), Seconds: max(0, int64(f.now.Sub(f.snapshot.Time.Time).Seconds()))}
	if f.snapshot.Revision > 0 && f.revision >= f.snapshot.Revision {
		l.Revisions = f.revision - f.snapshot.Revision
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

// ownPlane is the approved control plane that the controller runs on.
func (f *facts) ownPlane() string {
	if f.own == nil || !controlplane.Approved(f.own) {
		return ""
	}
	return f.own.Name
}

// target is the one that etcd will be recovered on; of a single control plane that one.
func (f *facts) target() string {
	return cmp.Or(restoring.Target(f.planes(), f.ownPlane()), strings.Join(f.controlPlanes(), ""))
}

// planes are the approved control planes as a restore will see them.
func (f *facts) planes() (out []restoring.Node) {
	for _, m := range controlplane.Among(f.machines) {
		out = append(out, restoring.Node{Machine: m.Name, Address: controlplane.Address(m), Role: m.Spec.Role, PeerURLs: controlplane.Describe(m).PeerURLs, JoinsAt: f.survey.JoinsAt})
	}
	return out
}

// nodes tells the control planes of now from the members of then. A member that is no
// machine's was removed since; a machine without a member was added.
func (f *facts) nodes() Nodes {
	n := Nodes{Now: f.controlPlanes()}
	if f.then == nil || len(f.then.Members) == 0 {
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
		found := guard.MembersOf(f.then.Members, machines[name], others)
		for _, m := range found {
			kept[m.ID] = true
		}
		if len(found) == 0 {
			n.Added = append(n.Added, name)
		}
	}
	for _, m := range f.then.Members {
		n.Then = append(n.Then, m.Name)
		if !kept[m.ID] {
			n.Removed = append(n.Removed, m.Name)
		}
	}
	slices.Sort(n.Then)
	slices.Sort(n.Removed)
	return n
}
