package agent

import (
	"context"
	"fmt"
	"net/http"
	"time"

	"github.com/quorate/quorate/guard/rejoin"
)

// ReleaseVariable is the environment variable that names the release of etcd in the pod. It
// is no part of the configuration, which is one for all members: during a rollout they run
// different ones, and an agent that does not know it yet still starts.
const ReleaseVariable = "ETCD_RELEASE"

const oldEntriesPath = "/old-entries"

// foundFor is how long an answer is given again: whoever asks must not keep the disk busy.
const foundFor = 20 * time.Second

// witnessAnswer is what is sent.
type witnessAnswer struct {
	Answer rejoin.Answer `json:"answer"`
	Why    string        `json:"why"`
}

func (a *Agent) oldEntries(ctx context.Context) rejoin.Witness {
	c, _, err := a.load()
	if err != nil {
		return rejoin.Witness{Answer: rejoin.Unreadable, Why: err.Error()}
	}
	switch disk := rejoin.ReadDisk(c.DataDir); disk.State {
	case rejoin.NoWAL:
		return rejoin.Witness{Answer: rejoin.No, Why: "there is no log yet"}
	case rejoin.UnreadableWAL:
		return rejoin.Witness{Answer: rejoin.Unreadable, Why: disk.Why}
	default:
		return rejoin.ReadOldEntries(ctx, c.DataDir, disk.MemberID, true)
	}
}

// AskOldEntries asks the agent that serves at host:port whether its member's log has entries
// that 3.5 wrote: see rejoin.ReadOldEntries. It fails if the agent does not say yes or no.
func AskOldEntries(ctx context.Context, client *http.Client, address string) (rejoin.Witness, error) {
	return askWitness(ctx, client, address, oldEntriesPath)
}

func askWitness(ctx context.Context, client *http.Client, address, path string) (rejoin.Witness, error) {
	var a witnessAnswer
	if err := askAgent(ctx, client, address, path, &a); err != nil {
		return rejoin.Witness{}, err
	}
	if a.Answer != rejoin.Yes && a.Answer != rejoin.No {
		return rejoin.Witness{}, fmt.Errorf("the agent cannot read the volume: %s", a.Why)
	}
	return rejoin.Witness(a), nil
}
