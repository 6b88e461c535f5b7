package etcd

import (
	"context"
	"errors"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/quorate/quorate/internal/base/pause"
)

// history is a member that serves past revisions as etcd does.
type history struct {
	// sizes has the size of each revision's value, beginning with revision 1. perStep is written after each response.
	sizes, perStep []int
	inUse          int64
	// behind is how many revisions the member that reports its usage lacks.
	behind int64
	delay  time.Duration
	// mostRead is the largest backlog that the member had to read.
	mostRead int
}

var largestValue = make([]byte, 15<<20)

func (h *history) usage(context.Context) (Usage, error) {
	return Usage{Revision: int64(len(h.sizes)) - h.behind, Bytes: h.inUse}, nil
}

func (h *history) watch(ctx context.Context, from int64) (Watch, error) {
	return func(each func(Event) error) (Response, error) {
		err := pause.For(ctx, 100*time.Millisecond+h.delay)
		read := 0
		for i, size := range h.sizes[from-1:] {
			read += size
			if err == nil && i < 1000 {
				err = each(Event{ModRevision: from + int64(i), Value: largestValue[:size]})
			}
		}
		h.mostRead = max(h.mostRead, read)
		for _, size := range h.perStep {
			h.sizes = append(h.sizes, size)
			h.inUse += int64(size)
		}
		return Response{}, err
	}, nil
}

func TestBacklogCheck(t *testing.T) {
	const large = 2 << 30
	writes := func(count, size int) []int { return slices.Repeat([]int{size}, count) }
	for name, c := range map[string]struct {
		history
		maxRequest int
		want       error
		isMeasured bool
	}{
		"no backlog":             {history: history{inUse: large}},
		"few revisions":          {history: history{sizes: writes(42, DefaultMaxRequest), inUse: large}},
		"a small database":       {history: history{sizes: writes(50_000, 100), inUse: 10 << 20}},
		"too many to measure":    {history: history{sizes: writes(50_000, 100), inUse: large}, want: ErrLargeBacklog},
		"a minute of small ones": {history: history{sizes: writes(6000, 1000), perStep: writes(10, 1000), inUse: large}, isMeasured: true},
		"the most revisions":     {history: history{sizes: writes(MaxBacklogRevisions, 1000), inUse: large}, isMeasured: true},
		"just below the limit":   {history: history{sizes: writes(67, 1e6), inUse: large}, isMeasured: true},
		"just above the limit":   {history: history{sizes: writes(68, 1e6), inUse: large}, want: ErrLargeBacklog, isMeasured: true},
		"large ones behind small ones": {
			history: history{sizes: slices.Concat(writes(700, DefaultMaxRequest), writes(6000, 8000)), inUse: large}, want: ErrLargeBacklog, isMeasured: true,
		},
		"large ones meanwhile": {
			history: history{sizes: writes(6000, 100), perStep: writes(10, 1e6), inUse: large}, want: ErrLargeBacklog, isMeasured: true,
		},
		"large ones, and a raised request limit": {
			history: history{sizes: writes(40, 15<<20), inUse: large}, maxRequest: 15 << 20, want: ErrLargeBacklog, isMeasured: true,
		},
		"small ones, and a raised request limit": {
			history: history{sizes: writes(6000, 100), perStep: writes(10, 100), inUse: large}, maxRequest: 15 << 20, isMeasured: true,
		},
		"an unknown size":  {history: history{sizes: writes(700, 1e6)}, want: ErrLargeBacklog, isMeasured: true},
		"an outdated size": {history: history{sizes: writes(700, 1e6), inUse: 1 << 20, behind: 699}, want: ErrLargeBacklog, isMeasured: true},
		"a slow member":    {history: history{sizes: writes(6000, 100), inUse: large, delay: time.Second}, want: ErrCatchUp, isMeasured: true},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				b := Backlog{First: 1, Last: int64(len(c.sizes)), MaxRevisions: MaxBacklogRevisions, MaxRequest: max(c.maxRequest, DefaultMaxRequest), Usage: c.usage, Watch: c.watch}
				if err := b.Check(t.Context()); !errors.Is(err, c.want) {
					t.Errorf("got %v, want %v", err, c.want)
				}
				if c.mostRead > 128<<20 || (c.mostRead > 0) != c.isMeasured {
					t.Errorf("etcd read %d bytes at once", c.mostRead)
				}
			})
		})
	}
}

func TestGrowth(t *testing.T) {
	var g Growth
	for _, u := range []Usage{
		{Member: 1, Revision: 10, Bytes: 5000},
		{Member: 1, Revision: 20, Bytes: 6000},
		{Member: 2, Revision: 21, Bytes: 90_000},
		{Member: 1, Revision: 22, Bytes: 1000}, // A compaction has freed space.
		{Member: 1, Revision: 32, Bytes: 3000},
	} {
		g.Add(u)
	}
	got := []int64{g.After(0), g.After(15), g.After(31), g.After(32)}
	if want := []int64{3000, 2500, 200, 0}; !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}
