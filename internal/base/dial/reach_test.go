package dial

import (
	"context"
	"net"
	"net/netip"
	"testing"
)

func TestReachNeedsEveryDNSServerToLeadToTheHost(t *testing.T) {
	listener, err := (&net.ListenConfig{}).Listen(t.Context(), "tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	usual := resolving
	t.Cleanup(func() {
		resolving = usual
		_ = listener.Close()
	})
	_, port, _ := net.SplitHostPort(listener.Addr().String())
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
			resolving = &resolver{domain: func() string { return "" }, ask: func(ctx context.Context, name string) ([]netip.Addr, error) {
				if questions++; questions%4 == 0 {
					return c.other.ask(ctx, name)
				}
				return upToDate.ask(ctx, name)
			}}
			if err := Reach(t.Context(), net.JoinHostPort(member, port)); (err == nil) != c.want {
				t.Errorf("got the error %v, want success: %t", err, c.want)
			}
		})
	}
}
