//go:build linux

package realnode

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
)

func nodeName(number int) string { return fmt.Sprintf("n%d", number) }

var errNoNode = errors.New("there is no such node")

func (c *Cluster) find(node string) (*machine, error) {
	i := slices.IndexFunc(c.nodes, func(m *machine) bool { return m.name == node })
	if i < 0 {
		return nil, fmt.Errorf("%s: %w", node, errNoNode)
	}
	return c.nodes[i], nil
}

// Kill takes the power from a node: everything on it ends at once, and no connection is closed.
func (c *Cluster) Kill(ctx context.Context, node string) error {
	m, err := c.find(node)
	if err != nil {
		return err
	}
	// The host's kernel would close the connections of the ended processes. PowerOn connects the node again.
	if _, err := c.Partition(ctx, node); err != nil {
		return err
	}
	return m.powerOff()
}

// PowerOn starts a node with the disk that it had. It does not wait until the node is ready.
func (c *Cluster) PowerOn(node string) error {
	m, err := c.find(node)
	if err != nil {
		return err
	}
	number := slices.Index(c.nodes, m) + 1
	return m.powerOn("node.sh", c.tools.environment(), func(pid int) error { return c.connect(number, pid) })
}

// Exec runs a command on a node, such as ctr, and answers what it printed.
func (c *Cluster) Exec(ctx context.Context, node string, args ...string) (string, error) {
	m, err := c.find(node)
	if err != nil {
		return "", err
	}
	return m.run(ctx, args...)
}

// KillProcess ends a program in a container with SIGKILL, as the kernel does when memory is short.
func (c *Cluster) KillProcess(ctx context.Context, node, containerID string) error {
	return c.signal(ctx, node, containerID, "SIGKILL")
}

// FreezeProcess stops a program in a container with SIGSTOP. Its connections stay open, and it answers nothing.
func (c *Cluster) FreezeProcess(ctx context.Context, node, containerID string) error {
	return c.signal(ctx, node, containerID, "SIGSTOP")
}

func (c *Cluster) signal(ctx context.Context, node, containerID, signal string) error {
	_, id, found := strings.Cut(containerID, "://") // as a pod's status has it
	if !found {
		id = containerID
	}
	_, err := c.Exec(ctx, node, "ctr", "-n", "k8s.io", "tasks", "kill", "--signal", signal, id)
	return err
}

// FreezeKubelet stops a node's kubelet with SIGSTOP, until resume is called. The pods keep running, and nobody reports on them.
func (c *Cluster) FreezeKubelet(ctx context.Context, node string) (resume func(context.Context) error, _ error) {
	send := func(ctx context.Context, signal string) error {
		_, err := c.Exec(ctx, node, "/bin/sh", "-c", `kill -s "$0" "$(cat "$1")"`, signal, filepath.Join(c.claim.dir, node, "kubelet.pid"))
		return err
	}
	return func(ctx context.Context) error { return send(ctx, "CONT") }, send(ctx, "STOP")
}

// Partition drops all traffic between a node and the rest of the cluster, until heal is called.
func (c *Cluster) Partition(ctx context.Context, node string) (heal func(context.Context) error, _ error) {
	_, err := c.plane.run(ctx, "ip", "link", "set", node, "nomaster")
	return func(ctx context.Context) error {
		_, err := c.plane.run(ctx, "ip", "link", "set", node, "master", "switch")
		return err
	}, err
}

// TieVolume makes a PersistentVolume local to one node. Its affinity is immutable, so the other nodes
// get a label that it excludes.
func (c *Cluster) TieVolume(ctx context.Context, volume, node string) error {
	return c.Run(ctx, "", "label", "nodes", "--overwrite", "--selector=kubernetes.io/hostname!="+node, volume+tieLabel+"=other")
}

// tieLabel follows a volume's name in the key of the label that the volume's affinity excludes.
const tieLabel = ".example.com/node"
