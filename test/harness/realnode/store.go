//go:build linux

package realnode

import (
	"context"
	"fmt"
	"net"
	"os"

	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/quorate/quorate/test/harness/cluster"
	"github.com/quorate/quorate/test/harness/s3"
)

// objectStore takes the access key, the secret key and an age identity.
const objectStore = `apiVersion: v1
kind: Pod
metadata: {name: store, labels: {app: store}}
spec:
  containers:
  - name: store
    image: registry.example.com/store:v1
    args: [--access, %[1]s, --secret, %[2]s, --port, ":7070", posix, /buckets]
    readinessProbe: {tcpSocket: {port: 7070}, periodSeconds: 1}
    volumeMounts: [{name: bucket, mountPath: /buckets/backups}]
  volumes: [{name: bucket, emptyDir: {}}]
---
apiVersion: v1
kind: Service
metadata: {name: store}
spec: {selector: {app: store}, ports: [{port: 7070}]}
---
apiVersion: v1
kind: Secret
metadata: {name: vault}
stringData: {accessKeyID: %[1]s, secretAccessKey: %[2]s, identity: %[3]s}
`

// StoreFields are the fields of a spec that refer to the store of StartStore.
const StoreFields = `identityRef: {name: vault}, objectStore: {endpoint: "http://store.default.svc:7070", bucket: backups, credentialsRef: {name: vault}}`

// StartStore runs an object store with one bucket, as pod and Service "store" with the Secret "vault".
// It returns the address of the Service.
func (c *Cluster) StartStore(ctx context.Context, identity string) (address string, _ error) {
	binary, err := s3.Binary(ctx, os.Stderr)
	if err != nil {
		return "", err
	}
	if err := c.LoadImage(ctx, Image{Name: "registry.example.com/store:v1", Entrypoint: "/versitygw", Files: []string{binary}}); err != nil {
		return "", err
	}
	if err := c.Apply(ctx, fmt.Sprintf(objectStore, s3.AccessKeyID, s3.SecretAccessKey, identity)); err != nil {
		return "", err
	}
	result, err := c.Kubectl(ctx, "", "wait", "--for=condition=Ready", "--timeout=2m", "pod/store")
	if err == nil && result.Code != 0 {
		err = fmt.Errorf("wait for the object store: %s", result.Stderr)
	}
	service := &corev1.Service{}
	if err == nil {
		err = c.Client.Get(ctx, client.ObjectKey{Namespace: "default", Name: "store"}, service)
	}
	if err != nil {
		return "", err
	}
	address = net.JoinHostPort(service.Spec.ClusterIP, "7070")
	// kube-proxy refuses connections for a moment after the pod has become ready.
	return address, cluster.Until(ctx, "the object store's Service", func(ctx context.Context) error {
		conn, err := c.Dial(ctx, address)
		if err != nil {
			return err
		}
		return conn.Close()
	})
}

// Forward listens on this machine's loopback, and passes connections to an address in the cluster.
func (c *Cluster) Forward(address string) (net.Listener, error) { return c.nodes[0].forward(address) }
