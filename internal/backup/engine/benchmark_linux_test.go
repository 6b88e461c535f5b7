package engine

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"runtime/debug"
	"strings"
	"syscall"
	"testing"
	"time"

	clocktesting "k8s.io/utils/clock/testing"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/internal/backup"
	"github.com/quorate/quorate/internal/base/parallel"
	"github.com/quorate/quorate/internal/snapshot"
	"github.com/quorate/quorate/internal/snapshot/changes"
	"github.com/quorate/quorate/internal/testing/memorystore"
	"github.com/quorate/quorate/internal/testing/sample"
)

// largestMetadata returns that of an Etcd with a full origin, of a Talos cluster and of an external one, all with long names.
func largestMetadata() (etcd, talos, external snapshot.Meta) {
	const uid = "2fb76205-801e-4d91-8728-6d147b3e65f6"
	sum := snapshot.SumOf(nil)
	common := snapshot.Meta{
		Namespace: strings.Repeat("n", 63), Cluster: strings.Repeat("c", 40), EtcdClusterID: "43bab24d0aeb9e92", Keys: 1_000_000,
		Revision: 4 * snapshot.RevisionBump, Quorate: "v1.10.0", ClusterVersion: "3.7.0", Digest: sum,
		AuthEnabled: true, AuthRevision: 100, LongestLease: 3600,
	}
	etcd, talos, external = common, common, common
	rebuild := snapshot.Rebuild{Time: start, DataTime: start, Revision: common.Revision}
	etcd.EtcdUID, etcd.Origin = uid, &snapshot.Origin{Rebuilds: []snapshot.Rebuild{rebuild, rebuild, rebuild, rebuild}}
	talos.TalosClusterID, talos.Authorities = strings.Repeat("t", 44), snapshot.Fingerprints{Etcd: sum, K8s: sum, OS: sum}
	external.EtcdUID, external.External = uid, &snapshot.External{Since: start.Add(time.Nanosecond), RaftTerm: 100, RaftOffset: 1_000_000}
	return etcd, talos, external
}

// largeBackup has hourly snapshots in a bucket with a lifecycle rule. Only the oldest one has a database.
type largeBackup struct {
	*testHost
	clock     *clocktesting.FakeClock
	snapshots int
}

func newLargeBackup(t *testing.T, m snapshot.Meta, snapshots int) *largeBackup {
	file, err := os.Create(filepath.Join(t.TempDir(), "objects"))
	noError(t, err)
	t.Cleanup(func() { noError(t, file.Close()) })
	clock, c := clocktesting.NewFakeClock(start), &testCluster{Meta: m, key: sample.Key("a")}
	s := memorystore.New(clock)
	s.File = file
	for i := range 7 {
		name := fmt.Sprint(c.Cluster, "-", i)
		url := fmt.Sprintf("https://%s.%s.%s.svc.cluster.local:2380", name, c.Cluster, c.Namespace)
		c.Members = append(c.Members, snapshot.Member{ID: fmt.Sprintf("%016x", i), Name: name, PeerURLs: []string{url}})
	}
	oldest := c.describe(start)
	oldest.OldestRevision, oldest.Digest = 1, ""
	sample.Put(t, s, c.key, oldest)
	restored := start.Add(time.Hour) // The oldest snapshot has a far lower revision, so the next one begins a timeline.
	for range snapshots - 1 {
		clock.Step(time.Hour)
		c.Revision += 1000
		c.Members[0].ID = fmt.Sprintf("%016x", clock.Now().Truncate(week).Unix()) // A member is replaced every week.
		later := c.describe(clock.Now())
		later.Lineage = &snapshot.Lineage{
			Sequence: later.Time.UnixMilli(), Recorded: later.Time, Chain: restored, Events: c.key.SignEvents(snapshot.EventSum{1}),
			Start: snapshot.Start{Sequence: restored.UnixMilli(), Time: restored, Recorded: restored},
		}
		c.putSnapshot(t, s, later)
	}
	return &largeBackup{newTestHost(t, s, c, backup.Policy{Retention: 48, LifecycleExpirationDays: 420}), clock, snapshots}
}

// clone returns another backup with a store of its own.
func (b *largeBackup) clone(t *testing.T) *largeBackup {
	clock := clocktesting.NewFakeClock(b.clock.Now())
	s := b.store.Clone(clock)
	return &largeBackup{newTestHost(t, s, b.cluster, b.Settings.Policy), clock, b.snapshots}
}

func (b *largeBackup) takeSnapshot(ctx context.Context) error {
	b.clock.Step(time.Hour)
	b.requestSnapshot()
	b.snapshots++
	err := b.runCycle(ctx)
	if err == nil && (b.taken == "" || !b.isListComplete) {
		return fmt.Errorf("backup %q has taken the snapshot %q, and has listed all others: %t", b.Settings.ID, b.taken, b.isListComplete)
	}
	return err
}

func (b *largeBackup) prune(ctx context.Context) error {
	b.setPolicy(backup.Policy{Retention: 48})
	err := b.runCycle(ctx)
	if left := len(b.store.All()); err == nil && left != 2*48 {
		return fmt.Errorf("the pruning has left %d objects", left)
	}
	return err
}

// list does what quorate backup list --store does.
func (b *largeBackup) list(t *testing.T) {
	clusters, err := backup.Discover(t.Context(), backup.ReadMetadataOnce(b.store), backup.Keys{Key: b.cluster.key})
	noError(t, err)
	overview, err := clusters[backup.EtcdOf(b.cluster.Meta)].Overview(t.Context(), b.Settings.RestoreCommand)
	if err != nil || len(overview.Snapshots) != b.snapshots {
		t.Fatalf("listed %d of %d snapshots: %v", len(overview.Snapshots), b.snapshots, err)
	}
}

