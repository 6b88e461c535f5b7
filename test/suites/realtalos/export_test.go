//go:build linux

package realtalos

import (
	"context"
	"fmt"
	"os/exec"
	"strings"
	"testing"

	"github.com/quorate/quorate/test/harness/shop"
)

// stdout is command for output that is data. It logs the warnings of a command that succeeds.
func (f *factory) stdout(ctx context.Context, t *testing.T, stdin, program string, args ...string) (string, error) {
	var stderr strings.Builder
	cmd := exec.CommandContext(ctx, program, args...)
	cmd.Dir, cmd.Stdin, cmd.Stderr = f.Dir, strings.NewReader(stdin), &stderr
	cmd.Env = []string{"KUBECONFIG=" + f.Kubeconfig, "HOME=" + f.Dir}
	out, err := cmd.Output()
	if err != nil {
		return "", fmt.Errorf("%q: %w:\n%s", cmd.Args, err, &stderr)
	}
	if stderr.Len() > 0 {
		t.Logf("%q:\n%s", args, &stderr)
	}
	return string(out), nil
}

// export gets a deleted namespace back from the TalosEtcdBackup. Only the cluster's bundle decrypts its Secret.
func (f *factory) export(t *testing.T) {
	ctx := within(t)
	kubectl := func(ctx context.Context, stdin string, args ...string) (string, error) {
		return f.stdout(ctx, t, stdin, site.Kubectl, append(args, "--request-timeout=30s")...)
	}
	s := shop.Create(ctx, t, kubectl)
	f.quorate(t, "backup now daily -n factory")
	export := "backup export daily -n factory --from-namespace shop --include-secrets --snapshot " + f.snapshots(t)[0].Name
	s.Delete(ctx, t)
	manifests, err := f.stdout(ctx, t, "", site.Quorate, strings.Fields(export)...)
	must(t, err)
	_, err = kubectl(ctx, manifests, "apply", "-f", "-")
	must(t, err)
	s.Compare(ctx, t)
}
