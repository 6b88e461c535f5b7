package rejoin

import (
	"context"
	"os"
	"path/filepath"
	"runtime"
	"runtime/debug"
	"strings"
	"testing"

	"go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/server/v3/storage/wal"
	"go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/proto"
)

// published is the request by which a member of 3.5.35 publishes itself, as it encodes it.
const published = "\b\a\x12\x03PUT\x1a&/0/members/8e9e05c52164694d/attributes\"5{\"name\":\"main-0\",\"clientURLs\":[\"http://main-0:2379\"]}" +
	"(\x002\x008\x00H\x00P\x00X\x00`\x00h\x00p\x00x\x00\x80\x01\x00"

func publish() *raftpb.Entry {
	return &raftpb.Entry{Type: raftpb.EntryNormal.Enum(), Data: []byte(published)}
}

// request is a put as 3.6 and 3.7 encode it.
func request(size int) *raftpb.Entry {
	data, err := proto.Marshal(&etcdserverpb.InternalRaftRequest{
		Header: &etcdserverpb.RequestHeader{ID: 1}, Put: &etcdserverpb.PutRequest{Key: []byte("key"), Value: make([]byte, size)},
	})
	if err != nil {
		panic(err)
	}
	return &raftpb.Entry{Type: raftpb.EntryNormal.Enum(), Data: data}
}

func TestReadOldEntries(t *testing.T) {
	requests := func(l *logWriter, count, size int) {
		for range count {
			l.save(l.index+1, request(size))
		}
	}
	for _, c := range []struct {
		name   string
		write  func(l *logWriter)
		answer Answer
		why    string
	}{
		{"a log of 3.6", func(l *logWriter) { l.save(3, add(me), &raftpb.Entry{}, request(10)) }, No, "none after the snapshot of entry 0"},
		{"3.5 has published the member", func(l *logWriter) { l.save(2, add(me), publish()); requests(l, 3, 10) }, Yes, "entry 2, and the last snapshot is of entry 0"},
		{"not committed yet", func(l *logWriter) { l.save(1, add(me), publish()) }, Yes, "entry 2, and the last snapshot is of entry 0"},
		{"a snapshot behind it", func(l *logWriter) {
			l.save(2, add(me), publish())
			requests(l, 3, 10)
			must(l.t, l.wal.SaveSnapshot(snapshot(4)))
			requests(l, 3, 10)
		}, No, "none after the snapshot of entry 4"},
		{"a snapshot before it", func(l *logWriter) {
			requests(l, 3, 10)
			must(l.t, l.wal.SaveSnapshot(snapshot(2)))
			l.save(4, publish())
		}, Yes, "entry 4, and the last snapshot is of entry 2"},
		{"a snapshot that is recorded behind it and is of before", func(l *logWriter) {
			requests(l, 3, 10)
			l.save(4, publish())
			must(l.t, l.wal.SaveSnapshot(snapshot(3)))
			requests(l, 3, 10)
		}, Yes, "entry 4, and the last snapshot is of entry 3"},
		{"a snapshot that was not committed", func(l *logWriter) {
			l.save(2, add(me), publish())
			must(l.t, l.wal.SaveSnapshot(snapshot(2)))
			must(l.t, l.wal.SaveSnapshot(snapshot(100)))
		}, No, "none after the snapshot of entry 2"},
		{"a snapshot from the leader that was never confirmed", func(l *logWriter) {
			l.save(2, add(me), publish())
			must(l.t, l.wal.SaveSnapshot(snapshot(100)))
		}, Yes, "entry 2, and the last snapshot is of entry 0"},
		{"replaced by a new leader", func(l *logWriter) {
			l.save(1, add(me), publish(), publish())
			l.index = 1
			l.save(2, request(10))
		}, No, "none after the snapshot of entry 0"},
		{"many segments ago", func(l *logWriter) { l.save(2, add(me), publish()); requests(l, 40, 900) }, Yes, "entry 2, and the last snapshot is of entry 0"},
		{"two segments between the snapshot and the end", func(l *logWriter) {
			l.save(2, add(me), publish())
			must(l.t, l.wal.SaveSnapshot(snapshot(2)))
			requests(l, 40, 900)
		}, No, "none after the snapshot of entry 2"},
		{"a segment is missing", func(l *logWriter) { requests(l, 40, 900); must(l.t, os.Remove(l.segments()[1])) }, Unreadable, "a segment is missing between DIR/" + firstSegment + " and 0000000000000002-0000000000000015.wal"},
	} {
		t.Run(c.name, func(t *testing.T) {
			dir := t.TempDir()
			l := newLog(t, dir)
			c.write(l)
			l.close()
			want := Witness{Answer: c.answer, Why: strings.ReplaceAll(c.why, "DIR", l.dir)}
			before := listFiles(t, dir)
			for _, running := range []bool{false, true} {
				if got := ReadOldEntries(t.Context(), dir, me, running); got != want {
					t.Errorf("running %t: got  %q\nwant %q", running, got, want)
				}
			}
			if after := listFiles(t, dir); before != after {
				t.Errorf("the directory was changed:\n%s\n%s", before, after)
			}
		})
	}
}

