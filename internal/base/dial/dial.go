// Package dial opens connections to members: by few questions to DNS, and past addresses
// that are silent. It knows neither etcd nor Kubernetes, so that the agent stays small.
package dial

import (
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"net"
	"net/netip"
	"slices"
	"sync"
	"time"

	"google.golang.org/grpc"
)

// connectFor is how long one address may take to accept a connection: long enough for a
// second packet where the first one was lost. An address that is gone is silent.
const connectFor = 1500 * time.Millisecond

// ErrSilent: nothing answers at an address, not even with a refusal.
var ErrSilent = errors.New("no response")

// Dialer opens the connections of one client. The zero value is ready for use.
type Dialer struct {
	// Known are addresses that are known without DNS, by host: those of pods, and none for a
	// pod that has none.
	Known map[string][]netip.Addr

	// Aliases has, for some hosts, another host that may lead to the same server. The alias is tried first.
	Aliases map[string]string

	// Lost is called where an address or DNS was silent, or the address is closed; it may be
	// nil. Trying again would lead no further.
	Lost func()

	mu        sync.Mutex
	failures  map[string]error // the last one of each host
	connected bool
}

// Dial is for grpc.WithContextDialer.
func (d *Dialer) Dial(ctx context.Context, address string) (net.Conn, error) {
	host, port, err := net.SplitHostPort(address)
	if err != nil {
		return nil, fmt.Errorf("connect to %s: %w", address, err)
	}
	if alias, ok := d.Aliases[host]; ok {
		if connection, err := d.open(ctx, alias, port); err == nil {
			d.note(host, nil)
			return connection, nil
		}
	}
	connection, err := d.open(ctx, host, port)
	if _, own := d.Known[host]; !own {
		err = Fault(err)
	}
	d.note(host, err)
	if d.Lost != nil && (errors.Is(err, ErrSilent) || errors.Is(err, ErrNames) || errors.Is(err, ErrForbidden)) {
		d.Lost()
	}
	return connection, err
}

func (d *Dialer) open(ctx context.Context, host, port string) (net.Conn, error) {
	addresses, err := d.find(ctx, host)
	if err != nil {
		return nil, err
	}
	return connect(ctx, addresses, port)
}

func (d *Dialer) note(host string, err error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if err == nil {
		d.connected = true
		return
	}
	if d.failures == nil {
		d.failures = map[string]error{}
	}
	d.failures[host] = err
}

func (d *Dialer) find(ctx context.Context, host string) ([]netip.Addr, error) {
	if address, err := netip.ParseAddr(host); err == nil {
		return []netip.Addr{address}, nil
	}
	known, told := d.Known[host]
	return resolving.lookup(ctx, host, known, told)
}

// connect takes the first address that accepts.
func connect(ctx context.Context, addresses []netip.Addr, port string) (net.Conn, error) {
	var errs []error
	for _, address := range addresses {
		connection, err := Fenced(net.Dialer{Timeout: connectFor}).DialContext(ctx, "tcp", net.JoinHostPort(address.String(), port))
		if err == nil {
			return connection, nil
		}
		var wrong net.Error
		if errors.As(err, &wrong) && wrong.Timeout() {
			err = fmt.Errorf("connect to %s: %w", address, ErrSilent)
		}
		errs = append(errs, err)
	}
	return nil, errors.Join(errs...)
}

// Why says what kept a connection from coming about; nil if there was one, or if none was
// tried.
func (d *Dialer) Why() error {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.connected || len(d.failures) == 0 {
		return nil
	}
	var errs []error
	for _, host := range slices.Sorted(maps.Keys(d.failures)) {
		errs = append(errs, d.failures[host])
	}
	return errors.Join(errs...)
}

// MaxHeader bounds the headers of an answer, in bytes, and so the error text in them. The
// servers that a user names may send anything.
const MaxHeader = 64 << 10

// Bounds has a connection of gRPC take no more headers than MaxHeader, and no more of what is
// on its way than window, in bytes.
func Bounds(window int32) []grpc.DialOption {
	return []grpc.DialOption{grpc.WithMaxHeaderListSize(MaxHeader), grpc.WithStaticStreamWindowSize(window), grpc.WithStaticConnWindowSize(window)}
}

// ErrTooLong says that an answer is longer than anything that was asked for.
var ErrTooLong = errors.New(string(TooLong))

// Bounded is a body that fails with ErrTooLong after so many bytes.
func Bounded(body io.ReadCloser, most int64) io.ReadCloser { return &bounded{body, most, most} }

type bounded struct {
	io.ReadCloser
	most, left int64
}

// Read implements io.Reader. One byte more than may come tells a body that ends in time.
func (b *bounded) Read(p []byte) (int, error) {
	if int64(len(p)) > b.left+1 {
		p = p[:b.left+1]
	}
	n, err := b.ReadCloser.Read(p)
	if int64(n) <= b.left {
		b.left -= int64(n)
		return n, err
	}
	n, b.left = int(b.left), 0
	return n, fmt.Errorf("%w: more than %d bytes", ErrTooLong, b.most)
}
