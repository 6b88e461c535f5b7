//go:build linux

package realnode

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/quorate/quorate/test/harness/cluster"
)

// orphanVariable turns the test binary into a process that starts a node and waits to be killed.
const orphanVariable = "QUORATE_TEST_ORPHAN"

func TestMain(m *testing.M) {
	if os.Getenv(orphanVariable) != "" {
		ctx, cancel := context.WithTimeout(context.Background(), orphanTimeout)
		code := orphan(ctx)
		cancel()
		os.Exit(code)
	}
	os.Exit(m.Run())
}

// orphanTimeout includes the build of a node's programs from empty caches.
const orphanTimeout = 45 * time.Minute

func orphan(ctx context.Context) int {
	c := &Cluster{options: Options{Nodes: 1, Progress: os.Stderr}}
	// Nobody waits until Kubernetes runs: a node has processes, mounts and cgroups long before.
	for _, step := range []func(context.Context) error{
		c.findTools, c.prepare, c.powerPlane, c.waitSwitch, c.startNodes, c.waitContainerd,
	} {
		if err := step(ctx); err != nil {
			fmt.Fprintln(os.Stderr, err, c.Logs())
			return 1
		}
	}
	fmt.Println(c.claim.dir, c.claim.cgroup)
	<-ctx.Done()
	return 0
}

func (c *Cluster) waitSwitch(ctx context.Context) error {
	return cluster.Until(ctx, "the switch", func(ctx context.Context) error {
		_, err := c.plane.run(ctx, "ip", "link", "show", "switch")
		return err
	})
}

func (c *Cluster) waitContainerd(ctx context.Context) error {
	return cluster.Until(ctx, "containerd", func(ctx context.Context) error {
		_, err := c.Exec(ctx, nodeName(1), "ctr", "version")
		return err
	})
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// A client whose connection goes through a node that loses its power notices at once.
func TestConnectionsEndWithTheirNode(t *testing.T) {
	listener, err := (&net.ListenConfig{}).Listen(t.Context(), "tcp", "127.0.0.1:0")
	must(t, err)
	defer func() { _ = listener.Close() }()
	m := &machine{name: "node", cmd: exec.CommandContext(t.Context(), "sleep", "600"), ended: make(chan struct{})}
	must(t, m.cmd.Start())
	go func() {
		_ = m.cmd.Wait() // it is killed
		close(m.ended)
	}()
	conn, err := m.dial(t.Context(), listener.Addr().String())
	must(t, err)
	must(t, conn.SetReadDeadline(time.Now().Add(time.Minute)))
	must(t, m.powerOff())
	if _, err := conn.Read(make([]byte, 1)); !errors.Is(err, net.ErrClosed) {
		t.Errorf("the connection has %v, want one that is closed", err)
	}
}

// Two clusters run side by side, and what each had is gone soon after its process was killed.
func TestNothingOutlivesAKilledOwner(t *testing.T) {
	if missing := Missing(); missing != "" {
		if Required() {
			t.Fatal("this machine lacks", missing)
		}
		t.Skip("this machine lacks", missing)
	}
	type owner struct {
		cmd         *exec.Cmd
		dir, cgroup string
	}
	var owners [2]owner
	for i := range owners {
		cmd := exec.CommandContext(t.Context(), os.Args[0])
		cmd.Env = append(os.Environ(), orphanVariable+"=1")
		cmd.Stderr = os.Stderr
		out, err := cmd.StdoutPipe()
		must(t, err)
		must(t, cmd.Start())
		line, err := bufio.NewReader(out).ReadString('\n')
		must(t, err)
		dir, cgroup, _ := strings.Cut(strings.TrimSpace(line), " ")
		if places(dir, cgroup) == nil {
			t.Fatalf("the cluster has no folder or no cgroup: %s", line)
		}
		owners[i] = owner{cmd, dir, cgroup}
	}
	if owners[0].dir == owners[1].dir || owners[0].cgroup == owners[1].cgroup {
		t.Fatalf("both clusters use %s or %s", owners[0].dir, owners[0].cgroup)
	}
	ctx, cancel := context.WithTimeout(t.Context(), 5*time.Minute)
	defer cancel()
	for _, o := range owners {
		must(t, o.cmd.Process.Signal(syscall.SIGKILL))
		_ = o.cmd.Wait() // it was killed, and says so
		must(t, cluster.Until(ctx, "everything to be removed", func(context.Context) error { return places(o.dir, o.cgroup) }))
	}
}

var errThere = errors.New("it is still there")

// places answers what a cluster has left on this machine.
func places(dir, cgroup string) error {
	var errs []error
	groups, err := filepath.Glob("/sys/fs/cgroup/*/" + cgroup)
	errs = append(errs, err)
	for _, path := range append(groups, "/sys/fs/cgroup/"+cgroup, dir) {
		if _, err := os.Stat(path); !errors.Is(err, fs.ErrNotExist) {
			errs = append(errs, fmt.Errorf("%s: %w", path, errThere))
		}
	}
	return errors.Join(errs...)
}
