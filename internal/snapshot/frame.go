package snapshot

import (
	"bufio"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
)

// FrameKind says what a frame of the child's answer holds.
type FrameKind byte

// An answer is frames: FrameOpened before the database is opened, any number of
// FrameKey and FrameProgress, and at its end FrameDone or FrameFailed. An answer without an end is of a
// child that died.
const (
	FrameOpened FrameKind = 'o'
	FrameKey    FrameKind = 'k'
	FrameDone   FrameKind = 'd' // the result in JSON
	FrameFailed FrameKind = 'f' // Failure in JSON
	// FrameProgress says that the child has read another ProgressUnit bytes.
	FrameProgress FrameKind = 'p'
	// FrameRevisions has Revisions in JSON, and precedes the records. Each record is any number of
	// FramePiece and one FrameRecord, which together hold the result of Record.Append.
	FrameRevisions FrameKind = 'h'
	FramePiece     FrameKind = 'c'
	FrameRecord    FrameKind = 'r'
	// FrameLease has a lease's ID and its lifetime in seconds, each in 8 bytes.
	FrameLease FrameKind = 'l'
)

// ProgressUnit is in bytes.
const ProgressUnit = 4 << 20

// MaxFrame bounds what a frame holds, in bytes: etcd takes no key that is larger than a
// request, which is 1.5 MiB.
const MaxFrame = 2 << 20

// Failure is why a child could not do its work.
type Failure struct {
	Kind string `json:"kind"`
	Text string `json:"text"`
}

// WriteFrame writes one.
func WriteFrame(w io.Writer, kind FrameKind, data []byte) error {
	if len(data) > MaxFrame {
		return fmt.Errorf("write a frame: %d bytes exceed the limit of %d", len(data), MaxFrame)
	}
	head := append([]byte{byte(kind)}, binary.BigEndian.AppendUint32(nil, uint32(len(data)))...)
	if _, err := w.Write(head); err != nil {
		return fmt.Errorf("write a frame: %w", err)
	}
	if _, err := w.Write(data); err != nil {
		return fmt.Errorf("write a frame: %w", err)
	}
	return nil
}

var (
	// errEnded: the child wrote no more before the end of its answer.
	errEnded = errors.New("the worker's response is incomplete")
	// errGarbled: it wrote what is no answer.
	errGarbled = fmt.Errorf("%w: the worker process sent an invalid response", ErrWorker)
)

// readFrame reads the next one. Whoever reads trusts the child no more than its file.
func readFrame(r *bufio.Reader) (FrameKind, []byte, error) {
	var head [5]byte
	if _, err := io.ReadFull(r, head[:]); err != nil {
		return 0, nil, errEnded
	}
	size := binary.BigEndian.Uint32(head[1:])
	if size > MaxFrame {
		return 0, nil, errGarbled
	}
	data := make([]byte, size)
	if _, err := io.ReadFull(r, data); err != nil {
		return 0, nil, errEnded
	}
	return FrameKind(head[0]), data, nil
}
