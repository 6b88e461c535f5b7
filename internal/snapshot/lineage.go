package snapshot

import (
	"context"
	"crypto/sha256"
	"encoding/binary"
	"encoding/hex"
	"fmt"
	"time"
)

// Lineage is what a snapshot's writer knew about the data before the snapshot. Package timeline computes and reads it.
// Older versions ignore it, and write none.
type Lineage struct {
	// Sequence orders the snapshots of one owner. It exceeds that of every snapshot that the writer has seen. It is also at least
	// the time in Unix milliseconds, which orders the snapshots of a prefix that was emptied, or that the writer could not read.
	Sequence int64 `json:"sequence"`
	// Start is the same in all snapshots of a timeline.
	Start Start `json:"start"`
	// Recorded is the end of the last stored segment of the snapshot's source, and Chain the beginning of that segment's chain.
	// The times of segments never go backwards, so these place the snapshot among the segments whatever the clock showed.
	Recorded time.Time `json:"recorded,omitzero"`
	Chain    time.Time `json:"chain,omitzero"`
	// Events is Key.SignEvents of the snapshot's last revision. It is empty if the snapshot has no event at that revision.
	Events string `json:"events,omitempty"`
	// Continues has the last states of other timelines that the cluster was shown to have had.
	Continues []Continued `json:"continues,omitempty"`
	// AheadFrom and AheadUntil bound the times of the snapshots without a Lineage that are older than this one, despite those times.
	AheadFrom  time.Time `json:"aheadFrom,omitzero"`
	AheadUntil time.Time `json:"aheadUntil,omitzero"`
}

// Start describes the store at the beginning of a timeline. A cluster that has stored more since then ran at the same time.
type Start struct {
	// Sequence and Time are those of the timeline's first snapshot, and Recorded is the end of all segments at that time.
	Sequence int64     `json:"sequence"`
	Time     time.Time `json:"time,omitzero"`
	Recorded time.Time `json:"recorded,omitzero"`
	// Inferred is set if an older version has begun the timeline.
	Inferred bool `json:"inferred,omitempty"`
}

// Continued identifies a state by its base and its revision.
type Continued struct {
	Snapshot string `json:"snapshot"`
	Revision int64  `json:"revision"`
	// Start is the Start.Sequence of the state's timeline, or 0 if that has none.
	Start int64 `json:"start,omitempty"`
}

// EventSum is a checksum of the events of one revision. The zero value means that there are none, or that they are unknown.
type EventSum [sha256.Size]byte

// Add takes in the revision's next event.
func (s *EventSum) Add(e Entry) {
	h := sha256.New()
	h.Write(binary.BigEndian.AppendUint64(append(s[:], byte(e.Kind)), uint64(e.Number)))
	h.Write(e.Data)
	h.Sum(s[:0])
}

const eventsKind = "events"

// SignEvents returns Lineage.Events. Metadata is not encrypted, and a plain checksum would let its readers guess a short value.
func (k *Key) SignEvents(sum EventSum) string {
	if sum == (EventSum{}) {
		return ""
	}
	return hex.EncodeToString(k.Tag(eventsKind, string(sum[:])))
}

// HasSignedEvents reports whether this key or an earlier one has made a signature of these events.
func (k *Key) HasSignedEvents(signature string, sum EventSum) bool {
	tag, err := hex.DecodeString(signature)
	return err == nil && k.HasTag(tag, eventsKind, string(sum[:]))
}

// EventSums returns the sum of each of these revisions in a snapshot that has been inspected.
func (w *Worker) EventSums(ctx context.Context, path string, revisions []int64) (sums map[int64]EventSum, _ error) {
	if err := w.ask(ctx, Job{Do: JobEventSums, Path: path, Revisions: revisions, IsVerified: true}, &sums); err != nil {
		return nil, fmt.Errorf("read the events of earlier revisions: %w", err)
	}
	return sums, nil
}
