package released

import (
	"archive/zip"
	"context"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"log/slog"
	"maps"
	"os"
	"path/filepath"
	"reflect"
	"testing"
	"time"

	bolt "go.etcd.io/bbolt"
	"go.etcd.io/etcd/server/v3/lease/leasepb"
	"google.golang.org/protobuf/proto"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/guard/rejoin"
	"github.com/quorate/quorate/guard/rejoin/tombstone"
	"github.com/quorate/quorate/internal/member/agent"
	"github.com/quorate/quorate/internal/member/staged"
	"github.com/quorate/quorate/internal/snapshot"
	"github.com/quorate/quorate/internal/snapshot/changes"
	"github.com/quorate/quorate/internal/store"
	"github.com/quorate/quorate/internal/testing/workertest"
)

// recordedSamples holds what release d3ab8736 stored of one etcd. Do not edit or regenerate the files.
//
//   - store has a snapshot, its segments, a derived snapshot, and a safety snapshot in two parts.
//   - staged.zip has a data directory in which the derived snapshot is staged, and staged.json the staging pod's report.
//   - live.json has what that etcd returned to a client.
const recordedSamples = "testdata/d3ab8736"

func TestMain(m *testing.M) { workertest.Main(m) }

// liveState is the content of etcd at one revision.
type liveState struct {
	Revision int64
	// Time is a second at which etcd had this revision.
	Time metav1.Time
	Keys []liveKey
}

type liveKey struct {
	Key, Value                                  string
	CreateRevision, ModRevision, Version, Lease int64
}

// The samples have two leases with keys and one without, by ID and with their lifetimes in seconds.
var (
	leasesWithKeys = map[int64]int64{1: 3600, 2: 7200}
	allLeases      = map[int64]int64{1: 3600, 2: 7200, 3: 10800}
)

// derivedState is the index in live.json of the state that the derived snapshot has.
const derivedState = 3

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

