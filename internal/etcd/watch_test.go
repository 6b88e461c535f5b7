package etcd

import (
	"errors"
	"reflect"
	"testing"

	"go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/mvccpb"
	"google.golang.org/protobuf/proto"
)

func TestDecodeResponse(t *testing.T) {
	header := &etcdserverpb.ResponseHeader{ClusterId: 7, MemberId: 8, Revision: 90, RaftTerm: 2}
	decode := func(r *etcdserverpb.WatchResponse, cut int) (got Response, events []Event, err error) {
		message, err := proto.Marshal(r)
		if err != nil {
			t.Fatal(err)
		}
		got, err = decodeResponse(message[:len(message)-cut], 7, func(e Event) error { events = append(events, e); return nil })
		return got, events, err
	}
	whole := &etcdserverpb.WatchResponse{Header: header, WatchId: 1, Events: []*mvccpb.Event{
		{Kv: &mvccpb.KeyValue{Key: []byte("a"), Value: []byte("v"), CreateRevision: 3, ModRevision: 4, Version: 5, Lease: -6}},
		{Type: mvccpb.Event_DELETE, Kv: &mvccpb.KeyValue{Key: []byte("b"), ModRevision: 4}, PrevKv: &mvccpb.KeyValue{Key: []byte("other")}},
	}}
	want := []Event{{Key: []byte("a"), Value: []byte("v"), CreateRevision: 3, ModRevision: 4, Version: 5, Lease: -6}, {Key: []byte("b"), ModRevision: 4, Deleted: true}}
	if got, events, err := decode(whole, 0); err != nil || got != (Response{Revision: 90}) || !reflect.DeepEqual(events, want) {
		t.Errorf("got %+v, %+v, %v", got, events, err)
	}
	if _, events, err := decode(whole, 1); err == nil || len(events) > 0 {
		t.Errorf("a truncated response gives %+v, %v", events, err)
	}
	if _, events, err := decode(&etcdserverpb.WatchResponse{Header: &etcdserverpb.ResponseHeader{ClusterId: 9}, Events: whole.Events}, 0); !errors.Is(err, ErrOtherCluster) || len(events) > 0 {
		t.Errorf("another cluster gives %+v, %v", events, err)
	}
	if _, _, err := decode(&etcdserverpb.WatchResponse{Header: header, Canceled: true, CompactRevision: 80}, 0); !errors.Is(err, ErrCompacted) {
		t.Errorf("a compaction gives %v", err)
	}
	if _, _, err := decode(&etcdserverpb.WatchResponse{Header: header, Canceled: true, CancelReason: "denied"}, 0); err == nil || err.Error() != `etcd canceled the watch: "denied"` {
		t.Errorf("a cancellation gives %v", err)
	}
}
