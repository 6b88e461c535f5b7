// Package restoring decides about a live restore of a cluster's etcd: what stands in
// its way before it begins, and what is done next once it has. All are pure functions:
// of what was found, or of the state in the restore's marker, one look at the nodes,
// and the time.
//
// What Next holds to:
//
//   - A node is told by its boot ID. Whoever has etcd data again after a reboot has
//     come back to the old cluster by itself and is wiped again at once; whoever has
//     not rebooted is asked again after a while; whoever is silent is rebooting.
//   - Data proves nothing. Recovered is an etcd that answers with a quorum, lists itself
//     and is at a revision that no other one has. Such a member is never wiped, whatever
//     the state says, so that a state that is too old harms nothing.
//   - Silence proves nothing either. A target whose etcd cannot be reached is wiped only if
//     its machine API says that it runs no healthy etcd.
//   - Nothing is bootstrapped while a control plane has data, but for an own one without
//     a quorum. So there are never two etcds that take writes.
//   - The own control plane leaves the old etcd before anything is wiped. If it cannot,
//     the restore fails with everything still as it was.
//   - A recovered etcd of which nothing is left is recovered again.
//   - Kubelets are restarted before the own node is wiped: what runs next needs them.
package restoring

import (
	"time"

	"github.com/quorate/quorate/api/v1alpha1"
)

// Node is a machine of the cluster as a restore keeps it. Only control planes have
// etcd; workers are kept for their kubelets.
type Node struct {
	// Machine is the TalosMachine's name, or the address where there is none.
	Machine  string               `json:"machine"`
	NodeName string               `json:"nodeName,omitempty"`
	Address  string               `json:"address"`
	Role     v1alpha1.MachineRole `json:"role"`
	// MemberID and PeerURLs are those before the restore; 0 and none if not known.
	MemberID uint64   `json:"memberID,omitempty"`
	PeerURLs []string `json:"peerURLs,omitempty"`
	// BootID is the boot in which the last wipe was asked for; before the first one,
	// the boot that preparing saw.
	BootID string `json:"bootID,omitempty"`
	// Volumes are wiped with EPHEMERAL.
	Volumes []string `json:"volumes,omitempty"`
	// JoinsAt are the addresses at which the node looks for etcd once it is wiped; none if it
	// knows every control plane.
	JoinsAt []string `json:"joinsAt,omitempty"`
	// EndpointPort is the port of the cluster endpoint at JoinsAt. It is only known before the restore starts.
	EndpointPort int `json:"-"`
	// LeftAt is when the own node was asked to leave etcd, or was seen to have left, in
	// the boot BootID. Its etcd stays stopped until it reboots.
	LeftAt *time.Time `json:"leftAt,omitempty"`
	// ResetAt is when the last wipe was asked for, Resets how often; Answered tells
	// whether the node said that it has begun.
	ResetAt  *time.Time `json:"resetAt,omitempty"`
	Resets   int        `json:"resets,omitempty"`
	Answered bool       `json:"answered,omitempty"`
	// StaleWipeAt is when it was last wiped for not coming to the recovered cluster.
	StaleWipeAt *time.Time `json:"staleWipeAt,omitempty"`
	// ListedAt is since when the recovered etcd lists it as no voter yet, as member ListedID.
	ListedAt *time.Time `json:"listedAt,omitempty"`
	ListedID uint64     `json:"listedID,omitempty"`
	// AgentAt is when the kubelet of a worker was restarted.
	AgentAt *time.Time `json:"agentAt,omitempty"`
}

// ControlPlane tells whether the node has etcd.
func (n Node) ControlPlane() bool { return n.Role != v1alpha1.MachineWorker }

