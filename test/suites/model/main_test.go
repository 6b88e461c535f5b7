package model

import (
	"cmp"
	"context"
	"fmt"
	"math/rand/v2"
	"net"
	"os"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"sigs.k8s.io/controller-runtime/pkg/log"

	"github.com/quorate/quorate/api/v1alpha1"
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
	// The command must work without Kubernetes, and every other program gets its kubeconfig by a flag.
	if err := os.Setenv("KUBECONFIG", os.DevNull); err != nil {
		panic(err)
	}
	code := m.Run()
	if shared != nil {
		if err := shared.Stop(); err != nil {
			fmt.Fprintln(os.Stderr, err)
			code = max(code, 1)
		}
	}
	os.Exit(code)
}

// startKubernetes sets shared. The histories of quorate backup run do without.
var startKubernetes = sync.OnceValue(func() (err error) {
	ctx := context.Background()
	shared, err = world.Start(ctx, world.Options{
		Cluster: cluster.Options{ControllerManager: true}, Nodes: true, NodeCount: 4, EtcdMinors: []string{"3.5", "3.6", "3.7"},
	})
	if err != nil {
		return err
	}
	net.DefaultResolver = wrap.Resolver(shared.Nodes.DNS())
	if err := shared.Apply(ctx, storageClass); err != nil {
		return err
	}
	// The controllers would run the Etcd with which the world has probed admission.
	return shared.DeleteAnyway(ctx, "etcds,talosetcdbackups,externaletcdbackups", "--all", "--all-namespaces")
})

const storageClass = `apiVersion: storage.k8s.io/v1
kind: StorageClass
metadata:
  name: standard
  annotations: {storageclass.kubernetes.io/is-default-class: "true"}
provisioner: kubernetes.io/host-path
`

// fullLength is the number of steps in a history whose actions are drawn.
const fullLength = 80

// TestFixedSeeds plays three short histories with given actions, or the whole histories of QUORATE_MODEL_SEEDS.
func TestFixedSeeds(t *testing.T) {
	seeds := os.Getenv("QUORATE_MODEL_SEEDS")
	if seeds == "" {
		t.Run("external", func(t *testing.T) {
			playActions(t, externalBackup, 3544, "write", "save", "wipe", "save", "restore a saved file")
		})
		t.Run("command", func(t *testing.T) {
			playActions(t, commandBackup, 1, "random kills", "full disk", "stop", "restore a saved file")
		})
		t.Run("Etcd", func(t *testing.T) {
			total := playActions(t, etcdBackup, 12,
				"switch authentication", "compact", "one lease", "write", "idle", "recreate the backup", "write", "snapshot",
				"switch authentication", "write", "delete", "one lease", "revoke", "search the history", "manager away",
				"restore keys", "restore a time", "prune")
			if total.restores == 0 || total.prunedSnapshots == 0 || total.prunedSegments == 0 {
				t.Errorf("want a completed restore, a pruned snapshot and a pruned segment, got %+v", total)
			}
		})
		return
	}
	for text := range strings.SplitSeq(seeds, ",") {
		kind := etcdBackup
		for _, other := range []backupKind{externalBackup, commandBackup} {
			if strings.HasPrefix(text, other.seedPrefix) {
				kind = other
			}
		}
		seed, err := strconv.ParseUint(strings.TrimPrefix(text, kind.seedPrefix), 10, 64)
		if err != nil {
			t.Fatalf("QUORATE_MODEL_SEEDS: %v", err)
		}
		play(t, kind, seed, &tally{}, func(step int) bool { return step <= fullLength })
	}
}

// The actions of the next four tests are too rare for a short run of new seeds.

func TestWritesDuringRestores(t *testing.T) {
	playActions(t, etcdBackup, 2, "write", "snapshot", "write during a restore", "undo")
}

func TestLostVolumes(t *testing.T) {
	playActions(t, etcdBackup, 1, "one lease", "change a user", "lose one volume", "lose most volumes", "lose all volumes")
}

func TestSlowWatch(t *testing.T) {
	playActions(t, externalBackup, 5, "write", "slow watch", "prune", "save the latest")
}

