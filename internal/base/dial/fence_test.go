package dial

import (
	"context"
	"errors"
	"net"
	"net/netip"
	"testing"
)

// What leads no further than this machine, its link and its cloud's metadata is closed,
// however it is written, unless it is allowed.
func TestFence(t *testing.T) {
	const loopback = "127.0.0.0/8"
	for _, tt := range []struct {
		address, allowed string
		closed           bool
	}{
		{"127.0.0.1", "", true}, {"127.8.9.10", "", true}, {"::1", "", true}, {"::ffff:127.0.0.1", "", true},
		{"0.0.0.0", "", true}, {"0.1.2.3", "", true}, {"::", "", true},
		{"169.254.169.254", "", true}, {"169.254.20.10", "", true}, {"fe80::1", "", true}, {"fe80::1%eth0", "", true}, {"224.0.0.1", "", true},
		{"100.100.100.200", "", true}, {"168.63.129.16", "", true}, {"fd00:ec2::254", "", true}, {"::ffff:169.254.169.254", "", true},
		{"10.0.0.1", "", false}, {"192.168.1.1", "", false}, {"100.100.100.201", "", false}, {"fd00::1", "", false}, {"203.0.113.7", "", false},
		{"127.0.0.1", loopback, false}, {"::ffff:127.0.0.1", loopback, false}, {"::1", loopback, true}, {"169.254.169.254", loopback, true},
		{"169.254.20.10", "169.254.20.10/32", false}, {"fe80::1%eth0", "fe80::/10", false},
	} {
		f := &fenced{}
		if tt.allowed != "" {
			f.allowed = []netip.Prefix{netip.MustParsePrefix(tt.allowed)}
		}
		if err := f.check(netip.MustParseAddr(tt.address)); errors.Is(err, ErrForbidden) != tt.closed {
			t.Errorf("%s, with %q allowed: got %v, want it closed: %t", tt.address, tt.allowed, err, tt.closed)
		}
		if err := (*fenced)(nil).check(netip.MustParseAddr(tt.address)); err != nil {
			t.Errorf("%s is closed without a fence: %v", tt.address, err)
		}
	}
}

// restrict fences the process in for one test.
func restrict(t *testing.T, allowed ...netip.Prefix) {
	t.Helper()
	Restrict(allowed, func(error) {})
	t.Cleanup(func() { fence.Store(nil) })
}

// The address counts that is connected to, whatever name led there.
func TestDialerIsFenced(t *testing.T) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = l.Close() }()
	_, port, err := net.SplitHostPort(l.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	const name = "source.example.com"
	ways := map[string]func(context.Context) (net.Conn, error){
		"by a name": (&Dialer{Known: map[string][]netip.Addr{name: {netip.MustParseAddr("127.0.0.1")}}}).dialer(name, port),
		"plainly": func(ctx context.Context) (net.Conn, error) {
			return Fenced(net.Dialer{}).DialContext(ctx, "tcp", l.Addr().String())
		},
		"localhost": func(ctx context.Context) (net.Conn, error) {
			return Fenced(net.Dialer{}).DialContext(ctx, "tcp4", net.JoinHostPort("localhost", port))
		},
	}
	resolving.mu.Lock()
	proven := resolving.proven
	resolving.proven = true // the address of the name is taken without DNS
	resolving.mu.Unlock()
	defer func() { resolving.proven = proven }()
	for way, connect := range ways {
		restrict(t)
		if conn, err := connect(t.Context()); !errors.Is(err, ErrForbidden) {
			t.Errorf("%s: got %v, %v; want ErrForbidden", way, conn, err)
		}
		restrict(t, netip.MustParsePrefix("127.0.0.0/8"))
		conn, err := connect(t.Context())
		if err != nil {
			t.Errorf("%s: an address that is allowed: %v", way, err)
			continue
		}
		_ = conn.Close()
	}
}

func (d *Dialer) dialer(name, port string) func(context.Context) (net.Conn, error) {
	return func(ctx context.Context) (net.Conn, error) { return d.Dial(ctx, net.JoinHostPort(name, port)) }
}
