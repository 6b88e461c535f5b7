// Package standalone runs the backup of an external cluster without Kubernetes, for quorate backup run. Its status
// lives in memory, and its conditions go to a log.
package standalone

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"os"
	"os/signal"
	"sync"
	"sync/atomic"
	"time"

	"github.com/go-logr/logr"
	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/client-go/util/workqueue"
	"k8s.io/utils/clock"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/internal/backup"
	"github.com/quorate/quorate/internal/backup/engine"
	"github.com/quorate/quorate/internal/backup/external"
	"github.com/quorate/quorate/internal/backup/health"
	"github.com/quorate/quorate/internal/backup/setting"
	"github.com/quorate/quorate/internal/base/pause"
	"github.com/quorate/quorate/internal/base/progress"
	"github.com/quorate/quorate/internal/snapshot"
	"github.com/quorate/quorate/internal/snapshot/changes"
	"github.com/quorate/quorate/internal/snapshot/recorder"
	"github.com/quorate/quorate/internal/snapshot/timeline"
	"github.com/quorate/quorate/internal/store"
)

// Namespace takes the place of a resource's namespace in the store and in metrics. No real namespace has a dot.
const Namespace = "backup.run"

const (
	// cycleTimeout bounds the time without progress.
	cycleTimeout = time.Hour
	// stopTimeout bounds the last read from etcd, and then the last upload. Both fit into a pod's default grace period.
	stopTimeout = 8 * time.Second
	// maxWaiting bounds the changes in scratch space during an outage of the store, in bytes.
	maxWaiting = 1 << 30
)

// OwnerOf identifies the backup with a name in a store.
func OwnerOf(name string) changes.Owner {
	return changes.Owner{Namespace: Namespace, Cluster: v1alpha1.ExternalClusterPrefix + name}
}

// Config describes a backup.
type Config struct {
	Name        string
	Policy      backup.Policy
	Endpoints   []string
	Credentials external.Credentials
	Key         *snapshot.Key
	Store       store.Store
	// Location names the store in messages.
	Location string
	Scratch  string
	// Version is Quorate's.
	Version string
	Log     io.Writer
	Metrics health.Series
	// Writer is that of engine.Settings.
	Writer             string
	OverridesRetention bool
}

// runner is the engine's Host, Listener and Source.
type runner struct {
	config Config
	log    *slog.Logger
	engine engine.Engine
	// cycles has at most one item, which is due at the earliest time that was requested.
	cycles  workqueue.TypedDelayingInterface[struct{}]
	tracker atomic.Pointer[external.Tracker]
	// isRequested makes the next cycle take a snapshot.
	isRequested atomic.Bool

	// The fields below belong to the running cycle.
	external.Source
	input   engine.Input
	outcome engine.Outcome

	// mu guards the changes of input.Saved, and logged.
	mu sync.Mutex
	// logged has the last state of each subject that the log reports once.
	logged map[string]string
}

func newRunner(c Config, log *slog.Logger) *runner {
	log.Info("starting the backup", "name", c.Name, "writer", c.Writer, "endpoints", c.Endpoints, "store", c.Location, "version", c.Version)
	r := &runner{config: c, log: log, cycles: workqueue.NewTypedDelayingQueue[struct{}](), logged: map[string]string{}}
	limit := func(most int64) recorder.Limit {
		return recorder.Limit{All: most, PerNamespace: most, Subject: "the waiting changes"}
	}
	budget := &recorder.Budget{
		Memory: limit(recorder.DefaultMaxResponse), Disk: limit(maxWaiting), Uploads: limit(1), LargeResponses: limit(1), Pool: snapshot.Etcds,
	}
	r.input = engine.Input{
		Environment: engine.Environment{
			Clock: clock.RealClock{}, Log: logr.FromSlogHandler(log.Handler()), Inspector: &snapshot.Worker{}, Scratch: c.Scratch,
			Pool: snapshot.Etcds, Budget: budget, Cache: &backup.Cache{}, Version: c.Version,
		},
		Settings: engine.Settings{
			Policy: c.Policy, Names: setting.Flags, Namespace: Namespace, Created: time.Now(), Generation: 1, Store: c.Location,
			Writer: c.Writer, IsCommand: true, OverridesRetention: c.OverridesRetention,
			SnapshotCommand: snapshotCommand, RestoreCommand: func(timeline.State) string { return listCommand },
		},
		Source: r, Host: r, Listener: r, Status: &engine.Status{}, Saved: &engine.Status{},
	}
	return r
}

