package restore

import (
	"cmp"
	"time"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/guard/restoring"
)

// Schema is the form of markers that this version writes. Since 2 the copy has a name of
// its own and machines may be left out: who knows 1 alone would miss both. The
// signature did not raise it: a rewind may bring back a manager that knows none, and that
// one has to end the restore.
const Schema = 2

// MarkerName is the marker's in the store, beside the backups.
const MarkerName = "etcd-restore.marker.json"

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

	// LastNote is what is done or waited for.
	LastNote string `json:"lastNote,omitempty"`
	// TakenOver says of the last takeover from whom, by whom and why.
	TakenOver string `json:"takenOver,omitempty"`
}

// state is the marker's for package restoring, with the revision that is kept in Pinned.
func (m *Marker) state() restoring.State {
	s := m.State
	s.Floor = m.Pinned.Floor
	return s
}

// LeaveOut has the restore do without machines from here on; restoring.ErrLeaveOut if it
// cannot, and then the marker is as it was.
func (m *Marker) LeaveOut(names []string, now time.Time) error {
	s, err := m.state().LeaveOut(names, now)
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
}

// EtcdSize is the size of an Etcd before the restore.
type EtcdSize struct {
	Namespace string `json:"namespace"`
	Name      string `json:"name"`
	Replicas  int32  `json:"replicas"`
}
