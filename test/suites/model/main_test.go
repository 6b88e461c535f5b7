package model

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"os"
	"strconv"
	"strings"
	"testing"
	"time"

	"sigs.k8s.io/controller-runtime/pkg/log"

	"github.com/quorate/quorate/test/harness/cluster"
	"github.com/quorate/quorate/test/harness/fakenode/wrap"
	"github.com/quorate/quorate/test/harness/world"
)

var (
	shared *world.World
	// manager runs the controllers, and is nil while it is away. The webhook has a process of its own, as in the chart.
	manager *world.Manager
)

func TestMain(m *testing.M) {
	log.SetLogger(log.Log.WithSink(log.NullLogSink{}))
	code, err := run(m)
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		code = max(code, 1)
	}
	os.Exit(code)
}

func run(m *testing.M) (code int, err error) {
	ctx := context.Background()
	shared, err = world.Start(ctx, world.Options{
		Cluster: cluster.Options{ControllerManager: true}, Nodes: true, NodeCount: 4, EtcdMinors: []string{"3.5", "3.6", "3.7"},
	})
	if err != nil {
		return 1, err
	}
	defer func() { err = errors.Join(err, shared.Stop()) }()
	net.DefaultResolver = wrap.Resolver(shared.Nodes.DNS())
	if err := shared.Apply(ctx, storageClass); err != nil {
		return 1, err
	}
	// The controllers would run the Etcd with which the world has probed admission.
	if _, err := shared.Kubectl(ctx, world.Admin, "", "delete", "etcds,talosetcdbackups", "--all", "--all-namespaces"); err != nil {
		return 1, err
	}
	return m.Run(), nil
}

const storageClass = `apiVersion: storage.k8s.io/v1
kind: StorageClass
metadata:
  name: standard
  annotations: {storageclass.kubernetes.io/is-default-class: "true"}
provisioner: kubernetes.io/host-path
`

// fullLength is the number of steps in a history. CI plays fixedLength steps, and begins none after fixedTime.
const (
	fullLength  = 80
	fixedLength = 24
	fixedTime   = 2 * time.Minute
)

// TestFixedSeeds plays the beginning of a history, or the whole histories of QUORATE_MODEL_SEEDS.
func TestFixedSeeds(t *testing.T) {
	seeds, began := os.Getenv("QUORATE_MODEL_SEEDS"), time.Now()
	continues := func(step int) bool { return step <= fullLength }
	if seeds == "" {
		seeds = "12"
		continues = func(step int) bool { return step <= fixedLength && time.Since(began) < fixedTime }
	}
	for text := range strings.SplitSeq(seeds, ",") {
		seed, err := strconv.ParseUint(text, 10, 64)
		if err != nil {
			t.Fatalf("QUORATE_MODEL_SEEDS: %v", err)
		}
		play(t, seed, &tally{}, continues)
	}
}

// TestNewSeeds plays new histories for QUORATE_MODEL_FOR. Each of three shards has one version of etcd.
func TestNewSeeds(t *testing.T) {
	duration, err := time.ParseDuration(cmp.Or(os.Getenv("QUORATE_MODEL_FOR"), "15m"))
	if err != nil {
		t.Fatalf("QUORATE_MODEL_FOR: %v", err)
	}
	var shard, shards uint64
	if _, err := fmt.Sscanf(cmp.Or(os.Getenv("QUORATE_SHARD"), "1/1"), "%d/%d", &shard, &shards); err != nil {
		t.Fatalf("QUORATE_SHARD: %v", err)
	}
	var total tally
	end := time.Now().Add(duration)
	for seed := rand.Uint64N(1_000_000)*shards + shard - 1; time.Now().Before(end); seed += shards {
		play(t, seed, &total, func(step int) bool { return step <= fullLength && time.Now().Before(end) })
	}
	t.Logf("%d completed restores, %d with a warning instead of the exact access; actions: %v", total.restores, total.uncertain, total.actions)
	if duration < time.Hour {
		return
	}
	if total.restores < 50 {
		t.Errorf("want at least 50 completed restores in %s", duration)
	}
	for _, a := range allActions() {
		if total.actions[a.name] == 0 {
			t.Errorf("no history had the action %q", a.name)
		}
	}
}
