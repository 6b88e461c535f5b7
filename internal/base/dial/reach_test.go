package dial

import (
	"context"
	"net"
	"net/netip"
	"slices"
	"testing"
)

// listenAndReplaceDNS returns a listener on 127.0.0.1, and the member's address with its port. Until the test ends, ask answers for DNS.
func listenAndReplaceDNS(t *testing.T, ask func(context.Context, string) ([]netip.Addr, error)) (_ net.Listener, address string) {
	t.Helper()
	listener, err := (&net.ListenConfig{}).Listen(t.Context(), "tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	usual := resolving
	t.Cleanup(func() {
		resolving = usual
		_ = listener.Close()
	})
	resolving = &resolver{domain: func() string { return "" }, ask: ask}
	_, port, _ := net.SplitHostPort(listener.Addr().String())
	return listener, net.JoinHostPort(member, port)
}

func TestReachNeedsEveryDNSServerToLeadToTheHost(t *testing.T) {
	current, old := netip.MustParseAddr("127.0.0.1"), netip.MustParseAddr("127.0.0.2")
	upToDate := server{addresses: []netip.Addr{current}}

	for _, c := range []struct {
		name string
		// other answers every fourth question.
		other server
		want  bool
	}{
		{name: "all are up to date", other: upToDate, want: true},
		{name: "one has the address of the previous pod", other: server{addresses: []netip.Addr{old}}},
		{name: "one has cached that the name does not exist"},
		{name: "one has a second address", other: server{addresses: []netip.Addr{old, current}}, want: true},
		{name: "one does not answer", other: server{lost: reachLookups}, want: true},
	} {
		t.Run(c.name, func(t *testing.T) {
			questions := 0
			_, address := listenAndReplaceDNS(t, func(ctx context.Context, name string) ([]netip.Addr, error) {
				if questions++; questions%4 == 0 {
					return c.other.ask(ctx, name)
				}
				return upToDate.ask(ctx, name)
			})
			if err := Reach(t.Context(), address); (err == nil) != c.want {
				t.Errorf("got the error %v, want success: %t", err, c.want)
			}
		})
	}
}

// Each connection would wait again for the addresses that are silent.
func TestReachConnectsOnceForShuffledAnswers(t *testing.T) {
	addresses, questions := []netip.Addr{netip.MustParseAddr("127.0.0.1"), netip.MustParseAddr("127.0.0.2")}, 0
	var listener net.Listener
	listener, address := listenAndReplaceDNS(t, func(context.Context, string) ([]netip.Addr, error) {
		if questions++; questions == 2 { // A second connection fails.
			_ = listener.Close()
		}
		slices.Reverse(addresses)
		return slices.Clone(addresses), nil
	})
	if err := Reach(t.Context(), address); err != nil {
		t.Error(err)
	}
}
