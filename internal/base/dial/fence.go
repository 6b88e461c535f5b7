package dial

import (
	"errors"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"sync/atomic"
	"syscall"
	"time"
)

// ErrForbidden says that an address is closed to this process by [Restrict].
var ErrForbidden = errors.New(string(Forbidden))

// metadata are the addresses outside of the link-local ranges at which clouds hand out
// credentials to whatever runs on a machine.
var metadata = []netip.Prefix{
	netip.MustParsePrefix("100.100.100.200/32"), // Alibaba Cloud
	netip.MustParsePrefix("168.63.129.16/32"),   // Azure's WireServer
	netip.MustParsePrefix("192.0.0.192/32"),     // Oracle Cloud
	netip.MustParsePrefix("fd00:ec2::/32"),      // AWS
	netip.MustParsePrefix("fd20:ce::254/128"),   // Google Cloud
}

// fence is the process's own, as net.DefaultResolver is.
var fence atomic.Pointer[fenced]

// fenced has the exceptions, and hears what [Fault] leaves out.
type fenced struct {
	allowed []netip.Prefix
	detail  func(error)
}

// Restrict keeps this process, which connects to servers that users name, from addresses
// that lead to its own machine, to the link or to a cloud's metadata, but for those that are
// allowed. From then on [Fault] gives the details to detail alone. Programs that people run
// themselves, and the members' agent, have no use for it.
func Restrict(allowed []netip.Prefix, detail func(error)) { fence.Store(&fenced{allowed, detail}) }

// check fails with ErrForbidden for an address that is closed. A nil fence closes none.
func (f *fenced) check(address netip.Addr) error {
	address = address.WithZone("").Unmap()
	within := func(p netip.Prefix) bool { return p.Contains(address) }
	if f == nil || !private(address) && !slices.ContainsFunc(metadata, within) || slices.ContainsFunc(f.allowed, within) {
		return nil
	}
	return ErrForbidden
}

// private tells whether an address leads no further than the link. The kernel takes the
// unspecified ones for the loopback.
func private(a netip.Addr) bool {
	return !a.IsValid() || a.IsLoopback() || a.IsUnspecified() || a.Is4() && a.As4()[0] == 0 || a.IsLinkLocalUnicast() || a.IsMulticast()
}

// CheckHost fails with ErrForbidden if a host is an IP address that is closed. Who connects
// by way of a proxy asks it, as the proxy looks names up by itself.
func CheckHost(host string) error {
	address, err := netip.ParseAddr(host)
	if err != nil {
		return nil //nolint:nilerr // it is a name
	}
	return fence.Load().check(address)
}

// Fenced has a dialer keep to what [Restrict] leaves open. Each address is checked when it is
// connected to: what DNS said before does not count.
//
// Its connections also end when their peer has vanished: after the dialer's keepalive probes, or else
// after a minute. Probes alone stop while data is unacknowledged, and gRPC and HTTP/2 would send all
// retries through the dead connection for 15 minutes.
func Fenced(d net.Dialer) *net.Dialer {
	silence := time.Minute
	if probes := d.KeepAliveConfig; probes.Enable {
		silence = probes.Idle + time.Duration(probes.Count)*probes.Interval
	}
	d.Control = func(_, address string, conn syscall.RawConn) error {
		limitSilence(conn, silence)
		at, err := netip.ParseAddrPort(address)
		if err != nil && fence.Load() != nil {
			return fmt.Errorf("%w: %w", ErrForbidden, err)
		}
		return fence.Load().check(at.Addr())
	}
	return &d
}
