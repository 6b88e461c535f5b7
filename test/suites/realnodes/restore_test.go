//go:build linux

package realnodes

import (
	"os"
	"testing"

	"filippo.io/age"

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

// The pod that restores has the members' restrictions, and reaches the store by its link alone.
func TestAnEtcdBeginsWithASnapshot(t *testing.T) {
	e := orders(t)
	binary, err := s3.Binary(t.Context(), os.Stderr)
	must(t, err)
	must(t, shared.LoadImage(t.Context(), realnode.Image{Name: "registry.example.com/store:v1", Entrypoint: "/versitygw", Files: []string{binary}}))
	identity, err := age.GenerateX25519Identity()
	must(t, err)
	t.Cleanup(func() {
		kubectlLater(t, "delete", "--ignore-not-found", "etcd/copy", "etcdbackup/weekly", "pod/store", "service/store", "secret/vault", "pvc/data-copy-0")
	})
	kubectlInput(t, objectStore, "apply", "-f", "-")
	kubectl(t, "create", "secret", "generic", "vault", "--from-literal=accessKeyID=id", "--from-literal=secretAccessKey=secret", "--from-literal=identity="+identity.String())
	kubectl(t, "wait", "--for=condition=Ready", "--timeout=2m", "pod/store")
	w, err := e.Write(t.Context())
	must(t, err)
	goesOn(t, w, 50)
	must(t, w.Stop())

	const where = `identityRef: {name: vault}, objectStore: {endpoint: "http://store.default.svc:7070", bucket: backups, credentialsRef: {name: vault}}`
	kubectlInput(t, `apiVersion: quorate.dev/v1alpha1
kind: EtcdBackup
metadata: {name: weekly, annotations: {quorate.dev/backup-requested: first}}
spec: {etcdRef: {name: orders}, schedule: "@weekly", `+where+`}`, "apply", "-f", "-")
	kubectl(t, "wait", "--for=condition=Ready", "--timeout=3m", "etcdbackup/weekly")
	name := kubectl(t, "get", "etcdbackup/weekly", "-o", "jsonpath={.status.snapshots[0].name}")
	kubectlInput(t, manifest(t, "copy", 1, "    restoreFrom: {snapshot: "+name+", "+where+"}"), "apply", "-f", "-")
	w.Etcd.Name = "copy"
	must(t, w.Etcd.WaitSettled(within(t, limit), 1))
	must(t, w.Check(within(t, limit)))
}
