package agent

import (
	"errors"
	"os"
	"path/filepath"
	"testing"

	"github.com/quorate/quorate/guard/rejoin"
	"github.com/quorate/quorate/internal/member/staged"
)

func TestDiskFollowsAStagedRestore(t *testing.T) {
	const earlier, replaced, present, future = 0x9, 0xa, 0xb, 0xc
	// layout has the cluster of each directory.
	type layout struct{ member, staged, seed, aside, older rejoin.ID }
	for name, c := range map[string]struct {
		configured   rejoin.ID
		locked       bool
		before, want layout
	}{
		"after the commit":                 {present, false, layout{replaced, present, 0, earlier, 0}, layout{present, 0, 0, replaced, earlier}},
		"the staging pod still runs":       {present, true, layout{replaced, present, 0, 0, 0}, layout{present, 0, 0, replaced, 0}},
		"the agent died half-way":          {present, false, layout{0, present, 0, replaced, earlier}, layout{present, 0, 0, replaced, earlier}},
		"an old copy of the configuration": {replaced, false, layout{replaced, present, 0, 0, 0}, layout{replaced, present, 0, 0, 0}},
		"a restart during the staging":     {present, true, layout{present, future, 0, 0, 0}, layout{present, future, 0, 0, 0}},
		"a canceled restore":               {present, false, layout{present, future, 0, replaced, 0}, layout{present, 0, 0, replaced, 0}},
		"a staging pod that started late":  {present, false, layout{present, present, 0, 0, 0}, layout{present, 0, 0, 0, 0}},
		"a seed instead":                   {present, false, layout{replaced, future, present, earlier, 0}, layout{present, 0, 0, replaced, earlier}},
		"the staged data is lost":          {present, false, layout{replaced, 0, 0, earlier, 0}, layout{0, 0, 0, replaced, earlier}},
	} {
		t.Run(name, func(t *testing.T) {
			dir := t.TempDir()
			for name, cluster := range map[string]rejoin.ID{ReplacedDir: c.before.aside, ReplacedDir + ".1": c.before.older} {
				if logOf(t, dir, cluster); cluster != 0 {
					if err := os.Rename(filepath.Join(dir, "member"), filepath.Join(dir, name)); err != nil {
						t.Fatal(err)
					}
				}
			}
			logOf(t, dir, c.before.member)
			logOf(t, filepath.Join(dir, staged.Dir), c.before.staged)
			logOf(t, filepath.Join(dir, SeedDir), c.before.seed)
			if c.locked {
				unlock, err := staged.Lock(dir)
				if err != nil {
					t.Fatal(err)
				}
				defer unlock()
			}
			clusterOf := func(member string) rejoin.ID {
				view := t.TempDir()
				if err := os.Symlink(filepath.Join(dir, member), filepath.Join(view, "member")); err != nil {
					t.Fatal(err)
				}
				return rejoin.ReadDisk(view).ClusterID
			}
			config := Config{DataDir: dir, Cluster: Cluster{ID: c.configured}}
			for range 2 {
				if err := config.follow([]string{"9", "a"}); err != nil && !errors.Is(err, errNotYet) {
					t.Fatal(err)
				}
				got := layout{clusterOf("member"), clusterOf(staged.Dir + "/member"), clusterOf(SeedDir + "/member"), clusterOf(ReplacedDir), clusterOf(ReplacedDir + ".1")}
				if got != c.want {
					t.Errorf("got %+v, want %+v", got, c.want)
				}
			}
		})
	}
}
