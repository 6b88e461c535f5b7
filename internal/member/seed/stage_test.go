package seed

import (
	"bytes"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"filippo.io/age"
	"go.etcd.io/bbolt"
	"go.etcd.io/etcd/server/v3/storage/datadir"
	"go.etcd.io/etcd/server/v3/storage/schema"

	"github.com/quorate/quorate/internal/member/agent"
	"github.com/quorate/quorate/internal/member/staged"
	"github.com/quorate/quorate/internal/snapshot"
	"github.com/quorate/quorate/internal/store"
	"github.com/quorate/quorate/internal/testing/sample"
)

const testQuota = 64 << 20

// staging is a Stager on a volume whose free space the test sets, with a running member and the data of an earlier restore.
type staging struct {
	*Stager
	t        *testing.T
	identity string
	room     atomic.Int64
	serve    func(w http.ResponseWriter, r *http.Request, object []byte)
}

func newStaging(t *testing.T, plain []byte) *staging {
	s := &staging{t: t, identity: filepath.Join(t.TempDir(), "identity")}
	var object bytes.Buffer
	w, err := age.Encrypt(&object, s.newIdentity())
	must(t, err)
	_, err = w.Write(plain)
	must(t, errors.Join(err, w.Close()))
	s.serve = func(w http.ResponseWriter, _ *http.Request, object []byte) { _, _ = w.Write(object) }
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { s.serve(w, r, object.Bytes()) }))
	t.Cleanup(server.Close)
	s.Stager = NewStager(Job{
		Founder: founder, Stage: &Stage{Time: time.Now(), Quota: testQuota},
		Snapshot: &Snapshot{Link: store.Link{URL: server.URL}, Size: int64(len(plain)), Sum: fmt.Sprintf("sha256:%x", sha256.Sum256(plain))},
	}, t.TempDir())
	s.room.Store(staged.Size(int64(len(plain))) + staged.Reserve(testQuota))
	s.free = func(string) (uint64, error) { return uint64(s.room.Load()), nil }
	for _, dir := range []string{"member", agent.ReplacedDir} {
		must(t, os.Mkdir(filepath.Join(s.dataDir, dir), 0o700))
	}
	return s
}

func (s *staging) newIdentity() age.Recipient {
	identity, err := age.GenerateX25519Identity()
	must(s.t, err)
	must(s.t, os.WriteFile(s.identity, []byte(identity.String()), 0o600))
	return identity.Recipient()
}

func (s *staging) has(name string) bool {
	_, err := os.Stat(filepath.Join(s.dataDir, name))
	return err == nil
}

func TestStagingFailures(t *testing.T) {
	for name, c := range map[string]struct {
		change  func(*staging)
		state   staged.State
		message string
	}{
		"one byte too little": {func(s *staging) { s.room.Add(-1) }, staged.NoRoom, "the running member may need 320 MiB"},
		"the member grows during the download": {func(s *staging) {
			s.serve = func(_ http.ResponseWriter, r *http.Request, _ []byte) { s.room.Add(-1); <-r.Context().Done() }
		}, staged.NoRoom, "not enough free space"},
		"another checksum":  {func(s *staging) { s.job.Snapshot.Sum = "sha256:0" }, staged.BadData, "checksum"},
		"another identity":  {func(s *staging) { s.newIdentity() }, staged.BadData, "different key"},
		"no authentication": {func(s *staging) { s.job.Access = &Access{KeepAuthentication: true} }, staged.BadData, "would disable authentication"},
		"a truncated object": {func(s *staging) {
			s.serve = func(w http.ResponseWriter, _ *http.Request, object []byte) { _, _ = w.Write(object[:len(object)/2]) }
		}, staged.BadData, "damaged"},
		"a denied download": {func(s *staging) {
			s.serve = func(w http.ResponseWriter, _ *http.Request, _ []byte) { w.WriteHeader(http.StatusForbidden) }
		}, staged.BadData, "403"},
		"a broken connection": {func(s *staging) {
			s.serve = func(w http.ResponseWriter, _ *http.Request, object []byte) {
				w.Header().Set("Content-Length", fmt.Sprint(len(object)))
				_, _ = w.Write(object[:len(object)/2])
			}
		}, staged.Failed, "EOF"},
		"unknown free space": {func(s *staging) {
			s.free = func(string) (uint64, error) { return 0, errors.New("no statfs") }
		}, staged.Failed, "no statfs"},
	} {
		t.Run(name, func(t *testing.T) {
			s := newStaging(t, sample.Plain(t))
			c.change(s)
			ctx, cancel := context.WithTimeout(t.Context(), 20*time.Second)
			defer cancel()
			if report := s.Run(ctx, s.identity, discard); report.State != c.state || !strings.Contains(report.Message, c.message) {
				t.Errorf("got %+v, want %s with %q", report, c.state, c.message)
			}
			if s.has(staged.Dir) || !s.has("member") || !s.has(agent.ReplacedDir) {
				t.Error("the job must delete its own data, and nothing else")
			}
		})
	}
}

