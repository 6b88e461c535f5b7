package agent

import (
	"context"
	"maps"
	"net"
	"net/http"
	"net/http/httptest"
	"slices"
	"testing"

	"go.etcd.io/raft/v3/raftpb"

	"github.com/quorate/quorate/guard/rejoin"
	"github.com/quorate/quorate/guard/rejoin/tombstone"
)

func TestLoggedPeerURLs(t *testing.T) {
	data, err := withMembership(nil, tombstone.Membership{Members: []tombstone.Member{{ID: 1, PeerURLs: []string{"a"}}}})
	wantLinkError(t, err, "")
	got := loggedPeerURLs(&raftpb.Snapshot{Data: data}, rejoin.History{Snapshot: 5, Changes: []rejoin.Change{
		{Index: 5, Type: raftpb.ConfChangeAddNode, Member: 9, Context: `{"peerURLs":["x"]}`},
		{Index: 6, Type: raftpb.ConfChangeUpdateNode, Member: 1, Context: `{"peerURLs":["b"]}`},
		{Index: 7, Type: raftpb.ConfChangeAddLearnerNode, Member: 2, Context: `{"peerURLs":["c"],"isLearner":true}`},
		{Index: 8, Type: raftpb.ConfChangeAddNode, Member: 2, Context: `{"peerURLs":null,"isPromote":true}`},
		{Index: 9, Type: raftpb.ConfChangeRemoveNode, Member: 1},
	}})
	if want := map[uint64][]string{1: {"a", "b"}, 2: {"c"}}; !maps.EqualFunc(got, want, slices.Equal) {
		t.Errorf("got %v, want %v", got, want)
	}
}

func TestForeignMemberIsSilentOnlyIfNothingAnswers(t *testing.T) {
	files := peerCertificate(t)
	serve := func(handler http.HandlerFunc) string {
		server := httptest.NewServer(handler)
		t.Cleanup(server.Close)
		return server.URL
	}
	running, emptyBalancer := servePeer(t, files, 1).URL, serve(func(http.ResponseWriter, *http.Request) { panic(http.ErrAbortHandler) })
	brokenDNS := &net.Resolver{PreferGo: true, Dial: func(context.Context, string, string) (net.Conn, error) { return nil, net.ErrClosed }}
	answers, silent, unknown := []ForeignMember{{ID: 1, Answers: true}}, []ForeignMember{{ID: 1, Silent: true}}, []ForeignMember{{ID: 1}}
	for name, tc := range map[string]struct {
		files *TLS
		urls  []string
		want  []ForeignMember
	}{
		"an own member":                    {files, []string{running, running + "/main-8"}, nil},
		"one URL of two works":             {files, []string{emptyBalancer, running}, answers},
		"another member answers":           {files, []string{servePeer(t, files, 2).URL}, answers},
		"an agent without the certificate": {nil, []string{running}, answers},
		"a load balancer without a pod":    {files, []string{emptyBalancer}, silent},
		"another server":                   {files, []string{emptyBalancer, serve(http.NotFound)}, unknown},
		"DNS is down":                      {files, []string{"https://member.invalid:2380"}, unknown},
		"another CA":                       {peerCertificate(t), []string{running}, unknown},
		"an unreadable certificate":        {&TLS{}, []string{running}, unknown},
	} {
		c := &Config{PeerURLs: []string{running + "/{name}"}, Cluster: Cluster{ID: linkedCluster}, outside: Outside{TLS: tc.files}}
		if got := c.checkForeign(t.Context(), brokenDNS, "main-0", 7, map[uint64][]string{1: tc.urls}); !slices.Equal(got, tc.want) {
			t.Errorf("%s: got %+v, want %+v", name, got, tc.want)
		}
		if got := c.checkForeign(t.Context(), brokenDNS, "main-0", 1, peerURLsByID{1: tc.urls}); len(got) > 0 {
			t.Errorf("%s: the agent's own member counts as foreign", name)
		}
	}
}
