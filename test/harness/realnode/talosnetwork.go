//go:build linux

package realnode

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strconv"
	"strings"
	"syscall"

	"github.com/quorate/quorate/test/harness/product"
	"github.com/quorate/quorate/test/harness/s3"
)

const (
	// TalosHub is the address of the test itself in the network of the Talos nodes.
	TalosHub = "10.5.0.1"
	// talosRoot is the user of this machine that is root on a Talos node. The scheduler's files need more than 65536 IDs.
	talosRoot, talosUsers = 300000, 70000
	// siteVariable passes a TalosSite to the test in the network.
	siteVariable = "QUORATE_TALOS_SITE"
)

// TalosSite is a network for Talos nodes, and the programs that were built for it.
type TalosSite struct {
	// Root is the repository. Quorate, Kubectl and ObjectStore are programs.
	Root, Quorate, Kubectl, ObjectStore string
	// Dir and Cgroup are removed when the test ends, however it ends.
	Dir, Cgroup string
	// Path is the PATH of the scripts, and Kubernetes the version of its programs.
	Path, Kubernetes string
}

// MissingForTalos is Missing for Talos nodes.
func MissingForTalos() string {
	switch missing := Missing(); {
	case missing != "":
		return missing
	case !present("busybox"):
		return "busybox: apt-get install -y --no-install-recommends busybox-static"
	case cgroup2() == "":
		return "a cgroup2 mount"
	}
	return ""
}

func cgroup2() string {
	out, _ := exec.Command("findmnt", "-nft", "cgroup2", "-o", "TARGET").Output() // It prints nothing if there is none.
	return strings.TrimSpace(string(out))
}

// InTalosNetwork is for TestMain. It builds what is missing, and starts the test program again in a network
// without a way out, where it calls run. Everything that run starts ends with it.
func InTalosNetwork(ctx context.Context, run func(*TalosSite) int) (code int, err error) {
	site := &TalosSite{}
	if passed := os.Getenv(siteVariable); passed != "" {
		if err := json.Unmarshal([]byte(passed), site); err != nil {
			return 1, err
		}
		if err := site.serve(ctx); err != nil {
			return 1, err
		}
		return run(site), nil
	}
	claim, err := newClaim()
	if err != nil {
		return 1, err
	}
	defer func() { err = errors.Join(err, claim.release()) }()
	site.Dir, site.Cgroup = claim.dir, filepath.Join(cgroup2(), claim.cgroup)
	if err := site.build(ctx); err != nil {
		return 1, err
	}
	passed, err := json.Marshal(site)
	if err != nil {
		return 1, err
	}
	cmd := exec.Command("unshare", append([]string{"--net", "--pid", "--fork", "--kill-child", "--mount-proc", "--"}, os.Args...)...)
	cmd.Env, cmd.Stdout, cmd.Stderr = append(os.Environ(), siteVariable+"="+string(passed)), os.Stdout, os.Stderr
	cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	runtime.LockOSThread() // The signal is sent when the starting thread ends.
	defer runtime.UnlockOSThread()
	if err := cmd.Run(); cmd.ProcessState == nil {
		return 1, fmt.Errorf("start the test in its network: %w", err)
	}
	return cmd.ProcessState.ExitCode(), nil
}

// build needs the module proxy, so it runs before the test enters its network.
func (s *TalosSite) build(ctx context.Context) (err error) {
	if s.Root, err = product.Root(ctx); err != nil {
		return err
	}
	if s.Quorate, err = product.Build(ctx, s.Root, "quorate"); err != nil {
		return err
	}
	if s.ObjectStore, err = s3.Binary(ctx, os.Stderr); err != nil {
		return err
	}
	folders := []string{filepath.Dir(s.Quorate)}
	for _, args := range [][]string{{"--talos"}, {"--etcd", "3.6"}, {"--nodes"}, nil} { // The first etcd in PATH is Talos' version.
		folder, err := tools{root: s.Root}.build(ctx, Options{Progress: os.Stderr}, args...)
		if err != nil {
			return err
		}
		folders = append(folders, folder)
	}
	plane := folders[len(folders)-1]
	s.Kubectl, s.Kubernetes = filepath.Join(plane, "kubectl"), strings.TrimPrefix(filepath.Base(plane), "k8s-")+".0"
	s.Path = strings.Join(append(folders, "/usr/sbin:/usr/bin:/sbin:/bin"), ":")
	script, err := sources.ReadFile("files/talos-images.sh")
	if err != nil {
		return err
	}
	return s.shell(ctx, string(script), strconv.Itoa(talosRoot))
}

func (s *TalosSite) shell(ctx context.Context, script string, args ...string) error {
	cmd := exec.CommandContext(ctx, "/bin/bash", append([]string{"-ec", script, "script"}, args...)...)
	cmd.Dir, cmd.Env = s.Dir, []string{"PATH=" + s.Path}
	if out, err := cmd.CombinedOutput(); err != nil {
		return fmt.Errorf("%.60q: %w: %s", script, err, out)
	}
	return nil
}

// serve creates the switch, and starts what the nodes use on it. That runs until the process ends.
func (s *TalosSite) serve(ctx context.Context) error {
	if err := s.shell(ctx, `ip link set lo up; ip link add switch address 02:00:00:00:00:01 up type bridge; ip addr add "$1/24" dev switch`, TalosHub); err != nil {
		return err
	}
	// The load balancer prefers n2, which the tests remove, and so shows what a leaving node does to its clients.
	apiServers := []string{TalosAddress(2) + ":6443", TalosAddress(3) + ":6443", TalosAddress(1) + ":6443"}
	_, err := Relay(TalosHub+":6443", apiServers...)
	return errors.Join(err, serveRegistry(TalosHub+":5000", filepath.Join(s.Dir, "images")), serveDiscovery(TalosHub+":3000"))
}
