// Package restore holds what every part of a live restore of etcd shares: the marker, which
// outlives the cluster that is rewound; the folder, which outlives the container; and the
// clients of the nodes. The parts, in the order in which a restore passes them:
//
//   - plan shows a person what would happen.
//   - reconcilers/restore takes the order, or offline does where no API answers.
//   - preflight gathers the facts that may block the restore, for all three.
//   - prepare checks and copies the snapshot, and writes the marker.
//   - running wipes and recovers etcd, as guard/restoring decides.
//   - gate holds up the other reconcilers meanwhile.
//
// # Which marker is believed
//
// Whoever can write to the store can write a marker. So each is signed with the cluster's
// key, for its store, and [Markers.Load] gives no other. An earlier marker that somebody
// puts back is told by what the TalosCluster's status records of the last restore that
// paused or ended. The folder is this process's own, and its marker is not signed.
package restore

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/guard/restoring"
	"github.com/quorate/quorate/internal/snapshot"
)

// Schema is the form of markers that this version writes. Since 2 the copy has a name of
// its own and machines may be left out: who knows 1 alone would miss both. The
// signature did not raise it: a rewind may bring back a manager that knows none, and that
// one has to end the restore.
const Schema = 2

// Node is a machine of the cluster as a restore keeps it.
type Node = restoring.Node

// Marker is the state of a restore outside the cluster that it rewinds: the object
// etcd-restore.marker.json beside the backups, while a restore is on its way. There is
// no secret in it. Times are those of the process that wrote them.
type Marker struct {
	Schema int `json:"schema"`
	// Quorate is the version that wrote it.
	Quorate string `json:"quorate"`
	// Fence rises with each takeover, Sequence with each write, so that no two contents
	// are equal.
	Fence    int64 `json:"fence"`
	Sequence int64 `json:"sequence"`
	Owner    Owner `json:"owner"`
	// Operation is the order; recreated from here if the rewind took it.
	Operation Operation `json:"operation"`
	Cluster   string    `json:"cluster"`
	Namespace string    `json:"namespace,omitempty"`
	// Backup is the TalosEtcdBackup's name.
	Backup   string   `json:"backup,omitempty"`
	Snapshot Snapshot `json:"snapshot"`
	Pinned   Pinned   `json:"pinned"`

	RequestedAt time.Time `json:"requestedAt"`
	StartedAt   time.Time `json:"startedAt"`
	// ReconcileRequest is what every machine must echo; Epoch is the number of the
	// restore.
	ReconcileRequest string `json:"reconcileRequest,omitempty"`
	Epoch            int64  `json:"epoch"`

	// State is how far it is. Its Floor is Pinned's.
	restoring.State

	// Etcds are the Etcds as they were at prepare, to hold those that come back at
	// another size.
	Etcds []EtcdSize `json:"etcds,omitempty"`

	// Completed are the cluster's status.completedOperations at prepare. The rewind
	// brings back an older list.
	Completed []string `json:"completed,omitempty"`

	// WriteStopDeadlineSeconds is the deadline that the plan has stated, and WritesStopped is set from just before
	// the old etcd's writes are stopped until they are resumed. Older versions ignore and drop both.
	WriteStopDeadlineSeconds int32 `json:"writeStopDeadlineSeconds,omitempty"`
	WritesStopped            bool  `json:"writesStopped,omitempty"`

	// Disks are those that the restore has copied or found empty, because no running etcd had their data.
	// RetiredByCommand is set if no controller will find the marker. Older versions ignore and drop both.
	Disks            []DiskRecord `json:"disks,omitempty"`
	RetiredByCommand bool         `json:"retiredByCommand,omitempty"`

	// LastNote is what is done or waited for.
	LastNote string `json:"lastNote,omitempty"`
	// TakenOver says of the last takeover from whom, by whom and why.
	TakenOver string `json:"takenOver,omitempty"`
}

// DiskRecord shows whether etcd has written to a node's disk since a restore has read it.
type DiskRecord struct {
	Address string `json:"address"`
	// LogStamp identifies the Raft log's files, and End its last entry.
	LogStamp string `json:"logStamp,omitempty"`
	End      string `json:"end,omitempty"`
	// Snapshot is the safety snapshot of the disk. A disk has none if another one has a newer log.
	Snapshot string `json:"snapshot,omitempty"`
}

// IsDiskSnapshot reports whether a safety snapshot was made from one of the Disks.
func (m *Marker) IsDiskSnapshot(name string) bool {
	return name != "" && slices.ContainsFunc(m.Disks, func(d DiskRecord) bool { return d.Snapshot == name })
}

