//go:build linux

package realtalos

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/go-logr/logr"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/log"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/test/harness/cluster"
	"github.com/quorate/quorate/test/harness/realnode"
	"github.com/quorate/quorate/test/harness/s3"
)

const (
	// name is that of the TalosCluster and of its namespace.
	name      = "factory"
	storeHost = realnode.TalosHub + ":9000"
)

var site *realnode.TalosSite

func TestMain(m *testing.M) {
	log.SetLogger(logr.Discard())
	if missing := realnode.MissingForTalos(); missing != "" {
		fmt.Println("no tests on real Talos: this machine lacks", missing)
		if realnode.Required() {
			os.Exit(1)
		}
		return
	}
	code, err := realnode.InTalosNetwork(context.Background(), func(s *realnode.TalosSite) int { site = s; return m.Run() })
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		code = 1
	}
	os.Exit(code)
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func within(t *testing.T) context.Context {
	ctx, cancel := context.WithTimeout(t.Context(), 10*time.Minute)
	t.Cleanup(cancel)
	return ctx
}

func until(t *testing.T, what string, check func(context.Context) error) {
	t.Helper()
	must(t, cluster.UntilStable(within(t), what, check))
}

// factory is a Talos cluster as its administrator sees it.
type factory struct {
	*realnode.Talos
	etcd realnode.Etcd
}

func start(t *testing.T, options realnode.TalosOptions) *factory {
	began := time.Now()
	talos, err := site.StartTalos(within(t), options)
	must(t, err)
	t.Logf("four Ready nodes after %.0f s", time.Since(began).Seconds())
	t.Cleanup(func() {
		if t.Failed() {
			t.Log(talos.Logs())
		}
		must(t, talos.Stop())
	})
	f := &factory{Talos: talos}
	f.etcd, err = talos.Etcd()
	must(t, errors.Join(err, os.WriteFile(filepath.Join(talos.Dir, "bundle.yaml"), talos.Bundle, 0o600)))
	return f
}

// transcript is a command's output, and the longest time in which it printed nothing.
type transcript struct {
	text    strings.Builder
	last    time.Time
	silence time.Duration
}

func (r *transcript) Write(p []byte) (int, error) {
	r.silence, r.last = max(r.silence, time.Since(r.last)), time.Now()
	return r.text.Write(p)
}

func (f *factory) command(ctx context.Context, stdin, program, args string) (*transcript, error) {
	out := &transcript{last: time.Now()}
	cmd := exec.CommandContext(ctx, program, strings.Fields(args)...)
	cmd.Dir, cmd.Stdin, cmd.Stdout, cmd.Stderr = f.Dir, strings.NewReader(stdin), out, out
	cmd.Env = []string{"KUBECONFIG=" + f.Kubeconfig, "HOME=" + f.Dir, "AWS_ACCESS_KEY_ID=" + s3.AccessKeyID, "AWS_SECRET_ACCESS_KEY=" + s3.SecretAccessKey}
	if err := cmd.Run(); err != nil {
		return out, fmt.Errorf("%s %s: %w:\n%s", filepath.Base(program), args, err, &out.text)
	}
	return out, nil
}

// kubectl repeats a command until it succeeds, because API servers come and go here.
func (f *factory) kubectl(t *testing.T, stdin, args string) {
	t.Helper()
	until(t, "kubectl", func(ctx context.Context) error {
		_, err := f.command(ctx, stdin, site.Kubectl, "--request-timeout=30s "+args)
		return err
	})
}

// quorate runs a command that has to succeed, and logs how long it took.
func (f *factory) quorate(t *testing.T, args string) string {
	t.Helper()
	began := time.Now()
	out, err := f.command(within(t), "", site.Quorate, args)
	must(t, err)
	t.Logf("quorate %s: %.0f s, silent for at most %.1f s\n%s", args, time.Since(began).Seconds(), out.silence.Seconds(), &out.text)
	return out.text.String()
}

// kustomization is the default installation for a cluster without a scheduler, a pod network and kube-proxy.
// The load balancer takes the place of the kubernetes Service, and the manager serves the webhook.
const kustomization = `
resources: [%s]
patches:
- patch: '{apiVersion: v1, kind: Namespace, metadata: {name: quorate-system, labels: {pod-security.kubernetes.io/enforce: privileged}}}'
- patch: '{apiVersion: apps/v1, kind: Deployment, metadata: {name: quorate-webhook, namespace: quorate-system}, spec: {replicas: 0}}'
- patch: |
    apiVersion: apps/v1
    kind: Deployment
    metadata: {name: quorate-manager, namespace: quorate-system}
    spec:
      replicas: 1
      template:
        spec:
          nodeName: %s
          hostNetwork: true
          containers:
          - name: manager
            resources: {requests: {ephemeral-storage: "0"}} # These kubelets report none.
            env:
            - {name: KUBERNETES_SERVICE_HOST, value: %s}
            - {name: KUBERNETES_SERVICE_PORT, value: "6443"}
            - {name: QUORATE_WEBHOOK_ADDRESS, value: ":9443"}
            ports: [{name: webhook, containerPort: 9443}]
`

