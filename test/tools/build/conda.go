package main

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"time"
)

// condaTimeout bounds one run of micromamba.
const condaTimeout = 10 * time.Minute

// condaKubernetes maps a Kubernetes minor to the patch release that is installed from
// conda-forge. It can be older than the tool module's, and newer minors are not packaged.
var condaKubernetes = map[string]string{"1.33": "1.33.4", "1.34": "1.34.3"}

// condaHelm is the release of Helm that is installed from conda-forge.
const condaHelm = "4.2.0"

// condaPackage is the conda-forge package that contains a target. The zero value means none.
type condaPackage struct{ name, version string }

func (c condaPackage) spec() string { return c.name + "==" + c.version }

// origin is recorded beside a binary that came from the package.
func (c condaPackage) origin() string { return "conda-forge " + c.spec() }

// installOnce installs a whole package that has no other source, unless dir has it already.
func (c condaPackage) installOnce(ctx context.Context, dir string, stderr io.Writer) error {
	return fillOnce(ctx, dir, stderr, func(partial string) error {
		installer := newConda()
		if installer == nil || os.Getenv(downloadsVariable) == "off" {
			return fmt.Errorf("conda-forge needs Linux and micromamba, and %s must not be off", downloadsVariable)
		}
		return installer.install(ctx, partial, []string{c.spec()})
	})
}

// kubePackage returns the package that contains a Kubernetes program.
func kubePackage(minor, program string) condaPackage {
	version, ok := condaKubernetes[minor]
	if !ok {
		return condaPackage{}
	}
	switch program {
	case "kubectl":
		return condaPackage{"kubernetes-client", version}
	case "kubeadm", "kubelet", "kube-proxy":
		return condaPackage{"kubernetes-node", version}
	default:
		return condaPackage{"kubernetes-server", version}
	}
}

// conda installs programs from conda-forge.
type conda struct {
	micromamba string
	failed     map[string]bool // package lists that could not be installed, which are not tried again
}

// newConda returns nil if micromamba is not installed.
func newConda() *conda {
	path, err := exec.LookPath("micromamba")
	if err != nil || runtime.GOOS != "linux" {
		return nil
	}
	return &conda{micromamba: path, failed: make(map[string]bool)}
}

// take installs the jobs that conda-forge has a package for, and returns the other jobs.
// If micromamba fails, take reports why and returns all jobs.
func (c *conda) take(ctx context.Context, p *plan, jobs []job, show *progress) ([]job, error) {
	var specs []string
	var packaged, left []job
	for _, j := range jobs {
		if j.conda == (condaPackage{}) {
			left = append(left, j)
			continue
		}
		packaged, specs = append(packaged, j), append(specs, j.conda.spec())
	}
	slices.Sort(specs)
	specs = slices.Compact(specs)
	list := strings.Join(specs, " ")
	if len(packaged) == 0 || c.failed[list] {
		return jobs, nil
	}

	prefix := filepath.Join(p.dir, ".conda")
	defer os.RemoveAll(prefix)
	step := show.start(list, "installing from conda-forge", "installed")
	err := c.install(ctx, prefix, specs)
	step.end(err)
	if ctx.Err() != nil {
		return nil, fmt.Errorf("install %s: stopped: %w", list, context.Cause(ctx))
	}
	if err != nil {
		c.failed[list] = true
		fmt.Fprintf(show.out, "cannot install %s from conda-forge: %v\n", list, err)
		return jobs, nil
	}
	for _, j := range packaged {
		if err := j.put(p.dir, filepath.Join(prefix, "bin", j.name), j.conda.origin()); err != nil {
			return nil, err
		}
	}
	return left, nil
}

// install creates an environment at prefix. The programs need no library but the system's
// libc, so they can be moved out of it, and dependencies are left out.
func (c *conda) install(ctx context.Context, prefix string, specs []string) error {
	ctx, cancel := context.WithTimeout(ctx, condaTimeout)
	defer cancel()
	if err := os.RemoveAll(prefix); err != nil { // left by an interrupted run
		return err
	}
	args := []string{"create", "--yes", "--quiet", "--prefix", prefix, "--override-channels", "--channel", "conda-forge", "--no-deps", "--always-copy"}
	cmd := exec.CommandContext(ctx, c.micromamba, append(args, specs...)...)
	cmd.WaitDelay = 2 * time.Second
	if out, err := cmd.CombinedOutput(); err != nil {
		return fmt.Errorf("micromamba: %w: %s", err, bytes.TrimSpace(out))
	}
	return nil
}