// StateWithFloor returns the state for package restoring, with the revision that Pinned keeps.
func (m *Marker) StateWithFloor() restoring.State {
	s := m.State
	s.Floor = m.Pinned.Floor
	return s
}

// WriteStopDeadline returns how long the writes may be stopped before the first wipe.
func (m *Marker) WriteStopDeadline() time.Duration {
	return WriteStopDeadline(m.WriteStopDeadlineSeconds, m.Pinned.PlainSize)
}

// LeaveOut has the restore do without machines from here on; restoring.ErrLeaveOut if it
// cannot, and then the marker is as it was.
func (m *Marker) LeaveOut(names []string, now time.Time) error {
	s, err := m.StateWithFloor().LeaveOut(names, now)
	if err == nil {
		m.State = s
	}
	return err
}

// LeftOutText says of each machine that was left out what a person has to do with it.
func (m *Marker) LeftOutText() []string {
	target := m.Node(m.Target)
	if target == nil {
		return nil
	}
	return restoring.LeftOutText(m.LeftOut, target.Address)
}

// Owner is the one process that may act, until it expires.
type Owner struct {
	Identity string    `json:"identity"`
	Expires  time.Time `json:"expires"`
	// Process tells people where it runs; empty in older markers.
	Process string `json:"process,omitempty"`
}

// Name is what people are told of the owner.
func (o Owner) Name() string { return cmp.Or(o.Process, o.Identity) }

// Operation is the TalosOperation that ordered the restore; empty but for the
// requester if it was ordered by command line.
type Operation struct {
	Namespace string                      `json:"namespace,omitempty"`
	Name      string                      `json:"name,omitempty"`
	UID       string                      `json:"uid,omitempty"`
	Requester string                      `json:"requester,omitempty"`
	Spec      v1alpha1.TalosOperationSpec `json:"spec,omitzero"`
}

// Snapshot is the backup that is restored.
type Snapshot struct {
	Name     string    `json:"name"`
	Time     time.Time `json:"time"`
	Revision int64     `json:"revision,omitempty"`
	// Target and Resolved are set if a time or a revision is restored, and Name is then the base. Older versions
	// need neither to end the restore, because the copy has the target's state.
	Target   *v1alpha1.RestoreTarget  `json:"target,omitempty"`
	Resolved *v1alpha1.ResolvedTarget `json:"resolved,omitempty"`
	// Survivor is the node whose disk is restored, and Name is then the safety snapshot of that disk. FileSum is the SHA-256
	// of a user's file, and no object has the Name then. Older versions need neither.
	Survivor string `json:"survivor,omitempty"`
	FileSum  string `json:"fileSum,omitempty"`
}

// String names what is restored.
func (s Snapshot) String() string {
	if s.Resolved != nil {
		return s.Resolved.String()
	}
	return s.Name
}

// EtcdSize is the size of an Etcd before the restore.
type EtcdSize struct {
	Namespace string `json:"namespace"`
	Name      string `json:"name"`
	Replicas  int32  `json:"replicas"`
}

// DefaultHold is how long an owner is one without renewing it.
const DefaultHold = 15 * time.Minute

// Pinned is what is uploaded: the resealed snapshot, of which the object
// Object is the ciphertext.
type Pinned struct {
	// Name is the object's; empty in older markers, whose copy is PinnedName.
	Name string `json:"name,omitempty"`
	// Sum and Size are the ciphertext's, PlainSum and PlainSize those of what is
	// uploaded: hexadecimal SHA-256, and bytes.
	Sum       string `json:"sum"`
	Size      int64  `json:"size"`
	PlainSum  string `json:"plainSum"`
	PlainSize int64  `json:"plainSize,omitempty"`
	// Floor is a revision that only the recovered etcd has: above all that the old one
	// reached or could still reach.
	Floor int64 `json:"floor"`
	// Undo is the name of the snapshot of what was thrown away; empty without one. That snapshot may be in parts.
	Undo string `json:"undo,omitempty"`
	// UndoWarning is a sentence that says why that snapshot may lack acknowledged writes.
	UndoWarning string `json:"undoWarning,omitempty"`
}

// SetUndo names the first safety snapshot, with a warning that the job removes. The warning is there from the
// start, because a job that cannot reach the store can add none, and its directory may be wiped.
func (p *Pinned) SetUndo(name string) {
	if p.Undo = name; name != "" {
		p.WarnOfUndo("the restore could not confirm that they were added")
	}
}

