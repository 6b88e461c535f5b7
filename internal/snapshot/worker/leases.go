package worker

import (
	"bytes"
	"encoding/binary"
	"fmt"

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
)

// leases works out the leases of a rebuilt snapshot. A watch shows neither grants nor revocations, so the
// result has those that its live keys name: etcd would never expire a key whose lease is missing, and a
// lease without keys may have been revoked, unless it is known to have been live.
type leases struct {
	// facts has records of a lease's ID, the kind of fact, a sequence number and a lifetime.
	facts sorter
	count uint64
	last  uint64
}

// open adds the snapshot's own leases. Their checkpoints are from another time than the target, and are dropped.
func (l *leases) open(tx *bolt.Tx) error {
	l.facts = sorter{dir: sortDir(tx), memory: sortMemory / 2, compare: bytes.Compare}
	b := tx.Bucket(leaseBucket)
	if b == nil {
		return nil
	}
	return ordered(b, leaseBucket, func(_, v []byte) error {
		var lease leasepb.Lease
		if err := proto.Unmarshal(v, &lease); err != nil {
			return fmt.Errorf("%w: decode a lease: %w", snapshot.ErrDamaged, err)
		}
		return l.add(uint64(lease.GetID()), inSnapshot, uint64(lease.GetTTL()))
	})
}

func (l *leases) add(id uint64, fact byte, ttl uint64) error {
	l.count++
	record := append(binary.BigEndian.AppendUint64(make([]byte, 0, 25), id), fact)
	return l.facts.add(binary.BigEndian.AppendUint64(binary.BigEndian.AppendUint64(record, l.count), ttl), nil)
}

func (l *leases) record(e snapshot.Entry) error {
	fact, known := map[snapshot.EntryKind]byte{snapshot.EntryLease: recorded, snapshot.EntryLaterLease: recordedLater, snapshot.EntryLiveLease: live}[e.Kind]
	if !known || len(e.Data) != 8 {
		return fmt.Errorf("%w: an entry of kind %q is invalid", snapshot.ErrWorker, e.Kind)
	}
	return l.add(uint64(e.Number), fact, binary.BigEndian.Uint64(e.Data))
}

func (l *leases) need(k liveKey) error {
	if k.lease == 0 || k.lease == l.last {
		return nil
	}
	l.last = k.lease
	return l.add(k.lease, needed, 0)
}

// write replaces the bucket of leases.
func (l *leases) write(e *editor) error {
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
	lease := &leasepb.Lease{}
	err := l.facts.each(func(record []byte) error {
		if id := int64(binary.BigEndian.Uint64(record)); id != lease.GetID() {
			lease.ID, lease.TTL = id, snapshot.UnknownLeaseTTL
		}
		if record[8] != needed {
			lease.TTL = int64(binary.BigEndian.Uint64(record[17:]))
		}
		if record[8] < live {
			return nil
		}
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