// State is how far a restore is: what its marker keeps of it, in the marker's JSON. Next
// answers a new one and never changes the one that it was given.
type State struct {
	Step v1alpha1.RestoreStep `json:"step"`
	// Since is what the limits count from: when the restore began, or when a person last
	// had it go on.
	Since time.Time `json:"limitsFrom"`
	// Nodes are the approved control planes, and the workers, sorted by name.
	Nodes []Node `json:"nodes"`
	// LeftOut are the machines that a person has the restore do without. Their MemberID is
	// that in the recovered etcd, if they are in it.
	LeftOut []Node `json:"leftOut,omitempty"`
	// LeftOutAt is when one was last left out while the others rejoined; nil if none was.
	LeftOutAt *time.Time `json:"leftOutAt,omitempty"`
	// Target is the machine that etcd is recovered on; Own is the control plane that hosts
	// the controller, and empty if none does.
	Target string `json:"target"`
	Own    string `json:"own,omitempty"`
	// Floor is the least revision that only the recovered etcd has. The marker keeps it
	// with the copy that is uploaded.
	Floor     int64      `json:"-"`
	OwnWipeAt *time.Time `json:"ownWipeAt,omitempty"`
	OwnDone   bool       `json:"ownDone,omitempty"`
	// RecoverSince is before the target is touched; BootstrapAt and BootstrapBoot are
	// of the last request to recover; BootstrapOK tells whether the node took it.
	RecoverSince  *time.Time `json:"recoverSince,omitempty"`
	BootstrapAt   *time.Time `json:"bootstrapAt,omitempty"`
	BootstrapBoot string     `json:"bootstrapBoot,omitempty"`
	BootstrapOK   bool       `json:"bootstrapOK,omitempty"`
	// PreparingAt is when Talos was last seen to prepare the recovery that the target took:
	// it pulls etcd's image, and copies the snapshot.
	PreparingAt *time.Time `json:"preparingAt,omitempty"`
	// UploadBoot is the boot in which the target got the snapshot; a reboot of a node
	// that is wiped loses it.
	UploadBoot string `json:"uploadBoot,omitempty"`
	// RejoinSince is when the target was seen to be recovered.
	RejoinSince *time.Time `json:"rejoinSince,omitempty"`
	// Unstarted is the ID of a learner that the recovered etcd lists and that has not
	// started yet, UnstartedAt since when it is so.
	Unstarted   uint64     `json:"unstarted,omitempty"`
	UnstartedAt *time.Time `json:"unstartedAt,omitempty"`
	// TargetWipes counts how often the target was wiped again to recover it anew,
	// ExtraWipes all wipes beyond the first of each node.
	TargetWipes int `json:"targetWipes,omitempty"`
	ExtraWipes  int `json:"extraWipes,omitempty"`
	// AgentsSince is before the first kubelet was restarted; AgentWarning says what did
	// not come of it.
	AgentsSince  *time.Time `json:"agentsSince,omitempty"`
	AgentWarning string     `json:"agentWarning,omitempty"`
	// AlarmsAt is when etcd was asked for alarms after the recovery, Alarms says which came
	// with the snapshot.
	AlarmsAt *time.Time `json:"alarmsAt,omitempty"`
	Alarms   string     `json:"alarms,omitempty"`
	// Done: etcd is recovered and complete; what is left needs Kubernetes. Failure is why
	// the restore was given up.
	Done    bool   `json:"jobDone,omitempty"`
	Failure string `json:"failure,omitempty"`
}

// Limits bound a restore; 0 is the default.
type Limits struct {
	// Recover is for wiping and recovering (60m), All for all of the job (150m).
	Recover, All time.Duration
	// Repeat is after which a wipe is asked for again that does not happen (10m), and
	// Doubt the same if the node did not answer the request (30s).
	Repeat, Doubt time.Duration
	// Leave is for the own node's leaving (20m).
	Leave time.Duration
	// Grace is how long etcd may take to answer once it was asked to recover (5m).
	Grace time.Duration
	// Stale is between two wipes of a node that has the old data (10m), Join how long
	// an empty one may take to come by itself: Talos gives up after 30 min (35m).
	Stale, Join time.Duration
	// Learner is how long a member may be no voter: Talos promotes for 10 min (15m).
	Learner time.Duration
	// Start is how long a learner may take to start (2m): Talos has etcd's image by the
	// time that it adds one.
	Start time.Duration
	// Agents is for restarting kubelets (10m).
	Agents time.Duration
	// TargetWipes is how often the target may be wiped to recover it anew (3).
	TargetWipes int
}

// Filled are the limits with the default ones where they are 0.
func (l Limits) Filled() Limits {
	for _, d := range []struct {
		limit     *time.Duration
		otherwise time.Duration
	}{
		{&l.Recover, 60 * time.Minute}, {&l.All, 150 * time.Minute}, {&l.Repeat, 10 * time.Minute}, {&l.Doubt, 30 * time.Second},
		{&l.Leave, 20 * time.Minute}, {&l.Grace, 5 * time.Minute}, {&l.Stale, 10 * time.Minute}, {&l.Join, 35 * time.Minute},
		{&l.Learner, 15 * time.Minute}, {&l.Start, 2 * time.Minute}, {&l.Agents, 10 * time.Minute},
	} {
		if *d.limit == 0 {
			*d.limit = d.otherwise
		}
	}
	if l.TargetWipes == 0 {
		l.TargetWipes = 3
	}
	return l
}
