package stored

import (
	"context"
	"errors"
	"io"
	"strings"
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

// unreadableStore lists its objects, but fails to download them.
type unreadableStore struct {
	store.Store
	err error
}

func (s unreadableStore) Get(context.Context, string) (io.ReadCloser, store.Info, error) {
	return nil, store.Info{}, s.err
}

// A snapshot without a description is pruned as a leftover, whatever the retention.
func TestOnlyDeletedMetadataIsSkipped(t *testing.T) {
	folder, name := newStore(t), snapshot.SnapshotName(time.Unix(2e9, 0))
	if _, err := folder.Put(t.Context(), snapshot.MetaName(name), strings.NewReader("{}")); err != nil {
		t.Fatal(err)
	}
	read := func(failure error) (Inventory, error) {
		return Reader{Store: unreadableStore{folder, failure}, MaxWeight: 1 << 20}.Read(t.Context())
	}
	if got, err := read(store.ErrNotFound); err != nil || len(got.Descriptions) > 0 {
		t.Errorf("deleted metadata: got the descriptions %v and the error %v, want neither", got.Descriptions, err)
	}
	for _, failure := range []error{
		store.ErrDenied, store.ErrRefused, store.ErrUnreachable, store.ErrSettings, context.DeadlineExceeded, io.ErrUnexpectedEOF,
	} {
		if _, err := read(failure); !errors.Is(err, failure) {
			t.Errorf("got %v, want %v", err, failure)
		}
	}
}