// WarnOfUndo says why the safety snapshot may lack acknowledged writes.
func (p *Pinned) WarnOfUndo(why string) {
	p.UndoWarning = fmt.Sprintf("That snapshot may lack the last writes before the wipe: %.500s.", why)
}

// PinnedOf is a copy as it was encrypted, by its name in the store. Sums are bare here.
func PinnedOf(name string, s snapshot.Sealed) Pinned {
	bare := func(sum string) string { return strings.TrimPrefix(sum, "sha256:") }
	return Pinned{Name: name, Sum: bare(s.Sum), Size: s.Size, PlainSum: bare(s.PlainSum), PlainSize: s.PlainSize}
}

// Object is the copy's name in the store.
func (p Pinned) Object() string { return cmp.Or(p.Name, snapshot.PinnedName) }

var (
	// ErrNewerMarker means that a later version of Quorate wrote the marker. It is left alone.
	ErrNewerMarker = errors.New("the restore marker was written by a newer version of Quorate")
	// ErrMarker means that the marker cannot be read.
	ErrMarker = errors.New("the restore marker cannot be read")
	// ErrNoMarker means that there is no marker.
	ErrNoMarker = errors.New("no restore marker found")
)

// Encode writes the marker as the folder has it, without a signature.
func (m *Marker) Encode() ([]byte, error) { return encode(m) }

func encode(marker any) ([]byte, error) {
	data, err := json.MarshalIndent(marker, "", "  ")
	if err != nil {
		return nil, fmt.Errorf("encode the restore marker: %w", err)
	}
	return append(data, '\n'), nil
}

// Decode reads a marker: ErrNewerMarker for a schema that this version does not know,
// ErrMarker for what is none. Fields that are not known, such as the reason of earlier
// forms, are passed over.
func Decode(data []byte) (*Marker, error) {
	var m Marker
	if err := json.Unmarshal(data, &m); err != nil {
		var head struct{ Schema int }
		if json.Unmarshal(data, &head) == nil && head.Schema > Schema {
			return nil, newer(head.Schema, "")
		}
		return nil, fmt.Errorf("%w: %w", ErrMarker, err)
	}
	if m.Schema > Schema {
		return nil, newer(m.Schema, m.Quorate)
	}
	return &m, m.check()
}

func newer(schema int, version string) error {
	return fmt.Errorf("%w: it has schema %d (written by %s), but this version supports schema %d; use the newer version to finish the restore",
		ErrNewerMarker, schema, cmp.Or(version, "a later version"), Schema)
}

// Steps are those of a restore, in their order.
var Steps = []v1alpha1.RestoreStep{v1alpha1.StepWiping, v1alpha1.StepRecovering, v1alpha1.StepRejoining, v1alpha1.StepReconciling}

func (m *Marker) check() error {
	switch {
	case m.Schema < 1 || m.Cluster == "":
		return fmt.Errorf("%w: schema or cluster is missing", ErrMarker)
	case !slices.Contains(Steps, m.Step):
		return fmt.Errorf("%w: unknown step %q", ErrMarker, m.Step)
	case m.Node(m.Target) == nil:
		return fmt.Errorf("%w: the target %q is not one of its nodes", ErrMarker, m.Target)
	case !snapshot.IsPinned(m.Pinned.Object()):
		return fmt.Errorf("%w: %q is not a valid name for a snapshot copy", ErrMarker, m.Pinned.Name)
	case m.Pinned.Floor < 1:
		return fmt.Errorf("%w: the minimum revision of the recovered etcd is missing", ErrMarker)
	}
	if m.Since.IsZero() {
		m.Since = m.StartedAt
	}
	return nil
}

// ControlPlanes returns the nodes that have etcd.
func (m *Marker) ControlPlanes() []Node {
	return slices.DeleteFunc(slices.Clone(m.Nodes), func(n Node) bool { return !n.ControlPlane() })
}

// Endpoints returns the addresses of the control planes' machine API.
func (m *Marker) Endpoints() []string { return Addresses(m.ControlPlanes()) }

// Addresses returns the address of each node.
func Addresses(nodes []Node) (out []string) {
	for _, n := range nodes {
		out = append(out, n.Address)
	}
	return out
}

// Node is the node of a machine, to read and change; nil if there is none.
func (m *Marker) Node(machine string) *Node {
	i := slices.IndexFunc(m.Nodes, func(n Node) bool { return n.Machine == machine })
	if i < 0 {
		return nil
	}
	return &m.Nodes[i]
}
