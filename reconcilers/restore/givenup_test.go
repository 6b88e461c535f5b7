package restore

import (
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/internal/restore"
	"github.com/quorate/quorate/internal/restore/running"
)

// A restore that another process holds is waited for, and taken up as soon as that process has
// given it up.
func TestHoldThatIsGivenUp(t *testing.T) {
	w := newWorld(t)
	w.marker(w.op())
	until := w.clock.Now().Add(restore.DefaultHold)
	w.edit(func(m *restore.Marker) { m.Owner = restore.Owner{Identity: "another", Expires: until} })
	w.jobs.known, w.jobs.state.Result = true, running.Result{Outcome: running.Lost, Why: "another has it", Retry: until}
	w.look()
	if said := w.op().Status.EtcdRestore.Message; w.jobs.starts != 0 || !strings.Contains(said, "another process is running the restore: another has it") {
		t.Errorf("while another process holds it: %d starts, %q", w.jobs.starts, said)
	}
	w.edit(func(m *restore.Marker) { m.Owner.Expires = w.clock.Now().Add(-time.Second) })
	w.look()
	if w.jobs.starts != 1 {
		t.Errorf("after it was given up: %d starts, want 1", w.jobs.starts)
	}
}
