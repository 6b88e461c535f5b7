package snapshot

import (
	"bufio"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"iter"
	"slices"
)

// ErrDiverged means that recorded changes do not continue the history of a snapshot.
var ErrDiverged = errors.New("the changes do not continue the snapshot")

// ReplayGrowth is how many times the size of its entries a database is expected to grow by.
const ReplayGrowth = 2

// UnknownLeaseTTL is the shortest lifetime of a lease that a key names and nobody recorded, in seconds.
// It is long, because a lost key is worse than a stale lock.
const UnknownLeaseTTL = 3600

// maxUnknownLeases bounds the memory for the search of their lifetimes at about 25 MiB.
const maxUnknownLeases = 500_000

// Rebuild moves the snapshot in a file to another revision, in place, and inspects the result. It replays a file of
// entries up to a later revision. If entries is empty, it rewinds, and fails with ErrRevision for a revision that the
// snapshot does not hold. The result has exactly the leases that its live keys or an EntryLiveLease name. After a
// failure, the file is useless.
func (w *Worker) Rebuild(ctx context.Context, path, entries string, revision int64) (found Inspection, _ error) {
	noteUnknown := func(id, _ int64) {
		if len(found.UnknownLeaseIDs) < maxUnknownLeases {
			found.UnknownLeaseIDs = append(found.UnknownLeaseIDs, id)
		}
	}
	if err := w.askWithLeases(ctx, Job{Do: JobRebuild, Path: path, Entries: entries, Revision: revision}, &found, noteUnknown); err != nil {
		return Inspection{}, fmt.Errorf("build the snapshot of revision %d: %w", revision, err)
	}
	return found, nil
}

// Shrink writes a snapshot into an empty file, compacted at its last revision and without free pages, and inspects the result.
func (w *Worker) Shrink(ctx context.Context, in, out string) (found Inspection, _ error) {
	if err := w.ask(ctx, Job{Do: JobShrink, Path: in, Out: out}, &found); err != nil {
		return Inspection{}, fmt.Errorf("remove the snapshot's history: %w", err)
	}
	return found, nil
}

// EachLease passes each lease of a snapshot to use, with its granted lifetime in seconds.
func (w *Worker) EachLease(ctx context.Context, path string, use func(id, ttl int64)) error {
	if err := w.askWithLeases(ctx, Job{Do: JobLeases, Path: path}, &struct{}{}, use); err != nil {
		return fmt.Errorf("list the leases of the snapshot: %w", err)
	}
	return nil
}

// EntryKind says what an Entry holds.
type EntryKind byte

// The entries that the worker replays.
const (
	// EntryPut and EntryDelete have a revision as their number, and the KeyValue as etcd stores it.
	EntryPut    EntryKind = 'p'
	EntryDelete EntryKind = 'd'
	// EntryLease has a lease's ID as its number, and its lifetime in seconds as 8 bytes.
	EntryLease EntryKind = 'l'
	// EntryLaterLease was recorded after the target, so it counts only if nothing else is known of the lease.
	EntryLaterLease EntryKind = 'L'
	// EntryLiveLease existed at the target, so the result has it even if no key names it.
	EntryLiveLease EntryKind = 'K'
	// EntryMore says that another replay follows. The result then has exactly the leases whose lifetimes are known.
	EntryMore EntryKind = 'M'
)

// Entry is one element of a stream of recorded changes.
type Entry struct {
	Kind   EntryKind
	Number int64
	Data   []byte
}

// IsEvent reports whether the entry changes a key.
func (e Entry) IsEvent() bool { return e.Kind == EntryPut || e.Kind == EntryDelete }

// Write writes the kind, the number and the data's length as varints, and the data.
func (e Entry) Write(w io.Writer) error {
	head := append(make([]byte, 0, 1+2*binary.MaxVarintLen64), byte(e.Kind))
	if _, err := w.Write(binary.AppendUvarint(binary.AppendUvarint(head, uint64(e.Number)), uint64(len(e.Data)))); err != nil {
		return err
	}
	_, err := w.Write(e.Data)
	return err
}

// maxEntry is four times the largest request that an Etcd accepts.
const maxEntry = 64 << 20

// Entries reads a stream of at most size bytes. An entry's data is valid until the next one. A malformed stream ends with ErrDamaged.
func Entries(r io.Reader, size int64) iter.Seq2[Entry, error] {
	return func(yield func(Entry, error) bool) {
		source := &sourced{r: r}
		in := bufio.NewReaderSize(source, blockSize)
		var e Entry
		for {
			kind, err := in.ReadByte()
			if err == io.EOF { //nolint:errorlint // A wrapped one means that the transfer was cut off.
				return
			}
			e.Kind = EntryKind(kind)
			if err != nil || !e.read(in, min(size, maxEntry)) {
				if err = source.err; err == nil {
					err = fmt.Errorf("%w: an entry is malformed", ErrDamaged)
				}
				yield(Entry{}, err)
				return
			}
			if !yield(e, nil) {
				return
			}
		}
	}
}

func (e *Entry) read(in *bufio.Reader, most int64) bool {
	number, err := binary.ReadUvarint(in)
	if err != nil {
		return false
	}
	length, err := binary.ReadUvarint(in)
	if err != nil || length > uint64(most) {
		return false
	}
	e.Number, e.Data = int64(number), slices.Grow(e.Data[:0], int(length))[:length]
	_, err = io.ReadFull(in, e.Data)
	return err == nil
}
