package keyrestore

import (
	"bufio"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"iter"
	"os"

	"github.com/quorate/quorate/internal/base/progress"
	"github.com/quorate/quorate/internal/snapshot"
)

// selection is a file in scratch space with the selected keys of the source, in order. The writes are
// slow on purpose. With this copy they hold no snapshot worker, and a compaction does not take their source.
type selection struct {
	path   string
	size   int64
	remove func() error
}

func newSelection(ctx context.Context, records iter.Seq2[snapshot.Record, error]) (_ *selection, err error) {
	s, meter := &selection{}, progress.Start(ctx, "reading the keys", 0)
	s.path, s.remove, err = snapshot.Spill(ctx, "", 0, func(file io.Writer) error {
		var entry []byte
		for r, err := range records {
			if err != nil {
				return err
			}
			entry = r.Append(append(entry[:0], 0, 0, 0, 0))
			binary.BigEndian.PutUint32(entry, uint32(len(entry)-4))
			if _, err := file.Write(entry); err != nil {
				return err
			}
			s.size += int64(len(entry))
			meter.Add(int64(len(entry)))
		}
		return nil
	})
	if err != nil {
		return nil, err
	}
	return s, nil
}

// erase accepts nil.
func (s *selection) erase() {
	if s != nil {
		_ = s.remove() // The next Spill removes a file that is left.
	}
}

// eachBatch passes the keys after the first skip to handle. Only a batch of one key exceeds batchBytes.
func (s *selection) eachBatch(ctx context.Context, step string, skip int64, handle func([]snapshot.Record) error) error {
	file, err := os.Open(s.path)
	if err != nil {
		return fmt.Errorf("open the selected keys: %w", err)
	}
	defer func() { _ = file.Close() }() // It is only read.
	in := bufio.NewReader(progress.Reader(ctx, step, s.size, file))
	var batch []snapshot.Record
	var size int64
	for position := int64(0); ; position++ {
		r, err := readRecord(in)
		isEnd := errors.Is(err, io.EOF)
		if err != nil && !isEnd {
			return fmt.Errorf("read the selected keys: %w", err)
		}
		if len(batch) > 0 && (isEnd || len(batch) == batchKeys || size+sizeOf(r) > batchBytes) {
			if err := handle(batch); err != nil {
				return err
			}
			batch, size = nil, 0
		}
		if isEnd {
			return nil
		}
		if position >= skip {
			batch, size = append(batch, r), size+sizeOf(r)
		}
	}
}

func readRecord(in io.Reader) (snapshot.Record, error) {
	var length uint32
	if err := binary.Read(in, binary.BigEndian, &length); err != nil {
		return snapshot.Record{}, err
	}
	entry := make([]byte, length)
	if _, err := io.ReadFull(in, entry); err != nil {
		return snapshot.Record{}, err
	}
	return snapshot.DecodeRecord(entry)
}
