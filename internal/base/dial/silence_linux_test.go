package dial

import (
	"errors"
	"net"
	"os"
	"testing"
	"time"

	"golang.org/x/sys/unix"
)

// Keepalive probes stop while data is unacknowledged, and the kernel would retransmit it for 15 minutes.
func TestConnectionToVanishedPeerEnds(t *testing.T) {
	t.Parallel()
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	listener, err := net.ListenTCP("tcp", &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1)})
	must(err)
	defer func() { _ = listener.Close() }()
	probes := net.KeepAliveConfig{Enable: true, Idle: time.Second, Interval: time.Second, Count: 1}
	conn, err := Fenced(net.Dialer{KeepAliveConfig: probes}).DialContext(t.Context(), "tcp", listener.Addr().String())
	must(err)
	defer func() { _ = conn.Close() }()
	peer, err := listener.AcceptTCP()
	must(err)
	defer func() { _ = peer.Close() }()

	raw, err := peer.SyscallConn()
	must(err)
	dropAll := &unix.SockFprog{Len: 1, Filter: &unix.SockFilter{Code: unix.BPF_RET | unix.BPF_K}}
	must(raw.Control(func(fd uintptr) {
		err = unix.SetsockoptSockFprog(int(fd), unix.SOL_SOCKET, unix.SO_ATTACH_FILTER, dropAll)
	}))
	if errors.Is(err, unix.EPERM) && os.Geteuid() != 0 {
		t.Skip("this kernel lets only root filter a TCP socket")
	}
	must(err)

	must(conn.SetDeadline(time.Now().Add(20 * time.Second)))
	_, err = conn.Write([]byte("request"))
	must(err)
	if _, err := conn.Read(make([]byte, 1)); !errors.Is(err, unix.ETIMEDOUT) {
		t.Errorf("the read ended with %v, want the kernel's timeout", err)
	}
}
