package engine

import (
	"bytes"
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	clocktesting "k8s.io/utils/clock/testing"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/guard"
	"github.com/quorate/quorate/internal/backup"
	"github.com/quorate/quorate/internal/snapshot"
	"github.com/quorate/quorate/internal/snapshot/changes"
	"github.com/quorate/quorate/internal/snapshot/recorder"
	"github.com/quorate/quorate/internal/snapshot/stored"
	"github.com/quorate/quorate/internal/snapshot/timeline"
	"github.com/quorate/quorate/internal/testing/memorystore"
	"github.com/quorate/quorate/internal/testing/sample"
	"github.com/quorate/quorate/internal/testing/workertest"
)

func TestMain(m *testing.M) { workertest.Main(m) }

const week = 7 * 24 * time.Hour

func noError(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func withWindow(window time.Duration) *v1alpha1.ContinuousBackup {
	return &v1alpha1.ContinuousBackup{Window: metav1.Duration{Duration: window}}
}

// testCluster is one history of a cluster. Its Meta has the current revision, and what all its snapshots have in common.
type testCluster struct {
	snapshot.Meta
	key         *snapshot.Key
	lastRestore timeline.Restore
}

func (c *testCluster) owner() changes.Owner {
	return changes.Owner{Namespace: c.Namespace, Cluster: c.Cluster, TalosClusterID: c.TalosClusterID}
}

func (c *testCluster) source() changes.Source {
	return changes.Source{EtcdUID: c.EtcdUID, EtcdClusterID: c.EtcdClusterID}
}

// describe returns the metadata of an ordinary snapshot of one byte.
func (c *testCluster) describe(at time.Time) snapshot.Meta {
	m := c.Meta
	m.Name, m.Time, m.OldestRevision, m.KeyFingerprint = snapshot.SnapshotName(at), at, c.Revision, c.key.Fingerprint()
	m.Size, m.PlainSize, m.Sum, m.PlainSum = 1, 1, snapshot.SumOf(nil), snapshot.SumOf(nil)
	m.Quorum = &snapshot.Quorum{Answered: true, Revision: c.Revision}
	m.Verified = &snapshot.Verified{Revision: c.Revision, Keys: c.Keys, Members: len(c.Members), At: at}
	return m
}

// putSnapshot stores a snapshot that can be listed, selected and pruned, but not opened.
func (c *testCluster) putSnapshot(t *testing.T, s *memorystore.Store, m snapshot.Meta) {
	t.Helper()
	signed, err := m.Sign(c.key)
	noError(t, err)
	for name, data := range map[string][]byte{m.Name: {0}, snapshot.MetaName(m.Name): signed} {
		_, err := s.Put(t.Context(), name, bytes.NewReader(data))
		noError(t, err)
	}
}

// testHost is all that an engine needs, without a Kubernetes client or a resource. Its cluster gives snapshots, but
// cannot be watched, so a test writes the segments itself.
type testHost struct {
	NoOperator
	changes.Rebuilder
	Input
	engine  *Engine
	store   *memorystore.Store
	cluster *testCluster
	// taken, isListComplete and problem are from the last report.
	taken          string
	isListComplete bool
	problem        error
}

func newTestHost(t *testing.T, s *memorystore.Store, cluster *testCluster, policy backup.Policy) *testHost {
	h := &testHost{engine: &Engine{}, store: s, cluster: cluster}
	h.Input = Input{
		Environment: Environment{Clock: s.Clock, Inspector: h, Scratch: t.TempDir(), Pool: snapshot.Etcds, Cache: &backup.Cache{}},
		Settings:    Settings{Created: s.Clock.Now(), RestoreCommand: func(timeline.State) string { return "" }},
		Source:      h, Host: h, Listener: h, Status: &Status{}, Saved: &Status{},
	}
	h.setPolicy(policy)
	t.Cleanup(func() { h.engine.Close() })
	return h
}

func (h *testHost) setPolicy(policy backup.Policy) {
	h.Settings.Policy = policy
	h.Settings.Schedule = "@daily"
	h.Settings.Generation++
}

func (h *testHost) requestSnapshot() { h.Settings.Request = h.Clock.Now().Format(time.RFC3339) }

// restart keeps only the status.
func (h *testHost) restart() {
	h.engine.Close()
	h.engine, h.Cache = &Engine{}, &backup.Cache{}
}

func (h *testHost) runCycle(ctx context.Context) error {
	_, err := h.engine.Run(ctx, h.Input)
	return errors.Join(err, h.problem)
}

func (h *testHost) Repository() backup.Repository {
	return backup.Open(h.store, h.cluster.key, h.cluster.owner())
}

func (h *testHost) SaveStatus(context.Context) error {
	_, _ = h.engine.DescribeRecording(h.Status, h.Settings.Policy, h.Clock.Now()) // Only the status is of interest.
	h.Status.DeepCopyInto(h.Saved)
	return nil
}

func (h *testHost) Report(ctx context.Context, out *Outcome) error {
	h.taken, h.isListComplete = out.Taken, out.Catalog != nil && out.Catalog.OmittedBefore == ""
	h.problem = nil
	if out.Problem != nil || out.DeletionFailure.Reason != "" {
		h.problem = fmt.Errorf("the cycle or its pruning has failed: %w", *cmp.Or(out.Problem, &out.DeletionFailure))
	}
	return h.SaveStatus(ctx)
}

func (h *testHost) Cluster() (Cluster, bool) {
	c := h.cluster
	return Cluster{
		Source: c.source(), Identity: c.EtcdUID, IsExternal: c.External != nil, LastRestore: c.lastRestore, Quota: DefaultQuota,
		IsConfirmed: c.External != nil, CompletedOperations: []string{guard.Fingerprint("restore")},
		Members: func(context.Context) ([]recorder.Source, error) { return nil, errors.ErrUnsupported },
	}, true
}

// blankSnapshot has a valid checksum, and no database.
func blankSnapshot() io.Reader {
	page := make([]byte, 4096)
	sum := sha256.Sum256(page)
	return bytes.NewReader(append(page, sum[:]...))
}

func (h *testHost) Members(_ context.Context, m *snapshot.Meta) ([]stored.Source, error) {
	c := h.cluster
	m.EtcdUID, m.EtcdClusterID, m.TalosClusterID, m.External = c.EtcdUID, c.EtcdClusterID, c.TalosClusterID, c.External
	return []stored.Source{{
		Open:     func(context.Context) (io.ReadCloser, error) { return io.NopCloser(blankSnapshot()), nil },
		Standing: func(context.Context) (stored.Standing, error) { return stored.Standing{Leader: 1}, nil },
		Quorum:   func(context.Context) (stored.Quorum, error) { return stored.Quorum{Revision: c.Revision}, nil },
	}}, nil
}

func (h *testHost) Inspect(context.Context, string) (snapshot.Inspection, error) {
	size, sum, err := snapshot.Check(blankSnapshot())
	return snapshot.Inspection{Revision: h.cluster.Revision, Compacted: h.cluster.Revision, Size: size, Sum: sum}, err
}

func (h *testHost) InspectVerified(ctx context.Context, path string) (snapshot.Inspection, error) {
	return h.Inspect(ctx, path)
}

func (*testHost) EventSums(context.Context, string, []int64) (map[int64]snapshot.EventSum, error) {
	return nil, nil
}

func (h *testHost) CurrentKey(context.Context) (*snapshot.Key, error) { return h.cluster.key, nil }

func (*testHost) WatchForWork() func(context.Context) bool {
	return func(context.Context) bool { return false }
}

func (*testHost) Open(context.Context) error                                       { return nil }
func (*testHost) Announce(context.Context, string) error                           { return nil }
func (*testHost) CountAttempt(time.Duration, error)                                {}
func (*testHost) CheckAvailable(context.Context) error                             { return nil }
func (*testHost) Pinned(context.Context, *backup.Catalog) (map[string]bool, error) { return nil, nil }
func (*testHost) IsTargeted(context.Context) (bool, error)                         { return false, nil }
func (*testHost) RequestCycle(time.Duration)                                       {}
func (*testHost) RecordingChanged(context.Context)                                 {}
func (*testHost) ReportGaps(string, string, int, string)                           {}
func (*testHost) SecondPartIsReady()                                               {}

func TestUnchangedStoreIsNotReadAgain(t *testing.T) {
	s := memorystore.New(clocktesting.NewFakeClock(start))
	own := &testCluster{Meta: snapshot.Meta{Cluster: "orders", EtcdUID: "a", EtcdClusterID: "c1", Revision: 5}, key: sample.Key("a")}
	neighbour, untrusted := *own, *own
	neighbour.Cluster, untrusted.key = "stock", sample.Key("b")
	for i, c := range []*testCluster{own, own, &neighbour, &untrusted} {
		c.putSnapshot(t, s, c.describe(start.Add(-time.Duration(i)*time.Minute)))
	}
	h := newTestHost(t, s, own, backup.Policy{Retention: 5})
	wantDownloads := func(when string, want int64) {
		t.Helper()
		noError(t, h.runCycle(t.Context()))
		if got := s.Downloads.Swap(0); got != want || len(h.Status.Snapshots) != 2 {
			t.Errorf("%s: %d downloads listed %d snapshots, want %d and 2", when, got, len(h.Status.Snapshots), want)
		}
	}
	wantDownloads("at first", 4)
	wantDownloads("without a change", 0)
	own.putSnapshot(t, s, own.describe(start))
	wantDownloads("after a snapshot was replaced", 1)
}
