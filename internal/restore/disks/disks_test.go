package disks

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/quorate/quorate/guard/restoring"
	"github.com/quorate/quorate/internal/restore"
	"github.com/quorate/quorate/internal/snapshot"
	"github.com/quorate/quorate/internal/talos"
	"github.com/quorate/quorate/internal/testing/sample"
	"github.com/quorate/quorate/internal/testing/workertest"
)

func TestMain(m *testing.M) { workertest.Main(m) }

// node serves files. send, if it is set, changes what one read returns.
type node struct {
	restore.NodeClient
	files    map[string][]byte
	modified int64
	service  string
	listErr  error
	send     func(name string, data []byte) []byte
	reads    int
}

func (n *node) Node(string) (restore.NodeClient, error) { return n, nil }

func (n *node) EtcdService(context.Context) (restoring.Service, error) {
	return restoring.Service{State: n.service}, nil
}

func (n *node) EtcdFiles(context.Context) (files []talos.EtcdFile, _ bool, _ error) {
	for _, name := range slices.Sorted(maps.Keys(n.files)) {
		files = append(files, talos.EtcdFile{Name: name, Size: int64(len(n.files[name])), Modified: n.modified})
	}
	return files, n.files != nil, n.listErr
}

func (n *node) ReadEtcdFile(_ context.Context, name string) (io.ReadCloser, error) {
	data := slices.Clone(n.files[name])
	if n.reads++; n.send != nil {
		data = n.send(name, data)
	}
	return io.NopCloser(bytes.NewReader(data)), nil
}

var (
	cp1      = restore.Node{Machine: "cp-1", Address: "192.0.2.11", Volumes: []string{"ETCD"}}
	survivor = sample.Disk{
		ClusterID: 0xc1, MemberID: 0xa1, Entries: 300, Applied: 20,
		Members: []snapshot.Member{{ID: "a1", Name: "cp-1"}, {ID: "a2", Name: "cp-2", Learner: true}},
		Added:   []snapshot.Member{{ID: "a2"}, {ID: "a3", Learner: true, PeerURLs: []string{"https://192.0.2.13:2380"}}},
	}
)

func segmentsOf(files map[string][]byte) []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(files)), func(name string) bool { return !segmentName.MatchString(name) })
}

func TestCopyHasTheWholeLog(t *testing.T) {
	found, err := Copier{Nodes: &node{files: survivor.Files(t)}, Dir: t.TempDir()}.Copy(t.Context(), cp1)
	if want := "cp-1 has revision 301 (etcd cluster c1, Raft term 2, index 302)"; err != nil || found.String() != want {
		t.Fatalf("got %s (%s), %v, want %s", found, found.Why, err, want)
	}
	if m := found.Members; len(m) != 3 || m[1].Name != "cp-2" || m[1].Learner || !m[2].Learner ||
		restoring.NodeOf(m[2]).Address != "192.0.2.13" {
		t.Errorf("the members are %+v, want the promotion and the learner of the log", m)
	}
	if inspected, err := (&snapshot.Worker{}).Inspect(t.Context(), found.Path); err != nil || inspected.Keys != 300 {
		t.Errorf("the snapshot has %d keys, %v", inspected.Keys, err)
	}
}

