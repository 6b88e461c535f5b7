package worker

import (
	"bufio"
	"cmp"
	"container/heap"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"math"
	"os"
	"path/filepath"
	"slices"

	bolt "go.etcd.io/bbolt"

	"github.com/quorate/quorate/internal/base/disk"
	"github.com/quorate/quorate/internal/snapshot"
)

const (
	// recordOverhead is the memory that a record takes besides its bytes.
	recordOverhead = 24
	// runBuffer is the size of one read from a run.
	runBuffer = 32 << 10
)

// jobSortDir is the SortDir of this process's job.
var jobSortDir string

// sortDir defaults to the directory of the database, which holds the same keys unencrypted already.
func sortDir(tx *bolt.Tx) string { return cmp.Or(jobSortDir, filepath.Dir(tx.DB().Path())) }

// sorter sorts any number of records in a bounded amount of memory. What does not fit goes into
// sorted runs in a temporary file, which are merged at the end.
type sorter struct {
	dir     string
	memory  int
	compare func(a, b []byte) int

	arena   []byte
	records [][]byte
	longest int
	spilled *runs
}

// add copies a record, which is the concatenation of two parts.
func (s *sorter) add(head, tail []byte) error {
	size := len(head) + len(tail)
	if len(s.records) > 0 && len(s.arena)+size+recordOverhead*len(s.records) > s.memory {
		if err := s.spill(); err != nil {
			return err
		}
	}
	if s.arena == nil {
		s.arena = make([]byte, 0, s.memory)
	}
	s.arena = append(append(s.arena, head...), tail...)
	s.records, s.longest = append(s.records, s.arena[len(s.arena)-size:]), max(s.longest, size)
	return nil
}

func (s *sorter) eachInMemory(use func([]byte) error) error {
	slices.SortFunc(s.records, s.compare)
	for _, record := range s.records {
		if err := use(record); err != nil {
			return err
		}
	}
	return nil
}

func (s *sorter) spill() (err error) {
	if s.spilled == nil {
		s.spilled, err = newRuns(s.dir)
		if err != nil {
			return err
		}
	}
	err = s.spilled.add(s.eachInMemory)
	s.arena, s.records = s.arena[:0], s.records[:0]
	return err
}

// each passes the records to use in order. A record is valid until use returns.
func (s *sorter) each(use func([]byte) error) error {
	if s.spilled == nil {
		return s.eachInMemory(use)
	}
	if err := s.spill(); err != nil {
		return err
	}
	s.arena, s.records = nil, nil
	// A merge has one record of each run in memory, so very long records take several rounds.
	for width := max(2, s.memory/(s.longest+runBuffer)); len(s.spilled.sections) > width; {
		if err := s.mergeRound(width); err != nil {
			return err
		}
	}
	return merge(s.spilled.sections, s.compare, use)
}

func (s *sorter) mergeRound(width int) (err error) {
	from := s.spilled
	defer from.close()
	s.spilled, err = newRuns(s.dir)
	if err != nil {
		return err
	}
	for group := range slices.Chunk(from.sections, width) {
		if err := s.spilled.add(func(write func([]byte) error) error { return merge(group, s.compare, write) }); err != nil {
			return err
		}
	}
	return nil
}

func (s *sorter) close() { s.spilled.close() }

// runs is a temporary file of sorted runs. Each record in it follows its length.
type runs struct {
	file     *os.File
	out      *bufio.Writer
	size     int64
	sections []*io.SectionReader
}

func newRuns(dir string) (*runs, error) {
	file, err := disk.Temp(dir, snapshot.SpillPrefix)
	if err != nil {
		return nil, sortError(err)
	}
	_ = os.Remove(file.Name()) // The parent may kill this process. Windows refuses, so close tries again.
	to, err := disk.Sparing(file, 0, math.MaxInt64)
	return &runs{file: file, out: bufio.NewWriterSize(to, 1<<20)}, sortError(err)
}

// add writes a run of the records that fill passes to write.
func (r *runs) add(fill func(write func([]byte) error) error) error {
	start := r.size
	err := fill(func(record []byte) error {
		n, err := r.out.Write(append(binary.AppendUvarint(r.out.AvailableBuffer(), uint64(len(record))), record...))
		r.size += int64(n)
		return sortError(err)
	})
	r.sections = append(r.sections, io.NewSectionReader(r.file, start, r.size-start))
	return errors.Join(err, sortError(r.out.Flush()))
}

func (r *runs) close() {
	if r != nil {
		_, _ = r.file.Close(), os.Remove(r.file.Name()) // The next Spill removes what is left.
	}
}

func sortError(err error) error {
	if err == nil {
		return nil
	}
	return fmt.Errorf("%w: sort the keys in a temporary file: %w", snapshot.ErrWorker, err)
}

func merge(sections []*io.SectionReader, compare func(a, b []byte) int, use func([]byte) error) error {
	h := &cursors{compare: compare}
	for _, section := range sections {
		c := &cursor{in: bufio.NewReaderSize(section, runBuffer)}
		if err := c.next(); err != nil {
			return sortError(err) // No run is empty.
		}
		heap.Push(h, c)
	}
	for h.Len() > 0 {
		if err := use(h.all[0].record); err != nil {
			return err
		}
		switch err := h.all[0].next(); {
		case errors.Is(err, io.EOF):
			heap.Pop(h)
		case err != nil:
			return sortError(err)
		default:
			heap.Fix(h, 0)
		}
	}
	return nil
}

// cursor is at one record of a run.
type cursor struct {
	in     *bufio.Reader
	record []byte
}

func (c *cursor) next() error {
	size, err := binary.ReadUvarint(c.in)
	if err != nil {
		return err
	}
	c.record = slices.Grow(c.record[:0], int(size))[:size]
	_, err = io.ReadFull(c.in, c.record)
	return err
}

// cursors implements heap.Interface.
type cursors struct {
	all     []*cursor
	compare func(a, b []byte) int
}

func (h *cursors) Len() int           { return len(h.all) }
func (h *cursors) Less(i, j int) bool { return h.compare(h.all[i].record, h.all[j].record) < 0 }
func (h *cursors) Swap(i, j int)      { h.all[i], h.all[j] = h.all[j], h.all[i] }
func (h *cursors) Push(c any)         { h.all = append(h.all, c.(*cursor)) }

func (h *cursors) Pop() any {
	last := h.all[len(h.all)-1]
	h.all = h.all[:len(h.all)-1]
	return last
}
