package snapshot

import (
	"errors"
	"io"
	"strings"
	"testing"

	"github.com/quorate/quorate/internal/base/disk"
)

const gib = 1 << 30

// limitScratch gives the process a scratch volume for snapshots of 10 GiB, on a disk of 100 GiB.
func limitScratch(t *testing.T, free uint64) {
	LimitScratch(Scratch{Size: 70 * gib, KeepFreePercent: 15})
	diskSpace = func(string) (uint64, uint64, error) { return free, 100 * gib, nil }
	t.Cleanup(func() { LimitScratch(Scratch{}); diskSpace = disk.Space })
}

func TestSpillLeavesTheNodeAboveItsEvictionThreshold(t *testing.T) {
	for _, tt := range []struct {
		free uint64
		size int64
		want string
	}{
		{free: 17 * gib, size: gib - 1<<20},
		{free: 17 * gib, size: 2 * gib, want: "not enough disk space: the snapshot needs 1.0 GiB more, which would leave the manager's node less than 15% of its disk"},
		{free: 5 * gib, size: 400 << 20},
		{free: 5 * gib, size: 600 << 20, want: "not enough disk space: the snapshot needs 88 MiB more"},
		{free: 90 * gib, size: 11 * gib, want: "size limit exceeded: the manager's scratch space has room for snapshots of up to 10 GiB, and this one has at least 11 GiB; raise scratch.size"},
	} {
		limitScratch(t, tt.free)
		started := false
		_, erase, err := Spill(shareIn(t, Etcds, "shop"), t.TempDir(), tt.size, func(io.Writer) error { started = true; return nil })
		switch {
		case tt.want == "":
			must(t, err)
			must(t, erase())
		case started || err == nil || !strings.HasPrefix(err.Error(), tt.want):
			t.Errorf("%d bytes with %d free: started: %t, got %v, want %s", tt.size, tt.free, started, err, tt.want)
		}
	}
}

func TestSpillStopsWhenOthersFillTheDisk(t *testing.T) {
	limitScratch(t, 17*gib)
	_, _, err := Spill(shareIn(t, Etcds, "shop"), t.TempDir(), 600<<20, func(w io.Writer) error {
		limitScratch(t, 15*gib)
		_, err := w.Write([]byte{1})
		return err
	})
	if !errors.Is(err, disk.ErrFull) || !errors.Is(err, ErrWorker) {
		t.Errorf("got %v", err)
	}
}

func TestRoomWarning(t *testing.T) {
	for _, tt := range []struct {
		free uint64
		size int64
		want string
	}{
		{free: 90 * gib, size: 6 * gib},
		{free: 90 * gib, size: 8 * gib, want: "The latest snapshot has 8.0 GiB, and backups will fail once it exceeds 10 GiB. Raise scratch.size in the chart (--scratch-size)."},
		{free: 20 * gib, size: 3 * gib, want: "The latest snapshot has 3.0 GiB, and backups will fail once it exceeds 4.0 GiB. Free up disk space on the manager's node, or move the manager to a node with a larger disk."},
		{free: 5 * gib, size: 10 << 20},
	} {
		limitScratch(t, tt.free)
		if got := RoomWarning(t.TempDir(), tt.size); got != tt.want {
			t.Errorf("%d bytes with %d free: got %q, want %q", tt.size, tt.free, got, tt.want)
		}
	}
}
