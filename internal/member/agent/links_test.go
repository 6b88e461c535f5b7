package agent

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/quorate/quorate/certs"
	"github.com/quorate/quorate/guard/rejoin"
	"github.com/quorate/quorate/guard/rejoin/tombstone"
	"github.com/quorate/quorate/internal/base/pause"
)

const linkedCluster, removedPeer rejoin.ID = 0xc1, 0xdead

func wantLinkError(t *testing.T, err error, text string) {
	t.Helper()
	if (err == nil) != (text == "") || !strings.Contains(fmt.Sprint(err), text) {
		t.Fatalf("got the error %v, want %q", err, text)
	}
}

func peerCertificate(t *testing.T) *TLS {
	issuer, dir := certs.Issuer{Name: "peers", Now: time.Now(), IsLoaded: func(*x509.Certificate) bool { return true }}, t.TempDir()
	ca, _, err := issuer.Advance(certs.Authority{}, nil)
	wantLinkError(t, err, "")
	files, err := issuer.Renew(ca, certs.Subject{DNSNames: []string{"localhost"}, IPAddresses: []net.IP{net.IPv4(127, 0, 0, 1)}}, nil)
	for name, content := range files {
		err = errors.Join(err, os.WriteFile(filepath.Join(dir, name), content, 0o600))
	}
	wantLinkError(t, err, "")
	return &TLS{CertFile: dir + "/tls.crt", KeyFile: dir + "/tls.key", CAFile: dir + "/ca.crt"}
}

// servePeer refuses a stream as etcd's members do. Each connection leads to the next of the members.
func servePeer(t *testing.T, files *TLS, members ...rejoin.ID) *httptest.Server {
	var requests atomic.Int64
	server := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set(clusterHeader, linkedCluster.String())
		switch path.Base(r.URL.Path) {
		case removedPeer.String():
			w.WriteHeader(http.StatusGone)
		case members[int(requests.Add(1)-1)%len(members)].String():
			w.WriteHeader(http.StatusNotFound)
		default:
			w.WriteHeader(http.StatusPreconditionFailed)
		}
	}))
	config, err := files.config()
	wantLinkError(t, err, "")
	config.ClientAuth, config.ClientCAs, server.TLS = tls.RequireAndVerifyClientCert, config.RootCAs, config
	server.StartTLS()
	t.Cleanup(server.Close)
	return server
}

func TestLinkMustLeadToOneMember(t *testing.T) {
	c := &Config{outside: Outside{TLS: peerCertificate(t)}}
	for want, members := range map[string][]rejoin.ID{"": {1}, "another member answers": {1, 2}} {
		wantLinkError(t, c.verifyOwnURL(t.Context(), servePeer(t, c.outside.TLS, members...).URL, linkedCluster.String(), 1), want)
	}
}

func TestLinksAreCheckedBeforeTheStart(t *testing.T) {
	files := peerCertificate(t)
	source, _, _ := startCountingCluster(t)
	first, second, own := servePeer(t, files, 1), servePeer(t, files, 2), servePeer(t, files, 3)
	own.Close() // The agent listens there.
	id := Identity{Name: "main-0", PeerURLs: []string{"https://main-0.example.com:2380"}}
	c := &Config{Etcd: map[string]any{"listen-peer-urls": own.URL}, outside: Outside{Shared: true, TLS: files}}
	var live rejoin.Live
	for _, tc := range []struct {
		own    string
		second []string
		want   string
	}{
		{first.URL, []string{second.URL}, "cannot reach itself"},
		{own.URL, []string{own.URL}, "cannot reach the peer URL of member old-2"},
		{own.URL, []string{second.URL, first.URL}, "another member answers"},
		{own.URL, []string{second.URL}, ""},
	} {
		c.outside.PeerURLs = map[string][]string{id.Name: {tc.own}}
		live = rejoin.Live{Endpoint: source.url, ClusterID: linkedCluster, Members: []rejoin.Member{
			{ID: 1, Name: "old-1", PeerURLs: []string{first.URL}}, {ID: 2, Name: "old-2", PeerURLs: tc.second},
		}}
		if wantLinkError(t, c.join(t.Context(), id, live, time.Minute), tc.want); (source.adds.Load() == 1) != (tc.want == "") {
			t.Fatalf("%q: got %d requests to join", tc.want, source.adds.Load())
		}
	}

	live.Members = append(live.Members, rejoin.Member{ID: 3, PeerURLs: id.PeerURLs, Learner: true})
	connect := func(voter string) {
		for pause.For(t.Context(), askEvery) == nil {
			if response, err := get(t.Context(), files, "", own.URL, map[string]string{"X-Server-From": voter, "X-Raft-To": "3"}); err == nil {
				response.Body.Close()
			}
		}
	}
	go connect("1")
	wantLinkError(t, c.checkLinks(t.Context(), id, live), "no connection from member old-2")
	go connect("2")
	wantLinkError(t, c.checkLinks(t.Context(), id, live), "")
}

func TestLinksAreCheckedBeforeThePromotion(t *testing.T) {
	files, dir := peerCertificate(t), t.TempDir()
	var sent, heartbeat atomic.Int64
	etcd := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		fmt.Fprintf(w, "etcd_network_peer_sent_bytes_total{To=\"1\"} %d\n", sent.Add(heartbeat.Load()))
	}))
	defer etcd.Close()
	own := []string{servePeer(t, files, 3).URL}
	for name, value := range map[string]any{
		"config":    Config{DataDir: dir + "/data", PeerURLs: own, ClientURLs: []string{etcd.URL}, Cluster: Cluster{Token: "t"}, Etcd: map[string]any{"listen-client-urls": etcd.URL}},
		OutsideFile: Outside{PeerURLs: map[string][]string{"main-0": own}, Shared: true, TLS: files},
	} {
		content, err := json.Marshal(value)
		wantLinkError(t, errors.Join(err, os.WriteFile(filepath.Join(dir, name), content, 0o600)), "")
	}
	a := &Agent{ConfigFile: dir + "/config", Name: "main-0"}
	live := rejoin.Live{ClusterID: linkedCluster, Members: []rejoin.Member{{ID: 1, Name: "old-1", PeerURLs: []string{servePeer(t, files, 1).URL}}}}
	wantLinkError(t, a.recheckLinks(t.Context(), live, 3), "no connection from member old-1")
	heartbeat.Store(4)
	wantLinkError(t, a.recheckLinks(t.Context(), live, 3), "")
}

type storedPeer struct {
	Witnesses
	url string
}

func (s storedPeer) Membership(context.Context, string) (tombstone.Membership, error) {
	return tombstone.Membership{Members: []tombstone.Member{{PeerURLs: []string{s.url}}}}, nil
}

func TestLinkShowsAMissedRemoval(t *testing.T) {
	c := &Config{outside: Outside{TLS: peerCertificate(t)}}
	a := &Agent{Witnesses: storedPeer{url: servePeer(t, c.outside.TLS, 1).URL}}
	for i, disk := range []rejoin.Disk{{ClusterID: linkedCluster, MemberID: removedPeer}, {ClusterID: linkedCluster, MemberID: 2}, {ClusterID: 0xc2, MemberID: removedPeer}} {
		if got := a.isRemovedByPeers(t.Context(), c, disk); got != (i == 0) {
			t.Errorf("%+v: got %t", disk, got)
		}
	}
}
