package backup

import (
	"math"
	"testing"
)

func TestRecordingsGrowWithTheMemoryLimit(t *testing.T) {
	for memory, want := range map[int64]int64{100 << 20: 64, 440 << 20: 304, math.MaxInt64: 304, 880 << 20: 744} {
		b := budgetsFor(memory)[etcdKind]
		if got := b.Memory.All>>21 + b.Shared.Memory.All>>20; got != want {
			t.Errorf("%d MiB allow %d recordings, want %d", memory>>20, got, want)
		}
	}
}
