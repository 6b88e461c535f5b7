package agent

import (
	"context"
	"errors"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/quorate/quorate/guard/rejoin"
)

// CorruptMembersFile is beside the configuration file, and lists the IDs of the members whose data is
// wrong, separated by commas. It is a file of its own because older agents reject unknown fields.
const CorruptMembersFile = "corrupt-members"

const (
	damagePath = "/damage"
	// damageFor is how long an answer is given again. A check reads the whole database.
	damageFor = time.Minute
)

var errCorrupt = errors.New("this member's data differs from that of the other members")

// checkNotCorrupt keeps a member with wrong data out of the client Service.
func (a *Agent) checkNotCorrupt(dataDir string) error {
	ids, err := os.ReadFile(filepath.Join(filepath.Dir(a.ConfigFile), CorruptMembersFile))
	if err == nil && slices.Contains(strings.Split(string(ids), ","), rejoin.ReadDisk(dataDir).MemberID.String()) {
		return errCorrupt
	}
	return nil
}

// damage answers Yes if the WAL or the database is not as etcd writes it.
func (a *Agent) damage(ctx context.Context) rejoin.Witness {
	c, _, err := a.load()
	if err != nil {
		return rejoin.Witness{Answer: rejoin.Unreadable, Why: err.Error()}
	}
	switch found, _ := readWAL(ctx, c.DataDir, true); {
	case found.Inaccessible, ctx.Err() != nil:
		return rejoin.Witness{Answer: rejoin.Unreadable, Why: found.Why}
	case found.State == rejoin.UnreadableWAL:
		return rejoin.Witness{Answer: rejoin.Yes, Why: found.Why}
	}
	return a.Witnesses.Damaged(ctx, c.DataDir)
}

// AskDamage asks the agent at host:port whether its member's files are damaged. It fails if the agent
// cannot tell, for example because a running etcd has locked the database.
func AskDamage(ctx context.Context, client *http.Client, address string) (rejoin.Witness, error) {
	return askWitness(ctx, client, address, damagePath)
}

// busyWithin is how recently etcd must have written a file to count as busy.
const busyWithin = 20 * time.Second

// isBusy reports whether etcd is writing its WAL or a database. It answers no requests while it
// defragments, receives a snapshot, or replays the leader's log after a start, but it does write.
func isBusy(dataDir string) bool {
	files, _ := filepath.Glob(filepath.Join(dataDir, "member", "*", "*")) // The data directory has no pattern in it.
	return slices.ContainsFunc(files, func(file string) bool {
		info, err := os.Stat(file)
		return err == nil && time.Since(info.ModTime()) < busyWithin
	})
}
