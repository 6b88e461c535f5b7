package agent

import (
	"context"
	"fmt"
	"log/slog"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/quorate/quorate/guard/rejoin"
)

// A follower serves reads as soon as it is connected to the leader. If two followers have restarted shortly after each other,
// DNS caches may have outdated answers for both names, and the two have no quorum once the leader stops. Rolling updates, drains
// and defragmentations all wait for a new pod to become ready, so that is delayed until its member is connected to all voters.

// connectedWithin is how long DNS caches can keep a new pod's member from connecting. A voter that is still missing is probably down.
const connectedWithin = cachedFor + 5*time.Second

// readinessProbe does not record a missing connection, because the controller takes StatusReport.Unready for a failing read.
func (a *Agent) readinessProbe() func(context.Context) error {
	ready := a.onceAcceptingPeers(a.obstacles.recording(a.Ready))
	if clusterDomain() == "" {
		return ready
	}
	return onceConnected(a.Log, ready, a.checkConnected)
}

// onceConnected returns a probe that also requires connected, until that has passed once or connectedWithin is over.
func onceConnected(log *slog.Logger, ready, connected func(context.Context) error) func(context.Context) error {
	began := time.Now()
	var hasWaited atomic.Bool
	var logWait sync.Once
	return func(ctx context.Context) error {
		if err := ready(ctx); err != nil || hasWaited.Load() {
			return err
		}
		switch err := connected(ctx); {
		case err == nil:
			log.Info("the member is connected")
		case time.Since(began) >= connectedWithin:
			log.Warn("the pod becomes ready without all connections", "error", err)
		default:
			logWait.Do(func() { log.Info("delaying the pod's readiness", "because", err) })
			return err
		}
		hasWaited.Store(true)
		return nil
	}
}

func (a *Agent) checkConnected(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, readyTimeout)
	defer cancel()
	c, id, err := a.started()
	if err != nil {
		return err
	}
	metrics, err := c.readMetrics(ctx, id, a.beside)
	if err != nil {
		return err
	}
	if metrics["etcd_server_is_leader"] == "1" { // The Service needs an endpoint as soon as the cluster has a quorum.
		return nil
	}
	client, err := c.connectToOwn(ctx, id, a.beside, c.credentials())
	if err != nil {
		return err
	}
	defer func() { _ = client.Close() }() // Nothing is written through it.
	response, err := direct(client).MemberList(ctx, clientv3.WithSerializable())
	if err != nil {
		return fmt.Errorf("list the members: %s", why(err))
	}
	return requireConnections(liveOf(response), rejoin.ID(response.Header.MemberId), metrics)
}

// requireConnections fails unless the member has been connected to each other voter since it started, which is when etcd creates
// a peer's series. The value does not matter: it is 0 while only the peer can connect, although Raft works then.
func requireConnections(live rejoin.Live, own rejoin.ID, metrics map[string]string) error {
	var missing []string
	for _, m := range votersOf(live) {
		if m.ID != own && m.Started() && metrics[fmt.Sprintf(`etcd_network_active_peers{Local="%s",Remote="%s"}`, own, m.ID)] == "" {
			missing = append(missing, m.Name)
		}
	}
	if len(missing) > 0 {
		return fmt.Errorf("the member is not connected to %s yet", strings.Join(missing, ", "))
	}
	return nil
}
