package process

import (
	"net"
	"runtime"
	"testing"
)

// Without a reservation, the kernel repeats a port within a few hundred calls.
func TestReservedAddressesAreNotAssignedAgain(t *testing.T) {
	reserved := map[string]bool{}
	for range 100 {
		address, err := ReserveAddress()
		if err != nil || reserved[address] {
			t.Fatalf("got %q, %v; want a new address", address, err)
		}
		reserved[address] = true
	}
	runtime.GC()
	listen := func(address string) string {
		listener, err := net.Listen("tcp", address)
		if err != nil {
			t.Fatal(err)
		}
		defer func() { _ = listener.Close() }()
		return listener.Addr().String()
	}
	for address := range reserved {
		listen(address)
	}
	for range 2000 {
		if address := listen("127.0.0.1:0"); reserved[address] {
			t.Fatalf("the kernel assigned %s to another listener", address)
		}
	}
}
