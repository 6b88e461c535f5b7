//go:build linux

package realnodes

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"k8s.io/apimachinery/pkg/api/meta"

	"github.com/quorate/quorate/api/v1alpha1"
)

// writeKeys writes a few keys, and returns a function that checks that they are still there.
func (c *chart) writeKeys() (check func()) {
	w, err := c.Write(c.t.Context())
	must(c.t, err)
	goesOn(c.t, w, 10)
	must(c.t, w.Stop())
	return func() {
		c.t.Helper()
		must(c.t, w.Check(within(c.t, limit)))
	}
}

func TestChartKeepsItsData(t *testing.T) {
	together(t, map[string]func(*testing.T){"split": splitChart, "scale-down": prunedChart, "emptyDir": chartInEmptyDir})
}

func splitChart(t *testing.T) {
	c := installChart(t, "split", "plain", "replicas=1").protect()
	checkKeys := c.writeKeys()
	if result := tryHelm(t, c.helmArguments("upgrade", "replicas=3")...); !strings.Contains(result.Stderr, "(scale-out-joins-cluster)") {
		t.Errorf("a scale-out whose pods would form their own cluster gives %+v", result)
	}

	skipProtection(t, c.Etcd, "statefulset/main")
	c.helm("upgrade")
	admitted(t, c.Etcd, "annotate statefulset main quorate.dev/skip-protection-",
		"wait sts/main --for=jsonpath={.status.readyReplicas}=3 --timeout=3m")
	if result := try(t, c.Etcd, "delete pvc data-main-0 --dry-run=server"); result.Code == 0 {
		t.Error("the only volume with data can be deleted")
	}
	c.awaitProblem(v1alpha1.ConditionClusterSplit, "at revision 1 in pods main-1")
	for ordinal := range 3 {
		line := fmt.Sprintf("delete pvc data-main-%d --dry-run=server", ordinal)
		if result := try(t, c.Etcd, line); !strings.Contains(result.Stderr, "(split-keeps-data)") {
			t.Errorf("kubectl %s gives %+v during a split", line, result)
		}
	}
	c.repair()
	checkKeys()
}

// The Job removes two members before Helm scales the StatefulSet down.
func prunedChart(t *testing.T) {
	c := installChart(t, "pruned", "pruning").protect()
	checkKeys := c.writeKeys()
	c.helm("upgrade", "replicas=1")
	c.settle()
	refused(t, c.Etcd, "delete pvc data-main-0 --dry-run=server", "member-needed")
	admitted(t, c.Etcd, "delete pvc data-main-1 data-main-2")
	checkKeys()
}

// The persistent volume for snapshots does not hold the data.
func chartInEmptyDir(t *testing.T) {
	c := installChart(t, "emptydir", "pruning", "replicas=1", "isPersistent=false", "hasSnapshotVolume=true").protect()
	refused(t, c.Etcd, "delete pod main-0 --dry-run=server", "member-needed")
}

func TestChartStatusNamesRisks(t *testing.T) {
	const node = "n5"
	c := installChart(t, "risks", "plain", "node="+node).protect()
	t.Run("one node", func(t *testing.T) { c.in(t).awaitProblem(v1alpha1.ConditionVotersShareNode, node) })
	t.Run("overrides", func(t *testing.T) {
		t.Cleanup(func() { kubectlLater(t, "annotate", "node", node, "quorate.dev/skip-protection-") })
		skipProtection(t, c.Etcd, "statefulset/main", "node/"+node)
		e := c.in(t).await("two overrides", func(s v1alpha1.ExternalEtcdStatus) bool { return len(s.Overrides) == 2 })
		listed := []string{e.Status.Overrides[0].Kind, e.Status.Overrides[1].Kind}
		if slices.Sort(listed); !slices.Equal(listed, []string{"Node", "StatefulSet"}) {
			t.Errorf("the overrides are %+v", e.Status.Overrides)
		}
		if got := meta.FindStatusCondition(e.Status.Conditions, v1alpha1.ConditionProtected); got.Reason != v1alpha1.ReasonOverridden {
			t.Errorf("the condition Protected does not mention the overrides: %+v", got)
		}
	})
}

// in returns the chart for a subtest.
func (c *chart) in(t *testing.T) *chart {
	copied := *c
	copied.t = t
	return &copied
}
