package released

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"time"

	"go.etcd.io/etcd/api/v3/mvccpb"

	"github.com/quorate/quorate/internal/snapshot"
	"github.com/quorate/quorate/internal/snapshot/changes"
	"github.com/quorate/quorate/internal/snapshot/stored"
	"github.com/quorate/quorate/internal/store"
	"github.com/quorate/quorate/internal/testing/sample"
)

// The cluster of a mixed prefix has created one key in each hour, and the last one an hour ago. testdata/mixed simulates it.
const (
	lastRevision = 12
	// never is a revision that the cluster does not reach.
	never = lastRevision + 1
)

var mixedSource = changes.Source{EtcdUID: "uid", EtcdClusterID: "c100000000000000"}

func stateAt(revision int64) liveState {
	state := liveState{Revision: revision}
	for r := int64(2); r <= revision; r++ {
		state.Keys = append(state.Keys, liveKey{Key: keyAt(r), Value: "x", CreateRevision: r, ModRevision: r, Version: 1})
	}
	return state
}

func keyAt(revision int64) string { return fmt.Sprintf("/%02d", revision) }

// mixedPrefix is a store that today's code writes, in a directory where a released program runs.
type mixedPrefix struct {
	changes.Archive
	t            *testing.T
	dir, program string
	now          time.Time
	// snapshotsFrom and segmentsFrom are the first revisions that are compressed.
	snapshotsFrom, segmentsFrom int64
	// template has the fields that new snapshots get besides those of their cluster and their time.
	template snapshot.Meta
}

func newMixedPrefix(t *testing.T, program string, snapshotsFrom, segmentsFrom int64) *mixedPrefix {
	p := &mixedPrefix{
		t: t, dir: t.TempDir(), program: program, now: time.Now().UTC().Truncate(time.Second),
		snapshotsFrom: snapshotsFrom, segmentsFrom: segmentsFrom,
	}
	identity := readSample("identity.txt")
	noError(t, os.WriteFile(p.path("identity"), identity, 0o600))
	p.Archive = changes.Archive{
		Store: must(store.NewFolder(p.path("store"))), Key: must(snapshot.ParseKey(identity)),
		Owner: changes.Owner{Namespace: "shop", Cluster: "orders"}, Worker: &snapshot.Worker{}, Scratch: t.TempDir(),
	}
	return p
}

func (p *mixedPrefix) path(name string) string { return filepath.Join(p.dir, name) }

func (p *mixedPrefix) has(object string) bool {
	_, err := p.Store.Stat(p.t.Context(), object)
	return err == nil
}

func (p *mixedPrefix) timeOf(revision int64) time.Time {
	return p.now.Add(time.Duration(revision-lastRevision-1) * time.Hour)
}

func (p *mixedPrefix) nameOf(revision int64) string { return snapshot.SnapshotName(p.timeOf(revision)) }

func (p *mixedPrefix) writeDatabase(revision int64) (path string) {
	var keys []string
	for _, k := range stateAt(revision).Keys {
		keys = append(keys, k.Key)
	}
	path = p.path("current.db")
	noError(p.t, os.WriteFile(path, sample.Of(p.t, keys...), 0o600))
	return path
}

func (p *mixedPrefix) take(revision int64) snapshot.Meta {
	m := p.template
	m.Name, m.Time, m.Compressed = p.nameOf(revision), p.timeOf(revision), revision >= p.snapshotsFrom
	m.Namespace, m.Cluster, m.EtcdUID, m.EtcdClusterID = p.Owner.Namespace, p.Owner.Cluster, mixedSource.EtcdUID, mixedSource.EtcdClusterID
	m.KeyFingerprint, m.Quorum = p.Key.Fingerprint(), &snapshot.Quorum{Answered: true, Revision: revision}
	taking := stored.Taking{Store: p.Store, Key: p.Key, Inspector: p.Worker, Now: func() time.Time { return m.Time }}
	return must(taking.StoreFile(p.t.Context(), m, p.writeDatabase(revision)))
}

// record stores a chain with one segment for each revision.
func (p *mixedPrefix) record(after, last int64) (segments []changes.Part) {
	position := changes.Position{Revision: after, Time: p.timeOf(after)}
	for r := after + 1; r <= last; r++ {
		newWriter := changes.NewWriter
		if r >= p.segmentsFrom {
			newWriter = changes.NewCompressingWriter
		}
		var object bytes.Buffer
		writer := must(newWriter(&object, p.Key, p.Owner, mixedSource, position))
		created := &mvccpb.KeyValue{Key: []byte(keyAt(r)), Value: []byte("x"), CreateRevision: r, ModRevision: r, Version: 1}
		noError(p.t, writer.Add([]*mvccpb.Event{{Kv: created}}, changes.Arrival{Time: p.timeOf(r)}))
		segment, next, err := writer.Close(p.timeOf(r))
		noError(p.t, err)
		noError(p.t, changes.Upload(p.t.Context(), p.Store, segment, &object))
		position, segments = next, append(segments, changes.Part{Name: segment.Name, Size: segment.Size})
	}
	return segments
}

// fill stores snapshots of the revisions 2, 4, 6, 8 and 10, and all changes since the first.
func (p *mixedPrefix) fill() (segments []changes.Part) {
	for revision := int64(2); revision < lastRevision; revision += 2 {
		p.take(revision)
	}
	return p.record(2, lastRevision)
}

// age makes every object old enough to be deleted as a leftover, if a release does not recognize it.
func (p *mixedPrefix) age() {
	for _, path := range must(filepath.Glob(p.path("store/*"))) {
		noError(p.t, os.Chtimes(path, time.Time{}, p.now.Add(-48*time.Hour)))
	}
}
