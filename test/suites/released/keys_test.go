package released

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/quorate/quorate/api/v1alpha1"
)

// decider prints why a release would refuse a restore-keys operation, whose spec.without it takes from its
// arguments. The Etcd is healthy, has lost its quorum, has unreachable members, has no report of any
// volume, and lastly has no members at all.
const decider = `package main

import (
	"fmt"
	"os"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/guard"
)

func main() {
	disks := func(others v1alpha1.DiskState) []v1alpha1.MemberDisk {
		return []v1alpha1.MemberDisk{{Name: "main-0", State: v1alpha1.DiskLog}, {Name: "main-1", State: others}, {Name: "main-2", State: others}}
	}
	for _, status := range []v1alpha1.EtcdStatus{
		{Disks: disks(v1alpha1.DiskLog)}, {Disks: disks(v1alpha1.DiskEmpty)}, {Disks: disks(v1alpha1.DiskUnknown)}, {Replicas: 3}, {},
	} {
		replicas := int32(3)
		e := &v1alpha1.Etcd{Spec: v1alpha1.EtcdSpec{Replicas: &replicas}, Status: status}
		e.Status.ClusterID = "c1"
		fmt.Printf("blocked: %s\n", guard.PlanRecovery(e, v1alpha1.EtcdOperationSpec{Kind: "restore-keys", Without: os.Args[1:]}).Blocked)
	}
}
`

// CRDs are upgraded before the manager. A released manager runs any operation that guard.PlanRecovery does
// not block, and one without spec.restore as a quorum recovery.
func TestReleasedManagersRefuseToRestoreKeys(t *testing.T) {
	for _, release := range []string{"77a6fe7", "f10d3147"} {
		t.Run(release, func(t *testing.T) {
			if err := exec.CommandContext(t.Context(), "git", "cat-file", "-e", release+"^{commit}").Run(); err != nil {
				t.Skipf("NOT TESTED: %s, which this clone does not have; git fetch --unshallow brings it", release)
			}
			dir := t.TempDir()
			run := func(command ...string) string {
				cmd := exec.CommandContext(t.Context(), command[0], command[1:]...)
				cmd.Env = append(os.Environ(), "GOWORK=off")
				out, err := cmd.CombinedOutput()
				if err != nil {
					t.Fatalf("%s: %v: %s", command, err, out)
				}
				return string(out)
			}
			archive := filepath.Join(dir, "release.tar")
			run("git", "-C", "../../..", "archive", "--output", archive, release, "go.mod", "go.sum", "api", "guard", "internal")
			run("tar", "-C", dir, "-xf", archive)
			if err := os.WriteFile(filepath.Join(dir, "main.go"), []byte(decider), 0o600); err != nil {
				t.Fatal(err)
			}
			run("go", "-C", dir, "build", "-o", "decider", "main.go")
			if got := run(filepath.Join(dir, "decider")); !strings.HasPrefix(got, strings.Repeat("blocked: \n", 4)) {
				t.Errorf("the release refuses the operation for another reason than the marker:\n%s", got)
			}
			if got := run(filepath.Join(dir, "decider"), v1alpha1.RestoreKeysMarker); strings.Count(got, v1alpha1.RestoreKeysMarker) != 4 || strings.Contains(got, "blocked: \n") {
				t.Errorf("the release does not refuse the operation:\n%s", got)
			}
		})
	}
}