func TestOnlyRequiredSettings(t *testing.T) {
	for kind, steps := range map[backupKind][]string{
		etcdBackup:     {"write", "snapshot", "delete", "restore the default", "write", "snapshot", "recreate the Etcd"},
		externalBackup: {"write", "snapshot", "wipe", "snapshot", "save", "restore a saved file"},
		commandBackup:  {"write", "delete", "save the latest", "stop", "restore a saved file"},
	} {
		t.Run(kind.name, func(t *testing.T) {
			h := newHistory(t, kind, 1, &tally{})
			h.isBrief = true
			h.setUp()
			h.settings = settings{retention: 48, schedule: never(), areDefaults: true}
			if h.compresses = kind == commandBackup; kind == commandBackup {
				h.settings.interval, h.settings.window = v1alpha1.DefaultContinuousInterval, v1alpha1.DefaultContinuousWindow
			}
			h.applyBackup()
			h.awaitRecording()
			h.takeSteps(steps...)
		})
	}
}

func TestCompany(t *testing.T) {
	t.Run("shared prefix", func(t *testing.T) {
		playActions(t, etcdBackup, 3, "second cluster", "restored copy", "put back", "manager away", "snapshot")
	})
	t.Run("external", func(t *testing.T) {
		playActions(t, externalBackup, 1, "restored copy", "wipe", "change the prefix", "second cluster", "save")
	})
	t.Run("rebuilds", func(t *testing.T) {
		playActions(t, etcdBackup, 8, "rebuild", "rebuild from a snapshot", "rebuild after a move", "rebuild before the backup")
	})
	t.Run("without recording", func(t *testing.T) {
		h := newHistory(t, etcdBackup, 4, &tally{})
		h.setUp()
		h.settings.window, h.settings.retention = 0, 2
		h.applyBackup()
		h.takeSteps("write", "snapshot")
		first := h.listedSnapshot()
		h.takeSteps("delete", "snapshot")
		h.restore(func() *target { return first })
		h.takeSteps("snapshot", "snapshot", "snapshot", "put back", "lose all volumes", "snapshot", "snapshot")
	})
	t.Run("recovered empty successor", func(t *testing.T) {
		h := startBrief(t, etcdBackup, 0, &tally{})
		h.takeSteps("write", "snapshot", "recreate the Etcd", "snapshot", "lose most volumes")
		h.checkDefault()
		h.takeSteps("restore the latest", "restore the default")
	})
}

// TestSuccessorIsRefused plays two histories in which the latest state of an external cluster must be named.
func TestSuccessorIsRefused(t *testing.T) {
	t.Run("beside a restored copy", func(t *testing.T) {
		playActions(t, externalBackup, 1, "write", "snapshot", "wipe", "restored copy")
	})
	t.Run("from before the second restore", func(t *testing.T) {
		h := startBrief(t, externalBackup, 1, &tally{})
		h.settings.retention = 48
		h.applyBackup()
		h.takeSteps("write", "restore a saved file", "snapshot")
		outdated := h.ledger.snapshots[0]
		h.takeSteps("restore a saved file")
		h.writeAndStore()
		lost := h.timeline.current()
		h.restoreRawSnapshot(outdated.target(), false)
		shown := h.readAndCompare(ownIsChosen, h.newest())
		if !shown.says(predecessorRefusal) || !shown.says(fmt.Sprint("--revision ", lost.revision())) {
			t.Errorf("want a refusal that offers revision %d, got: %s", lost.revision(), shown.stderr)
		}
	})
}

func TestNewSeeds(t *testing.T) { playNewSeeds(t, etcdBackup) }

func TestNewSeedsOfExternalClusters(t *testing.T) { playNewSeeds(t, externalBackup) }

func TestNewSeedsOfTheCommand(t *testing.T) { playNewSeeds(t, commandBackup) }

// playNewSeeds plays new histories for QUORATE_MODEL_FOR. Each of three shards has one version of etcd.
func playNewSeeds(t *testing.T, kind backupKind) {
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
		play(t, kind, seed, &total, func(step int) bool { return step <= fullLength && time.Now().Before(end) })
	}
	t.Logf("%d completed restores, %d with a warning instead of the exact access; actions: %v", total.restores, total.uncertain, total.actions)
	if duration < time.Hour {
		return
	}
	if total.restores < 50 {
		t.Errorf("want at least 50 completed restores in %s", duration)
	}
	for _, a := range actionsOf(kind, plain) {
		if total.actions[a.name] == 0 {
			t.Errorf("no history had the action %q", a.name)
		}
	}
}
