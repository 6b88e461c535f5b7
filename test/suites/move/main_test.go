//go:build linux

// Package move follows docs/etcd/move.md between two clusters of one real node each. It needs Linux and root.
package move

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"testing"
	"time"

	"github.com/go-logr/logr"
	"golang.org/x/sync/errgroup"
	"sigs.k8s.io/controller-runtime/pkg/log"

	"github.com/quorate/quorate/test/harness/realnode"
)

const (
	// buildTimeout bounds the build of everything from cold caches.
	buildTimeout = 90 * time.Minute
	// limit bounds what a test waits for at once.
	limit = 6 * time.Minute
	minor = "3.6"
)

var (
	network *realnode.Network
	// clusters are shared by the tests, each of which has its own namespace and addresses. The keys are the kubectl contexts.
	clusters = map[string]*realnode.Cluster{}
	version  string

	errNotYet = errors.New("not yet")
)

func TestMain(m *testing.M) {
	if err := run(m); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}

func run(m *testing.M) (err error) {
	if missing := realnode.Missing(); missing != "" {
		if realnode.Required() {
			return fmt.Errorf("this machine lacks %s", missing)
		}
		fmt.Println("no tests on real nodes: this machine lacks", missing)
		return nil
	}
	log.SetLogger(logr.Discard())
	ctx, cancel := context.WithTimeout(context.Background(), buildTimeout)
	defer cancel()
	if network, err = realnode.StartNetwork(ctx); err != nil {
		return err
	}
	defer func() { err = errors.Join(err, network.Stop()) }()
	// One cluster starts while Quorate is installed in the other. Two installations at once would build into one folder.
	var installing errgroup.Group
	installing.SetLimit(1)
	for _, name := range []string{"old", "new"} {
		c, err := network.AddCluster(ctx, name, realnode.Options{Nodes: 1})
		if err != nil {
			return errors.Join(err, installing.Wait())
		}
		clusters[name] = c
		installing.Go(func() (err error) {
			version, err = c.LoadEtcd(ctx, minor)
			return errors.Join(err, c.InstallDefaults(ctx))
		})
	}
	if err := installing.Wait(); err != nil {
		return err
	}
	m.Run()
	return nil
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func within(t *testing.T, limit time.Duration) context.Context {
	ctx, cancel := context.WithTimeout(t.Context(), limit)
	t.Cleanup(cancel)
	return ctx
}

// The other tests would prove nothing if the clusters could reach each other directly.
func TestClustersShareOnlyLoadBalancers(t *testing.T) {
	source, target := newSides(t, "apart")
	want := func(connects bool, from *side, host, port string) {
		t.Helper()
		conn, err := from.Cluster.Dial(within(t, 2*time.Second), net.JoinHostPort(host, port))
		if (err == nil) != connects {
			t.Errorf("from %s to %s: got %v, want a connection: %t", from.context, host, err, connects)
		}
		if err == nil {
			must(t, conn.Close())
		}
	}
	for here, there := range map[*side]*side{source: target, target: source} {
		pod := here.kubectl("-n kube-system get pods -o jsonpath={.items[0].status.podIP}")
		want(true, here, pod, "53")
		want(false, there, pod, "53")
		service := here.kubectl("-n quorate-system get service quorate-webhook -o jsonpath={.spec.clusterIP}")
		want(true, here, service, "443")
		want(false, there, service, "443")

		heal := cut(t, here)
		want(false, there, here.addresses[0], "2380")
		want(true, here, here.addresses[0], "2380")
		want(true, here, there.addresses[0], "2380")
		heal()
		want(true, there, here.addresses[0], "2380")
	}
}
