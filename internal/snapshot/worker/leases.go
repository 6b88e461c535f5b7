package worker

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"io"
	"strings"

	bolt "go.etcd.io/bbolt"
	"go.etcd.io/etcd/server/v3/lease/leasepb"
	"google.golang.org/protobuf/proto"

	"github.com/quorate/quorate/internal/snapshot"
)

var leaseBucket = []byte("lease")

// What is known of a lease, from the least to the most reliable lifetime, and then that a live key names it.
const (
	recordedLater byte = iota
	inSnapshot
	recorded
	live
	needed
	// neededByAPIServer sorts last, so that any other key of the lease decides first.
	neededByAPIServer
)

// apiServerTTL is for an unknown lease that only announces a Kubernetes API server, in seconds. A running server
// writes its key again, and a stopped one would get connections for as long as its key exists.
const apiServerTTL = 60

func announcesAPIServer(key string) bool {
	return strings.HasPrefix(key, "/registry/masterleases/") || strings.HasPrefix(key, "/registry/peerserverleases/")
}

// leases works out the leases of a rebuilt snapshot. A watch shows neither grants nor revocations, so the
// result has those that its live keys name: etcd would never expire a key whose lease is missing, and a
// lease without keys may have been revoked, unless it is known to have been live.
type leases struct {
	// facts has records of a lease's ID, the kind of fact, a sequence number and a lifetime.
	facts sorter
	count uint64
	last  uint64
	// longest is the longest lifetime in any fact.
	longest int64
	// isIntermediate is set by snapshot.EntryMore.
	isIntermediate bool
}

// open adds the snapshot's own leases. Their checkpoints are from another time than the target, and are dropped.
func (l *leases) open(tx *bolt.Tx) error {
	l.facts = sorter{dir: sortDir(tx), memory: sortMemory / 2, compare: bytes.Compare}
	return eachLease(tx, func(id, ttl int64) error { return l.add(uint64(id), inSnapshot, uint64(ttl)) })
}

// listLeases writes a frame for each lease of a snapshot.
func listLeases(path string, out io.Writer) error {
	return reading(path, func(tx *bolt.Tx) error {
		return eachLease(tx, func(id, ttl int64) error { return sendLease(out, id, ttl) })
	})
}

func sendLease(out io.Writer, id, ttl int64) error {
	return snapshot.WriteFrame(out, snapshot.FrameLease, binary.BigEndian.AppendUint64(binary.BigEndian.AppendUint64(nil, uint64(id)), uint64(ttl)))
}

func eachLease(tx *bolt.Tx, use func(id, ttl int64) error) error {
	b := tx.Bucket(leaseBucket)
	if b == nil {
		return nil
	}
	return ordered(b, leaseBucket, func(_, v []byte) error {
		var lease leasepb.Lease
		if err := proto.Unmarshal(v, &lease); err != nil {
			return fmt.Errorf("%w: decode a lease: %w", snapshot.ErrDamaged, err)
		}
		return use(lease.GetID(), lease.GetTTL())
	})
}

func (l *leases) add(id uint64, fact byte, ttl uint64) error {
	l.count++
	l.longest = max(l.longest, int64(ttl))
	record := append(binary.BigEndian.AppendUint64(make([]byte, 0, 25), id), fact)
	return l.facts.add(binary.BigEndian.AppendUint64(binary.BigEndian.AppendUint64(record, l.count), ttl), nil)
}

func (l *leases) record(e snapshot.Entry) error {
	if e.Kind == snapshot.EntryMore {
		l.isIntermediate = true
		return nil
	}
	fact, known := map[snapshot.EntryKind]byte{snapshot.EntryLease: recorded, snapshot.EntryLaterLease: recordedLater, snapshot.EntryLiveLease: live}[e.Kind]
	if !known || len(e.Data) != 8 {
		return fmt.Errorf("%w: an entry of kind %q is invalid", snapshot.ErrWorker, e.Kind)
	}
	return l.add(uint64(e.Number), fact, binary.BigEndian.Uint64(e.Data))
}

func (l *leases) need(k liveKey) error {
	if k.lease == 0 || k.lease == l.last || l.isIntermediate {
		return nil
	}
	if announcesAPIServer(k.name) {
		return l.add(k.lease, neededByAPIServer, 0)
	}
	l.last = k.lease
	return l.add(k.lease, needed, 0)
}

// write replaces the bucket of leases. It counts those with unknown lifetimes in found, and reports them to out.
func (l *leases) write(e *editor, found *snapshot.Inspection, out io.Writer) error {
	if err := e.begin(leaseBucket); err != nil {
		return err
	}
	if err := e.tx.DeleteBucket(leaseBucket); err != nil {
		return editError(err)
	}
	if err := e.commit(); err != nil {
		return err
	}
	if err := e.begin(leaseBucket); err != nil {
		return err
	}
	found.LongestLease = 0
	lease := &leasepb.Lease{}
	err := l.facts.each(func(record []byte) error {
		id, fact := int64(binary.BigEndian.Uint64(record)), record[8]
		switch {
		case fact < needed:
			lease.ID, lease.TTL = id, int64(binary.BigEndian.Uint64(record[17:]))
		case id != lease.GetID() && fact == neededByAPIServer:
			lease.ID, lease.TTL = id, apiServerTTL
		case id != lease.GetID():
			lease.ID, lease.TTL = id, max(l.longest, snapshot.UnknownLeaseTTL)
			found.UnknownLeases++
			found.UnknownLeaseTTL = lease.GetTTL()
			if err := sendLease(out, id, lease.GetTTL()); err != nil {
				return err
			}
		}
		if fact < live && !l.isIntermediate {
			return nil
		}
		found.LongestLease = max(found.LongestLease, lease.GetTTL())
		value, err := proto.Marshal(lease)
		if err != nil {
			return err
		}
		return e.put(leaseBucket, record[:8], value)
	})
	if err != nil {
		return err
	}
	return e.commit()
}

func (l *leases) close() { l.facts.close() }
