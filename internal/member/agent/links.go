package agent

import (
	"bufio"
	"cmp"
	"context"
	"crypto/rand"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"net/http"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/quorate/quorate/guard/rejoin"
	"github.com/quorate/quorate/internal/base/dial"
	"github.com/quorate/quorate/internal/base/parallel"
	"github.com/quorate/quorate/internal/base/pause"
)

// This file checks the connections between a member and voters outside its Kubernetes cluster. etcd promotes any
// learner that has caught up, for which it is enough that the learner can connect to the leader.

const (
	clusterHeader = "X-Etcd-Cluster-ID"
	// peerTimeout bounds one request to a peer URL.
	peerTimeout = 3 * time.Second
	// ownURLChecks is how many connections must lead to the member, because a load balancer may have several pods behind it.
	ownURLChecks = 16
	// callersTimeout lets a voter time out on some of a member's URLs before it tries the one that works.
	callersTimeout = 10 * time.Second
	// streamHeartbeat is longer than the time between etcd's heartbeats on an idle stream, a third of five seconds.
	streamHeartbeat = 2 * time.Second
)

var (
	errOtherMember = errors.New("another member answers")
	errPeerRemoved = errors.New("the member was removed")
)

// peerError means that a request to a peer URL got no response.
type peerError struct {
	url, detail string
	cause       dial.Cause
}

func (e peerError) Error() string { return e.url + ": " + cmp.Or(string(e.cause), e.detail) }

// identify fails unless a peer URL leads to the member with this ID. It asks for a stream on behalf of that member
// and names no recipient, which every member refuses without any effect. Only the member itself answers that it has
// no such peer (streamHandler in etcd's package rafthttp).
func (c *Config) identify(ctx context.Context, url, cluster string, id rejoin.ID) error {
	ctx, cancel := context.WithTimeout(ctx, peerTimeout)
	defer cancel()
	response, err := get(ctx, c.outside.TLS, "", url+"/raft/stream/message/"+id.String(),
		map[string]string{clusterHeader: cluster, "X-Server-Version": "3.5.0", "X-Min-Cluster-Version": "3.0.0"})
	if errors.Is(err, ErrConfig) {
		return err
	}
	if err != nil {
		return peerError{url: url, cause: dial.CauseInText(err.Error()), detail: err.Error()}
	}
	defer response.Body.Close()
	switch {
	case response.Header.Get(clusterHeader) != cluster:
		return fmt.Errorf("%s: another server answers", url)
	case response.StatusCode == http.StatusNotFound:
		return nil
	case response.StatusCode == http.StatusGone:
		return fmt.Errorf("%s: %w", url, errPeerRemoved)
	}
	return fmt.Errorf("%s: %w", url, errOtherMember)
}

// get uses a new connection. If address is not empty, it replaces the URL's host, which the certificate must still name.
func get(ctx context.Context, files *TLS, address, url string, headers map[string]string) (*http.Response, error) {
	config, err := files.config()
	if err != nil {
		return nil, err
	}
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, url, nil)
	if err != nil {
		return nil, err
	}
	if config != nil {
		config.ServerName = request.URL.Hostname()
	}
	request.URL.Host = cmp.Or(address, request.URL.Host)
	for name, value := range headers {
		request.Header.Set(name, value)
	}
	return dial.NewHTTPClient(dial.HTTPOptions{TLS: config, ConnectTimeout: peerTimeout}).Do(request)
}

func (c *Config) verifyOwnURL(ctx context.Context, url, cluster string, id rejoin.ID) error {
	err := checkURL(url) // etcd accepts a malformed URL for a member, and every other member then panics.
	if err == nil {
		err = cmp.Or(parallel.Map(slices.Repeat([]string{url}, ownURLChecks), func(url string) error { return c.identify(ctx, url, cluster, id) })...)
	}
	if err != nil {
		return fmt.Errorf("this pod cannot reach itself at its additional peer URL %w", err)
	}
	return nil
}

func votersOf(live rejoin.Live) []rejoin.Member {
	return slices.DeleteFunc(slices.Clone(live.Members), func(m rejoin.Member) bool { return m.Learner })
}

// reachVoters returns a result for each of votersOf. One URL must lead to the voter, and none to another member.
func (c *Config) reachVoters(ctx context.Context, live rejoin.Live) []error {
	return parallel.Map(votersOf(live), func(m rejoin.Member) error {
		errs := parallel.Map(m.PeerURLs, func(url string) error { return c.identify(ctx, url, live.ClusterID.String(), m.ID) })
		if err := errors.Join(errs...); !slices.Contains(errs, nil) || errors.Is(err, errOtherMember) {
			return fmt.Errorf("%w of member %s: %w", errPeerUnreachable, m.Name, err)
		}
		return nil
	})
}

