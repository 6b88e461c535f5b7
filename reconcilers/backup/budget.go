package backup

import (
	"math"
	"runtime/debug"

	"github.com/quorate/quorate/internal/snapshot"
	"github.com/quorate/quorate/internal/snapshot/recorder"
)

const (
	// defaultMemory is the GOMEMLIMIT that the chart derives from the manager's default limit.
	defaultMemory = 440 << 20
	// baseMemory is for the controllers, and for the recordings that have their own memory. It covers their usual
	// use, which is far below what they reserve.
	baseMemory = 200 << 20
)

// budgets are for each kind of backup, so that no editor of a namespace can stop the recording of a control plane.
var budgets = budgetsFor(debug.SetMemoryLimit(-1))

// budgetsFor derives the limits from GOMEMLIMIT.
func budgetsFor(memory int64) map[string]*recorder.Budget {
	if memory == math.MaxInt64 { // There is no limit.
		memory = defaultMemory
	}
	scale, spare := max(1, memory/defaultMemory), max(0, memory-baseMemory)
	shared := &recorder.Shared{
		Memory:    recorder.Limit{All: spare, PerNamespace: spare / 2},
		Responses: recorder.Limit{All: 16 * scale, PerNamespace: 4},
	}
	return map[string]*recorder.Budget{
		etcdKind: {
			Memory:         recorder.Limit{All: 128 << 20, PerNamespace: 64 << 20},
			Disk:           recorder.Limit{All: 2 << 30, PerNamespace: 512 << 20},
			Uploads:        recorder.Limit{All: 4 * scale, PerNamespace: 1},
			LargeResponses: recorder.Limit{All: 2 * scale, PerNamespace: 1},
			Shared:         shared,
			Pool:           snapshot.Etcds,
		},
		externalKind: {
			Memory:         recorder.Limit{All: 64 << 20, PerNamespace: 64 << 20},
			Disk:           recorder.Limit{All: 2 << 30, PerNamespace: 1 << 30},
			Uploads:        recorder.Limit{All: 4 * scale, PerNamespace: 2},
			LargeResponses: recorder.Limit{All: scale, PerNamespace: 1},
			Shared:         shared,
			Pool:           snapshot.Etcds,
		},
		talosKind: {
			Memory:         recorder.Limit{All: 64 << 20, PerNamespace: 32 << 20},
			Disk:           recorder.Limit{All: 2 << 30, PerNamespace: 1 << 30},
			Uploads:        recorder.Limit{All: 2 * scale, PerNamespace: 1},
			LargeResponses: recorder.Limit{All: scale, PerNamespace: 1},
			Shared:         shared,
			Pool:           snapshot.Talos,
		},
	}
}
