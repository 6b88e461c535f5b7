package worker

import (
	"bytes"
	"encoding/binary"
	"hash/crc32"
	"io"

	bolt "go.etcd.io/bbolt"
)

// sortMemory is what a sorter may use, in bytes.
const sortMemory = 6 << 20

// liveKey is a key that exists at the last revision.
type liveKey struct {
	name string
	// revision is where the bucket has its value, and size the length of that entry.
	revision []byte
	size     int64
	// checksum is the CRC-32C of the entry, which is what etcd's own hash uses.
	checksum uint32
	lease    uint64
}

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// A change is sorted as the key's name, followed by its revision, whether it deletes, its size, its checksum and its lease.
const (
	checksumOffset = tombstoneSize + 4
	leaseOffset    = checksumOffset + 4
	changeSuffix   = leaseOffset + 8
)

func splitChange(record []byte) (name, suffix []byte) {
	return record[:len(record)-changeSuffix], record[len(record)-changeSuffix:]
}

// newestFirst orders changes by name, and those of one key from the newest to the oldest.
func newestFirst(a, b []byte) int {
	nameA, suffixA := splitChange(a)
	nameB, suffixB := splitChange(b)
	if order := bytes.Compare(nameA, nameB); order != 0 {
		return order
	}
	return bytes.Compare(suffixB, suffixA)
}

// alive passes the live keys under prefix to use, sorted by name. It reads the file once.
func alive(b *bolt.Bucket, prefix string, memory int, progress io.Writer, use func(liveKey) error) error {
	changes := &sorter{dir: sortDir(b.Tx()), memory: memory, compare: newestFirst}
	defer changes.close()
	err := scan(b, memory, progress, func(k, v []byte) error {
		c, err := changeOf(k, v)
		if err != nil || len(c.name) == 0 || !bytes.HasPrefix(c.name, []byte(prefix)) {
			return err
		}
		var suffix [changeSuffix]byte
		copy(suffix[:], k) // Only a deletion has a byte after the revision.
		binary.BigEndian.PutUint32(suffix[tombstoneSize:], uint32(len(v)))
		binary.BigEndian.PutUint32(suffix[checksumOffset:], crc32.Checksum(v, castagnoli))
		binary.BigEndian.PutUint64(suffix[leaseOffset:], c.lease)
		return changes.add(c.name, suffix[:])
	})
	if err != nil {
		return err
	}
	last := ""
	return changes.each(func(record []byte) error {
		name, suffix := splitChange(record)
		if string(name) == last {
			return nil
		}
		if last = string(name); suffix[revisionSize] != 0 {
			return nil
		}
		return use(liveKey{
			last, suffix[:revisionSize], int64(binary.BigEndian.Uint32(suffix[tombstoneSize:])),
			binary.BigEndian.Uint32(suffix[checksumOffset:]), binary.BigEndian.Uint64(suffix[leaseOffset:]),
		})
	})
}
