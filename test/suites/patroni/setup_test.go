//go:build linux

// Package patroni runs Debian's Patroni and PostgreSQL on the manual's Etcd with users. It needs Linux and root.
package patroni

import (
	"context"
	_ "embed"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/go-logr/logr"
	"sigs.k8s.io/controller-runtime/pkg/log"

	"github.com/quorate/quorate/test/harness/cluster"
	"github.com/quorate/quorate/test/harness/manual"
	"github.com/quorate/quorate/test/harness/realnode"
)

const (
	authPage = "docs/etcd/auth.md"
	// limit bounds each wait.
	limit = 4 * time.Minute
)

// The first three members have nodes of their own, so that a power loss there does not hit PostgreSQL, the manager or DNS.
var (
	memberNodes = []string{"n1", "n2", "n3"}
	otherNodes  = []string{"n4", "n5"}
)

//go:embed testdata/patroni.yaml
var patroniManifests string

// fixture is a cluster with an Etcd, and two Patroni instances that use it.
type fixture struct {
	*realnode.Cluster
	t     *testing.T
	etcd  realnode.Etcd
	began time.Time
}

// findPostgres returns the folder of PostgreSQL's programs. It ends the test if this machine lacks anything that the test needs.
func findPostgres(t *testing.T) string {
	missing := realnode.Missing()
	servers, _ := filepath.Glob("/usr/lib/postgresql/*/bin/postgres") // The pattern is valid.
	// With pyOpenSSL installed, TLS needs idna, which Debian does not install with it.
	err := exec.CommandContext(t.Context(), "/usr/bin/python3", "-c", "import idna, patroni.dcs.etcd3").Run()
	if missing == "" && (len(servers) == 0 || err != nil) {
		missing = "Patroni or PostgreSQL: apt-get install -y --no-install-recommends patroni python3-etcd python3-idna postgresql"
	}
	if missing != "" && realnode.Required() {
		t.Fatal("this machine lacks", missing)
	} else if missing != "" {
		t.Skip("this machine lacks", missing)
	}
	return filepath.Dir(servers[len(servers)-1])
}

func start(t *testing.T) *fixture {
	postgres := findPostgres(t)
	log.SetLogger(logr.Discard())
	f, ctx := &fixture{t: t, began: time.Now()}, t.Context()
	var err error
	f.Cluster, err = realnode.Start(ctx, realnode.Options{Nodes: len(memberNodes) + len(otherNodes)})
	f.must(err)
	t.Cleanup(func() {
		if t.Failed() {
			f.logDiagnostics()
		}
		f.must(f.Stop())
	})
	_, err = f.LoadEtcd(ctx, "3.6")
	f.must(err)
	// An image needs at least one file.
	f.must(f.LoadImage(ctx, realnode.Image{Name: "example.com/empty:1", Files: []string{filepath.Join(f.Root(), "go.mod")}}))
	f.avoidNodes(memberNodes, func() {
		f.kubectl("-n", "kube-system", "delete", "pods", "-l", "k8s-app=kube-dns")
		f.kubectl("-n", "kube-system", "rollout", "status", "deployment/coredns")
		f.must(f.InstallDefaults(ctx))
	})

	f.announce("creating the Etcd")
	f.etcd = realnode.Etcd{Cluster: f.Cluster, Namespace: "default", Name: "orders"}
	f.avoidNodes(otherNodes, func() {
		f.must(f.Apply(ctx, f.etcdOfManual()))
		f.must(f.etcd.WaitSettled(f.bound(ctx), 3))
	})
	f.etcd.TLS = f.rootCertificate()

	f.announce("starting Patroni")
	f.avoidNodes(memberNodes, func() {
		f.must(f.Apply(ctx, strings.ReplaceAll(patroniManifests, "POSTGRES_PROGRAMS", postgres)))
		f.kubectl("rollout", "status", "statefulset/patroni")
	})
	return f
}

// etcdOfManual merges the manual's example of users into the sample of an Etcd, after replacing pairs of old and new text.
func (f *fixture) etcdOfManual(changes ...string) string {
	page, err := manual.Read(f.Root(), authPage)
	f.must(err)
	example, err := page.Example("give-an-application-a-user", "yaml", changes...)
	f.must(err)
	sample := filepath.Join(f.Root(), "manifests", "samples", "etcd.yaml")
	return f.kubectl("patch", "--local", "-f", sample, "--type=merge", "--patch", example, "-o", "yaml")
}

func (f *fixture) avoidNodes(nodes []string, startPods func()) {
	f.kubectl(append([]string{"cordon"}, nodes...)...)
	startPods()
	f.kubectl(append([]string{"uncordon"}, nodes...)...)
}

func (f *fixture) logDiagnostics() {
	for _, command := range []string{
		"get pods -A -o wide", "events --for etcd/orders", "get etcd orders -o jsonpath={.status}", "logs -l app=patroni --prefix --tail=150",
	} {
		result, err := f.Kubectl(context.Background(), "", strings.Fields(command)...)
		f.t.Logf("kubectl %s: %v\n%s%s", command, err, result.Stdout, result.Stderr)
	}
}

func (f *fixture) announce(step string) {
	f.t.Helper()
	f.t.Logf("%.0f s: %s", time.Since(f.began).Seconds(), step)
}

func (f *fixture) must(err error) {
	f.t.Helper()
	if err != nil {
		f.t.Fatal(err)
	}
}

func (f *fixture) bound(ctx context.Context) context.Context {
	ctx, cancel := context.WithTimeout(ctx, limit)
	f.t.Cleanup(cancel)
	return ctx
}

func (f *fixture) await(ctx context.Context, what string, check func(context.Context) error) {
	f.t.Helper()
	f.must(cluster.UntilStable(f.bound(ctx), what, check))
}

// kubectl returns the output of a command that must succeed.
func (f *fixture) kubectl(args ...string) string {
	f.t.Helper()
	result, err := f.Kubectl(f.bound(f.t.Context()), "", args...)
	f.must(err)
	if result.Code != 0 {
		f.t.Fatalf("kubectl %s: %s%s", strings.Join(args, " "), result.Stdout, result.Stderr)
	}
	return strings.TrimSpace(result.Stdout)
}
