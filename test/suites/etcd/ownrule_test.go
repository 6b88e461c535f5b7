package etcd

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/fstest"
	"time"

	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/cel/suite"
	"github.com/quorate/quorate/test/harness/cluster"
)

// TestRuleNeedsRecentBackup runs the sample recent-backup with a limit of 10 seconds, in its own namespace.
func TestRuleNeedsRecentBackup(t *testing.T) {
	t.Parallel()
	p := newPlant(t, 3)
	p.settled(3)
	v := p.backUp()
	sample, err := os.ReadFile(filepath.Join(shared.Root, "cel", "rules", "samples", "recent-backup.yaml"))
	must(t, err)
	manifest := strings.Replace(string(sample), "'1h'", "'10s'", 1) + "  namespaceSelector: {matchLabels: {kubernetes.io/metadata.name: " + p.ns + "}}\n"
	rule := &v1alpha1.AdmissionRule{}
	rule.Name = "recent-backup"
	t.Cleanup(func() { must(t, client.IgnoreNotFound(admin.Delete(context.WithoutCancel(t.Context()), rule))) })

	const refusal = "This Etcd has no verified backup from the last hour. " +
		"Create an EtcdBackup, or run quorate backup now if it has one. (recent-backup)"
	cases := "rule: recent-backup\ndefaults: {old: {metadata: {namespace: " + p.ns + "}, spec: {replicas: 3}}, patch: {spec: {replicas: 2}}, message: '" + refusal + "'}\ncases:\n"
	// await repeats a scale-in as a dry run until the rule refuses or admits it.
	await := func(refused bool) {
		must(t, cluster.Until(t.Context(), fmt.Sprint("refused to be ", refused), func(ctx context.Context) error {
			err := admin.Patch(ctx, p.get(), client.RawPatch(types.MergePatchType, []byte(`{"spec":{"replicas":2}}`)), client.DryRunAll)
			switch {
			case refused && err == nil:
				return errNotYet
			case refused && strings.Contains(err.Error(), refusal):
				return nil
			}
			return err
		}))
	}
	addCase := func(verdict string) {
		cases += fmt.Sprintf("- {name: %[1]s, expect: %[1]s, now: %q, facts: {lastVerifiedBackup: %q}}\n",
			verdict, time.Now().Format(time.RFC3339Nano), v.get().Status.Snapshots[0].Time.Format(time.RFC3339))
	}
	v.take()
	must(t, shared.Apply(t.Context(), manifest))
	await(true)
	addCase("deny")
	v.take()
	await(false)
	addCase("allow")
	await(true)
	must(t, admin.Delete(t.Context(), rule))
	await(false)

	report, err := suite.Run(t.Context(), fstest.MapFS{"rule.yaml": {Data: []byte(manifest)}, "rule_test.yaml": {Data: []byte(cases)}}, []suite.Target{{Dir: "."}}, suite.Options{})
	if err != nil || report.Failed() || report.Summary.Passed != 2 {
		t.Errorf("offline: %+v, %v", report, err)
	}
}