// A record that etcd is just writing is no damage. One that stays broken is, even while etcd may run.
func TestOldEntriesBesideAWriter(t *testing.T) {
	for want, change := range map[Answer]func(rest []byte){
		No:         func(rest []byte) { clear(rest) },
		Unreadable: func(rest []byte) { rest[0] ^= 1 },
	} {
		dir := t.TempDir()
		l := newLog(t, dir)
		l.save(2, add(me), request(2000))
		l.close()
		var record int
		edit(t, l.last(), func(b []byte) []byte {
			at := framesOf(b)
			record = at[len(at)-2]
			return b
		})
		if isBrokenAt(l.last(), int64(record)) {
			t.Error("a record that was completed before the second read counts as broken")
		}
		edit(t, l.last(), func(b []byte) []byte { change(b[record+500:]); return b })
		if got := ReadOldEntries(t.Context(), dir, me, true); got.Answer != want {
			t.Errorf("got %q, want %v", got, want)
		}
	}
}

// However long the log is, a few records are in memory.
func TestOldEntriesOfALongLog(t *testing.T) {
	size := wal.SegmentSizeBytes
	wal.SegmentSizeBytes = 4 << 20
	defer func() { wal.SegmentSizeBytes = size }()
	dir := t.TempDir()
	l := newLog(t, dir)
	l.save(2, add(me), publish())
	for range 64 {
		l.save(l.index+1, request(1<<20))
	}
	l.close()
	defer debug.SetGCPercent(debug.SetGCPercent(100)) // The bound is for Go's default.
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	if got := ReadOldEntries(t.Context(), dir, me, false); got.Answer != Yes {
		t.Error(got)
	}
	runtime.ReadMemStats(&after)
	if grown := int64(after.HeapSys) - int64(before.HeapSys); grown > 32<<20 { //nolint:gosec // some megabytes
		t.Errorf("the heap has grown by %d MiB for a log of 64", grown>>20)
	}
}

func TestOldEntriesEndWithTheirContext(t *testing.T) {
	dir := t.TempDir()
	newLog(t, dir).close()
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	want := Witness{Answer: Unreadable, Why: filepath.Join(dir, "member", "wal", firstSegment) + " at offset 40: context canceled"}
	if got := ReadOldEntries(ctx, dir, me, false); got != want {
		t.Errorf("got %q", got)
	}
}

func TestNeedsNewEntries(t *testing.T) {
	for release, want := range map[string]bool{"": false, "3.5.35": false, "3.6.16": false, "3.7.0": true, "3.7.3": true, "3.10.1": true, "4.0.0": true, "latest": false} {
		if got := NeedsNewEntries(release); got != want {
			t.Errorf("%q: %t", release, got)
		}
	}
}

// What is before the newest snapshot is not read, unless etcd ended before it had recorded
// that one in the log.
func TestOldEntriesAfterTheNewestSnapshot(t *testing.T) {
	for recorded, want := range map[bool]Witness{
		true:  {Answer: No, Why: "none after the snapshot of entry 60"},
		false: {Answer: Yes, Why: "entry 2, and the last snapshot is of entry 0"},
	} {
		dir := t.TempDir()
		l := newLog(t, dir)
		l.save(2, add(me), publish())
		for l.index < 60 {
			l.save(l.index+1, request(900))
		}
		if recorded {
			must(t, l.wal.SaveSnapshot(snapshot(60)))
		}
		for l.index < 80 {
			l.save(l.index+1, request(900))
		}
		l.close()
		must(t, os.MkdirAll(filepath.Join(dir, "member", "snap"), 0o700))
		must(t, os.WriteFile(filepath.Join(dir, "member", "snap", "0000000000000001-000000000000003c.snap"), nil, 0o600))
		if recorded {
			must(t, os.Truncate(l.segments()[0], 100)) // it would be unreadable
		}
		if got := ReadOldEntries(t.Context(), dir, me, false); got != want {
			t.Errorf("recorded %t: got %q, want %q", recorded, got, want)
		}
	}
}
