package agent

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"time"

	"github.com/quorate/quorate/guard/rejoin"
	"github.com/quorate/quorate/guard/rejoin/tombstone"
)

// Witnesses reads what a disk says: of its member's removal, and whether its
// database has anything in it.
type Witnesses interface {
	Applied(ctx context.Context, dataDir string) rejoin.Witness
	Damaged(ctx context.Context, dataDir string) rejoin.Witness
	Tombstone(ctx context.Context, dataDir string, id rejoin.ID) rejoin.Witness
	Log(ctx context.Context, dataDir string, id rejoin.ID) rejoin.Witness
	Membership(ctx context.Context, dataDir string) (tombstone.Membership, error)
}

// Judgement is a verdict with the facts that it is made of.
type Judgement struct {
	rejoin.Verdict
	Facts rejoin.Facts
}

// witnessTimeout bounds each witness: a disk that hangs is one that cannot be read.
const witnessTimeout = 30 * time.Second

// judge looks at disk and cluster once. It fails with ErrConfig, or when the
// context ends: what could not be asked then is no witness that cannot be read.
func (a *Agent) judge(ctx context.Context, c *Config, id Identity) (Judgement, error) {
	disk := rejoin.ReadDisk(c.DataDir)
	disk.Name = c.ownerOnDisk()
	f := rejoin.Facts{Self: c.self(id, disk.MemberID), Disk: disk, Ledger: c.Ledger, Release: a.Release}
	var err error
	if f.Live, err = c.list(ctx, a.ListTimeout, f.Wanted()); err != nil {
		return Judgement{}, err
	}
	f.Self.JoinHold = a.joinHold()
	for {
		v := rejoin.Judge(f)
		if v.Action == rejoin.Start && v.By == rejoin.ByDisk && c.outside.Shared && a.isRemovedByPeers(ctx, c, disk) {
			v = rejoin.Verdict{Action: rejoin.Refuse, Err: rejoin.ErrMemberPermanentlyRemoved, By: rejoin.ByList}
			v.Reason = fmt.Sprintf("%v: another member of cluster %s rejects member %s as removed", v.Err, disk.ClusterID, disk.MemberID)
		}
		if !c.testify(ctx, a.Witnesses, v.Action, &f) {
			return Judgement{v, f}, nil
		}
		if ctx.Err() != nil {
			return Judgement{}, fmt.Errorf("check the member: %w", context.Cause(ctx))
		}
	}
}

// JoinHoldFile is beside the configuration file while no member may join, and has the reason. It is
// a file of its own because older agents reject unknown fields.
const JoinHoldFile = "join-hold"

func (a *Agent) joinHold() string {
	reason, err := os.ReadFile(filepath.Join(filepath.Dir(a.ConfigFile), JoinHoldFile))
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err.Error()
	}
	return string(reason)
}

// testify asks the witness that the verdict depends on, if there is one.
func (c *Config) testify(ctx context.Context, w Witnesses, action rejoin.Action, f *rejoin.Facts) bool {
	if action == rejoin.AskOldEntries { // etcd itself reads as much, however long that takes
		f.OldEntries = rejoin.ReadOldEntries(ctx, c.DataDir, f.Disk.MemberID, false)
		return true
	}
	ctx, cancel := context.WithTimeout(ctx, witnessTimeout)
	defer cancel()
	switch action {
	case rejoin.AskTombstone:
		f.Tombstone = w.Tombstone(ctx, c.DataDir, f.Disk.MemberID)
	case rejoin.AskLog:
		f.Logged = w.Log(ctx, c.DataDir, f.Disk.MemberID)
	case rejoin.AskApplied:
		f.Applied = w.Applied(ctx, c.DataDir)
	default:
		return false
	}
	return true
}

// Refusal is the error of a verdict that refuses, nil of any other.
func (j Judgement) Refusal() error {
	if j.Action != rejoin.Refuse {
		return nil
	}
	return refusal{j.Verdict}
}

// Check judges once and changes nothing.
func (a *Agent) Check(ctx context.Context) (Judgement, error) {
	c, id, err := a.load()
	if err != nil {
		return Judgement{}, err
	}
	return a.judge(ctx, c, id)
}