// restore builds the database that a request selects, which must be the oldest one.
func (b *largeBackup) restore(t *testing.T, q backup.Request) {
	r := b.Repository()
	r.Scratch, q.Purpose = b.Scratch, backup.ToRestore
	s, err := r.Select(t.Context(), q)
	noError(t, err)
	f, err := changes.Archive(r).Build(t.Context(), s.Point)
	noError(t, err)
	if err := f.Erase(); err != nil || f.Keys != sample.Revision-1 {
		t.Fatalf("restored %d keys: %v", f.Keys, err)
	}
}

func (b *largeBackup) restoreByName(t *testing.T) {
	if floor, err := changes.Archive(b.Repository()).RevisionFloor(t.Context()); err != nil || floor != b.cluster.Revision {
		t.Fatalf("got the revision floor %d: %v", floor, err)
	}
	b.restore(t, backup.Request{Snapshot: snapshot.SnapshotName(start)})
}

func (b *largeBackup) restoreToNewEtcd(t *testing.T) {
	r, target := b.Repository(), &v1alpha1.RestoreTarget{Revision: sample.Revision}
	r.Owner.EtcdUID = "new"
	if s := r.Survey(t.Context(), &v1alpha1.RestoreFrom{Target: target}); s.Err != nil || s.Snapshots != b.snapshots {
		t.Fatalf("surveyed %d of %d snapshots: %v", s.Snapshots, b.snapshots, s.Err)
	}
	b.restore(t, backup.Request{Target: target})
}

// TestSnapshotsBenchmark compares 2,500 snapshots with 10,000, and measures six backups at once under the chart's GOMEMLIMIT.
func TestSnapshotsBenchmark(t *testing.T) {
	if os.Getenv("QUORATE_BENCH_SNAPSHOTS") == "" {
		t.Skip("takes over a minute; run make bench-snapshots")
	}
	const few, many, limitMiB = 2_500, 10_000, 512
	defer debug.SetGCPercent(debug.SetGCPercent(100))
	defer debug.SetMemoryLimit(debug.SetMemoryLimit(limitMiB << 20 * 86 / 100))
	etcd, talos, external := largestMetadata()
	ctx, large := t.Context(), newLargeBackup(t, etcd, many)
	compared := []*largeBackup{newLargeBackup(t, etcd, few), large.clone(t)}
	// Each figure is the mean of the rounds. A single short run depends on when the garbage collector starts.
	measure := func(name string, rounds int, do func(*largeBackup)) {
		var cpu [2]float64
		for i, b := range compared {
			runtime.GC()
			b.store.Downloads.Store(0)
			used := cpuSeconds(t)
			for range rounds {
				do(b)
			}
			cpu[i] = (cpuSeconds(t) - used) / float64(rounds)
		}
		t.Logf("%s: CPU %.2f s and %.2f s (ratio %.1f), %d downloads; peak so far %d MiB",
			name, cpu[0], cpu[1], cpu[1]/cpu[0], int(compared[1].store.Downloads.Load())/rounds, peakMiB(t))
	}
	measure("first backup", 1, func(b *largeBackup) { noError(t, b.takeSnapshot(ctx)) })
	measure("later backup", 3, func(b *largeBackup) { noError(t, b.takeSnapshot(ctx)) })
	measure("list", 1, func(b *largeBackup) { b.list(t) })
	measure("restore by name", 1, func(b *largeBackup) { b.restoreByName(t) })
	measure("restoreFrom with a target", 1, func(b *largeBackup) { b.restoreToNewEtcd(t) })
	measure("prune", 1, func(b *largeBackup) { noError(t, b.prune(ctx)) })

	var six []*largeBackup
	for _, b := range []*largeBackup{large, newLargeBackup(t, talos, many), newLargeBackup(t, external, many)} {
		six = append(six, b, b.clone(t))
	}
	errs, cache := make([]error, len(six)), &backup.Cache{}
	parallel.For(len(six), func(i int) {
		b := six[i]
		b.Cache, b.Settings.ID, b.Settings.Namespace = cache, fmt.Sprint(i), fmt.Sprint(i)
		errs[i] = errors.Join(b.takeSnapshot(ctx), b.prune(ctx))
		t.Logf("backup %d: %d downloads", i, b.store.Downloads.Load())
	})
	t.Logf("peak after six backups have taken a snapshot and pruned at once: %d of %d MiB", peakMiB(t), limitMiB)
	noError(t, errors.Join(errs...))
	if peakMiB(t) > limitMiB {
		t.Fail()
	}
}

func usageOf(t *testing.T, who int) (usage syscall.Rusage) {
	noError(t, syscall.Getrusage(who, &usage))
	return usage
}

func peakMiB(t *testing.T) int { return int(usageOf(t, syscall.RUSAGE_SELF).Maxrss >> 10) }

// cpuSeconds includes the snapshot workers.
func cpuSeconds(t *testing.T) float64 {
	own, workers := usageOf(t, syscall.RUSAGE_SELF), usageOf(t, syscall.RUSAGE_CHILDREN)
	return time.Duration(own.Utime.Nano() + own.Stime.Nano() + workers.Utime.Nano() + workers.Stime.Nano()).Seconds()
}
