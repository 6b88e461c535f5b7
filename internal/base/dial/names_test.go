package dial

import (
	"context"
	"errors"
	"net"
	"net/netip"
	"slices"
	"testing"
	"testing/synctest"
	"time"
)

func TestClusterDomain(t *testing.T) {
	for content, want := range map[string]string{
		"nameserver 10.96.0.10\nsearch plant.svc.cluster.local svc.cluster.local cluster.local\noptions ndots:5\n": "cluster.local",
		"search plant.svc.k8s.example.com svc.k8s.example.com. k8s.example.com\n":                                  "k8s.example.com",
		"search svc.svc.cluster.local svc.cluster.local cluster.local\n":                                           "cluster.local",
		"search svc.svc.svc.example.com svc.svc.example.com svc.example.com\n":                                     "svc.example.com",
		"search plant.svc.svc.example.com svc.svc.example.com svc.example.com\n":                                   "svc.example.com",
		"search svc.cluster.local cluster.local svc.example.com\n":                                                 "cluster.local",
		"search example.com\n":  "",
		"nameserver 10.0.0.1\n": "",
	} {
		if got := clusterDomain(content); got != want {
			t.Errorf("%q: got %q, want %q", content, got, want)
		}
	}
}

// server is a DNS server that loses questions, has a name or does not.
type server struct {
	lost      int // questions that get no answer; the next ones do
	addresses []netip.Addr
	asked     []string
}

func (s *server) ask(ctx context.Context, name string) ([]netip.Addr, error) {
	s.asked = append(s.asked, name)
	if len(s.asked) <= s.lost {
		<-ctx.Done()
		return nil, &net.DNSError{Err: "i/o timeout", IsTimeout: true}
	}
	if len(s.addresses) == 0 {
		return nil, &net.DNSError{Err: "no such host", IsNotFound: true}
	}
	return slices.Clone(s.addresses), nil
}

const member = "main-0.main-peer.plant.svc"

// A name takes one question, and another one where that was lost. Once it was found, a
// silent DNS costs a moment and no more; one that never answered is told as that.
func TestLookup(t *testing.T) {
	old, now := []netip.Addr{netip.MustParseAddr("10.1.0.1")}, []netip.Addr{netip.MustParseAddr("10.1.0.2")}
	const never = 1000
	for _, c := range []struct {
		name      string
		server    server
		before    []netip.Addr
		known     []netip.Addr
		proven    bool
		told      bool
		want      []netip.Addr
		err       error
		questions int
		within    time.Duration
	}{
		{name: "an answer", server: server{addresses: now}, before: old, want: now, questions: 1},
		{name: "every second question is lost", server: server{lost: 1, addresses: now}, want: now, questions: 2, within: firstAnswer},
		{name: "silence after an answer", server: server{lost: never}, before: old, want: old, questions: 1, within: firstAnswer},
		{name: "silence from the beginning", server: server{lost: never}, err: ErrNames, questions: 3, within: 7 * firstAnswer},
		{name: "the address of the pod", server: server{lost: never}, known: now, told: true, proven: true, want: now},
		{name: "a pod without an address, and a name that is out of date", server: server{addresses: old}, told: true, proven: true, err: ErrSilent},
		{name: "a pod without an address, before any name has been found", told: true, err: ErrSilent},
		{name: "pods' addresses that lead nowhere from here", server: server{addresses: old}, known: now, told: true, want: old, questions: 1},
	} {
		t.Run(c.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				r := &resolver{ask: c.server.ask, domain: func() string { return "cluster.local" }, proven: c.proven, answers: map[string][]netip.Addr{member: c.before}}
				began := time.Now()
				got, err := r.lookup(t.Context(), member, c.known, c.told)
				if !slices.Equal(got, c.want) || !errors.Is(err, c.err) || err != nil && c.err == nil {
					t.Errorf("got %v, %v; want %v, %v", got, err, c.want, c.err)
				}
				if took := time.Since(began); took != c.within || len(c.server.asked) != c.questions {
					t.Errorf("%q in %s, want %d questions in %s", c.server.asked, took, c.questions, c.within)
				}
				for _, name := range c.server.asked {
					if name != member+".cluster.local." {
						t.Errorf("asked for %s, which walks through the search domains", name)
					}
				}
			})
		})
	}
}

// A name that is gone is forgotten. One that leads to the pod's own address shows that such
// addresses can be used, for all pods.
func TestLookupLearns(t *testing.T) {
	address := []netip.Addr{netip.MustParseAddr("10.1.0.1")}
	s := &server{addresses: []netip.Addr{netip.MustParseAddr("::ffff:10.1.0.1")}}
	r := &resolver{ask: s.ask, domain: func() string { return "" }}
	if got, err := r.lookup(t.Context(), member, address, true); err != nil || !slices.Equal(got, address) || !r.proven {
		t.Errorf("got %v, %v; proven: %t", got, err, r.proven)
	}
	s.addresses = nil
	var wrong *net.DNSError
	if got, err := r.lookup(t.Context(), "other.example.com", nil, false); err == nil || errors.Is(err, ErrNames) || errors.As(err, &wrong) {
		t.Errorf("got %v, %v; want that no such host", got, err)
	}
	if _, err := r.lookup(t.Context(), member, nil, false); err == nil || len(r.answers[member]) > 0 {
		t.Errorf("%v; %v are remembered for a name that is gone", err, r.answers[member])
	}
}
