package worker

import (
	"bufio"
	"bytes"
	"encoding/binary"
	"fmt"
	"io"
	"os"

	bolt "go.etcd.io/bbolt"

	"github.com/quorate/quorate/internal/snapshot"
)

// bolt maps its file without read-ahead, and a cursor jumps between pages that lie all over the file.
// If the file is larger than the page cache, a cursor costs one small read for each page. This file
// visits the leaves of a bucket in the order of the file instead. It decodes only page headers and
// branches (bbolt/internal/common/page.go), and leaves the entries to bolt.

const (
	pageHeaderSize    = 16 // ID (8 bytes), flags (2), count (2), overflow (4)
	branchElementSize = 16 // offset of the key (4 bytes), its length (4), page ID (8)
	branchFlag        = 1
	leafFlag          = 2
	// maxDepth is far more than a real tree has, and ends a walk through pages that form a cycle.
	maxDepth = 16
	// maxBranchSize is in bytes. A branch has a few hundred revisions.
	maxBranchSize = 1 << 20
	// readAhead is the size of one sequential read.
	readAhead = 1 << 20
)

var errTree = fmt.Errorf("%w: bucket %q is out of order", snapshot.ErrDamaged, keyBucket)

// scan passes each entry of etcd's bucket of keys to use, in no particular order. It fails unless the
// entries would be in order for a cursor. It writes what it has read of the file to progress.
func scan(keys *bolt.Bucket, memory int, progress io.Writer, use func(k, v []byte) error) error {
	root := uint64(keys.Root())
	if root == 0 { // A small bucket is stored inline.
		return ordered(keys, keyBucket, use)
	}
	db := keys.Tx().DB()
	file, err := os.Open(db.Path())
	if err != nil {
		return fmt.Errorf("%w: %w", snapshot.ErrWorker, err)
	}
	defer func() { _ = file.Close() }() // It is only read.
	t := &tree{file: file, pageSize: int64(db.Info().PageSize), size: keys.Tx().Size()}
	t.leaves = &sorter{dir: sortDir(keys.Tx()), memory: memory, compare: bytes.Compare}
	defer t.leaves.close()
	if _, err := t.findLeaves(root, 0, nil, nil); err != nil {
		return err
	}
	in, position, cursor := bufio.NewReaderSize(io.TeeReader(file, progress), readAhead), int64(0), keys.Cursor()
	return t.leaves.each(func(record []byte) error {
		id, low, high := decodeLeaf(record)
		_, err := in.Discard(int(int64(id)*t.pageSize - position)) // This fails if two leaves overlap.
		raw, _ := in.Peek(pageHeaderSize)
		h, valid := t.header(id, raw)
		if err != nil || !valid || h.flags != leafFlag {
			return errTree
		}
		// Reading the leaf puts it into the page cache, where bolt finds it.
		if _, err := in.Discard(int(h.size)); err != nil {
			return errTree
		}
		position = int64(id)*t.pageSize + h.size
		return scanLeaf(cursor, h.count, low, high, use)
	})
}

// scanLeaf never moves the cursor beyond the leaf, because the next one is elsewhere in the file.
func scanLeaf(c *bolt.Cursor, count int, low, high []byte, use func(k, v []byte) error) error {
	var last []byte
	for i := range count {
		var k, v []byte
		if i == 0 {
			k, v = c.Seek(low)
		} else {
			k, v = c.Next()
		}
		if !follows(k, last, low, high) {
			return errTree
		}
		if err := use(k, v); err != nil {
			return err
		}
		last = k
	}
	return nil
}

// follows reports whether k comes after last, and is at least low and below high. An empty bound is none.
func follows(k, last, low, high []byte) bool {
	return bytes.Compare(last, k) < 0 && bytes.Compare(low, k) <= 0 && (len(high) == 0 || bytes.Compare(k, high) < 0)
}

// tree is the B+tree of a bucket.
type tree struct {
	file           *os.File
	pageSize, size int64
	// leaves has a record for each leaf: its page ID, and the bounds of its keys.
	leaves *sorter
}

type pageHeader struct {
	flags uint16
	count int
	size  int64 // in bytes, with the overflow
}

func (t *tree) header(id uint64, raw []byte) (h pageHeader, valid bool) {
	if len(raw) < pageHeaderSize || binary.NativeEndian.Uint64(raw) != id || id >= uint64(t.size/t.pageSize) {
		return h, false
	}
	h = pageHeader{binary.NativeEndian.Uint16(raw[8:]), int(binary.NativeEndian.Uint16(raw[10:])), (int64(binary.NativeEndian.Uint32(raw[12:])) + 1) * t.pageSize}
	return h, int64(id)*t.pageSize+h.size <= t.size
}

// findLeaves adds the leaves at and below a page, and reports whether the page is a leaf itself. All
// leaves have the same depth, so it reads only the first child of a branch to learn what the others are.
func (t *tree) findLeaves(id uint64, depth int, low, high []byte) (isLeaf bool, _ error) {
	page := make([]byte, pageHeaderSize)
	n, _ := t.file.ReadAt(page, int64(id)*t.pageSize)
	h, valid := t.header(id, page[:n])
	switch {
	case valid && h.flags == leafFlag:
		return true, t.addLeaf(id, low, high)
	case !valid, h.flags != branchFlag, h.count == 0, h.size > maxBranchSize, depth == maxDepth:
		return false, errTree
	}
	page = make([]byte, h.size)
	if _, err := t.file.ReadAt(page, int64(id)*t.pageSize); err != nil {
		return false, errTree
	}
	ids, bounds, valid := decodeBranch(page, h.count, low, high)
	if !valid {
		return false, errTree
	}
	var err error
	hasLeaves := false
	for i := 0; i < len(ids) && err == nil; i++ {
		if hasLeaves {
			err = t.addLeaf(ids[i], bounds[i], bounds[i+1])
		} else {
			hasLeaves, err = t.findLeaves(ids[i], depth+1, bounds[i], bounds[i+1])
		}
	}
	return false, err
}

// decodeBranch returns the children of a branch. The keys of child i are between bounds i and i+1.
func decodeBranch(page []byte, count int, low, high []byte) (ids []uint64, bounds [][]byte, valid bool) {
	if pageHeaderSize+count*branchElementSize > len(page) {
		return nil, nil, false
	}
	var last []byte
	for i := range count {
		element := page[pageHeaderSize+i*branchElementSize:]
		start, length := int64(binary.NativeEndian.Uint32(element)), int64(binary.NativeEndian.Uint32(element[4:]))
		if length > tombstoneSize || start+length > int64(len(element)) || !follows(element[start:start+length], last, low, high) {
			return nil, nil, false
		}
		last = element[start : start+length]
		ids, bounds = append(ids, binary.NativeEndian.Uint64(element[8:])), append(bounds, last)
	}
	return ids, append(bounds, high), true
}

func (t *tree) addLeaf(id uint64, low, high []byte) error {
	return t.leaves.add(append(append(binary.BigEndian.AppendUint64(nil, id), byte(len(low))), low...), high)
}

func decodeLeaf(record []byte) (id uint64, low, high []byte) {
	return binary.BigEndian.Uint64(record), record[9 : 9+record[8]], record[9+record[8]:]
}