func TestCompressedSnapshotIsSeededAndStaged(t *testing.T) {
	plain := sample.Plain(t)
	s := newStaging(t, plain)
	identity, err := os.ReadFile(s.identity)
	must(t, err)
	key, err := snapshot.ParseKey(identity)
	must(t, err)
	object, _ := sample.Seal(t, plain, key, true)
	s.serve = func(w http.ResponseWriter, _ *http.Request, _ []byte) { _, _ = w.Write(object) }
	const want = sample.Revision + snapshot.RevisionBump

	s.build(t.Context(), s.identity, discard)
	if report := s.Report(); report.State != staged.Complete || report.Revision != want {
		t.Errorf("the staging gives %+v, want revision %d", report, want)
	}
	s.job.Stage = nil
	if result, err := s.job.Run(t.Context(), s.dataDir, s.identity, discard); err != nil || result.Revision != want {
		t.Errorf("the seed gives %+v, %v; want revision %d", result, err, want)
	}
	s.job.Snapshot.Size /= 2
	if _, err := s.job.Run(t.Context(), s.dataDir, s.identity, discard); !errors.Is(err, snapshot.ErrDamaged) {
		t.Errorf("more than the signed size gives %v, want %v", err, snapshot.ErrDamaged)
	}
}

func TestCompleteData(t *testing.T) {
	short := func(s *staging) { s.room.Store(staged.Reserve(testQuota) - 1) }
	write := func(s *staging) {
		must(s.t, os.Chtimes(filepath.Join(s.dataDir, "member"), time.Time{}, time.Now().Add(time.Minute)))
	}
	for name, c := range map[string]struct {
		change func(*staging)
		want   staged.State
	}{
		"the member has its reserve":     {func(s *staging) { s.room.Store(staged.Reserve(testQuota)); write(s) }, staged.Complete},
		"the member needs the room":      {func(s *staging) { short(s); write(s) }, staged.NoRoom},
		"a stopped member needs no room": {short, staged.Complete},
		"the agent has moved it in": {func(s *staging) {
			member := filepath.Join(s.dataDir, "member")
			must(s.t, errors.Join(os.Remove(member), os.Rename(filepath.Join(s.dataDir, staged.Dir, "member"), member)))
			short(s)
			write(s)
		}, staged.Complete},
		"it was deleted": {func(s *staging) { must(s.t, staged.Remove(s.dataDir)) }, staged.Failed},
		"its database was deleted": {func(s *staging) {
			must(s.t, os.Remove(filepath.Join(s.dataDir, staged.Dir, "member", "snap", "db")))
		}, staged.Failed},
	} {
		t.Run(name, func(t *testing.T) {
			s := newStaging(t, sample.Plain(t))
			s.build(t.Context(), s.identity, discard)
			if report := s.Report(); report.State != staged.Complete || report.ClusterID == 0 {
				t.Fatalf("got %+v", report)
			}
			c.change(s)
			if report := s.Report(); report.State != c.want {
				t.Errorf("got %+v, want %s", report, c.want)
			}
		})
	}
}

// etcd would have to walk through all keys for the list of free pages, or for a scheduled compaction.
func TestStagedDataLeavesEtcdNoWork(t *testing.T) {
	s := newStaging(t, sample.Plain(t))
	s.job.Authentication = true
	s.build(t.Context(), s.identity, discard)
	lastTransaction := func(readOnly bool) (id int) {
		db, err := bbolt.Open(datadir.ToBackendFileName(filepath.Join(s.dataDir, staged.Dir)), 0, &bbolt.Options{ReadOnly: readOnly})
		must(t, err)
		must(t, errors.Join(db.View(func(tx *bbolt.Tx) error {
			id = tx.ID()
			if meta := tx.Bucket(schema.Meta.Name()); !bytes.Equal(meta.Get(schema.ScheduledCompactKeyName), meta.Get(schema.FinishedCompactKeyName)) {
				return errors.New("the compaction is not finished")
			}
			return nil
		}), db.Close()))
		return id
	}
	if lastTransaction(true) != lastTransaction(false) { // A writer saves the list if it is missing.
		t.Error("the database has no list of free pages")
	}
}

// slowDisk takes the same time for each flush, and records the most bytes that were dirty.
type slowDisk struct {
	flush                  time.Duration
	written, synced, dirty atomic.Int64
}

func (d *slowDisk) Write(p []byte) (int, error) {
	d.dirty.Store(max(d.dirty.Load(), d.written.Add(int64(len(p)))-d.synced.Load()))
	return len(p), nil
}

func (d *slowDisk) Sync() error {
	upTo := d.written.Load()
	<-time.After(d.flush)
	d.synced.Store(upTo)
	return nil
}

func TestThrottle(t *testing.T) {
	const pieces = 10
	for flush, each := range map[time.Duration]time.Duration{
		10 * time.Millisecond:  10 * time.Millisecond,
		300 * time.Millisecond: 600 * time.Millisecond,
		time.Minute:            time.Minute + maxBackOff,
	} {
		synctest.Test(t, func(t *testing.T) {
			disk, size, began := &slowDisk{flush: flush}, pieces*beside.piece-1, time.Now()
			must(t, beside.copy(t.Context(), disk, io.LimitReader(bytes.NewReader(make([]byte, size)), size)))
			if took := time.Since(began); took != pieces*each || disk.synced.Load() != size || disk.dirty.Load() > 2*beside.piece {
				t.Errorf("with flushes of %s: took %s, flushed %d of %d bytes, and %d were dirty", flush, took, disk.synced.Load(), size, disk.dirty.Load())
			}
		})
	}
}
