package stored

import (
	"testing"
	"time"

	"github.com/quorate/quorate/internal/snapshot"
	"github.com/quorate/quorate/internal/store"
)

func TestMergedRecordsDoNotAccumulate(t *testing.T) {
	var all Objects
	for second := range int64(100) {
		name := snapshot.SnapshotName(time.Unix(2e9+second, 0))
		all.Records = append(all.Records, store.Info{Name: snapshot.PartsName(name)})
		all.Snapshots = append(all.Snapshots, store.Info{Name: name})
		if second != 7 {
			all.Metas = append(all.Metas, store.Info{Name: snapshot.MetaName(name)})
		}
	}
	unmerged, newest := all.Records[7], all.Records[99]
	all.dropMergedRecords()
	if len(all.Records) != recentRecords+1 || all.Records[0] != unmerged || all.Records[recentRecords] != newest {
		t.Errorf("got %v", all.Records)
	}
}
