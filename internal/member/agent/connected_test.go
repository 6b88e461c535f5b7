package agent

import (
	"context"
	"errors"
	"log/slog"
	"testing"
	"testing/synctest"
	"time"

	"github.com/quorate/quorate/guard/rejoin"
)

func TestOnlyANewPodWaitsForItsConnections(t *testing.T) {
	errRead, errApart := errors.New("no leader"), errors.New("not connected")
	type probe struct {
		after                  time.Duration
		ready, connected, want error
	}
	for name, probes := range map[string][]probe{
		"a voter connects and fails later": {{connected: errApart, want: errApart}, {}, {connected: errApart}, {ready: errRead, want: errRead}},
		"a voter is down": {
			{after: cachedFor, connected: errApart, want: errApart},
			{after: connectedWithin - cachedFor, connected: errApart},
			{ready: errRead, want: errRead},
		},
		"no quorum at first": {{ready: errRead, want: errRead}, {connected: errApart, want: errApart}},
	} {
		synctest.Test(t, func(t *testing.T) {
			var now probe
			run := onceConnected(slog.New(slog.DiscardHandler),
				func(context.Context) error { return now.ready }, func(context.Context) error { return now.connected })
			for i := range probes {
				now = probes[i]
				<-time.After(now.after)
				if err := run(t.Context()); !errors.Is(err, now.want) {
					t.Errorf("%s: probe %d got %v, want %v", name, i, err, now.want)
				}
			}
		})
	}
}

func TestEveryVoterMustHaveBeenConnected(t *testing.T) {
	urls := []string{"http://main:2379"}
	live := rejoin.Live{Members: []rejoin.Member{
		{ID: 0xa, Name: "own", ClientURLs: urls},
		{ID: 0xb, Name: "leader", ClientURLs: urls},
		{ID: 0xc, Name: "follower", ClientURLs: urls},
		{ID: 0xd, Name: "learner", ClientURLs: urls, Learner: true},
		{ID: 0xe, Name: "unstarted"},
	}}
	metrics := map[string]string{`etcd_network_active_peers{Local="a",Remote="b"}`: "1"}
	wantLinkError(t, requireConnections(live, 0xa, metrics), "not connected to follower yet")
	metrics[`etcd_network_active_peers{Local="a",Remote="c"}`] = "0"
	wantLinkError(t, requireConnections(live, 0xa, metrics), "")
}

func TestEndOfAProbeIsNoFailingRead(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	var o obstacles
	if err := o.recording(context.Cause)(ctx); err == nil || o.report().Unready != "" {
		t.Errorf("got %v and the report %+v, want an error that is not reported", err, o.report())
	}
}