func noError(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func decodeSample[T any](t *testing.T, dir, name string) (value T) {
	t.Helper()
	noError(t, json.Unmarshal(must(os.ReadFile(filepath.Join(dir, name))), &value))
	return value
}

// copyStore returns a copy of the store in a folder of samples.
func copyStore(t *testing.T, from string) store.Store {
	dir := t.TempDir()
	noError(t, os.CopyFS(dir, os.DirFS(filepath.Join(from, "store"))))
	return must(store.NewFolder(dir))
}

func openArchive(t *testing.T) (changes.Archive, []liveState) {
	return changes.Archive{
		Store: copyStore(t, recordedSamples), Key: must(snapshot.ParseKey(readSample("identity.txt"))),
		Owner: changes.Owner{Namespace: "shop", Cluster: "orders", EtcdUID: "uid"}, Worker: &snapshot.Worker{}, Scratch: t.TempDir(),
	}, decodeSample[[]liveState](t, recordedSamples, "live.json")
}

// wantPoint builds a point, and compares it like wantContent.
func wantPoint(t *testing.T, archive changes.Archive, point changes.Point, want liveState, leases map[int64]int64) {
	t.Helper()
	file, err := archive.Build(t.Context(), point)
	noError(t, err)
	if file.Revision != want.Revision {
		t.Errorf("got revision %d, want %d", file.Revision, want.Revision)
	}
	wantContent(t, file.Path, want, leases)
	noError(t, file.Erase())
}

// wantContent compares all keys and leases of a snapshot file.
func wantContent(t *testing.T, path string, want liveState, leases map[int64]int64) {
	t.Helper()
	var keys []liveKey
	for r, err := range (&snapshot.Worker{}).Records(t.Context(), path, snapshot.Query{}) {
		noError(t, err)
		keys = append(keys, liveKey{string(r.Key), string(r.Value), r.CreateRevision, r.ModRevision, r.Version, r.Lease})
	}
	if !reflect.DeepEqual(keys, want.Keys) {
		t.Errorf("revision %d has the keys %+v, want %+v", want.Revision, keys, want.Keys)
	}
	if got := leasesIn(t, path); !maps.Equal(got, leases) {
		t.Errorf("revision %d has the leases %v, want %v", want.Revision, got, leases)
	}
}

func leasesIn(t *testing.T, path string) map[int64]int64 {
	db := must(bolt.Open(path, 0o400, &bolt.Options{ReadOnly: true}))
	defer func() { noError(t, db.Close()) }()
	leases := map[int64]int64{}
	noError(t, db.View(func(tx *bolt.Tx) error {
		bucket := tx.Bucket([]byte("lease"))
		if bucket == nil { // A generated database has none.
			return nil
		}
		return bucket.ForEach(func(_, value []byte) error {
			var lease leasepb.Lease
			err := proto.Unmarshal(value, &lease)
			leases[lease.GetID()] = lease.GetTTL()
			return err
		})
	}))
	return leases
}

func TestSegmentsReplay(t *testing.T) {
	archive, states := openArchive(t)
	// Only the segments may lead to the later revisions.
	noError(t, archive.DeleteRecord(t.Context(), must(archive.ListParts(t.Context()))[0]))
	noError(t, archive.UseIndex(t.Context(), func(x *changes.Index) error {
		if problems := x.Problems(); len(problems) > 0 {
			t.Errorf("the recording has problems: %v", problems)
		}
		return nil
	}))
	for _, want := range states[1:] {
		for _, target := range []v1alpha1.RestoreTarget{{Revision: want.Revision}, {Time: &want.Time}} {
			point, err := archive.Resolve(t.Context(), target)
			noError(t, err)
			if len(point.Segments) == 0 {
				t.Errorf("%s needs no segment", target)
			}
			wantPoint(t, archive, point, want, leasesWithKeys)
		}
	}
}

func TestDerivedSnapshotOpens(t *testing.T) {
	archive, states := openArchive(t)
	meta, found, err := archive.Find(t.Context(), "operation")
	if err != nil || !found {
		t.Fatalf("the operation does not find its snapshot: %v", err)
	}
	wantPoint(t, archive, must(archive.Named(t.Context(), meta.Name)), states[derivedState], leasesWithKeys)
	wantPoint(t, archive, must(archive.Named(t.Context(), meta.Derived.From)), states[0], map[int64]int64{1: 3600})
}

func TestSnapshotInPartsOpensAndMerges(t *testing.T) {
	archive, states := openArchive(t)
	parts, last := must(archive.ListParts(t.Context()))[0], states[len(states)-1]
	wantPoint(t, archive, must(archive.Named(t.Context(), parts.Name)), last, allLeases)

	merged, err := archive.Merge(t.Context(), parts, time.Now)
	if err != nil || merged.UndoOf != "restore" {
		t.Fatalf("the merge gives %+v, %v", merged, err)
	}
	noError(t, archive.DeleteRecord(t.Context(), parts))
	wantPoint(t, archive, must(archive.Named(t.Context(), parts.Name)), last, allLeases)
}

// diskReader reads a volume as quorate-guard does, but without a child process.
type diskReader struct{ agent.Witnesses }

func (diskReader) Tombstone(ctx context.Context, dataDir string, id rejoin.ID) rejoin.Witness {
	return tombstone.Read(ctx, dataDir, id)
}

func (diskReader) Applied(ctx context.Context, dataDir string) rejoin.Witness {
	return tombstone.Applied(ctx, dataDir)
}

func (diskReader) Log(ctx context.Context, dataDir string, id rejoin.ID) rejoin.Witness {
	return rejoin.ReadLog(ctx, dataDir, id)
}

func TestAgentStartsFromStagedData(t *testing.T) {
	report := decodeSample[staged.Report](t, recordedSamples, "staged.json")
	if report.State != staged.Complete {
		t.Fatalf("the report is %+v", report)
	}
	dir, cluster := t.TempDir(), rejoin.ID(report.ClusterID)
	dataDir, volume := filepath.Join(dir, "data"), must(zip.OpenReader(filepath.Join(recordedSamples, "staged.zip")))
	noError(t, os.CopyFS(dataDir, volume))
	noError(t, volume.Close())
	a := &agent.Agent{
		Name: report.Name, Replaced: []string{"c1"}, Witnesses: diskReader{}, Log: slog.New(slog.DiscardHandler),
		ConfigFile: filepath.Join(dir, "agent.yaml"), EtcdConfig: filepath.Join(dir, "etcd.yaml"),
	}
	noError(t, os.WriteFile(a.ConfigFile, fmt.Appendf(nil, `dataDir: %s
peerURLs: ["http://127.0.0.1:1"]
clientURLs: ["http://127.0.0.1:1"]
cluster: {token: uid, id: %q, replicas: 3}`, dataDir, cluster), 0o600))
	noError(t, a.Prepare(t.Context()))

	disk := rejoin.ReadDisk(dataDir)
	if _, err := rejoin.ReadEnd(t.Context(), dataDir, disk.MemberID, false); err != nil || disk.ClusterID != cluster {
		t.Fatalf("the member has %+v (%v), want the log of cluster %s", disk, err, cluster)
	}
	// A database with its checksum is a snapshot.
	database, path := must(os.ReadFile(filepath.Join(dataDir, "member", "snap", "db"))), filepath.Join(dir, "snapshot")
	sum := sha256.Sum256(database)
	noError(t, os.WriteFile(path, append(database, sum[:]...), 0o600))
	wantContent(t, path, decodeSample[[]liveState](t, recordedSamples, "live.json")[derivedState], leasesWithKeys)
}
