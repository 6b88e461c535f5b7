//go:build linux

package realnodes

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/test/harness/cluster"
	"github.com/quorate/quorate/test/harness/realnode"
)

// store is where backUp puts its snapshots, as fields of a spec.
const store = realnode.StoreFields

// backUp starts an object store, and returns the name of a snapshot of orders in it.
func backUp(t *testing.T) string {
	t.Helper()
	startStore(t)
	t.Cleanup(func() { kubectlLater(t, "delete", "--ignore-not-found", "etcdbackup/weekly") })
	kubectlInput(t, `apiVersion: quorate.dev/v1alpha1
kind: EtcdBackup
metadata: {name: weekly, annotations: {quorate.dev/backup-requested: first}}
spec: {etcdRef: {name: orders}, schedule: "@weekly", `+store+`}`, "apply", "-f", "-")
	kubectl(t, "wait", "--for=condition=Ready", "--timeout=3m", "etcdbackup/weekly")
	return kubectl(t, "get", "etcdbackup/weekly", "-o", "jsonpath={.status.snapshots[0].name}")
}

// The pod that restores has the members' restrictions, and reaches the store by its link alone.
func TestAnEtcdBeginsWithASnapshot(t *testing.T) {
	w, err := orders(t).Write(t.Context())
	must(t, err)
	goesOn(t, w, 50)
	must(t, w.Stop())
	name := backUp(t)
	t.Cleanup(func() { kubectlLater(t, "delete", "--ignore-not-found", "etcd/copy", "pvc/data-copy-0") })
	kubectlInput(t, manifest(t, "copy", 1, "    restoreFrom: {snapshot: "+name+", "+store+"}"), "apply", "-f", "-")
	w.Etcd.Name = "copy"
	must(t, w.Etcd.WaitSettled(within(t, limit), 1))
	must(t, w.Check(within(t, limit)))
}

func clusterIDOf(t *testing.T, e realnode.Etcd) v1alpha1.HexID {
	t.Helper()
	found, err := e.Get(t.Context())
	must(t, err)
	return found.Status.ClusterID
}

// GitOps tools and Velero create a deleted operation again.
func TestOperationRunsOnce(t *testing.T) {
	e := orders(t)
	operation := `apiVersion: quorate.dev/v1alpha1
kind: EtcdOperation
metadata: {name: once}
spec:
  kind: restore
  etcdRef: {name: orders}
  confirm: orders
  restore: {backupRef: {name: weekly}, withoutUndo: true, snapshot: ` + backUp(t) + `}`
	if result, _ := shared.Kubectl(t.Context(), operation, "apply", "-f", "-"); !strings.Contains(result.Stderr, "delete its manifest") {
		t.Fatalf("without spec.clusterID, kubectl said %q", result.Stderr)
	}
	operation += fmt.Sprintf("\n  clusterID: %q", clusterIDOf(t, e))
	t.Cleanup(func() { kubectlLater(t, "delete", "--ignore-not-found", "etcdoperation/once") })
	apply := func() (phase string) {
		kubectlInput(t, operation, "apply", "-f", "-")
		must(t, cluster.Until(within(t, limit), "the operation to end", func(context.Context) error {
			if phase = kubectl(t, "get", "etcdoperation/once", "-o", "jsonpath={.status.phase}"); phase != "Completed" && phase != "Paused" {
				return errNotYet
			}
			return nil
		}))
		return phase
	}
	if phase := apply(); phase != "Completed" {
		t.Errorf("the operation is %s", phase)
	}
	if staging := kubectl(t, "get", "etcdoperation/once", "-o", "jsonpath={.status.staging}"); !strings.Contains(staging, `"clusterID"`) || strings.Contains(staging, `"skipped"`) {
		t.Errorf("the data was not staged beside the members: %s", staging)
	}
	must(t, e.WaitSettled(within(t, limit), 3))
	c, err := e.Connect(t.Context())
	must(t, err)
	defer func() { must(t, c.Close()) }()
	_, err = c.Put(within(t, time.Minute), "after the restore", "there")
	must(t, err)

	kubectl(t, "delete", "etcdoperation/once")
	if phase := apply(); phase != "Paused" {
		t.Errorf("the second time, the operation is %s", phase)
	}
	if got, err := c.Get(within(t, time.Minute), "after the restore"); err != nil || got.Count != 1 {
		t.Errorf("the key is gone: %v", err)
	}
}
