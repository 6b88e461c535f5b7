//go:build linux

package quickstart

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/test/harness/cluster"
	"github.com/quorate/quorate/test/harness/product"
	"github.com/quorate/quorate/test/harness/realnode"
)

// TestChangeWindow follows the page after the quick start, so the rule's time zone must load in the release's image.
func TestChangeWindow(t *testing.T) {
	node := quickStart(t, func(_ *realnode.Cluster, command string) string { return command })
	cli, err := product.Build(t.Context(), node.Root(), "quorate")
	must(t, err)
	prefix := fmt.Sprintf("cd %q && PATH=%q:$PATH && ", t.TempDir(), filepath.Dir(cli))
	isExceptionInForce := false
	followPage(t, node, "docs/gate/change-window.md", func(command string) string {
		switch {
		case strings.HasPrefix(command, "sleep "):
			awaitExpiry(t, node)
			isExceptionInForce = false
			return ""
		case strings.Contains(command, "exceptions:"):
			isExceptionInForce = true
		case strings.HasPrefix(command, "kubectl apply") && time.Now().UTC().Weekday() == time.Saturday:
			// The window could be open, so the cluster gets one on Wednesdays.
			command = "sed 's/== 6/== 3/' policies/change-window.yaml | kubectl apply -f -"
		}
		isAtNight := strings.Contains(command, "T23:30")
		return run(t, node, prefix+command, isAtNight || strings.Contains(command, "--as=alice") && !isExceptionInForce)
	})

	const record = `"exception":"retire-orders"`
	logs := run(t, node, "kubectl -n quorate-system logs -l app.kubernetes.io/component=webhook --tail=-1 | grep bypassed", false)
	if strings.Count(logs, record) != 1 || !strings.Contains(logs, `"user":"alice@example.com"`) {
		t.Errorf("the webhook's log must have one line with %s and the user:\n%s", record, logs)
	}
}

func awaitExpiry(t *testing.T, node *realnode.Cluster) {
	ctx, cancel := context.WithTimeout(t.Context(), 3*time.Minute)
	defer cancel()
	must(t, cluster.UntilStable(ctx, "the exception to leave the status", func(ctx context.Context) error {
		kubectl := filepath.Join(node.Assets(), "kubectl")
		result, err := node.Command(ctx, "", kubectl, "get", "admissionrule/change-window", "-o", "jsonpath={.status.exceptions}")
		if err == nil && (result.Code != 0 || result.Stdout != "") {
			err = errors.New(result.Stdout + result.Stderr)
		}
		return err
	}))
}
