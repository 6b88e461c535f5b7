package backup

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/quorate/quorate/internal/snapshot"
	"github.com/quorate/quorate/internal/testing/recorded"
	"github.com/quorate/quorate/internal/testing/sample"
)

// storesNewer adds a snapshot of the cluster of newStoreWorld, and returns its metadata.
func (w *backupWorld) storesNewer(key *snapshot.Key) snapshot.Meta {
	at, _ := snapshot.ParseName(threeOClock)
	m := snapshot.Meta{
		Name: threeOClock, Time: at, Namespace: "factory", Cluster: "external:main", EtcdUID: twoOClock, EtcdClusterID: "c1",
		Revision: sample.Revision, OldestRevision: 1, External: &snapshot.External{},
	}
	sample.Put(w.t, w.store, key, m)
	return m
}

// newCopyWorld has two snapshots of an idle cluster, so that the older one can be restored whatever happens to the newer one.
func newCopyWorld(t *testing.T) *backupWorld {
	w := newStoreWorld(t)
	segments, err := filepath.Glob("bucket/changes-*")
	check(t, err)
	check(t, os.Remove(segments[0]))
	return w
}

func inBucket(name string) string { return filepath.Join("bucket", name) }

func flipLastByte(t *testing.T, path string) {
	data, err := os.ReadFile(path)
	check(t, err)
	data[len(data)-1] ^= 1
	check(t, os.WriteFile(path, data, 0o600))
}

const cannotBeRestored = "a snapshot or the latest state cannot be restored"

// damages are what an incomplete copy of a store does to its newest snapshot.
var damages = map[string]struct {
	apply func() error
	cause string
}{
	"truncated snapshot": {func() error { return os.Truncate(inBucket(threeOClock), 100) }, isIncomplete},
	"missing snapshot":   {func() error { return os.Remove(inBucket(threeOClock)) }, isIncomplete},
	"empty metadata":     {func() error { return os.Truncate(inBucket(snapshot.MetaName(threeOClock)), 0) }, lacksMetadata},
	"missing metadata":   {func() error { return os.Remove(inBucket(snapshot.MetaName(threeOClock))) }, lacksMetadata},
}

const (
	isIncomplete  = `a later state may exist: object "` + threeOClock + `" is ignored because the snapshot is missing, or its size`
	lacksMetadata = "the metadata of the newer snapshot " + threeOClock + " is missing or cannot be read"
)

func TestVerifyFailsWithoutTheNewestSnapshot(t *testing.T) {
	for name, damage := range damages {
		t.Run(name, func(t *testing.T) {
			w := newCopyWorld(t)
			w.storesNewer(w.key)
			w.says(0, "verify"+fromStore, threeOClock+"  yes")
			check(t, damage.apply())
			w.says(1, "verify"+fromStore, cannotBeRestored, damage.cause)
			w.says(0, "verify --snapshot "+twoOClock+fromStore, twoOClock+"  yes")
		})
	}
}

// Changes that lead from an older snapshot beyond the damaged one still give the latest state.
func TestVerifyWarnsIfChangesBridgeTheNewestSnapshot(t *testing.T) {
	w := newCopyWorld(t)
	recorded.After(t, w.store, w.key, w.storesNewer(w.key), "/a")
	check(t, os.Remove(inBucket(threeOClock)))
	w.says(0, "verify"+fromStore, "The newer snapshot "+threeOClock+" is ignored", "The latest state can be restored: revision 12")
}

func TestVerifyFailsWithADamagedSegment(t *testing.T) {
	w := newCopyWorld(t)
	segment := recorded.After(t, w.store, w.key, w.storesNewer(w.key), "/a")
	w.says(0, "verify"+fromStore, "The latest state can be restored: revision 12")
	flipLastByte(t, inBucket(segment))
	w.says(1, "verify"+fromStore, cannotBeRestored, "segment "+segment+" does not have the content that was signed")
	w.says(0, "verify --snapshot "+threeOClock+fromStore, threeOClock+"  yes")
}

func TestVerifyFailsWithTheKeyFromBeforeARotation(t *testing.T) {
	w := newCopyWorld(t)
	w.says(0, "verify"+fromStore, twoOClock+"  yes")
	w.storesNewer(writeIdentity(t, "rotated"))
	w.says(1, "verify"+fromStore, cannotBeRestored, "a later state may exist", "its signature is invalid")
	w.says(0, "verify --store bucket --identity rotated", threeOClock+"  yes")
}

func TestSaveWarnsOfANewerSnapshotWithoutMetadata(t *testing.T) {
	for _, name := range []string{"empty metadata", "missing metadata"} {
		t.Run(name, func(t *testing.T) {
			w := newCopyWorld(t)
			w.storesNewer(w.key)
			check(t, damages[name].apply())
			for _, target := range []string{"", " --latest"} {
				w.says(0, "save --overwrite --output-file etcd.db"+target+fromStore, "The newer snapshot "+threeOClock+" is ignored")
			}
		})
	}
}
