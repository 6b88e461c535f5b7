package offline

import (
	"crypto/sha256"
	"encoding/hex"
	"os"
	"os/exec"
	"path/filepath"
	"testing"
	"time"

	"github.com/quorate/quorate/internal/restore"
	"github.com/quorate/quorate/internal/restore/running"
	"github.com/quorate/quorate/internal/snapshot"
	"github.com/quorate/quorate/internal/store"
)

// releasedSamples has each release's store as it was when its manager began to wipe the nodes.
const releasedSamples = "../../../test/suites/released/testdata/clusters"

// inBucket is a store at the place that the released markers are signed for.
type inBucket struct{ store.Store }

func (inBucket) Place() string { return "s3://backups/factory/" }

func TestMarkersOfReleasesResume(t *testing.T) {
	releases := []string{"f23834e8", "8b7e0f1", "77a6fe7", "f10d3147", "d3ab8736", "7e6178c2", "190346d4"}
	if testing.Short() {
		releases = releases[:2]
	}
	for _, commit := range releases {
		t.Run(commit, func(t *testing.T) {
			r, n, m := interruptedBy(t, commit)
			r.AdoptMarker = commit == "8b7e0f1" // Release 0.1 signed no marker.
			if result, _, err := run(t, r); err != nil || result.Outcome != running.Done {
				t.Fatalf("got %v, %+v", err, result)
			}
			if sum := sha256.Sum256(n.uploaded); hex.EncodeToString(sum[:]) != m.Pinned.PlainSum {
				t.Errorf("etcd was recovered from %d bytes that are not the release's copy of the snapshot", len(n.uploaded))
			}
		})
	}
}

// interruptedBy returns a restore whose manager has died while the nodes rebooted without their data.
func interruptedBy(t *testing.T, commit string) (*Recovery, *nodes, *restore.Marker) {
	t.Helper()
	dir := t.TempDir()
	archive := filepath.Join(releasedSamples, commit, "talos.tar.gz")
	if out, err := exec.CommandContext(t.Context(), "tar", "-xzf", archive, "-C", dir).CombinedOutput(); err != nil {
		t.Fatalf("unpack %s: %v: %s", archive, err, out)
	}
	bundle, err := os.ReadFile(filepath.Join(dir, "bundle.yaml"))
	must(t, err)
	secrets, err := restore.ParseSecrets(bundle)
	must(t, err)
	marker, err := os.ReadFile(filepath.Join(dir, "store", snapshot.MarkerName))
	must(t, err)
	m, err := restore.Decode(marker)
	must(t, err)
	folder, err := store.NewFolder(filepath.Join(dir, "store"))
	must(t, err)

	n := newNodes(m.Endpoints()...)
	n.revision = func() int64 { return m.Pinned.Floor + 1 }
	for _, node := range m.Nodes {
		n.data[node.Address], n.names[node.Address], n.peerURLs[node.Address] = false, node.NodeName, node.PeerURLs
	}
	return &Recovery{
		Store: inBucket{folder}, Key: secrets.Key, Authorities: secrets.Authorities, ClusterID: secrets.Bundle.ClusterID(),
		Nodes: n, Etcd: n, Members: silentMembers{membersOf{nodes: n}},
		Requester: "alice", Now: time.Now, Limits: running.Limits{Poll: time.Millisecond},
	}, n, m
}
