//go:build linux

package realnode

import (
	"context"
	"errors"
	"fmt"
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

// Kill takes the power from a node: everything on it ends at once, and nobody is told.
func (c *Cluster) Kill(node string) error {
	m, err := c.find(node)
	if err != nil {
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
	_, id, found := strings.Cut(containerID, "://") // as a pod's status has it
	if !found {
		id = containerID
	}
	_, err := c.Exec(ctx, node, "ctr", "-n", "k8s.io", "tasks", "kill", "--signal", "SIGKILL", id)
	return err
}
