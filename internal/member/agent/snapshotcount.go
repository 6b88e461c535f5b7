package agent

import (
	"context"
	"fmt"
	"strings"

	"sigs.k8s.io/yaml"

	"github.com/quorate/quorate/guard/rejoin"
)

const (
	snapshotCountOption    = "snapshot-count"
	defaultSnapshotCount36 = 10_000
)

// postponeSnapshot keeps etcd 3.6 from taking a Raft snapshot before it has replayed every membership change.
//
// Such a snapshot pairs the newest member list with the voters of an earlier entry. At the next start, etcd
// rejects the later changes as duplicates, so Raft counts too few voters and can form a quorum of its own.
// etcd 3.5 writes the list of the snapshot's entry, and etcd 3.7 does not validate replayed changes.
func (a *Agent) postponeSnapshot(ctx context.Context, c *Config, id rejoin.ID) {
	if !strings.HasPrefix(a.Release, "3.6.") {
		return
	}
	replay, err := rejoin.ReadReplay(ctx, c.DataDir, id)
	if err != nil { // etcd reads the same records, and does not start if they are damaged.
		a.Log.Warn("cannot look for membership changes in the WAL", "error", err)
		return
	}
	count, isSet := c.Etcd[snapshotCountOption].(float64) // Options are decoded from JSON.
	if !isSet {
		count = defaultSnapshotCount36
	}
	if replay.ToMembershipChange > uint64(count) {
		a.Log.Info("raising the snapshot count, because etcd would take a snapshot before it has replayed a membership change", "count", replay.Entries)
		c.Etcd[snapshotCountOption] = replay.Entries
	}
}

// keepSnapshotCount takes the snapshot count from the configuration that Prepare has written. etcd starts
// together with the agent, and may read that file only after the agent has written it again.
func (c *Config) keepSnapshotCount(written []byte) error {
	var options map[string]any
	if err := yaml.Unmarshal(written, &options); err != nil {
		return fmt.Errorf("read etcd's configuration: %w", err)
	}
	if count, isSet := options[snapshotCountOption]; isSet {
		c.Etcd[snapshotCountOption] = count
	}
	return nil
}