// Run backs up until ctx ends, and outlasts every failure. It returns an error if the last changes cannot be uploaded or restored.
func Run(ctx context.Context, c Config) error {
	requests := make(chan os.Signal, 1)
	notifyOfRequests(requests)
	defer signal.Stop(requests)
	r := newRunner(c, newLogger(c.Log))
	c.Metrics.ObserveConditions(nil) // The first snapshot may take longer than the alert for a missing command waits.
	var watching sync.WaitGroup
	defer watching.Wait()
	watching.Go(func() { r.watchForNews(ctx, requests) })
	context.AfterFunc(ctx, r.cycles.ShutDown)
	for ctx.Err() == nil {
		r.RequestCycle(r.runCycle(ctx))
		r.logSchedule()
		item, _ := r.cycles.Get()
		r.cycles.Done(item)
	}
	return r.stop()
}

// RunOnce takes one snapshot, and prunes. The log has the cause of a failure. The policy must not be continuous.
func RunOnce(ctx context.Context, c Config) error {
	r := newRunner(c, newLogger(c.Log))
	r.input.Settings.Names.Retrying = ""
	defer r.cycles.ShutDown()
	defer r.engine.Close()
	r.isRequested.Store(true)
	wait := r.runCycle(ctx)
	for r.outcome.IsPostponed && pause.For(ctx, wait) == nil {
		wait = r.runCycle(ctx)
	}
	// A failed snapshot ends its cycle. Without another one, a shorter retention could never make room on a full disk.
	if !r.outcome.RetryAt.IsZero() {
		r.runCycle(ctx)
	}
	switch status := r.input.Status; {
	case ctx.Err() != nil:
		return errors.New("interrupted")
	case status.ObservedBackupRequest == "":
		return errors.New("no snapshot was taken")
	case r.outcome.Problem != nil || meta.IsStatusConditionTrue(status.Conditions, v1alpha1.ConditionRetentionFailed):
		return errors.New("the snapshot was taken and verified, but the pruning has failed")
	case r.outcome.HasV2Keys:
		return errors.New("the snapshot was taken and verified, but it lacks the keys in etcd's v2 store")
	case r.outcome.Catalog != nil && r.outcome.Catalog.HasChangingWriter(c.Writer):
		return errors.New("the snapshot was taken and verified, but nothing is pruned, " +
			"because each run has another writer; pass a fixed --writer")
	}
	return nil
}

// runCycle returns the longest time until the next cycle.
func (r *runner) runCycle(ctx context.Context) time.Duration {
	if r.isRequested.Swap(false) {
		r.input.Settings.Request = time.Now().UTC().Format(time.RFC3339Nano)
	}
	r.saveStatus() // The recording has advanced since the last cycle.
	limited, cancel := progress.WithTimeout(ctx, cycleTimeout)
	defer cancel()
	again, err := r.engine.Run(limited, r.input)
	if err == nil || ctx.Err() != nil {
		return again
	}
	// The engine has no diagnosis for such errors as those of a failing disk.
	problem := engine.Problem{Reason: v1alpha1.ReasonStoreUnusable}.Because("The backup has failed", progress.Explain(limited, err),
		r.input.Settings.Names.Retrying)
	r.report(&engine.Outcome{Problem: &problem})
	return engine.ProblemRetry
}

// watchForNews follows the members between cycles, which are rare because each one lists the store. It also takes requests.
func (r *runner) watchForNews(ctx context.Context, requests <-chan os.Signal) {
	for {
		select {
		case <-ctx.Done():
			return
		case <-requests:
			r.isRequested.Store(true)
			r.RequestCycle(0)
		case <-time.After(external.TrackEvery):
			if t := r.tracker.Load(); t != nil && t.Refresh(ctx) {
				r.RequestCycle(0)
			}
		}
	}
}

func (r *runner) stop() error {
	defer r.engine.Close()
	running := r.engine.Recorder()
	if running == nil {
		r.log.Info("stopped")
		return nil
	}
	inTime := func(call func(context.Context) error) error {
		ctx, cancel := context.WithTimeout(context.Background(), stopTimeout)
		defer cancel()
		return call(ctx)
	}
	if err := inTime(running.Flush); err != nil { // etcd may have stopped first.
		r.log.Warn("etcd may have changes that were not recorded", "error", err)
	}
	if err := inTime(running.Drain); err != nil {
		return fmt.Errorf("upload the last changes: %w", err)
	}
	if r.engine.LacksBase() {
		return errors.New("the last changes were uploaded, but cannot be restored, because they follow no snapshot")
	}
	r.log.Info("stopped after uploading the last changes", "revision", running.State().Stored.Revision)
	return nil
}
