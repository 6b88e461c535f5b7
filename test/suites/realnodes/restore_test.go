//go:build linux

package realnodes

import (
	"context"
	"os"
	"strings"
	"testing"
	"time"

	"filippo.io/age"

	"github.com/quorate/quorate/test/harness/cluster"
	"github.com/quorate/quorate/test/harness/realnode"
	"github.com/quorate/quorate/test/harness/s3"
)

// objectStore runs in a pod, and has one bucket.
const objectStore = `apiVersion: v1
kind: Pod
metadata: {name: store, labels: {app: store}}
spec:
  containers:
  - name: store
    image: registry.example.com/store:v1
    args: [--access, id, --secret, secret, --port, ":7070", posix, /buckets]
    readinessProbe: {tcpSocket: {port: 7070}, periodSeconds: 1}
    volumeMounts: [{name: bucket, mountPath: /buckets/backups}]
  volumes: [{name: bucket, emptyDir: {}}]
---
apiVersion: v1
kind: Service
metadata: {name: store}
spec: {selector: {app: store}, ports: [{port: 7070}]}
`

// store is where backUp puts its snapshots, as fields of a spec.
const store = `identityRef: {name: vault}, objectStore: {endpoint: "http://store.default.svc:7070", bucket: backups, credentialsRef: {name: vault}}`

// backUp starts an object store, and returns the name of a snapshot of orders in it.
func backUp(t *testing.T) string {
	t.Helper()
	binary, err := s3.Binary(t.Context(), os.Stderr)
	must(t, err)
	must(t, shared.LoadImage(t.Context(), realnode.Image{Name: "registry.example.com/store:v1", Entrypoint: "/versitygw", Files: []string{binary}}))
	identity, err := age.GenerateX25519Identity()
	must(t, err)
	t.Cleanup(func() {
		kubectlLater(t, "delete", "--ignore-not-found", "etcdbackup/weekly", "pod/store", "service/store", "secret/vault")
	})
	kubectlInput(t, objectStore, "apply", "-f", "-")
	kubectl(t, "create", "secret", "generic", "vault", "--from-literal=accessKeyID=id", "--from-literal=secretAccessKey=secret", "--from-literal=identity="+identity.String())
	kubectl(t, "wait", "--for=condition=Ready", "--timeout=2m", "pod/store")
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

// GitOps tools and Velero create a deleted operation again.
func TestOperationRunsOnce(t *testing.T) {
	e := orders(t)
	operation := `apiVersion: quorate.dev/v1alpha1
kind: EtcdOperation
metadata: {name: once}
spec: {kind: restore, etcdRef: {name: orders}, confirm: orders, restore: {backupRef: {name: weekly}, withoutUndo: true, snapshot: ` + backUp(t) + `}}`
	t.Cleanup(func() { kubectlLater(t, "delete", "--ignore-not-found", "etcdoperation/once") })
	apply := func() (phase, warnings string) {
		result, err := shared.Kubectl(t.Context(), operation, "apply", "-f", "-")
		must(t, err)
		must(t, cluster.Until(within(t, limit), "the operation to end", func(context.Context) error {
			if phase = kubectl(t, "get", "etcdoperation/once", "-o", "jsonpath={.status.phase}"); phase != "Completed" && phase != "Paused" {
				return errNotYet
			}
			return nil
		}))
		return phase, result.Stderr
	}
	if phase, warnings := apply(); phase != "Completed" || !strings.Contains(warnings, "spec.clusterID is not set") {
		t.Errorf("the operation is %s, with the warnings %q", phase, warnings)
	}
	must(t, e.WaitSettled(within(t, limit), 3))
	c, err := e.Connect(t.Context())
	must(t, err)
	defer func() { must(t, c.Close()) }()
	_, err = c.Put(within(t, time.Minute), "after the restore", "there")
	must(t, err)

	kubectl(t, "delete", "etcdoperation/once")
	if phase, _ := apply(); phase != "Paused" {
		t.Errorf("the second time, the operation is %s", phase)
	}
	if got, err := c.Get(within(t, time.Minute), "after the restore"); err != nil || got.Count != 1 {
		t.Errorf("the key is gone: %v", err)
	}
}
