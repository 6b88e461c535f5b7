package etcd

import (
	"context"
	"net"
	"sync/atomic"
)

// meter reports how much a client's connections receive. gRPC shows no size before it has a whole message in memory.
type meter struct {
	// received may block, which holds up the connection. An error closes it.
	received atomic.Pointer[func(bytes int) error]
}

type dialFunc = func(context.Context, string) (net.Conn, error)

func (m *meter) wrap(dial dialFunc) dialFunc {
	return func(ctx context.Context, address string) (net.Conn, error) {
		conn, err := dial(ctx, address)
		if err != nil {
			return nil, err
		}
		return meteredConn{conn, m}, nil
	}
}

type meteredConn struct {
	net.Conn
	meter *meter
}

func (c meteredConn) Read(p []byte) (int, error) {
	n, err := c.Conn.Read(p)
	if received := c.meter.received.Load(); received != nil && err == nil {
		err = (*received)(n)
	}
	return n, err
}
