//go:build linux

package realnode

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"runtime"
	"strconv"
	"sync"

	"golang.org/x/sys/unix"
)

// cableScript connects the switch, in whose network it runs, with a node. $1: name,
// $2: process ID, $3: address, $4: network of its pods. The old cable went with the
// node's old network, the route with the cable's end or not.
const cableScript = `set -e
ip link delete "$1" 2>/dev/null || :
ip link add "$1" type veth peer name eth0 netns "$2"
ip link set "$1" master switch up
ip route replace "$4" via "$3"
`

// connect lays the cable between the switch and a node.
func (c *Cluster) connect(number, pid int) error {
	ctx, cancel := context.WithTimeout(context.Background(), commandTimeout)
	defer cancel()
	a := c.options.addresses()
	return c.plane.configure(ctx, cableScript, nodeName(number), strconv.Itoa(pid), a.node(number), a.podNetwork(c.options.site, number))
}

// configure runs a script in the machine's network. Unlike with run, the script sees this machine's process IDs.
func (m *machine) configure(ctx context.Context, script string, args ...string) error {
	enter := []string{"--net=/proc/" + strconv.Itoa(m.cmd.Process.Pid) + "/ns/net", "--", "/bin/sh", "-c", script, "configure"}
	if out, err := exec.CommandContext(ctx, "nsenter", append(enter, args...)...).CombinedOutput(); err != nil {
		return fmt.Errorf("configure the network of %s with %v: %w: %s", m.name, args, err, bytes.TrimSpace(out))
	}
	return nil
}

// dial connects to an address as the machine sees it. The connection ends with the machine.
func (m *machine) dial(ctx context.Context, address string) (net.Conn, error) {
	if err := m.alive(); err != nil {
		return nil, err
	}
	type answer struct {
		conn net.Conn
		err  error
	}
	answers := make(chan answer, 1)
	go func() {
		// A thread that has entered another network serves nobody else: it is never
		// unlocked, and ends with this goroutine. The connection stays where it was made.
		runtime.LockOSThread()
		conn, err := dialIn(ctx, m.cmd.Process.Pid, address)
		answers <- answer{conn, err}
	}()
	a := <-answers
	if a.err == nil {
		// The connection would keep the machine's network, and hang once there is a new one.
		go func(ended <-chan struct{}) {
			<-ended
			_ = a.conn.Close() // it may be closed already
		}(m.ended)
	}
	return a.conn, a.err
}

func dialIn(ctx context.Context, pid int, address string) (net.Conn, error) {
	if err := enterNetwork(pid); err != nil {
		return nil, err
	}
	return (&net.Dialer{}).DialContext(ctx, "tcp", address)
}

// enterNetwork moves the calling thread, which must be locked, into the network of a process.
func enterNetwork(pid int) error {
	network, err := os.Open(fmt.Sprintf("/proc/%d/ns/net", pid))
	if err != nil {
		return fmt.Errorf("find a machine's network: %w", err)
	}
	defer func() { _ = network.Close() }() // nothing is written to it
	if err := unix.Setns(int(network.Fd()), unix.CLONE_NEWNET); err != nil {
		return fmt.Errorf("enter a machine's network: %w", err)
	}
	return nil
}

// listen opens a port on one of the machine's own addresses.
func (m *machine) listen(address string) (net.Listener, error) {
	return openOn(m, func() (net.Listener, error) { return net.Listen("tcp", address) })
}

// openOn opens a socket in a machine's network.
func openOn[T any](m *machine, open func() (T, error)) (socket T, err error) {
	var done sync.WaitGroup
	done.Go(func() {
		runtime.LockOSThread() // The thread ends with this goroutine, as in dial.
		if err = enterNetwork(m.cmd.Process.Pid); err == nil {
			socket, err = open()
		}
	})
	done.Wait()
	return socket, err
}

// forward lets programs outside reach an address on the machine, until the listener is closed.
func (m *machine) forward(address string) (net.Listener, error) {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return nil, fmt.Errorf("listen for %s: %w", address, err)
	}
	go relay(listener, func() (net.Conn, error) { return m.dial(context.Background(), address) })
	return listener, nil
}

// relay joins each connection to one that dial makes, until the listener is closed.
func relay(listener net.Listener, dial func() (net.Conn, error)) {
	for conn, err := listener.Accept(); err == nil; conn, err = listener.Accept() {
		go join(conn, dial)
	}
}

func join(near net.Conn, dial func() (net.Conn, error)) {
	defer func() { _ = near.Close() }() // all that was sent is sent
	far, err := dial()
	if err != nil {
		return // the caller sees a closed connection
	}
	defer func() { _ = far.Close() }()
	var both sync.WaitGroup
	pass := func(to, from net.Conn) {
		_, _ = io.Copy(to, from)
		// The other side may still have something to say.
		if half, ok := to.(*net.TCPConn); ok {
			_ = half.CloseWrite()
		}
	}
	both.Go(func() { pass(near, far) })
	both.Go(func() { pass(far, near) })
	both.Wait()
}

// Dial connects to an address as the pods of the nodes see it, of a Service too. It goes
// through the first node that is on.
func (c *Cluster) Dial(ctx context.Context, address string) (net.Conn, error) {
	for _, n := range c.nodes {
		if n.alive() == nil {
			return n.dial(ctx, address)
		}
	}
	return nil, fmt.Errorf("connect to %s: no node: %w", address, errOff)
}
