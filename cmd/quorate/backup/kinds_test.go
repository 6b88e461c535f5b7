package backup

import (
	"testing"
	"time"

	"github.com/quorate/quorate/internal/snapshot"
	"github.com/quorate/quorate/internal/snapshot/sample"
)

func TestSaveChoosesTheNewestDefaultSnapshot(t *testing.T) {
	w := newStoreWorld(t)
	at, _ := snapshot.ParseName(threeOClock)
	base := snapshot.Meta{
		Name: threeOClock, Time: at, Namespace: "factory", Cluster: "external:main", EtcdUID: twoOClock, EtcdClusterID: "c1",
		External: &snapshot.External{}, ForRecording: true,
	}
	sample.Put(t, w.store, w.key, base)
	for i, change := range []func(*snapshot.Meta){
		func(m *snapshot.Meta) { m.UndoOf, m.ForRecording = "rewind", false },
		func(m *snapshot.Meta) { m.MarkFirstPart("rewind") },
	} {
		newer := base
		newer.Time = at.Add(time.Duration(i+1) * time.Minute)
		newer.Name = snapshot.SnapshotName(newer.Time)
		change(&newer)
		sample.Put(t, w.store, w.key, newer)
	}
	w.says(0, "save --raw --output-file etcd.db"+fromStore, threeOClock)
}
