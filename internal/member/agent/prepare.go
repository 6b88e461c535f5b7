package agent

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"time"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/quorate/quorate/guard/rejoin"
	"github.com/quorate/quorate/internal/base/pause"
)

// Agent acts for one member.
type Agent struct {
	// ConfigFile is read anew before each look: what a member waits for may be in a
	// newer one.
	ConfigFile string
	// Name is the member's name, with its ordinal.
	Name string
	// Release is that of the etcd that is to start, such as 3.7.3; empty if it is not known.
	Release string
	// Replaced are the cluster IDs of ReplacedVariable.
	Replaced []string
	// Options and LoginDir are the values of OptionsVariable and LoginVariable.
	Options  map[string]any
	LoginDir string
	// EtcdConfig is where etcd's configuration is written.
	EtcdConfig  string
	Witnesses   Witnesses
	ListTimeout time.Duration
	// Patience bounds a wait.
	Patience time.Duration
	Log      *slog.Logger

	// beside is the host that probes are served at: etcd is asked there.
	beside    string
	obstacles *obstacles
	// uncorrected is why protectMembership has failed.
	uncorrected error
}

// retryEvery does not grow during a wait. A member waits for as long as the previous learner copies the
// database, and a backoff would add to that.
const retryEvery = time.Second

// errNotYet is an answer of the cluster that changes by itself.
var errNotYet = errors.New("not yet")

// Prepare decides how the member starts and writes etcd's configuration. Where it
// is refused, the error is that of its verdict; ErrWaited if what it waits for has
// not come about.
func (a *Agent) Prepare(ctx context.Context) error {
	began, wasStaged := time.Now(), false
	for {
		if c, _, err := a.load(); err == nil && c.hasStaged() { // try reports the error.
			wasStaged = true
		}
		done, err := a.try(ctx, began)
		var passing refusal
		switch {
		case done && err == nil:
			return a.writeHosts(ctx, began, wasStaged)
		case done:
			return err
		case err == nil:
			continue
		case errors.As(err, &passing) && passing.verdict.MayPass:
		case !errors.Is(err, errNotYet):
			return err
		}
		if waited := time.Since(began); a.Patience-waited < retryEvery {
			return overdue(waited, err)
		}
		a.obstacles.setWaiting(err)
		a.Log.Info("waiting before the member can start", "for", err, "again", retryEvery)
		if pause.For(ctx, retryEvery) != nil {
			return context.Cause(ctx)
		}
	}
}

// overdue ends a wait: a refusal that did not pass stays what it is.
func overdue(waited time.Duration, err error) error {
	if errors.Is(err, errNotYet) {
		return fmt.Errorf("%w (%s): %w", ErrWaited, waited.Round(time.Second), err)
	}
	return err
}

// try looks once. It is done when etcd may start; without an error it is to be
// called again at once.
func (a *Agent) try(ctx context.Context, began time.Time) (done bool, err error) {
	c, id, err := a.load()
	if err == nil {
		err = c.checkRoom()
	}
	if err != nil {
		return false, err
	}
	if err := a.deleteOldData(c); err != nil { // The member may be able to start without the room.
		a.Log.Info("cannot delete old data", "because", err)
	}
	judge := *a
	if c.hasSeed() { // The new cluster has never run, so waiting for its answer would only prolong the outage.
		judge.ListTimeout = min(a.ListTimeout, askEvery)
		c.Cluster.ClientEndpoints = slices.DeleteFunc(c.Cluster.ClientEndpoints, c.isPodEndpoint)
	}
	if err := c.follow(a.Replaced); err != nil {
		return false, err
	}
	j, err := judge.judge(ctx, c, id)
	if err != nil {
		return false, err
	}
	a.Log.Info("verdict", "action", j.Action, "by", j.By, "reason", j.Reason)
	switch j.Action {
	case rejoin.Refuse, rejoin.Wait:
		return false, j.failure()
	case rejoin.Join:
		if time.Since(began) < publishDelay() {
			return false, fmt.Errorf("%w: DNS may not have the name of this pod", errNotYet)
		}
		return false, c.join(ctx, id, j.Facts.Live, a.ListTimeout)
	case rejoin.Start:
		if err := a.checkProtocols(ctx, c, id); err != nil {
			return false, err
		}
		a.uncorrected = a.protectMembership(ctx, c.DataDir, j.Facts.Disk.MemberID)
		return true, a.restart(c, id, j.By == rejoin.ByList)
	case rejoin.StartAsFounder:
		if a.LoginDir != "" && j.By == rejoin.ByConfiguration { // A cluster that already responds sends its log.
			return true, a.beginWithAuthentication(ctx, c, id)
		}
		return true, a.begin(ctx, c, id, c.founding())
	case rejoin.StartAsListed:
		if c.outside.Shared {
			if err := c.checkLinks(ctx, id, j.Facts.Live); err != nil {
				return false, fmt.Errorf("%w: %w", errNotYet, err)
			}
		}
		return true, a.begin(ctx, c, id, c.joining(id, j.Facts.Live.Members))
	}
	return false, fmt.Errorf("verdict %q: %w", j.Action, errors.ErrUnsupported)
}

