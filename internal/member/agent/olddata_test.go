package agent

import (
	"errors"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/quorate/quorate/guard/rejoin"
	"github.com/quorate/quorate/internal/member/staged"
)

// restoredVolume is a volume that goes through restores.
type restoredVolume struct {
	Config
	t     *testing.T
	agent Agent
}

func newRestoredVolume(t *testing.T) *restoredVolume {
	return &restoredVolume{
		Config: Config{DataDir: t.TempDir(), Cluster: Cluster{ID: 0xa}}, t: t,
		agent: Agent{ConfigFile: filepath.Join(t.TempDir(), "guard.yaml"), Log: slog.New(slog.DiscardHandler)},
	}
}

func (v *restoredVolume) must(err error) {
	v.t.Helper()
	if err != nil {
		v.t.Fatal(err)
	}
}

func (v *restoredVolume) restore() {
	old := v.Cluster.ID
	logOf(v.t, v.DataDir, old)
	v.Cluster.ID++
	v.must(v.follow([]string{old.String()}))
}

// restoreWithOlderAgent leaves data without a name, and has not written the cluster's file yet.
func (v *restoredVolume) restoreWithOlderAgent() (finish func()) {
	logOf(v.t, v.DataDir, v.Cluster.ID)
	v.Cluster.ID++
	v.must(os.Rename(filepath.Join(v.DataDir, "member"), filepath.Join(v.DataDir, ReplacedDir)))
	return func() { v.must(replaceFile(filepath.Join(v.DataDir, clusterFile), []byte(v.Cluster.ID.String()))) }
}

func (v *restoredVolume) order(names string) {
	v.must(os.WriteFile(filepath.Join(filepath.Dir(v.agent.ConfigFile), DeleteOldDataFile), []byte(names), 0o600))
}

func (v *restoredVolume) wantAfterSweep(want ...string) {
	v.t.Helper()
	v.must(v.agent.deleteOldData(&v.Config))
	var got []string
	for _, data := range v.measureOldData() {
		got = append(got, data.Name)
		if data.Name != "" && data.Size < 60<<20 {
			v.t.Errorf("%+v lacks its WAL", data)
		}
	}
	if !slices.Equal(got, want) || exists(filepath.Join(v.DataDir, DiscardedDir)) {
		v.t.Fatalf("the old data is %v, want %v and nothing half deleted", got, want)
	}
}

func TestOnlyAnOrderDeletesOldData(t *testing.T) {
	v := newRestoredVolume(t)
	v.restoreWithOlderAgent()()
	v.wantAfterSweep("unknown-b")
	v.restore()
	v.restore()
	v.order(",*,member,b,member.replaced")
	v.wantAfterSweep("c-d", "unknown-b", "b-c")

	usersCopy := filepath.Join(v.DataDir, ReplacedDir+".2030")
	v.must(os.Mkdir(usersCopy, 0o700))
	v.order("c-d,unknown-b,unknown-d")
	v.wantAfterSweep("b-c", "")
	v.restore()
	v.wantAfterSweep("d-e", "b-c", "")
	if !exists(usersCopy) {
		t.Error("a directory that no agent has made was deleted")
	}
}

func TestLeftoverOrderKeepsLaterDataOfAnOlderAgent(t *testing.T) {
	v := newRestoredVolume(t)
	v.restoreWithOlderAgent()()
	v.order("unknown-b")
	v.wantAfterSweep()
	finish := v.restoreWithOlderAgent()
	v.must(v.agent.deleteOldData(&v.Config))
	finish()
	v.wantAfterSweep("unknown-c")
}

func TestAgentLeavesALockedSeed(t *testing.T) {
	for name, c := range map[string]struct {
		has, seed rejoin.ID
		err       error
	}{
		"the pod of a canceled operation still runs": {0xb, 0xc, nil},
		"the committed seed is being built again":    {0xa, 0xb, errNotYet},
	} {
		t.Run(name, func(t *testing.T) {
			v := newRestoredVolume(t)
			v.Cluster.ID = 0xb
			seed := filepath.Join(v.DataDir, SeedDir)
			logOf(t, v.DataDir, c.has)
			logOf(t, seed, c.seed)
			unlock, err := staged.LockSeed(v.DataDir)
			v.must(err)
			err = v.follow([]string{"a"})
			if !errors.Is(err, c.err) || !errors.Is(v.removeUnusedSeed(), staged.ErrLocked) || rejoin.ReadDisk(seed).ClusterID != c.seed {
				t.Errorf("got %v, and the seed has %+v", err, rejoin.ReadDisk(seed))
			}
			unlock()
			v.must(v.follow([]string{"a"}))
			if exists(seed) || !v.hasCurrentData() {
				t.Error("the disk has not followed once the lock was free")
			}
		})
	}
}

// The controller deletes a learner's volume if the list is empty.
func TestUnreadableOldDataIsNotReportedAsNone(t *testing.T) {
	unnamed, unreadable := newRestoredVolume(t), newRestoredVolume(t)
	unnamed.must(os.Mkdir(filepath.Join(unnamed.DataDir, ReplacedDir+".1"), 0o700))
	unreadable.DataDir = filepath.Join(unreadable.DataDir, "file")
	unreadable.must(os.WriteFile(unreadable.DataDir, nil, 0o600))
	for _, v := range []*restoredVolume{unnamed, unreadable} {
		if got := v.measureOldData(); !slices.Equal(got, []OldData{{}}) {
			t.Errorf("%s has the old data %v, want one entry without a name", v.DataDir, got)
		}
	}
}
