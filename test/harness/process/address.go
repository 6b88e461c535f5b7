package process

import (
	"fmt"
	"net"
	"sync"
)

// reservations keeps the garbage collector from closing the connections that hold the ports.
var reservations sync.Map

// ReserveAddress returns a loopback address for a child to listen on, as often as the child restarts.
//
// The kernel may assign a closed port to any other socket, even to the next caller. So an accepted
// connection stays bound to the port until this process ends. The kernel then assigns the port to nobody,
// but a listener can still bind it with SO_REUSEADDR, which Go always sets.
func ReserveAddress() (string, error) {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return "", fmt.Errorf("reserve a port: %w", err)
	}
	defer func() { _ = listener.Close() }()
	address := listener.Addr().String()
	client, err := net.Dial("tcp", address)
	if err != nil {
		return "", fmt.Errorf("reserve a port: %w", err)
	}
	server, err := listener.Accept()
	if err != nil {
		_ = client.Close()
		return "", fmt.Errorf("reserve a port: %w", err)
	}
	reservations.Store(server, client)
	return address, nil
}