func object(kind, name, spec string) string {
	return fmt.Sprintf("---\n{apiVersion: quorate.dev/v1alpha1, kind: %s, metadata: {name: %s}, spec: {%s}}\n", kind, name, spec)
}

// install deploys Quorate, and waits until everything is Ready.
func (f *factory) install(t *testing.T, node string) {
	f.deploy(t, node)
	f.awaitReady(t)
}

// deploy runs the manager on a node, and declares the cluster, its machines and a backup.
func (f *factory) deploy(t *testing.T, node string) {
	store, err := s3.Start(within(t), site.ObjectStore, t.TempDir())
	must(t, err)
	relay, err := realnode.Relay(storeHost, strings.TrimPrefix(store.Endpoint, "http://"))
	must(t, err)
	t.Cleanup(func() { must(t, errors.Join(relay.Close(), store.Stop())) })

	defaults, err := filepath.Rel(f.Dir, filepath.Join(site.Root, "manifests", "default"))
	must(t, errors.Join(err, os.WriteFile(filepath.Join(f.Dir, "kustomization.yaml"), fmt.Appendf(nil, kustomization, defaults, node, realnode.TalosHub), 0o600)))
	f.kubectl(t, "", "apply --server-side -k .")
	f.kubectl(t, "", "create namespace "+name)
	f.kubectl(t, "", "-n factory create secret generic bundle --from-file=bundle=bundle.yaml")
	f.kubectl(t, "", "-n factory create secret generic store --from-literal=accessKeyID="+s3.AccessKeyID+" --from-literal=secretAccessKey="+s3.SecretAccessKey)
	f.declare(t, 3)
	f.kubectl(t, object("TalosEtcdBackup", "daily", fmt.Sprintf("clusterRef: {name: factory}, schedule: '@weekly', "+
		"objectStore: {endpoint: 'http://%s', bucket: %s, prefix: factory, credentialsRef: {name: store}}", storeHost, s3.Bucket)), "-n factory apply -f -")
}

// declare applies the TalosCluster, and a TalosMachine for each node.
func (f *factory) declare(t *testing.T, count int) {
	objects := object("TalosCluster", name, fmt.Sprintf("endpoint: 'https://%s:6443', controlPlane: {count: %d}, secretsBundleRef: {name: bundle}", realnode.TalosHub, count))
	for _, n := range f.Nodes {
		role := map[bool]v1alpha1.MachineRole{false: v1alpha1.MachineControlPlane, true: v1alpha1.MachineWorker}[n.Worker]
		objects += object("TalosMachine", n.Name, fmt.Sprintf("clusterRef: {name: factory}, role: %s, endpoint: %s, approved: true", role, n.Address))
	}
	f.kubectl(t, objects, "-n factory apply -f -")
}

func key(object string) client.ObjectKey { return client.ObjectKey{Namespace: name, Name: object} }

func isReady(what string, conditions []metav1.Condition) error {
	if !meta.IsStatusConditionTrue(conditions, v1alpha1.ConditionReady) {
		return fmt.Errorf("%s has the conditions %v", what, conditions)
	}
	return nil
}

// awaitReady waits for the nodes, and until Quorate reports that no operation is left and everything is Ready.
func (f *factory) awaitReady(t *testing.T) {
	t.Helper()
	must(t, f.WaitReady(within(t)))
	until(t, "Quorate's objects to be Ready", func(ctx context.Context) error {
		c, machines, operations := &v1alpha1.TalosCluster{}, &v1alpha1.TalosMachineList{}, &v1alpha1.TalosOperationList{}
		err := errors.Join(f.Client.Get(ctx, key(name), c), f.Client.List(ctx, machines), f.Client.List(ctx, operations))
		for _, m := range machines.Items {
			err = errors.Join(err, isReady(m.Name, m.Status.Conditions))
		}
		for _, o := range operations.Items {
			err = errors.Join(err, isReady(o.Name, o.Status.Conditions))
		}
		return errors.Join(err, isReady(name, c.Status.Conditions))
	})
}
