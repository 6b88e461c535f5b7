package snapshots

import (
	"bytes"
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/quorate/quorate/test/harness/cluster"
	"github.com/quorate/quorate/test/harness/shop"
)

// encryption has a resource for each provider.
const encryption = `apiVersion: apiserver.config.k8s.io/v1
kind: EncryptionConfiguration
resources:
- resources: [secrets]
  providers: [{secretbox: {keys: [{name: box, secret: %[1]s}]}}]
- resources: [configmaps]
  providers: [{aesgcm: {keys: [{name: gcm, secret: %[1]s}]}}]
- resources: ["*.example.com"]
  providers: [{aescbc: {keys: [{name: cbc, secret: %[1]s}]}}, {identity: {}}]
`

const volume = `apiVersion: v1
kind: PersistentVolume
metadata: {name: uploads}
spec:
  accessModes: [ReadWriteOnce]
  capacity: {storage: 1Gi}
  persistentVolumeReclaimPolicy: Retain
  csi: {driver: disks.example.com, volumeHandle: disk-1}
`

// saveEtcd writes a snapshot of a control plane's etcd, and returns its content.
func saveEtcd(ctx context.Context, t *testing.T, c *cluster.Cluster, path string) []byte {
	t.Helper()
	etcd, err := clientv3.New(clientv3.Config{Endpoints: []string{c.EtcdURL()}, Context: ctx})
	must(t, err)
	stream, err := etcd.Snapshot(ctx)
	must(t, err)
	data, err := io.ReadAll(stream)
	must(t, errors.Join(err, stream.Close(), etcd.Close(), os.WriteFile(path, data, 0o600)))
	return data
}

func TestExportUndoesTheDeletionOfANamespace(t *testing.T) {
	quorate, err := program()
	must(t, err)
	ctx, dir, scratch := within(t, 7*time.Minute), t.TempDir(), t.TempDir()
	config := filepath.Join(dir, "encryption.yaml")
	must(t, os.WriteFile(config, fmt.Appendf(nil, encryption, base64.StdEncoding.EncodeToString(bytes.Repeat([]byte("k"), 32))), 0o600))
	c, err := cluster.Start(ctx, cluster.Options{ControllerManager: true, APIServerFlags: map[string][]string{"encryption-provider-config": {config}}})
	must(t, err)
	t.Cleanup(func() { must(t, c.Stop()) })
	kubectl := func(ctx context.Context, stdin string, args ...string) (string, error) {
		result, err := c.KubectlInput(ctx, c.Admin().Kubeconfig, stdin, args...)
		if err == nil && result.Code != 0 {
			err = errors.New(result.Stderr)
		}
		return result.Stdout, err
	}
	export := func(code int, says, args string) string {
		t.Helper()
		var stderr strings.Builder
		cmd := exec.CommandContext(ctx, quorate, strings.Fields("backup export --file snapshot.db "+args)...)
		cmd.Dir, cmd.Stderr, cmd.Env = dir, &stderr, []string{"HOME=" + dir, "TMPDIR=" + scratch, "AWS_EC2_METADATA_DISABLED=true"}
		out, err := cmd.Output()
		t.Logf("export %s:\n%s", args, &stderr)
		if cmd.ProcessState.ExitCode() != code || !strings.Contains(stderr.String(), says) || strings.Contains(stderr.String(), "does not know") {
			t.Fatalf("got %v, want exit code %d, %q and no dropped fields", err, code, says)
		}
		if left, err := os.ReadDir(scratch); err != nil || len(left) > 0 {
			t.Errorf("temporary files are left: %v, %v", left, err)
		}
		return string(out)
	}
	apply := func(manifests string, flags ...string) error {
		_, err := kubectl(ctx, manifests, append([]string{"apply", "-f", "-"}, flags...)...)
		return err
	}
	run := func(args string) string {
		t.Helper()
		out, err := kubectl(ctx, "", strings.Fields(args)...)
		must(t, err)
		return out
	}
	const awaitBinding = "-n shop wait --timeout=2m --for=jsonpath={.status.phase}=Bound pvc/uploads"

	must(t, apply(volume))
	s := shop.Create(ctx, t, kubectl)
	run(awaitBinding)
	if bytes.Contains(saveEtcd(ctx, t, c, filepath.Join(dir, "snapshot.db")), []byte(shop.Password)) {
		t.Fatal("the Secret is not encrypted")
	}
	s.Delete(ctx, t)

	const withKeys = "--encryption-config encryption.yaml "
	export(1, "example.com shop/first", "--from-namespace shop")
	if out := export(0, "Left out 1 Secret", withKeys+"--from-namespace shop"); strings.Contains(out, "kind: Secret") {
		t.Errorf("got a Secret that was not asked for:\n%s", out)
	}
	namespace := export(0, "Exported 14 objects", withKeys+"--from-namespace shop --include-secrets")
	if strings.Contains(namespace, shop.Password) {
		t.Error("the output has the last applied configuration")
	}
	must(t, apply(namespace))
	s.Compare(ctx, t)
	run(`patch pv uploads --type json -p [{"op":"remove","path":"/spec/claimRef/uid"}]`)
	run(awaitBinding)

	// The whole cluster, after the CRD and the volume are gone too.
	const definition = "get crd widgets.example.com -o jsonpath={.spec}"
	before := run(definition)
	s.Delete(ctx, t)
	run("delete crd/widgets.example.com pv/uploads")
	everything := export(0, "run kubectl apply twice", withKeys+"--include-secrets")
	// kubectl's cache would still have the kind.
	if err := apply(everything, "--server-side", "--cache-dir", t.TempDir()); err == nil || !strings.Contains(err.Error(), `no matches for kind "Widget"`) {
		t.Errorf("the first kubectl apply: got %v, want the failure that export warns of", err)
	}
	run("wait --for=condition=Established crd/widgets.example.com")
	must(t, apply(everything, "--server-side"))
	s.Compare(ctx, t)
	run(awaitBinding)
	if after := run(definition); after != before {
		t.Errorf("the CRD was %s, and is %s", before, after)
	}
	// Whatever else Kubernetes stores can be decoded as well.
	export(0, "Exported", withKeys+"--include-secrets --include-owned --include-generated --include-finished")
}