// requireCallers fails unless every voter has connected to this member.
func requireCallers(live rejoin.Live, hasConnected func(id string) bool) error {
	for _, m := range votersOf(live) {
		if !hasConnected(m.ID.String()) {
			return fmt.Errorf("no connection from member %s has arrived: every voter must reach this member's additional peer URL, and trust its certificate", m.Name)
		}
	}
	return nil
}

// checkLinks listens on the peer port in place of etcd, which has not started. The member's URLs must lead here, and it
// must reach every voter. If it is listed already, every voter must also connect to it.
func (c *Config) checkLinks(ctx context.Context, id Identity, live rejoin.Live) error {
	config, err := c.outside.TLS.config()
	if config == nil || len(c.outside.PeerURLs[id.Name]) == 0 {
		return cmp.Or(err, errors.New("this member needs peer TLS and an entry in spec.etcd.additionalAdvertisePeerURLs"))
	}
	config.ClientAuth, config.ClientCAs = tls.RequireAndVerifyClientCert, config.RootCAs
	listenURL, _ := c.Etcd["listen-peer-urls"].(string)
	listener, err := (&net.ListenConfig{}).Listen(ctx, "tcp", strings.TrimPrefix(listenURL, "https://"))
	if err != nil {
		return err
	}
	defer func() { _ = listener.Close() }() // The server may not have taken it over yet.
	nonce, streams := rand.Text(), sync.Map{}
	server := &http.Server{ReadHeaderTimeout: headerTimeout, Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		streams.Store([2]string{r.Header.Get("X-Server-From"), r.Header.Get("X-Raft-To")}, true)
		w.Header().Set(clusterHeader, nonce)
		w.WriteHeader(http.StatusNotFound)
	})}
	go func() { _ = server.Serve(tls.NewListener(listener, config)) }() // After an error, the checks fail.
	defer func() { _ = server.Close() }()

	err = cmp.Or(append(parallel.Map(c.outside.PeerURLs[id.Name], func(url string) error { return c.verifyOwnURL(ctx, url, nonce, 1) }), c.reachVoters(ctx, live)...)...)
	own := slices.IndexFunc(live.Members, rejoin.Facts{Self: c.self(id, 0)}.Mine)
	if err != nil || own < 0 {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, callersTimeout)
	defer cancel()
	for {
		err := requireCallers(live, func(voter string) bool {
			_, found := streams.Load([2]string{voter, live.Members[own].ID.String()})
			return found
		})
		if err == nil || pause.For(ctx, askEvery) != nil {
			return err
		}
	}
}

// recheckLinks is for a running learner, because a link may break while the database is copied. A learner sends a follower
// only the heartbeats of a stream that the follower has opened. It can also answer the leader without such a stream.
func (a *Agent) recheckLinks(ctx context.Context, live rejoin.Live, own rejoin.ID) error {
	c, id, err := a.started()
	if err != nil {
		return err
	}
	before, err := c.readMetrics(ctx, id, a.beside)
	if err != nil {
		return err
	}
	_ = pause.For(ctx, streamHeartbeat) // The next request fails too.
	after, err := c.readMetrics(ctx, id, a.beside)
	return cmp.Or(err, cmp.Or(c.reachVoters(ctx, live)...),
		requireCallers(live, func(voter string) bool {
			sent := `etcd_network_peer_sent_bytes_total{To="` + voter + `"}`
			return after[sent] != "" && after[sent] != before[sent]
		}),
		cmp.Or(parallel.Map(c.outside.PeerURLs[id.Name], func(url string) error { return c.identify(ctx, url, live.ClusterID.String(), own) })...))
}

// readMetrics returns the values of the member's own metrics, by their names with the labels.
func (c *Config) readMetrics(ctx context.Context, id Identity, beside string) (map[string]string, error) {
	ctx, cancel := context.WithTimeout(ctx, peerTimeout)
	defer cancel()
	response, err := get(ctx, c.TLS, c.ownAddress(id, beside), id.ClientURLs[0]+"/metrics", nil)
	if err != nil {
		return nil, fmt.Errorf("read the member's metrics: %w", err)
	}
	defer response.Body.Close()
	values, lines := map[string]string{}, bufio.NewScanner(response.Body)
	for lines.Scan() {
		if series, value, _ := strings.Cut(lines.Text(), " "); strings.HasPrefix(series, "etcd_") {
			values[series] = value
		}
	}
	return values, lines.Err()
}
