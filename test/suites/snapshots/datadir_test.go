//go:build unix

package snapshots

import (
	"encoding/json"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/quorate/quorate/internal/testing/sample"
	"github.com/quorate/quorate/test/harness/etcdcluster"
)

// writeDataDir writes a member's data directory with the CLI, and returns the cluster ID that the CLI reports.
func writeDataDir(t *testing.T, file string, m *etcdcluster.Member, founders []*etcdcluster.Member) (clusterID string) {
	t.Helper()
	quorate, err := program()
	must(t, err)
	var peers []string
	for _, founder := range founders {
		peers = append(peers, founder.Name+"="+founder.PeerURL)
	}
	cmd := exec.CommandContext(within(t, time.Minute), quorate, "backup", "save", "--file", file, "--output-data-dir", m.DataDir,
		"--name", m.Name, "--initial-cluster", strings.Join(peers, ","), "-o", "json")
	cmd.Stderr = t.Output()
	printed, err := cmd.Output()
	must(t, err)
	var written struct{ ClusterID string }
	must(t, json.Unmarshal(printed, &written))
	return written.ClusterID
}

// One member's data becomes a cluster of three with other names and addresses.
func TestDataDirectoriesStartAsACluster(t *testing.T) {
	releases, err := etcdcluster.Releases(t.Context(), etcdcluster.All, os.Stderr)
	must(t, err)
	for _, release := range releases {
		t.Run(release.Version, func(t *testing.T) {
			c, old := original(t, release)
			revision := fill(t, old)
			taken, saved := filepath.Join(c.Dir, "taken.db"), filepath.Join(c.Dir, "saved.db")
			must(t, c.Snapshot(t.Context(), old, taken))
			must(t, old.Stop())
			_, err := worker(t).Reseal(t.Context(), taken, saved, bump) // as backup save does with --output-file
			must(t, err)
			founders := []*etcdcluster.Member{c.Member("new-0"), c.Member("new-1"), c.Member("new-2")}
			for file, fileRevision := range map[string]int64{saved: revision + bump, filepath.Join(old.DataDir, "member/snap/db"): revision} {
				var clusterID string
				for _, m := range founders {
					must(t, os.RemoveAll(m.DataDir))
					must(t, os.MkdirAll(filepath.Join(m.DataDir, "lost+found"), 0o700))
					clusterID = writeDataDir(t, file, m, founders)
				}
				must(t, c.Form(t.Context(), founders, nil))
				serves(t, founders[0], fileRevision)
				must(t, founders[1].Kill())
				must(t, founders[1].Restart())
				must(t, c.Healthy(t.Context(), founders...))
				checkSameData(t, founders, clusterID)
				must(t, c.Close())
			}
		})
	}
}

func checkSameData(t *testing.T, members []*etcdcluster.Member, clusterID string) {
	t.Helper()
	hashes := map[uint32]bool{}
	for _, m := range members {
		got, err := client(t, m).HashKV(within(t, time.Minute), m.ClientURL, 0)
		must(t, err)
		hashes[got.Hash] = true
		if id := fmt.Sprintf("%x", got.Header.ClusterId); id != clusterID {
			t.Errorf("%s is in cluster %s, but the command reported %s", m.Name, id, clusterID)
		}
	}
	if len(hashes) != 1 {
		t.Errorf("the members have different data: %v", hashes)
	}
}

func TestDataDirectoryBelongsToTheOwnerOfItsParent(t *testing.T) {
	if os.Geteuid() != 0 {
		t.Skip("only root can give files away")
	}
	const user, group = 2379, 2380
	dir := t.TempDir()
	file := filepath.Join(dir, "etcd.db")
	must(t, os.WriteFile(file, sample.Plain(t), 0o600))
	must(t, os.Chown(dir, user, group))
	m := &etcdcluster.Member{Name: "m-0", PeerURL: "http://127.0.0.1:2380", DataDir: filepath.Join(dir, "restored")}
	writeDataDir(t, file, m, []*etcdcluster.Member{m})
	must(t, filepath.Walk(m.DataDir, func(path string, info fs.FileInfo, err error) error {
		must(t, err)
		if owner := info.Sys().(*syscall.Stat_t); owner.Uid != user || owner.Gid != group || info.IsDir() && info.Mode().Perm() != 0o700 {
			t.Errorf("%s belongs to %d:%d, with mode %s", path, owner.Uid, owner.Gid, info.Mode())
		}
		return nil
	}))
}
