package offline

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"maps"
	"path/filepath"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/siderolabs/talos/pkg/machinery/config"
	"github.com/siderolabs/talos/pkg/machinery/config/generate/secrets"
	"go.yaml.in/yaml/v3"

	"github.com/quorate/quorate/guard"
	"github.com/quorate/quorate/guard/restoring"
	"github.com/quorate/quorate/internal/etcd"
	"github.com/quorate/quorate/internal/restore"
	"github.com/quorate/quorate/internal/restore/running"
	"github.com/quorate/quorate/internal/snapshot"
	"github.com/quorate/quorate/internal/snapshot/recorder"
	"github.com/quorate/quorate/internal/snapshot/stored"
	"github.com/quorate/quorate/internal/store"
	"github.com/quorate/quorate/internal/talos"
	"github.com/quorate/quorate/internal/testing/sample"
	"github.com/quorate/quorate/internal/testing/workertest"
)

func TestMain(m *testing.M) { workertest.Main(m) }

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// bundleYAML is a real secrets bundle.
var bundleYAML = sync.OnceValues(func() ([]byte, error) {
	b, err := secrets.NewBundle(secrets.NewClock(), config.TalosVersion1_6)
	if err != nil {
		return nil, err
	}
	return yaml.Marshal(b)
})

// nodes are control planes whose etcd holds the old data. They reset, take a snapshot and
// found etcd at once.
type nodes struct {
	mu    sync.Mutex
	boots map[string]int
	data  map[string]bool
	up    map[string]bool
	shut  map[string]bool // those whose etcd nobody gets to
	mute  map[string]bool // those that do not answer any more
	// names and peerURLs are those of each address.
	names    map[string]string
	peerURLs map[string][]string
	// disks have the members' files. A node without any reports no data to a copy, but is wiped like the others.
	disks map[string]map[string][]byte
	// uploaded is the last snapshot, and onCall is called before each call that reads a disk or changes a node.
	uploaded []byte
	onCall   func(call string) error
	asked    []string
	upload   int64
	// old is the revision of an etcd that was not recovered.
	old       int64
	recovered bool
	// revision is what the recovered etcd begins with, once it is known.
	revision func() int64
}

func newNodes(addresses ...string) *nodes {
	n := &nodes{boots: map[string]int{}, data: map[string]bool{}, up: map[string]bool{}, mute: map[string]bool{}, shut: map[string]bool{}}
	n.disks, n.onCall = map[string]map[string][]byte{}, func(string) error { return nil }
	n.names, n.peerURLs = map[string]string{}, map[string][]string{}
	for _, a := range addresses {
		n.data[a], n.names[a], n.peerURLs[a] = true, "node-"+a, []string{"https://" + a + ":2380"}
	}
	return n
}

func (n *nodes) Node(address string) (restore.NodeClient, error) { return nodeAt{n, address}, nil }

func (n *nodes) Probe(_ context.Context, address string) (restore.Probe, error) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.shut[address] {
		return restore.Probe{}, fmt.Errorf("dial: %w", etcd.ErrUnreached)
	}
	if !n.up[address] {
		return restore.Probe{}, errors.New("no etcd answers")
	}
	members := n.members()
	for _, m := range members {
		if m.Name == n.names[address] {
			p := restore.Probe{ClusterID: 9, MemberID: m.ID, Revision: n.old, Members: members}
			if n.recovered {
				p.Revision = n.revision()
			}
			return p, nil
		}
	}
	return restore.Probe{}, errors.New("it is no member")
}

func (n *nodes) RemoveUnstarted(context.Context, string, uint64) error {
	return errors.New("every member has started")
}

func (n *nodes) members() (out []guard.Member) {
	for _, a := range slices.Sorted(maps.Keys(n.names)) {
		if n.up[a] {
			out = append(out, guard.Member{ID: uint64(len(out) + 1), Name: n.names[a], PeerURLs: n.peerURLs[a], Started: true, Healthy: true})
		}
	}
	return out
}

// membersOf are the members of nodes; each gives a snapshot that database makes.
type membersOf struct {
	*nodes
	database func() ([]byte, error)
}

func (m membersOf) Snapshot(_ context.Context, address string) (io.ReadCloser, error) {
	data, err := m.database()
	if err != nil {
		return nil, err
	}
	return io.NopCloser(bytes.NewReader(data)), nodeAt{m.nodes, address}.do("snapshot", func() {})
}

func (m membersOf) Standing(_ context.Context, address string) (stored.Standing, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if !m.data[address] {
		return stored.Standing{}, errors.New("no etcd answers")
	}
	if !m.up[address] {
		return stored.Standing{}, nil
	}
	return stored.Standing{Leader: 1}, nil
}

// silentMembers have data, but their etcd does not run.
type silentMembers struct{ membersOf }

func (silentMembers) Standing(context.Context, string) (stored.Standing, error) {
	return stored.Standing{}, errors.New("no etcd answers")
}

func (m membersOf) Quorum(context.Context, string) (stored.Quorum, error) {
	return stored.Quorum{ClusterID: 9, Revision: 11}, nil
}

func (membersOf) Watchable(n restore.Node) recorder.Source {
	return recorder.Source{Name: n.Machine, Connect: func(context.Context) (recorder.Member, error) { return nil, etcd.ErrUnreached }}
}

func (membersOf) SetFrozen(context.Context, string, bool) error { return nil }

type nodeAt struct {
	*nodes
	at string
}