func TestCopyCountsOnlyOnceVerified(t *testing.T) {
	files := survivor.Files(t)
	segments := segmentsOf(files)
	last := segments[len(segments)-1]
	sending := func(file string, change func(n *node, data []byte) []byte) func(*node) {
		return func(n *node) {
			n.send = func(name string, data []byte) []byte {
				if name == file {
					return change(n, data)
				}
				return data
			}
		}
	}
	for name, c := range map[string]struct {
		harm  func(*node)
		state restoring.DiskState
		why   string
	}{
		"no data":              {func(n *node) { n.files = nil }, restoring.DiskEmpty, ""},
		"nothing received yet": {func(n *node) { n.files = sample.Disk{ClusterID: 1, MemberID: 2}.Files(t) }, restoring.DiskEmpty, ""},
		"partition not mounted": {
			func(n *node) { n.files, n.service = nil, "Waiting" }, restoring.DiskSilent, "its ETCD partition may not be mounted"},
		"unreachable":    {func(n *node) { n.listErr = talos.ErrUnreachable }, restoring.DiskSilent, "the node is unreachable"},
		"listing fails":  {func(n *node) { n.listErr = talos.ErrFailed }, restoring.DiskUnreadable, "the node returned an error"},
		"listing is cut": {func(n *node) { n.files = map[string][]byte{} }, restoring.DiskUnreadable, "it has no database"},
		"short database": {
			sending(databaseName, func(_ *node, d []byte) []byte { return d[:8192] }), restoring.DiskUnreadable,
			"snap/db ended after 8192 of"},
		"short log": { // The rest of the file would pass for a torn write.
			sending(last, func(_ *node, d []byte) []byte { return d[:100] }), restoring.DiskUnreadable, last + " ended after 100 of"},
		"growing log": {
			sending(last, func(_ *node, d []byte) []byte { return append(d, 0) }), restoring.DiskUnreadable,
			last + ": it changed while it was copied"},
		"changing database": {
			sending(databaseName, func(n *node, d []byte) []byte { d[len(d)-1] = byte(n.reads); return d }),
			restoring.DiskUnreadable, "snap/db: it changed while it was copied"},
		"log written after its last read": {
			sending(last, func(n *node, d []byte) []byte { n.modified++; return d }), restoring.DiskUnreadable,
			"the list of files: it changed"},
		"one short read": {
			sending(databaseName, func(n *node, d []byte) []byte { return d[:len(d)*min(n.reads-1, 1)] }), restoring.DiskCopied, ""},
		"damaged database": {
			func(n *node) { n.files[databaseName] = bytes.Repeat([]byte("damaged "), 1<<12) }, restoring.DiskUnreadable,
			"open the database"},
		"truncated database": {func(n *node) { n.files[databaseName] = files[databaseName][:8192] }, restoring.DiskUnreadable, "damaged"},
		"damaged log": {
			func(n *node) {
				n.files[segments[0]] = bytes.Replace(files[segments[0]], []byte("/entry-50"), []byte("/entry-XX"), 1)
			},
			restoring.DiskUnreadable, "the checksum is wrong"},
		"missing segment": {func(n *node) { delete(n.files, segments[0]) }, restoring.DiskUnreadable, "entries lie between them"},
		"received database": {func(n *node) {
			received := survivor
			received.Applied = 290
			delete(n.files, segments[0])
			n.files["snap/0000000000000122.snap.db"] = received.Files(t)[databaseName]
		}, restoring.DiskCopied, ""},
		"strange name": {func(n *node) { n.files["wal/../../../escaped.wal"] = []byte("x") }, restoring.DiskCopied, ""},
	} {
		t.Run(name, func(t *testing.T) {
			n, dir := &node{files: maps.Clone(files), service: "Preparing"}, t.TempDir()
			c.harm(n)
			found, err := Copier{Nodes: n, Dir: dir}.Copy(t.Context(), cp1)
			if err != nil || found.State != c.state || !strings.Contains(found.Why, c.why) || strings.Contains(found.Why, dir) {
				t.Errorf("got %s: %s, %v; want %s: %s", found.State, found.Why, err, c.state, c.why)
			}
			if found.State == restoring.DiskCopied && found.Revision != 301 {
				t.Errorf("got %s, want revision 301", found)
			}
		})
	}
}

func TestOnlyNewEntriesAreAChange(t *testing.T) {
	n := &node{files: survivor.Files(t), service: "Running"}
	c := Copier{Nodes: n, Dir: t.TempDir()}
	was, err := c.Copy(t.Context(), cp1)
	if err != nil {
		t.Fatal(err)
	}
	later := survivor
	later.Entries++
	for _, step := range []struct {
		name   string
		change func()
		want   bool
	}{
		{"untouched", func() { n.reads = 0 }, false},
		{"restarted", func() { n.modified++ }, false},
		{"written", func() { n.files = later.Files(t) }, true},
		{"unreachable", func() { n.listErr = talos.ErrUnreachable }, true},
		{"wiped", func() { n.files, n.listErr = nil, nil }, false},
	} {
		step.change()
		if got, _, err := c.HasChanged(t.Context(), cp1, was.Record()); err != nil || got != step.want || step.name == "untouched" &&
			n.reads > 0 {
			t.Errorf("%s: got %t, %v after %d reads", step.name, got, err, n.reads)
		}
	}
}

func TestOldSegmentsAreLeftOut(t *testing.T) {
	for _, c := range []struct {
		snapshots []int
		want      int
	}{{nil, 5}, {[]int{450}, 5}, {[]int{50, 450}, 5}, {[]int{50, 200, 450}, 3}, {[]int{420, 450}, 2}} {
		var listed []talos.EtcdFile
		for _, index := range c.snapshots {
			listed = append(listed, talos.EtcdFile{Name: fmt.Sprintf("snap/%016x-%016x.snap", 2, index)})
		}
		for i := range 5 {
			listed = append(listed, talos.EtcdFile{Name: fmt.Sprintf("wal/%016x-%016x.wal", i, 100*i)})
		}
		if got := neededOf(listed).segments; !slices.Equal(got, listed[len(listed)-c.want:]) {
			t.Errorf("with snapshots at %v: got %v, want the last %d", c.snapshots, got, c.want)
		}
	}
}
