// Package closedport gives tests an address that refuses connections.
package closedport

import (
	"net"
	"testing"
)

// Address returns a loopback address on which nothing listens until the test ends. The port of a closed listener would not do,
// because the next listener can get it. This is the local port of an open connection instead.
func Address(t *testing.T) string {
	t.Helper()
	listener, err := new(net.ListenConfig).Listen(t.Context(), "tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = listener.Close() }) // Nothing is written through the listener or the connection.
	// A local address makes the kernel reserve the port for this connection alone.
	dialer := net.Dialer{LocalAddr: &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1)}}
	connection, err := dialer.DialContext(t.Context(), "tcp", listener.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = connection.Close() })
	return connection.LocalAddr().String()
}
