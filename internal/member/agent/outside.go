package agent

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"

	"github.com/quorate/quorate/guard/rejoin"
	"github.com/quorate/quorate/internal/base/dial"
	"github.com/quorate/quorate/internal/base/parallel"
)

// A member answers a Raft message that is meant for another member with HTTP 403. The sender takes that for its
// own removal, and exits. A URL that leads to the wrong member could so stop one leader after the other, and
// is therefore checked before it enters the member list. Only a member's pod has the route and the certificate for that.

const (
	// OutsideFile is beside the configuration file while an Etcd has additional peer URLs, and has an Outside as
	// JSON. It is a file of its own because older agents reject unknown fields.
	OutsideFile = "outside"
	peersPath   = "/peers"
)

// Outside says how members outside the Kubernetes cluster reach this Etcd's members.
type Outside struct {
	// PeerURLs are the additional URLs, by the member's name.
	PeerURLs map[string][]string `json:"peerURLs"`
	// Shared makes a member join with these URLs. Otherwise the controller adds them later, so that no
	// repair or restore depends on a load balancer.
	Shared bool `json:"shared,omitempty"`
	// TLS is the peer certificate.
	TLS *TLS `json:"tls"`
}

func (a *Agent) readOutside() (out Outside, _ error) {
	content, err := os.ReadFile(filepath.Join(filepath.Dir(a.ConfigFile), OutsideFile))
	if err == nil {
		err = json.Unmarshal(content, &out)
	}
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return out, fmt.Errorf("%w: %s: %w", ErrConfig, OutsideFile, err)
	}
	return out, nil
}

// PeersReport says what a running member's pod reaches. Its texts are only for people.
type PeersReport struct {
	Name string `json:"name"`
	// Verified are the additional peer URLs that lead to this member, or that it already advertises.
	Verified []string `json:"verified,omitempty"`
	// Unverified is why a URL is missing from Verified.
	Unverified string `json:"unverified,omitempty"`
	// Voters says of each voter whether it answers at one of its peer URLs.
	Voters map[uint64]bool `json:"voters,omitempty"`
}

// AskPeers has the agent at host:port check the peer URLs.
func AskPeers(ctx context.Context, client *dial.HTTPClient, address string) (report PeersReport, err error) {
	err = askAgent(ctx, client, address, peersPath, &report)
	return report, err
}

func (a *Agent) reportPeers(ctx context.Context) PeersReport {
	report := PeersReport{Name: a.Name, Voters: map[uint64]bool{}}
	c, _, err := a.started()
	if err != nil || c.outside.TLS == nil {
		report.Unverified = shortReason(err)
		return report
	}
	disk := rejoin.ReadDisk(c.DataDir)
	live, err := c.list(ctx, askFor, disk.ClusterID)
	own, listed := live.ByID(disk.MemberID)
	if !listed {
		report.Unverified = shortReason(cmp.Or(err, errors.New("the agent has no member list")))
		return report
	}
	urls, voters := c.outside.PeerURLs[a.Name], votersOf(live)
	for i, err := range parallel.Map(urls, func(url string) error {
		if slices.Contains(own.PeerURLs, url) {
			return nil
		}
		return c.verifyOwnURL(ctx, url, live.ClusterID.String(), own.ID)
	}) {
		report.Unverified = cmp.Or(report.Unverified, shortReason(err))
		if err == nil {
			report.Verified = append(report.Verified, urls[i])
		}
	}
	for i, err := range c.reachVoters(ctx, live) {
		report.Voters[uint64(voters[i].ID)] = err == nil
	}
	return report
}

// isRemovedByPeers is for a member that was removed while the link was broken. Its disk has no record of the
// removal, and it knows no client URL of the members that are left.
func (a *Agent) isRemovedByPeers(ctx context.Context, c *Config, disk rejoin.Disk) bool {
	ctx, cancel := context.WithTimeout(ctx, witnessTimeout)
	defer cancel()
	stored, _ := a.Witnesses.Membership(ctx, c.DataDir) // Without the list, nobody is asked.
	var urls []string
	for _, m := range stored.Members {
		urls = append(urls, m.PeerURLs...)
	}
	return slices.Contains(parallel.Map(urls, func(url string) bool {
		return errors.Is(c.identify(ctx, url, disk.ClusterID.String(), disk.MemberID), errPeerRemoved)
	}), true)
}
