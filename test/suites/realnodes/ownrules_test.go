package realnodes

import (
	"context"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/quorate/quorate/test/harness/cluster"
)

// The webhook's pods have their own ServiceAccount here, which they do not have in the other suites.
func TestAdmissionRuleListsTheWebhookPods(t *testing.T) {
	installed(t)
	// This sample only warns, and only in production namespaces, so it affects no other test.
	kubectl(t, "apply", "-f", filepath.Join(shared.Root(), "cel", "rules", "samples", "production-baseline.yaml"))
	t.Cleanup(func() { kubectlLater(t, "delete", "admissionrule/production-baseline") })
	awaitReplicas := func() (pods []string) {
		must(t, cluster.Until(within(t, limit), "an entry for each pod", func(context.Context) error {
			pods = strings.Fields(kubectl(t, "-n", "quorate-system", "get", "pods", "-l", "app.kubernetes.io/component=webhook", "-o", "jsonpath={.items[*].metadata.name}"))
			entries := strings.Fields(kubectl(t, "get", "admissionrule/production-baseline", "-o", "jsonpath={.status.replicas[?(@.enforced==true)].name}"))
			if len(pods) != 2 || !slices.Equal(entries, pods) {
				return fmt.Errorf("%w: the status lists %v, and the pods are %v", errNotYet, entries, pods)
			}
			return nil
		}))
		kubectl(t, "wait", "--for=condition=Ready", "admissionrule/production-baseline")
		return pods
	}
	kubectl(t, "-n", "quorate-system", "delete", "pod", awaitReplicas()[0])
	awaitReplicas()
}