// restart is for a disk with a WAL. The list has confirmed whose it is, or it is
// not written down.
func (a *Agent) restart(c *Config, id Identity, confirmed bool) error {
	if confirmed {
		if err := c.own(id); err != nil {
			return err
		}
	}
	return a.write(c, id, c.restart(id))
}

// begin is for an empty disk.
func (a *Agent) begin(ctx context.Context, c *Config, id Identity, s start) error {
	if err := c.clear(ctx, a.Witnesses); err != nil {
		return err
	}
	if err := c.own(id); err != nil {
		return err
	}
	return a.write(c, id, s)
}

func (a *Agent) write(c *Config, id Identity, s start) error {
	content, err := c.etcdConfig(id, s)
	if err != nil {
		return err
	}
	return replaceFile(a.EtcdConfig, content)
}

func (a *Agent) load() (*Config, Identity, error) {
	c, err := Load(a.ConfigFile)
	if err != nil {
		return nil, Identity{}, err
	}
	c.loginDir = a.LoginDir
	if c.Etcd == nil {
		c.Etcd = map[string]any{}
	}
	maps.Copy(c.Etcd, a.Options)
	if c.outside, err = a.readOutside(); err != nil {
		return nil, Identity{}, err
	}
	id, err := c.Identify(a.Name)
	if err != nil {
		return nil, Identity{}, err
	}
	return c, id, c.checkDataDir()
}

var errOtherLearner = fmt.Errorf("%w: another learner must be promoted first", errNotYet)

// join adds the member as a learner; the next look finds the entry and starts as
// it. etcd allows one learner at a time, and no change while a member is ill.
func (c *Config) join(ctx context.Context, id Identity, live rejoin.Live, timeout time.Duration) error {
	urls := id.PeerURLs
	switch {
	case len(votersOf(live)) < len(live.Members):
		// etcd would refuse only after it has committed the request as a membership change. A learner that is opening its database
		// acknowledges nothing from such an entry on, so the requests would delay the promotion that this member is waiting for.
		return errOtherLearner
	case !c.outside.Shared:
		if err := c.checkPeers(ctx, live, timeout); err != nil {
			return err
		}
	default:
		if err := c.checkLinks(ctx, id, live); err != nil {
			return fmt.Errorf("%w: %w", errNotYet, err)
		}
		urls = slices.Concat(urls, c.outside.PeerURLs[id.Name])
	}
	err := c.through(ctx, live, timeout, func(ctx context.Context, cluster clientv3.Cluster) error {
		_, err := cluster.MemberAddAsLearner(ctx, urls)
		return err
	})
	switch {
	case err == nil:
		return nil
	case errors.Is(err, rpctypes.ErrTooManyLearners):
		return errOtherLearner
	}
	return fmt.Errorf("%w: join as a learner: %w", errNotYet, err)
}
