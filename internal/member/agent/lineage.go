package agent

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/quorate/quorate/guard/rejoin"
	"github.com/quorate/quorate/internal/base/disk"
	"github.com/quorate/quorate/internal/base/pause"
	"github.com/quorate/quorate/internal/member/staged"
)

// ReplacedVariable lists the IDs of the clusters that restores have replaced, with commas. It is
// part of the pod, so a node with an old copy of the configuration cannot bring one of them back.
const ReplacedVariable = "QUORATE_REPLACED_CLUSTERS"

// Names in the data directory.
const (
	// SeedDir is the data directory of a new cluster's founder, until the agent moves it in.
	SeedDir = staged.SeedDir
	// ReplacedDir keeps the data of the cluster that was replaced last. Earlier old data has a number after this name.
	ReplacedDir = "member.replaced"
	// clusterFile has the ID of the cluster for which the disk was last cleared.
	clusterFile = "quorate-cluster"
	// DiscardedDir is old data that is being deleted.
	DiscardedDir = "member.discarded"
)

// follow brings the disk to the cluster that a restore has made. Each step is one renaming, so
// the agent may die anywhere.
func (c *Config) follow(replaced []string) error {
	if slices.Contains(replaced, c.Cluster.ID.String()) || c.Cluster.ID == 0 && len(replaced) > 0 {
		return fmt.Errorf("%w: the configuration is from before the last restore", errNotYet)
	}
	ownsSeed := false
	if staged.MayHaveSeed(c.DataDir) {
		unlock, err := staged.LockSeed(c.DataDir)
		switch {
		case err == nil:
			defer unlock()
			ownsSeed = true
		case !c.hasCurrentData() && !c.hasStaged(): // Otherwise the pod of a canceled operation would prolong the outage.
			return fmt.Errorf("%w: lock the seed directory: %w", errNotYet, err)
		}
	}
	if len(replaced) > 0 {
		if err := c.retire(replaced); err != nil {
			return fmt.Errorf("move the data of a replaced cluster aside: %w", err)
		}
	}
	if seed := c.findSeed(); seed != "" {
		// The renaming fails if other data is in the way.
		if err := disk.Replace(filepath.Join(seed, "member"), filepath.Join(c.DataDir, "member")); err != nil {
			return fmt.Errorf("move the restored data into place: %w", err)
		}
	}
	if ownsSeed { // Any other seed is of an operation that was called off.
		if err := staged.RemoveSeed(c.DataDir); err != nil {
			return err
		}
	}
	return c.removeUnusedStaged()
}

// hasCurrentData reports whether the member has a WAL of the configured cluster.
func (c *Config) hasCurrentData() bool {
	found := rejoin.ReadDisk(c.DataDir)
	return found.State == rejoin.HasWAL && found.ClusterID == c.Cluster.ID
}

// hasSeed reports whether the first data of the configured cluster waits to be moved into place.
func (c *Config) hasSeed() bool { return c.findSeed() != "" }

// hasStaged reports whether that data was staged.
func (c *Config) hasStaged() bool { return c.findSeed() == filepath.Join(c.DataDir, staged.Dir) }

// findSeed returns the directory with that data, or "".
func (c *Config) findSeed() string {
	if c.hasCurrentData() {
		return "" // A staging pod has started late. The member has its data, and must not forget its votes.
	}
	for _, name := range []string{SeedDir, staged.Dir} {
		dir := filepath.Join(c.DataDir, name)
		if found := rejoin.ReadDisk(dir); found.State == rejoin.HasWAL && found.ClusterID == c.Cluster.ID {
			return dir
		}
	}
	return ""
}

// retire puts aside the data of a replaced cluster. Data that does not say whose it is counts as
// that on the first start after a restore.
func (c *Config) retire(replaced []string) error {
	mark := filepath.Join(c.DataDir, clusterFile)
	marked, err := os.ReadFile(mark)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	first := string(marked) != c.Cluster.ID.String()
	old, found := first, rejoin.ReadDisk(c.DataDir)
	if found.State == rejoin.HasWAL {
		old = slices.Contains(replaced, found.ClusterID.String())
	}
	if old && exists(filepath.Join(c.DataDir, "member")) {
		if err := c.setAside(found.ClusterID); err != nil {
			return err
		}
	}
	if err := os.MkdirAll(c.DataDir, 0o700); err != nil || !first {
		return err
	}
	return replaceFile(mark, []byte(c.Cluster.ID.String()))
}

// removeUnusedSeed deletes the seed of a canceled operation. It fails while that operation's pod runs.
func (c *Config) removeUnusedSeed() error {
	unlock, err := staged.LockSeed(c.DataDir)
	if err != nil {
		return err
	}
	defer unlock()
	return staged.RemoveSeed(c.DataDir)
}

// removeUnusedStaged deletes staged data whose pod has ended. It must not be called between the commit of a restore
// and follow.
func (c *Config) removeUnusedStaged() error {
	if _, err := os.Lstat(filepath.Join(c.DataDir, staged.Dir)); errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	unlock, err := staged.Lock(c.DataDir)
	if err != nil {
		return nil //nolint:nilerr // The data may be in use, and it does not keep the member from starting.
	}
	defer unlock()
	return staged.Remove(c.DataDir)
}

// sweepEvery is how often Sweep checks the volume.
const sweepEvery = 5 * time.Second

// Sweep deletes what restores have left on the volume, until the context ends. A restore is committed only while no
// member's pod exists, so staged data without a staging pod is that of a restore that was canceled.
func (a *Agent) Sweep(ctx context.Context) {
	// A seed that appears later is that of an operation which takes this pod for gone, and may be committed.
	first, _, err := a.load()
	hasUnusedSeed := err == nil && exists(filepath.Join(first.DataDir, SeedDir))
	for pause.For(ctx, sweepEvery) == nil {
		c, _, err := a.load()
		if err != nil || c.hasSeed() {
			continue
		}
		if hasUnusedSeed {
			err = c.removeUnusedSeed()
			hasUnusedSeed = errors.Is(err, staged.ErrLocked)
		}
		if err := errors.Join(err, c.removeUnusedStaged(), a.deleteOldData(c)); err != nil {
			a.Log.Info("cannot delete the data that a restore has left", "because", err)
		}
	}
}
