//go:build linux

// Package realnodes tests Quorate as it is installed and used, on nodes with a real kubelet,
// container runtime and DNS. It needs Linux and root.
package realnodes

import (
	"context"
	"errors"
	"fmt"
	"os"
	"testing"
	"time"

	"github.com/go-logr/logr"
	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/log"

	"github.com/quorate/quorate/test/harness/realnode"
)

// shared is the cluster of all tests here: five nodes, since no two members of an Etcd
// share one.
var shared *realnode.Cluster

// buildTimeout bounds the build of everything from cold caches, and the tests.
const buildTimeout = 90 * time.Minute

var errNotYet = errors.New("not yet")

func TestMain(m *testing.M) {
	os.Exit(run(m))
}

func run(m *testing.M) (code int) {
	ctx, cancel := context.WithTimeout(context.Background(), buildTimeout)
	defer cancel()
	log.SetLogger(logr.Discard()) // of the client: its errors are ours to tell
	missing := realnode.Missing()
	if missing != "" {
		fmt.Println("no tests on real nodes: this machine lacks", missing)
		if realnode.Required() {
			return 1
		}
		return 0
	}
	began := time.Now()
	var err error
	if shared, err = realnode.Start(ctx, realnode.Options{Nodes: 5}); err != nil {
		fmt.Fprintln(os.Stderr, err)
		return 1
	}
	fmt.Printf("five nodes ready in %.0f s\n", time.Since(began).Seconds())
	defer func() {
		if code != 0 {
			fmt.Fprintln(os.Stderr, "logs:", shared.Logs())
		}
		if err := shared.Stop(); err != nil {
			fmt.Fprintln(os.Stderr, err)
			code = 1
		}
	}()
	return m.Run()
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func TestNodesAreReady(t *testing.T) {
	var list corev1.NodeList
	must(t, shared.Client.List(t.Context(), &list))
	if len(list.Items) != 5 {
		t.Errorf("there are %d nodes, want 5", len(list.Items))
	}
	for _, n := range list.Items {
		must(t, shared.WaitReady(t.Context(), n.Name))
		if zone, ok := n.Labels[corev1.LabelTopologyZone]; ok {
			t.Errorf("%s is in zone %q: these nodes must have none", n.Name, zone)
		}
	}
}
