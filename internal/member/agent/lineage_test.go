package agent

import (
	"errors"
	"os"
	"path/filepath"
	"testing"

	"go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/server/v3/storage/wal"
	"go.uber.org/zap"
	"google.golang.org/protobuf/proto"

	"github.com/quorate/quorate/guard/rejoin"
)

// logOf writes a log of a cluster, or none for 0.
func logOf(t *testing.T, dir string, cluster rejoin.ID) {
	if cluster == 0 {
		return
	}
	ids, _ := proto.Marshal(&etcdserverpb.Metadata{NodeID: new(uint64(1)), ClusterID: new(uint64(cluster))})
	w, err := wal.Create(zap.NewNop(), filepath.Join(dir, "member", "wal"), ids)
	if err != nil || w.Close() != nil {
		t.Fatal(err)
	}
}

func TestDiskFollowsARestore(t *testing.T) {
	const replaced, present, foreign = 0xa, 0xb, 0xf
	for name, c := range map[string]struct {
		configured, has, seed, want rejoin.ID
		aside                       bool
		err                         error
	}{
		"the founder":                      {present, replaced, present, present, true, nil},
		"the founder died half-way":        {present, 0, present, present, false, nil},
		"another member":                   {present, replaced, 0, 0, true, nil},
		"an operation that was called off": {present, present, foreign, present, false, nil},
		"somebody else's volume":           {present, foreign, 0, foreign, false, nil},
		"an old copy of the configuration": {replaced, replaced, present, replaced, false, errNotYet},
	} {
		t.Run(name, func(t *testing.T) {
			config := Config{DataDir: t.TempDir(), Cluster: Cluster{ID: c.configured}}
			logOf(t, config.DataDir, c.has)
			logOf(t, filepath.Join(config.DataDir, SeedDir), c.seed)
			for range 2 {
				err := config.follow([]string{"a"})
				_, noAside := os.Stat(filepath.Join(config.DataDir, ReplacedDir, "wal"))
				_, noSeed := os.Stat(filepath.Join(config.DataDir, SeedDir))
				if got := rejoin.ReadDisk(config.DataDir).ClusterID; got != c.want || !errors.Is(err, c.err) || (noAside == nil) != c.aside || (noSeed == nil) != (c.err != nil) {
					t.Errorf("the disk is of %s (%v); aside: %v; seed: %v", got, err, noAside, noSeed)
				}
			}
		})
	}
}
