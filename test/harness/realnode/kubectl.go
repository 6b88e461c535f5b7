//go:build linux

package realnode

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"github.com/quorate/quorate/test/harness/cluster"
)

// commandTimeout bounds one command when its context has no deadline.
const commandTimeout = 2 * time.Minute

// Kubectl runs kubectl as the administrator. A refusal is no error here but an exit code.
func (c *Cluster) Kubectl(ctx context.Context, stdin string, args ...string) (cluster.Result, error) {
	return c.Command(ctx, stdin, filepath.Join(c.tools.plane, "kubectl"), args...)
}

// Command runs a program that finds the cluster by KUBECONFIG, such as quorate or helm. It runs in
// the cluster's own network: some programs connect to pods, and those addresses are another's outside.
func (c *Cluster) Command(ctx context.Context, stdin, program string, args ...string) (cluster.Result, error) {
	if _, ok := ctx.Deadline(); !ok {
		bounded, cancel := context.WithTimeout(ctx, commandTimeout)
		defer cancel()
		ctx = bounded
	}
	if err := c.plane.alive(); err != nil {
		return cluster.Result{}, err
	}
	enter := []string{"--net=/proc/" + strconv.Itoa(c.plane.cmd.Process.Pid) + "/ns/net", "--", program}
	cmd := exec.CommandContext(ctx, "nsenter", append(enter, args...)...)
	cmd.Stdin = strings.NewReader(stdin)
	// Nothing of the person's own: no preferences, and no other cluster.
	cmd.Env = []string{"KUBECONFIG=" + filepath.Join(c.plane.dir, "admin.kubeconfig"), "HOME=" + c.claim.dir, "PATH=" + os.Getenv("PATH")}
	var stdout, stderr bytes.Buffer
	cmd.Stdout, cmd.Stderr = &stdout, &stderr
	err := cmd.Run()
	result := cluster.Result{Stdout: stdout.String(), Stderr: stderr.String(), Code: cmd.ProcessState.ExitCode()}
	var exit *exec.ExitError
	name := filepath.Base(program) + " " + strings.Join(args, " ")
	switch {
	case ctx.Err() != nil:
		return result, fmt.Errorf("%s: %w: %s", name, context.Cause(ctx), result.Stderr)
	case err != nil && !errors.As(err, &exit):
		return result, fmt.Errorf("%s: %w", name, err)
	}
	return result, nil
}

// Run is Kubectl for a command that must succeed.
func (c *Cluster) Run(ctx context.Context, stdin string, args ...string) error {
	result, err := c.Kubectl(ctx, stdin, args...)
	if err == nil && result.Code != 0 {
		err = fmt.Errorf("kubectl %s: %w: %s", args[0], cluster.ErrRefused, result.Stderr)
	}
	return err
}

// DeleteAnyway runs kubectl delete, and lifts the protection of the Etcds that it is refused for.
func (c *Cluster) DeleteAnyway(ctx context.Context, args ...string) error {
	result, err := cluster.DeleteAnyway(ctx, c.Kubectl, append([]string{"delete"}, args...)...)
	if err == nil && result.Code != 0 {
		err = fmt.Errorf("kubectl delete: %w: %s", cluster.ErrRefused, result.Stderr)
	}
	return err
}

// Apply applies manifests, given as YAML.
func (c *Cluster) Apply(ctx context.Context, manifests string) error {
	return c.Run(ctx, manifests, "apply", "-f", "-")
}
