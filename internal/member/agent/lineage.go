package agent

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"

	"github.com/quorate/quorate/guard/rejoin"
	"github.com/quorate/quorate/internal/base/disk"
)

// ReplacedVariable lists the IDs of the clusters that restores have replaced, with commas. It is
// part of the pod, so a node with an old copy of the configuration cannot bring one of them back.
const ReplacedVariable = "QUORATE_REPLACED_CLUSTERS"

// Names in the data directory.
const (
	// SeedDir is the data directory of a new cluster's founder, until the agent moves it in.
	SeedDir = "seed"
	// ReplacedDir keeps the data of the cluster that was replaced last.
	ReplacedDir = "member.replaced"
	// clusterFile has the ID of the cluster for which the disk was last cleared.
	clusterFile = "quorate-cluster"
)

// follow brings the disk to the cluster that a restore has made. Each step is one renaming, so
// the agent may die anywhere.
func (c *Config) follow(replaced []string) error {
	if slices.Contains(replaced, c.Cluster.ID.String()) || c.Cluster.ID == 0 && len(replaced) > 0 {
		return fmt.Errorf("%w: the configuration is from before the last restore", errNotYet)
	}
	if len(replaced) > 0 {
		if err := c.retire(replaced); err != nil {
			return fmt.Errorf("move the data of a replaced cluster aside: %w", err)
		}
	}
	seed := filepath.Join(c.DataDir, SeedDir)
	if c.hasSeed() {
		// The renaming fails if other data is in the way.
		if err := disk.Replace(filepath.Join(seed, "member"), filepath.Join(c.DataDir, "member")); err != nil {
			return fmt.Errorf("move the restored data into place: %w", err)
		}
	}
	// Any other seed is of an operation that was called off.
	return os.RemoveAll(seed)
}

// hasSeed reports whether the first data of the configured cluster waits to be moved into place.
func (c *Config) hasSeed() bool {
	found := rejoin.ReadDisk(filepath.Join(c.DataDir, SeedDir))
	return found.State == rejoin.HasWAL && found.ClusterID == c.Cluster.ID
}

// retire puts aside the data of a replaced cluster. Data that does not say whose it is counts as
// that on the first start after a restore.
func (c *Config) retire(replaced []string) error {
	mark, member, aside := filepath.Join(c.DataDir, clusterFile), filepath.Join(c.DataDir, "member"), filepath.Join(c.DataDir, ReplacedDir)
	marked, err := os.ReadFile(mark)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	first := string(marked) != c.Cluster.ID.String()
	old := first
	if found := rejoin.ReadDisk(c.DataDir); found.State == rejoin.HasWAL {
		old = slices.Contains(replaced, found.ClusterID.String())
	}
	if _, err := os.Lstat(member); err == nil && old {
		if err := os.RemoveAll(aside); err != nil {
			return err
		}
		if err := disk.Replace(member, aside); err != nil {
			return err
		}
	}
	if err := os.MkdirAll(c.DataDir, 0o700); err != nil || !first {
		return err
	}
	return replaceFile(mark, []byte(c.Cluster.ID.String()))
}