func (n nodeAt) EtcdFiles(context.Context) (files []talos.EtcdFile, _ bool, _ error) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.mute[n.at] {
		return nil, false, talos.ErrUnreachable
	}
	for _, name := range slices.Sorted(maps.Keys(n.disks[n.at])) {
		data := n.disks[n.at][name]
		files = append(files, talos.EtcdFile{Name: name, Size: int64(len(data)), Modified: int64(crc32.ChecksumIEEE(data))})
	}
	return files, len(files) > 0, nil
}

func (n nodeAt) ReadEtcdFile(_ context.Context, name string) (io.ReadCloser, error) {
	err := n.onCall("read " + n.at)
	n.mu.Lock()
	defer n.mu.Unlock()
	return io.NopCloser(bytes.NewReader(n.disks[n.at][name])), err
}

func (n nodeAt) do(what string, f func()) error {
	if err := n.onCall(what + " " + n.at); err != nil {
		return err
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	n.asked = append(n.asked, what+" "+n.at)
	f()
	return nil
}

func (n nodeAt) BootID(context.Context) (string, error) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.mute[n.at] {
		return "", errors.New("it is not responding")
	}
	return fmt.Sprintf("%s boot %d", n.at, n.boots[n.at]), nil
}

func (n nodeAt) HasEtcdData(context.Context) (bool, error) {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.data[n.at], nil
}

func (n nodeAt) Members(context.Context) ([]guard.Member, error) {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.nodes.members(), nil
}
func (n nodeAt) EtcdService(context.Context) (restoring.Service, error) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if !n.up[n.at] {
		return restoring.Service{State: "Failed"}, nil
	}
	return restoring.Service{State: "Running", Healthy: true, MemberID: 1, Members: n.nodes.members()}, nil
}
func (n nodeAt) Alarms(context.Context) ([]string, error)  { return nil, nil }
func (n nodeAt) ForfeitLeadership(context.Context) error   { return n.do("forfeit", func() {}) }
func (n nodeAt) Leave(context.Context) error               { return n.do("leave", func() {}) }
func (n nodeAt) RestartKubelet(context.Context) error      { return n.do("kubelet", func() {}) }
func (n nodeAt) NodeName(context.Context) (string, error)  { return "node-" + n.at, nil }
func (n nodeAt) Volumes(context.Context) ([]string, error) { return []string{"ETCD"}, nil }
func (n nodeAt) Reset(context.Context, []string) error {
	return n.do("reset", func() { n.boots[n.at]++; n.data[n.at], n.up[n.at], n.disks[n.at] = false, false, nil })
}
func (n nodeAt) Recover(_ context.Context, r io.Reader) error {
	data, err := io.ReadAll(r)
	if err != nil {
		return err
	}
	return n.do("recover", func() { n.upload, n.uploaded = int64(len(data)), data })
}

// Bootstrap also has the others join, as they do by themselves.
func (n nodeAt) Bootstrap(context.Context) error {
	return n.do("bootstrap", func() {
		n.recovered = true
		for a := range n.data {
			n.data[a], n.up[a] = true, !n.mute[a]
		}
	})
}

const taken = "etcd-20300102T150405Z.snapshot.age"

// world is a store with one snapshot that is whole, and three control planes.
func world(t *testing.T) (*Recovery, *nodes) {
	t.Helper()
	data, err := bundleYAML()
	must(t, err)
	key, err := snapshot.DeriveKey(data)
	must(t, err)
	found, err := snapshot.Authorities(data)
	must(t, err)
	dir := t.TempDir()
	at, err := store.NewFolder(dir)
	must(t, err)
	folder, err := restore.OpenFolder(filepath.Join(t.TempDir(), "job"), filepath.Join(t.TempDir(), "keys"))
	must(t, err)
	sample.Put(t, at, key, snapshot.Meta{Name: taken, Cluster: "prod", Namespace: "default", Time: time.Date(2030, 1, 2, 15, 4, 5, 0, time.UTC),
		Authorities: found, Quorate: "v1.0.0"})
	n := newNodes("192.0.2.11", "192.0.2.12", "192.0.2.13")
	r := &Recovery{
		Store: at, Key: key, Authorities: found, Nodes: n, Etcd: n, Folder: folder,
		Snapshot: taken, Endpoints: []string{"192.0.2.11", "192.0.2.12", "192.0.2.13"}, Requester: "alice", Quorate: "v1.0.0", Now: time.Now,
		Limits: running.Limits{Poll: time.Millisecond},
	}
	r.Members = silentMembers{membersOf{n, func() ([]byte, error) { return nil, errors.New("it gives none") }}}
	n.revision = func() int64 {
		m, _, err := restore.Markers{Store: at, Key: key}.Load(t.Context())
		if err != nil {
			return 0
		}
		return m.Pinned.Floor + 1
	}
	return r, n
}

func (nodeAt) VerifyCluster(context.Context) error { return nil }

func (nodeAt) JoinsAt(context.Context) ([]string, error)              { return nil, nil }
func (nodeAt) EndpointPort(context.Context) (int, error)              { return 0, nil }
func (nodeAt) HasEncryptionKey(context.Context) (bool, error)         { return true, nil }
func (nodeAt) Entries(context.Context, string, int) ([]string, error) { return nil, nil }
func (nodeAt) Mounts(context.Context) (map[string]string, error)      { return nil, nil }
func (nodeAt) EtcdImage(context.Context) (string, error)              { return "etcd:v3.7.0", nil }
func (nodeAt) ClusterName(context.Context) (string, error)            { return "", nil }

func (*nodes) EachValue(context.Context, string, string, func(string, []byte)) error { return nil }
