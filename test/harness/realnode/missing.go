//go:build linux

package realnode

import (
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
)

// needs are the programs that a node runs and that the repository does not build, with
// the Debian package of each.
var needs = []struct{ program, pkg string }{
	{"runc", "runc"},
	{"nft", "nftables"},
	{"iptables", "iptables"},
	{"conntrack", "conntrack"},
	{"ip", "iproute2"},
	{"unshare", "util-linux"},
	{"bridge", "containernetworking-plugins"},
	{"host-local", "containernetworking-plugins"},
	{"loopback", "containernetworking-plugins"},
	{"portmap", "containernetworking-plugins"},
}

// pluginFolders are where distributions keep CNI plugins.
var pluginFolders = []string{"/usr/lib/cni", "/opt/cni/bin", "/usr/libexec/cni"}

// RequireVariable, set to "require", makes tests fail instead of skip on a machine that cannot run nodes.
const RequireVariable = "QUORATE_NODES"

// Required reports whether RequireVariable is set to "require".
func Required() bool { return os.Getenv(RequireVariable) == "require" }

// Missing says what this machine lacks for nodes, and the command that brings it.
// It is empty if nothing is missing.
func Missing() string {
	if os.Geteuid() != 0 {
		return "root"
	}
	var programs, packages []string
	for _, need := range needs {
		if !present(need.program) {
			programs, packages = append(programs, need.program), append(packages, need.pkg)
		}
	}
	if len(programs) > 0 {
		return strings.Join(programs, ", ") + ": apt-get install -y --no-install-recommends " + strings.Join(slices.Compact(packages), " ")
	}
	// Root in a container may lack the right to make them.
	out, err := exec.Command("unshare", "--mount", "--uts", "--ipc", "--net", "--pid", "--fork", "true").CombinedOutput()
	if err != nil {
		return "the right to make namespaces: " + strings.TrimSpace(string(out))
	}
	return ""
}

func present(program string) bool {
	if _, err := exec.LookPath(program); err == nil && program != "bridge" { // iproute2 has another bridge
		return true
	}
	return slices.ContainsFunc(pluginFolders, func(folder string) bool {
		_, err := os.Stat(filepath.Join(folder, program))
		return err == nil
	})
}
