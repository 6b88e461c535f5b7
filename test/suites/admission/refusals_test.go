package admission

import (
	"context"
	"fmt"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/test/harness/manual"
	"github.com/quorate/quorate/test/harness/world"
	"github.com/quorate/quorate/test/harness/world/script"
)

// refusalsBlock returns the first block of a language from the page on refusals.
func refusalsBlock(root, language string) (string, error) {
	page, err := manual.Read(root, "docs/gate/overrides.md")
	if err != nil {
		return "", err
	}
	for _, block := range page.Blocks {
		if block.Language == language {
			return block.Text, nil
		}
	}
	return "", fmt.Errorf("the page on refusals has no %s block", language)
}

// withoutTimes returns the sorted rows of the query's output that are about the namespace, without that and the time.
func withoutTimes(output, namespace string) (rows []string) {
	for line := range strings.Lines(output) {
		if strings.Contains(line, namespace+"/") {
			rows = append(rows, strings.Join(slices.Delete(strings.Fields(strings.Replace(line, namespace+"/", "", 1)), 1, 2), " "))
		}
	}
	slices.Sort(rows)
	return rows
}

// The shared API server has the page's audit policy.
func TestPageOnRefusals(t *testing.T) {
	ns, alice := namespace(t), as(t, world.Alice)
	orders := etcd(ns, "orders", 3)
	orders.Spec.DeletionProtection = new(true)
	given(t, orders, script.Busy(v1alpha1.ScaleIn, 5, 3))
	small := etcd(ns, "carts", 3)
	small.Spec.Storage.Size = new(resource.MustParse("1Mi"))
	refusedBy(t, alice.Create(t.Context(), small), []string{"storage-too-small"})
	refusedBy(t, alice.SubResource("scale").Patch(t.Context(), orders, merge(`{"spec":{"replicas":5}}`)), []string{"scale-out-blocked"})
	refusedBy(t, alice.Delete(t.Context(), orders, client.DryRunAll), []string{"deletion-protection"})

	kubectl(t, world.Admin, ns, "", "label", "namespace", ns, "teams=required")
	t.Cleanup(func() { removeRules(t) })
	applyTeamRule(t, v1alpha1.RuleDeny, 1)
	patch := merge(`{"metadata":{"labels":{"a":"b"}}}`)
	eventuallyJudged(t, []string{"has-team"}, func(ctx context.Context) error {
		return as(t, world.Admin).Patch(ctx, orders.DeepCopy(), patch, client.DryRunAll)
	})
	refusedBy(t, alice.Patch(t.Context(), orders, patch), []string{"has-team"})

	query, err := refusalsBlock(shared.Root, "sh")
	must(t, err)
	shown, err := refusalsBlock(shared.Root, "text")
	must(t, err)
	until(t, "the query to print what the page shows", func(ctx context.Context) error {
		cmd := exec.CommandContext(ctx, "bash", "-o", "pipefail", "-c", query)
		cmd.Dir = filepath.Dir(shared.AuditLog())
		out, err := cmd.CombinedOutput()
		if err != nil {
			return fmt.Errorf("%w: %s", err, out)
		}
		got := slices.DeleteFunc(withoutTimes(string(out), ns), func(row string) bool { return !strings.HasPrefix(row, world.AliceUser) })
		if want := withoutTimes(shown, "shop"); !slices.Equal(got, want) {
			return fmt.Errorf("got %q, want %q", got, want)
		}
		return nil
	})
	until(t, "one Event, for the request that was no dry run", func(ctx context.Context) error {
		var events corev1.EventList
		if err := as(t, world.Admin).List(ctx, &events, client.InNamespace(ns), client.MatchingFields{"reason": "RequestRefused"}); err != nil {
			return err
		}
		const want = `User "alice@example.com" (unverified) was refused a request to update this object: ` +
			`An Etcd needs the label team. (has-team)`
		if len(events.Items) != 1 || events.Items[0].Message != want || events.Items[0].InvolvedObject.UID != orders.UID {
			return fmt.Errorf("got %v", events.Items)
		}
		return nil
	})
}
